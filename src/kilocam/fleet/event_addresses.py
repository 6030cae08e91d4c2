"""Event addresses: secrets for devices that can only call a URL, such as doorbells.

A secret is `<tenant>.<128 random bits>`. It is short, because devices limit URLs and passwords.
Only its hash is stored, and the beginning of the hash is its id.
"""

import hmac
import secrets
from contextlib import suppress
from dataclasses import dataclass

from pydantic import Field

from kilocam.core import CameraKey, ConfigError, check_id, now_us
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound
from kilocam.fleet.tokens import hash_secret

_SECRET_BYTES = 16
_ID_LENGTH = 16


class EventAddress(Document):
    """The permission to add events of one class to one camera."""

    KIND = "event_address"

    name: str
    camera: str
    label: str
    created_us: int
    secret_hash: str = Field(repr=False)


@dataclass(frozen=True, slots=True)
class EventAddressStore:
    """The event addresses of all tenants."""

    documents: DocumentStore

    async def create(self, key: CameraKey, label: str, name: str) -> tuple[EventAddress, str]:
        """A new address, and its secret."""
        secret = f"{key.tenant}.{secrets.token_urlsafe(_SECRET_BYTES)}"
        digest = hash_secret(secret)
        address = EventAddress(
            id=digest[:_ID_LENGTH],
            name=name,
            camera=key.camera,
            label=label,
            created_us=now_us(),
            secret_hash=digest,
        )
        await self.documents.put(key.tenant, address, replace=False)
        return address, secret

    async def list(self, tenant: str) -> list[EventAddress]:
        """The addresses of a tenant, oldest first."""
        return sorted(await self.documents.list(tenant, EventAddress), key=lambda e: e.created_us)

    async def revoke(self, tenant: str, id_: str) -> EventAddress:
        """Remove an address; raises `FleetNotFound`."""
        address = await self.documents.get(tenant, EventAddress, id_)
        await self.documents.remove(tenant, EventAddress, id_)
        return address

    async def find(self, secret: str) -> tuple[str, EventAddress] | None:
        """Tenant and address of a secret. Nothing is cached, so a revocation applies at once."""
        digest = hash_secret(secret)
        with suppress(ConfigError, FleetNotFound):
            tenant = check_id("tenant", secret.partition(".")[0])
            address = await self.documents.get(tenant, EventAddress, digest[:_ID_LENGTH])
            if hmac.compare_digest(address.secret_hash, digest):
                return tenant, address
        return None
