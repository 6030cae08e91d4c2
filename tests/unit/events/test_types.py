"""Conversion of cursors and event changes."""

import json
from dataclasses import asdict

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.events import (
    ChangeCursor,
    EventChange,
    EventFilter,
    InvalidEventRequest,
    matches_filter,
)
from kilocam.events.types import ChangeKind, event_from_row


@given(st.integers(0, 10**18 - 1), st.uuids())
@settings(max_examples=50)
def test_cursor_round_trip(transaction: int, event: object) -> None:
    cursor = ChangeCursor(transaction, str(event))
    assert ChangeCursor.parse(str(cursor)) == cursor
    assert ChangeCursor.before(transaction) <= cursor


@given(st.text(max_size=33), st.sampled_from(["", f"7-{'0' * 32}\n", f"x-{'0' * 32}"]))
@settings(max_examples=100)
def test_invalid_cursor_is_refused(text: str, start: str) -> None:
    """The shortest cursor has 34 characters."""
    with pytest.raises(InvalidEventRequest, match="cursor"):
        ChangeCursor.parse(start + text)


def test_event_change_round_trip() -> None:
    change = EventChange(
        tenant="default",
        camera="gate",
        event_id="5c6b0f0e-6a6c-4a0e-8b9e-0a4d4b9d4a11",
        kind=ChangeKind.EXTENDED,
        label="car",
        score=0.5,
        start_us=1,
        end_us=3,
        best_us=2,
        box=(0.0, 0.25, 0.5, 1.0),
    )
    assert EventChange.from_body(json.loads(json.dumps(asdict(change)))) == change


@pytest.mark.parametrize(
    ("wanted", "admitted"),
    [
        (EventFilter(), True),
        (EventFilter(labels=("vehicle",)), True),
        (EventFilter(labels=("person",)), False),
        (EventFilter(cameras=("gate", "yard")), True),
        (EventFilter(labels=("car",), cameras=("yard",)), False),
    ],
)
def test_event_filter_by_camera_and_class(wanted: EventFilter, admitted: bool) -> None:
    row = {
        "id": "5c6b0f0e-6a6c-4a0e-8b9e-0a4d4b9d4a11", "camera": "gate", "label": "car",
        "score": 0.5, "start_us": 1, "end_us": 3, "best_us": 2, "box": [0, 0, 1, 1],
        "still": False, "colours": "red black", "text": "", "description": "A car.",
        "described_by": "eye-1", "zones": ["yard"], "changed": 7, "plate": "", "tags": "",
        "sound": "", "state_box": "", "state": "", "person_event": "", "face": "", "person_id": "",
        "read_boxes": "", "found_by": "", "moves": None,
    }  # fmt: skip
    assert event_from_row(row).colours == ("red", "black")
    assert event_from_row(row).zones == ("yard",)
    assert matches_filter(wanted, event_from_row(row)) is admitted
