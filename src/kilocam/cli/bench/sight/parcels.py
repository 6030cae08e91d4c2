"""Parcels, given their box: the share that is recognised, and that of other places called a parcel.

Each photo is reduced until the box is at most 64 pixels long, as a camera shows a parcel. The other
places are squares of the same photos that touch no parcel, drawn with a fixed seed.
"""

import random
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path

from PIL import Image

from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder, square_around
from kilocam.analysis.enrichments.parcels.classifier import MIN_SCORE, ParcelClassifier
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.pictures import Picture
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet, store_image
from kilocam.core.types.geometry import Box, intersection
from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

_BOX_PIXELS = 64
_OTHER_PLACES, _ATTEMPTS = 8, 200
"""For each photo."""


def is_parcel_set(pictures: PictureSet) -> bool:
    """Whether all labelled objects of a set are parcels."""
    labels = {labelled["label"] for each in pictures.pictures for labelled in each.objects}
    return bool(labels) and labels <= {"parcel", "package"}


def score_parcels(pictures: PictureSet, models: Path) -> Figures:
    """Score the parcel classifier: `recall` of `parcels`, `false` of `other_places`, `ms` a box."""
    embedder = ObjectEmbedder(load_model(DESCRIPTION_MODEL, models), PictureReader())
    classifier, dice = ParcelClassifier(), random.Random(0)  # noqa: S311 - no secret
    parcels: list[EmbeddingOutcome] = []
    others: list[EmbeddingOutcome] = []
    for each in pictures.pictures:
        photo = each.decode()
        boxes = [
            (x / photo.width, y / photo.height, w / photo.width, h / photo.height)
            for x, y, w, h in (labelled["box"] for labelled in each.objects)
        ]
        parcels += (_embed(embedder, photo, box) for box in boxes)
        places = islice(_other_places(photo, boxes, dice), _OTHER_PLACES)
        others += (_embed(embedder, photo, box) for box in places)
    return {
        "recall": sum(classifier.score(each) >= MIN_SCORE for each in parcels) / len(parcels),
        "false": sum(classifier.score(each) >= MIN_SCORE for each in others) / len(others),
        "parcels": len(parcels),
        "other_places": len(others),
        "ms": round(sum(each.cost_us for each in parcels) / len(parcels) / 1000, 1),
    }


def _other_places(photo: Picture, parcels: Sequence[Box], dice: random.Random) -> Iterator[Box]:
    for _ in range(_ATTEMPTS):
        side = dice.uniform(0.1, 0.3) * min(photo.width, photo.height)
        w, h = side / photo.width, side / photo.height
        box = dice.uniform(0, 1 - w), dice.uniform(0, 1 - h), w, h
        shown = square_around(box, photo.width, photo.height)
        if not any(intersection(shown, each) for each in parcels):
            yield box


def _embed(embedder: ObjectEmbedder, photo: Picture, box: Box) -> EmbeddingOutcome:
    scale = min(1.0, _BOX_PIXELS / max(box[2] * photo.width, box[3] * photo.height))
    pixels = photo.rgb(round(photo.width * scale), round(photo.height * scale))
    reduced = store_image(Image.fromarray(pixels), "PNG")
    return embedder.embed_region(lambda: reduced, box)
