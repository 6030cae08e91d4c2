"""Test data: windows with analysis results."""

import time
from collections.abc import Mapping

from kilocam.analysis import (
    Contribution,
    SkippedWindow,
    SkipReason,
    StageCount,
    TimedBox,
    WindowResult,
    event_id,
)
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.units import DAY_US, MINUTE_US


def _clear_of_midnight(at_us: int) -> int:
    """Move a time between 23:58 and 00:15 UTC back into the minute of 23:58."""
    minutes = (at_us + 2 * MINUTE_US) % DAY_US // MINUTE_US
    return at_us - minutes * MINUTE_US if minutes < 17 else at_us


VERSION = "1"
S = 1_000_000
NOW_US = _clear_of_midnight(time.time_ns() // 1000)
"""About now. The samples around `T0` are of its day; a test of midnight chooses its own times."""
T0 = NOW_US - 600 * S
GATE = CameraKey("default", "gate")


def window_at(number: int, key: CameraKey = GATE) -> Window:
    start = T0 + number * 2 * S
    return Window(tenant=key.tenant, camera=key.camera, start_us=start, end_us=start + 2 * S)


def make_contribution(
    opened_in: int,
    at: int,
    *,
    key: CameraKey = GATE,
    ordinal: int = 0,
    label: str = "person",
    score: float = 0.75,
    colours: tuple[str, ...] = (),
) -> Contribution:
    """The contribution of window `at` to the event that window `opened_in` opened."""
    start = window_at(at, key).start_us
    return Contribution(
        event_id=event_id(key, window_at(opened_in, key).start_us, ordinal),
        opens=opened_in == at,
        label=label,
        still=False,
        colours=colours,
        boxes=(
            TimedBox(at_us=start, box=(0.1, 0.2, 0.25, 0.5), score=score),
            TimedBox(at_us=start + S, box=(0.5, 0.2, 0.25, 0.5), score=score / 2),
        ),
    )


def make_result(
    number: int,
    *objects: Contribution,
    key: CameraKey = GATE,
    stages: Mapping[str, StageCount] | None = None,
) -> WindowResult:
    return WindowResult(
        window=window_at(number, key),
        version=VERSION,
        partition=key.partition,
        position=StreamPosition(7, 100 + number),
        looked_us=NOW_US,
        objects=objects,
        changed=(0.0, 0.0, 0.5, 0.5),
        stages=stages or {"detector": StageCount(seen=1, passed=1, cost_us=20_000)},
    )


def make_skipped_window(
    number: int, reason: SkipReason = SkipReason.QUIET, key: CameraKey = GATE
) -> SkippedWindow:
    return SkippedWindow(
        window=window_at(number, key),
        version=VERSION,
        partition=key.partition,
        position=StreamPosition(7, 100 + number),
        reason=reason,
    )
