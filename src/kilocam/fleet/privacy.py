"""The functions that a tenant's administrator can switch off, because they identify people."""

from kilocam.fleet.documents import Document, DocumentStore


class PrivacySwitches(Document):
    """Which of these functions a tenant uses."""

    KIND = "privacy switches"

    id: str = "privacy"
    plates: bool = True
    """Number plates are read, shown and searched."""
    routes: bool = True
    """A person or vehicle is looked for on other cameras."""


async def load_privacy_switches(documents: DocumentStore, tenant: str) -> PrivacySwitches:
    """The switches of a tenant, from the database."""
    return await documents.get_or(tenant, PrivacySwitches())
