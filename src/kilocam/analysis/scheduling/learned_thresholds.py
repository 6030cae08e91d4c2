"""Stores the activity baselines of cameras for the next analyst process.

Without them a new process would take the first windows of a busy camera for its quiet state.
"""

import json
import logging
import math
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.core import CameraKey, subpartitions_of
from kilocam.core.files import write_atomic
from kilocam.recording.types.sub_streams import camera_of

_log = logging.getLogger(__name__)
MAX_CAMERAS = 20_000
"""The most cameras in the file; cameras without recent windows are left out first."""
_FORMAT_ERRORS = (OSError, ValueError, TypeError, AttributeError, OverflowError, RecursionError)


def load_thresholds(file: Path) -> dict[CameraKey, ActivityBaseline]:
    """Load the file of `save_thresholds`; if it is damaged, thresholds are learned again."""
    try:
        content = json.loads(file.read_text())
        return {CameraKey(*name.split("/")): _baseline(*known) for name, known in content.items()}
    except FileNotFoundError:
        return {}
    except _FORMAT_ERRORS as error:
        _log.warning("%s cannot be read, activity is learned again: %s", file.name, error)
        return {}


def _baseline(active: object, *gates: object) -> ActivityBaseline:
    if not isinstance(active, bool):
        raise TypeError("unknown format")
    levels, onsets = map(_levels, gates)
    return ActivityBaseline(active=active, levels=levels, onsets=onsets)


def _levels(levels: object) -> tuple[float, ...]:
    if not isinstance(levels, list):
        raise TypeError("unknown format")
    known = tuple(float(level) for level in levels)
    if not all(map(math.isfinite, known)):
        raise ValueError("a number is infinite or NaN")
    return known


def save_thresholds(file: Path, learnt: Mapping[CameraKey, ActivityBaseline]) -> None:
    """Save the baselines of all cameras; errors such as a full disk are ignored."""
    content = {
        str(key): [known.active, _rounded(known.levels), _rounded(known.onsets)]
        for key, known in list(learnt.items())[-MAX_CAMERAS:]
    }
    with suppress(OSError):
        write_atomic(file, json.dumps(content))


def _rounded(levels: tuple[float, ...]) -> list[float]:
    return [round(level, 3) for level in levels]


def load_machine_thresholds(files: Iterable[Path]) -> dict[CameraKey, ActivityBaseline]:
    """Load the baselines of all analysts of this machine, because cameras move between them.

    If several files have a camera, the newest file wins.
    """
    saved: list[tuple[int, Path]] = []
    for file in files:
        with suppress(OSError):
            saved.append((file.stat().st_mtime_ns, file))
    return {key: each for _, file in sorted(saved) for key, each in load_thresholds(file).items()}


def own_thresholds(
    learnt: Mapping[CameraKey, ActivityBaseline], partitions: Collection[int]
) -> dict[CameraKey, ActivityBaseline]:
    """The baselines of the cameras in some partitions or subpartitions, with their sub streams."""

    def is_own(camera: CameraKey) -> bool:
        possible = camera.partition, *subpartitions_of(camera.partition)
        return any(each in partitions and camera.is_in(each) for each in possible)

    return {key: each for key, each in learnt.items() if is_own(camera_of(key))}
