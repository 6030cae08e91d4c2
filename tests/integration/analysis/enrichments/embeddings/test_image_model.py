"""Embeddings of objects: the default model with real people, and models of users."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import onnx
import pytest
from numpy.typing import NDArray
from onnx import TensorProto, helper, numpy_helper
from tests.fakes.encoded_footage import RATE, T0, Recording, encode, pictures_of, record

from kilocam.analysis.enrichments.embeddings.image_model import (
    ObjectEmbedder,
    check_embedding_model,
    crop,
)
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.errors import FootageError, ModelError
from kilocam.analysis.model_catalogue.conversion.embedding_model import (
    embedding_network,
    read_scales,
)
from kilocam.analysis.model_catalogue.conversion.tfjs_to_onnx import arrays_digest
from kilocam.analysis.models.manifest import (
    EMBEDDING_MODEL,
    EMBEDDING_RUNTIME,
    FLOAT_DETECTOR_MODEL,
    EmbeddingFormat,
    Model,
    ModelManifest,
    load_model,
    models_directory,
)
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core.types.geometry import Box

S = 1_000_000
LABELS = Path(__file__).parents[5] / "bench" / "labels" / "campus.json"
SIZE = (768, 576)


@pytest.fixture(scope="module")
def embedder() -> ObjectEmbedder:
    return ObjectEmbedder(load_model(EMBEDDING_MODEL, models_directory()), PictureReader())


@pytest.fixture(scope="module")
def walkers(street: Path) -> Recording:
    """The first labelled pictures, with a key frame every 2 s."""
    return record("street", encode(list(pictures_of(street, 0, 60))))


def _boxes(number: int) -> dict[str, Box]:
    """Return the labelled objects of a picture."""
    found = {}
    for track in json.loads(LABELS.read_text())["tracks"]:
        if (pixels := track["boxes"].get(str(number))) and number not in track["hidden"]:
            x, y, w, h = pixels
            found[track["id"]] = (x / SIZE[0], y / SIZE[1], w / SIZE[0], h / SIZE[1])
    return found


def _task(camera: Recording, number: int, box: Box) -> ObjectEmbeddingTask:
    at_us = T0 + number * S // RATE
    footage = camera.between(at_us, at_us + 100_000)
    return ObjectEmbeddingTask(key=camera.key, at_us=at_us, box=box, footage=footage)


def _vectors(
    embedder: ObjectEmbedder, camera: Recording, number: int
) -> dict[str, NDArray[np.float64]]:
    return {
        who: np.array(embedder.embed(_task(camera, number, box)).vector)
        for who, box in _boxes(number).items()
    }


def test_object_is_similar_to_itself_a_second_later(
    embedder: ObjectEmbedder, walkers: Recording
) -> None:
    before, after = (_vectors(embedder, walkers, number) for number in (40, 50))
    for who in ("p2", "p3", "p4", "p5", "v1", "v2"):
        alike = {other: float(before[who] @ vector) for other, vector in after.items()}
        assert max(alike, key=lambda other: alike[other]) == who, alike
        assert alike[who] > (0.6 if who in ("p2", "p3", "p4", "p5") else 0.95)


def test_vector_is_normalised_and_names_its_model(
    embedder: ObjectEmbedder, walkers: Recording
) -> None:
    outcome = embedder.embed(_task(walkers, 40, _boxes(40)["p2"]))
    assert np.linalg.norm(outcome.vector) == pytest.approx(1, abs=1e-4)
    assert len(outcome.vector) == 576
    assert outcome.model == load_model(EMBEDDING_MODEL, models_directory()).manifest.reference


def test_missing_picture_raises_an_error(embedder: ObjectEmbedder, walkers: Recording) -> None:
    task = replace(_task(walkers, 40, _boxes(40)["p2"]), at_us=T0 + 500 * S)
    with pytest.raises(FootageError, match="decoded"):
        embedder.embed(task)


def test_default_model_is_reproducible_from_the_detector() -> None:
    whole = onnx.load_model_from_string(
        load_model(FLOAT_DETECTOR_MODEL, models_directory()).network
    )
    installed = load_model(EMBEDDING_MODEL, models_directory())
    kept, made = (
        onnx.load_model_from_string(installed.network),
        embedding_network(whole, read_scales()),
    )
    assert list(made.graph.node) == list(kept.graph.node)
    assert arrays_digest(made) == arrays_digest(kept)
    assert installed.manifest.version.endswith(f"-{arrays_digest(kept)[:8]}")


@dataclass(frozen=True)
class TwoColourPicture:
    """A picture whose left half is red and whose lower right quarter is green."""

    width: int = 400
    height: int = 200
    at_us: int = 0

    def rgb(self, width: int, height: int) -> NDArray[np.uint8]:
        pixels = np.zeros((height, width, 3), np.uint8)
        pixels[:, : width // 2, 0] = 200
        pixels[height // 2 :, width // 2 :, 1] = 100
        return pixels

    grey = rgb


@pytest.mark.parametrize(
    ("box", "corners"),
    [
        ((0.0, 0.0, 0.5, 1.0), ["red", "red", "red", "red"]),
        ((0.0, 0.0, 1.0, 1.0), ["red", "black", "red", "green"]),
        ((0.75, 0.25, 0.25, 0.5), ["black", "black", "green", "green"]),
        ((0.999, 0.999, 0.0001, 0.0001), ["green"] * 4),
    ],
)
def test_crop_is_the_content_of_the_box(box: Box, corners: Sequence[str]) -> None:
    colours = {"red": (200, 0, 0), "green": (0, 100, 0), "black": (0, 0, 0)}
    pixels = crop(TwoColourPicture(), box, 32, 16)
    assert pixels.shape == (16, 32, 3)
    seen = [tuple(pixels[row, column].tolist()) for row in (0, -1) for column in (0, -1)]
    assert seen == [colours[name] for name in corners]


# Models of users


def _means(layout: str, kind: int = TensorProto.FLOAT) -> bytes:
    """A network that gives the mean of each colour of a picture of 4x6."""
    shape, axes = ([1, 4, 6, 3], [1, 2]) if layout == "nhwc" else ([1, 3, 4, 6], [2, 3])
    constants = [numpy_helper.from_array(np.array(axes), "axes")]
    nodes = [
        helper.make_node("Cast", ["picture"], ["floats"], to=TensorProto.FLOAT),
        helper.make_node("ReduceMean", ["floats", "axes"], ["means"], keepdims=0),
    ]
    graph = helper.make_graph(
        nodes,
        "means",
        [helper.make_tensor_value_info("picture", kind, shape)],
        [helper.make_tensor_value_info("means", TensorProto.FLOAT, [1, 3])],
        constants,
    )
    opsets = [helper.make_opsetid("", 18)]
    made = helper.make_model(graph, opset_imports=opsets, ir_version=8)
    return bytes(made.SerializeToString())


def _manifest(vectors: object, **more: object) -> ModelManifest:
    """Return a manifest as a user writes it."""
    fields = {
        "name": "mine",
        "version": "1",
        "file": "mine.onnx",
        "sha256": "",
        "licence": "MIT",
        "source": "me",
        "runtime": EMBEDDING_RUNTIME,
        "input": [1, 4, 6, 3],
        "classes": {},
        "vectors": vectors,
    }
    return ModelManifest.from_json(json.dumps(fields | more))


THREE: Mapping[str, object] = {"dimensions": 3}


def _embedder(manifest: ModelManifest, network: bytes) -> ObjectEmbedder:
    def nothing(*_: object) -> Iterator[TwoColourPicture]:
        return iter(())

    return ObjectEmbedder(Model(manifest=manifest, directory=Path(), network=network), nothing)


PIXELS = np.full((4, 6, 3), (255, 0, 51), np.uint8)


def test_network_with_byte_input_gets_bytes() -> None:
    vector = _embedder(_manifest(THREE), _means("nhwc", TensorProto.UINT8)).vector(PIXELS)
    assert vector * np.hypot(255, 51) == pytest.approx([255, 0, 51], abs=0.01)


def test_input_has_layout_and_scale_of_the_manifest() -> None:
    manifest = _manifest(
        {**THREE, "layout": "nchw", "mean": [0.5, 0.5, 0.5], "std": [0.5, 0.25, 0.5]},
        input=[1, 3, 4, 6],
    )
    vector = _embedder(manifest, _means("nchw")).vector(PIXELS)
    expected = np.array([1, -2, -0.6])
    assert vector == pytest.approx(expected / np.linalg.norm(expected), abs=1e-4)


@pytest.mark.parametrize(
    ("wrong", "says"),
    [
        ({"runtime": "ssdlite"}, "'ssdlite'"),
        ({"vectors": None}, '"vectors"'),
        ({"vectors": {"dimensions": 3, "layout": "hwc"}}, "'hwc'"),
        ({"vectors": {"dimensions": 3, "layout": "nchw"}}, "input"),
        ({"input": [1, 224, 224]}, "[1, 224, 224]"),
        ({"vectors": {"dimensions": 0}}, "dimensions"),
        ({"vectors": {"dimensions": 4096}}, "2000"),
        ({"vectors": {"dimensions": 3, "mean": [0, 0, 0]}}, "std"),
        (
            {"vectors": {"dimensions": 3, "mean": [0, 0, 0], "std": [1, 0, 1]}},
            "std",
        ),
    ],
)
def test_invalid_manifest_is_refused(wrong: Mapping[str, object], says: str) -> None:
    check_embedding_model(_manifest(THREE))
    with pytest.raises(ModelError, match="mine@1") as caught:
        check_embedding_model(_manifest(**{"vectors": THREE, **wrong}))
    assert says in str(caught.value)


def test_network_that_differs_from_its_manifest_is_refused() -> None:
    bytes_too_many = _means("nhwc", TensorProto.UINT8)
    with pytest.raises(ModelError, match=r"\b3\b.*\b512\b"):
        _embedder(_manifest({"dimensions": 512}), bytes_too_many)
    with pytest.raises(ModelError, match="picture"):
        _embedder(_manifest(THREE), _means("nchw"))
    with pytest.raises(ModelError, match=r"mine\.onnx"):
        _embedder(_manifest(THREE), b"no network")


def test_embedding_format_survives_json() -> None:
    manifest = _manifest({**THREE, "mean": [0.1, 0.2, 0.3], "std": [1, 1, 1]})
    assert manifest.vectors == EmbeddingFormat(dimensions=3, mean=(0.1, 0.2, 0.3), std=(1, 1, 1))
    assert ModelManifest.from_json(manifest.to_json()) == manifest
    with pytest.raises(ValueError, match="size"):
        ModelManifest.from_json(manifest.to_json().replace("dimensions", "size"))
