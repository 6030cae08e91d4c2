"""A sign or overlay that stays is one event at most; text that is new gets its own."""

from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime

import numpy as np
import pytest

from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    WIDTH,
    Grey,
    absorb_change,
    detect_motion,
)
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions, OcrQueue
from kilocam.analysis.enrichments.ocr.types import OcrOutcome, TextLine
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.pictures import box_slices
from kilocam.core import CameraKey, Window
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, intersection
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

S = 1_000_000
T0 = 1_790_000_000
GATE = CameraKey("default", "gate")
PLACE, AROUND = (0.3, 0.4, 0.3, 0.05), (0.25, 0.2, 0.4, 0.6)
TREE = (0.6, 0.1, 0.3, 0.5)
SCENE = np.random.default_rng(1).integers(60, 140, (HEIGHT, WIDTH), np.uint8)


def _line(text: str, box: Box = PLACE, score: float = 0.95) -> TextLine:
    return TextLine(text=text, score=score, box=box)


SIGN = _line("LOADING BAY 7")


def _paint(box: Box, seed: int, levels: tuple[int, int] = (0, 256), on: Grey = SCENE) -> Grey:
    grey, part = on.copy(), box_slices(box, WIDTH, HEIGHT)
    grey[part] = np.random.default_rng(seed).integers(*levels, grey[part].shape)
    return grey


def _mover(label: str, id_: str, box: Box = AROUND) -> Contribution:
    boxes = (TimedBox(at_us=0, box=box, score=0.9),)
    return Contribution(event_id=id_, opens=False, label=label, still=False, boxes=boxes)


class Camera:
    """Shows pictures to an OCR queue, and reads what they have in the region that it asks for."""

    def __init__(self) -> None:
        self.queue = OcrQueue(OcrOptions(), Counter())
        self.second = T0
        self.read_seconds: list[int] = []
        self.events: dict[str, list[Contribution]] = {}
        self._lines: dict[int, tuple[TextLine, ...]] = {}

    @property
    def texts(self) -> list[str]:
        """Of each event the text with the highest score, as the database chooses it."""
        return [max(parts, key=lambda each: each.score).text for parts in self.events.values()]

    def restart(self) -> None:
        self.queue = OcrQueue(OcrOptions(), Counter())

    def show(self, seconds: int, *lines: TextLine, grey=SCENE, changed=None, mover=None) -> None:
        for _ in range(0, seconds, 2 if seconds < 1000 else 60):
            self._lines[self.second] = lines
            at_us = self.second * S
            objects = [replace(mover, boxes=[replace(mover.best, at_us=at_us)])] if mover else []
            summary = AnalysisSummary(
                key=GATE,
                gop_us=at_us,
                changed=changed,
                grey=grey,
                has_audio=False,
                window=Window(tenant="default", camera="gate", start_us=at_us, end_us=at_us + S),
                has_moving_object=bool(mover),
                objects=tuple(objects),
            )
            self.queue.add_summary(summary, at_us)
            self._read(at_us)
            self.second += 2 if seconds < 1000 else 60

    def walk_past(self, *steps: tuple[TextLine, ...]) -> None:
        """A new person in each step, so that each is read."""
        for lines in steps:
            grey, person = _paint(AROUND, self.second), _mover("person", str(self.second))
            self.show(4, *lines, grey=grey, changed=AROUND, mover=person)

    def _read(self, now_us: int) -> None:
        while request := self.queue.take(now_us):
            self.queue.adopt(GATE, [self._stored(parts) for parts in self.events.values()])
            at_us = (
                request.starting.next_us if request.starting else request.summary.window.start_us
            )
            shown = self._lines[max(each for each in self._lines if each * S <= at_us)]
            lines = tuple(each for each in shown if intersection(each.box, request.region))
            self.read_seconds.append(self.second - T0)
            outcome = OcrOutcome(at_us=at_us, lines=lines, cost_us=1)
            for each in self.queue.complete(request, outcome, now_us):
                self.events.setdefault(each.event_id, []).append(each)

    @staticmethod
    def _stored(parts: list[Contribution]) -> Contribution:
        best = max(parts, key=lambda each: each.score)
        times = parts[0].first_us, parts[-1].last_us
        return replace(best, boxes=[replace(best.best, at_us=at_us) for at_us in times])


