"""Sets up the question service: the grammar, and the built-in or a connected language model."""

import logging
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from kilocam.analysis.enrichments.language.types import LanguageTask
from kilocam.analysis.errors import AnalysisError
from kilocam.analysis.models.manifest import is_installed, models_directory
from kilocam.analysis.on_demand.model_worker import (
    AWAITED,
    IDLE_S,
    ModelWorker,
    call_worker,
    share_worker,
)
from kilocam.ask import AskService, ConnectedModel, RewordingModel
from kilocam.ask.service import MODEL_TIMEOUT_S
from kilocam.core.llm import LlmError, LlmFailure, TextPrompt, llm_endpoint
from kilocam.core.network.stream_server import StreamServer
from kilocam.core.settings import LlmSettings
from kilocam.events.kinds.model_states import LANGUAGE_MODEL
from kilocam.run.installation.installation import Installation

_log = logging.getLogger(__name__)
_MIN_MACHINE_BYTES = 3_500_000_000
"""With less, the model would take the memory that recording needs."""
_MAX_WORKER_BYTES = 3 * 1024**3


class LocalLanguageModel:
    """The built-in `TextModel`. It answers within `worker.serving`, or else through `socket`."""

    def __init__(
        self, directory: Path, memory_bytes: int, socket: Path | None = None, idle_s: float = IDLE_S
    ) -> None:
        self._directory, self._memory_bytes, self._socket = directory, memory_bytes, socket
        self.worker = ModelWorker[LanguageTask, str](
            lambda: LANGUAGE_MODEL,
            "language",
            directory,
            idle_s,
            replace(AWAITED, max_rss_bytes=_MAX_WORKER_BYTES),
        )

    def name(self) -> str:
        """Empty while the model is not installed."""
        return LANGUAGE_MODEL if is_installed(LANGUAGE_MODEL, self._directory) else ""

    async def complete(self, prompt: TextPrompt, text: str) -> str:
        """One line; raises `LlmError`. Cancelling it leaves the worker running."""
        if self._memory_bytes < _MIN_MACHINE_BYTES:
            problem = f"{LANGUAGE_MODEL} needs 4 GB: raise machine.memory, or remove the model"
            self.worker.report_failure(problem)
            raise LlmError(problem, LlmFailure.BROKEN)
        try:
            if self._socket:
                return str((await call_worker(self._socket, [asdict(prompt), text]))[0])
            return (await self.worker.do([LanguageTask(prompt=prompt, text=text)]))[0]
        except AnalysisError as error:
            raise LlmError(str(error), LlmFailure.BROKEN) from error

    async def share(self, socket: Path) -> StreamServer:
        """Answer the models of the other API processes until the result is closed."""

        async def answer(prompt: dict[str, Any], text: str) -> Sequence[str]:  # Any: JSON
            return await self.worker.do([LanguageTask(prompt=TextPrompt(**prompt), text=text)])

        return await share_worker(answer, socket)


@asynccontextmanager
async def question_service(
    installation: Installation, *, is_first: bool
) -> AsyncIterator[AskService]:
    """The question service of one API process; its worker or connections end with it."""
    site = installation.settings.site
    async with AsyncExitStack() as stack:
        connected = None
        if installation.settings.llm.answers:
            model, connected = await _open_endpoint(installation.settings.llm, stack)
        else:
            model = await _open_built_in(installation, stack, is_first=is_first)
        yield AskService(model, connected=connected, zone=site.zone, language=site.language)


async def _open_built_in(
    installation: Installation, stack: AsyncExitStack, *, is_first: bool
) -> RewordingModel:
    limits, socket = installation.limits, installation.data.language_socket
    chat = LocalLanguageModel(models_directory(), limits.memory_bytes, None if is_first else socket)
    if is_first:
        await stack.enter_async_context(chat.worker.serving())
        if limits.api_processes > 1:
            stack.push_async_callback((await chat.share(socket)).close)
    return RewordingModel(chat)


async def _open_endpoint(
    settings: LlmSettings, stack: AsyncExitStack
) -> tuple[RewordingModel, ConnectedModel]:
    from kilocam.core.llm.client import LanguageModel  # loads an HTTP client

    endpoint = llm_endpoint(settings)
    _log.info("questions are sent to %s", endpoint.label)
    if endpoint.is_unencrypted:
        sent = "questions and pictures" if settings.looks else "questions"
        _log.warning("%s are sent to %s unencrypted; use https", sent, endpoint.label)
    tokens, limit_s = settings.tokens_per_question, settings.seconds_per_question
    chat = await stack.enter_async_context(
        LanguageModel(endpoint, limit_s=limit_s, use="questions", patience_s=MODEL_TIMEOUT_S / 2)
    )
    return RewordingModel(chat, tokens), ConnectedModel(chat, tokens, limit_s, settings.sends_names)
