"""Cameras in searches and questions: by id, name and group."""

import pytest

from kilocam.ask.question_parser import parse_question
from kilocam.core.names import NamedCamera
from kilocam.events.search.query_parser import parse_query

HOUR = 3_600_000_000
NOW = (20_000 * 24 + 15) * HOUR
NAMES = {
    "back-yard": "Garden", "cam-000": "Loading bay", "cam-001": "North Gate", "c2": "Till",
    "c3": "Till 2", "c4": "Café Müller", "c5": "Night", "c6": "People", "c7": "Bob's room",
    "c8": "Drive", "c9": "前门", "d1": "Bus stop", "d2": "Exit", "d3": "Front", "d4": "May",
    "d5": "R&D (2nd floor)", "d6": "The Shed", "d7": "Delivery", "d8": "Twin", "d9": "twin",
    "e1": "Car park", "e2": "Weekend house", "e3": "Straße", "gate": "", "gate-2": "",
    "e4": "First floor", "e5": "Sunday", "old": "Cash desk", "e6": "Old", "hour": "",
}  # fmt: skip
GROUPS = {"cam-000": ("Harbour", "Gate"), "cam-001": ("Harbour", "Outside")}
CAMERAS = [NamedCamera(id=id_, name=n, groups=GROUPS.get(id_, ())) for id_, n in NAMES.items()]


@pytest.mark.parametrize(
    ("place", "cameras"),
    [
        ("in the garden", "back-yard"), ("in the backyard", "back-yard"),
        ("at Back Yard", "back-yard"), ("at back_yard", "back-yard"), ("at LOADING BAY", "cam-000"),
        ("at the loading-bay", "cam-000"), ("at cam-000", "cam-000"), ("at camera 1", "cam-001"),
        ("at the north gate", "cam-001"), ("at northgate", "cam-001"), ("at till", "c2"),
        ("near the till", "c2"), ("at the Till camera", "c2"), ("at till 2", "c3"),
        ("at till2", "c3"), ("at till and till 2", "c2 c3"), ("at café müller", "c4"),
        ("at cafe muller", "c4"), ("at CAFE MUELLER", "c4"), ("at cafe\u0301 mu\u0308ller", "c4"),
        ("at camera night", "c5"), ('at "Night"', "c5"), ("at people", "c6"),
        ("in Bob\u2019s room", "c7"), ("in bobs room", "c7"), ("on the drive", "c8"),
        ("at 前门", "c9"), ("at the bus stop", "d1"), ("at the exit", "d2"),
        ("in front of the gate", "gate"), ("at may", "d4"), ("in R&D 2nd floor", "d5"),
        ("in shed", "d6"), ("at twin", "d8 d9"), ("in the carpark", "e1"),
        ("at the weekend house", "e2"), ("at strasse", "e3"), ("on the first floor", "e4"),
        ("at sunday", "e5"), ("at gate 2", "gate-2"), ('at "Cash desk"', "old"), ("at old", "e6"),
        ("at harbour", "cam-000 cam-001"), ("at the Harbour cameras", "cam-000 cam-001"),
        ("in group gate", "cam-000"), ("at gate", "gate"), ("outside", "cam-001"),
        ("at harbour or garden", "back-yard cam-000 cam-001"),
    ],
)  # fmt: skip
def test_camera_is_found_by_its_name(place, cameras):
    query = parse_query(f"person {place} today", cameras=CAMERAS, now_us=NOW)
    plan = parse_question(f"how many people were {place} today?", cameras=CAMERAS, now_us=NOW)
    for found in (query, plan):
        assert sorted(found.cameras) == cameras.split()
        assert (found.labels, found.words, found.phrases) == (("person",), (), ())
        assert found.from_us == NOW - 15 * HOUR


@pytest.mark.parametrize(
    "text",
    [
        "people from 8 till 9", "people till 5 pm", "people till noon", "cars at night",
        "how many people were there on 3 may", "did a car drive by on sunday?",
        "was there a delivery?", "did a bus stop?", "did a car park?", "someone said garden",
        "cars in the last hour", "cars an hour ago",
        "look at people", "plate xy-gate",
        'sign "loading bay"',
    ],
)  # fmt: skip
def test_names_with_another_meaning_change_no_question(text):
    for parse in (parse_query, parse_question):
        assert parse(text, cameras=CAMERAS, now_us=NOW) == parse(text, cameras=(), now_us=NOW)


@pytest.mark.parametrize(
    ("text", "camera", "hours"),
    [("at till from 8 till 9", "c2", 7), ("at gate 2 days ago", "gate", 63),
     ("at gate 2 pm", "gate", 1.25), ("at till 2 since 2 pm", "c3", 1),
     ("at the hour in the last hour", "hour", 1)],
)  # fmt: skip
def test_name_and_time_can_have_the_same_words(text, camera, hours):
    query = parse_query(text, cameras=CAMERAS, now_us=NOW)
    assert (query.cameras, query.from_us) == ((camera,), NOW - hours * HOUR)