@pytest.mark.parametrize("is_first_read_in_calm", [True, False])
def test_people_pass_in_front_of_a_sign(is_first_read_in_calm: bool) -> None:
    camera = Camera()
    camera.show(10, *[SIGN] * is_first_read_in_calm)
    for _ in range(5):
        camera.walk_past((SIGN,), (), (), (), (SIGN,))
        camera.show(30, SIGN)
    assert camera.texts == [SIGN.text]


def test_small_sign_is_legible_only_in_an_enlarged_region() -> None:
    camera = Camera()
    camera.show(10)
    for _ in range(3):
        camera.walk_past((SIGN,))
        camera.show(10, SIGN)
        camera.show(3600)
    assert camera.texts == [SIGN.text]


@pytest.mark.parametrize(
    "reading",
    [
        (_line("L0ADlNG 8AY 7"),),
        (_line("LOADING", (0.3, 0.4, 0.16, 0.05)), _line("BAY 7", (0.48, 0.4, 0.12, 0.05), 1)),
        (_line("LOAO", (0.3, 0.4, 0.08, 0.05), 1),),
        (_line("Y7", (0.55, 0.4, 0.05, 0.05), 1),),
        (_line("WXM11", score=0.82),),
    ],
)
def test_misread_cut_or_split_sign_keeps_its_event_and_text(reading) -> None:
    camera = Camera()
    camera.show(10, SIGN)
    for _ in range(3):
        camera.show(60, *reading, changed=AROUND)
    camera.walk_past((SIGN,))
    assert camera.texts == [SIGN.text]


def test_joined_lines_add_no_event_and_complete_a_piece() -> None:
    camera = Camera()
    pieces = _line("LOADING", (0.3, 0.4, 0.16, 0.05), 0.99), _line("BAY 7", (0.48, 0.4, 0.12, 0.05))
    camera.show(10, *pieces)
    camera.walk_past((SIGN,), (SIGN,), (SIGN,), pieces, (SIGN,))
    assert camera.texts == [SIGN.text, "BAY 7"]


@pytest.mark.parametrize("day_s", [10, 7200])
def test_sign_is_too_dark_for_a_night(day_s: int) -> None:
    camera = Camera()
    camera.show(day_s, SIGN)
    camera.show(14 * 3600, grey=_paint(WHOLE_PICTURE, 2, (0, 20)))
    camera.show(4, SIGN, changed=WHOLE_PICTURE)
    camera.show(1800, SIGN)
    assert camera.texts == [SIGN.text]


def test_lorry_parks_in_front_of_a_sign() -> None:
    camera = Camera()
    camera.show(1200, SIGN)
    camera.show(7200, grey=_paint(AROUND, 2))
    camera.show(20, SIGN, changed=AROUND)
    assert camera.texts == [SIGN.text]


@pytest.mark.parametrize(("before_s", "off_s"), [(10, 10), (10, 7200), (7200, 86_400)])
def test_restart_continues_the_event_of_a_sign(before_s: int, off_s: int) -> None:
    camera = Camera()
    camera.show(before_s, SIGN)
    camera.restart()
    camera.second += off_s
    camera.show(10, SIGN)
    camera.walk_past((SIGN,))
    assert camera.texts == [SIGN.text]


@pytest.mark.parametrize("restarts", [False, True])
def test_van_that_comes_again_gets_a_new_event(restarts: bool) -> None:
    camera, name = Camera(), _line("Miller & Sons")
    for visit in "ab":
        camera.show(1200)
        camera.show(8, name, grey=_paint(AROUND, 2), changed=AROUND, mover=_mover("truck", visit))
        if restarts:
            camera.restart()
    assert camera.texts == [name.text] * 2


def test_parked_van_that_has_left_gets_a_new_event_when_it_is_back() -> None:
    camera, name, van = Camera(), _line("Miller & Sons"), _paint(PLACE, 2)
    for visit in "ab":
        camera.show(1800)
        camera.show(8, name, grey=van, changed=AROUND, mover=_mover("truck", visit))
        camera.show(3600, name, grey=van)
    assert camera.texts == [name.text] * 2


def test_van_with_the_words_of_a_sign_gets_its_own_event() -> None:
    camera, van = Camera(), _mover("truck", "van", TREE)
    camera.show(10, SIGN)
    on_van = _line(SIGN.text, (0.7, 0.2, 0.15, 0.05))
    camera.show(4, on_van, grey=_paint(TREE, 2), changed=(0.68, 0.1, 0.22, 0.3), mover=van)
    assert camera.texts == [SIGN.text] * 2


