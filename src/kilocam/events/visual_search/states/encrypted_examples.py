"""Encrypts the examples and doubts of state boxes, which are cut from footage and outlast it."""

from collections.abc import Iterable
from dataclasses import replace
from typing import override

from kilocam.core import CameraKey
from kilocam.core.database import TenantDatabase
from kilocam.events.kinds.state_boxes import StateDoubt, StateExample, TaughtBox
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import AddressCipher, DecryptionFailed, Keyring


class EncryptedStateBoxStore(StateBoxStore):
    """For all that write or read examples or doubts. Those whose key is lost are left out."""

    def __init__(self, database: TenantDatabase, keyring: Keyring) -> None:
        super().__init__(database)
        self._cipher = AddressCipher(keyring)

    @override
    async def taught_box(self, key: CameraKey, box_id: str) -> TaughtBox:
        taught = await super().taught_box(key, box_id)
        examples = tuple(self._unseal_looks(key.tenant, box_id, taught.examples))
        has_lost = len(examples) < len(taught.examples)
        return replace(taught, examples=examples, has_lost_examples=has_lost)

    @override
    async def put_example(
        self, tenant: str, box_id: str, example: StateExample, jpeg: bytes
    ) -> None:
        sealed = self._seal_look(tenant, box_id, example)
        await super().put_example(tenant, box_id, sealed, self._seal(tenant, box_id, jpeg))

    @override
    async def renew_example(self, tenant: str, box_id: str, example: StateExample) -> None:
        await super().renew_example(tenant, box_id, self._seal_look(tenant, box_id, example))

    @override
    async def picture(self, tenant: str, box_id: str, at_us: int) -> bytes | None:
        sealed = await super().picture(tenant, box_id, at_us)
        return None if sealed is None else self._unseal(tenant, box_id, sealed)

    @override
    async def doubts(self, tenant: str, box_id: str) -> list[StateDoubt]:
        return self._unseal_looks(tenant, box_id, await super().doubts(tenant, box_id))

    @override
    async def add_doubt(self, tenant: str, box_id: str, doubt: StateDoubt) -> None:
        await super().add_doubt(tenant, box_id, self._seal_look(tenant, box_id, doubt))

    def _seal_look[LookT: (StateExample, StateDoubt)](
        self, tenant: str, box_id: str, look: LookT
    ) -> LookT:
        return replace(look, appearance=self._seal(tenant, box_id, look.appearance))

    def _unseal_looks[LookT: (StateExample, StateDoubt)](
        self, tenant: str, box_id: str, looks: Iterable[LookT]
    ) -> list[LookT]:
        return [
            replace(each, appearance=plain)
            for each in looks
            if (plain := self._unseal(tenant, box_id, each.appearance)) is not None
        ]

    def _seal(self, tenant: str, box_id: str, data: bytes) -> bytes:
        return self._cipher.seal_bytes(data, _context(tenant, box_id)).encode()

    def _unseal(self, tenant: str, box_id: str, sealed: bytes) -> bytes | None:
        text = sealed.decode(errors="replace")
        try:
            return self._cipher.unseal_bytes(text, _context(tenant, box_id))
        except DecryptionFailed:
            return None


def _context(tenant: str, box_id: str) -> str:
    return f"{tenant}/state-boxes/{box_id}"
