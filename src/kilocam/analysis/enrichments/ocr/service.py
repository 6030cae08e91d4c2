"""Runs OCR on the requests of its queue, and stores the text."""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Protocol, override

from kilocam.analysis.enrichments.declaration import (
    PICTURE_US,
    TIMEOUT_S,
    DatabaseAway,
    EnrichmentService,
    Failure,
    PastWindows,
)
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions, OcrQueue, OcrRequest
from kilocam.analysis.enrichments.ocr.text_tracker import MAX_AGE_US, MAX_TEXTS
from kilocam.analysis.enrichments.ocr.types import OcrOutcome, OcrTask
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.retry import read_footage
from kilocam.core import CameraKey, Window, parse_timed_id
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import StoredAnalysis

StoredTexts = Callable[[CameraKey, int, int], Awaitable[Sequence[Contribution]]]
"""Loads up to a number of a camera's text events that had not ended at a time."""


class OcrStorage(Protocol):
    """Stores OCR text; implemented over `events.EnrichmentStore`."""

    async def save_ocr_text(self, window: Window, texts: Sequence[Contribution]) -> None:
        """Replace the OCR text of a window in one transaction.

        Raises:
            ResultDeferred, ResultRejected: The text cannot be stored.
        """


@dataclass(eq=False)
class OcrService(EnrichmentService[OcrRequest]):
    """Requests (`wished`) end as `replaced`, `expired`, `read` or a `Failure`.

    `kept` counts stored results, and `lines` is a total.
    """

    readers: TaskWorkers[OcrTask, OcrOutcome]
    sink: OcrStorage
    options: OcrOptions = field(default_factory=OcrOptions)
    stored_texts: StoredTexts | None = None
    """Without it, a sign gets a new event after a restart."""
    is_known_off: Callable[[CameraKey], bool] = lambda _: False
    """Such a camera makes no request, because each one costs a look at all others."""

    def __post_init__(self) -> None:
        self._queue = OcrQueue(self.options, self.counts)
        self.queues = (self._queue,)

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        if self.is_known_off(summary.key):
            self._queue.pause(summary.key, self.clock.monotonic_us())
        elif self._queue.add_summary(summary, self.clock.monotonic_us()):
            self.wake.set()  # not for each window: `take` looks at all requests

    @override
    def dropped(self, partition: int) -> None:
        self._queue.drop(partition)

    @override
    def catch_up(self, stored: StoredAnalysis) -> Iterator[None]:
        return self._queue.add_stored(stored, self.clock.monotonic_us)

    @override
    def replay_windows(
        self, past: PastWindows, memory: dict[str, Any]
    ) -> Iterator[AnalysisSummary]:
        self._queue.resume(past.key, past.texts, memory)
        yield from past.summaries
        memory.update(self._queue.memory_of(past.key))

    @override
    async def take(self) -> OcrRequest | None:
        return self._queue.take(self.clock.monotonic_us())

    @override
    async def run(self, request: OcrRequest) -> None:
        key, window = request.key, request.summary.window
        if self.stored_texts is not None and self._queue.lacks_stored_texts(key):
            loading = self.stored_texts(key, window.start_us - MAX_AGE_US, MAX_TEXTS)
            self._queue.adopt(key, await self.load("loading OCR text", loading))
        outcome = await self._read(request)
        self.check_not_erased(key, outcome.at_us)
        self.counts["lines"] += len(outcome.lines)
        if texts := self._complete(request, outcome):
            with suppress(DatabaseAway):
                await self.store("storing OCR text", lambda: self.sink.save_ocr_text(window, texts))
                self.counts["kept"] += 1
        self.counts["read"] += 1

    @override
    def fail(self, request: OcrRequest, failure: Failure) -> None:
        super().fail(request, "failed" if failure == "away" else failure)
        if failure == "off":
            self._queue.pause(request.key, self.clock.monotonic_us())
        elif failure in ("unreadable", "no_model", "failed"):
            self._queue.failed(request, self.clock.monotonic_us())

    def _complete(self, request: OcrRequest, outcome: OcrOutcome) -> tuple[Contribution, ...]:
        """No text goes on across an erased time: its remembered words may be from there."""
        until_us = max(outcome.at_us, request.summary.window.start_us) + 1
        erased_us = max((each.end_us for each in self.erased(request.key, 0, until_us)), default=0)

        def is_cut(event_id: str) -> bool:
            # An id has its time in whole milliseconds.
            return (parse_timed_id(event_id) or 0) < erased_us // 1000 * 1000

        self._queue.forget(request.key, is_cut)
        texts = self._queue.complete(request, outcome, self.clock.monotonic_us())
        return tuple(each for each in texts if not is_cut(each.event_id))

    async def _read(self, request: OcrRequest) -> OcrOutcome:
        key, window, from_us = request.key, request.summary.window, request.summary.gop_us
        if request.starting:
            from_us = request.starting.next_us
            window = replace(window, start_us=from_us, end_us=from_us + PICTURE_US)
        to_us = window.start_us + PICTURE_US
        footage = await read_footage(self.footage, key, from_us, to_us, TIMEOUT_S)
        task = OcrTask(key=key, window=window, region=request.region, footage=footage)
        return await self.compute(self.readers, task)
