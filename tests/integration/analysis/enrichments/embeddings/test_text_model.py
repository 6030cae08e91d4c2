"""A joint model of a user embeds pictures and texts in worker processes."""

import hashlib
import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.fakes.text_image_model import DIMENSIONS, install_joint_model

from kilocam.analysis import ModelError, PoolOptions, WorkerPool
from kilocam.analysis.enrichments.embeddings.image_model import ObjectEmbedder
from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.models.manifest import Model, ModelManifest, load_model

RED, BLUE = (220, 20, 30), (10, 30, 200)


@pytest.fixture
def model(tmp_path: Path) -> Model:
    return load_model(install_joint_model(tmp_path), tmp_path)


def _picture(colour: tuple[int, int, int]) -> np.ndarray:
    return np.full((8, 8, 3), colour, np.uint8)


def test_text_is_most_similar_to_the_picture_it_describes(model: Model) -> None:
    def nothing(*_: object) -> Iterator[object]:
        return iter(())

    pictures = ObjectEmbedder(model, nothing)  # type: ignore[arg-type] # no footage is shown
    words = TextEmbedder(model)
    for text, is_it, other in (("a red coat", RED, BLUE), ("Blue car", BLUE, RED)):
        outcome = words.embed(TextEmbeddingTask(text=text))
        vector = np.array(outcome.vector)
        assert np.linalg.norm(vector) == pytest.approx(1, abs=1e-5)
        assert float(vector @ pictures.vector(_picture(is_it))) > 0.8
        assert float(vector @ pictures.vector(_picture(other))) < 0.5
        assert outcome.model == "joint@1"


def test_text_may_have_any_length(model: Model) -> None:
    words = TextEmbedder(model)
    for text in ("", "red " * 500, "☃ 雪"):
        assert len(words.embed(TextEmbeddingTask(text=text)).vector) == DIMENSIONS


@pytest.mark.asyncio
async def test_worker_embeds_texts(tmp_path: Path) -> None:
    command = enrichment_command(tmp_path, "embed_text", install_joint_model(tmp_path))
    async with WorkerPool(command, PoolOptions(workers=1)) as pool:
        here = TextEmbedder(load_model("joint", tmp_path)).embed(TextEmbeddingTask(text="red"))
        assert (await pool.do(TextEmbeddingTask(text="red"))).vector == pytest.approx(here.vector)


def _changed(model: Model, **more: object) -> Model:
    assert model.manifest.vectors is not None
    vectors = replace(model.manifest.vectors, **more)  # type: ignore[arg-type] # the test's own
    return replace(model, manifest=replace(model.manifest, vectors=vectors))


@pytest.mark.parametrize(
    ("wrong", "says"),
    [
        ({"text": "", "tokenizer": ""}, "texts"),
        ({"tokenizer": ""}, "tokens"),
        ({"tokens": 0}, "tokens"),
        ({"text": "elsewhere.onnx"}, "SHA-256"),
        ({"tokenizer": "joint-text.onnx"}, "loaded"),
        ({"text": "joint-tokenizer.json"}, "loaded"),
        ({"dimensions": 4}, r"\b3\b.*\b4\b"),
    ],
)
def test_inconsistent_joint_model_is_refused(
    model: Model, wrong: dict[str, object], says: str
) -> None:
    with pytest.raises(ModelError, match=says):
        TextEmbedder(_changed(model, **wrong))


def test_altered_tokenizer_is_refused(tmp_path: Path) -> None:
    install_joint_model(tmp_path)
    file = tmp_path / "joint-tokenizer.json"
    file.write_text(json.dumps(json.loads(file.read_text())))
    manifest = ModelManifest.from_json((tmp_path / "joint.json").read_text())
    altered = hashlib.sha256(file.read_bytes()).hexdigest()
    assert manifest.others[file.name] != altered
    with pytest.raises(ModelError, match="SHA-256"):
        load_model("joint", tmp_path)
