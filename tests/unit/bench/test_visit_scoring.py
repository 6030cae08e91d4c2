"""How `kilocam bench visits` scores events."""

from dataclasses import replace

import pytest

from kilocam.cli.bench.visits.event_log import EventLog
from kilocam.cli.bench.visits.labels import LabelledFilm
from kilocam.cli.bench.visits.line_counts import LineCount
from kilocam.cli.bench.visits.report import VisitReport
from kilocam.cli.bench.visits.scoring import PlayedFilm, ReceivedEvent, score_visits

LEFT, RIGHT = (0.1, 0.4, 0.1, 0.2), (0.8, 0.4, 0.1, 0.2)
WALK = {"class": "person", "first": 5, "last": 10}


def _event(start_s: float, label: str = "person", **changes) -> ReceivedEvent:
    event = ReceivedEvent(
        film="door",
        label=label,
        box=LEFT,
        start_s=start_s,
        end_s=start_s + 2,
        received_s=start_s + 1,
    )
    return replace(event, **changes)


def _report(visits: list[dict], *events: ReceivedEvent, **labels) -> VisitReport:
    """One take from second 100 to 130."""
    film = LabelledFilm.model_validate({"file": "door.mp4", "visits": visits, **labels})
    score = score_visits([PlayedFilm(labels=film, takes=[(100, 130)])], events, since_s=90)
    return VisitReport(score=score, labels="me", detector="eye", film_count=1, seconds=60, cpu_s=2)


def _count(visits: list[dict], *events: ReceivedEvent, **labels) -> tuple[object, object]:
    figures = _report(visits, *events, **labels).figures()
    return figures["found"], figures["false_events"]


def test_lines_are_scored_apart_from_those_that_say_at_least() -> None:
    line = LineCount(
        film="a", line=1, direction="in", labelled=24, counted=22, is_uncountable=False
    )
    counts = [line, replace(line, counted=25), replace(line, line=2, is_uncountable=True)]
    report = replace(_report([], _event(105), counts_only=True), counts=counts)
    names = "false_events", "crossings", "count_error", "uncountable_lines"
    assert [report.figures()[name] for name in names] == [0, 48, 3, 1]
    assert "a, line 2, in: at least 22 of 24" in report.as_text()


def test_figures_of_a_run() -> None:
    visits = [WALK, {"class": "Car", "first": 15, "last": 20}, WALK | {"first": 25, "last": 28}]
    events = _event(105), _event(108), _event(119, "truck"), _event(95), _event(110, "text")
    report = _report(visits, *events)
    assert report.figures() == {
        "labels": "me",
        "detector": "eye",
        "films": 1,
        "visits": 3,
        "found": 2,
        "by_class": {"person": [1, 2], "vehicle": [1, 1]},
        "false_events": 1,
        "found_within_3s_share": 0.333,
        "delay_median_s": 1,
        "delay_p95_s": 5,
        "events_per_visit": 1.5,
        "found_with_unknown": 2,
        "unknown_outside_visits": 0,
        "other_events": {"text": 1},
        "seconds": 60,
        "cpu_s": 2,
    }
    assert "person at 25 s: missed" in report.as_text()
    assert "person 1 of 2" in report.as_text()


def test_film_without_visits_has_no_shares() -> None:
    figures = _report([], _event(105)).figures()
    assert figures["false_events"] == 1
    assert figures["delay_median_s"] is figures["events_per_visit"] is None


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (_event(104), (1, 0)),
        (_event(103), (0, 1)),
        (_event(112), (0, 1)),
        (_event(106, "dog"), (0, 1)),
        (_event(106, box=RIGHT), (0, 1)),
        (_event(106, end_s=146), (1, 1)),
        (_event(106, "backpack"), (0, 0)),
        (_event(106, "car", received_s=None), (0, 0)),
        (_event(80), (0, 0)),
    ],
)
def test_event_needs_the_time_place_and_kind_of_a_visit(event, expected) -> None:
    assert _count([WALK | {"area": [0, 0, 0.5, 1]}], event) == expected


def test_labels_excuse_or_refuse_events() -> None:
    assert _count([WALK | {"optional": True}], _event(106)) == (0, 0)
    assert _count([WALK | {"early": 3}], _event(102)) == (1, 0)
    assert _count([], _event(106), ignore=[[0, 0, 0.5, 1]]) == (0, 0)
    assert _count([WALK], _event(106), scenery=[LEFT]) == (0, 1)
    rider = _report([WALK | {"also": ["cycle"]}], _event(106), _event(107, "bicycle")).figures()
    assert (rider["events_per_visit"], rider["false_events"]) == (1, 0)


def test_one_event_finds_one_visit_and_gives_way_to_another() -> None:
    visits = [WALK, WALK | {"area": [0, 0, 0.5, 1]}]
    assert _count(visits, _event(106)) == (1, 0)
    assert _count(visits, _event(106), _event(107, box=RIGHT)) == (2, 0)


def test_unknown_things_count_apart() -> None:
    visits = [WALK, {"class": "animal", "first": 20, "last": 25}]
    events = _event(105), *(_event(at, "unknown") for at in (106, 121, 123, 140))
    figures = _report(visits, *events).figures()
    assert (figures["found"], figures["false_events"]) == (1, 0)
    assert (figures["found_with_unknown"], figures["unknown_outside_visits"]) == (2, 1)


@pytest.mark.parametrize(
    ("versions", "received_s"),
    [
        ([("unknown", False), ("car", False), ("truck", False)], 1),
        ([("car", True), ("car", False), ("car", True)], 1),
        ([("dog", False), ("person", True)], 1),
        ([("person", False), ("car", True)], 0),
        ([("unknown", False), ("car", True)], None),
    ],
)
def test_event_arrives_when_it_notifies_with_its_last_kind(versions, received_s) -> None:
    log, time = EventLog(), "2026-03-14T09:26:53Z"
    event = {"id": "1", "camera": "cam0", "box": LEFT, "start": time, "end": time}
    for second, (label, still) in enumerate(versions):
        log.add(event | {"class": label, "still": still}, second)
    [last] = log.events({"cam0": "door"})
    assert (last.film, last.label, last.received_s) == ("door", versions[-1][0], received_s)
