"""Runs the built-in vision-language model in one worker process, urgent pictures first.

The worker starts with the first picture, and stops when it has been idle for a while.
"""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from kilocam.analysis import (
    ModelError,
    PoolOptions,
    WorkerError,
    WorkerPool,
    load_manifest,
)
from kilocam.analysis.errors import AnalysisError, WorkerStartError
from kilocam.analysis.models.manifest import is_installed
from kilocam.core.background import in_background
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.model_states import VISION_MODEL
from kilocam.enrichments.vision_language.types import CaptionTask, VisionTask
from kilocam.enrichments.worker import enrichment_command

_log = logging.getLogger(__name__)
IDLE_S = 300.0
RETRY_S = 30.0
"""A model that did not start is not tried again for this long."""
_FAILURE_SHOWN_S = 3_600.0
"""Only a picture starts the worker, so no further attempt may come."""
MAX_WAITING = 64
"""Pictures of each priority; more are refused."""
_OPTIONS = PoolOptions(workers=1, start_s=120, task_s=120)
"""On a busy machine, the worker gets a small share of a core."""


class _WaitingPicture(NamedTuple):
    tasks: Sequence[VisionTask]
    answers: asyncio.Future[Sequence[float | str]]


class InstalledVisionModel:
    """The part of a `VisionModel` that the folder of models tells."""

    parallel_count = 1
    is_small = True

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def name(self) -> str:
        """Empty while the model is not installed."""
        return VISION_MODEL if is_installed(VISION_MODEL, self._directory) else ""

    def reference(self) -> str:
        """Name and version."""
        with suppress(ModelError):  # the worker reports it
            return self.name() and load_manifest(VISION_MODEL, self._directory).reference
        return VISION_MODEL

    def max_pictures(self, _questions: Sequence[str], _spent_tokens: int, /) -> None:
        """Only time limits them: pictures cost no money here."""


class LocalVisionModel(InstalledVisionModel):
    """A `VisionModel` that answers within `serving`."""

    def __init__(self, directory: Path, idle_s: float = IDLE_S) -> None:
        super().__init__(directory)
        options = replace(_OPTIONS, idle_s=idle_s)
        self.pool = WorkerPool[VisionTask, float | str](
            enrichment_command(directory, "vision"), options
        )
        self._urgent: deque[_WaitingPicture] = deque()
        self._others: deque[_WaitingPicture] = deque()
        self._wake = asyncio.Event()
        self._loaded = ""
        """The reference of the worker's model."""
        self._failure = "", 0.0
        """Why the worker did not start, and when to try again."""

    async def ask(
        self, jpeg: bytes, questions: Sequence[str], *, is_urgent: bool = False
    ) -> Sequence[float]:
        """The probability of "yes" for each question. Cancelling it leaves the worker running.

        Raises:
            AnalysisError: the model does not work, or too many pictures wait.
        """
        tasks = [VisionTask(jpeg=jpeg, question=each) for each in questions]
        return list(map(float, await self._do(tasks, self._urgent if is_urgent else self._others)))

    async def caption(self, jpegs: Sequence[bytes], question: str) -> str:
        """One sentence about the first picture; otherwise like `ask`."""
        [text] = await self._do([CaptionTask(jpeg=jpegs[0], question=question)], self._others)
        return str(text)

    async def _do(
        self, tasks: Sequence[VisionTask], queue: deque[_WaitingPicture]
    ) -> Sequence[float | str]:
        if len(queue) >= MAX_WAITING:
            raise WorkerError(f"{MAX_WAITING} pictures wait for {VISION_MODEL}; try again later")
        picture = _WaitingPicture(tasks, asyncio.get_running_loop().create_future())
        queue.append(picture)
        self._wake.set()
        return await picture.answers

    def keep_loaded(self) -> None:
        """Begin to load the model if it is installed, and postpone the worker's end."""
        if self.name():
            self._wake.set()

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Answer until the context ends, then stop the worker."""
        return in_background(self._run())

    async def _run(self) -> None:
        try:
            while True:
                await self._wake.wait()
                self._wake.clear()
                with suppress(AnalysisError):  # the pictures that wait get the error
                    await self._load()
                while queue := self._urgent or self._others:
                    await self._answer(queue.popleft())
        finally:
            await self.pool.__aexit__()

    async def _answer(self, picture: _WaitingPicture) -> None:
        if picture.answers.cancelled():
            return
        with suppress(asyncio.InvalidStateError):  # it was cancelled meanwhile
            try:
                await self._load()
                picture.answers.set_result([await self.pool.do(each) for each in picture.tasks])
            except AnalysisError as error:
                picture.answers.set_exception(error)

    async def _load(self) -> None:
        reference, (problem, retry_s) = self.reference(), self._failure
        if time.monotonic() < retry_s:
            raise ModelError(problem)
        if not reference or reference != self._loaded:
            await self.pool.stop_idle()
        failure = LastingFailure(TASK_FAILING, "models", f"starting {VISION_MODEL}", after_s=0)
        try:
            await self.pool.keep_started()
        except (ModelError, WorkerStartError) as error:
            if str(error) != problem:
                _log.warning("the vision-language model does not start: %s", error)
            self._failure = str(error), time.monotonic() + RETRY_S
            if reference:  # a model that nobody has added is no fault
                failure.report(str(error), valid_s=_FAILURE_SHOWN_S)
            raise
        failure.clear()
        self._loaded = reference
