"""Number plates: the share that is read right, and the share of distant ones that a search finds.

The detector finds the vehicle, and the plate is read from its box. For the distant scene, a photo
is reduced until its plate is 80 pixels wide, and put into a grey picture of 1920x1080. Each scene
has one picture, so the vote has one reading.
"""

import time
from pathlib import Path

import numpy as np
from PIL import Image

from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, detect_motion
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.enrichments.ocr.engine import OcrEngine
from kilocam.analysis.enrichments.ocr.plate_lines import remove_plates
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions, region_around
from kilocam.analysis.enrichments.plates.reader import PlateReader
from kilocam.analysis.enrichments.plates.types import is_large_enough
from kilocam.analysis.enrichments.plates.vote import PlateVote
from kilocam.analysis.models.manifest import OCR_MODEL, load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.pictures import Picture
from kilocam.cli.bench.quality.detector_accuracy import detect_with_tiles
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet, SetPicture, store_image
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.core.types.plates import PLATE_LABELS, match_plate
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.phrases import extract_phrases

_FAR_SIZE, _FAR_PLATE_AT, _FAR_PLATE_WIDTH = (1920, 1080), (920, 630), 80
_GREY = (110, 110, 110)


def score_plates(pictures: PictureSet, models: Path) -> Figures:
    """Shares of the labelled plates, and `ms` for the plate of one vehicle in one picture.

    `exact` and `near` are of the photos. `far_found` is the sum of `far_exact`, `far_near` and
    `far_text`: plates of no detected vehicle, which a search finds as OCR text.
    """
    reference, detector = make_default_detector(models)
    scenes = _SceneReader(detector, OcrEngine(load_model(OCR_MODEL, models), PictureReader()))
    close = [scenes.match(each, each.decode()) for each in pictures.pictures]
    far = [scenes.match(each, _far_scene(each)) for each in pictures.pictures]
    return {
        "exact": close.count("exact") / len(close),
        "near": close.count("near") / len(close),
        "far_found": 1 - far.count("") / len(far),
        **{f"far_{how}": far.count(how) / len(far) for how in ("exact", "near", "text")},
        "ms": round(1000 * scenes.cost_s / max(1, scenes.vehicle_count), 1),
        "detector": reference,
    }


class _SceneReader:
    """Analyses pictures as those of a camera whose scene was grey before."""

    def __init__(self, detector: Detector, engine: OcrEngine) -> None:
        self._detector = detector
        self._engine = engine
        self._reader = PlateReader(engine, PictureReader())
        self.cost_s = 0.0
        self.vehicle_count = 0

    def match(self, labelled: SetPicture, picture: Picture) -> str:
        """How a search finds the labelled plate: `exact`, `near`, `text`, or not at all."""
        wanted, grey = labelled.objects[0]["text"], picture.grey(WIDTH, HEIGHT)
        _, background = detect_motion(None, np.full_like(grey, _GREY[0]), 0)
        motion, _ = detect_motion(background, grey, 0)
        vehicles = [
            TimedBox(at_us=0, box=each.box, score=each.score)
            for each in detect_with_tiles(self._detector, picture, motion.changed_cells)[0]
            if each.label in PLATE_LABELS and each.score >= THRESHOLD
        ]
        matches = {match_plate(wanted, self._read(picture, each)) for each in vehicles}
        if found := next((each for each in ("exact", "near") if each in matches), ""):
            return found
        region = region_around(motion.box or WHOLE_PICTURE, OcrOptions())
        lines = remove_plates(self._engine.read_lines(picture, region), [e.box for e in vehicles])
        _, (phrase,) = extract_phrases(f'"{wanted.lower()}"')
        return "text" if any(phrase.is_in(line.text) for line in lines) else ""

    def _read(self, picture: Picture, box: TimedBox) -> str:
        vote, begun_s = PlateVote(), time.process_time()
        vote.add(box, self._reader.read_plate(picture, box.box))
        if is_large_enough(box.box, (picture.width, picture.height)):
            self.cost_s += time.process_time() - begun_s
            self.vehicle_count += 1
        return vote.plate


def _far_scene(labelled: SetPicture) -> Picture:
    x, y, width, _ = labelled.objects[0]["box"]
    scale, whole = _FAR_PLATE_WIDTH / width, labelled.decode()
    size = round(whole.width * scale), round(whole.height * scale)
    photo = Image.fromarray(whole.rgb(whole.width, whole.height))
    scene = Image.new("RGB", _FAR_SIZE, _GREY)
    corner = round(_FAR_PLATE_AT[0] - x * scale), round(_FAR_PLATE_AT[1] - y * scale)
    scene.paste(photo.resize(size, Image.Resampling.LANCZOS), corner)
    return store_image(scene, "JPEG", quality=70)
