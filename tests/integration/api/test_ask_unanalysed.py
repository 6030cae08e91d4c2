"""Answers name the footage that was recorded but not analysed."""

import re
from pathlib import Path
from unittest.mock import patch

import pytest
from testlib.footage import FootageSpec, store_footage
from testlib.postgres import PostgresServer
from testlib.sample_windows import T0, S, make_result, make_skipped_window
from tests.fakes.question_gateway import YARD, question_gateway, store_two_minutes

from kilocam.ask.text_format import format_clock
from kilocam.core import Span, now_us
from kilocam.fleet import CameraChange, Fleet

pytestmark = pytest.mark.asyncio


async def test_waiting_windows_are_named_until_they_are_analysed(
    postgres: PostgresServer, tmp_path: Path
) -> None:
    waiting = [number for number in range(15, 38) if number % 4]
    question = "was there a bus in the yard in the last 2 minutes?"
    (tmp_path / "log").mkdir()
    async with question_gateway(postgres, tmp_path, store_two_minutes(tmp_path / "log")) as gateway:
        await gateway.fill(waiting=waiting)
        during = await gateway.ask(question)
        await gateway.windows.write(make_result(waiting[0], key=YARD))
        await gateway.windows.skip([make_skipped_window(each, key=YARD) for each in waiting])
        after = await gateway.ask(question)
        beside_gaps = await gateway.ask("was there a bus at the gate in the last 2 minutes?")
    start, end = (format_clock(T0 + second * S)[11:] for second in (34, 72))
    assert re.search(f"{start} to .*{end} is not analysed yet", during["answer"])
    assert "not analysed" not in after["answer"]
    assert "analysis is missing at gate" in beside_gaps["answer"]
    assert re.search(r"nothing from.* not analysed: [\w ]+ 1\b", beside_gaps["coverage"])


async def test_gap_names_a_camera_that_was_switched_off(
    postgres: PostgresServer, tmp_path: Path
) -> None:
    (log := tmp_path / "log").mkdir()
    store_footage(log, FootageSpec(key=YARD, start_us=T0, seconds=10))
    async with question_gateway(postgres, tmp_path, log) as gateway:
        await gateway.fleet.update_camera(*YARD, CameraChange(enabled=False), actor="test")
        off_us = now_us()
        with patch.object(
            Fleet, "switched_off_times", return_value=[Span(start_us=T0 + 10 * S, end_us=off_us)]
        ):
            answer = await gateway.ask("was there a bus in the yard in the last 2 minutes?")
        [span] = await gateway.fleet.switched_off_times(YARD, T0, off_us + S)
        assert await gateway.fleet.switched_off_times(YARD, T0, T0 + S) == []
    assert "(switched off)" in answer["answer"]
    assert T0 < span.start_us <= off_us < span.end_us
