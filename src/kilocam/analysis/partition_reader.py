"""Reads the windows of leased partitions from the queue, and offers them to the scheduler.

After an outage a second task reads the backlog, so that live windows do not wait for it.
"""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field

from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.interfaces import ResultStorage, WindowSource
from kilocam.analysis.options import AnalysisOptions
from kilocam.analysis.result_writer import LeasedPartition, ResultWriter
from kilocam.analysis.retry import TEMPORARY_ERRORS, Retry
from kilocam.analysis.scheduling.checkpoint import CheckpointTracker
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.window_spans import trace_received
from kilocam.core import CameraKey, Clock, GopRef
from kilocam.core.bus import StreamBacklog, StreamPosition
from kilocam.events.kinds.analysis_results import ResumePoint

BACKLOG_READ_DELAY_S = 0.000_2
"""Pause for each window read from an outage, over all partitions, to leave time for live windows.
An hour of 1000 cameras is read in 6 minutes."""


@dataclass(slots=True, kw_only=True)
class PartitionReader:
    """Reads from each partition's checkpoint on, as long as there is room for more windows."""

    source: WindowSource
    storage: ResultStorage
    scheduler: Scheduler
    writer: ResultWriter
    states: DetectionStateStore
    partitions: Mapping[int, LeasedPartition]
    retry: Retry
    options: AnalysisOptions
    clock: Clock
    on_offered: Callable[[], None]
    wait_until_settled: Callable[[], Awaitable[None]]
    """Waits until one more window has been analysed or skipped, which frees memory."""
    _backlog_lock: asyncio.Lock = field(default_factory=asyncio.Lock, init=False)
    """Lets one partition at a time read its backlog."""

    async def run(self, partition: int) -> None:
        """Read a partition until cancelled."""
        resume = await self.retry.attempt_until_done(
            "resume", lambda: self.storage.load_checkpoint(partition)
        )
        lease = self.partitions[partition]
        for key, objects in resume.objects.items():
            self.states.resume(key, objects)
        checkpoint = lease.checkpoint = CheckpointTracker(resume.position)
        backlog = await self._find_backlog(partition, resume.position)
        async with asyncio.TaskGroup() as readers:
            after = resume.position
            if backlog is not None:
                lease.backlog_start_us = await self._oldest_us(partition, resume.position)
                checkpoint.split(backlog.upto)
                readers.create_task(self._read_backlog(partition, lease, resume, backlog.upto))
                after = backlog.upto
            async with aclosing(self._read(partition, after)) as messages:
                async for refs, position in messages:
                    self._offer_windows(partition, refs, position, checkpoint, resume)
                    await self._have_room()

    async def _oldest_us(self, partition: int, after: StreamPosition | None) -> int:
        """Start of the first window after a position; call it only if there is one."""
        async with aclosing(self._read(partition, after)) as messages:
            async for refs, _ in messages:
                if refs:
                    return min(ref.start_us for ref in refs)
        raise AssertionError

    async def _read_backlog(
        self, partition: int, lease: LeasedPartition, resume: ResumePoint, end: StreamPosition
    ) -> None:
        """Read the windows that an outage left in the queue, up to the position `end`.

        Their analysis waits until all are read or memory is half full, so that the newest come
        first.
        """
        checkpoint = lease.checkpoint
        assert checkpoint is not None
        self.scheduler.pause_backlog(partition, end)
        await asyncio.sleep(self.options.backlog_delay_s)
        async with aclosing(self._read(partition, resume.position)) as messages:
            async for refs, position in messages:
                if position <= end:
                    self._offer_windows(partition, refs, position, checkpoint, resume)
                if position >= end:
                    break
                async with self._backlog_lock:
                    await asyncio.sleep(len(refs) * BACKLOG_READ_DELAY_S)
                if not self._has_room(share=0.5):
                    self._start_backlog(partition)
                    await self._have_room(share=0.5)
        checkpoint.finish_backlog()
        lease.backlog_start_us = None
        self._start_backlog(partition)

    def _start_backlog(self, partition: int) -> None:
        self.scheduler.resume_backlog(partition)
        self.on_offered()

    async def _read(
        self, partition: int, after: StreamPosition | None
    ) -> AsyncGenerator[tuple[Sequence[GopRef], StreamPosition]]:
        """Read the windows of a partition without end and reconnect after errors."""
        while True:
            try:
                async with aclosing(self.source.read(partition, after)) as messages:
                    async for refs, position in messages:
                        after = position
                        yield refs, position
                raise ConnectionError("the queue ended the stream of windows")
            except TEMPORARY_ERRORS as error:
                await self.retry.wait_after_failure("read", error)

    async def _find_backlog(
        self, partition: int, after: StreamPosition | None
    ) -> StreamBacklog | None:
        """The partition's unread messages, if they are old enough to need a second reader."""
        backlog = await self.retry.attempt_until_done(
            "read", lambda: self.source.unread(partition, after)
        )
        old = backlog and self.clock.wall_us() - backlog.since_us > self.options.backlog_age_us
        return backlog if old else None

    def _offer_windows(
        self,
        partition: int,
        refs: Sequence[GopRef],
        position: StreamPosition,
        checkpoint: CheckpointTracker,
        resume: ResumePoint,
    ) -> None:
        lease = self.partitions.get(partition)
        if lease is None or lease.checkpoint is not checkpoint:
            return  # the lease was revoked; the backlog reader ends a moment later
        checkpoint.record_read(position, len(refs))
        trace_received(refs, partition, position)
        now_us, known_count = self.clock.wall_us(), 0
        for ref in refs:
            key = CameraKey(ref.tenant, ref.camera)
            if ref.start_us <= lease.first_us.get(key, ref.start_us):
                lease.first_us[key] = ref.start_us
            known = resume.windows and (key, ref.start_us) in resume.windows
            if known or not self.scheduler.offer(ref, position, now_us, partition):
                known_count += 1
            else:
                lease.offered_us[key] = now_us
        if known_count:
            checkpoint.record_settled(position, known_count)
        self.on_offered()

    async def _have_room(self, share: float = 1.0) -> None:
        while not self._has_room(share):
            await self.wait_until_settled()

    def _has_room(self, share: float) -> bool:
        limit = self.options.max_in_memory * share
        return self.scheduler.in_memory + self.writer.unsaved_skipped <= limit
