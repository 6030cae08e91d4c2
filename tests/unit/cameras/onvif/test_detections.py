"""Vendors' notifications become detections, and detections become events."""

from xml.etree.ElementTree import Element, SubElement

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.cameras.onvif.detection_joiner import MAX_OPEN_COUNT, DetectionJoiner
from kilocam.cameras.onvif.detections import CameraDetection, parse_notification
from kilocam.core import CameraKey

S = 1_000_000
START_US = 1_800_000_000 * S
NOTHING = dict.fromkeys(("person", "vehicle", "animal", "package"), False)


def notification(topic, data, source=None, operation="Changed") -> Element:
    root = Element("NotificationMessage")
    SubElement(root, "Topic").text = topic
    message = SubElement(SubElement(root, "Message"), "Message", PropertyOperation=operation)
    for part, items in (("Source", source or {}), ("Data", data)):
        parent = SubElement(message, part)
        for name, value in items.items():
            SubElement(parent, "SimpleItem", Name=name, Value=value)
    return root


@pytest.mark.parametrize(
    ("topic", "data", "expected"),
    [
        ("tns1:VideoSource/MotionAlarm", {"State": "true"}, {"motion": True}),
        ("tns1:RuleEngine/CellMotionDetector/Motion//.", {"IsMotion": "0"}, {"motion": False}),
        ("tns1:RuleEngine/FieldDetector/ObjectsInside", {"IsInside": "true"}, {"motion": True}),
        ("tns1:RuleEngine/MyRuleDetector/PeopleDetect", {"State": "true"}, {"person": True}),
        ("tns1:RuleEngine/MyRuleDetector/VehicleDetect", {"State": "false"}, {"vehicle": False}),
        ("tns1:RuleEngine/CellMotionDetector/People", {"IsPeople": "true"}, {"person": True}),
        ("tns1:RuleEngine/CellMotionDetector/LineCross", {"IsLineCross": "true"}, {"line": True}),
        (
            "tns1:RuleEngine/TPSmartEventDetector/TPSmartEvent",
            {"IsVehicle": "true"},
            {"vehicle": True},
        ),
        ("tns1:RuleEngine/TPSmartEventDetector/TPSmartEvent", {"IsPet": "true"}, {"animal": True}),
        ("tns1:RuleEngine/MyRuleDetector/DogCatDetect", {"State": "true"}, {"animal": True}),
        ("tns1:RuleEngine/MyRuleDetector/Package", {"State": "true"}, {"package": True}),
        ("tns1:RuleEngine/MyRuleDetector/Visitor", {"State": "true"}, {"doorbell": True}),
        ("tns1:Device/DoorBell/Pressed", {}, {"doorbell": None}),
        ("tns1:Device/Doorbell/MotionAlarm", {"State": "1"}, {"motion": True}),
        ("tns1:RuleEngine/ObjectDetection/Object", {"ClassTypes": ""}, NOTHING),
        (
            "tns1:RuleEngine/FieldDetector/ObjectsInside",
            {"IsInside": "false", "ClassTypes": ""},
            NOTHING | {"motion": False},
        ),
        (
            "tns1:RuleEngine/LineDetector/Crossed",
            {"ClassTypes": "Human"},
            {"person": None, "line": None},
        ),
        ("tns1:UserAlarm/IVA/HumanShapeDetect", {"State": "true"}, {"person": True}),
        (
            "tns1:RuleEngine/ObjectDetection/Object",
            {"ClassTypes": "Human Vehical"},
            NOTHING | {"person": True, "vehicle": True},
        ),
        ("tns1:RuleEngine/LineDetector/Crossed", {"ObjectId": "1"}, {"line": None}),
        (
            "tnsaxis:CameraApplicationPlatform/VMD/Camera1Profile1",
            {"active": "1"},
            {"motion": True},
        ),
        ("tns1:Device/Trigger/DigitalInput", {"LogicalState": "true"}, {"input": True}),
        ("tns1:Device/tnsaxis:IO/Port", {"state": "0"}, {"input": False}),
        ("tns1:Device/Trigger/Relay", {"LogicalState": "active"}, {}),
        ("tns1:RuleEngine/PeopleCounting/Counter", {"Count": "1"}, {}),
        ("tns1:RuleEngine/CellMotionDetector/Tamper", {"IsTamper": "true"}, {}),
        ("tns1:Device/Network/InterfaceDown", {"State": "true"}, {}),
        ("tns1:RuleEngine/CellMotionDetector/TpSmartEvent", {"IsTamper": "true"}, {}),
        ("tns1:RuleEngine/RegionEntrance", {"State": "true"}, {"motion": True}),
        ("tns1:VideoAnalytics/MotionDetection", {"Status": "Stop"}, {"motion": False}),
        ("tns1:VideoAnalytics/HumanDetection", {"Human": "false"}, {"person": False}),
        ("tns1:Device/DoorBell", {"Button": "Released"}, {"doorbell": False}),
        ("tns1:RuleEngine/LineDetector/Crossed", {"ObjectId": "0"}, {"line": None}),
    ],
)
def test_topics_of_vendors_are_understood(topic, data, expected):
    found = parse_notification(notification(topic, data))
    assert {each.label: each.is_active for each in found} == expected


