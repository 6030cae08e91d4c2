"""The key-value bucket of the machines: writes its values, and follows all changes."""

import logging
import time
from collections.abc import Callable
from contextlib import aclosing
from typing import Any

from kilocam.core.bus import Bus, KeyValueChange, KeyValueEntry
from kilocam.fleet.machines.records import (
    CameraList,
    Declaration,
    MachineOrder,
    MachineReport,
    NameClaim,
    PlacementPlan,
    RecordedCameras,
    SharedValue,
)
from kilocam.fleet.machines.view import LeaseStamp, MachinesView

BUCKET = "machines"
PLAN_NAME = "current"
_KINDS: dict[str, type[SharedValue]] = {
    kind.KIND: kind
    for kind in (
        MachineReport,
        NameClaim,
        RecordedCameras,
        Declaration,
        CameraList,
        MachineOrder,
        PlacementPlan,
    )
}

_log = logging.getLogger(__name__)


class MachineRegistry:
    """Create it before the bus is entered. Methods raise `BusError` without the queue."""

    def __init__(self, bus: Bus, monotonic_s: Callable[[], float] = time.monotonic) -> None:
        self._bucket = bus.key_value(BUCKET, bytes)
        self._monotonic_s = monotonic_s
        self._unreadable: set[str] = set()
        self.view = MachinesView()

    async def get[V: SharedValue](self, kind: type[V], name: str) -> KeyValueEntry[V | None] | None:
        """The newest entry; its value is None if this version cannot read it."""
        key = f"{kind.KIND}.{name}"
        entry = await self._bucket.get(key)
        if entry is None:
            return None
        return KeyValueEntry(self._unpack(kind, key, entry.value), entry.revision)

    async def put(self, name: str, value: SharedValue) -> None:
        """Set a value."""
        await self._bucket.put(f"{value.KIND}.{name}", value.pack())

    async def replace(self, name: str, value: SharedValue, revision: int) -> int:
        """Set a value if the key has this revision, or with 0 no value; returns the new revision.

        Raises:
            RevisionConflict: another process has changed the key.
        """
        key = f"{value.KIND}.{name}"
        if revision:
            return await self._bucket.update(key, value.pack(), revision)
        return await self._bucket.create(key, value.pack())

    async def delete(self, kind: type[SharedValue], name: str, revision: int | None = None) -> None:
        """Delete a value; with `revision` only if the key still has it."""
        await self._bucket.delete(f"{kind.KIND}.{name}", revision)

    async def follow(self) -> None:
        """Keep `view` current, until cancelled."""
        while True:
            view = MachinesView(changes=self.view.changes + 1)
            async with aclosing(self._bucket.watch()) as changes:
                async for change in changes:
                    if isinstance(change, KeyValueChange):
                        self._apply(view, change)
                    elif change.anew:  # the queue has lost its data
                        view.is_synced = False
                        break
                    else:
                        view.is_synced, self.view = True, view

    def _apply(self, view: MachinesView, change: KeyValueChange[bytes]) -> None:
        prefix, _, name = change.key.partition(".")
        kind = _KINDS.get(prefix)
        if kind is None:
            return  # of a newer version
        value = None if change.value is None else self._unpack(kind, change.key, change.value)
        if kind is PlacementPlan:
            view.plan = value if isinstance(value, PlacementPlan) else None
            view.plan_revision = 0 if change.value is None else change.revision
            view.changes += 1
            return
        values, away = _values_of(view, kind), set(view.timer.ended)
        was_away, before = view.is_away(name), values.get(name)
        if value is None:
            values.pop(name, None)
        else:
            values[name] = value
        if kind in (MachineReport, NameClaim):
            lease = name if kind is MachineReport else change.key
            if value is None:
                view.timer.forget(lease)
            else:
                view.timer.renew(lease, self._monotonic_s())
        if kind is MachineReport:
            view.stamps[name] = LeaseStamp(change.revision, change.at_us)
        if (before, away, was_away) != (value, view.timer.ended, view.is_away(name)):
            view.changes += 1

    def _unpack[V: SharedValue](self, kind: type[V], key: str, packed: bytes) -> V | None:
        try:
            return kind.unpack(packed)
        except ValueError:
            if key not in self._unreadable:
                self._unreadable.add(key)
                _log.warning(
                    "value %s of the machines' bucket is ignored, because this version cannot read "
                    "it: run the same version of Kilocam on all machines",
                    key,
                )
            return None


# `Any`: each dictionary has the values of its kind.
def _values_of(view: MachinesView, kind: type[SharedValue]) -> dict[str, Any]:
    values: dict[type[SharedValue], dict[str, Any]] = {
        MachineReport: view.reports,
        NameClaim: view.claims,
        RecordedCameras: view.recorded,
        Declaration: view.declarations,
        CameraList: view.camera_lists,
        MachineOrder: view.orders,
    }
    return values[kind]