@pytest.mark.parametrize("first_second", range(0, 30, 2))
def test_sign_that_comes_and_goes_is_found_each_time(first_second: int) -> None:
    camera, background = Camera(), None
    with_sign = _paint(PLACE, 1, (180, 256))
    for second in range(first_second, 600, 2):
        is_shown = 12 <= second % 30 < 22
        grey = with_sign if is_shown else SCENE
        before = background
        change, background = detect_motion(before, grey, second * S)
        if change.changed:
            background = absorb_change(before, grey, second * S, change.changed_cells, ())
        camera.show(2, *[SIGN] * is_shown, grey=grey, changed=change.box)
        if second % 30 == 20:
            newest_us = max(each.last_us for parts in camera.events.values() for each in parts)
            assert newest_us >= (camera.second - 10) * S


def test_sign_that_is_turned_round_gets_an_event_each_time() -> None:
    camera = Camera()
    for seed, text in enumerate(["OPEN", "CLOSED", "OPEN"]):
        grey = _paint(PLACE, seed % 2)
        camera.show(20, _line(text), grey=grey, changed=PLACE if seed else None)
        camera.show(7200, _line(text), grey=grey)
    assert camera.texts == ["OPEN", "CLOSED", "OPEN"]


@pytest.mark.parametrize(("y", "most_events"), [(0.02, 0), (0.93, 0), (0.3, 1)])
@pytest.mark.parametrize(
    "form",
    [
        "16-03-2017 %a %H:%M:%S",
        "%m/%d/%Y %I:%M:%S %p %A",
        "%m/%d/2022%I:%M:%S pn FRI",
        "2019=%m-%d Sunday %H:%M:0Z",
        "1970/01/01|%a|%H:%M:%S",
        "%d.%m.2001|%H:%M",
        "%b %d, %Y %I:%M %p",
        "lunes %d/%m/%y %H:%M:%S",
    ],
)
def test_clock_is_one_event_at_most_for_days(form: str, y: float, most_events: int) -> None:
    camera = Camera()
    for step in range(12):
        parts = datetime.fromtimestamp(camera.second, UTC).strftime(form).split("|")
        wide = 0.3 / len(parts)
        lines = [_line(text, (0.3 + n * wide, y, wide, 0.04)) for n, text in enumerate(parts)]
        camera.show(4, *lines)
        piece = _line(parts[0][step % 4 : step % 4 + 5], (0.31, y, 0.06, 0.04))
        camera.show(4, piece, grey=_paint(AROUND, step), changed=(0.3, 0, 0.3, 1))
        camera.second += 25_013
        if step == 6:
            camera.restart()
    assert len(camera.texts) <= most_events


def test_clock_that_the_first_region_cuts_is_no_text() -> None:
    camera = Camera()
    cut = _line("16-03-2017 Thu 1", (0.04, 0.05, 0.2, 0.04))
    camera.show(2, cut, changed=(0.0, 0.0, 0.2, 0.5))
    assert camera.read_seconds == [0]
    assert camera.texts == []


def test_overlay_with_a_temperature_is_one_event() -> None:
    camera = Camera()
    for text in ("9°C", "23°C", "-4°C", "17°C"):
        camera.show(1200, _line(text))
    assert camera.texts == ["9°C"]


def test_telephone_number_at_the_edge_is_no_clock() -> None:
    camera = Camera()
    camera.show(2, _line("06.12.34.56.78", (0.3, 0.02, 0.3, 0.04)))
    assert camera.texts == ["06.12.34.56.78"]


@pytest.mark.parametrize("place", [PLACE, (0.62, 0.3, 0.2, 0.05)])
def test_leaves_are_read_rarely_but_a_sign_beside_or_before_them_at_once(place: Box) -> None:
    camera = Camera()
    for step in range(200):
        camera.show(2, grey=_paint(TREE, step, (40, 120)), changed=TREE)
    assert len([each for each in camera.read_seconds if each >= 100]) <= 10  # of 75 that are due
    with_sign = _paint(place, 1, (180, 256), on=_paint(TREE, 1, (40, 120)))
    camera.show(4, _line("WET PAINT", place), grey=with_sign, changed=(0.3, 0.1, 0.6, 0.5))
    assert camera.texts == ["WET PAINT"]


@pytest.mark.parametrize(("label", "seconds"), [("person", [0, 10]), ("truck", [0, 4, 8, 12])])
def test_person_without_text_is_read_less_often_than_a_vehicle(label, seconds) -> None:
    camera = Camera()
    for step in range(8):
        camera.show(2, grey=_paint(AROUND, step), changed=AROUND, mover=_mover(label, "same"))
    assert camera.read_seconds == seconds
