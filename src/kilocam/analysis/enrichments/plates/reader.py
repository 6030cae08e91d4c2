"""Reads the plate in one picture of a vehicle. Runs in the worker of OCR, with its model.

Lines of text are found in a small copy of the vehicle. Only a few are recognised, from the pixels
of the whole picture: first those that stand on a plate, and of these the tallest, because the
characters of a plate are taller than those of its frame.
"""

import math
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.ocr.engine import Corners, OcrEngine
from kilocam.analysis.enrichments.ocr.plate_lines import could_be_fleet_number, plausible_plate
from kilocam.analysis.enrichments.ocr.types import OcrOutcome, OcrTask
from kilocam.analysis.enrichments.plates.ground import Ground, classify_ground
from kilocam.analysis.enrichments.plates.types import (
    MIN_VEHICLE_PIXELS,
    SURE_SCORE,
    PlateOutcome,
    PlateReading,
    PlateTask,
    is_large_enough,
)
from kilocam.analysis.pictures import Picture, PictureSource, box_slices
from kilocam.core.types.geometry import Box, Point, enclosing_box, grow_box, overlaps
from kilocam.core.types.plates import looks_like_plate, normalise_plate

MARGIN = 0.08
"""Around the vehicle's box, as a share of its sides: boxes often cut off the bumper."""
SEARCH_PIXELS = (288 * 224, 512 * 384)
"""Sizes of the copy. The larger one is used only if the smaller one shows no plate."""
MAX_ZOOM = 2.0
MAX_ROWS = 4
"""Rows of text that are recognised in one copy."""
MAX_FOUND_ROWS = 16
"""Rows whose ground is looked at."""
MIN_SCORE = 0.7
MAX_ROW_ASPECT = 8.0
"""Width by height; a longer row is a sentence or a web address."""
MAX_HALF_LENGTH = 6
"""Characters in one row of a plate with two rows."""
_OTHER_CUTS = ((0.0, -0.12), (0.15, 0.12))
"""Arguments of `_Row.resized`: without the small print around a row, and with more room."""
_CUT_PIXELS = 3
"""A row that ends so near the side of the copy may continue outside it."""

Pixels = NDArray[np.uint8]


@dataclass(frozen=True, slots=True)
class _Row:
    """A row of text, by its corners clockwise from the top left."""

    corners: Corners

    @property
    def width(self) -> float:
        return math.dist(self.corners[0], self.corners[1])

    @property
    def height(self) -> float:
        return math.dist(self.corners[0], self.corners[3])

    def offset_of(self, other: _Row) -> tuple[float, float]:
        """From its middle to that of another row: along its text, and downwards."""
        x, y = other.corners.mean(axis=0) - self.corners.mean(axis=0)
        along_x, along_y = (self.corners[1] - self.corners[0]) / max(self.width, 1.0)
        return float(x * along_x + y * along_y), float(y * along_x - x * along_y)

    def resized(self, wider: float, taller: float) -> _Row:
        """With margins at its sides, and above and below, as shares of its height."""
        along = (self.corners[1] - self.corners[0]) * wider * self.height / self.width
        down = (self.corners[3] - self.corners[0]) * taller
        shifts = [-along - down, along - down, along + down, down - along]
        return _Row((self.corners + shifts).astype(np.float32))

    def joined_with(self, lower: _Row) -> _Row:
        """The rectangle around it and a row below it."""
        axes = self.corners[[1, 3]] - self.corners[0]
        points = np.vstack([self.corners, lower.corners]) - self.corners[0]
        shares = points @ axes.T / (axes**2).sum(axis=1)
        (left, top), (right, bottom) = shares.min(axis=0), shares.max(axis=0)
        corners = np.array([(left, top), (right, top), (right, bottom), (left, bottom)])
        return _Row((self.corners[0] + corners @ axes).astype(np.float32))

    def is_as_tall_as(self, other: _Row) -> bool:
        return min(self.height, other.height) > 0.7 * max(self.height, other.height)

    def continues_with(self, other: _Row) -> bool:
        """Whether another row follows after a gap, as after an emblem in the plate."""
        along, down = self.offset_of(other)
        gap = along - (self.width + other.width) / 2
        is_level = abs(down) < 0.4 * self.height and self.is_as_tall_as(other)
        return is_level and along > 0 and gap < 0.8 * self.height

    def is_above(self, other: _Row) -> bool:
        """Whether both may be the rows of one plate."""
        along, down = self.offset_of(other)
        is_near = 0.4 * self.height < down < 1.4 * self.height
        return (
            is_near and self.is_as_tall_as(other) and abs(along) < max(self.width, other.width) / 2
        )


