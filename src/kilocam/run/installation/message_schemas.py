"""The queue for all roles: its client, the schemas of messages, and the subjects of events."""

from collections.abc import Mapping

from kilocam.core import GopRef, GopRefs
from kilocam.core.bus import Bus, BusTarget, Schema
from kilocam.events.types import EventChange
from kilocam.run.supervisor.role_process import RoleProcess

# Messages of an earlier release may still be on the queue.
SCHEMAS = (
    Schema("gop", 1, GopRef),
    Schema("gop", 2, GopRef),
    Schema("gops", 1, GopRefs),
    Schema("event", 1, EventChange),
    Schema("event", 2, EventChange),
)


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
