"""Places cameras on several machines, in the process `control`.

Of several control processes, the one with the lease acts. It copies the cameras from the database
to the queue, and makes plans from that copy. So cameras also move while the database is down.
"""

import asyncio
import json
import logging
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress

from kilocam.cameras.exchange.assignment_file import AssignedCamera, camera_item
from kilocam.core import CameraKey, RetryDelay, skip_partial_outage
from kilocam.core.bus import Bus, BusError
from kilocam.fleet import AddressCipher, CameraDetails, Fleet
from kilocam.fleet.machines import (
    CAMERA_LISTS,
    LEASE_S,
    PLAN_NAME,
    CameraList,
    Declaration,
    ListedCamera,
    MachineRegistry,
    PlacementPlan,
    forget_machine,
    make_plan,
)
from kilocam.fleet.machines.declared_cameras import DeclaredCameras, merge_declarations

_PLAN_EVERY_S = 0.1
_FIRST_PLAN_S = 3.0
"""Time for all running machines to report, before cameras are placed for the first time."""
_LABELS_EVERY_S = 5.0
_FORGET_AFTER_S = 900.0
"""A machine without footage that is away for this long leaves the list."""

_Listed = tuple[AssignedCamera, tuple[str, ...], tuple[str, ...]]
"""A camera, its labels, and the only machines that have it."""
_log = logging.getLogger(__name__)


