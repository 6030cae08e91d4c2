"""Rules for single objects."""

import random
from collections.abc import Iterable, Mapping
from typing import Any

import pytest

from kilocam.core.types.camera_rules import parse_rule
from kilocam.core.types.geometry import Homography
from kilocam.events.rules.track_rules import RuleHit, find_hits, zones_by_name
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, build_track

S = 1_000_000
HALL = {"kind": "zone", "polygon": [[0.25, 0.25], [0.75, 0.25], [0.75, 0.75], [0.25, 0.75]]}
ACROSS = {"kind": "line", "line": [[0.25, 0.5], [0.75, 0.5]]}


def walk(
    feet: Iterable[tuple[float, float, float]], label: str = "person", height: float = 0.2
) -> ObjectTrack:
    """A person of a given size whose foot is at (x, y) at the given seconds."""
    width = height / 4
    points = [
        TrackPoint(round(at * S), (x - width / 2, y - height, width, height), label)
        for at, x, y in feet
    ]
    return build_track("e", label, points)


def found(
    track: ObjectTrack, definition: Mapping[str, Any], **zones: Mapping[str, Any]
) -> list[RuleHit]:
    rule = parse_rule("r", definition)
    return find_hits(
        track, rule, zones_by_name([rule, *(parse_rule(n, z) for n, z in zones.items())])
    )


def test_line_crossing_has_direction_and_time() -> None:
    down = walk([(0, 0.5, 0.3), (1, 0.5, 0.4), (2, 0.5, 0.6), (3, 0.5, 0.7)])
    (hit,) = found(down, ACROSS)
    assert (hit.direction, hit.at_us) == ("left_to_right", round(1.5 * S))  # down is right of east
    up = walk([(0, 0.5, 0.7), (4, 0.5, 0.3)])
    (hit,) = found(up, ACROSS)
    assert (hit.direction, hit.at_us) == ("right_to_left", 2 * S)


def test_passing_beyond_the_end_of_a_line_is_no_crossing() -> None:
    assert found(walk([(0, 0.1, 0.3), (1, 0.1, 0.7)]), ACROSS) == []
    assert found(walk([(0, 0.76, 0.3), (1, 0.8, 0.7)]), ACROSS) == []
    assert len(found(walk([(0, 0.74, 0.3), (1, 0.74, 0.7)]), ACROSS)) == 1


def test_jitter_on_a_line_counts_as_one_crossing() -> None:
    trembling = random.Random(5)
    feet = [(0.0, 0.5, 0.3)]
    feet += [(1 + n / 2, 0.5, 0.5 + trembling.uniform(-0.015, 0.015)) for n in range(200)]
    assert found(walk(feet), ACROSS) == []
    (hit,) = found(walk([*feet, (110, 0.5, 0.7)]), ACROSS)
    assert hit.direction == "left_to_right"
    assert found(walk([*feet, (110, 0.5, 0.3)]), ACROSS) == []


def test_crossing_and_returning_gives_two_hits() -> None:
    feet = [(0, 0.5, 0.3), (1, 0.5, 0.7), (2, 0.5, 0.3)]
    hits = found(walk(feet), ACROSS)
    assert [(h.direction, h.ordinal) for h in hits] == [("left_to_right", 0), ("right_to_left", 1)]


def test_box_that_jumps_across_a_line_and_back_is_no_crossing() -> None:
    jump = [(0, 0.5, 0.45), (0.3, 0.5, 0.56), (0.9, 0.5, 0.45)]
    assert found(walk(jump), ACROSS) == []
    assert len(found(walk([*jump, (1.5, 0.5, 0.6)]), ACROSS)) == 1
    assert len(found(walk([*jump[:2], (5, 0.5, 0.56), (6, 0.5, 0.45)]), ACROSS)) == 2


def test_rule_ignores_other_classes() -> None:
    car = walk([(0, 0.5, 0.3), (1, 0.5, 0.7)], label="car")
    assert found(car, {**ACROSS, "classes": ["person"]}) == []
    assert len(found(car, {**ACROSS, "classes": ["vehicle"]})) == 1
    assert len(found(car, ACROSS)) == 1


def test_visit_lasts_from_first_to_last_position_inside() -> None:
    feet = [(0, 0.1, 0.5), (1, 0.3, 0.5), (2, 0.5, 0.5), (3, 0.9, 0.5), (4, 0.5, 0.5)]
    first, second = found(walk(feet), HALL)
    assert (first.at_us, first.value, second.at_us, second.value) == (S, 1.0, 4 * S, 0.0)


