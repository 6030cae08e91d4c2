"""OCR with the real model: a sign in real footage, compressed like a camera's."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import numpy as np
import pytest
from av.video.frame import VideoFrame
from PIL import Image, ImageDraw, ImageFont
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record
from tests.fakes.enrichments import runner_of

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH
from kilocam.analysis.enrichments.ocr.engine import OcrEngine
from kilocam.analysis.enrichments.ocr.service import OcrService
from kilocam.analysis.enrichments.ocr.types import OcrTask
from kilocam.analysis.errors import FootageError
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.models.manifest import OCR_MODEL, load_model, models_directory
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core import SystemClock, Window
from kilocam.core.types.geometry import WHOLE_PICTURE

S = 1_000_000


@pytest.fixture(scope="module")
def reader() -> OcrEngine:
    return OcrEngine(load_model(OCR_MODEL, models_directory()), PictureReader())


def _signed(
    street: Path, text: str, at: tuple[int, int], size: int, since_s: int = 0, until_s: int = 1
) -> Recording:
    """The street with a sign in it."""
    [one] = pictures_of(street, 200, 1)
    image = Image.fromarray(one.to_ndarray(format="rgb24"))
    empty = VideoFrame.from_ndarray(np.array(image), format="rgb24")
    draw, font = ImageDraw.Draw(image), ImageFont.load_default(size)
    left, top, right, bottom = draw.textbbox(at, text, font=font)
    draw.rectangle((left - 8, top - 6, right + 8, bottom + 6), fill="white")
    draw.text(at, text, fill="black", font=font)
    picture = VideoFrame.from_ndarray(np.asarray(image), format="rgb24")
    return record("gate", encode([empty] * 10 * since_s + [picture] * 10 * (until_s - since_s)))


def _task(camera: Recording, region: Sequence[float] = WHOLE_PICTURE) -> OcrTask:
    x, y, w, h = region
    window = Window(
        tenant=camera.key.tenant, camera=camera.key.camera, start_us=T0, end_us=T0 + 2 * S
    )
    footage = camera.between(T0, T0 + 600_000)
    return OcrTask(key=camera.key, window=window, region=(x, y, w, h), footage=footage)


def test_sign_is_found_with_its_box(reader: OcrEngine, street: Path) -> None:
    camera = _signed(street, "LOADING BAY 7", (240, 150), 26)
    outcome = reader.read(_task(camera))
    [line] = outcome.lines
    assert line.text == "LOADING BAY 7"
    assert outcome.at_us == T0
    x, y, w, h = line.box
    assert x == pytest.approx(240 / 768, abs=0.02)
    assert y == pytest.approx(150 / 576, abs=0.03)
    assert w == pytest.approx(190 / 768, abs=0.06)
    assert h < 0.1


def test_boxes_of_a_region_are_fractions_of_the_whole_picture(
    reader: OcrEngine, street: Path
) -> None:
    camera = _signed(street, "KX-29 TLC", (500, 400), 16)
    [line] = reader.read(_task(camera, (0.6, 0.6, 0.3, 0.25))).lines
    assert line.text.replace(" ", "") == "KX-29TLC"
    assert line.box[0] == pytest.approx(500 / 768, abs=0.02)
    assert line.box[1] == pytest.approx(400 / 576, abs=0.03)
    assert reader.read(_task(camera, (0.0, 0.0, 0.3, 0.25))).lines == ()


def test_picture_without_text_gives_no_lines(reader: OcrEngine, busy: Recording) -> None:
    assert reader.read(_task(busy)).lines == ()


def test_missing_footage_raises_an_error(reader: OcrEngine, busy: Recording) -> None:
    window = Window(tenant="default", camera="street", start_us=T0, end_us=T0 + 2 * S)
    task = OcrTask(key=busy.key, window=window, region=WHOLE_PICTURE, footage=())
    with pytest.raises(FootageError, match="decoded"):
        reader.read(task)


@pytest.mark.asyncio
async def test_start_of_a_sign_is_found_in_unanalysed_footage(reader, street) -> None:
    camera = _signed(street, "LOADING BAY 7", (240, 150), 26, since_s=3, until_s=9)
    footage = SimpleNamespace(read=AsyncMock(side_effect=lambda _, *span: camera.between(*span)))
    workers, storage = SimpleNamespace(do=AsyncMock(side_effect=reader.read)), AsyncMock()
    service = OcrService(footage, SystemClock(), workers, storage)
    for at_us, changed in ((T0, None), (T0 + 8 * S, (0.3, 0.24, 0.28, 0.1))):
        window = replace(_task(camera).window, start_us=at_us, end_us=at_us + S)
        service.on_analysed(
            AnalysisSummary(
                key=camera.key,
                window=window,
                gop_us=at_us,
                changed=changed,
                has_audio=False,
                has_moving_object=False,
                grey=np.zeros((HEIGHT, WIDTH), np.uint8),
            )
        )
    async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
        running = tasks.create_task(runner_of(service).run())
        while service.counts["read"] < service.counts["wished"]:
            await asyncio.sleep(0.01)
        running.cancel()
    _, [text] = storage.save_ocr_text.call_args.args
    assert (text.text, text.first_us, text.last_us) == ("LOADING BAY 7", T0 + 4 * S, T0 + 8 * S)
