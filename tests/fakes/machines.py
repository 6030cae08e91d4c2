"""A view of machines that a test fills by hand."""

from kilocam.fleet.machines import (
    CAMERA_LISTS,
    CameraList,
    ListedCamera,
    MachineReport,
    MachinesView,
    PlacementPlan,
    RecordedCameras,
    make_plan,
)
from kilocam.fleet.machines.view import LeaseStamp

KEYS = "our-keys"


def report(**values) -> MachineReport:
    usual = {"instance": "1", "keys": KEYS, "recorders": 1, "version": "1.2.0"}
    return MachineReport(**{**usual, "roles": ("recorder", "control"), **values})


def join(view: MachinesView, name: str, **values) -> None:
    view.reports[name] = report(**values)
    before = view.stamps.get(name, LeaseStamp(0, 0))
    view.stamps[name] = LeaseStamp(before.revision + 1, 1_000_000)
    view.timer.ended.discard(name)


def view_of(names: str, cameras: int | dict[str, ListedCamera] = 6) -> MachinesView:
    view = MachinesView(is_synced=True)
    if isinstance(cameras, int):
        cameras = {f"default/cam{n}": ListedCamera(entry="") for n in range(cameras)}
    view.camera_lists = {str(n): CameraList(cameras={}) for n in range(CAMERA_LISTS)}
    view.camera_lists["0"] = CameraList(cameras=cameras)
    for name in names:
        join(view, name)
    return view


def replan(view: MachinesView) -> PlacementPlan:
    view.plan = make_plan(view, KEYS)
    return view.plan


def record(view: MachinesView, name: str, cameras) -> None:
    view.recorded[name] = RecordedCameras(instance="1", cameras=frozenset(cameras))


def settle(view: MachinesView) -> PlacementPlan:
    """Make plans and follow them until all cameras have arrived."""
    for _ in range(2):
        plan = replan(view)
        for name in view.running():
            record(view, name, plan.cameras_of(name))
    return plan
