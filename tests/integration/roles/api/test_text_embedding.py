"""Text embedding of searches with a joint model in a worker process."""

from pathlib import Path

import pytest
from tests.fakes.text_image_model import install_joint_model

from kilocam.analysis import EMBEDDING_MODEL
from kilocam.roles.api.text_embedding import RETRY_S, TextEncoder, text_encoder

pytestmark = pytest.mark.asyncio


@pytest.fixture
def models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A models directory for the test."""
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path))
    (tmp_path / "models").mkdir()
    return tmp_path / "models"


async def test_joint_model_embeds_texts(models: Path) -> None:
    async with text_encoder(install_joint_model(models)) as known:
        assert known is not None
        outcome = await known.encode("a red coat")
    assert outcome is not None
    assert outcome.model == "joint@1"
    assert max(outcome.vector) == outcome.vector[0] > 0.5


@pytest.mark.parametrize("reference", ["", EMBEDDING_MODEL, "nobody"])
async def test_image_model_starts_no_text_encoder(reference: str) -> None:
    async with text_encoder(reference) as known:
        assert known is None


async def test_broken_model_pauses_text_embedding(
    models: Path,
) -> None:
    reference = install_joint_model(models)
    network = (models / "joint-text.onnx").read_bytes()
    (models / "joint-text.onnx").write_bytes(b"altered")
    async with text_encoder(reference) as known:
        assert known is not None
        now_s = 0.0
        patient = TextEncoder(known.pool, lambda: now_s)
        assert await patient.encode("red") is None
        (models / "joint-text.onnx").write_bytes(network)
        started = known.pool.counts.started
        assert await patient.encode("red") is None  # still paused
        assert known.pool.counts.started == started
        now_s = RETRY_S
        assert await patient.encode("red") is not None
