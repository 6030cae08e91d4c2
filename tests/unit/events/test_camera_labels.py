"""A camera's own `vehicle` or `animal` stands for all kinds of its group."""

from types import SimpleNamespace

import pytest

from kilocam.ask.countable_events import countable_events
from kilocam.events import stored_labels
from kilocam.events.kinds.reported_events import EventSource


def event(source: EventSource, label: str, start_s: int) -> SimpleNamespace:
    return SimpleNamespace(
        source=source,
        camera="gate",
        label=label,
        start_us=start_s * 10**6,
        end_us=(start_s + 3) * 10**6,
        text="",
        still=False,
        is_fault=False,
        is_foreign_speech=False,
        state_box="",
        state="",
    )


@pytest.mark.parametrize(("group", "kind"), [("animal", "dog"), ("vehicle", "car")])
def test_group_includes_the_label_of_the_camera_and_one_kind_does_not(
    group: str, kind: str
) -> None:
    assert {group, kind} <= set(stored_labels([group]))
    assert group not in stored_labels([kind])


@pytest.mark.parametrize(
    ("label", "start_s", "count"), [("dog", 1, 1), ("cat", 1, 1), ("dog", 60, 2), ("car", 1, 2)]
)
def test_animal_that_both_detectors_found_counts_once(label: str, start_s: int, count: int) -> None:
    events = [event(EventSource.CAMERA, "animal", 0), event(EventSource.ANALYSIS, label, start_s)]
    assert len(countable_events(events, "how many animals", ())) == count
