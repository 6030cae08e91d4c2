"""Grouping search results into incidents."""

from dataclasses import replace

from tests.unit.events.search.test_hybrid import made_event

from kilocam.events import Incident, SearchMatch, group_incidents
from kilocam.events.types import Move

MINUTE = 60_000_000


def _found(*spans: tuple[int, int, str]) -> list[SearchMatch]:
    """Return matches with their first and last minute and their camera, the best first."""
    return [
        SearchMatch(
            event=replace(
                made_event(number),
                camera=camera,
                start_us=start * MINUTE,
                end_us=end * MINUTE,
                best_us=start * MINUTE,
            ),
            score=1 - number / 10,
            matched=frozenset(),
        )
        for number, (start, end, camera) in enumerate(spans)
    ]


def _numbers(made: tuple[Incident, ...]) -> list[list[int]]:
    return [[int(event.id[-1]) for event in incident.events] for incident in made]


def test_near_events_of_one_camera_are_one_incident() -> None:
    made = group_incidents(_found((4, 5, "gate"), (1, 2, "gate"), (2, 3, "gate"), (1, 2, "yard")))
    assert _numbers(made) == [[1, 2, 0], [3]]
    assert [int(each.best.id[-1]) for each in made] == [0, 3]
    assert (made[0].start_us, made[0].end_us) == (1 * MINUTE, 5 * MINUTE)


def test_a_minute_without_events_separates_incidents() -> None:
    assert _numbers(group_incidents(_found((1, 2, "gate"), (4, 5, "gate")))) == [[0], [1]]


def test_incident_has_a_maximum_length() -> None:
    made = group_incidents(_found(*((n * 3, n * 3 + 3, "gate") for n in range(8))))
    assert _numbers(made) == [[0, 1, 2, 3], [4, 5, 6], [7]]


def test_parked_cars_join_no_incident() -> None:
    found = _found((0, 9, "gate"), (1, 2, "gate"), (4, 5, "gate"), (4, 8, "gate"), (8, 9, "gate"))
    for number, moves in ((0, ()), (3, (Move(4 * MINUTE, 5 * MINUTE),))):
        car = replace(found[number].event, label="car", still=True, moves=moves)
        found[number] = replace(found[number], event=car)
    made = group_incidents(found)
    assert _numbers(made) == [[0], [1], [2, 3], [4]]
    assert (made[1].start_us, made[2].end_us) == (1 * MINUTE, 5 * MINUTE)


def test_long_event_does_not_join_incidents() -> None:
    parked = _found((0, 900, "gate"), (1, 2, "gate"), (500, 501, "gate"))
    assert _numbers(group_incidents(parked)) == [[0, 1], [2]]
    assert group_incidents([]) == ()
