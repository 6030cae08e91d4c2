"""Embedding of uploaded pictures and of texts in the worker processes of an API server."""

import asyncio
import os
from collections.abc import AsyncIterator
from pathlib import Path

import numpy as np
import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.image_files import (
    TEXT,
    animated_image,
    encode_picture,
    oversized_png,
    three_colour_picture,
)
from tests.fakes.text_image_model import install_joint_model

from kilocam.analysis import (
    EMBEDDING_MODEL,
    models_directory,
)
from kilocam.analysis.on_demand.embedding_workers import (
    RETRY_US,
    EmbeddingWorkers,
    embedding_workers,
)
from kilocam.events import EncodeImage, EventsUnavailable, InvalidEventRequest

pytestmark = pytest.mark.asyncio
WHOLE = (0.0, 0.0, 1.0, 1.0)


def _workers(model: str = EMBEDDING_MODEL, folder: Path | None = None, clock=None):
    return embedding_workers(folder or models_directory(), model, None, clock or FakeClock())


@pytest_asyncio.fixture
async def workers() -> AsyncIterator[EmbeddingWorkers]:
    async with _workers() as opened:
        yield opened


async def test_part_of_a_picture_is_embedded_like_a_whole_one(workers: EmbeddingWorkers) -> None:
    encode = workers.encode_picture
    small = three_colour_picture(128, 128)
    scene = np.full((512, 512, 3), 90, np.uint8)
    scene[128:256, 256:384] = small
    alone = await encode(encode_picture(small, "png"), WHOLE)
    within = await encode(encode_picture(scene, "png"), (0.5, 0.25, 0.25, 0.25))
    beside = await encode(encode_picture(scene, "png"), WHOLE)
    assert alone.model == within.model
    assert np.dot(alone.vector, within.vector) > 0.99
    assert np.dot(alone.vector, beside.vector) < 0.9


async def test_malicious_files_are_refused_without_a_crash(
    workers: EmbeddingWorkers,
) -> None:
    encode = workers.encode_picture
    whole = encode_picture(three_colour_picture(600, 400))
    for data, says in (
        (TEXT, "no picture of JPEG, PNG or WebP"),
        (whole[: len(whole) // 2], "is broken"),
        (oversized_png(), "over 25 million pixels"),
        (animated_image("gif"), "no picture of JPEG, PNG or WebP"),
    ):
        with pytest.raises(InvalidEventRequest, match=says):
            await encode(data, WHOLE)
    await encode(animated_image("webp"), WHOLE)
    await encode(oversized_png(5_000), WHOLE)  # the largest allowed
    [pool] = workers.pools.values()
    assert (pool.counts.started, pool.counts.crashed) == (1, 0)


async def test_idle_worker_is_stopped(
    workers: EmbeddingWorkers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kilocam.analysis.on_demand.embedding_workers.IDLE_S", 0.05)
    for started in (1, 2):
        await workers.encode_picture(encode_picture(three_colour_picture()), WHOLE)
        [pool] = workers.pools.values()
        assert pool.counts.started == started
        async with asyncio.timeout(20):
            while pool.counts.recycled < started:
                await asyncio.sleep(0.02)
        assert _children() == 0


def _children() -> int:
    """Return the number of running workers."""
    children = Path(f"/proc/{os.getpid()}/task/{os.getpid()}/children").read_text().split()
    commands = [Path(f"/proc/{each}/cmdline").read_bytes() for each in children]
    return sum(b"embed_picture" in each for each in commands)


async def _refused(encode: EncodeImage) -> str:
    with pytest.raises(EventsUnavailable) as caught:
        await encode(encode_picture(three_colour_picture()), WHOLE)
    return str(caught.value)


async def test_search_without_a_model_names_the_setting() -> None:
    for model, says in (("", "analysis.likeness"), ("nobody", "nobody")):
        async with _workers(model) as workers:
            assert says in await _refused(workers.encode_picture)
            assert workers.appearance_model() == workers.description_model() == ""


async def test_joint_model_embeds_texts_and_pauses_while_it_is_broken(tmp_path: Path) -> None:
    reference, clock = install_joint_model(tmp_path), FakeClock()
    network = (tmp_path / "joint-text.onnx").read_bytes()
    (tmp_path / "joint-text.onnx").write_bytes(b"altered")
    async with _workers(reference, tmp_path, clock) as workers:
        assert workers.description_model() == "joint@1"
        with pytest.raises(EventsUnavailable, match="SHA-256 differs"):
            await workers.encode("joint@1", "a red coat")
        (tmp_path / "joint-text.onnx").write_bytes(network)
        with pytest.raises(EventsUnavailable, match="SHA-256 differs"):
            await workers.encode("joint@1", "a red coat")
        clock.advance(RETRY_US)
        vector = await workers.encode("joint@1", "a red coat")
    assert max(vector) == vector[0] > 0.5
