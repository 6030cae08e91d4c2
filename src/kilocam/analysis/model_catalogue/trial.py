"""Tries a new model on a known picture or recording, through the code that will use it.

The picture shows one man with a camera on a tripod (see `NOTICE`). Each function raises
`ModelError` if the model does not run, or sees something else. A process tries one model, so each
function imports its own engine.
"""

from importlib import resources
from typing import TYPE_CHECKING, cast

import numpy as np
from PIL import Image, ImageDraw

from kilocam.analysis.detection.detector import THRESHOLD, Pixels
from kilocam.analysis.detection.plugins import (
    Detector,
    ScalingDetector,
    has_fixed_size,
    make_detector,
)
from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import Model
from kilocam.core.types.geometry import iou

if TYPE_CHECKING:
    from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment

_SIDE = 416
_MAN = (0.0, 0.12, 0.64, 0.87)
_FACE_PIXELS = (159, 90, 50, 70)
_PATTERN_VECTOR = (-0.025, 0.088, 0.055, -0.013, -0.093, -0.020)
_MIN_OVERLAP = 0.7
"""A box around the whole picture has 0.56."""
_RIGHT_TEXT = "a man with a camera on a tripod"
_WRONG_TEXTS = ("a red delivery van", "a woman with a stroller", "a cat")
_MIN_LEAD = 0.05
"""By which the cosine of the right text exceeds those of the wrong ones."""


def try_detector(model: Model) -> None:
    """The detector finds the man. One without the class `person` only has to run."""
    detector = make_detector(model)
    if "person" in model.manifest.classes.values():
        _expect_man(detector)


def try_strong_detector(model: Model) -> None:
    """DETR finds the man."""
    from kilocam.analysis.enrichments.second_detector.detr import DetrDetector

    _expect_man(DetrDetector(model))


def try_embedding_model(model: Model) -> None:
    """The picture is nearer to its mirror image than to itself upside down."""
    from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
    from kilocam.analysis.picture_reader import PictureReader

    embedder = ObjectEmbedder(model, PictureReader())
    pixels = known_picture(embedder.width, embedder.height)
    picture, mirrored, inverted = (
        embedder.vector(each.copy()) for each in (pixels, pixels[:, ::-1], pixels[::-1])
    )
    if not picture @ mirrored > picture @ inverted + _MIN_LEAD:
        raise ModelError("it does not tell similar pictures from others")


def try_ocr_model(model: Model) -> None:
    """The model finds a sign, and reads it."""
    from kilocam.analysis.enrichments.ocr.engine import OcrEngine
    from kilocam.analysis.picture_reader import PictureReader

    sign = Image.new("RGB", (320, 96), "white")
    ImageDraw.Draw(sign).text((40, 20), "GATE 42", "black", font_size=48)
    engine, pixels = OcrEngine(model, PictureReader()), np.array(sign)
    texts = (engine.recognise_line(pixels, each)[0] for each in engine.locate_lines(pixels))
    if not any("GATE" in text for text in texts):
        raise ModelError("it does not read a known sign")


def try_sound_model(model: Model) -> None:
    """The model recognises a siren: a tone with two overtones that rises and falls."""
    from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE
    from kilocam.analysis.enrichments.audio.sound_classifier import (
        CONTEXT_SAMPLES,
        HOP_SAMPLES,
        SoundClassifier,
    )

    seconds = np.arange(9 * SAMPLE_RATE) / SAMPLE_RATE
    phase = 2 * np.pi * np.cumsum(1050 + 450 * np.sin(np.pi * seconds / 2)) / SAMPLE_RATE
    wail = 0.4 * np.sin(phase) + 0.2 * np.sin(2 * phase) + 0.12 * np.sin(3 * phase)
    ends = range(CONTEXT_SAMPLES, len(wail), HOP_SAMPLES)
    found = SoundClassifier(model).classify(wail.astype(np.float32), ends)
    if all("siren" not in each for each in found):
        raise ModelError("it does not recognise a known sound")


