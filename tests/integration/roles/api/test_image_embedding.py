"""Embedding of uploaded pictures with the default model in a worker process."""

import asyncio
import os
from collections.abc import AsyncIterator
from pathlib import Path

import numpy as np
import pytest
import pytest_asyncio
from tests.fakes.image_files import (
    TEXT,
    animated_image,
    encode_picture,
    oversized_png,
    three_colour_picture,
)

from kilocam.analysis import (
    EMBEDDING_MODEL,
    ImageEmbeddingPool,
    PoolOptions,
    models_directory,
    worker_command,
)
from kilocam.events import EncodeImage, EventsUnavailable, InvalidEventRequest
from kilocam.roles.api.image_embedding import ImageEncoder, image_encoder

pytestmark = pytest.mark.asyncio
WHOLE = (0.0, 0.0, 1.0, 1.0)


@pytest_asyncio.fixture
async def pool() -> AsyncIterator[ImageEmbeddingPool]:
    command = worker_command(models_directory(), "embed_picture", EMBEDDING_MODEL)
    pool = ImageEmbeddingPool(command, PoolOptions(workers=1))
    yield pool
    await pool.__aexit__()


async def test_part_of_a_picture_is_embedded_like_a_whole_one(pool: ImageEmbeddingPool) -> None:
    encode = ImageEncoder(pool).encode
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
    pool: ImageEmbeddingPool,
) -> None:
    encode = ImageEncoder(pool).encode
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
    assert (pool.counts.started, pool.counts.crashed) == (1, 0)


async def test_idle_worker_is_stopped(pool: ImageEmbeddingPool) -> None:
    encoder = ImageEncoder(pool, idle_s=0.05)
    stopping = asyncio.create_task(encoder.stop_when_idle())
    for started in (1, 2):
        await encoder.encode(encode_picture(three_colour_picture()), WHOLE)
        assert pool.counts.started == started
        async with asyncio.timeout(20):
            while pool.counts.recycled < started:
                await asyncio.sleep(0.02)
        assert _children() == 0
    stopping.cancel()
    await asyncio.wait([stopping])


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
    async with image_encoder("") as encode:
        assert "analysis.likeness" in await _refused(encode)
    async with image_encoder("nobody") as encode:
        assert "nobody" in await _refused(encode)
