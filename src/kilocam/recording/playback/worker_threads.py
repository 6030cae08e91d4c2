"""Worker threads for blocking work, with a limit for each kind of work.

This is a separate thread pool. The event loop's own threads serve live video and DNS lookups, which
must not wait for footage from another machine.
"""

import asyncio
import threading
import time
from collections.abc import AsyncGenerator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial

from kilocam.recording.playback.browser_transcoding import TRANSCODER_CAPACITY
from kilocam.recording.playback.errors import Busy

_RETRY_S = 0.25


@dataclass(frozen=True, slots=True, kw_only=True)
class PlaybackLimits:
    """Limits of work at once; a request that waits longer than `wait_s` fails as `Busy`."""

    decodes: int = 2
    reads: int = 8
    transcodes: float = TRANSCODER_CAPACITY
    """Counted in pictures of 1920x1080."""
    wait_s: float = 15.0


class WorkerThreads:
    """Runs functions in threads. Each call waits for one of four limits."""

    def __init__(self, limits: PlaybackLimits) -> None:
        encodes = max(1, int(limits.transcodes))
        self._wait_s = limits.wait_s
        self._threads = ThreadPoolExecutor(2 * limits.decodes + encodes + limits.reads, "playback")
        self.decoding = asyncio.Semaphore(limits.decodes)
        self.previewing = asyncio.Semaphore(limits.decodes)
        self.encoding = asyncio.Semaphore(encodes)
        self.reading = asyncio.Semaphore(limits.reads)

    async def run[**P, T](
        self, limit: asyncio.Semaphore, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Run a function and return its result.

        Raises:
            Busy: the limit was reached for too long.
        """
        try:
            async with asyncio.timeout(self._wait_s):
                await limit.acquire()
        except TimeoutError:
            raise Busy("too much footage is being read at once; try again in a moment") from None
        try:
            return await self._in_thread(work, *args, **kwargs)
        finally:
            limit.release()

    async def run_patiently[**P, T](
        self, limit: asyncio.Semaphore, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Like `run`, but retry a function that raises `Busy`, because players would give up."""
        deadline = time.monotonic() + self._wait_s
        while True:
            try:
                return await self.run(limit, work, *args, **kwargs)
            except Busy:
                if time.monotonic() > deadline:
                    raise
            await asyncio.sleep(_RETRY_S)

    async def iterate[T](self, limit: asyncio.Semaphore, steps: Iterator[T]) -> AsyncGenerator[T]:
        """Run a generator step by step. Steps wait without a time limit, to complete the file."""
        shared = _Steps(steps)
        try:
            while True:
                async with limit:
                    step = await self._in_thread(shared.next)
                if step is None:
                    return
                yield step
        finally:
            await self._in_thread(shared.close)

    async def _in_thread[**P, T](
        self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        call = partial(work, *args, **kwargs)
        # In the caller's context, as with `asyncio.to_thread`.
        return await asyncio.wrap_future(self._threads.submit(copy_context().run, call))


class _Steps[T]:
    """A generator that can be closed while an abandoned worker thread still runs it."""

    def __init__(self, steps: Iterator[T]) -> None:
        self._steps: Iterator[T] | None = steps
        self._lock = threading.Lock()

    def next(self) -> T | None:
        """The next step; None at the end."""
        with self._lock:
            return None if self._steps is None else next(self._steps, None)

    def close(self) -> None:
        """Close the generator, after a running step."""
        with self._lock:
            steps, self._steps = self._steps, None
            close = getattr(steps, "close", None)
            if close is not None:
                close()
