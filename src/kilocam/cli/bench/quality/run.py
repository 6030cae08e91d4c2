"""Runs all accuracy measurements; add new ones in `measure_quality`."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import kilocam
from kilocam.analysis import DETECTOR_MODEL, FLOAT_DETECTOR_MODEL, OCR_MODEL, Model, load_model
from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.cli.bench.quality.activity_accuracy import activity_section
from kilocam.cli.bench.quality.detector_accuracy import (
    DetectedSpan,
    detect_labelled_pictures,
    detector_section,
    tracker_section,
)
from kilocam.cli.bench.quality.labelled_clips import clip_pictures
from kilocam.cli.bench.quality.labels import Labels, read_labels
from kilocam.cli.bench.quality.ocr_accuracy import ocr_section
from kilocam.cli.bench.quality.result_table import MeasureSection
from kilocam.cli.bench.quality.scenes import PLACES, scenes
from kilocam.cli.bench.quality.small_objects import place_in_large_picture
from kilocam.cli.bench.quality.speech_accuracy import speech_section
from kilocam.core.types.accelerators import Accelerator
from kilocam.media.codecs import H265Encoding, VideoEncoding

LABELS = Path(kilocam.__file__).parents[2] / "bench" / "labels"
"""Only exists in a checkout, not in an installed wheel."""
FILMS = ("campus", "bikes")


def measure_quality(
    labels: Path,
    cache: Path,
    models: Path,
    detector: str = DETECTOR_MODEL,
    accelerator: Accelerator = "cpu",
) -> list[MeasureSection]:
    """Measure the shipped models and the activity threshold; the first run takes minutes.

    Raises:
        ConfigError: labels or footage are missing.
        ModelError: the models have not been downloaded.
    """
    known = {name: read_labels(labels / f"{name}.json") for name in FILMS}
    detection = detection_sections(list(known.values()), cache, models, detector, accelerator)
    activity = [
        activity_section(
            (one for place in PLACES for one in scenes(place, known[place.labels], cache, codec)),
            name,
        )
        for name, codec in (
            ("activity threshold, H.264", VideoEncoding),
            ("activity threshold, H.265", H265Encoding),
        )
    ]
    ocr = ocr_section(load_model(OCR_MODEL, models), cache)
    speech = speech_section(SpeechModelChoice(models).load(), cache / "footage")
    large = large_sections(load_model(detector, models), known["campus"], cache, accelerator)
    return [*detection, *large, *activity, ocr, speech]


def detection_sections(
    labels: Sequence[Labels],
    cache: Path,
    models: Path,
    reference: str = DETECTOR_MODEL,
    accelerator: Accelerator = "cpu",
) -> list[MeasureSection]:
    """Measure the detector, the tracker, and the 32-bit model from which the default was made."""

    def seen_by(model: Model) -> list[DetectedSpan]:
        detector = make_detector(model, accelerator)
        return [
            one
            for each in labels
            for one in detect_labelled_pictures(each, clip_pictures(each.film, cache), detector)
        ]

    shipped, whole = load_model(reference, models), load_model(FLOAT_DETECTOR_MODEL, models)
    watched = seen_by(shipped)
    original = replace(detector_section(whole, seen_by(whole)), name="detector with 32 bits")
    return [detector_section(shipped, watched), tracker_section(watched), original]


def large_sections(
    model: Model, labels: Labels, cache: Path, accelerator: Accelerator = "cpu"
) -> list[MeasureSection]:
    """Measure detector and tracker on a large picture, with and without tiles."""
    detector = make_detector(model, accelerator)
    sections: list[MeasureSection] = []
    for name, enlarge in (("as a whole", False), ("with tiles", True)):
        watched = detect_labelled_pictures(
            *place_in_large_picture(labels, cache), detector, enlarge=enlarge
        )
        sections += [
            replace(detector_section(model, watched), name=f"detector, large picture {name}"),
            replace(tracker_section(watched), name=f"tracker, large picture {name}"),
        ]
    return sections
