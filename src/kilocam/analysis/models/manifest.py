"""Model files and their manifests; a model is loaded only if its files match the manifest.

`kilocam setup` and `kilocam models add` put `NAME.json` (the manifest) and the model's files into a
folder; nothing is downloaded unasked. Further models and versions are stored beside them as
`NAME@VERSION.json`. Settings name a model by its *reference*, `NAME` or `NAME@VERSION`.
"""

import hashlib
import json
import os
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.json_fields import parse_fields
from kilocam.events.kinds.faces import FACE_MODEL
from kilocam.events.kinds.model_states import (
    DESCRIPTION_MODEL,
    DETECTOR_FAMILIES,
    LANGUAGE_MODEL,
    LARGE_VISION_MODEL,
    LARGE_YOLOX_MODEL,
    VISION_MODEL,
)

DETECTOR_MODEL = "ssdlite-mobilenet-v2-int8"
FLOAT_DETECTOR_MODEL = "ssdlite-mobilenet-v2"
"""The default detector with 32-bit weights, from which the 8-bit one is made; not used itself."""
OCR_MODEL = "ppocr-v6-small"
SPEECH_MODEL = "whisper-base"
"""The speech model of new installations; `speech_models.py` chooses the one in use."""
SMALL_SPEECH_MODEL, TINY_SPEECH_MODEL = "whisper-small", "whisper-tiny"
SPEECH_MODELS = (SMALL_SPEECH_MODEL, SPEECH_MODEL, TINY_SPEECH_MODEL)
"""The best first."""
SOUND_MODEL = "yamnet"
"""Without it only speech is recognised in audio."""
FORMER_SPEECH_MODEL, FORMER_SOUND_MODEL = "whisper-tiny-en", "yamnet-sounds"
SUCCESSORS = {FORMER_SPEECH_MODEL: SPEECH_MODEL, FORMER_SOUND_MODEL: SOUND_MODEL}
"""Models that are never loaded. A machine that still has one replaces it when it starts."""
EMBEDDING_MODEL = "likeness-mobilenet-v2"
"""Makes embeddings of objects; part of the 32-bit detector."""
YOLOX_MODEL = "yolox-nano"
"""The default detector wherever it is installed."""
STRONG_MODEL = "detr-resnet-50"
"""Optional; a slow detector for motion in which the default detector finds no object."""
VISION_RUNTIME = "vision-language"
LANGUAGE_RUNTIME = "language"
SPEECH_RUNTIME = "faster-whisper"
YOLOX_RUNTIME = "yolox"
DETR_RUNTIME = "detr"
ONNX_RUNTIMES = {f"onnx-{each}": each for each in DETECTOR_FAMILIES if each != "yolox"}
"""The family of each runtime of `onnx_detector.py`. Plug-ins may have the plain names."""
BUILT_IN_RUNTIME = "ssdlite"
"""Runtime of detectors whose network has the outputs of `tfjs_to_onnx.py`."""
EMBEDDING_RUNTIME = "embedding"
"""Runtime of embedding models (`image_model.py`)."""
REQUIRED_MODELS = frozenset({DETECTOR_MODEL, FLOAT_DETECTOR_MODEL, OCR_MODEL, EMBEDDING_MODEL})
OPTIONAL_MODELS = frozenset({
    YOLOX_MODEL, STRONG_MODEL, DESCRIPTION_MODEL, VISION_MODEL, LANGUAGE_MODEL, SOUND_MODEL,
    LARGE_VISION_MODEL, FACE_MODEL, LARGE_YOLOX_MODEL, *SPEECH_MODELS,
})  # fmt: skip
"""Both together are the catalogue; all other models are the user's own."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingFormat:
    """Inputs and outputs of an embedding model."""

    dimensions: int
    layout: str = "nhwc"
    """Layout of the input: `nhwc` or `nchw`."""
    mean: tuple[float, ...] = ()
    std: tuple[float, ...] = ()
    """Of red, green and blue between 0 and 1. The input is float32, (rgb / 255 - mean) / std.
    Empty: the input is the bytes as they are."""
    text: str = ""
    """File of the text encoder, if the model embeds texts and pictures in one space ..."""
    tokenizer: str = ""
    """... and of its tokenizer (JSON of the tokenizers library)."""
    tokens: int = 77
    """Length of the text input; shorter texts are padded with `pad`."""
    pad: int = 0
    lower_case: bool = False
    """The text encoder was trained on texts in lower case, and its tokenizer keeps capitals."""
    surroundings: bool = False
    """The picture is a square around the object, with its surroundings, not the object's box."""
    logit_scale: float = 0.0
    logit_bias: float = 0.0
    """A text fits a picture with the probability sigmoid(cosine * scale + bias). Scale 0: the
    model gives no probability."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelManifest:
    """Name, files, source and licence of a model."""

    name: str
    version: str
    file: str
    sha256: str
    licence: str
    source: str
    input: tuple[int, ...] = ()
    """Shape of the one input, batch first; empty if it has no fixed shape."""
    classes: dict[int, str] = field(default_factory=dict)
    """Label of each score column that is used."""
    others: dict[str, str] = field(default_factory=dict)
    """Further files of the model, each with its SHA-256."""
    runtime: str = BUILT_IN_RUNTIME
    """Built-in runtime or plug-in that runs the model (`plugins.py`)."""
    vectors: EmbeddingFormat | None = None
    """Only for embedding models (`image_model.py`)."""

    @property
    def reference(self) -> str:
        """Name and version."""
        return f"{self.name}@{self.version}"

    def to_json(self) -> str:
        """The manifest as JSON."""
        return json.dumps(asdict(self), indent=2) + "\n"

    @classmethod
    def from_json(cls, text: str) -> ModelManifest:
        """Parse the JSON of `to_json`.

        Raises:
            ValueError: the text is not a manifest; one line that names the key and its correct
                form.
        """
        try:
            fields = json.loads(text)
        except json.JSONDecodeError as error:
            raise ValueError(f"it is not JSON: {error}") from None
        except RecursionError:
            raise ValueError("it is nested too deeply") from None
        return cls(**parse_fields(cls, fields, {"vectors": EmbeddingFormat}))


@dataclass(frozen=True, slots=True, kw_only=True)
class Model:
    """A manifest and its files, which were checked against each other."""

    manifest: ModelManifest
    directory: Path
    network: bytes

    def path(self, name: str) -> Path:
        """Path of one of its files, for libraries that read files themselves."""
        return self.directory / name


def cache_directory() -> Path:
    """`KILOCAM_CACHE` or `~/.cache/kilocam`: models and samples that can be downloaded again."""
    return Path(os.environ.get("KILOCAM_CACHE") or Path.home() / ".cache" / "kilocam")


def models_directory() -> Path:
    """The default folder of `kilocam setup` for models."""
    return cache_directory() / "models"


def load_manifest(reference: str, directory: Path) -> ModelManifest:
    """Load the manifest of a model without checking its files.

    Raises:
        ModelError: it is missing or belongs to another model; one line.
    """
    if not (file := directory / f"{reference}.json").exists():
        file = directory / f"{reference.partition('@')[0]}.json"
    try:
        manifest = _read_manifest(reference, file)
    except FileNotFoundError as error:
        raise ModelError(
            f"model {reference}: {file}: {error.strerror}; "
            f"{_missing_model_hint(reference, directory)}"
        ) from None
    if not _has_reference(manifest, reference):
        raise ModelError(
            f"model {reference}: {file} belongs to the model with name {manifest.name!r} "
            f"and version {manifest.version!r}; {_missing_model_hint(reference, directory)}"
        )
    return manifest


def find_manifest(reference: str, directory: Path) -> ModelManifest | None:
    """Like `load_manifest`, but None if it is missing or damaged. Its worker reports that."""
    if "@" not in reference and not is_installed(reference, directory):
        return None  # quicker than the error, which lists all models
    try:
        return load_manifest(reference, directory)
    except ModelError:
        return None


def find_reference(name: str, directory: Path) -> str:
    """The reference of a model; empty if it is missing or damaged."""
    manifest = find_manifest(name, directory)
    return manifest.reference if manifest else ""


def load_model(reference: str, directory: Path, *, checked_ns: int = 0) -> Model:
    """Load a model from `directory`; only its main network is kept in memory.

    Further files that have not changed since the time `checked_ns` are not hashed again.

    Raises:
        ModelError: a file is missing or does not match the manifest; one line.
    """
    manifest = load_manifest(reference, directory)
    file = directory / manifest.file
    network = _read(reference, file, Path.read_bytes)
    _check_hash(reference, file, hashlib.sha256(network).hexdigest(), manifest.sha256)
    for other, sha256 in manifest.others.items():
        file = directory / other
        if not checked_ns or _read(reference, file, Path.stat).st_mtime_ns >= checked_ns:
            _check_hash(reference, file, _read(reference, file, file_digest), sha256)
    return Model(manifest=manifest, directory=directory, network=network)


def is_installed(name: str, directory: Path) -> bool:
    """Whether a model is installed, intact or not; it costs one system call.

    The manifest is the last file that is added and the first that is removed.
    """
    return os.path.exists(directory / f"{name}.json")  # noqa: PTH110 - never raises


def vision_model_name(directory: Path) -> str:
    """The larger vision-language model if it is installed, or else the smaller one."""
    return LARGE_VISION_MODEL if is_installed(LARGE_VISION_MODEL, directory) else VISION_MODEL


def has_sound_model(directory: Path) -> bool:
    """Whether the model for sounds is installed, intact or not."""
    return is_installed(SOUND_MODEL, directory)


def list_manifests(directory: Path) -> Iterator[ModelManifest | ModelError]:
    """Read all manifests of a folder in order of file name; yields an error for a damaged one."""
    for file in sorted(directory.glob("*.json")):
        try:
            yield _read_manifest(file.stem, file)
        except FileNotFoundError:
            continue  # deleted meanwhile
        except ModelError as error:
            yield error


def repair_hint(reference: str, own_advice: str) -> str:
    """How to repair a model: download it, or for a user's own model the advice in `own`."""
    name = reference.partition("@")[0]
    if name in OPTIONAL_MODELS:
        return f"run kilocam models add {name} to fetch it"
    return "run kilocam setup to fetch it" if name in REQUIRED_MODELS else own_advice


