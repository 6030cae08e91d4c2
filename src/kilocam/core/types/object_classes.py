"""The one table of the classes of objects, and of their groups.

A *kind* holds the labels that a detector confuses, so an object's label may change within its kind.
Duplicate boxes and tracks go by kind. A *group* is what users name. Each kind is a group, and a
label may be in further groups: a motorcycle is a vehicle, but is never the same object as a car.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

VEHICLE = "vehicle"
"""Also the label of a camera or a model that does not tell cars from trucks."""
ANIMAL = "animal"
"""Also the label of a camera or a model that does not tell dogs from cats."""
UNKNOWN = "unknown"
"""A compact thing that travelled through the picture, and that no model could name."""
PACKAGE: Final = "package"
"""The class of parcels, as cameras name it."""
TEXT, SPEECH, SOUND = "text", "speech", "sound"
"""Labels of events that are not objects."""


class _ObjectClass(NamedTuple):
    label: str
    kind: str
    further_groups: tuple[str, ...] = ()


_CLASSES = (
    _ObjectClass("person", "person"),
    _ObjectClass("car", VEHICLE),
    _ObjectClass("truck", VEHICLE),
    _ObjectClass("bus", VEHICLE),
    _ObjectClass("train", VEHICLE),
    _ObjectClass("boat", VEHICLE),
    _ObjectClass("bicycle", "cycle"),
    _ObjectClass("motorcycle", "cycle", further_groups=(VEHICLE,)),
    _ObjectClass("bird", ANIMAL),
    _ObjectClass("cat", ANIMAL),
    _ObjectClass("dog", ANIMAL),
    _ObjectClass("horse", ANIMAL),
    _ObjectClass("sheep", ANIMAL),
    _ObjectClass("cow", ANIMAL),
    _ObjectClass("bear", ANIMAL),
    _ObjectClass("backpack", "bag"),
    _ObjectClass("suitcase", "bag"),
    _ObjectClass("handbag", "bag"),
    _ObjectClass(UNKNOWN, UNKNOWN),
)
THING_KINDS = frozenset({VEHICLE, "cycle", "bag"})
"""These count only once they move. People and animals count without moving."""
BLURRED_KINDS: Mapping[str, tuple[str, ...]] = {
    "heads": ("person",),
    "people": ("person",),
    "plates": (VEHICLE, "cycle"),
    "vehicles": (VEHICLE, "cycle"),
}
"""By what a blur hides. It takes bicycles too, because a motorcycle may be detected as one."""

KIND_OF: Mapping[str, str] = {each.label: each.kind for each in _CLASSES}
"""The labels that Kilocam reports."""
DETECTOR_LABELS = tuple(label for label in KIND_OF if label != UNKNOWN)
"""The labels that a detector may report; its other labels are ignored."""
KINDS: Mapping[str, tuple[str, ...]] = {
    kind: tuple(label for label in KIND_OF if KIND_OF[label] == kind) for kind in KIND_OF.values()
}
"""The labels of each kind."""
OBJECT_GROUPS: Mapping[str, tuple[str, ...]] = {
    name: tuple(
        each.label for each in _CLASSES if name in (each.label, each.kind, *each.further_groups)
    )
    for kind, labels in KINDS.items()
    for name in (kind, *labels)
}
"""The groups and single classes that users can name, with their labels."""
CAMERA_GROUPS: Mapping[str, tuple[str, ...]] = {
    name: OBJECT_GROUPS[name] for name in (VEHICLE, ANIMAL)
}
"""Labels that name only a group, such as those of a camera's own detections. Each is wanted where
all labels of its group are."""
SEEN_LABELS = (*KIND_OF, *CAMERA_GROUPS)
"""All labels that analysis can give an object."""


def kind_of_label(label: str) -> str:
    """The kind of a label; that of a group is the group itself."""
    return KIND_OF.get(label, label)


def label_precision(label: str) -> int:
    """How much a label tells: 0 for an unknown thing, 1 for a group, 2 for a class."""
    return 0 if label == UNKNOWN else 1 if label in CAMERA_GROUPS else 2


def final_label(labels: Sequence[str]) -> str:
    """The label of an object that had these in turn: the last of the most precise ones."""
    return max(reversed(labels), key=label_precision)
