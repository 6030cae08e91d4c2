"""Which pictures of a week are offered for sorting."""

from collections import Counter
from types import SimpleNamespace

import numpy as np
import pytest

from kilocam.core import Span
from kilocam.core.units import DAY_US, SECOND_US
from kilocam.events.visual_search.state_teaching.varied_pictures import (
    choose_moments,
    find_varied_pictures,
)
from kilocam.events.visual_search.states.appearance import GREY_SIDE

BOX = (0.4, 0.4, 0.1, 0.1)
OPENED_US = 3 * DAY_US + 1000 * SECOND_US


async def view_gate(at_us):
    """Open for one minute; every second day is dark; somebody passes in every tenth key frame."""
    number = at_us // (2 * SECOND_US)
    random = np.random.default_rng(number)
    look, pixels = "day", np.tile([60] * 4 + [200] * 4, (GREY_SIDE, GREY_SIDE // 8))
    if 0 <= at_us - OPENED_US < 60 * SECOND_US:
        look, pixels = "open", pixels.T
    elif number % 10 == 0:
        look, pixels = "passer-by", random.integers(0, 250, pixels.shape)
    elif at_us // DAY_US % 2:
        look, pixels = "night", pixels // 4
    grey = (pixels + random.integers(0, 3, pixels.shape)).astype(np.uint8).tobytes()
    return SimpleNamespace(at_us=number * 2 * SECOND_US, grey=grey, look=look)


@pytest.mark.asyncio
async def test_one_open_minute_of_a_week_is_offered_with_day_and_night_and_no_passer_by(
    monkeypatch,
):
    monkeypatch.setattr(
        "kilocam.events.visual_search.state_teaching.varied_pictures._SEARCH_S", 600
    )
    far = [
        SimpleNamespace(start_us=at_us, end_us=at_us + SECOND_US, box=(0, 0, 0.05, 0.05))
        for at_us in range(DAY_US, 8 * DAY_US, DAY_US // 50)
    ]
    opener = SimpleNamespace(start_us=OPENED_US, end_us=OPENED_US + 9 * SECOND_US, box=BOX)
    moments = choose_moments([Span(start_us=DAY_US, end_us=8 * DAY_US)], [*far, opener], BOX)
    looks = Counter(each.look for each in await find_varied_pictures(view_gate, moments, {}, 10))
    assert looks.keys() == {"day", "night", "open"}
    assert min(looks.values()) >= 2


def test_moments_lie_in_the_footage_and_differ_between_rounds():
    hours = [Span(start_us=n * DAY_US, end_us=n * DAY_US + DAY_US // 24) for n in (1, 5)]
    first, second = (choose_moments(hours, [], BOX, number) for number in (0, 1))
    assert all(any(e.start_us <= at_us < e.end_us for e in hours) for at_us in first + second)
    assert set(first) & set(second) == {first[0]}
    assert choose_moments([], [], BOX) == []
