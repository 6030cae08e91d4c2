"""Encrypts the pictures of examples, which are cut from footage and outlast it."""

import base64

from typing_extensions import override

from kilocam.core.types.state_boxes import StateExample
from kilocam.database import TenantDatabase
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import Keyring
from kilocam.fleet.errors import DecryptionFailed
from kilocam.fleet.keys.address_cipher import AddressCipher


class EncryptedStateBoxStore(StateBoxStore):
    """For all that write or read pictures. A lost key costs these, but not what was taught."""

    def __init__(self, database: TenantDatabase, keyring: Keyring) -> None:
        super().__init__(database)
        self._cipher = AddressCipher(keyring)

    @override
    async def put_example(
        self, tenant: str, box_id: str, example: StateExample, jpeg: bytes
    ) -> None:
        sealed = self._cipher.seal(base64.b64encode(jpeg).decode(), _context(tenant, box_id))
        await super().put_example(tenant, box_id, example, sealed.encode())

    @override
    async def picture(self, tenant: str, box_id: str, at_us: int) -> bytes | None:
        if (sealed := await super().picture(tenant, box_id, at_us)) is None:
            return None
        try:
            text = self._cipher.unseal(sealed.decode(errors="replace"), _context(tenant, box_id))
        except DecryptionFailed:
            return None
        return base64.b64decode(text)


def _context(tenant: str, box_id: str) -> str:
    return f"{tenant}/state-boxes/{box_id}"