@pytest.mark.parametrize(
    ("kind", "labels"),
    [("HUMAN", ["person"]), ("CAR", ["vehicle"]), ("MOTION", ["motion"]), ("SOUND", [])],
)
def test_source_names_the_kind_of_detection(kind, labels):
    source = {"VideoSource": f"{kind}_DETECTION_ALARM"}
    message = notification("tns1:Device/Trigger/MotionDetector", {"State": "true"}, source)
    assert [each.label for each in parse_notification(message)] == labels


def test_line_has_the_name_of_its_rule():
    message = notification("tns1:RuleEngine/LineDetector/Crossed", {}, {"Rule": " Gate\n"})
    assert [each.name for each in parse_notification(message)] == ["Gate"]


@pytest.mark.parametrize("item", ["AlarmInToken", "InputToken", "AlarmID", "Source"])
def test_input_has_its_name(item):
    source = {"VideoSourceToken": "video", item: "In2"}
    message = notification("tns1:Device/Trigger/tnshik:AlarmIn", {"State": "true"}, source)
    assert [each.name for each in parse_notification(message)] == ["In2"]


def detection(label="motion", is_active=True, **more) -> CameraDetection:
    return CameraDetection(label=label, is_active=is_active, **more)


def run(*steps):
    """Steps are (second, detection or None or "lost"); returns labels, starts and ends."""
    joiner, stored = DetectionJoiner(CameraKey("t", "c")), {}
    for second, step in steps:
        if step == "lost":
            joiner.interrupt()
        else:
            joiner.add(
                step if isinstance(step, list) else [step] if step else [], START_US + second * S
            )
        stored |= {event.id: event for event in joiner.take_changes()}
    return [
        (e.label, (e.start_us - START_US) // S, (e.end_us - START_US) // S) for e in stored.values()
    ]


ON, OFF = detection(), detection(is_active=False)


def test_flapping_is_one_event_and_a_pause_begins_the_next():
    steps = (0, ON), (1, OFF), (3, ON), (4, OFF), (20, ON), (21, OFF)
    assert run(*steps) == [("motion", 0, 4), ("motion", 20, 21)]


def test_event_lasts_while_any_of_its_detectors_is_active():
    other = detection(detector="b"), detection(is_active=False, detector="b")
    assert run((0, ON), (1, other[0]), (2, OFF), (30, other[1])) == [("motion", 0, 30)]


def test_lost_subscription_ends_events_at_the_last_answer():
    initial = detection(is_initial=True)
    assert run((0, ON), (8, None), (50, "lost"), (60, initial)) == [
        ("motion", 0, 8),
        ("motion", 60, 60),
    ]
    assert run((0, ON), (1, "lost"), (2, initial), (9, OFF)) == [("motion", 0, 9)]


def test_detector_that_never_ends_is_ended():
    steps = (0, ON), (590, None), (610, None), (900, None)
    assert run((-20, ON), (-19, OFF), *steps)[1:] == [("motion", 0, 590)]


def with_answers(*steps):
    """With an empty answer every 8 s."""
    empty = [(second, None) for second in range(0, steps[-1][0] + 30, 8)]
    return run(*sorted([*steps, *empty], key=lambda step: step[0]))


@pytest.mark.parametrize("label", ["person", "doorbell"])
def test_each_visit_is_an_event_if_no_end_is_reported(label):
    visits = with_answers(*((second, detection(label)) for second in (0, 30, 100, 103)))
    assert visits == [(label, 0, 8), (label, 30, 30), (label, 100, 103)]


def test_repeated_state_and_a_long_silent_visit_are_one_event():
    assert with_answers(*((at, ON) for at in range(0, 60, 10)), (61, OFF)) == [("motion", 0, 61)]
    assert with_answers((0, ON), (200, OFF)) == [("motion", 0, 200)]


def test_visit_after_a_lost_end_is_a_new_event():
    visits = with_answers((0, ON), (2, OFF), (20, ON), (100, ON), (102, OFF))
    assert [start for _, start, _ in visits] == [0, 20, 100]


@pytest.mark.parametrize("label", ["person", "doorbell"])
@pytest.mark.parametrize("lag", [None, 0, 1])
@pytest.mark.parametrize("starts", [(1, 71, 141, 171), (1, 21, 901), (1, 7, 45, 90)])
def test_end_that_comes_with_the_next_beginning_is_no_end(label, lag, starts):
    on, off, steps = detection(label), detection(label, False), []
    for at in starts:
        steps += [(at, [off, on])] if lag is None else [(at - lag, off), (at, on)]
    visits = with_answers(*steps)
    assert [start for _, start, _ in visits] == [at for at in starts if at != 7]
    assert all(end - start <= 16 for _, start, end in visits)


def test_two_detectors_with_late_ends_make_one_event_a_visit():
    both = [detection(is_active=state, detector=each) for state in (False, True) for each in "ab"]
    visits = with_answers(*((at, both) for at in (0, 70, 140)))
    assert [(start, end - start <= 10) for _, start, end in visits] == [
        (0, True),
        (70, True),
        (140, True),
    ]


def test_class_lasts_while_it_is_listed():
    def sees(classes):
        topic = "tns1:RuleEngine/ObjectDetection/Object"
        return parse_notification(notification(topic, {"ClassTypes": classes}))

    steps = (0, sees("Human")), (20, sees("Human Vehicle")), (40, sees("Vehicle")), (50, sees(""))
    assert with_answers(*steps) == [("person", 0, 40), ("vehicle", 20, 50)]


def test_input_that_is_active_from_the_start_is_no_event():
    closed, idle = detection("input", is_initial=True), detection("input", False, is_initial=True)
    assert run((0, closed)) == []
    assert run((0, idle), (1, "lost"), (30, closed)) == [("input", 30, 30)]


def test_camera_is_not_relied_on_before_it_shows_a_detector():
    joiner = DetectionJoiner(CameraKey("t", "c"))
    joiner.add([detection("input", False)], START_US)
    assert joiner.known_since_us is None
    joiner.add([OFF], START_US + S)
    assert joiner.known_since_us == START_US + S


DETECTIONS = st.builds(
    CameraDetection,
    label=st.sampled_from(["motion", "line", "input"]),
    is_active=st.sampled_from([True, False, None]),
    detector=st.sampled_from("ab"),
    is_initial=st.booleans(),
    age_us=st.sampled_from([0, 0, 20 * S]),
)


@settings(max_examples=50)
@given(st.lists(st.tuples(st.integers(0, 12), DETECTIONS), max_size=30))
def test_events_are_never_in_the_future_and_spans_stay_in_order(steps):
    joiner, now_us = DetectionJoiner(CameraKey("t", "c")), START_US
    for pause_s, step in steps:
        now_us += pause_s * S
        joiner.add([step], now_us)
        for event in joiner.take_changes():
            assert event.start_us <= event.end_us <= now_us
        times = [time for span in joiner.spans for time in span]
        assert times == sorted(times)


def test_flood_of_names_is_bounded():
    flood = [(0, detection("line", None, name=str(number))) for number in range(200)]
    assert len(run(*flood)) == MAX_OPEN_COUNT