class PlateReader:
    """Does the tasks of the OCR worker: those for plates itself, the others with the engine."""

    def __init__(self, engine: OcrEngine, pictures: PictureSource) -> None:
        self._engine = engine
        self._pictures = pictures

    def do(self, task: PlateTask | OcrTask) -> PlateOutcome | OcrOutcome:
        """Do a task.

        Raises:
            FootageError: its picture cannot be decoded.
        """
        if isinstance(task, OcrTask):
            return self._engine.read(task)
        begun_ns = time.process_time_ns()
        picture = task.decode(self._pictures)
        return PlateOutcome(
            reading=self.read_plate(picture, task.box, task.masks),
            picture_size=(picture.width, picture.height),
            cost_us=(time.process_time_ns() - begun_ns) // 1000,
        )

    def read_plate(
        self, picture: Picture, vehicle: Box, masks: Sequence[Sequence[Point]] = ()
    ) -> PlateReading | None:
        """The plate of a vehicle; None if it shows none, or a mask touches it."""
        width, height = picture.width, picture.height
        if not is_large_enough(vehicle, (width, height)):
            return None
        rows, columns = box_slices(grow_box(vehicle, MARGIN), width, height)
        pixels = np.ascontiguousarray(picture.rgb(width, height)[rows, columns, ::-1])
        if min(pixels.shape[:2]) < MIN_VEHICLE_PIXELS / 4:
            return None

        def box_of(row: _Row) -> Box:
            (left, top), (right, bottom) = row.corners.min(0).tolist(), row.corners.max(0).tolist()
            return (
                (columns.start + left) / width,
                (rows.start + top) / height,
                (right - left) / width,
                (bottom - top) / height,
            )

        def is_readable(row: _Row) -> bool:
            left, right = row.corners[:, 0].min(), row.corners[:, 0].max()
            is_whole = bool(left > _CUT_PIXELS and right < pixels.shape[1] - _CUT_PIXELS)
            return is_whole and not any(overlaps(mask, box_of(row)) for mask in masks)

        doubtful = None
        for scale in _scales(pixels):
            found = [row for row in self._find_rows(pixels, scale) if is_readable(row)]
            reading = self._choose(pixels, found[:MAX_FOUND_ROWS], box_of)
            if reading and reading.is_on_plate:
                return reading
            doubtful = doubtful or reading
        return doubtful

    def _find_rows(self, pixels: Pixels, scale: float) -> list[_Row]:
        """The rows that may belong to a plate, the tallest first."""
        how = cv2.INTER_AREA if scale < 1 else cv2.INTER_CUBIC
        copy = np.asarray(cv2.resize(pixels, None, fx=scale, fy=scale, interpolation=how), np.uint8)
        rows = _join_rows([_Row(corners / scale) for corners in self._engine.locate_lines(copy)])
        likely = (row for row in rows if 0.9 * row.height < row.width < MAX_ROW_ASPECT * row.height)
        return sorted(likely, key=lambda row: -row.height)

    def _choose(
        self, pixels: Pixels, rows: Sequence[_Row], box_of: Callable[[_Row], Box]
    ) -> PlateReading | None:
        """The first plausible plate; rows are recognised only as far as needed."""
        texts: dict[int, tuple[str, float]] = {}

        for numbers, ground in _rank_candidates(pixels, rows):
            if len(texts) >= MAX_ROWS and not texts.keys() & {*numbers}:
                continue
            texts |= {n: self._recognise(pixels, rows[n]) for n in numbers if n not in texts}
            parts = [texts[each] for each in numbers]
            score = min(each for _, each in parts)
            lengths = [len(normalise_plate(text).replace(" ", "")) for text, _ in parts]
            if score < MIN_SCORE or (len(parts) > 1 and max(lengths) > MAX_HALF_LENGTH):
                continue
            plate = plausible_plate(" ".join(text for text, _ in parts))
            if plate and not (ground is Ground.WHITE and could_be_fleet_number(plate)):
                box = enclosing_box([box_of(rows[each]) for each in numbers])
                is_on_plate = ground < Ground.PANEL
                return PlateReading(plate=plate, score=score, is_on_plate=is_on_plate, box=box)
        return None

    def _recognise(self, pixels: Pixels, row: _Row) -> tuple[str, float]:
        """The text of a row. A doubtful one with a digit gets further tries, with other margins."""
        best = self._engine.recognise_line(pixels, row.corners)
        for wider, taller in _OTHER_CUTS:
            if best[1] >= SURE_SCORE or not looks_like_plate(best[0]):
                break
            other = self._engine.recognise_line(pixels, row.resized(wider, taller).corners)
            best = other if other[1] > best[1] and plausible_plate(other[0]) else best
        return best


def _scales(pixels: Pixels) -> list[float]:
    area = pixels.shape[0] * pixels.shape[1]
    return sorted({min(MAX_ZOOM, math.sqrt(size / area)) for size in SEARCH_PIXELS})


def _join_rows(parts: Sequence[_Row]) -> list[_Row]:
    rows: list[_Row] = []
    for part in sorted(parts, key=lambda each: float(each.corners[:, 0].min())):
        before = next((n for n, row in enumerate(rows) if row.continues_with(part)), None)
        if before is None:
            rows.append(part)
        else:
            left, right = rows[before].corners, part.corners
            rows[before] = _Row(np.array([left[0], right[1], right[2], left[3]]))
    return rows


def _rank_candidates(pixels: Pixels, rows: Sequence[_Row]) -> list[tuple[tuple[int, ...], Ground]]:
    """The rows and pairs of rows that may stand on a plate, the surest first."""
    grounds = [classify_ground(pixels, row.corners) for row in rows]
    found: dict[tuple[int, ...], Ground] = {}
    for number, ground in enumerate(grounds):
        for upper, lower in (pair for pair in _pairs(rows, number) if pair not in found):
            both = classify_ground(pixels, rows[upper].joined_with(rows[lower]).corners)
            found[upper, lower] = min(both, grounds[upper], grounds[lower])
        found[(number,)] = ground
    likely = (each for each in found.items() if each[1] is not Ground.PAINT)
    return sorted(likely, key=lambda each: each[1])


def _pairs(rows: Sequence[_Row], number: int) -> Iterator[tuple[int, int]]:
    """The upper and the lower row of each plate with two rows that a row may be part of."""
    for other, row in enumerate(rows):
        if rows[number].is_above(row):
            yield number, other
        elif row.is_above(rows[number]):
            yield other, number
