"""The reader with the real OCR, the vote and the queue."""

import asyncio
import io
from collections import Counter
from dataclasses import replace
from unittest.mock import AsyncMock, call

import pytest
from PIL import Image, ImageDraw, ImageFont
from testlib.sample_windows import GATE, make_contribution, window_at
from tests.fakes.enrichments import runner_of

from kilocam.analysis.enrichments.ocr.engine import OcrEngine
from kilocam.analysis.enrichments.ocr.plate_lines import plausible_plate
from kilocam.analysis.enrichments.plates.queue import SETTLE_US, PlateQueue
from kilocam.analysis.enrichments.plates.reader import PlateReader
from kilocam.analysis.enrichments.plates.service import PlateService
from kilocam.analysis.enrichments.plates.types import PlateOutcome, PlateReading
from kilocam.analysis.enrichments.plates.vote import MAX_MISSES, PlateVote
from kilocam.analysis.models.manifest import OCR_MODEL, load_model, models_directory
from kilocam.analysis.picture_reader import PictureReader, StoredPicture
from kilocam.core import CameraKey, SystemClock
from kilocam.core.types.plates import plate_key
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.media.codecs import decode_image

VEHICLE = (0.1, 0.1, 0.8, 0.8)


def van(*lines: tuple[str, int, int]) -> StoredPicture:
    """Lines of text, each with its size and its height in the picture."""
    picture, file = Image.new("RGB", (480, 400), (235, 235, 235)), io.BytesIO()
    for text, size, y in lines:
        font = ImageFont.load_default(size)
        ImageDraw.Draw(picture).text((240, y), text, font=font, fill="black", anchor="mm")
    picture.save(file, "JPEG", quality=90)
    return StoredPicture(0, decode_image(file.getvalue(), max_pixels=10**6))


def test_plate_is_chosen_among_lettering_and_not_read_under_a_mask():
    source = PictureReader()
    reader = PlateReader(OcrEngine(load_model(OCR_MODEL, models_directory()), source), source)
    lettering = ("BAKERY", 44, 90), ("555-0142", 34, 170)
    with_plate = van(*lettering, ("KT 4821", 28, 290), ("DEALER 24", 13, 335))
    assert plate_key(reader.read_plate(with_plate, VEHICLE).plate) == "KT4821"
    x, y, w, h = reader.read_plate(with_plate, VEHICLE).box
    middle = (x + w / 2, y + h / 2)
    assert w * h < VEHICLE[2] * VEHICLE[3] / 8
    assert reader.read_plate(with_plate, VEHICLE, [[middle, (x + w, y + h), (x, y + h)]]) is None
    assert reader.read_plate(van(*lettering), VEHICLE) is None
    assert reader.read_plate(with_plate, VEHICLE, [[(0, 0.7), (1, 0.7), (1, 1), (0, 1)]]) is None
    two_rows = reader.read_plate(van(("HD K", 34, 250), ("482", 34, 288)), VEHICLE)
    assert plate_key(two_rows.plate) == "HDK482"


@pytest.mark.parametrize(
    "text", ["F-150", "4MATIC", "2.0 TDI", "www.a24.de", "030 1234567", "Open 24", "TEXAS 2026"]
)
def test_lettering_is_no_plate(text):
    assert plausible_plate(text) == ""


def sighting(number: int) -> TimedBox:
    return TimedBox(at_us=number * 1_000_000, box=(0.1, 0.1, 0.3, 0.3), score=0.9)


def test_first_misreading_is_outvoted():
    vote, settled = PlateVote(), []
    vote.offer([sighting(n) for n in range(6)])
    for plate in ("AB 728", "AB 123", "AB I23", "AB 123"):
        vote.add(vote.take(), PlateReading(plate=plate, score=0.99))
        settled.append(vote.is_settled)
    assert (settled, plate_key(vote.plate)) == ([False, False, False, True], "AB123")


def test_vehicle_without_a_plate_is_not_read_again_and_again():
    vote = PlateVote()
    for number in range(50):
        vote.offer([sighting(number)])
        if vote.waiting:
            vote.add(vote.take(), None)
    assert (len(vote.misses) < MAX_MISSES, vote.plate) == (True, "")


def test_cameras_take_turns_and_a_parked_car_is_queued_once():
    counts, yard = Counter(), CameraKey("default", "yard")
    queue = PlateQueue(counts)
    queue.add(GATE, [make_contribution(0, 0, label="car", ordinal=n) for n in range(40)], 0)
    for window in range(5):  # the detector loses it, and opens another event
        parked = replace(make_contribution(window, window, key=yard, label="car"), still=True)
        queue.add(yard, [parked], 0)
    assert [queue.take(SETTLE_US).key for _ in range(4)] == [GATE, yard, GATE, yard]
    assert counts == {"wished": 41, "crowded_out": 24}


@pytest.mark.asyncio
@pytest.mark.parametrize("is_on", [True, False])
async def test_service_stores_a_settled_plate_once_unless_it_is_switched_off(is_on):
    reading = PlateReading(plate="AB 123", score=0.99)
    parts = AsyncMock()
    parts.do.return_value = PlateOutcome(reading=reading, picture_size=(1920, 1080), cost_us=1)
    parts.is_on.return_value, parts.masks.return_value = is_on, ("heads",)
    service = PlateService(parts, SystemClock(), parts, parts, parts.masks)
    running = asyncio.create_task(runner_of(service, switch=parts.is_on).run())
    car = make_contribution(0, 0, label="car")
    service.add_objects(window_at(0), [car, make_contribution(0, 0, ordinal=1)])
    async with asyncio.timeout(30):
        while not service.counts["kept" if is_on else "off"]:
            await asyncio.sleep(0.01)
    service.add_objects(window_at(1), [make_contribution(0, 1, label="car")])
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert (service.counts["wished"], parts.do.await_count) == (1, 2 * is_on)
    boxes = [each.args[0].box for each in parts.do.await_args_list]
    saved = call(GATE, car.event_id, "AB 123", boxes=boxes)
    assert parts.save_plate.await_args_list == [saved] * is_on
