"""Reads a camera's notifications as detections of motion, people, vehicles, lines and inputs.

The standard fixes only some topics, and each vendor adds its own. So a notification is judged by
the words in its topic and in its items, not by a list of whole topics.
"""

import re
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from kilocam.onvif.xml_values import clean_text, find_all, find_one, local_name, read_text

INPUT, LINE, MOTION = "input", "line", "motion"
_MAX_ITEM_COUNT = 32
_MAX_NAME_LENGTH = 64
_OBJECT_WORDS = {
    "person": re.compile("people|person|human|pedestrian|(?<!ter)face"),
    "vehicle": re.compile(r"(?<!non)(?<!nonmotor)vehic|\b(?:car|truck|bus)\b"),
}
_SIGNAL_WORDS = {
    INPUT: re.compile("digitalinput|alarmin|io/port"),
    LINE: re.compile("linedetect|linecross|crossline|tripwire|fenceguard"),
    MOTION: re.compile(
        "motion|vmd|fielddetect|intrusion|crossregion|objectanalytics|loitering|sensor/pir"
    ),
}
_OTHER_TOPICS = re.compile("count|tamper|audio|config|monitoring|recording|ptz|xinternal")
"""Such as `PeopleCounting`, or the change of a motion detector's settings."""
_STATE_ITEMS = frozenset(
    {"state", "logicalstate", "active", "detected", "motion", "value", "level"}
)
_CLASS_ITEMS = frozenset({"classtypes", "classtype", "objecttype", "type"})
_NAME_ITEMS = ("rule", "inputtoken", "port", "index")
_STATES = {
    **dict.fromkeys(("true", "1", "active", "on", "high", "trigger", "triggered"), True),
    **dict.fromkeys(("false", "0", "inactive", "off", "low", "normal"), False),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraDetection:
    """One message of a camera's detector."""

    label: str
    """`motion`, `person`, `vehicle`, `line` or `input`."""
    is_active: bool | None
    """None for a moment without a state, such as a line crossing."""
    detector: str = ""
    """Topic and source; a camera can have several detectors for one label."""
    name: str = ""
    """The name of a line or an input."""
    video_sources: frozenset[str] = frozenset()
    """The names that the message gives the sensor or channel."""
    is_initial: bool = False
    """It is the state at the start of a subscription, not a change."""
    age_us: int = 0
    """How long it waited in the camera."""


def parse_notification(notification: Element, age_us: int = 0) -> list[CameraDetection]:
    """The detections in a NotificationMessage; none if it is about something else."""
    steps = read_text(notification, "Topic").rstrip("/.").split("/")
    topic = "/".join(map(local_name, steps)).lower()
    message = find_one(notification, "Message/Message")
    if message is None or _OTHER_TOPICS.search(topic):
        return []
    source, data = _read_items(message, "Source"), _read_items(message, "Data")
    operation = message.get("PropertyOperation")
    is_initial = operation == "Initialized"
    name = next((source[item] for item in _NAME_ITEMS if item in source), "")
    videos = [v for item, v in source.items() if item == "source" or "videosource" in item]
    return [
        CameraDetection(
            label=label,
            is_active=False if operation == "Deleted" else state,
            detector=" ".join((topic, *source.values())),
            name=name if label in (LINE, INPUT) else "",
            video_sources=frozenset(() if label == INPUT else videos),
            is_initial=is_initial,
            age_us=0 if is_initial else age_us,
        )
        for label, state in _read_states(topic, data).items()
    ]


def _read_items(message: Element, part: str) -> dict[str, str]:
    return {
        clean_text(item.get("Name")).lower(): clean_text(item.get("Value"), _MAX_NAME_LENGTH)
        for item in find_all(message, f"{part}/SimpleItem")[:_MAX_ITEM_COUNT]
    }


def _read_states(topic: str, data: dict[str, str]) -> dict[str, bool | None]:
    """The state of each label that a message is about."""
    flags = {
        item: _STATES[value.lower()] for item, value in data.items() if value.lower() in _STATES
    }
    # TP-Link has one topic for all kinds, and names the kind in the item: IsVehicle.
    named: dict[str, bool | None] = {
        label: state
        for item, state in flags.items()
        if item.startswith("is")
        for label in _find_labels(item)
    }
    if named and not _find_objects(topic):
        return named
    state = next((s for item, s in flags.items() if item in _STATE_ITEMS or item[:2] == "is"), None)
    # Profile M lists the classes of the objects in view: ClassTypes="Human Vehicle".
    classes = " ".join(value for item, value in data.items() if item in _CLASS_ITEMS).lower()
    labels = _find_labels(topic)
    if objects := _find_objects(classes):
        labels = objects + [label for label in labels if label == LINE]
    return dict.fromkeys(labels, state)


def _find_objects(text: str) -> list[str]:
    return [label for label, words in _OBJECT_WORDS.items() if words.search(text)]


def _find_labels(text: str) -> list[str]:
    signals = [label for label, words in _SIGNAL_WORDS.items() if words.search(text)]
    return _find_objects(text) or signals[:1]
