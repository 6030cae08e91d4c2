"""The queue for all roles: its client, and the schemas, subjects and ids of messages."""

import sys
from collections.abc import Mapping, Sequence
from functools import lru_cache

from kilocam.core import CameraKey, GopRef, GopRefs
from kilocam.core.bus import Bus, BusTarget, Schema
from kilocam.events import EventChange
from kilocam.run.supervisor.role_process import RoleProcess

# Messages of an earlier release may still be on the queue.
SCHEMAS = (
    Schema("gop", 1, GopRef),
    Schema("gop", 2, GopRef),
    Schema("gops", 1, GopRefs),
    Schema("event", 1, EventChange),
    Schema("event", 2, EventChange),
)
_CACHED_SUBJECTS = 16_384


def gop_subject(ref: GopRef) -> str:
    """The subject of a window: `gops.<partition>.<tenant>`."""
    return _camera_subject(ref.tenant, ref.camera)


@lru_cache(_CACHED_SUBJECTS)
def _camera_subject(tenant: str, camera: str) -> str:
    return sys.intern(f"gops.{CameraKey(tenant, camera).partition}.{tenant}")


def gops_message_id(refs: Sequence[GopRef]) -> str:
    """The message id of some windows; the queue ignores a second message with the same id."""
    first = refs[0]
    onset = "/onset" if first.onset else ""
    return f"{first.tenant}/{first.camera}/{first.epoch}/{first.start_us}{onset}+{len(refs)}"


def event_subject(change: EventChange) -> str:
    """The subject of an event: `insights.<tenant>.<camera>`."""
    return f"insights.{change.tenant}.{change.camera}"


def create_bus(child: RoleProcess) -> Bus:
    """The role's client of the queue, with its metrics; the role enters it."""
    nats = child.config["nats"]
    if not isinstance(nats, Mapping):
        raise TypeError("config.nats is not an object")
    target = BusTarget(
        url=str(nats["url"]),
        user=str(nats["user"]),
        password=str(nats["password"]),
        ours=bool(nats["ours"]),
    )
    bus = Bus(target, SCHEMAS, name=child.name)
    bus.register_metrics(child.metrics("bus"))
    return bus
