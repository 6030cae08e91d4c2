"""Sensors for Home Assistant: one for people and one for vehicles on each camera.

Home Assistant finds them by MQTT discovery. States are retained, so they are right for clients that
connect later. People count as present even when still; parked vehicles do not.
"""

import json
from collections import defaultdict
from dataclasses import dataclass

from kilocam.core.types.object_classes import OBJECT_GROUPS, VEHICLE
from kilocam.outputs.interfaces import OutgoingEvent

PREFIX = "homeassistant/binary_sensor"
MOVING_S, STILL_S = 30, 90
"""How long an object counts as present after its last detection. Still objects are reported every
30 s."""
RECENT_S = 60.0
"""Events that arrive later than this do not turn a sensor on, so old events switch no lights."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PresenceSensor:
    """A sensor that each camera has."""

    kind: str
    labels: frozenset[str]
    device_class: str
    """The device class in Home Assistant."""
    counts_still: bool
    """Whether still objects keep it on."""


SENSORS = (
    PresenceSensor(
        kind="person",
        labels=frozenset(("person",)),
        device_class="occupancy",
        counts_still=True,
    ),
    PresenceSensor(
        kind="vehicle",
        labels=frozenset((VEHICLE, *OBJECT_GROUPS[VEHICLE])),
        device_class="motion",
        counts_still=False,
    ),
)


class Presence:
    """Computes sensor states from events."""

    def __init__(self) -> None:
        self._until_us: defaultdict[tuple[str, str], dict[str, int]] = defaultdict(dict)
        """By camera and sensor: the events that keep it on, and until when."""

    def update(self, item: OutgoingEvent, now_us: int) -> None:
        """Apply a new version of an event."""
        still = bool(item.body.get("still"))
        recent = now_us - item.end_us < RECENT_S * 1e6
        for sensor in SENSORS:
            events = self._until_us[item.camera, sensor.kind]
            events.pop(item.id, None)
            counts = item.label in sensor.labels and (sensor.counts_still or not still)
            if counts and recent and not item.withdrawn:
                events[item.id] = now_us + (STILL_S if still else MOVING_S) * 1_000_000

    def is_on(self, camera: str, kind: str, now_us: int) -> bool:
        """Whether an event keeps the sensor on."""
        events = self._until_us.get((camera, kind), {})
        for event in [each for each, until_us in events.items() if until_us <= now_us]:
            del events[event]
        return bool(events)

    def forget(self, camera: str) -> None:
        """Remove a deleted camera."""
        for sensor in SENSORS:
            self._until_us.pop((camera, sensor.kind), None)


def state_topic(tenant: str, camera: str, sensor: PresenceSensor) -> str:
    """The topic of a sensor's state, ON or OFF."""
    return f"kilocam/{tenant}/{camera}/{sensor.kind}"


def config_topic(tenant: str, camera: str, sensor: PresenceSensor) -> str:
    """The discovery topic of a sensor; an empty message removes the sensor."""
    return f"{PREFIX}/kilocam_{tenant}_{camera}/{sensor.kind}/config"


def sensor_config(tenant: str, camera: str, sensor: PresenceSensor, availability_topic: str) -> str:
    """The discovery message of a sensor."""
    unique = f"kilocam_{tenant}_{camera}"
    return json.dumps({
        "name": sensor.kind,
        "unique_id": f"{unique}_{sensor.kind}",
        "device_class": sensor.device_class,
        "state_topic": state_topic(tenant, camera, sensor),
        "payload_on": "ON",
        "payload_off": "OFF",
        "availability_topic": availability_topic,
        "device": {"identifiers": [unique], "name": camera, "manufacturer": "Kilocam"},
    })  # fmt: skip


def configured_camera(tenant: str, topic: str, payload: bytes) -> str | None:
    """The camera of a discovery message sent earlier; None if it is not one of this tenant."""
    try:
        state = str(json.loads(payload)["state_topic"])
    except (ValueError, KeyError, TypeError):
        return None
    root, _, rest = state.partition(f"kilocam/{tenant}/")
    camera = rest.partition("/")[0]
    ours = {config_topic(tenant, camera, sensor) for sensor in SENSORS}
    return camera if not root and topic in ours else None
