"""Teaching looks where a box has shown motion, also without an event."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from testlib.sample_windows import VERSION, make_result, window_at
from tests.fakes.whole_api import GATE, T0, S

from kilocam.core import Span
from kilocam.core.units import DAY_US
from kilocam.events import WindowWriter
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.visual_search.state_teaching.service import StateTeaching
from kilocam.recording.playback import NoPicture

BOX, STREET, TREE = (0.4, 0.4, 0.1, 0.1), (0, 0.3, 1, 0.2), (0, 0, 0.1, 0.1)


@pytest.mark.asyncio
async def test_few_seconds_of_a_week_are_among_the_first_moments(api):
    await WindowWriter(api.stores.database, VERSION).write_all(
        [
            replace(make_result(n), pictures=(AnalysedPicture(window_at(n).start_us, (motion,)),))
            for n, motion in enumerate([STREET, TREE] * 20 + [BOX] + [STREET] * 40)
        ]
    )
    store, playback, week = AsyncMock(), AsyncMock(), (T0 - 6 * DAY_US, T0 + DAY_US)
    store.taught_box.return_value = SimpleNamespace(box=SimpleNamespace(box=BOX), examples=())
    playback.footage.return_value.ranges = [Span(start_us=week[0], end_us=week[1])]
    playback.preview.side_effect = NoPicture("none")
    teaching = StateTeaching(store, None, api.stores.events, playback, api.stores.database)
    await teaching.offer(GATE, "lamp", week, 4, 0)
    first = [call.args[1] for call in playback.preview.await_args_list[:4]]
    assert any(0 <= at_us - window_at(40).start_us < 5 * S for at_us in first)
