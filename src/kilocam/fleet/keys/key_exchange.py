"""Exchanges the keys of footage between the database and the folder of this machine."""

import asyncio
import logging
from collections.abc import Collection, Mapping

from kilocam.core.database import ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.keys.footage_keys import KeyFolder

_SQL = load_queries("kilocam.fleet", "erasure.sql")
_log = logging.getLogger(__name__)

_WrappedKeys = Mapping[tuple[str, int], str]
"""Encrypted keys by tenant and id."""


class KeyExchange:
    """Copies keys in both directions, and destroys those of erased tenants. It decrypts none."""

    def __init__(self, control: ControlDatabase, folder: KeyFolder) -> None:
        self._control = control
        self._folder = folder
        self._compared: set[tuple[str, int]] = set()

    async def run_once(self) -> int:
        """Exchange once; returns the number of keys.

        Raises:
            DatabaseError: the database does not answer, or has not been migrated yet.
            OSError: the folder cannot be written.
        """
        async with self._control.all_tenants() as transaction:
            rows = await transaction.fetch(_SQL["footage_keys"])
            erased = {row["tenant"] for row in await transaction.fetch(_SQL["erased_tenants"])}
        stored = {(row["tenant"], row["id"]): row["wrapped"] for row in rows}
        # New keys go first: they must be safe even if the folder cannot be written.
        new = await asyncio.to_thread(self._new_keys, stored, erased)
        for (tenant, key_id), wrapped in new.items():
            async with self._control.all_tenants() as transaction:
                await transaction.execute(_SQL["add_footage_key"], tenant, key_id, wrapped)
        await asyncio.to_thread(self._update_folder, stored, erased)
        return len(stored) + len(new)

    def _new_keys(self, stored: _WrappedKeys, erased: Collection[str]) -> _WrappedKeys:
        return {
            (tenant, key_id): self._folder.read(tenant, key_id)
            for tenant in self._folder.tenants()
            for key_id in self._folder.key_ids(tenant)
            if tenant not in erased and (tenant, key_id) not in stored
        }

    def _update_folder(self, stored: _WrappedKeys, erased: Collection[str]) -> None:
        folder = self._folder
        for tenant in erased:
            if folder.key_ids(tenant) or not folder.is_erased(tenant):
                folder.erase(tenant)
                _log.warning("tenant %s is erased: its keys on this machine are destroyed", tenant)
        for tenant in folder.tenants():
            if tenant not in erased and folder.is_erased(tenant):
                folder.forget_erasure(tenant)
        present = {(each, key_id) for each in folder.tenants() for key_id in folder.key_ids(each)}
        self._compared &= present
        for name in stored.keys() - self._compared:
            if name not in present or folder.read(*name) != stored[name]:
                folder.write(*name, stored[name])
            self._compared.add(name)
