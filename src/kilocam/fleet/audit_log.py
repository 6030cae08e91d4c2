"""The audit log: who watched, exported or changed what.

Requests never wait for it. Entries wait in files until the database has them, or in memory if the
disk is full.
"""

import asyncio
import json
import logging
import re
import time
import uuid
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, astuple, dataclass, field
from itertools import chain
from pathlib import Path

from kilocam.core import RetryDelay, now_us, skip_partial_outage
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.audit_spool import AuditSpool, take_file
from kilocam.fleet.camera_rows import load_camera_names
from kilocam.fleet.errors import FleetError, FleetNotFound, InvalidFleetRequest
from kilocam.fleet.event_sourcing import tenant_transaction
from kilocam.fleet.pagination import check_limit, make_page
from kilocam.fleet.types import ListPage

_SQL = load_queries("kilocam.fleet")
_log = logging.getLogger(__name__)

_MAX_WAITING = 50_000
"""In memory, for each tenant; further entries go to the process's log instead."""
_BATCH = 1000
_BATCH_BYTES = 256 << 10
_SEARCH_EVERY_S = 30
"""For the files of processes that have ended."""
_REFUSED = re.compile(r"[\x00\ud800-\udfff]")
_REPEAT_US = 600_000_000
_MAX_RECENT = 50_000
_CURSOR = re.compile(r"([0-9]{1,16})_([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})")


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditEntry:
    """One action. Entries are equal if they differ only in id and time."""

    tenant: str
    id: str = field(default_factory=lambda: str(uuid.uuid4()), compare=False)
    at_us: int = field(default_factory=now_us, compare=False)
    actor: str
    actor_name: str = ""
    address: str = ""
    action: str
    camera: str = ""
    detail: str = ""


async def insert_audit_entry(transaction: Transaction, entry: AuditEntry) -> None:
    """Store an entry together with its change, so that no crash parts them."""
    await transaction.execute(_SQL["add_audit_entry"], *astuple(entry))


class AuditLog:
    """Stores the entries of all tenants for 400 days; until then they wait in `folder`."""

    def __init__(self, database: TenantDatabase, folder: Path | None = None) -> None:
        self._spool = None if folder is None else AuditSpool(folder)
        self._next_search_s = 0.0
        self._database = database
        self._waiting: dict[str, list[AuditEntry]] = {}
        self._recent = Cache[AuditEntry, int](_MAX_RECENT)
        self._writing = asyncio.Lock()

    def add(self, entry: AuditEntry, *, repeats: bool = False) -> None:
        """Add an entry. `repeats`: players do this all the time, so add it once in ten minutes."""
        if repeats:
            if 0 <= entry.at_us - (self._recent.get(entry) or 0) < _REPEAT_US:
                return
            self._recent.put(entry, entry.at_us)
        if self._spool and self._spool.append(entry.tenant, json.dumps(asdict(entry)).encode()):
            return
        waiting = self._waiting.setdefault(entry.tenant, [])
        if len(waiting) < _MAX_WAITING:
            waiting.append(entry)
        else:
            _log.warning("the audit log cannot be stored: %r", entry)

    async def run(self) -> None:
        """Store new entries every second, and those of ended processes, until cancelled."""
        retry = RetryDelay(_log, "storing the audit log", first_s=1, longest_s=10)
        await retry.repeat(self._flush_if_due, every_s=1)

    async def _flush_if_due(self) -> None:
        has_new = self._waiting or (self._spool and self._spool.has_open_files)
        if has_new or time.monotonic() >= self._next_search_s:
            self._next_search_s = time.monotonic() + _SEARCH_EVERY_S
            await self.flush()

    async def flush(self) -> None:
        """Store the waiting entries."""
        async with self._writing:
            if self._spool is not None:
                await self._flush_files(self._spool)
            for tenant, waiting in tuple(self._waiting.items()):
                with skip_partial_outage():
                    while batch := waiting[:_BATCH]:
                        await self._store(tenant, batch)
                        del waiting[: len(batch)]
                    del self._waiting[tenant]

    async def _flush_files(self, spool: AuditSpool) -> None:
        """The open file is closed last, so that an outage does not begin one file after another."""
        is_stored = False
        try:
            left = await asyncio.to_thread(spool.list_files)
            for tenant, paths in tuple(left.items()):
                with skip_partial_outage():
                    skipped = [each for each in paths if not await self._store_file(tenant, each)]
                    spool.close(tenant)
                    for path in skipped:
                        await self._store_file(tenant, path)
                    del left[tenant]
            is_stored = not left
        finally:
            if not is_stored:
                self._next_search_s = 0
                await asyncio.to_thread(spool.sync)

    async def _store_file(self, tenant: str, path: Path) -> bool:
        """Store and delete a file, unless it is in use. The database ignores repeated entries."""
        if (file := take_file(path)) is None:
            return False
        with file:
            while lines := await asyncio.to_thread(file.readlines, _BATCH_BYTES):
                await self._store(tenant, _parse_entries(lines))
            await asyncio.to_thread(path.unlink)
        return True

    async def _store(self, tenant: str, batch: Sequence[AuditEntry]) -> None:
        with suppress(FleetNotFound):  # a tenant that has footage only, or was erased
            async with tenant_transaction(self._database, tenant) as transaction:
                await transaction.execute_many(_SQL["add_audit_entry"], map(_storable, batch))
                await transaction.execute(_SQL["drop_old_audit_entries"], tenant)

    async def close(self) -> None:
        """Store the waiting entries. Else they stay in their files, or go to the process's log."""
        with suppress(FleetError, OSError):  # `TimeoutError` is one
            async with asyncio.timeout(1):
                await self.flush()
        if self._spool is not None:
            self._spool.close()
        for entry in chain.from_iterable(self._waiting.values()):
            _log.warning("the audit log cannot be stored: %r", entry)

    async def entries(
        self,
        tenant: str,
        *,
        text: str = "",
        actions: Sequence[str] = (),
        span: tuple[int | None, int | None] = (None, None),
        cursor: str | None = None,
        limit: int = 100,
    ) -> ListPage[AuditEntry]:
        """The entries in `span` that contain `text` or have one of `actions`, newest first.

        The present name and groups of an entry's camera count as a part of it.
        """
        found = _CURSOR.fullmatch(cursor or "")
        if cursor and not found:
            raise InvalidFleetRequest("the cursor is not valid: send `next_cursor` unchanged")
        before = (int(found[1]), found[2]) if found else (None, None)
        await self.flush()
        async with tenant_transaction(self._database, tenant) as transaction:
            cameras = await load_camera_names(transaction, tenant) if text else ()
            named = [each.id for each in cameras if each.is_found_by(text)]
            rows = await transaction.fetch(
                _SQL["audit_entries"],
                tenant,
                *before,
                text,
                check_limit(limit) + 1,
                named,
                list(actions),
                *span,
            )
        return make_page([AuditEntry(**row) for row in rows], limit, lambda e: f"{e.at_us}_{e.id}")


def _parse_entries(lines: Sequence[bytes]) -> list[AuditEntry]:
    entries = []
    for line in filter(bytes.strip, lines):
        try:
            entries.append(AuditEntry(**json.loads(line)))
        except ValueError, TypeError:  # cut off by a full disk or a power cut
            _log.warning("a damaged entry of the audit log is left out: %r", line[:2000])
    return entries


def _storable(entry: AuditEntry) -> tuple[object, ...]:
    """The values without characters that Postgres refuses: one entry would hold up all others."""
    return tuple(_REFUSED.sub("\ufffd", e) if isinstance(e, str) else e for e in astuple(entry))
