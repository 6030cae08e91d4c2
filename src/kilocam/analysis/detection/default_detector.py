"""The default detector: YOLOX where it is installed and works, and SSDLite everywhere else."""

from contextlib import suppress
from pathlib import Path

from kilocam.analysis.detection.plugins import Detector, make_detector
from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.install_state import install_problem
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    YOLOX_MODEL,
    is_installed,
    load_manifest,
    load_model,
    repair_hint,
)


def missing_reason(directory: Path) -> str:
    """Why the default detector is not installed, and how to get it; empty if it is."""
    if is_installed(YOLOX_MODEL, directory):
        return ""
    problem = install_problem(YOLOX_MODEL, directory)
    return problem or f"it is not installed; {repair_hint(YOLOX_MODEL, '')}"


def model_files_state(directory: Path) -> object:
    """A value that changes when the default detector is added, removed, changed or fails."""
    states: list[object] = [missing_reason(directory)]
    with suppress(OSError, ValueError, ModelError):
        states.append(_file_state(directory / f"{YOLOX_MODEL}.json"))
        states.append(_file_state(directory / load_manifest(YOLOX_MODEL, directory).file))
    return states


def _file_state(file: Path) -> tuple[int, int, int]:
    found = file.stat()
    return found.st_ino, found.st_size, found.st_mtime_ns


def configured_detector(setting: str, directory: Path) -> str:
    """The model that `analysis.detector` selects, as far as the installed files tell."""
    is_missing = setting == YOLOX_MODEL and not is_installed(YOLOX_MODEL, directory)
    return DETECTOR_MODEL if is_missing else setting


def fallback_notice(reason: object) -> str:
    """The message for users that SSDLite runs in place of the default detector, and why."""
    return f"{DETECTOR_MODEL} detects objects in place of {YOLOX_MODEL}: {reason}"


def make_default_detector(directory: Path) -> tuple[str, Detector]:
    """The name of the detector that an analyst uses by default, and the detector.

    Raises:
        ModelError: neither model works.
    """
    try:
        return YOLOX_MODEL, make_detector(load_model(YOLOX_MODEL, directory))
    except ModelError:
        return DETECTOR_MODEL, make_detector(load_model(DETECTOR_MODEL, directory))
