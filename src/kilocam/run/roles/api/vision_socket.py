"""Lets all API processes of a machine use the vision-language worker of the first one."""

from base64 import b64decode, b64encode
from collections.abc import Sequence
from pathlib import Path

from kilocam.analysis.on_demand.model_worker import call_worker, share_worker
from kilocam.analysis.on_demand.vision_worker import InstalledVisionModel
from kilocam.core.network.stream_server import StreamServer
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel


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
        return await call_worker(self._socket, [b64encode(jpeg).decode(), asked, is_urgent])

    def keep_loaded(self) -> None:
        """The first process does that, because it checks the alerts."""


async def share_vision_model(model: VisionModel, socket: Path) -> StreamServer:
    """Answer each `SharedVisionModel` until the result is closed."""

    async def answer(jpeg: str, asked: list[str] | str, is_urgent: bool) -> Sequence[float | str]:
        if isinstance(asked, str):
            return [await model.caption([b64decode(jpeg)], asked)]
        return await model.ask(b64decode(jpeg), asked, is_urgent=is_urgent)

    return await share_worker(answer, socket)
