"""Scores the states of boxes, each taught with a few examples of other days and default words."""

import random
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.enrichments.states.engine import BoxViewer
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet
from kilocam.events.kinds.analysis_results import Vector
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.visual_search.states.appearance import BoxAppearance
from kilocam.events.visual_search.states.classifier import StateClassifier
from kilocam.events.visual_search.states.default_words import default_words

EXAMPLES, DRAWS = 5, 10
UNKNOWN = "unknown"
"""As a label: the box shows none of its states."""


class LabelledBox(NamedTuple):
    """A box in one picture of a set."""

    name: str
    day: str
    state: str
    appearance: BoxAppearance
    cost_us: int


def score_states(pictures: PictureSet, models: Path) -> Figures:
    """For each state, the share of its pictures that get it."""
    model, reader = load_model(DESCRIPTION_MODEL, models), PictureReader()
    boxes = list(_view_boxes(pictures, BoxViewer(ObjectEmbedder(model, reader), reader)))
    texts = TextEmbedder(model)
    figures = judge_states(boxes, cache(lambda t: texts.embed(TextEmbeddingTask(text=t)).vector))
    return figures | {"ms": fmean(each.cost_us for each in boxes) / 1000}


def judge_states(boxes: Sequence[LabelledBox], embed: Callable[[str], Vector]) -> dict[str, float]:
    """Score every picture; "unknown" is not right.

    `wrong` is the share that gets another state. `lacking_examples` is the share whose box shows
    one of the states on no other day; these count like all others.
    """
    states = sorted({each.state for each in boxes} - {UNKNOWN})
    dice = random.Random(0)  # noqa: S311 - the same examples in each run
    by_state, by_day = defaultdict[str, list[bool]](list), defaultdict[str, list[bool]](list)
    wrong, lacking = [], []
    for name, day in sorted({(each.name, each.day) for each in boxes}) * DRAWS:
        own = [each for each in boxes if each.name == name]
        pools = [[e for e in own if e.day != day and e.state == state] for state in states]
        drawn = [e for pool in pools for e in dice.sample(pool, min(EXAMPLES, len(pool)))]
        words = {state: embed(text) for state, text in default_words(name, states).items()}
        classifier = StateClassifier([(each.state, each.appearance) for each in drawn], words)
        for each in (each for each in own if each.day == day):
            said = classifier.classify(each.appearance).state or UNKNOWN
            by_state[each.state].append(said == each.state)
            by_day[day].append(said == each.state)
            wrong.append(said not in (each.state, UNKNOWN))
            lacking.append(not all(pools))
    return {state: fmean(right) for state, right in sorted(by_state.items())} | {
        "wrong": fmean(wrong),
        "worst_day": min(map(fmean, by_day.values())),
        "lacking_examples": fmean(lacking),
    }


def _view_boxes(pictures: PictureSet, viewer: BoxViewer) -> Iterator[LabelledBox]:
    for each in pictures.pictures:
        decode, day = cache(each.decode), str(each.fields["day"])
        width, height = decode().width, decode().height
        for region in each.fields["regions"]:
            x, y, w, h = region["box"]
            view = viewer.view_region(
                decode, (max(0, x) / width, max(0, y) / height, w / width, h / height)
            )
            assert view.appearance is not None
            name, state = str(region["id"]), str(region["state"])
            yield LabelledBox(name, day, state, view.appearance, view.cost_us)
