"""Precision, recall and cost of the picture check with the built-in models.

    python -m bench.picture_check FOLDER

FOLDER is a set of described pictures, as for `kilocam bench sight`. Each English query is checked
on each picture, except where its tag is a `maybe`. Crops, questions, the worker and the verdicts
are the product's. A picture takes about 3 s.

The wording of the questions was chosen on every second picture ("tuned half"). The threshold of the
text-image model and the lead over the opposite question were chosen after both halves were known,
so the figures are a little too good.
Tags are incomplete, so a hat that nobody has tagged counts as a false match.
"""

import asyncio
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import psutil
from testlib.large_models import large_models_directory
from testlib.report import at_least, at_most, load_average, parse_options, print_result

from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.on_demand.vision_worker import LocalVisionModel
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.sight.picture_sets import SetPicture, read_set
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.visual_search.embeddings.description_scores import Description
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.events.visual_search.picture_checks.ranking import PictureScore
from kilocam.media.codecs import crop_object, encode_jpeg

WITHOUT = {"hat": "a hat", "tie": "a tie", "umbrella": "an umbrella", "phone": "a phone"}
"""By tag: what "a person without" is asked with."""


async def score(
    pictures: Sequence[SetPicture], wanted: Sequence[PictureConditions]
) -> list[list[PictureScore]]:
    """The text-image model's scores; a row for each picture."""
    model = load_model(DESCRIPTION_MODEL, large_models_directory())
    texts, objects = TextEmbedder(model), ObjectEmbedder(model, PictureReader())
    labels, known = {each.objects[0]["label"] for each in pictures}, {}

    async def encode(text: str) -> Sequence[float]:
        if text not in known:
            known[text] = texts.embed(TextEmbeddingTask(text=text)).vector
        return known[text]

    scale, rows = model.manifest.vectors.logit_scale, []
    descriptions = [await Description.encode(e.search_text, labels, encode, scale) for e in wanted]
    for picture in pictures:
        first = picture.objects[0]
        vector = np.array(objects.embed_region(picture.decode, picture.box_of(first)).vector, "f")
        rows.append([PictureScore.of(each, vector, first["label"]) for each in descriptions])
    return rows


async def judge(
    pictures: Sequence[SetPicture], wanted: Sequence[PictureConditions]
) -> tuple[list[list[bool | None]], dict[str, float]]:
    """The vision model's verdicts, a row for each picture; and what its worker takes."""
    questions = list(dict.fromkeys(text for each in wanted for text in each.questions))
    model, rows, clocks = LocalVisionModel(large_models_directory()), [], []
    async with model.serving():
        begun_s = time.monotonic()
        await model.ask(encode_jpeg(known_picture(416, 416)), questions[:1])
        cold_s, [worker] = time.monotonic() - begun_s, psutil.Process().children()
        for picture in pictures:
            decoded, box = picture.decode(), picture.box_of(picture.objects[0])
            crop, yes = crop_object(decoded.rgb, (decoded.width, decoded.height), box), {}
            clocks.append([sum(worker.cpu_times()[:2])])
            for some in (questions[:1], questions[1:]):
                yes.update(zip(some, await model.ask(crop.jpeg, some), strict=True))
                clocks[-1].append(sum(worker.cpu_times()[:2]))
            rows.append(
                [
                    each.verdict([yes[text] for text in each.questions])
                    if each.can_judge(crop.object_pixels, crop.contrast)
                    else None
                    for each in wanted
                ]
            )
        peak_bytes = _peak_bytes(worker.pid)
    first_s, further_s = np.diff(clocks).mean(axis=0).tolist()
    return rows, {
        "cpu_s_a_picture": round(first_s, 2),
        "cpu_s_a_further_question": round(further_s / (len(questions) - 1), 3),
        "first_answer_with_start_s": round(cold_s, 1),
        "peak_memory_mb": round(peak_bytes / 1e6),
    }


def _peak_bytes(pid: int) -> int:
    return 1024 * int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0])


def _marked(pictures: Sequence[SetPicture], tags: Mapping[str, object], field: str) -> np.ndarray:
    return np.array([[tag in each.objects[0][field] for tag in tags] for each in pictures])


def _accuracy(found: np.ndarray, right: np.ndarray, counted: np.ndarray) -> dict[str, float]:
    hits, chosen, wanted = (int((each & counted).sum()) for each in (found & right, found, right))
    return {
        "precision": round(hits / max(chosen, 1), 3),
        "recall": round(hits / max(wanted, 1), 3),
        "found": chosen,
    }


def main() -> int:
    """Returns the exit status."""
    options = parse_options(__doc__, "folder", pictures=(1000, "at most so many"))
    described = read_set(Path(options.folder))
    pictures, queries = described.pictures[: options.pictures], described.fields["queries"]
    wanted = [PictureConditions.parse(f"a {e['en'].removeprefix('a ')}") for e in queries.values()]
    negated = [PictureConditions.parse(f"a person without {each}") for each in WITHOUT.values()]
    strict = [replace(each, is_strict=True) for each in wanted]
    scores = asyncio.run(score(pictures, wanted))
    verdicts, cost = asyncio.run(judge(pictures, [*strict, *wanted, *negated]))

    good = np.array([[each.is_good for each in row] for row in scores])
    hopeful = np.array([[not each.is_hopeless for each in row] for row in scores])
    yes, alone, lacks = np.split(np.array(verdicts, bool), [len(wanted), 2 * len(wanted)], axis=1)
    right, sure = _marked(pictures, queries, "tags"), ~_marked(pictures, queries, "maybe")
    has, is_tuned = _marked(pictures, WITHOUT, "tags"), np.arange(len(pictures))[:, None] % 2 == 0
    both = _accuracy(yes & hopeful, right, sure)
    figures = {
        "pictures": len(pictures),
        "both models": both,
        "both, tuned half": _accuracy(yes & hopeful, right, sure & is_tuned),
        "both, other half": _accuracy(yes & hopeful, right, sure & ~is_tuned),
        "text-image model alone": _accuracy(good, right, sure),
        "candidates for the vision model": _accuracy(hopeful, right, sure),
        "vision model alone": _accuracy(alone, right, sure),
        "vision model alone, yes without the tag": round(float(alone[sure & ~right].mean()), 3),
        "without": _accuracy(lacks, ~has, ~_marked(pictures, WITHOUT, "maybe")),
        "without, said of those who have it": f"{(lacks & has).sum()} of {has.sum()}",
    }
    checks = [
        at_least("pictures", len(pictures), 100),
        at_least("precision", both["precision"], 0.9),
        at_least("recall", both["recall"], 0.6),
        at_most("CPU seconds a picture", cost["cpu_s_a_picture"], 2.5),
        at_most("memory in MB", cost["peak_memory_mb"], 700),
    ]
    return print_result(figures | cost, checks, load=load_average())


if __name__ == "__main__":
    sys.exit(main())