def try_face_model(model: Model) -> None:
    """YuNet finds the man's face, and the vector of a pattern begins as that of dlib does."""
    from kilocam.analysis.enrichments.faces.engine import FaceEngine
    from kilocam.analysis.enrichments.faces.types import CHIP_SIDE
    from kilocam.analysis.picture_reader import PictureReader

    engine = FaceEngine(model, PictureReader())
    faces = engine.detector.find(known_picture(_SIDE, _SIDE), _SIDE)
    if not any(iou(each.box, _FACE_PIXELS) >= _MIN_OVERLAP for each in faces):
        raise ModelError("it does not find the face in a known picture")
    y, x = np.mgrid[:CHIP_SIDE, :CHIP_SIDE]
    vector = engine.recogniser.embed(np.dstack([x, y, x * y % 256]).astype(np.uint8))
    if not np.allclose(vector[: len(_PATTERN_VECTOR)], _PATTERN_VECTOR, atol=0.002):
        raise ModelError("it gives a known picture another vector")


def try_joint_model(model: Model) -> None:
    """The picture is clearly nearer to its description than to other texts."""
    from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
    from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
    from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
    from kilocam.analysis.picture_reader import PictureReader

    pictures = ObjectEmbedder(model, PictureReader())
    picture = pictures.vector(known_picture(pictures.width, pictures.height))
    del pictures  # no worker holds both networks either
    texts = TextEmbedder(model)
    right, *wrong = (
        float(picture @ texts.embed(TextEmbeddingTask(text=text)).vector)
        for text in (_RIGHT_TEXT, *_WRONG_TEXTS)
    )
    if not all(right >= each + _MIN_LEAD for each in wrong):
        raise ModelError("it does not match a known picture with its description")


def try_vision_model(model: Model) -> None:
    """The model sees the camera, and no zebra."""
    from kilocam.analysis.enrichments.vision_language.engine import VisionEngine
    from kilocam.analysis.enrichments.vision_language.types import VisionTask
    from kilocam.media.codecs import encode_jpeg

    engine, jpeg = VisionEngine(model), encode_jpeg(known_picture(_SIDE, _SIDE))
    camera, zebra = (
        engine.answer(VisionTask(jpeg=jpeg, question=f"Is there a {each}? Answer yes or no."))
        for each in ("camera", "zebra")
    )
    if not camera > 0.5 > zebra:
        raise ModelError("it does not tell what a known picture shows")


def try_language_model(model: Model) -> None:
    """The model rewords a question. It also stores what it makes of the prompt."""
    from kilocam.analysis.enrichments.language.engine import LanguageEngine
    from kilocam.analysis.enrichments.language.types import LanguageTask
    from kilocam.core.llm.rewording import KNOWN_QUESTION, REWORDING

    task = LanguageTask(prompt=REWORDING, text=KNOWN_QUESTION)
    if "how many cars" not in LanguageEngine(model).complete(task).lower():
        raise ModelError("it does not understand a known question")


def try_speech_model(model: Model) -> None:
    """The model understands a sentence."""
    from kilocam.analysis.enrichments.audio.whisper_model import WhisperRecogniser

    transcript = WhisperRecogniser(model).transcribe(known_speech(), "en")
    if transcript is None or "young man" not in transcript.text.lower():
        raise ModelError("it does not understand a known recording")


def known_speech() -> AudioSegment:
    """A real voice that says "He was not an ill-disposed young man"."""
    from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
    from kilocam.media.codecs import decode_audio_file

    with resources.as_file(resources.files(__package__) / "known_speech.opus") as file:
        return AudioSegment(0, decode_audio_file(file))


def known_picture(width: int, height: int) -> Pixels:
    """The picture in this size, RGB."""
    with (resources.files(__package__) / "known_picture.jpg").open("rb") as file:
        picture = Image.open(file).convert("RGB")
    return np.array(picture.resize((width, height), Image.Resampling.BILINEAR))


def _expect_man(detector: Detector) -> None:
    if has_fixed_size(detector):
        size = detector.width, detector.height
    else:
        size = cast("ScalingDetector", detector).input_size(_SIDE, _SIDE)
    found = detector.detect(known_picture(*size), 1.0, 0)
    people = [each for each in found if each.label == "person" and each.score >= THRESHOLD]
    if not any(iou(each.box, _MAN) >= _MIN_OVERLAP for each in people):
        raise ModelError("it does not find the person in a known picture")
