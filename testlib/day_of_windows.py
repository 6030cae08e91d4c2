"""Test data: the windows of a camera, with the irregular times and costs of a real one."""

import random

from testlib.sample_windows import VERSION, S

from kilocam.analysis import SkippedWindow, SkipReason, StageCount, WindowResult
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.events import WindowWriter

_QUIET_LOOK_SHARE = 0.25
_BATCH = 500

AnyWindow = WindowResult | SkippedWindow


def random_windows(
    chance: random.Random, key: CameraKey, from_us: int, to_us: int, busy_share: float
) -> list[AnyWindow]:
    """Windows of about 2 s; in `busy_share` of them something moves, and all stages run."""
    windows: list[AnyWindow] = []
    start_us = from_us
    while start_us < to_us:
        end_us = start_us + 2 * S + chance.randint(-40_000, 40_000)
        window = Window(tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=end_us)
        windows.append(random_outcome(chance, window, busy_share))
        start_us = end_us + (chance.randint(S, 60 * S) if chance.random() < 0.001 else 0)
    return windows


def random_outcome(chance: random.Random, window: Window, busy_share: float) -> AnyWindow:
    """The window as analysed or skipped."""
    common = {
        "window": window,
        "version": VERSION,
        "partition": window.key.partition,
        "position": StreamPosition(7, window.start_us // 1000),
    }
    if chance.random() < 0.002:
        return SkippedWindow(**common, reason=chance.choice(list(SkipReason)))
    is_busy = chance.random() < busy_share
    if not is_busy and chance.random() > _QUIET_LOOK_SHARE:
        return SkippedWindow(**common, reason=SkipReason.QUIET)

    def stage(most: int, usual_us: int) -> StageCount:
        seen, cost_us = chance.randint(1, most), int(usual_us * chance.lognormvariate(0, 0.5))
        return StageCount(seen=seen, passed=chance.randint(0, seen), cost_us=cost_us)

    stages = {"decode": stage(1, 20_000), "difference": stage(1, 300)}
    if is_busy:
        stages |= {"detector": stage(4, 60_000), "whole": stage(1, 150_000)}
        stages |= {"detail": stage(2, 30_000)} if chance.random() < 0.3 else {}
    elif chance.random() < 0.5:
        stages = {"residual": stage(1, 3_000)}
    elif chance.random() < 0.2:
        stages |= {"detector": stage(1, 20_000), "audit": stage(1, 0)}
    box = (chance.random() / 2, chance.random() / 2, chance.random() / 2, chance.random() / 2)
    return WindowResult(
        **common,
        looked_us=window.end_us + chance.randint(0, 2 * S),
        objects=(),
        changed=box if is_busy else None,
        stages=stages,
    )


async def write_windows(writer: WindowWriter, windows: list[AnyWindow]) -> None:
    """Store new or known windows of one tenant."""
    for first in range(0, len(windows), _BATCH):
        batch = windows[first : first + _BATCH]
        if results := [each for each in batch if isinstance(each, WindowResult)]:
            await writer.write_all(results)
        assert not await writer.skip([each for each in batch if isinstance(each, SkippedWindow)])
