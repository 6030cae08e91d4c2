"""Makes the next plan from the state of the machines; no input and no output."""

from collections.abc import Iterable, Mapping
from functools import cache

from kilocam.fleet.machines.placement import place_cameras
from kilocam.fleet.machines.records import MachineReport, PlacementPlan
from kilocam.fleet.machines.view import MachinesView


def make_plan(view: MachinesView, keys: str) -> PlacementPlan:
    """The plan that follows `view.plan`; `keys` are the ids of the installation's keys."""
    before = view.plan or PlacementPlan()
    recorders = {
        name: report
        for name, report in view.reports.items()
        if report.recorders and view.fits(name, keys)
    }
    running = {name: report for name, report in recorders.items() if not view.is_away(name)}
    recorded = {name: view.recorded_by(name) for name in running}
    # Without a plan, as after a loss of the queue's data, cameras stay where they are recorded.
    owners = {camera: name for name in sorted(running) for camera in recorded[name]} | before.owners
    allowed = _allowed_machines(view, recorders, running)
    weights = {name: report.recorders for name, report in running.items()}
    placed = place_cameras(allowed, weights, owners, recorded)
    unplaced = sorted(allowed.keys() - placed.keys())
    placed |= {camera: owners[camera] for camera in unplaced if owners.get(camera) in recorders}
    moved = sum(before.owners.get(camera, owner) != owner for camera, owner in placed.items())
    return PlacementPlan(
        keys=keys,
        owners=placed,
        stand_ins=_stand_ins(placed, allowed, running, recorded, before),
        instances={name: report.instance for name, report in running.items()},
        away={name: view.stamps[name].revision for name in view.reports if view.is_away(name)},
        drained=tuple(sorted(name for name in running if view.order(name) == "drain")),
        unplaced=tuple(unplaced),
        moves=before.moves + moved,
    )


def _allowed_machines(
    view: MachinesView, recorders: Mapping[str, MachineReport], running: Mapping[str, MachineReport]
) -> dict[str, frozenset[str]]:
    """The machines that may record each camera now. A drained one is better than none."""
    working = {name for name, each in running.items() if not (each.failure or each.is_stopping)}
    willing = {name for name in working if view.order(name) != "drain"}
    labels = {name: {*each.labels, f"machine={name}"} for name, each in recorders.items()}
    pins = set[str]().union(*labels.values())

    @cache
    def allow(wanted: frozenset[str], only_on: tuple[str, ...]) -> frozenset[str]:
        names = (recorders.keys() & only_on) or recorders.keys()
        matches = {name: len(labels[name] & wanted) for name in names}
        most = max(matches.values(), default=0)
        pinned = frozenset(name for name, count in matches.items() if count == most)
        return pinned & willing or pinned & working

    return {
        key: allow(frozenset(pins.intersection(camera.labels)), camera.only_on)
        for key, camera in view.cameras().items()
        if not camera.is_paused
    }


def _stand_ins(
    owners: Mapping[str, str],
    allowed: Mapping[str, frozenset[str]],
    running: Mapping[str, MachineReport],
    recorded: Mapping[str, frozenset[str]],
    before: PlacementPlan,
) -> dict[str, tuple[str, ...]]:
    """Who else records the cameras that their owners do not record.

    A machine that has the camera goes on, so a planned move leaves no gap. The cameras of a machine
    that gets no packets at all are offered to the others, which may still reach them.
    """
    waiting = [camera for camera, owner in owners.items() if camera not in recorded.get(owner, ())]
    found = {
        camera: tuple(sorted(name for name, own in recorded.items() if camera in own))
        for camera in waiting
    }
    cut_off = {name for name, report in running.items() if report.gets_no_packets}
    offered = {
        camera: allowed[camera] - cut_off
        for camera in waiting
        if owners[camera] in cut_off and not found[camera]
    }
    for camera, machine in _offer(offered, running, before.stand_ins.items()).items():
        found[camera] = (machine,)
    return {camera: names for camera, names in found.items() if names}


def _offer(
    offered: Mapping[str, frozenset[str]],
    running: Mapping[str, MachineReport],
    before: Iterable[tuple[str, tuple[str, ...]]],
) -> dict[str, str]:
    """A machine for each camera; one that is still connecting keeps it."""
    kept = {
        camera: names[0]
        for camera, names in before
        if names and names[0] in offered.get(camera, ())
    }
    weights = {name: report.recorders for name, report in running.items()}
    rest = {camera: names for camera, names in offered.items() if camera not in kept}
    return kept | place_cameras(rest, weights, {})
