"""What a tenant's administrator chooses: functions that identify people, and the time zone."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import tzinfo

from kilocam.core import ConfigError, find_timezone
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound

_switched_off = ContextVar[frozenset[str]]("switched_off", default=frozenset())


class PrivacySwitches(Document):
    """Which of these functions a tenant uses."""

    KIND = "privacy switches"

    id: str = "privacy"
    plates: bool = True
    """Number plates are read, shown and searched."""
    routes: bool = True
    """A person or vehicle is looked for on other cameras."""


SWITCH_NAMES = frozenset(PrivacySwitches.model_fields) - {"id"}


async def load_privacy_switches(documents: DocumentStore, tenant: str) -> PrivacySwitches:
    """The switches of a tenant, from the database."""
    stored = await documents.get_or(tenant, PrivacySwitches())
    return stored.model_copy(update=dict.fromkeys(_switched_off.get() & SWITCH_NAMES, False))


@contextmanager
def switching_off(names: frozenset[str]) -> Iterator[None]:
    """At a site: what the central server has switched off is off during one of its requests."""
    with _switched_off.set(names):
        yield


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
