"""Finds pictures of a box that differ from each other and from its examples, without a model."""

import time
from bisect import bisect_right
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from itertools import accumulate, chain, zip_longest

import numpy as np

from kilocam.core import SECOND_US, Span
from kilocam.core.types.geometry import Box, expand_box, intersection
from kilocam.events import Event
from kilocam.events.visual_search.states.appearance import Floats, edge_vector

MAX_MOMENTS = 160
_SEARCH_S = 3.0
_SETTLE_US = 4 * SECOND_US
_MOTION_STEP_US = 20 * SECOND_US
"""Only one motion in each period of this length counts, so that a long motion does not take all
moments."""
_SETTLED = 0.3
"""Pictures that are closer than this show the same. The noise of a night reaches 0.25."""
_GOLDEN = (5**0.5 - 1) / 2
_NEAREST_WEIGHTS = np.array([1.0, 0.5, 0.25])
"""Three neighbours count, so a rare look is offered several times: a score needs two examples."""


@dataclass(frozen=True, slots=True)
class GreyBox:
    """A box in one picture; `grey` is as in `BoxAppearance`."""

    at_us: int
    grey: bytes


ViewKeyFrame = Callable[[int], Awaitable[GreyBox | None]]


def choose_moments(
    recorded: Sequence[Span],
    events: Sequence[Event],
    box: Box,
    round_number: int = 0,
    motion_us: Sequence[int] = (),
) -> list[int]:
    """Moments to look at, so that any first part of them is spread over all the footage.

    Every third one belongs to an event, if possible near the box. Somebody causes most changes,
    so this finds a gate that was open for a minute of a week. As many follow `motion_us`, the
    times of motion in the box, best first: a lamp needs nobody.
    """
    ends = list(accumulate(each.end_us - each.start_us for each in recorded))
    if not ends or not ends[-1]:
        return []
    first, count = round_number * MAX_MOMENTS, min(MAX_MOMENTS, ends[-1] // SECOND_US + 1)
    spread = [recorded[-1].end_us - SECOND_US]
    for number in range(first, first + count):
        offset_us = int(number * _GOLDEN % 1 * ends[-1])
        index = bisect_right(ends, offset_us)
        spread.append(recorded[index].end_us - ends[index] + offset_us)
    around = expand_box(box)
    ranked = sorted(
        enumerate(events, first),
        key=lambda e: (not intersection(e[1].box, around), e[0] * _GOLDEN % 1),
    )
    caused = [
        at_us
        for _, each in ranked[:count]
        for at_us in (each.end_us + _SETTLE_US, (each.start_us + each.end_us) // 2)
        if recorded[0].start_us <= at_us < recorded[-1].end_us
    ]
    by_step: dict[int, int] = {}
    for at_us in motion_us:
        by_step.setdefault(at_us // _MOTION_STEP_US, at_us)
    moved = [at_us + after_us for at_us in by_step.values() for after_us in (_SETTLE_US, 0)]
    done = first // 3 % max(1, len(moved))
    moved = moved[done:] + moved[:done]
    return [each for each in chain(*zip_longest(spread, caused, moved)) if each][:MAX_MOMENTS]


async def find_varied_pictures(
    view: ViewKeyFrame, moments: Sequence[int], examples: dict[int, bytes], count: int
) -> list[GreyBox]:
    """Up to `count` pictures, the most novel first; `examples` are grey pictures by their time.

    Pictures in which something moves come last: a passer-by is novel, but no state.
    """
    found = [e for e in await _view_some(view, moments, 3 * count) if e.at_us not in examples]
    looks = [_describe(each.grey) for each in found]
    known = [_describe(each) for each in examples.values()]
    chosen: list[GreyBox] = []
    moving: list[tuple[GreyBox, Floats]] = []
    deadline_s = time.monotonic() + _SEARCH_S  # in rain or among leaves nothing ever settles
    while found and len(chosen) < count:
        index = _most_novel(looks, known)
        picture, look = found.pop(index), looks.pop(index)
        if time.monotonic() > deadline_s or await _is_settled(view, picture.at_us, look):
            chosen.append(picture)
            known.append(look)
        else:
            moving.append((picture, look))
    while moving and len(chosen) < count:
        picture, look = moving.pop(_most_novel([look for _, look in moving], known))
        chosen.append(picture)
        known.append(look)
    return chosen


async def _view_some(view: ViewKeyFrame, moments: Sequence[int], least: int) -> list[GreyBox]:
    """Somebody waits, so large pictures and slow machines get fewer moments."""
    found: dict[int, GreyBox] = {}
    deadline_s = time.monotonic() + _SEARCH_S
    for number, at_us in enumerate(moments):
        if picture := await view(at_us):
            found[picture.at_us] = picture
        if number >= least and time.monotonic() > deadline_s:
            break
    return list(found.values())


async def _is_settled(view: ViewKeyFrame, at_us: int, look: Floats) -> bool:
    for near_us in (at_us - SECOND_US, at_us + _SETTLE_US):
        near = await view(near_us)
        if near and near.at_us != at_us and np.linalg.norm(_describe(near.grey) - look) < _SETTLED:
            return True
    return False


def _describe(grey: bytes) -> Floats:
    """Edges tell states apart, and brightness tells night from day."""
    brightness = np.frombuffer(grey, np.uint8).mean() / 255
    return np.append(edge_vector(grey), brightness).astype(np.float32)


def _most_novel(looks: Sequence[Floats], known: Sequence[Floats]) -> int:
    if not known:
        return 0
    stacked = np.stack(looks)
    distances = np.stack([np.linalg.norm(stacked - each, axis=1) for each in known], axis=1)
    nearest = np.sort(distances)[:, : len(_NEAREST_WEIGHTS)]
    return int(np.argmax(nearest @ _NEAREST_WEIGHTS[: nearest.shape[1]]))
