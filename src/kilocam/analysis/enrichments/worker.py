"""The worker process of an enrichment; `analysis/workers/worker.py` serves its tasks."""

import sys
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from kilocam.analysis.models.manifest import (
    EMBEDDING_MODEL,
    OCR_MODEL,
    SOUND_MODEL,
    load_model,
    vision_model_name,
)
from kilocam.analysis.workers.worker import NICENESS, prepare_process, serve_tasks
from kilocam.core.machine.heap import returning_memory
from kilocam.core.machine.resources import die_first_without_memory
from kilocam.events.kinds.faces import FACE_MODEL

_KEEP_BUFFERS_S = 1.0
AWAITED_NICENESS = 2
"""After recording (0), but before the analyst (5) and its detectors (10), which can catch up."""
_AWAITED = frozenset({"embed_text", "embed_picture", "embed_asked", "enrol", "vision", "language"})
"""The kinds for which somebody waits. The API starts them: only root may lower a niceness."""


def enrichment_command(models: Path, kind: str, *names: str) -> tuple[str, ...]:
    """Command that starts a worker of one kind with models from a folder."""
    return (sys.executable, "-m", "kilocam.analysis.enrichments.worker", kind, str(models), *names)


def _load_ocr(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.ocr.engine import OcrEngine
    from kilocam.analysis.enrichments.plates.reader import PlateReader
    from kilocam.analysis.models.onnx_session import flush_denormals
    from kilocam.analysis.picture_reader import PictureReader

    flush_denormals()  # a tenth of the text detector's weights are denormal
    pictures = PictureReader()
    return PlateReader(OcrEngine(load_model(OCR_MODEL, models), pictures), pictures).do


def _load_audio(models: Path, model: str = "") -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.audio.speech_recognition import Transcriber
    from kilocam.analysis.models.speech_models import SpeechModelChoice

    return Transcriber(SpeechModelChoice(models, model)).process


def _load_sounds(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.audio.sound_recognition import SoundRecogniser

    return SoundRecogniser(load_model(SOUND_MODEL, models)).process


def _load_loudness(_models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.audio.loud_parts import find_loud_part

    return find_loud_part


def _load_second_detector(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.second_detector.engine import SecondDetectorEngine

    return SecondDetectorEngine.load(models).look


def _load_grey(_models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.lasting_changes.stored_pictures import reduce_key_frame
    from kilocam.analysis.picture_reader import PictureReader

    return partial(reduce_key_frame, PictureReader())


def _load_embed(models: Path, model: str = EMBEDDING_MODEL) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
    from kilocam.analysis.enrichments.states.engine import BoxViewer, BoxViewTask
    from kilocam.analysis.picture_reader import PictureReader

    pictures = PictureReader()
    embedder = ObjectEmbedder(load_model(model, models), pictures)
    boxes = BoxViewer(embedder, pictures)
    return lambda task: boxes.view(task) if isinstance(task, BoxViewTask) else embedder.embed(task)


def _load_embed_picture(models: Path, model: str) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.embeddings.image_model import UploadedImageEmbedder

    return UploadedImageEmbedder(load_model(model, models)).embed


def _load_embed_text(models: Path, model: str) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder

    return TextEmbedder(load_model(model, models)).embed


def _load_vision(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.vision_language.engine import VisionEngine

    return VisionEngine(load_model(vision_model_name(models), models)).do


def _load_language(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.language.engine import LanguageEngine

    die_first_without_memory()
    return LanguageEngine.load(models).complete


def _load_faces(models: Path) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.faces.engine import FaceEngine
    from kilocam.analysis.picture_reader import PictureReader

    return FaceEngine(load_model(FACE_MODEL, models), PictureReader()).do


def _load_tag(models: Path, plugin: str) -> Callable[[Any], object]:
    from kilocam.analysis.enrichments.tags.engine import TagEngine
    from kilocam.analysis.picture_reader import PictureReader

    return TagEngine(plugin, models, PictureReader()).do


_TASK_LOADERS: Mapping[str, Callable[..., Callable[[Any], object]]] = {
    "read": _load_ocr,
    "listen": _load_audio,
    "sounds": _load_sounds,
    "stored_sounds": _load_sounds,
    "loudness": _load_loudness,
    "grey": _load_grey,
    "strong_look": _load_second_detector,
    "embed": _load_embed,
    "embed_asked": _load_embed,
    "embed_picture": _load_embed_picture,
    "embed_text": _load_embed_text,
    "vision": _load_vision,
    "describe": _load_vision,
    "language": _load_language,
    "faces": _load_faces,
    "enrol": _load_faces,
    "tag": _load_tag,
}
"""Each function imports only what it needs. Its arguments are the models folder and the references
of the models."""


def main() -> None:
    """`python -m kilocam.analysis.enrichments.worker KIND MODELS_DIRECTORY [MODEL...]`."""
    _, kind, directory, *names = sys.argv
    is_urgent = kind in _AWAITED or kind == "sounds"  # an alarm must not wait for speech
    pipes = prepare_process(kind, niceness=AWAITED_NICENESS if is_urgent else NICENESS)
    load = _TASK_LOADERS[kind]
    serve_tasks(lambda: returning_memory(load(Path(directory), *names), _KEEP_BUFFERS_S), *pipes)


if __name__ == "__main__":
    main()
