"""Operations on all tenants: apply declared cameras, and list the cameras to record."""

import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from kilocam.core import CameraKey, group_values, is_partial_outage
from kilocam.core.database import ControlDatabase, LastKnownRows, Row
from kilocam.core.database.named_queries import load_queries
from kilocam.core.failures import LastingFailure
from kilocam.core.settings import CameraSettings
from kilocam.core.types.camera_address import CameraHosts, connected_hosts
from kilocam.fleet.camera_details import CameraDetails
from kilocam.fleet.camera_rows import CameraRows
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.errors import DecryptionFailed, FleetUnavailable, InvalidFleetRequest
from kilocam.fleet.event_sourcing import map_fleet_errors
from kilocam.fleet.fleet import Fleet, UndeclaredFate
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.keyring import Keyring
from kilocam.fleet.removed_cameras import may_declare
from kilocam.fleet.types import DEFAULT_TENANT, Assignment, CameraInput

_SQL = load_queries("kilocam.fleet")

_log = logging.getLogger(__name__)
CONFIG_ACTOR = "configuration file"
"""Actor in the events of declared cameras."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignments:
    """Cameras to record: the enabled ones whose address a key decrypts."""

    cameras: tuple[Assignment, ...]
    paused: tuple[tuple[CameraKey, int | None], ...] = ()
    """Cameras that are not recorded now, with their retention, which still applies to footage."""
    paused_places: Mapping[CameraKey, CameraHosts] = field(default_factory=dict)
    """Where the switched-off cameras are: their hosts stay closed to other tenants."""


class FleetControl:
    """Reads and changes all tenants; only the control role has one."""

    def __init__(self, control: ControlDatabase, fleet: Fleet, keyring: Keyring) -> None:
        self._control = control
        self._fleet = fleet
        self._camera_rows = CameraRows(AddressCipher(keyring))
        self._rows = LastKnownRows(control, "cameras")
        self._assignments = Assignments(cameras=())
        """Decrypting a thousand addresses is slow, so it is only done after a change."""
        self.postponed: set[str] = set()
        """Tenants that `apply_declared` left out, because no shard could serve them."""
        self._refused: set[CameraKey] = set()

    @property
    def can_apply_postponed(self) -> bool:
        """Whether `apply_declared` may get further now."""
        return bool(self.postponed.difference(self._rows.away))

    async def apply_declared(
        self, cameras: Sequence[CameraSettings], fate_of: UndeclaredFate = lambda _: "remove"
    ) -> None:
        """Add, change and remove declared cameras to match the configuration file.

        Also adds missing tenants and the default one. A second call changes nothing.
        """
        cameras = await self._without_reused_ids(cameras)
        wanted = group_values((camera.tenant, _input(camera)) for camera in cameras)
        areas: dict[str, dict[str, list[dict[str, object]]]] = defaultdict(dict)
        for camera in cameras:
            areas[camera.tenant][camera.id] = [each.definition for each in camera.ignore]
        for tenant in wanted.keys() & await TenantErasure(self._control).erased_tenants():
            del wanted[tenant]
            _log.error(
                "tenant %s was erased, so its cameras in the settings file are not recorded: "
                "remove them, or name another tenant",
                tenant,
            )
        with map_fleet_errors():
            found = await self._control.fetch_tenants(_SQL["tenants_with_declared_cameras"])
        postponed = set(found.away)
        tenants = {*wanted, DEFAULT_TENANT, *(row["tenant"] for row in found.rows)}
        for tenant in sorted(tenants - postponed):
            try:
                if (tenant in wanted or tenant == DEFAULT_TENANT) and not await self._add(tenant):
                    postponed.add(tenant)
                    continue
                await self._fleet.set_declared_cameras(
                    tenant, wanted[tenant], actor=CONFIG_ACTOR, fate_of=fate_of
                )
                await self._fleet.rules.set_declared_areas(
                    tenant, areas[tenant], actor=CONFIG_ACTOR
                )
            except FleetUnavailable as error:
                if not is_partial_outage(error):
                    raise
                postponed.add(tenant)
        self.postponed = postponed

    async def removed_addresses(self) -> dict[CameraKey, str]:
        """The last address of each removed camera, without credentials."""
        with map_fleet_errors():
            found = await self._control.fetch_tenants(
                _SQL["removed_cameras"], None, CameraDetails.KIND
            )
        return {CameraKey(row["tenant"], row["id"]): row["url"] for row in found.rows}

    async def _without_reused_ids(self, cameras: Sequence[CameraSettings]) -> list[CameraSettings]:
        """Leave out new cameras that have the id of a removed one, and show them in Health."""
        removed = await self.removed_addresses()
        by_key = {CameraKey(each.tenant, each.id): each for each in cameras}
        refused = {key for key, each in by_key.items() if not may_declare(each, removed.get(key))}
        for key in refused ^ self._refused:
            failure = LastingFailure(
                "camera_id_reused", "cameras", key.camera, tenant=key.tenant, after_s=0
            )
            problem = (
                f"camera {key.camera!r} of the settings file is not recorded: a removed camera "
                "with another address had this id. Choose another id. If it is the same camera, "
                "add same_camera = true: it then gets the old footage, masks and viewers"
            )
            failure.update(problem if key in refused else "")
            if key in refused:
                _log.error("tenant %s: %s", key.tenant, problem)
        self._refused = refused
        return [each for key, each in by_key.items() if key not in refused]

    async def _add(self, tenant: str) -> bool:
        try:
            await self._fleet.ensure_tenant(tenant, actor=CONFIG_ACTOR)
        except InvalidFleetRequest as error:
            if tenant not in self.postponed:
                _log.error("tenant %s of the settings file gets no events: %s", tenant, error)
            return False
        return True

    async def assignments(self) -> Assignments:
        """Cameras to record, with credentials; the last known ones of a shard that is away."""
        with map_fleet_errors():
            rows = await self._rows.read_changed(
                _SQL["cameras_fingerprint"], _SQL["assigned_cameras"]
            )
        if rows is not None:
            self._assignments = self._decrypt_all(rows)
        return self._assignments

    def _decrypt_all(self, rows: Sequence[Row]) -> Assignments:
        cameras: list[Assignment] = []
        for row in (each for each in rows if each["enabled"]):
            try:
                cameras.append(self._camera_rows.assignment(row))
            except DecryptionFailed as error:
                _log.warning("%s", error)
        recorded = {camera.key for camera in cameras}
        retentions = [(CameraKey(row["tenant"], row["id"]), row["keep_us"]) for row in rows]
        paused = tuple(each for each in retentions if each[0] not in recorded)
        places = {}
        for row in (each for each in rows if not each["enabled"]):
            with suppress(DecryptionFailed):
                off = self._camera_rows.assignment(row)
                hosts = connected_hosts(off.url, off.detect_url)
                places[off.key] = CameraHosts(off.key, hosts, off.restricted)
        return Assignments(cameras=tuple(cameras), paused=paused, paused_places=places)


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
