"""Rules for crowds and left objects."""

from collections.abc import Iterable, Mapping
from typing import Any

from tests.unit.events.rules.test_track_rules import HALL, S

from kilocam.core.types.camera_rules import parse_rule
from kilocam.core.units import MINUTE_US
from kilocam.events.rules.group_rules import affected_minutes, find_group_hits
from kilocam.events.rules.track_rules import RuleHit, zones_by_name
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, build_track

MINUTES = range(0, 10 * MINUTE_US, MINUTE_US)
CROWD = {"kind": "crowd", "zone": "hall", "count": 3}
LEFT = {"kind": "left_object", "zone": "hall", "seconds": 30}


def stays(
    event: str,
    seconds: Iterable[float],
    at: tuple[float, float] = (0.5, 0.5),
    label: str = "person",
) -> ObjectTrack:
    x, y = at
    points = [TrackPoint(round(s * S), (x - 0.025, y - 0.2, 0.05, 0.2), label) for s in seconds]
    return build_track(event, label, points)


def found(tracks: list[ObjectTrack], definition: Mapping[str, Any]) -> list[RuleHit]:
    rule = parse_rule("r", definition)
    return find_group_hits(tracks, rule, zones_by_name([parse_rule("hall", HALL)]), MINUTES)


def test_crowd_hit_has_time_of_completion_and_largest_size() -> None:
    people = [stays(str(n), range(n * 2, 30 - n)) for n in range(4)]
    (hit,) = found(people, CROWD)
    assert (hit.at_us, hit.value, hit.event) == (4 * S, 4.0, None)


def test_people_at_different_times_are_no_crowd() -> None:
    assert found([stays(str(n), range(n * 10, n * 10 + 9)) for n in range(5)], CROWD) == []


def test_crowd_ignores_cars_and_people_outside_the_zone() -> None:
    two = [stays("a", range(20)), stays("b", range(20))]
    away = stays("c", range(20), at=(0.9, 0.5))
    car = stays("d", range(20), label="car")
    assert found([*two, away], CROWD) == []
    assert found([*two, car], {**CROWD, "classes": ["person"]}) == []
    assert len(found([*two, car], CROWD)) == 1


def test_lasting_crowd_gives_one_hit_a_minute() -> None:
    people = [stays(str(n), range(50, 130, 5)) for n in range(3)]
    assert [hit.at_us // S for hit in found(people, CROWD)] == [50, 60, 120]


def test_still_person_counts_between_reports() -> None:
    people = [stays("a", (0, 30, 60)), stays("b", (10, 40)), stays("c", (20, 50))]
    assert [hit.at_us // S for hit in found(people, CROWD)] == [20]


def test_person_unseen_for_over_a_minute_does_not_count() -> None:
    people = [stays("a", (0, 90)), stays("b", (40, 45)), stays("c", (40, 45))]
    assert found(people, CROWD) == []


def bag(seconds: Iterable[float]) -> ObjectTrack:
    return stays("bag", seconds, label="suitcase")


def test_bag_is_left_after_its_owner_has_gone() -> None:
    thing = bag(range(0, 100, 5))
    owner = stays("owner", range(20), at=(0.55, 0.5))
    (hit,) = found([thing, owner], LEFT)
    assert (hit.at_us, hit.event, hit.label) == (49 * S, "bag", "suitcase")


def test_bag_with_a_person_near_is_not_left() -> None:
    thing = bag(range(0, 100, 5))
    assert found([thing, stays("owner", (0, 30, 60, 90), at=(0.55, 0.5))], LEFT) == []
    far = stays("stranger", (0, 30, 60, 90), at=(0.9, 0.5))
    assert len(found([thing, far], LEFT)) == 1
    assert found([thing, far], {**LEFT, "reach": 10}) == []


def test_bag_outside_the_zone_or_removed_early_is_not_left() -> None:
    assert found([stays("bag", range(0, 100, 5), (0.9, 0.5), "suitcase")], LEFT) == []
    assert found([bag(range(0, 30, 5))], LEFT) == []


def test_bag_left_twice_gives_two_hits() -> None:
    thing = bag(range(0, 200, 5))
    owner = stays("owner", (80, 85, 90), at=(0.55, 0.5))
    assert [hit.at_us // S for hit in found([thing, owner], LEFT)] == [30, 120]


def test_single_minutes_give_the_same_hits_as_all_together() -> None:
    thing, owner = bag(range(7, 400, 9)), stays("o", range(150, 170), at=(0.55, 0.5))
    crowd = [stays(str(n), range(40 + n, 330, 30 + n)) for n in range(4)]
    for definition in (LEFT, CROWD):
        rule = parse_rule("r", definition)
        zones = zones_by_name([parse_rule("hall", HALL)])
        tracks = [thing, owner, *crowd] if definition is CROWD else [thing, owner]
        alone = [
            hit
            for minute in MINUTES
            for hit in find_group_hits(tracks, rule, zones, range(minute, minute + 1, MINUTE_US))
        ]
        assert alone == find_group_hits(tracks, rule, zones, MINUTES)
        assert alone


def test_affected_minutes_match_the_reach_of_the_rule() -> None:
    crowd, left = parse_rule("r", CROWD), parse_rule("r", LEFT)
    at = 10 * MINUTE_US
    assert affected_minutes(crowd, at, at) == range(8 * MINUTE_US, at + 65 * S + 1, MINUTE_US)
    assert affected_minutes(left, at, at) == range(8 * MINUTE_US, at + 95 * S + 1, MINUTE_US)
