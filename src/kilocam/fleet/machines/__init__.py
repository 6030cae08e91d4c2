"""Several machines as one installation: their leases, and which of them records which camera.

Owns: the bucket `machines` on the queue, the end of leases, placement, the states of machines.
Never does: record or read footage, use the database, decrypt the address of a camera.
Start reading at: `records.py`, then `planner.py`; docs/design/machines.md has the design.
"""

from kilocam.fleet.machines.clock_offsets import clock_offsets
from kilocam.fleet.machines.errors import MachineConflict, MachineError, MachineNotFound
from kilocam.fleet.machines.lease_timer import LEASE_S
from kilocam.fleet.machines.machine_lease import MachineLease
from kilocam.fleet.machines.orders import OrderName, forget_machine
from kilocam.fleet.machines.planner import make_plan
from kilocam.fleet.machines.records import (
    CAMERA_LISTS,
    CameraList,
    Declaration,
    ListedCamera,
    MachineReport,
    PlacementPlan,
    RecordedCameras,
)
from kilocam.fleet.machines.registry import PLAN_NAME, MachineRegistry
from kilocam.fleet.machines.states import MachineState, StateName, describe_machines
from kilocam.fleet.machines.uncopied import UncopiedFootage, describe_loss
from kilocam.fleet.machines.view import MAX_OFFSET_US, RENEW_S, MachinesView

__all__ = [
    "CAMERA_LISTS",
    "LEASE_S",
    "MAX_OFFSET_US",
    "PLAN_NAME",
    "RENEW_S",
    "CameraList",
    "Declaration",
    "ListedCamera",
    "MachineConflict",
    "MachineError",
    "MachineLease",
    "MachineNotFound",
    "MachineRegistry",
    "MachineReport",
    "MachineState",
    "MachinesView",
    "OrderName",
    "PlacementPlan",
    "RecordedCameras",
    "StateName",
    "UncopiedFootage",
    "clock_offsets",
    "describe_loss",
    "describe_machines",
    "forget_machine",
    "make_plan",
]
