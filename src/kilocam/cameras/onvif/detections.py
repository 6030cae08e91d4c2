"""Reads a camera's notifications as detections of motion, objects, lines, inputs and bells.

The standard fixes only some topics, and each vendor adds its own. So a notification is judged by
the words in its topic and in its items, not by a list of whole topics.
"""

import re
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.xml_values import clean_text, find_all, find_one, local_name, read_text
from kilocam.core.types.object_classes import ANIMAL, VEHICLE

DOORBELL, INPUT, LINE, MOTION = "doorbell", "input", "line", "motion"
CONTACTS = (INPUT, DOORBELL)
"""They do not watch the picture."""
_MAX_ITEM_COUNT = 32
_MAX_NAME_LENGTH = 64
_OBJECT_WORDS = {
    "person": re.compile("people|person|human|pedestrian|(?<!ter)face"),
    VEHICLE: re.compile(r"(?<!non)(?<!nonmotor)vehic|\b(?:car|truck|bus)(?:\b|detect)"),
    ANIMAL: re.compile(r"animal|dog_?cat|\b(?:pet|dog|cat|bird)s?(?:\b|_|detect|alarm)"),
    "package": re.compile("package|parcel"),
}
_SIGNAL_WORDS = {
    INPUT: re.compile("digitalinput|alarmin|io/port"),
    LINE: re.compile("linedetect|linecross|crossline|tripwire|fenceguard"),
    MOTION: re.compile(
        "motion|vmd|fielddetect|intrusion|crossregion|objectanalytics|loitering|sensor/pir"
        "|regionentr|regionexit|perimeter"
    ),
    DOORBELL: re.compile(r"visitor|door_?bell|call_?button|\b(?:bell|ring)(?:\b|button|press)"),
}
_OTHER_TOPICS = re.compile(
    "count|tamper|audio|sound|config|monitoring|recording|ptz|xinternal|firmware|upgrade|battery"
)
"""Such as `PeopleCounting`, or the change of a motion detector's settings."""
_ALARM_KIND = re.compile("[a-z_]+_detection_alarm")
"""Foscam has one topic for all kinds, and names the kind as the source: `CAR_DETECTION_ALARM`."""
_STATE_ITEMS = frozenset({
    "state", "logicalstate", "active", "detected", "motion", "value", "level", "status", "alarm",
    "triggered", "pressed",
})  # fmt: skip
_CLASS_ITEMS = frozenset({"classtypes", "classtype", "objecttype", "objecttypes", "type"})
_NAME_ITEMS = ("rule", "rulename", "inputtoken", "port", "index")
_INPUT_NAME = re.compile("^(?!.*video).*(?:token|input|alarm|port|name|id$)")
"""Such as Hikvision's `AlarmInToken`."""
_STATES = {
    **dict.fromkeys(("true", "1", "active", "on", "high", "trigger", "triggered"), True),
    **dict.fromkeys(("false", "0", "inactive", "off", "low", "normal"), False),
    **dict.fromkeys(("yes", "start", "pressed"), True),
    **dict.fromkeys(("no", "stop", "released", "idle"), False),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraDetection:
    """One message of a camera's detector."""

    label: str
    """`motion`, `person`, `vehicle`, `animal`, `package`, `line`, `input` or `doorbell`."""
    is_active: bool | None
    """None for a moment without a state, such as a line crossing."""
    topic: str = ""
    detector: str = ""
    """Topic and source; a camera can have several detectors for one label."""
    name: str = ""
    """The name of a line or an input."""
    scene: str = ""
    """All that the message reports as present. With another scene, a report is no repetition."""
    video_sources: frozenset[str] = frozenset()
    """The names that the message gives the sensor or channel."""
    is_initial: bool = False
    """It is the state at the start of a subscription, not a change."""
    age_us: int = 0
    """How long it waited in the camera."""


def parse_notification(notification: Element, age_us: int = 0) -> list[CameraDetection]:
    """The detections in a NotificationMessage; none if it is about something else."""
    steps = read_text(notification, "Topic").rstrip("/.").split("/")
    message = find_one(notification, "Message/Message")
    if message is None:
        return []
    source, data = _read_items(message, "Source"), _read_items(message, "Data")
    kinds = [each.replace("_", " ") for each in source.values() if _ALARM_KIND.match(each.lower())]
    topic = "/".join([*map(local_name, steps), *kinds]).lower()
    if _OTHER_TOPICS.search(topic):
        return []
    operation = message.get("PropertyOperation")
    is_initial = operation == "Initialized"
    states = _read_states(topic, data, is_property=operation is not None)
    name = next((source[item] for item in _NAME_ITEMS if item in source), "")
    if INPUT in states and not name:
        name = _find_input_name(source, _read_items(message, "Key") | data)
    scene = _read_classes(data) or " ".join(label for label, state in states.items() if state)
    videos = [v for item, v in source.items() if item == "source" or "videosource" in item]
    return [
        CameraDetection(
            label=label,
            is_active=False if operation == "Deleted" else state,
            topic=topic,
            detector=" ".join((topic, *source.values())),
            scene=scene,
            name=name if label in (LINE, INPUT) else "",
            video_sources=frozenset(() if label == INPUT else videos),
            is_initial=is_initial,
            age_us=0 if is_initial else age_us,
        )
        for label, state in states.items()
    ]


def _read_items(message: Element, part: str) -> dict[str, str]:
    return {
        clean_text(item.get("Name")).lower(): clean_text(item.get("Value"), _MAX_NAME_LENGTH)
        for item in find_all(message, f"{part}/SimpleItem")[:_MAX_ITEM_COUNT]
    }


def _find_input_name(source: dict[str, str], others: dict[str, str]) -> str:
    items = [*source.items(), *(each for each in others.items() if "token" in each[0])]
    names = [value for item, value in items if _INPUT_NAME.match(item)]
    return next(iter(names + [value for item, value in items if "video" not in item]), "")


def _read_classes(data: dict[str, str]) -> str:
    return " ".join(value for item, value in data.items() if item in _CLASS_ITEMS).lower()


def _read_states(topic: str, data: dict[str, str], *, is_property: bool) -> dict[str, bool | None]:
    """The state of each label that a message is about."""
    flags = {
        item: _STATES[value.lower()] for item, value in data.items() if value.lower() in _STATES
    }
    # TP-Link has one topic for all kinds, and names the kind in the item: IsVehicle.
    named: dict[str, bool | None] = {
        label: state
        for item, state in flags.items()
        if item.startswith("is")
        for label in _find_labels(item[2:])
    }
    if named and not _find_objects(topic):
        return named
    if flags and all(item.startswith("is") and _OTHER_TOPICS.search(item) for item in flags):
        return {}
    state = _find_state(flags, data)
    labels, objects = _find_labels(topic), _find_objects(_read_classes(data))
    # Profile M lists the classes in view, ClassTypes="Human Vehicle", and none when all have left.
    is_list = "objectdetection" in topic or (is_property and "classtypes" in data)
    if is_list and state is None and labels in ([], [MOTION]):
        listed: dict[str, bool | None] = {label: label in objects for label in _OBJECT_WORDS}
        if labels:  # an object of another class is still motion
            listed[MOTION] = bool(_read_classes(data)) and not objects
        return listed
    if objects:
        labels = objects + [label for label in labels if label == LINE]
    elif state is False and (labels or is_list) and _CLASS_ITEMS & data.keys():
        labels = [*labels, *_OBJECT_WORDS]  # the end does not say which object has left
    return dict.fromkeys(labels, state)


def _find_state(flags: dict[str, bool], data: dict[str, str]) -> bool | None:
    """An item of another name is the state if it is the only one, and no number such as an id."""
    known = [state for item, state in flags.items() if item in _STATE_ITEMS or item[:2] == "is"]
    only = [state for item, state in flags.items() if len(data) == 1 and not data[item].isdigit()]
    return next(iter(known + only), None)


def _find_objects(text: str) -> list[str]:
    return [label for label, words in _OBJECT_WORDS.items() if words.search(text)]


def _find_labels(text: str) -> list[str]:
    signals = [label for label, words in _SIGNAL_WORDS.items() if words.search(text)]
    return _find_objects(text) or signals[:1]
