"""Measures how well similarity search tells people apart, with labelled footage.

    python -m bench.embeddings                # people of the campus, with labelled identities
    python -m bench.embeddings --sent         # search by a JPEG of them, cut closely or widely
    python -m bench.embeddings --calibrate    # updates embedding_scales.json

The scales are mean and deviation of the embeddings of all objects that the detector finds in
unlabelled pictures (those for `quantisation.py`). A deviation is at least a twentieth of the
largest one. Otherwise values that never vary would count most. After a change of the scales,
`kilocam setup` reports the new digest.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
import onnx
from bench.quantisation import SHOWN
from numpy.typing import NDArray
from testlib.report import parse_options

from kilocam.analysis import (
    DETECTOR_MODEL,
    EMBEDDING_MODEL,
    FLOAT_DETECTOR_MODEL,
    cache_directory,
    load_model,
    models_directory,
)
from kilocam.analysis.detection.detector import THRESHOLD, SsdliteDetector
from kilocam.analysis.enrichments.embeddings.image_model import (
    ObjectEmbedder,
    UploadedImageEmbedder,
    crop,
)
from kilocam.analysis.enrichments.embeddings.types import ImageEmbeddingTask, ObjectEmbeddingTask
from kilocam.analysis.model_catalogue.conversion.embedding_model import (
    DIMENSIONS,
    SCALES,
    SIDE,
    embedding_network,
)
from kilocam.analysis.models.manifest import (
    EMBEDDING_RUNTIME,
    EmbeddingFormat,
    Model,
    ModelManifest,
)
from kilocam.analysis.picture_reader import StoredPicture
from kilocam.analysis.pictures import Picture
from kilocam.cli.bench.quality.labelled_clips import clip_pictures
from kilocam.cli.bench.quality.labels import Labels, read_labels
from kilocam.cli.bench.quality.run import LABELS
from kilocam.core import CameraKey
from kilocam.core.types.geometry import Box

MIN_DEVIATION = 0.05
APART = 10
"""Minimum distance in pictures between two compared pictures of a person: one second."""
MARGINS = (0, 0.1, 0.25, 0.5, 1, 100)
RAW = ModelManifest(
    name="raw",
    version="",
    file="",
    sha256="",
    licence="",
    source="",
    runtime=EMBEDDING_RUNTIME,
    input=(1, SIDE, SIDE, 3),
    vectors=EmbeddingFormat(dimensions=DIMENSIONS),
)
"""The unchanged vectors, neither centred nor scaled."""


@dataclass(frozen=True)
class Sight:
    """A labelled object in one picture."""

    use: str
    kind: str
    id: str
    number: int
    size: float
    vector: NDArray[np.float64]
    cost_us: int


def calibrate() -> None:
    """Write the scales, rounded to four digits."""
    whole = onnx.load_model_from_string(
        load_model(FLOAT_DETECTOR_MODEL, models_directory()).network
    )
    raw = embedding_network(whole, None).SerializeToString()
    embedder = ObjectEmbedder(
        Model(manifest=RAW, directory=models_directory(), network=raw), _nothing
    )
    detector = SsdliteDetector(load_model(DETECTOR_MODEL, models_directory()))
    vectors = np.array([embedder.run_model(each) for each in _found(detector)], np.float64)
    deviation = vectors.std(axis=0)
    scales = {
        "mean": vectors.mean(axis=0),
        "deviation": np.maximum(deviation, MIN_DEVIATION * deviation.max()),
    }
    lines = (
        f'"{name}": [' + ", ".join(f"{each:.4g}" for each in values) + "]"
        for name, values in scales.items()
    )
    SCALES.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    print(f"scales of {len(vectors)} objects")


def _found(detector: SsdliteDetector) -> Iterator[NDArray[np.uint8]]:
    """Crops of the objects detected in unlabelled pictures."""
    for film, numbers in SHOWN.items():
        for number, decoded in enumerate(clip_pictures(film, cache_directory())):
            if number in numbers:
                picture = StoredPicture(0, decoded)
                pixels = picture.rgb(detector.width, detector.height)
                for each in detector.detect(pixels, picture.width / picture.height, 0):
                    if each.score >= THRESHOLD:
                        yield crop(picture, each.box, SIDE, SIDE)


def _nothing(*_: object) -> Iterator[Picture]:
    return iter(())


def measure() -> None:
    """Print how similar equal and different objects are, and how many people are found again."""
    labels = read_labels(LABELS / "campus.json")
    model = load_model(EMBEDDING_MODEL, models_directory())
    sights = list(_sights(labels, model))
    print(f"{model.manifest.reference}, {len(model.network) / 1e6:.2f} MB, vtest.avi")
    cost_ms = np.mean([each.cost_us for each in sights]) / 1e3
    print(f"{cost_ms:.1f} ms of CPU time per object, without decoding")
    print("| people | cosine, same | cosine, other | ranked correctly | found first |")
    print("|---|---|---|---|---|")
    for use in ("tuning", "judging"):
        people = [each for each in sights if each.use == use and each.kind == "person"]
        print(f"| {use} | {' | '.join(_figures(people))} |")
    vehicles = [each.vector for each in sights if each.kind == "vehicle"]
    persons = [each.vector for each in sights if each.kind == "person"]
    print(f"cosine, person and vehicle: {np.mean(np.array(persons) @ np.array(vehicles).T):.2f}")


def measure_sent() -> None:
    """Print how many people an uploaded JPEG finds first among those in the same picture."""
    labels = read_labels(LABELS / "campus.json")
    model = load_model(EMBEDDING_MODEL, models_directory())
    sender = UploadedImageEmbedder(model)
    boxes = {
        picture.number: [each.box for each in picture.seen if each.kind == "person"]
        for span in labels.spans
        for picture in span.pictures
    }
    firsts, searches = Counter[float](), 0
    for number, decoded in enumerate(clip_pictures(labels.film, cache_directory())):
        people = boxes.get(number, [])
        if len(people) < 3:
            continue
        embedder, file = _embedder(model, StoredPicture(0, decoded)), decoded.jpeg()
        key = CameraKey("bench", "campus")
        tasks = [ObjectEmbeddingTask(key=key, at_us=0, box=box, footage=()) for box in people]
        stored = np.array([embedder.embed(task).vector for task in tasks])
        searches += len(people)
        for at, box in enumerate(people):
            for margin in MARGINS:
                sent = sender.embed(ImageEmbeddingTask(data=file, box=_wider(box, margin)))
                firsts[margin] += int((stored @ np.array(sent.vector)).argmax()) == at
    print("| margin, share of their size | found first |\n|---|---|")
    for margin in MARGINS:
        print(f"| {'whole picture' if margin > 1 else margin} | {firsts[margin]} of {searches} |")


def _wider(box: Box, margin: float) -> Box:
    """Enlarge a box by a share of its size on each side, within the picture."""
    x, y, width, height = box
    left, top = max(0.0, x - margin * width), max(0.0, y - margin * height)
    right, bottom = min(1.0, x + (1 + margin) * width), min(1.0, y + (1 + margin) * height)
    return left, top, right - left, bottom - top


def _sights(labels: Labels, model: Model) -> Iterator[Sight]:
    shown = {
        picture.number: (span.use, picture) for span in labels.spans for picture in span.pictures
    }
    key = CameraKey("bench", "campus")
    for number, decoded in enumerate(clip_pictures(labels.film, cache_directory())):
        if number not in shown:
            continue
        use, labelled = shown[number]
        picture = StoredPicture(0, decoded)
        embedder = _embedder(model, picture)
        for seen in labelled.seen:
            outcome = embedder.embed(
                ObjectEmbeddingTask(key=key, at_us=0, box=seen.box, footage=())
            )
            yield Sight(
                use=use,
                kind=seen.kind,
                id=seen.id,
                number=number,
                size=seen.box[2] * seen.box[3],
                vector=np.array(outcome.vector),
                cost_us=outcome.cost_us,
            )


def _embedder(model: Model, picture: StoredPicture) -> ObjectEmbedder:
    return ObjectEmbedder(model, lambda *_: iter((picture,)))


def _figures(people: list[Sight]) -> tuple[str, ...]:
    """Mean cosines, share of pairs ranked correctly, and people found again."""
    vectors = np.array([each.vector for each in people])
    ids = np.array([each.id for each in people])
    numbers = np.array([each.number for each in people])
    alike = vectors @ vectors.T
    one = ids[:, None] == ids
    same = alike[one & (np.abs(numbers[:, None] - numbers) >= APART)]
    other = alike[~one]
    above = (np.searchsorted(np.sort(other), same) / len(other)).mean()
    right, of = _found_again(people)
    return f"{same.mean():.2f}", f"{other.mean():.2f}", f"{above:.2f}", f"{right} of {of}"


def _found_again(people: list[Sight]) -> tuple[int, int]:
    """Count the people that similarity search finds again.

    Each person has two events: the first and the second half of their pictures, each with the
    largest one. A search with the first event should return the second one first.
    """
    first, second = [], []
    for id_ in sorted({each.id for each in people}):
        theirs = sorted((each for each in people if each.id == id_), key=lambda each: each.number)
        if len(theirs) >= 4:
            half = len(theirs) // 2
            for events, part in ((first, theirs[:half]), (second, theirs[half:])):
                events.append(max(part, key=lambda each: each.size))
    alike = np.array([each.vector for each in first]) @ np.array([each.vector for each in second]).T
    return int((alike.argmax(axis=1) == np.arange(len(first))).sum()), len(first)


def main() -> None:
    options = parse_options(
        __doc__, calibrate=(False, "update the scales"), sent=(False, "search by JPEG files")
    )
    if options.calibrate:
        calibrate()
    elif options.sent:
        measure_sent()
    else:
        measure()


if __name__ == "__main__":
    main()
