"""Gives the clips and events in cases their new time. The files and their hashes stay."""

from collections.abc import Mapping, Sequence
from typing import Any

from kilocam.core import SECOND_US, Span, now_us, uncovered_parts
from kilocam.core.database import Transaction
from kilocam.core.languages import translate
from kilocam.events.retention.moved_rows.shift import RowShift

_Part = Mapping[str, Any]  # Any: JSON
_ROUNDING = 0.01
"""Of the share of a clip that has footage."""
_MARGIN_US = 2 * SECOND_US


async def find_mixed_cases(
    transaction: Transaction, shift: RowShift, spans: Sequence[Span]
) -> dict[str, str]:
    """By id, the names of the cases in which one clip has footage that moves, and other footage."""
    return {
        row["id"]: row["data"]["name"]
        for row in await shift.run(transaction, "cases")
        for clip in row["data"]["clips"]
        if 0 < _moving_us(clip, shift, spans) < _recorded_us(clip) - _MARGIN_US
    }


async def move_cases(
    transaction: Transaction, shift: RowShift, spans: Sequence[Span], author: str
) -> None:
    """Each changed case gets a note by `author`. It must not be repeated."""
    text = translate(
        "The time of the footage of camera {camera} was corrected by {seconds} s.",
        camera=shift.source.camera,
        seconds=f"{shift.by_us / SECOND_US:+.3f}".rstrip("0").rstrip("."),
    )
    for row in await shift.run(transaction, "cases"):
        case = row["data"]
        moved = {
            "clips": [_move_clip(each, shift, spans) for each in case["clips"]],
            "events": [_move_event(each, shift, spans) for each in case["events"]],
        }
        if case | moved != case:
            notes = [*case["notes"], {"text": text, "author": author, "at_us": now_us()}]
            await shift.run(transaction, "put_case", row["id"], case | moved | {"notes": notes})


def _move_clip(clip: _Part, shift: RowShift, spans: Sequence[Span]) -> _Part:
    if not _moving_us(clip, shift, spans):
        return clip
    times = {name: clip[name] + shift.by_us for name in ("start_us", "end_us")}
    return {**clip, **times, "camera": shift.target.camera}


def _move_event(event: _Part, shift: RowShift, spans: Sequence[Span]) -> _Part:
    is_inside = any(each.start_us <= event["at_us"] < each.end_us for each in spans)
    if event["camera"] != shift.source.camera or not is_inside:
        return event
    place = {"camera": shift.target.camera, "at_us": event["at_us"] + shift.by_us}
    return {**event, **place, "id": shift.event_id(event["id"])}


def _moving_us(clip: _Part, shift: RowShift, spans: Sequence[Span]) -> int:
    if clip["camera"] != shift.source.camera:
        return 0
    whole = Span(start_us=clip["start_us"], end_us=clip["end_us"])
    others = uncovered_parts(whole, spans)
    return whole.end_us - whole.start_us - sum(each.end_us - each.start_us for each in others)


def _recorded_us(clip: _Part) -> float:
    return float((clip["recorded"] - _ROUNDING) * (clip["end_us"] - clip["start_us"]))
