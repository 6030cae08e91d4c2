"""All parts mean the same by a class or a group."""

from kilocam.core.types.camera_rules import BLUR_TARGETS
from kilocam.core.types.object_classes import (
    BLURRED_KINDS,
    KIND_OF,
    KINDS,
    OBJECT_GROUPS,
    THING_KINDS,
)
from kilocam.events import stored_labels
from kilocam.outputs.home_assistant.entities import GROUP_SENSORS
from kilocam.outputs.home_assistant.sensor_states import _GROUP_LABELS


def test_motorcycle_is_a_vehicle_for_users_and_a_cycle_for_tracks() -> None:
    assert OBJECT_GROUPS["vehicle"] == (*KINDS["vehicle"], "motorcycle")
    assert KIND_OF["motorcycle"] == KIND_OF["bicycle"] != KIND_OF["car"]
    assert all(OBJECT_GROUPS[label] == (label,) for label in KIND_OF)


def test_blurs_and_things_name_known_kinds() -> None:
    assert tuple(BLURRED_KINDS) == BLUR_TARGETS
    assert THING_KINDS.union(*BLURRED_KINDS.values()) <= KINDS.keys()


def test_sensors_of_home_assistant_have_the_labels_of_a_search() -> None:
    for sensor in GROUP_SENSORS:
        assert _GROUP_LABELS[sensor.path] == set(stored_labels([sensor.path]))
