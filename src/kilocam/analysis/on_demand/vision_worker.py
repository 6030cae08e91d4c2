"""Runs the built-in vision-language model in one worker process, urgent pictures first.

The first API process of a machine has the worker; the others reach it through a socket.
"""

from base64 import b64decode, b64encode
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from functools import partial
from pathlib import Path

from kilocam.analysis.enrichments.vision_language.types import CaptionTask, VisionTask
from kilocam.analysis.models.manifest import is_installed, vision_model_name
from kilocam.analysis.on_demand.model_worker import (
    AWAITED,
    IDLE_S,
    ModelWorker,
    call_worker,
    installed_reference,
    share_worker,
)
from kilocam.core.network.stream_server import StreamServer
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel

_AWAITED = replace(AWAITED, max_rss_bytes=1536 * 1024**2)
_IN_IDLE_TIME = replace(_AWAITED, start_s=86_400, task_s=86_400)
"""A full machine may have no time for it until the night."""


class InstalledVisionModel:
    """The part of a `VisionModel` that the folder of models tells."""

    parallel_count = 1
    is_small = takes_one_picture = True
    is_blind = False

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def name(self) -> str:
        """Empty while the model is not installed."""
        name = vision_model_name(self._directory)
        return name if is_installed(name, self._directory) else ""

    def reference(self) -> str:
        """Name and version."""
        return installed_reference(vision_model_name(self._directory), self._directory)

    def max_pictures(self, _questions: Sequence[str], _spent_tokens: int, /) -> None:
        """Only time limits them: pictures cost no money here."""


class LocalVisionModel(InstalledVisionModel):
    """A `VisionModel` that answers within `serving`; with `in_idle_time`, when a core is free."""

    def __init__(
        self, directory: Path, idle_s: float = IDLE_S, *, in_idle_time: bool = False
    ) -> None:
        super().__init__(directory)
        kind, options = ("describe", _IN_IDLE_TIME) if in_idle_time else ("vision", _AWAITED)
        self._worker = ModelWorker[VisionTask, float | str](
            partial(vision_model_name, directory), kind, directory, idle_s, options
        )
        self.pool = self._worker.pool

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question. Cancelling it leaves the worker running.

        Raises:
            AnalysisError: the model does not work, or too many pictures wait.
        """
        tasks = [VisionTask(jpeg=jpeg, question=each) for each in questions]
        return list(map(float, await self._worker.do(tasks, is_urgent=is_urgent)))

    async def caption(self, jpegs: Sequence[bytes], question: str) -> str:
        """One sentence about the first picture; otherwise like `ask`."""
        [text] = await self._worker.do([CaptionTask(jpeg=jpegs[0], question=question)])
        return str(text)

    def keep_loaded(self) -> None:
        """Begin to load the model if it is installed, and postpone the worker's end."""
        if self.name():
            self._worker.wake()

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Answer until the context ends, then stop the worker."""
        return self._worker.serving()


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