class CameraPlacement:
    """Create it before the bus is entered; `key_ids` tells the machine's key file from others."""

    def __init__(self, bus: Bus, machine: str, key_ids: str, cipher: AddressCipher) -> None:
        self._machine = machine
        self._key_ids = key_ids
        self._cipher = cipher
        self._registry = MachineRegistry(bus)
        self._lease = bus.leases("control", holder=machine, ttl_s=LEASE_S, partitions=1)
        self._admitted = asyncio.Event()
        self._planned_for = -1
        self._no_plan_since_s: float | None = None
        self._away_since_s: dict[str, float] = {}
        self._applied: dict[str, Declaration] | None = None
        self._declared = DeclaredCameras()
        self._labels: Mapping[CameraKey, tuple[str, ...]] = {}
        self._labels_read: tuple[float, int] = (0.0, -1)
        self._published: dict[str, list[_Listed]] = {}

    @property
    def is_acting(self) -> bool:
        """Whether this is the one control process that acts now."""
        return bool(self._lease.held)

    async def run(self) -> None:
        """Place cameras until cancelled."""
        following = RetryDelay(_log, "following the machines", first_s=1.0, longest_s=2.0)
        placing = RetryDelay(_log, "placing cameras", first_s=0.5, longest_s=2.0)
        async with asyncio.TaskGroup() as group:
            group.create_task(following.repeat(self._registry.follow, every_s=1.0))
            while not self._registry.view.is_synced or self._key_problem():  # noqa: ASYNC110
                await asyncio.sleep(_PLAN_EVERY_S)
            self._admitted.set()
            async with self._lease:
                await placing.repeat(self._place, every_s=_PLAN_EVERY_S)

    async def wait_admitted(self, report: Callable[[str], None]) -> None:
        """Wait while others have another key file, as this one would lock them out.

        A new key file counts once no machine with the old one runs.
        """
        while not self._admitted.is_set():
            waiting = "the database has another key file; waiting for the queue to ask the others"
            report(self._key_problem() or waiting)
            await asyncio.sleep(0.5)

    def _key_problem(self) -> str:
        holders = self._registry.view.holders_of_other_keys(self._key_ids)
        if not holders:
            return ""
        return f"machine {holders[0]} has another key file: copy keys.json from it, and restart"

    # -- from the queue to a plan ----------------------------------------------------------------

    async def _place(self) -> None:
        view, now_s = self._registry.view, time.monotonic()
        if not (self.is_acting and view.is_synced and view.has_all_cameras):
            return
        self._no_plan_since_s = None if view.plan else self._no_plan_since_s or now_s
        if self._no_plan_since_s and now_s - self._no_plan_since_s < _FIRST_PLAN_S:
            return
        with suppress(BusError):  # also if the plan is not the newest; the next round has that one
            if (changes := view.changes) != self._planned_for:
                before, plan = view.plan, make_plan(view, self._key_ids)
                if plan != before:
                    await self._registry.replace(PLAN_NAME, plan, view.plan_revision)
                    _log_moves(before, plan)
                self._planned_for = changes
            await self._forget_machines(now_s)

    async def _forget_machines(self, now_s: float) -> None:
        view = self._registry.view
        self._away_since_s = {
            name: self._away_since_s.get(name, now_s)
            for name in {*view.reports, *view.declarations}
            if view.is_away(name) and not (name in view.reports and view.reports[name].recorders)
        }
        for name, since_s in self._away_since_s.items():
            if now_s - since_s > _FORGET_AFTER_S:
                await forget_machine(self._registry, name)

    # -- between the queue and the database ------------------------------------------------------

    async def apply_declared(
        self, store: Callable[[DeclaredCameras], Awaitable[None]], *, again: bool = False
    ) -> None:
        """Pass the cameras of all settings files to `store`, after a change or `again`."""
        view = self._registry.view
        if not (self.is_acting and self._machine in view.declarations):
            self._applied, self._published = None, {}
            return
        declarations = {name: d for name, d in view.declarations.items() if d.cameras or d.dropped}
        if again or declarations != self._applied:
            declared = merge_declarations(view, self._cipher)
            await store(declared)
            self._applied, self._declared = declarations, declared

    async def publish(self, cameras: Sequence[AssignedCamera], fleet: Fleet) -> None:
        """Copy the cameras to the queue, as far as they have changed."""
        if self._applied is None:
            return
        await self._read_labels(cameras, fleet)
        lists: dict[str, list[_Listed]] = {str(number): [] for number in range(CAMERA_LISTS)}
        for camera in cameras:
            only_on = self._declared.only_on.get(str(camera.key), ())
            listed = camera, self._labels.get(camera.key, ()), only_on
            lists[str(camera.key.partition % CAMERA_LISTS)].append(listed)
        with suppress(BusError):
            for name, part in lists.items():
                is_lost = name not in self._registry.view.camera_lists
                if self.is_acting and (is_lost or part != self._published.get(name)):
                    await self._registry.put(name, self._camera_list(part))
                    self._published[name] = part

    async def _read_labels(self, cameras: Sequence[AssignedCamera], fleet: Fleet) -> None:
        read_s, count = self._labels_read
        if time.monotonic() - read_s > _LABELS_EVERY_S or count != len(cameras):
            lists = self._registry.view.camera_lists.values()
            published = {key: each.labels for part in lists for key, each in part.cameras.items()}
            labels: dict[str, dict[str, tuple[str, ...]]] = {}
            for tenant in {camera.tenant for camera in cameras}:
                with skip_partial_outage():
                    details = await fleet.documents.list(tenant, CameraDetails)
                    labels[tenant] = {each.id: each.labels for each in details}
            self._labels = {
                each.key: labels[each.tenant].get(each.camera, ())
                if each.tenant in labels
                else published.get(str(each.key), ())
                for each in cameras
            }
            self._labels_read = time.monotonic(), len(cameras)

    def _camera_list(self, part: Sequence[_Listed]) -> CameraList:
        return CameraList(
            cameras={
                str(camera.key): ListedCamera(
                    entry=json.dumps(camera_item(camera, self._cipher)),
                    is_paused=camera.paused,
                    labels=labels,
                    only_on=only_on,
                )
                for camera, labels, only_on in part
            }
        )


def _log_moves(before: PlacementPlan | None, plan: PlacementPlan) -> None:
    if before is None or before.owners != plan.owners:
        _log.info(
            "%d cameras are placed on %d machines; %d have moved",
            len(plan.owners),
            len(set(plan.owners.values())),
            plan.moves - (before.moves if before else 0),
        )
