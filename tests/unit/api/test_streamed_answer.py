"""A streamed answer has keepalives while it takes long, and clients read only a whole one."""

import asyncio
from collections.abc import AsyncGenerator
from unittest.mock import AsyncMock, Mock

import pytest

from kilocam.api import sse
from kilocam.core.network.streamed_answer import read_outcome


@pytest.mark.asyncio
@pytest.mark.parametrize("name", ["answer", "problem"])
async def test_keepalives_are_sent_until_the_outcome(monkeypatch, name: str) -> None:
    monkeypatch.setattr(sse, "KEEPALIVE_S", 0.001)
    is_done = asyncio.Event()

    async def work() -> AsyncGenerator[tuple[str, str]]:
        yield "step", "{}"
        await is_done.wait()
        yield name, '{"status": 503}'

    request = Mock(receive=asyncio.Event().wait)
    stream = b""
    async for part in (await sse.endpoint_sse_response(request, work(), AsyncMock())).body_iterator:
        stream += part.encode()
        if stream.count(b"\n: ") == 3:
            is_done.set()
    assert read_outcome(stream) == (name == "answer", {"status": 503})
    is_answer, problem = read_outcome(stream[:-3])
    assert (is_answer, "cut off" in problem["detail"]) == (False, True)
