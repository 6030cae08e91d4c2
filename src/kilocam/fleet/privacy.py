"""The functions that a tenant's administrator can switch off, because they identify people."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from kilocam.fleet.documents import Document, DocumentStore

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
