"""The time zone that a tenant's administrator has chosen."""

from contextlib import suppress
from datetime import tzinfo

from kilocam.core import ConfigError, find_timezone
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound


class ChosenTimeZone(Document):
    """The clock at a tenant's cameras."""

    KIND = "time zone"

    id: str = "zone"
    name: str = ""
    """An IANA name; empty: none is chosen."""
    is_provisional: bool = False
    """It was chosen while the settings file named no zone."""

    def zone_or(self, default: tzinfo) -> tzinfo:
        """The zone; `default` if none is chosen, or if this machine does not know it."""
        try:
            return find_timezone(self.name) if self.name else default
        except ConfigError:
            return default


async def load_time_zone(documents: DocumentStore, tenant: str, default: tzinfo) -> tzinfo:
    """The time zone of a tenant, from the database."""
    return (await documents.get_or(tenant, ChosenTimeZone())).zone_or(default)


async def drop_provisional_zone(documents: DocumentStore, tenant: str) -> None:
    """Let a zone that is new in the settings file win over the tenant's earlier choice."""
    with suppress(FleetNotFound):  # the tenant does not exist yet
        if (await documents.get_or(tenant, ChosenTimeZone())).is_provisional:
            await documents.put(tenant, ChosenTimeZone())
