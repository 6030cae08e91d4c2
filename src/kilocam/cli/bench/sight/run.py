"""Scores each set of a folder with the scorer of its task."""

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from kilocam.cli.bench.sight.detection import score_detection
from kilocam.cli.bench.sight.embeddings import score_descriptions, score_same_person
from kilocam.cli.bench.sight.faces import score_faces
from kilocam.cli.bench.sight.parcels import is_parcel_set, score_parcels
from kilocam.cli.bench.sight.picture_sets import (
    LABEL_FILE,
    Figures,
    PictureSet,
    find_sets,
    read_set,
)
from kilocam.cli.bench.sight.plates import score_plates
from kilocam.cli.bench.sight.sounds import score_sounds
from kilocam.cli.bench.sight.states import score_states
from kilocam.core import ConfigError, KilocamError

Scorer = Callable[[PictureSet, Path], Figures]
"""Scores a set with the models of a folder. It raises a `KilocamError` if it cannot."""
SCORERS: Mapping[str, Scorer] = {
    "detect": score_detection,
    "match": score_same_person,
    "describe": score_descriptions,
    "read": score_plates,
    "name": score_faces,
    "hear": score_sounds,
    "state": score_states,
}
"""By the `task` of a label file."""


def measure_sight(folder: Path, models: Path) -> Iterator[tuple[str, Figures]]:
    """Yield the name and the figures of each set. A set that cannot be scored has a `problem`.

    Raises:
        ConfigError: the folder has no set.
    """
    for each in find_sets(folder):
        try:
            figures = _score(read_set(each), models)
        except KilocamError as error:
            figures = {"problem": str(error)}
        yield each.resolve().name, figures


def format_figures(name: str, figures: Figures) -> str:
    """One line for a set."""
    parts = (
        f"{key}: {value}" if isinstance(value, str) else f"{key} {value:g}"
        for key, value in figures.items()
    )
    return f"{name:12} {', '.join(parts)}"


def _score(pictures: PictureSet, models: Path) -> Figures:
    if pictures.task not in SCORERS:
        raise ConfigError(f"its task {pictures.task!r} is not one of {', '.join(SCORERS)}")
    try:
        has_parcels = pictures.task == "detect" and is_parcel_set(pictures)
        figures = (score_parcels if has_parcels else SCORERS[pictures.task])(pictures, models)
    except (KeyError, TypeError, ValueError, ZeroDivisionError) as error:
        raise ConfigError(
            f"its {LABEL_FILE} does not fit the task {pictures.task!r} ({error!r}); correct it"
        ) from error
    return {key: v if isinstance(v, str) else round(v, 3) for key, v in figures.items()}