def file_digest(file: Path) -> str:
    """The SHA-256 of a file of any size, in hexadecimal."""
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").hexdigest()


def _read[T](reference: str, file: Path, read: Callable[[Path], T]) -> T:
    try:
        return read(file)
    except (OSError, ValueError) as error:  # ValueError: the name has a null character
        reason = error.strerror if isinstance(error, OSError) else error
        advice = repair_hint(reference, "add the file or correct its name in the manifest")
        raise ModelError(f"model {reference}: {str(file)!r}: {reason}; {advice}") from None


def _check_hash(reference: str, file: Path, found: str, sha256: str) -> None:
    if found != sha256:
        advice = repair_hint(reference, f"if the file is right, write {found} into the manifest")
        raise ModelError(
            f"model {reference}: {file} is not the file its manifest names (SHA-256 differs); "
            f"{advice}"
        )


def _read_manifest(reference: str, file: Path) -> ModelManifest:
    """Read a manifest; raises `FileNotFoundError`, because only the caller knows what to advise."""
    try:
        return ModelManifest.from_json(file.read_text())
    except FileNotFoundError:
        raise
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise ModelError(
            f"model {reference}: manifest {file} cannot be read ({reason}); "
            f"{repair_hint(reference, 'correct it')}"
        ) from None


def _has_reference(manifest: ModelManifest, reference: str) -> bool:
    name, _, version = reference.partition("@")
    return manifest.name == name and version in ("", manifest.version)


def _missing_model_hint(reference: str, directory: Path) -> str:
    """Advice for a missing model: download it or use another one."""
    advice = repair_hint(reference, "add it")
    available = ", ".join(
        file.stem for file in sorted(directory.glob("*.json")) if _is_usable(file)
    )
    return f"{advice}, or use one of: {available}" if available else advice


def _is_usable(file: Path) -> bool:
    """Whether a manifest is valid, matches its file name, and its network exists."""
    try:
        manifest = _read_manifest(file.stem, file)
        return _has_reference(manifest, file.stem) and (file.parent / manifest.file).is_file()
    except OSError, ValueError, ModelError:
        return False
