"""Computes from events which sensors are on. People count even when still; parked things do not."""

from collections import defaultdict
from collections.abc import Mapping

from kilocam.alerts.outputs.home_assistant.entities import (
    FACE_SENSORS,
    GROUP_SENSORS,
    PARCEL_SENSORS,
    person_path,
    zone_sensor,
)
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import SOUND, TEXT, THING_KINDS, kind_of_label
from kilocam.core.units import SECOND_US
from kilocam.events import stored_labels
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.sounds import INCLUDED_SOUNDS
from kilocam.events.rules.stays import ZoneVisits
from kilocam.fleet.camera_details import id_from_name

MOVING_S, STILL_S = 30, 90
"""How long an object counts as present after its last detection. Still objects are reported every
30 s."""
RECENT_S = 60.0
"""Events that arrive later than this do not turn a sensor on, so old events switch no lights."""
_GROUP_LABELS = {each.path: frozenset(stored_labels([each.path])) for each in GROUP_SENSORS}


def is_shown(label: str, source: object) -> bool:
    """Whether an event counts for sensors and pictures.

    OCR text may be a sign or a clock. A state lasts all day, and has a sensor of its own.
    """
    is_state = label == STATE and source != EventSource.EXTERNAL
    return label != TEXT and not is_state and source != EventSource.HEALTH


class SensorStates:
    """Remembers recent events, and computes from them which sensors are on."""

    def __init__(self) -> None:
        self._until_us: dict[tuple[str, str], dict[str, int]] = {}
        """By camera and event: the paths of its sensors, and until when they are on."""

    def update(self, item: OutgoingEvent, visits: ZoneVisits, now_us: int) -> None:
        """Apply a new version of an event."""
        self._until_us.pop((item.camera, item.id), None)
        still = bool(item.body.get("still"))
        is_parked = still and kind_of_label(item.label) in THING_KINDS
        if item.withdrawn or is_parked or now_us - item.end_us >= RECENT_S * SECOND_US:
            return
        until_us = now_us + (STILL_S if still else MOVING_S) * SECOND_US
        sensors = dict.fromkeys(_class_paths(item), until_us)
        # An event keeps the names of zones that its object has left.
        for zone in item.body.get("zones", ()):
            left_us = max((end for _, end in visits.get((item.id, zone), ())), default=item.end_us)
            sensors[zone_sensor(zone).path] = until_us - max(0, item.end_us - left_us)
        self._until_us[item.camera, item.id] = sensors

    def active(self, now_us: int) -> Mapping[str, set[str]]:
        """By camera: the paths of the sensors that are on."""
        self._until_us = {k: v for k, v in self._until_us.items() if max(v.values()) > now_us}
        found = defaultdict[str, set[str]](set)
        for (camera, _), sensors in self._until_us.items():
            found[camera].update(path for path, until_us in sensors.items() if until_us > now_us)
        return found


def _class_paths(item: OutgoingEvent) -> list[str]:
    paths = [path for path, labels in _GROUP_LABELS.items() if item.label in labels]
    if item.label == SOUND:
        general = (name for name, of in INCLUDED_SOUNDS.items() if item.body.get("sound") in of)
        paths += [f"{SOUND}/{id_from_name(e)}" for e in (*item.body.get("text", ()), *general)]
    elif item.label not in paths:
        paths.append(f"class/{id_from_name(item.label)}")
    state, face, person_id = (item.body.get(each, "") for each in ("state", "face", "person_id"))
    if sensor := PARCEL_SENSORS.get(state) or FACE_SENSORS.get(face):
        paths.append(sensor.path)
    return [*paths, person_path(person_id)] if person_id else paths