def test_jitter_at_a_zone_border_counts_as_one_visit() -> None:
    trembling = random.Random(6)
    feet = [(n / 2, 0.5, 0.25 + trembling.uniform(-0.015, 0.015)) for n in range(100)]
    (visit,) = found(walk(feet), HALL)
    assert visit.value is not None
    assert visit.value > 40


def test_loitering_is_reported_after_the_set_time() -> None:
    stay = walk([(at, 0.5, 0.5) for at in range(0, 100, 2)])
    rule = {"kind": "loitering", "zone": "hall", "seconds": 60}
    (hit,) = found(stay, rule, hall=HALL)
    assert (hit.at_us, hit.value) == (60 * S, 98.0)
    assert found(walk([(0, 0.5, 0.5), (59.9, 0.5, 0.5)]), rule, hall=HALL) == []
    away = [(0, 0.5, 0.5), (40, 0.5, 0.5), (41, 0.5, 0.1), (42, 0.5, 0.5), (90, 0.5, 0.5)]
    assert found(walk(away), rule, hall=HALL) == []


def test_rule_without_its_zone_finds_nothing() -> None:
    assert (
        found(
            walk([(0, 0.5, 0.5), (9, 0.5, 0.5)]),
            {"kind": "loitering", "zone": "hall", "seconds": 5},
        )
        == []
    )


def test_rule_finds_nothing_outside_its_schedule() -> None:
    feet = [(0, 0.5, 0.3), (1, 0.5, 0.7), (7200, 0.5, 0.7), (7201, 0.5, 0.3)]
    first_hour = {"hours": [{"days": ["thu"], "from": "00:00", "to": "01:00"}]}  # 1970-01-01
    (hit,) = found(walk(feet), {**ACROSS, "schedule": first_hour})
    assert hit.direction == "left_to_right"


# A road seen from a bridge: 30 m of it, 6 m wide.
ROAD: Mapping[str, Any] = {
    "kind": "speed",
    "image": [[0.4, 0.3], [0.6, 0.3], [0.9, 0.9], [0.1, 0.9]],
    "ground": [[0, 30], [6, 30], [6, 0], [0, 0]],
}


def drive(kmh: float, jitter: float = 0.0, per_s: float = 2.0, seed: int = 1) -> ObjectTrack:
    """A car in the middle of the road, whose boxes jitter by a share of their height."""
    ground = [(float(x), float(y)) for x, y in ROAD["ground"]]
    image = [(float(x), float(y)) for x, y in ROAD["image"]]
    back = Homography.from_points(ground, image)
    trembling, feet, n = random.Random(seed), [], 0
    while (metres := 29 - kmh / 3.6 * n / per_s) > 0:
        place = back.at((3.0, metres))
        assert place is not None
        feet.append((n / per_s, place[0], place[1] + trembling.gauss(0, jitter * 0.1)))
        n += 1
    return walk(feet, label="car", height=0.1)


@pytest.mark.parametrize("kmh", [20, 40, 60])
@pytest.mark.parametrize("seed", range(5))
def test_speed_has_an_uncertainty(kmh: float, seed: int) -> None:
    (hit,) = found(drive(kmh, jitter=0.02, seed=seed), {**ROAD, "above_kmh": 1})
    assert hit.value is not None
    assert hit.uncertainty is not None
    assert abs(hit.value - kmh) <= 2 * hit.uncertainty
    assert hit.uncertainty < 0.25 * kmh


def test_uncertain_speeding_is_not_reported() -> None:
    track = drive(50, jitter=0.02)
    assert len(found(track, {**ROAD, "above_kmh": 40})) == 1
    assert found(track, {**ROAD, "above_kmh": 49.5}) == []
    assert found(track, {**ROAD, "above_kmh": 60}) == []


def test_one_wrong_box_does_not_change_the_speed() -> None:
    still = [(n / 2, 0.5, 0.6) for n in range(12)]
    still[6] = (3.0, 0.5, 0.4)
    assert found(walk(still), {**ROAD, "above_kmh": 5}) == []


def test_speed_is_not_measured_outside_the_calibrated_area() -> None:
    beside = walk([(n / 2, 0.05 + n / 50, 0.2) for n in range(10)])
    assert found(beside, {**ROAD, "above_kmh": 0}) == []
