"""Operations on all tenants: apply declared cameras, list assignments, rebuild projections."""

import logging
from collections import defaultdict
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from kilocam.core import CameraKey
from kilocam.core.settings import CameraSettings
from kilocam.database import ControlDatabase, Row, SchemaLocation, Transaction
from kilocam.database.named_queries import load_queries
from kilocam.fleet.camera_rows import CameraRows
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.errors import DecryptionFailed, map_fleet_errors
from kilocam.fleet.event_sourcing import update_projections
from kilocam.fleet.fleet import Fleet, UndeclaredFate
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.keyring import Keyring
from kilocam.fleet.types import DEFAULT_TENANT, Assignment, CameraInput, FleetEvent

_SQL = load_queries("kilocam.fleet")

_log = logging.getLogger(__name__)
_REBUILD_BATCH = 500
_CachedAssignments = tuple[tuple[object, ...], "Assignments"]
CONFIG_ACTOR = "configuration file"
"""Actor in the events of declared cameras."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclaredChanges:
    """What applying the configuration file changed."""

    added: int
    changed: int
    removed: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignments:
    """Enabled cameras, and `sealed`: cameras whose address no key decrypts."""

    cameras: tuple[Assignment, ...]
    sealed: tuple[CameraKey, ...]
    paused: tuple[tuple[CameraKey, int | None], ...] = ()
    """Cameras that are not recorded now, with their retention, which still applies to footage."""


class FleetControl:
    """Reads and changes all tenants; only the control role has one."""

    def __init__(self, control: ControlDatabase, fleet: Fleet, keyring: Keyring) -> None:
        self._control = control
        self._fleet = fleet
        self._camera_rows = CameraRows(AddressCipher(keyring))
        self._cache: dict[SchemaLocation, _CachedAssignments] = {}
        """Decrypting a thousand addresses is slow. The first part changes with each camera."""

    async def apply_declared(
        self, cameras: Sequence[CameraSettings], fate_of: UndeclaredFate = lambda _: "remove"
    ) -> DeclaredChanges:
        """Add, change and remove declared cameras to match the configuration file.

        Also adds missing tenants and the default one. A second call changes nothing.
        """
        wanted: dict[str, list[CameraInput]] = defaultdict(list)
        for camera in cameras:
            wanted[camera.tenant].append(_input(camera))
        for tenant in wanted.keys() & await TenantErasure(self._control).erased_tenants():
            del wanted[tenant]
            _log.error(
                "tenant %s was erased, so its cameras in the settings file are not recorded: "
                "remove them, or name another tenant", tenant,
            )  # fmt: skip
        for tenant in sorted({*wanted, DEFAULT_TENANT}):
            await self._fleet.ensure_tenant(tenant, actor=CONFIG_ACTOR)
        totals = [0, 0, 0]
        for tenant in sorted({*wanted, *await self._declaring_tenants()}):
            counts = await self._fleet.set_declared_cameras(
                tenant, wanted[tenant], actor=CONFIG_ACTOR, fate_of=fate_of
            )
            totals = [total + count for total, count in zip(totals, counts, strict=True)]
        return DeclaredChanges(added=totals[0], changed=totals[1], removed=totals[2])

    async def assignments(self) -> Assignments:
        """Cameras to record, with credentials."""
        cache: dict[SchemaLocation, _CachedAssignments] = {}
        for location in await self._locations():
            async with self._all_tenants(location) as transaction:
                row = await transaction.fetchrow(_SQL["cameras_fingerprint"])
                fingerprint = tuple(row.values()) if row else ()
                cached = self._cache.get(location)
                if cached is None or cached[0] != fingerprint:
                    enabled = self._decrypt_all(await transaction.fetch(_SQL["enabled_cameras"]))
                    rows = await transaction.fetch(_SQL["retentions"])
                    cached = fingerprint, _add_paused_cameras(enabled, rows)
            cache[location] = cached
        self._cache = cache
        found = [assignments for _, assignments in cache.values()]
        return Assignments(
            cameras=tuple(camera for each in found for camera in each.cameras),
            sealed=tuple(key for each in found for key in each.sealed),
            paused=tuple(paused for each in found for paused in each.paused),
        )

    def _decrypt_all(self, rows: Sequence[Row]) -> Assignments:
        cameras: list[Assignment] = []
        sealed: list[CameraKey] = []
        for row in rows:
            try:
                cameras.append(self._camera_rows.assignment(row))
            except DecryptionFailed as error:
                _log.warning("%s", error)
                sealed.append(CameraKey(row["tenant"], row["id"]))
        return Assignments(cameras=tuple(cameras), sealed=tuple(sealed))

    async def rebuild(self) -> int:
        """Rebuild tenants, cameras, tokens and rules from the event store; return the event count.

        Each schema takes one transaction. Readers see no partial result, and writers wait.
        """
        count = 0
        for location in await self._locations():
            async with self._all_tenants(location) as transaction:
                count += await _rebuild(transaction)
        return count

    async def _declaring_tenants(self) -> set[str]:
        tenants: set[str] = set()
        for location in await self._locations():
            async with self._all_tenants(location) as transaction:
                rows = await transaction.fetch(_SQL["tenants_with_declared_cameras"])
            tenants |= {row["tenant"] for row in rows}
        return tenants

    async def _locations(self) -> list[SchemaLocation]:
        with map_fleet_errors():
            return await self._control.schema_locations()

    @asynccontextmanager
    async def _all_tenants(self, location: SchemaLocation) -> AsyncIterator[Transaction]:
        with map_fleet_errors():
            async with self._control.all_tenants(location) as transaction:
                yield transaction


def _add_paused_cameras(found: Assignments, rows: Sequence[Row]) -> Assignments:
    recorded = {camera.key for camera in found.cameras}
    retentions = [(CameraKey(row["tenant"], row["id"]), row["keep_us"]) for row in rows]
    return replace(found, paused=tuple(each for each in retentions if each[0] not in recorded))


async def _rebuild(transaction: Transaction) -> int:
    for statement in (
        "hold_projections",
        "clear_tenants",
        "clear_cameras",
        "clear_tokens",
        "clear_rules",
    ):
        await transaction.execute(_SQL[statement])
    count, last = 0, 0
    while rows := await transaction.fetch(_SQL["events_after"], last, _REBUILD_BATCH):
        for row in rows:
            await update_projections(transaction, FleetEvent(**row))
        count, last = count + len(rows), rows[-1]["id"]
    return count


def _input(camera: CameraSettings) -> CameraInput:
    return CameraInput(
        id=camera.id,
        url=camera.url,
        detect_url=camera.detect_url,
        transport=camera.transport,
        options=camera.options,
        keep_us=camera.keep,
        weight=camera.weight,
    )
