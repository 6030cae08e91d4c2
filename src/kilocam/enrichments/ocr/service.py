"""Runs OCR on the requests of its queue, in one worker for a share of a core; stores the text."""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import ClassVar, Protocol

from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, CameraSwitch, TaskWorkers, always_on
from kilocam.analysis.pictures import PieceSource
from kilocam.analysis.retry import FAILED, Retry, read_footage
from kilocam.analysis.throttled_service import ThrottledService
from kilocam.core import CameraKey, Clock, Window
from kilocam.core.types.analysis_results import Contribution, ResultRejected
from kilocam.enrichments.ocr.request_queue import (
    OcrOptions,
    OcrQueue,
    OcrRequest,
)
from kilocam.enrichments.ocr.text_tracker import MAX_AGE_US, MAX_TEXTS
from kilocam.enrichments.ocr.types import OcrOutcome, OcrTask

_log = logging.getLogger(__name__)


StoredTexts = Callable[[CameraKey, int, int], Awaitable[Sequence[Contribution]]]
"""Loads up to a number of a camera's text events that had not ended at a time."""


class OcrStorage(Protocol):
    """Stores OCR text; implemented over `events.EnrichmentStore`."""

    async def save_ocr_text(self, window: Window, texts: Sequence[Contribution]) -> None:
        """Replace the OCR text of a window in one transaction.

        Raises:
            ResultDeferred, ResultRejected: The text cannot be stored.
        """
        ...


@dataclass(slots=True)
class OcrService(ThrottledService[OcrRequest]):
    """Runs OCR on windows that detection has analysed. An `AnalysisObserver`."""

    name: ClassVar[str] = "OCR"
    footage: PieceSource
    readers: TaskWorkers[OcrTask, OcrOutcome]
    sink: OcrStorage
    clock: Clock
    options: OcrOptions = field(default_factory=OcrOptions)
    is_on: CameraSwitch = always_on
    stored_texts: StoredTexts | None = None
    """Without it, a sign gets a new event after a restart."""
    counts: Counter[str] = field(default_factory=Counter)
    """Requests (`wished`) end as `replaced`, `expired`, `unreadable`, `failed`, `refused`,
    `off` or `read`, unless their camera moves to another process. `kept` counts stored results;
    `lines` and `cost_us` are totals."""
    problem: str = ""
    """Why OCR does not run; empty if it does."""
    _key_frames_only: bool = field(init=False, default=False)
    _queue: OcrQueue = field(init=False)
    _wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)
    _retry: Retry = field(init=False)

    def __post_init__(self) -> None:
        self._queue = OcrQueue(self.options, self.counts)
        self._retry = Retry(self.options.read_timeout_s)

    def looked(self, summary: AnalysisSummary) -> None:
        """Queue the region of an analysed window that is due for OCR."""
        self._key_frames_only = summary.key_frames_only
        if self._queue.add_summary(summary, self.clock.monotonic_us()):
            self._wake.set()  # not for each window: `take` looks at all requests

    def dropped(self, partition: int) -> None:
        """Remove the cameras of a partition that this process no longer owns."""
        self._queue.drop(partition)

    @property
    def _core_share(self) -> float:
        return self.options.min_core_share if self._key_frames_only else self.options.core_share

    async def _next_request(self) -> OcrRequest | None:
        return self._queue.take(self.clock.monotonic_us())

    async def _process(self, request: OcrRequest) -> int | None:
        """Run OCR and store the text. Returns the CPU time, or None after a failure."""
        is_on = await self._retry.attempt("reading options", self.is_on(request.summary.key))
        if is_on is FAILED:
            self.counts["failed"] += 1
            return 0
        if not is_on:
            self.counts["off"] += 1
            self._queue.pause(request.summary.key, self.clock.monotonic_us())
            return 0
        if not await self._adopt_stored_texts(request):
            self.counts["failed"] += 1
            return 0
        try:
            outcome = await self._run_ocr(request)
        except FootageError:
            self.counts["unreadable"] += 1
        except WorkerError as error:
            self.counts["failed"] += 1
            _log.warning("OCR failed, the picture is skipped: %s", error)
        except ModelError as error:
            self.counts["failed"] += 1
            await self._pause(error)
        else:
            self.problem = ""
            self.counts["cost_us"] += outcome.cost_us
            self.counts["lines"] += len(outcome.lines)
            now_us = self.clock.monotonic_us()
            await self._store(request, self._queue.complete(request, outcome, now_us))
            return outcome.cost_us
        self._queue.failed(request, self.clock.monotonic_us())
        return None

    async def _adopt_stored_texts(self, request: OcrRequest) -> bool:
        """Load the texts of a camera that is new in this process; False if that fails."""
        key, since_us = request.summary.key, request.summary.window.start_us - MAX_AGE_US
        if self.stored_texts is None or not self._queue.lacks_stored_texts(key):
            return True
        loading = self.stored_texts(key, since_us, MAX_TEXTS)
        stored = await self._retry.attempt("loading OCR text", loading)
        if stored is not FAILED:
            self._queue.adopt(key, stored)
        return stored is not FAILED

    async def _run_ocr(self, request: OcrRequest) -> OcrOutcome:
        summary = request.summary
        window, from_us = summary.window, summary.gop_us
        if request.starting:
            from_us = request.starting.next_us
            window = replace(window, start_us=from_us, end_us=from_us + self.options.read_us)
        to_us = window.start_us + self.options.read_us
        footage = await read_footage(
            self.footage, summary.key, from_us, to_us, self.options.read_timeout_s
        )
        return await self.readers.do(
            OcrTask(key=summary.key, window=window, region=request.region, footage=footage)
        )

    async def _store(self, request: OcrRequest, texts: tuple[Contribution, ...]) -> None:
        window = request.summary.window
        if texts:
            try:
                stored = await self._retry.attempt_repeatedly(
                    "storing OCR text", lambda: self.sink.save_ocr_text(window, texts)
                )
            except ResultRejected as error:
                self.counts["refused"] += 1
                _log.warning("camera %s: OCR text was not stored: %s", request.summary.key, error)
                return
            self.counts["kept"] += stored is not FAILED
        self.counts["read"] += 1
