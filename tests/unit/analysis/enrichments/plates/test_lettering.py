"""Lettering on a vehicle does not become its plate, and plates that resemble lettering are read."""

import io

import pytest
from PIL import ImageDraw, ImageFont
from testlib.drawn_car import draw_car, draw_road

from kilocam.analysis.enrichments.ocr.engine import OcrEngine
from kilocam.analysis.enrichments.ocr.plate_lines import plausible_plate
from kilocam.analysis.enrichments.plates.reader import PlateReader
from kilocam.analysis.enrichments.plates.types import PlateReading
from kilocam.analysis.enrichments.plates.vote import PlateVote
from kilocam.analysis.models.manifest import OCR_MODEL, load_model, models_directory
from kilocam.analysis.picture_reader import PictureReader, StoredPicture
from kilocam.core.types.plates import plate_key
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.media.codecs import decode_image

BLUE, WHITE, YELLOW, BLACK = (40, 70, 160), (235, 235, 235), (240, 200, 30), (15, 15, 15)
DOOR, WINDOW = (318, 112), (100, 46)


@pytest.fixture(scope="module")
def read():
    source = PictureReader()
    reader = PlateReader(OcrEngine(load_model(OCR_MODEL, models_directory()), source), source)

    def read(car) -> str:
        scene, file = draw_road(), io.BytesIO()
        scene.paste(car, (320, 360), car)
        scene.save(file, "JPEG", quality=85)
        picture = StoredPicture(0, decode_image(file.getvalue(), max_pixels=10**6))
        reading = reader.read_plate(picture, (0.25, 0.5, car.width / 1280, car.height / 720))
        return plate_key(reading.plate) if reading else ""

    return read


def write(car, text, at, colour, size=26):
    ImageDraw.Draw(car).text(at, text, font=ImageFont.load_default(size), fill=colour, anchor="mm")
    return car


@pytest.mark.parametrize(
    ("text", "paint", "ink"),
    [
        ("TAXI 2140", BLUE, WHITE),
        ("KD 2140", BLUE, WHITE),
        ("22446688", BLUE, WHITE),
        ("KD 2140", YELLOW, BLACK),
        ("BUS 4721", WHITE, BLACK),
        ("47215", WHITE, BLACK),
    ],
)
def test_lettering_is_no_plate_with_or_without_a_plate_in_sight(read, text, paint, ink):
    assert read(write(draw_car("XK62 RTL", paint), text, DOOR, ink)) == "XK62RTL"
    assert read(write(draw_car("", paint), text, DOOR, ink)) == ""


@pytest.mark.parametrize(("at", "paint", "ink"), [(DOOR, WHITE, BLACK), (WINDOW, BLUE, WHITE)])
def test_plate_wins_over_lettering_that_could_be_one(read, at, paint, ink):
    assert read(write(draw_car("XK62 RTL", paint), "KD 2140", at, ink)) == "XK62RTL"


@pytest.mark.parametrize(("ground", "ink"), [(BLACK, WHITE), (YELLOW, BLACK)])
@pytest.mark.parametrize("rows", [["HDK 482"], ["HD K", "482"]])
def test_plates_of_other_colours_and_with_two_rows_are_read(read, ground, ink, rows):
    car = draw_car("", BLUE)
    ImageDraw.Draw(car).rectangle((30, 104, 156, 146), fill=(90, 110, 180))
    width, height = 110 // len(rows) + 8, 24 * len(rows) + 4
    ImageDraw.Draw(car).rectangle((40, 110, 40 + width, 110 + height), fill=ground)
    for number, text in enumerate(rows):
        write(car, text, (40 + width // 2, 124 + 24 * number), ink, size=22)
    assert read(car) == "HDK482"


@pytest.mark.parametrize(
    "plate",
    ["24 HB 315", "24 H 3150", "24 STD 31", "AB64 WDX", "34 WD 123", "1234 CDI", "WWW 123"],
)  # fmt: skip
def test_plate_that_resembles_lettering_is_plausible(plate):
    assert plausible_plate(plate) == plate


@pytest.mark.parametrize("text", ["24 HRS", "UNIT 4721", "22 44 66 88", "220 CDI", "V6 4WD"])
def test_lettering_is_not_plausible(text):
    assert plausible_plate(text) == ""


def test_vote_waits_for_a_plate_and_prefers_it_to_lettering():
    vote, box = PlateVote(), TimedBox(at_us=0, box=(0.1, 0.1, 0.3, 0.3), score=0.9)
    for _ in range(3):
        vote.add(box, PlateReading(plate="KD 2140", score=0.99, is_on_plate=False))
    assert not vote.is_settled
    vote.add(box, PlateReading(plate="XK62 RTL", score=0.9))
    assert vote.plate == "XK62 RTL"
