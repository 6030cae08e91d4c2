"""Interfaces that the analysis service needs; `kilocam.run.roles` passes in the implementations."""

from collections.abc import AsyncGenerator, Mapping, Sequence
from typing import Protocol

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.detection.pixel_blocks import PixelBlocks
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.core import CameraKey, GopRef, Window
from kilocam.core.bus import LeaseChange, StreamBacklog, StreamPosition
from kilocam.core.light_values import light_value
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import (
    Contribution,
    ResumePoint,
    SkippedWindow,
    UnwrittenResults,
    WindowResult,
)


class WindowSource(Protocol):
    """Leased partitions of the queue, and the windows offered in each, in order."""

    async def next(self) -> LeaseChange:
        """Wait for the next change of the partition leases."""

    async def release(self, partition: int) -> None:
        """Give up the lease of a partition after `LeaseReturnRequested`."""

    def read(
        self, partition: int, after: StreamPosition | None
    ) -> AsyncGenerator[tuple[Sequence[GopRef], StreamPosition]]:
        """Read the windows of a partition without end, with the position of each message.

        Positions increase. `after=None` starts at the oldest message.
        """

    async def unread(self, partition: int, after: StreamPosition | None) -> StreamBacklog | None:
        """The age and end of a partition's messages after a position; None if there are none."""


class TaskWorkers[TaskT, OutcomeT](Protocol):
    """Processes that run tasks of one kind (`WorkerPool`)."""

    async def do(self, task: TaskT) -> OutcomeT:
        """Run a task.

        Raises:
            FootageError: the footage cannot be read or decoded.
            WorkerError, ModelError: see `WorkerPool.do`.
        """


@light_value
class AnalysisSummary:
    """The result of one analysis, for OCR, audio, embeddings, captions and the canary."""

    key: CameraKey
    window: Window
    gop_us: int
    """Start of the GOP that the window lies in."""
    changed: Box | None
    """The area that differs from the background."""
    has_moving_object: bool
    grey: Grey | None
    """The window's key frame in greyscale, reduced."""
    blocks: PixelBlocks | None = None
    """A sample of the key frame's unscaled pixels, for the checks of camera health."""
    has_audio: bool
    """The camera sends audio in a codec that can be decoded."""
    since_us: int | None = None
    """The camera's earliest footage that this analyst is responsible for starts at or after this
    time. None: at the start of this window."""
    key_frames_only: bool = False
    """Object detection is short of time, so less urgent services should pause."""
    objects: tuple[Contribution, ...] = ()
    """Contributions to events: of this window, and of the previous one if it was analysed whole."""
    unexplained: UnexplainedMotion | None = None
    """Motion of the key frame in which no object was found."""


class AnalysisObserver(Protocol):
    """Receives the results of live analysis. Its methods must return at once."""

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """A live window was analysed. Windows from the backlog are not reported."""

    def dropped(self, partition: int) -> None:
        """The lease of a partition has ended."""


class ResultStorage(Protocol):
    """Storage for analysis results (`kilocam.events` over Postgres)."""

    async def load_checkpoint(self, partition: int) -> ResumePoint:
        """Load the checkpoint of a partition for this version of the pipeline."""

    async def write_all(self, results: Sequence[WindowResult]) -> None:
        """Replace the contributions of each (camera, window start, version), all of one camera.

        The call is idempotent. A window is counted as analysed once, however often it is written.

        Raises:
            ResultDeferred: this window cannot be stored yet, others can; it is written again later.
            ResultRejected: it can never be stored; the caller then reports it as skipped.
        """

    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        """Count windows without objects as analysed, many in one transaction.

        Returns the windows that must be written one by one, and those to pass in again later
        because the database of their tenant is unavailable.
        """

    async def skip(self, windows: Sequence[SkippedWindow]) -> Sequence[SkippedWindow]:
        """Count windows as skipped, each once; an analysed window stays analysed.

        Returns the windows that cannot be stored yet. Windows that can never be stored are counted
        by the storage.
        """

    async def save_checkpoints(self, positions: Mapping[int, StreamPosition]) -> None:
        """Save checkpoints: all windows up to these positions are analysed or skipped."""
