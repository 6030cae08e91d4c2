"""The state of the catalogue's models on a machine, as the command line and the API show it."""

from dataclasses import dataclass
from typing import Literal, get_args

DESCRIPTION_MODEL = "siglip2-base"
"""Optional; embeds pictures and texts in one space, for search by description."""
VISION_MODEL = "smolvlm-256m"
"""Optional; answers yes/no questions about pictures."""
LARGE_VISION_MODEL = "smolvlm2-500m"
"""Optional; once it is installed, it takes the place of `VISION_MODEL`."""
LANGUAGE_MODEL = "smollm2-1.7b"
"""Optional; rewords questions that the grammar does not understand."""
LARGE_YOLOX_MODEL = "yolox-s"
"""Optional; a detector that the settings can name."""
INTERRUPTED = "it was interrupted"
"""Part of the error text of a model's installation whose process was killed."""

InstallState = Literal["available", "installing", "installed", "failed"]
DetectorFamily = Literal["yolox", "yolo", "detr", "rt-detr", "d-fine", "rf-detr"]
DETECTOR_FAMILIES: tuple[str, ...] = get_args(DetectorFamily)
MAX_DETECTOR_BYTES = 500_000_000
"""Size limit for a detector file that a user uploads. The largest YOLOX has 400 MB."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CatalogueStatus:
    """A model of the catalogue on one machine."""

    name: str
    purpose: str
    licence: str
    source: str
    version: str
    download_bytes: int
    installed_bytes: int
    state: InstallState
    step: str = ""
    """The current step of the installation; `done_bytes` of `download_bytes` have arrived."""
    done_bytes: int = 0
    problem: str = ""
    """Why the last attempt failed; it stays during the next one."""
    is_own: bool = False
    """Whether it is a detector from the user's own file."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnDetector:
    """What a user says about an ONNX file; Kilocam works out the empty values."""

    file_name: str
    name: str = ""
    family: str = ""
    classes: str = ""
    """The names of the detector's classes, separated by commas, in the order of its outputs."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineModels:
    """All models of the catalogue on one machine."""

    machine: str
    is_writable: bool
    """False if its folder of models is read-only, as in a container."""
    models: tuple[CatalogueStatus, ...]
