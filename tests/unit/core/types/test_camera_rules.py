"""Parsing of rules, and errors for invalid ones."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import pytest

from kilocam.core import ConfigError
from kilocam.core.types.camera_rules import (
    Blur,
    Crowd,
    Line,
    Mask,
    Speed,
    Zone,
    check_references,
    parse_rule,
    parse_schedule,
)
from kilocam.core.types.geometry import Homography, contains

SQUARE = [[0.1, 0.1], [0.9, 0.1], [0.9, 0.9], [0.1, 0.9]]
ROAD = [[0.4, 0.4], [0.6, 0.4], [0.9, 0.9], [0.1, 0.9]]
YARD = [[0, 20], [6, 20], [6, 0], [0, 0]]


def test_each_kind_of_rule_is_parsed() -> None:
    assert parse_rule("hall", {"kind": "zone", "polygon": SQUARE}).test == Zone(
        polygon=((0.1, 0.1), (0.9, 0.1), (0.9, 0.9), (0.1, 0.9))
    )
    line = parse_rule("door", {"kind": "line", "line": [[0, 0.5], [1, 0.5]]}, 3)
    assert (line.test, line.version) == (Line(first=(0.0, 0.5), second=(1.0, 0.5)), 3)
    crowd = parse_rule("many", {"kind": "crowd", "zone": "hall", "count": 5})
    assert (crowd.test, crowd.zone) == (Crowd(zone="hall", count=5), "hall")
    left = parse_rule("bag", {"kind": "left_object", "zone": "hall", "seconds": 60})
    assert left.classes == {"backpack", "suitcase", "handbag"}
    speed = parse_rule("fast", {"kind": "speed", "image": ROAD, "ground": YARD, "above_kmh": 30})
    assert isinstance(speed.test, Speed)
    hidden = parse_rule("neighbour", {"kind": "mask", "polygon": SQUARE})
    assert isinstance(hidden.test, Mask)
    assert hidden.zone is None
    blur = parse_rule("who", {"kind": "blur", "hides": ["vehicles", "people"]})
    assert blur.test == Blur(hides=("people", "vehicles"))


@pytest.mark.parametrize(
    ("definition", "said"),
    [
        ({"kind": "wall"}, "'wall'"),
        ({"kind": "zone"}, "polygon"),
        ({"kind": "mask", "polygon": SQUARE, "classes": ["person"]}, "classes"),
        ({"kind": "blur", "hides": ["people", "dogs"]}, "heads"),
        ({"kind": "blur", "hides": []}, "heads"),
        ({"kind": "line", "line": [[0, 0], [1, 1]], "seconds": 3}, "seconds"),
        ({"kind": "zone", "polygon": [[0, 0], [1, 1]]}, "2 corners"),
        ({"kind": "zone", "polygon": [[0, 0], [1.2, 0], [1, 1]]}, "point 2"),
        ({"kind": "zone", "polygon": [[0, 0], [1, 1], [1, 0], [0, 1]]}, "crosses"),
        ({"kind": "zone", "polygon": [[0, 0], [0.5, 0.5], [1, 1]]}, "crosses"),
        ({"kind": "zone", "polygon": [[0, 0], [0, 0], [1, 1], [1, 0]]}, "crosses"),
        (
            {"kind": "zone", "polygon": [[0, 0], [1, 0], [0.5, 0.5], [1, 1], [0, 1], [0.5, 0.5]]},
            "crosses",
        ),
        ({"kind": "line", "line": [[0, 0]]}, "1 points"),
        ({"kind": "line", "line": [[0.5, 0.5], [0.5, 0.501]]}, "0.2%"),
        ({"kind": "loitering", "zone": "hall", "seconds": 0}, "seconds: 0"),
        ({"kind": "crowd", "zone": "hall", "count": 1}, "count: 1"),
        (
            {"kind": "speed", "image": [*ROAD[:2], ROAD[3], ROAD[2]], "ground": YARD,
             "above_kmh": 3},
            "image: .*convex",
        ),
        (
            {"kind": "speed", "image": ROAD, "ground": [[0, 0], [1, 0], [2, 0], [0, 1]],
             "above_kmh": 3},
            "ground: .*convex",
        ),
        (
            {"kind": "speed", "image": ROAD, "ground": [[0, 0], [0.01, 0], [0.01, 0.01], [0, 0.01]],
             "above_kmh": 3},
            "ground: .*close",
        ),
        (
            {"kind": "speed", "image": ROAD, "ground": [[0, 0], [9, 0], [9, 0.01], [0, 0.01]],
             "above_kmh": 3},
            "ground: .*0.05 m",
        ),
    ],
)  # fmt: skip
def test_invalid_rule_is_reported_with_its_name_and_field(
    definition: Mapping[str, Any], said: str
) -> None:
    with pytest.raises(ConfigError, match=rf"rule 'door'.*{said}"):
        parse_rule("door", definition)


def test_rule_needs_an_existing_zone() -> None:
    crowd = parse_rule("many", {"kind": "crowd", "zone": "hall", "count": 5})
    with pytest.raises(ConfigError, match="'hall'"):
        check_references(crowd, [])
    hall = parse_rule("hall", {"kind": "zone", "polygon": SQUARE})
    check_references(crowd, [hall])
    other = parse_rule("hall", {"kind": "line", "line": [[0, 0], [1, 1]]})
    with pytest.raises(ConfigError, match=r"'hall'.*many"):
        check_references(other, [hall, crowd])


def at(text: str) -> int:
    return int(datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp() * 1e6)


def test_schedule_uses_local_time() -> None:
    berlin = parse_schedule(
        {
            "time_zone": "Europe/Berlin",
            "hours": [{"days": ["fri"], "from": "22:00", "to": "06:00"}],
        }
    )
    assert not berlin.holds(at("2026-11-27T20:59:59"))  # 21:59:59 there, a Friday
    assert berlin.holds(at("2026-11-27T21:00:00"))
    assert berlin.holds(at("2026-11-28T04:59:59"))  # the night belongs to the day it begins on
    assert not berlin.holds(at("2026-11-28T05:00:00"))
    assert not berlin.holds(at("2026-11-28T21:30:00"))
    assert berlin.holds(at("2026-07-03T20:00:00"))  # summer time
    assert not berlin.holds(at("2026-07-03T19:59:00"))


def test_schedule_without_hours_is_always_active() -> None:
    assert parse_schedule({}).holds(0)
    assert parse_schedule({"hours": [{"days": ["thu"], "from": "00:00", "to": "24:00"}]}).holds(0)
    assert not parse_schedule({"hours": [{"days": ["wed"], "from": "00:00", "to": "24:00"}]}).holds(
        0
    )


@pytest.mark.parametrize(
    ("schedule", "said"),
    [
        ({"time_zone": "Mars/Phobos"}, "'Mars/Phobos'"),
        ({"time_zone": "../../etc/passwd"}, "time zone"),
        ({"hours": [{"days": ["mon"], "from": "8:00", "to": "09:00"}]}, "'8:00'"),
        ({"hours": [{"days": ["mon"], "from": "08:00", "to": "25:00"}]}, "'25:00'"),
        ({"hours": [{"days": ["mon"], "from": "08:00", "to": "08:00"}]}, "whole day"),
        ({"hours": [{"days": ["moon"], "from": "08:00", "to": "09:00"}]}, "'moon'"),
        ({"hours": [{"from": "08:00", "to": "09:00"}]}, "days, from and to"),
    ],
)
def test_invalid_schedule_is_reported(schedule: Mapping[str, Any], said: str) -> None:
    with pytest.raises(ConfigError, match=said):
        parse_schedule(schedule)


def test_homography_maps_its_four_points_and_keeps_lines_straight() -> None:
    image = tuple((x, y) for x, y in ROAD)
    plane = Homography.from_points(image, tuple((float(x), float(y)) for x, y in YARD))
    for (x, y), there in zip(image, YARD, strict=True):
        assert plane.at((x, y)) == pytest.approx(there, abs=1e-9)
    middle = plane.at((0.5, 0.65))  # where the diagonals of the picture's quadrilateral cross is
    crossing = plane.at((0.5, 0.5))  # not here
    assert middle is not None
    assert crossing is not None
    assert middle[0] == pytest.approx(3)  # the road's middle stays its middle
    assert crossing[0] == pytest.approx(3)
    assert crossing[1] > middle[1]  # further up is further away


def test_polygon_contains_its_border() -> None:
    notched = ((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.5, 0.5), (0.0, 1.0))
    assert contains(notched, (0.0, 0.5))
    assert contains(notched, (1.0, 0.5))
    assert contains(notched, (0.5, 0.5))
    assert contains(notched, (0.25, 0.25))
    assert not contains(notched, (0.5, 0.75))
