"""Runs one plug-in in a worker process, and checks all that it returns."""

import re
import time
from collections.abc import Iterable
from dataclasses import dataclass
from importlib.metadata import entry_points
from itertools import islice
from pathlib import Path

from kilocam.analysis.enrichments.box_task import BoxTask
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.pictures import PictureSource, box_slices
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.enrichments.plugin import ENTRY_POINT_GROUP, MAX_TAGS, TagFunction, Tagger
from kilocam.events.kinds.event_attributes import TAG_PATTERN


@dataclass(frozen=True, slots=True, kw_only=True)
class TagTask(BoxTask):
    """An object in the picture at a time."""

    WORK = "tagging"

    label: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TagOutcome:
    """The tags in lower case, and the CPU time."""

    tags: tuple[str, ...]
    cost_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class TaggerOptions:
    """What the analyst knows of a `Tagger`. As a task, it asks the worker for the true values."""

    classes: frozenset[str] = frozenset(SEEN_LABELS)
    model: str = ""
    core_share: float = 0.1
    what = "reading its options"


class TagEngine:
    """Imports a plug-in; raises `ModelError` if that fails."""

    def __init__(self, name: str, models: Path, pictures: PictureSource) -> None:
        self._models, self._pictures = models, pictures
        self._tag: TagFunction | None = None
        try:
            self._tagger = entry_points(group=ENTRY_POINT_GROUP)[name].load()
            self._options = _check_tagger(self._tagger)
        except Exception as error:  # a plug-in may raise anything
            raise ModelError(
                f"it cannot be loaded ({format_error(error)}); update or remove its package"
            ) from error

    def do(self, task: TagTask | TaggerOptions) -> TagOutcome | TaggerOptions:
        """Run a task. An error of the plug-in ends the worker, and its parent reports it."""
        if isinstance(task, TaggerOptions):
            return self._options
        begun_ns = time.process_time_ns()
        if self._tag is None:
            model = self._options.model
            self._tag = self._tagger.load(load_model(model, self._models) if model else None)
        picture = task.decode(self._pictures)
        size = picture.width, picture.height
        pixels = picture.rgb(*size)[box_slices(task.box, *size)]
        tags = check_tags(self._tag(pixels.copy(), task.label)) if pixels.size else ()
        return TagOutcome(tags=tags, cost_us=max(1, (time.process_time_ns() - begun_ns) // 1000))


def _check_tagger(tagger: object) -> TaggerOptions:
    if not isinstance(tagger, Tagger):
        raise TypeError("its entry point is not a Tagger")
    if not (classes := frozenset(SEEN_LABELS).intersection(tagger.classes)):
        raise ValueError("`classes` has no class that Kilocam detects")
    if not 0 < tagger.core_share <= 1:
        raise ValueError("`core_share` is not over 0 and up to 1")
    share = float(tagger.core_share)
    return TaggerOptions(classes=classes, model=str(tagger.model), core_share=share)


def check_tags(given: object) -> tuple[str, ...]:
    """The result of a plug-in as plain texts in lower case; raises `ValueError` if it is none."""
    if isinstance(given, Iterable) and not isinstance(given, str):
        tags = [
            each.lower() if isinstance(each, str) else "" for each in islice(given, MAX_TAGS + 1)
        ]
        if len(tags) <= MAX_TAGS and all(re.fullmatch(TAG_PATTERN, each) for each in tags):
            return tuple(dict.fromkeys(tags))
    raise ValueError(
        f"the result is not a list of up to {MAX_TAGS} single words; update the plug-in"
    )
