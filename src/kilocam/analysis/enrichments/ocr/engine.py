"""Finds lines of text in a picture or a part of it. Runs in a worker process.

Uses PP-OCR through RapidOCR on one thread. One picture takes about 0.3 s of CPU time, so
`request_queue.py` selects the pictures.
"""

import math
import time

import numpy as np
import rapidocr
from numpy.typing import NDArray
from omegaconf import flag_override
from rapidocr.ch_ppocr_det import TextDetOutput
from rapidocr.ch_ppocr_rec import TextRecOutput
from rapidocr.utils.output import RapidOCROutput
from rapidocr.utils.process_img import get_rotate_crop_image

from kilocam.analysis.enrichments.ocr.types import OcrOutcome, OcrTask, TextLine
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import open_lean_session
from kilocam.analysis.pictures import Picture, PictureSource, box_slices, picture_at
from kilocam.core.types.geometry import Box

MAX_PIXELS = 640 * 480
"""The part of the picture is scaled to at most this size, because cost grows with the area."""
MAX_ZOOM = 2.0
MAX_WIDTH = 2560
"""Largest width, in pixels, to which the whole picture is scaled before the part is cut out."""
MIN_CONFIDENCE = 0.8
"""Lines with a lower score are dropped."""
MAX_LINES = 40
"""Per picture; the lines with the highest scores are used."""
MIN_LETTERS = 2
"""Lines with fewer letters and digits are dropped."""
Corners = NDArray[np.float32]
"""Of a line of text: 4 x 2 pixels, clockwise from the top left."""


class OcrEngine:
    """The loaded OCR model. Not thread-safe."""

    def __init__(self, model: Model, pictures: PictureSource) -> None:
        self._pictures = pictures
        try:
            self._engine = rapidocr.RapidOCR(params=_OPTIONS)
            for name in ("rec", "det"):
                with flag_override(step := self._engine.cfg[name.title()], "allow_objects", True):
                    step.session = open_lean_session(model, f"{model.manifest.name}/{name}.onnx")
        except Exception as error:  # the library's errors share no narrower type
            raise ModelError(
                f"model {model.manifest.name}: RapidOCR cannot load it "
                f"({format_error(error)}); delete the model and run kilocam setup"
            ) from error

    def read(self, task: OcrTask) -> OcrOutcome:
        """Find the text in the task's picture.

        Raises:
            FootageError: The window's first picture cannot be decoded.
        """
        begun = time.process_time_ns()
        picture = picture_at(self._pictures, task.footage, task.window.start_us, task.what)
        lines = self.read_lines(picture, task.region)
        cost_us = (time.process_time_ns() - begun) // 1000
        return OcrOutcome(at_us=picture.at_us, lines=lines, cost_us=cost_us)

    def read_lines(self, picture: Picture, region: Box) -> tuple[TextLine, ...]:
        """Find lines of text in a part of a picture."""
        scale = _scale(picture, region)
        wide, high = round(picture.width * scale), round(picture.height * scale)
        rows, columns = box_slices(region, wide, high)
        part = picture.rgb(wide, high)[rows, columns, ::-1]  # RapidOCR expects BGR
        found = self._engine(part.copy(), use_det=True, use_rec=True)
        assert isinstance(found, RapidOCROutput)  # the type when detection and recognition are on
        if found.boxes is None or found.txts is None or found.scores is None:
            return ()
        lines = []
        for corners, text, score in zip(found.boxes, found.txts, found.scores, strict=True):
            left, top = corners.min(axis=0)
            right, bottom = corners.max(axis=0)
            box = (
                max(0.0, float((left + columns.start) / wide)),
                max(0.0, float((top + rows.start) / high)),
                min(1.0, float((right - left) / wide)),
                min(1.0, float((bottom - top) / high)),
            )
            clean = " ".join(text.split())
            if score >= MIN_CONFIDENCE and sum(map(str.isalnum, clean)) >= MIN_LETTERS:
                lines.append(TextLine(text=clean, score=float(score), box=box))
        return tuple(sorted(lines, key=lambda line: -line.score)[:MAX_LINES])

    def locate_lines(self, bgr: NDArray[np.uint8]) -> list[Corners]:
        """Find lines of text without recognising them."""
        found = self._engine(bgr, use_det=True, use_rec=False)
        boxes = found.boxes if isinstance(found, TextDetOutput) else None
        return [] if boxes is None else [np.array(each, np.float32) for each in boxes]

    def recognise_line(self, bgr: NDArray[np.uint8], corners: Corners) -> tuple[str, float]:
        """The text of one line, and its score."""
        found = self._engine(get_rotate_crop_image(bgr, corners), use_det=False, use_rec=True)
        if not isinstance(found, TextRecOutput) or not found.txts:
            return "", 0.0
        return found.txts[0], float(found.scores[0])


def _scale(picture: Picture, region: Box) -> float:
    pixels = picture.width * region[2] * picture.height * region[3]
    widest = MAX_WIDTH / picture.width
    return min(MAX_ZOOM, widest, math.sqrt(MAX_PIXELS / max(pixels, 1.0)))


_OPTIONS = {
    "Rec.rec_batch_num": 1,  # a batch pads all lines to the longest one
    "Det.limit_type": "max",  # the part is already scaled
    "Det.limit_side_len": MAX_WIDTH,
    "Global.use_cls": False,  # no check for text that is upside down
    "Global.log_level": "critical",
}
