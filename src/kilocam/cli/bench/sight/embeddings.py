"""Scores the searches that compare embeddings: for the same person, and by description."""

import asyncio
import time
from collections.abc import Sequence
from functools import cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.embeddings.image_model import Floats, ObjectEmbedder
from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.models.manifest import EMBEDDING_MODEL, Model, is_installed, load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.sight.picture_sets import Fields, Figures, PictureSet
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.search.query_parser import parse_query
from kilocam.events.visual_search.embeddings.camera_means import (
    CameraMeans,
    CameraSample,
    combine_similarities,
    likely_threshold,
)
from kilocam.events.visual_search.embeddings.description_scores import Description

_FIRST = 10
"""Precision is measured over this number of results, or over fewer if fewer pictures are right."""
_MIN_RIGHT = 4
"""A query with fewer right pictures than this is left out of the score."""
_ANY_TIME_US = 1_700_000_000_000_000

Hits = NDArray[np.bool_]


def score_same_person(pictures: PictureSet, models: Path) -> Figures:
    """Look for each picture's person on the other cameras.

    The figures are those of all installed models; `small_…` are those without the large one.
    `route_…` count the pictures that would be likely sightings.
    """
    small, small_ms = _similarities(pictures, load_model(EMBEDDING_MODEL, models))
    alone = _judge_matches(pictures, small, None) | {"ms": small_ms}
    if not is_installed(DESCRIPTION_MODEL, models):
        return alone
    large, large_ms = _similarities(pictures, load_model(DESCRIPTION_MODEL, models))
    both = _judge_matches(pictures, small, large) | {"ms": small_ms + large_ms}
    return both | {f"small_{name}": value for name, value in alone.items()}


def score_descriptions(pictures: PictureSet, models: Path) -> Figures:
    """Search each query in each language.

    Beside the precision: the shares of right and of wrong pictures that count as good matches.
    """
    model = load_model(DESCRIPTION_MODEL, models)
    assert model.manifest.vectors is not None
    scale, texts = model.manifest.vectors.logit_scale, TextEmbedder(model)
    vectors, ms = _embed(pictures, model)
    objects = [each.objects[0] for each in pictures.pictures]
    costs_us: list[int] = []

    @cache
    def embed_text(text: str) -> Sequence[float]:
        outcome = texts.embed(TextEmbeddingTask(text=text))
        costs_us.append(outcome.cost_us)
        return outcome.vector

    async def encode(text: str) -> Sequence[float]:
        return embed_text(text)

    precisions: dict[str, list[float]] = {}
    right: list[bool] = []
    wrong: list[bool] = []
    for tag, by_language in pictures.fields["queries"].items():
        for language, typed in by_language.items():
            text = parse_query(typed, cameras=(), now_us=_ANY_TIME_US).description
            labels = {each["label"] for each in objects}
            description = asyncio.run(Description.encode(text, labels, encode, scale))
            hits, good = _rank(description, vectors, objects, tag)
            if hits.sum() >= _MIN_RIGHT:
                first = hits[: min(_FIRST, int(hits.sum()))]
                precisions.setdefault(language, []).append(float(first.mean()))
            right += good[hits].tolist()
            wrong += good[~hits].tolist()
    return {language: float(np.mean(each)) for language, each in precisions.items()} | {
        "good_of_right": float(np.mean(right)),
        "good_of_wrong": float(np.mean(wrong)),
        "ms": ms,
        "text_ms": float(np.mean(costs_us)) / 1000,
    }


def _rank(
    description: Description, vectors: Sequence[Floats], objects: Sequence[Fields], tag: str
) -> tuple[Hits, Hits]:
    """In the order of the results: whether each is right, and whether it is a good match."""
    rows = sorted(
        (
            (description.is_good_match(v, o["label"]), description.rank(v, o["label"]), n)
            for n, (v, o) in enumerate(zip(vectors, objects, strict=True))
            if tag not in o["maybe"]
        ),
        reverse=True,
    )
    hits = np.array([tag in objects[n]["tags"] for _, _, n in rows])
    return hits, np.array([is_good for is_good, _, _ in rows])


def _embed(pictures: PictureSet, model: Model) -> tuple[list[Floats], float]:
    """The embedding of each picture's first object, and the mean CPU time in milliseconds."""
    embedder, begun = ObjectEmbedder(model, PictureReader()), time.process_time()
    outcomes = [
        embedder.embed_region(each.decode, each.box_of(each.objects[0]))
        for each in pictures.pictures
    ]
    ms = 1000 * (time.process_time() - begun) / len(outcomes)
    return [np.array(each.vector, np.float32) for each in outcomes], ms


def _similarities(pictures: PictureSet, model: Model) -> tuple[Floats, float]:
    """The similarity of each picture to each other one, and the CPU time of an embedding."""
    vectors, ms = _embed(pictures, model)
    cameras = [str(each.fields["camera"]) for each in pictures.pictures]
    samples = {}
    for camera in set(cameras):
        own = [vector for vector, its in zip(vectors, cameras, strict=True) if its == camera]
        samples[camera] = CameraSample(len(own), np.mean(own, 0))
    rows = CameraMeans(samples).centre(vectors, cameras)
    return rows @ rows.T, ms


def _judge_matches(pictures: PictureSet, small: Floats, large: Floats | None) -> dict[str, float]:
    people = [each.objects[0]["id"] for each in pictures.pictures]
    cameras = [each.fields["camera"] for each in pictures.pictures]
    first, average, likely = [], [], []
    for query, camera in enumerate(cameras):
        others = [n for n, its in enumerate(cameras) if its != camera]
        by_large = {} if large is None else {str(n): float(large[query, n]) for n in others}
        found = combine_similarities(by_large, {str(n): float(small[query, n]) for n in others})
        order = sorted(found, key=lambda n: -found[n])
        hits = np.array([people[int(n)] == people[query] for n in order])
        if not hits.any():
            continue
        first.append(hits[0])
        average.append((np.cumsum(hits) / np.arange(1, len(hits) + 1))[hits].mean())
        threshold = likely_threshold(list(found.values()))
        count = sum(value >= threshold for value in found.values())
        likely.append((hits[:count].sum(), count, hits.sum()))
    right, chosen, wanted = np.sum(likely, 0).tolist()
    return {
        "rank1": float(np.mean(first)),
        "map": float(np.mean(average)),
        "route_recall": right / wanted,
        "route_precision": right / max(chosen, 1),
    }
