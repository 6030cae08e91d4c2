"""Lets all API processes of a machine use the vision-language worker of the first one.

A connection carries one line of JSON in each direction. A client that hangs up cancels its request.
"""

import asyncio
import json
from base64 import b64decode, b64encode
from collections.abc import Sequence
from contextlib import closing, suppress
from pathlib import Path

from kilocam.analysis.errors import AnalysisError, WorkerError
from kilocam.core.background import in_background
from kilocam.core.network.stream_server import StreamServer
from kilocam.roles.api.vision_worker import InstalledVisionModel
from kilocam.visual_search.picture_checks.interfaces import VisionModel

_MAX_LINE_BYTES = 4 * 1024 * 1024
_TIMEOUT_S = 300.0


class SharedVisionModel(InstalledVisionModel):
    """The `VisionModel` of a further API process."""

    def __init__(self, directory: Path, socket: Path) -> None:
        super().__init__(directory)
        self._socket = socket

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question; raises `WorkerError`."""
        return list(map(float, await self._call(jpeg, list(questions), is_urgent=is_urgent)))

    async def caption(self, jpegs: Sequence[bytes], question: str) -> str:
        """One sentence about the first picture; raises `WorkerError`."""
        [text] = await self._call(jpegs[0], question, is_urgent=False)
        return str(text)

    async def _call(
        self, jpeg: bytes, asked: list[str] | str, *, is_urgent: bool
    ) -> Sequence[float | str]:
        """`asked` is a list of yes/no questions, or the question for a caption."""
        try:
            reader, writer = await asyncio.open_unix_connection(self._socket)
            with closing(writer):
                writer.write(_line([b64encode(jpeg).decode(), asked, is_urgent]))
                answers: list[float | str] | str = json.loads(await reader.readline())
        except (OSError, ValueError) as error:
            raise WorkerError(f"the first API process does not answer ({error})") from None
        if isinstance(answers, str):
            raise WorkerError(answers)
        return answers

    def keep_loaded(self) -> None:
        """The first process does that, because it checks the alerts."""


async def share_vision_model(model: VisionModel, socket: Path) -> StreamServer:
    """Answer each `SharedVisionModel` until the result is closed."""

    async def answer(request: bytes, writer: asyncio.StreamWriter) -> None:
        jpeg, asked, is_urgent = json.loads(request)
        try:
            if isinstance(asked, str):
                writer.write(_line([await model.caption([b64decode(jpeg)], asked)]))
            else:
                writer.write(_line(await model.ask(b64decode(jpeg), asked, is_urgent=is_urgent)))
        except AnalysisError as error:
            writer.write(_line(str(error)))

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, ValueError):
            async with asyncio.timeout(_TIMEOUT_S):
                request = await reader.readline()
                async with in_background(answer(request, writer)):
                    await reader.read(1)

    server = StreamServer(serve)
    await asyncio.to_thread(socket.unlink, missing_ok=True)
    await server.listen_unix(socket, limit=_MAX_LINE_BYTES)
    await asyncio.to_thread(socket.chmod, 0o600)
    return server


def _line(value: object) -> bytes:
    return json.dumps(value).encode() + b"\n"
