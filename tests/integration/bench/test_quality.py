"""`kilocam bench analyse --quality` with the repository's labels and a drawn film."""

import json
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from functools import cache

import pytest
from testlib.audit_accuracy import schedule_scene

from kilocam.analysis import DETECTOR_MODEL, cache_directory, load_model, models_directory
from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.models.manifest import OCR_MODEL
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.cli.bench.quality.activity_accuracy import activity_section
from kilocam.cli.bench.quality.labels import read_labels
from kilocam.cli.bench.quality.ocr_accuracy import SIGNS, ocr_section
from kilocam.cli.bench.quality.result_table import as_json, table
from kilocam.cli.bench.quality.run import FILMS, LABELS, detection_sections, large_sections
from kilocam.cli.bench.quality.scenes import LabelledScene, WindowTruth
from kilocam.cli.bench.quality.speech_accuracy import SENTENCES, speech_section
from kilocam.media.codecs import (
    H265Encoding,
    PatternSpec,
    PictureArray,
    StillSpec,
    VideoEncoding,
    draw_pattern,
    draw_still,
    encode_media,
)

FPS, SIZE = 10, (320, 240)
QUIET, MOVING = 20, 4


@pytest.mark.needs("campus-film")
def test_detector_and_tracker_reach_their_accuracy() -> None:
    known = [read_labels(LABELS / f"{name}.json") for name in FILMS]
    some = detection_sections(known, cache_directory(), models_directory())
    sections = {each.name: each for each in some}
    values = {figure.name: figure.value for figure in sections["detector"].figures}
    assert values["vtest.avi, judging, person: recall"] > 0.7
    assert values["vtest.avi, judging, person: precision"] > 0.8
    kept = {figure.name: figure for figure in sections["tracker"].figures}
    ours = kept["vtest.avi, judging, 2 pictures a second: IDF1"]
    assert ours.reference is not None
    assert ours.value > ours.reference
    assert json.loads(json.dumps(as_json(some))).keys() == sections.keys()
    for section in some:
        assert all(figure.name in table([section]) for figure in section.figures)


@pytest.mark.needs("campus-film")
def test_tiles_find_more_small_people() -> None:
    known = read_labels(LABELS / "campus.json")
    first = replace(known.spans[0], pictures=known.spans[0].pictures[:7])
    model = load_model(DETECTOR_MODEL, models_directory())
    some = large_sections(model, replace(known, spans=(first,)), cache_directory())
    found = {each.name: {one.name: one for one in each.figures} for each in some}
    name = "vtest.avi in a corner of 1920x1080, tuning, person: recall"
    whole, tiled = (found[f"detector, large picture {how}"] for how in ("as a whole", "with tiles"))
    assert whole[name].of == tiled[name].of == 27
    assert whole[name].value + 0.2 < tiled[name].value


@pytest.mark.needs("campus-film")
def test_speech_recognition_reaches_its_accuracy() -> None:
    model = SpeechModelChoice(models_directory()).load()
    section = speech_section(model, cache_directory() / "footage", SENTENCES[1:2])
    values = {figure.name: figure.value for figure in section.figures}
    assert values["a real voice: word error"] < 0.3
    assert values["synthetic voices, clean: word error"] < 0.5
    assert values["no speech, noise: invented words"] == 0


@pytest.mark.needs("campus-film")
def test_ocr_reaches_its_accuracy() -> None:
    model = load_model(OCR_MODEL, models_directory())
    section = ocr_section(model, cache_directory(), SIGNS[:1])
    values = {figure.name: figure.value for figure in section.figures}
    assert values["letters of 12 pixels, plain: character error"] < 0.1
    assert len(values) == 9


def drawn_pictures() -> Iterator[PictureArray]:
    width, height = SIZE
    still = StillSpec(width=width, height=height, fps=FPS, seconds=2 * QUIET, sigma=1)
    yield from draw_still(still)
    yield from draw_pattern(PatternSpec(width=width, height=height, fps=FPS, seconds=2 * MOVING))
    yield next(draw_still(still))  # its key frame closes the last window


@cache
def drawn_scene(codec: type[VideoEncoding]) -> LabelledScene:
    width, height = SIZE
    encoding = codec(width=width, height=height, fps=Fraction(FPS), key_interval_s=2)
    video = encode_media("made up", drawn_pictures(), encoding=encoding).video
    assert video is not None
    shown = [WindowTruth(part="", moving=False)] * QUIET + [
        WindowTruth(part="all", moving=True)
    ] * MOVING
    return LabelledScene(
        place="made up", sensor="none", video=video, shown=tuple(shown), quiet_first=QUIET
    )


@pytest.fixture(scope="module")
def scene() -> LabelledScene:
    return drawn_scene(VideoEncoding)


@pytest.mark.parametrize("codec", [VideoEncoding, H265Encoding])
def test_activity_threshold_separates_moving_and_quiet_windows(codec: type[VideoEncoding]) -> None:
    quiet, moving = activity_section([drawn_scene(codec)]).figures
    assert (quiet.of, moving.of) == (QUIET // 2, MOVING)
    assert quiet.value < 0.5
    assert moving.value == 0  # passed over


def test_scheduler_skips_only_quiet_windows(scene: LabelledScene) -> None:
    looked = schedule_scene(scene, SsdliteDetector(load_model(DETECTOR_MODEL, models_directory())))
    assert (looked.windows, looked.moving, looked.missed) == (QUIET // 2 + MOVING, MOVING, 0)
    assert looked.skipped
    assert not any(each.moving or each.seen for each in looked.skipped)
