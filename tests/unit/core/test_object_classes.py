"""All parts mean the same by a class or a group."""

from kilocam.alerts.outputs.home_assistant.entities import GROUP_SENSORS
from kilocam.alerts.outputs.home_assistant.sensor_states import _GROUP_LABELS
from kilocam.core.types.camera_rules import BLUR_TARGETS
from kilocam.core.types.object_classes import (
    BLURRED_KINDS,
    DETECTOR_LABELS,
    KIND_OF,
    KINDS,
    OBJECT_GROUPS,
    THING_KINDS,
    UNKNOWN,
)
from kilocam.events import enabled_labels, stored_labels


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


def test_unknown_things_are_detected_by_default_and_belong_to_no_group() -> None:
    assert [name for name, labels in OBJECT_GROUPS.items() if UNKNOWN in labels] == [UNKNOWN]
    assert KIND_OF[UNKNOWN] not in THING_KINDS
    assert UNKNOWN not in DETECTOR_LABELS
    assert UNKNOWN in enabled_labels(()) & enabled_labels(("person", "unknown"))
    assert UNKNOWN not in enabled_labels(("person", "vehicle", "cycle", "animal", "bag"))
