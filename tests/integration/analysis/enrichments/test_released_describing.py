"""The released `kilocam.analyse.Describing`, and its crops of objects in real footage."""

import asyncio
from dataclasses import replace
from io import BytesIO
from unittest.mock import AsyncMock, Mock

import numpy as np
import pytest
from av.video.frame import VideoFrame
from PIL import Image
from testlib.sample_windows import make_contribution, window_at
from tests.fakes.encoded_footage import T0, Recording, encode, record

from kilocam.analysis import AnalysisSummary, PoolOptions, TimedBox, WorkerPool, models_directory
from kilocam.analysis.enrichments.released import Describing
from kilocam.analysis.enrichments.released_crops import CropOutcome, CropTask
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.errors import FootageError
from kilocam.core import SystemClock
from kilocam.core.background import in_background
from kilocam.core.types.geometry import MIN_SHOWN_SHARE, Box, expand_box
from kilocam.events.kinds.analysis_results import CaptionReservation

BLUE, RED, GREY = (0, 0, 255), (255, 0, 0), (127, 127, 127)
TENTH_US = 100_000


@pytest.fixture(scope="module")
def moving() -> Recording:
    """A red square on blue: one second at the left, one second at the right."""
    frames = []
    for number in range(20):
        picture = np.full((360, 640, 3), BLUE, np.uint8)
        left = 64 if number < 10 else 448
        picture[120:240, left : left + 128] = RED
        frames.append(VideoFrame.from_ndarray(picture, format="rgb24"))
    return record("gate", encode(frames))


def _task(camera: Recording, at_us: int, box: Box) -> CropTask:
    footage = camera.between(at_us, at_us + 6 * TENTH_US)
    return CropTask(key=camera.key, at_us=at_us, box=box, footage=footage)


def _is(pixel: object, colour: tuple[int, int, int]) -> bool:
    return bool(np.abs(np.asarray(pixel, int) - colour).max() < 60)


@pytest.mark.asyncio
async def test_crop_is_tight_and_square(moving: Recording) -> None:
    pool = WorkerPool(enrichment_command(models_directory(), "cut"), PoolOptions(workers=1))
    async with pool:
        for number, left in ((0, 0.1), (5, 0.1), (10, 0.7), (17, 0.7)):
            task = _task(moving, T0 + number * TENTH_US, (left, 1 / 3, 0.2, 1 / 3))
            outcome = await pool.do(task)
            image = Image.open(BytesIO(outcome.jpeg)).convert("RGB")
            assert image.size == (166, 166)  # the object's 128 pixels, and 15 % on each side
            for row, colour in ((1, GREY), (14, BLUE), (83, RED)):
                assert _is(image.getpixel((83, row)), colour), number
        with pytest.raises(FootageError):
            await pool.do(_task(moving, T0 + 30 * TENTH_US, (0.1, 0.1, 0.1, 0.1)))


@pytest.mark.asyncio
async def test_released_service_saves_a_caption(moving: Recording) -> None:
    seen = replace(
        make_contribution(0, 0), boxes=(TimedBox(at_us=T0, box=(0.1, 0.3, 0.2, 0.3), score=1),)
    )
    footage = Mock(read=AsyncMock(return_value=moving.between(T0, T0 + 6 * TENTH_US)))
    teller, sink, saved = AsyncMock(), AsyncMock(), asyncio.Queue()
    teller.ask.return_value, sink.save_caption = "A red\nsquare.", lambda *each: saved.put(each)
    sink.reserve_caption.return_value = CaptionReservation.GIVEN
    cutters = AsyncMock()
    cutters.do.return_value = CropOutcome(jpeg=b"jpeg", cost_us=1)
    service = Describing(footage, cutters, teller, sink, SystemClock(), Mock(budget=1, model="eye"))
    async with in_background(service.run()), asyncio.timeout(60):
        service.looked(
            AnalysisSummary(
                key=moving.key,
                window=window_at(0),
                gop_us=T0,
                changed=None,
                has_moving_object=True,
                grey=None,
                has_audio=False,
                objects=(seen,),
            )
        )
        assert await saved.get() == (moving.key, seen.event_id, "A red square.", "eye")
    assert teller.ask.call_args.args[0].jpeg == b"jpeg"


@pytest.mark.asyncio
async def test_large_crop_is_reduced() -> None:
    large = VideoFrame.from_ndarray(np.full((1440, 2560, 3), RED, np.uint8), format="rgb24")
    camera = record("wide", encode([large] * 5, size=(2560, 1440)))
    async with WorkerPool(
        enrichment_command(models_directory(), "cut"), PoolOptions(workers=1)
    ) as pool:
        outcome = await pool.do(_task(camera, T0, (0.3, 0.3, 0.4, 0.4)))
        assert Image.open(BytesIO(outcome.jpeg)).size == (512, 512)


@pytest.mark.parametrize(
    ("box", "shown"),
    [
        ((0.4, 0.4, 0.2, 0.2), (0.2, 0.2, 0.6, 0.6)),
        ((0.0, 0.9, 0.2, 0.1), (0.0, 0.65, 0.6, MIN_SHOWN_SHARE)),
        ((0.5, 0.5, 0.0, 0.0), (0.325, 0.325, MIN_SHOWN_SHARE, MIN_SHOWN_SHARE)),
        ((0.1, 0.2, 0.8, 0.7), (0.0, 0.0, 1.0, 1.0)),
        ((-0.1, 0.9, 0.2, 0.3), (0.0, 0.1, 0.6, 0.9)),
    ],
)
def test_crop_stays_inside_the_picture(box: Box, shown: Box) -> None:
    assert expand_box(box) == pytest.approx(shown)
