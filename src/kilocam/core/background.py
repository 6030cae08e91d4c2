"""Work that runs beside a block of code."""

import asyncio
import math
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Coroutine
from concurrent.futures import Future
from contextlib import asynccontextmanager, suppress

_BEAT_S, _BEAT_PHASE_S = 0.5, 0.06
"""Periodic tasks wake at this interval, with this offset. A small recorder reads its cameras each
half second, and announces windows that much later."""


@asynccontextmanager
async def in_background(work: Coroutine[object, object, object]) -> AsyncIterator[None]:
    """Run `work` as a task until the context ends; its error is raised only then."""
    task = asyncio.create_task(work)
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def run_together(*work: Coroutine[object, object, object]) -> None:
    """Run all to their ends. Unlike `asyncio.gather`, a failure of one leaves no other running."""
    async with asyncio.TaskGroup() as group:
        for each in work:
            group.create_task(each)


async def cancel_tasks(tasks: Collection[asyncio.Task[object]]) -> None:
    """Cancel tasks and wait for their ends; their errors are dropped."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def wait_for_event(event: asyncio.Event, timeout_s: float | None) -> bool:
    """Wait until the event is set; False if the time has passed before."""
    try:
        async with asyncio.timeout(timeout_s):
            return await event.wait()
    except TimeoutError:
        return False


def align_pause(seconds: float) -> float:
    """About this pause of a periodic task, so that all such tasks of a machine wake up together.

    Waking up costs more than most of them do. Short pauses stay as they are.
    """
    if seconds < _BEAT_S:
        return seconds
    return seconds - math.remainder(time.monotonic() + seconds - _BEAT_PHASE_S, _BEAT_S)


async def poll_in_thread(condition: Callable[[], object], every_s: float) -> None:
    """Pause, and return once the blocking `condition` holds; it is asked after each pause.

    The event loop sleeps meanwhile. A trip to a thread and back costs more than a look at a file.
    """
    over = threading.Event()

    def poll() -> None:
        while not (over.wait(align_pause(every_s)) or condition()):
            pass

    try:
        await asyncio.wrap_future(start_in_thread(poll, "poll"))
    finally:
        over.set()


def share_calls[T, *Args](read: Callable[[*Args], Awaitable[T]]) -> Callable[[*Args], Awaitable[T]]:
    """`read`, run once for simultaneous calls with equal arguments."""
    running: dict[tuple[*Args], asyncio.Future[T]] = {}

    async def call(*args: *Args) -> T:
        if args not in running:
            running[args] = asyncio.ensure_future(read(*args))
            running[args].add_done_callback(lambda _: running.pop(args))
        return await asyncio.shield(running[args])

    return call


def start_in_thread[T](work: Callable[[], T], name: str) -> Future[T]:
    """Start a call. A hanging thread does not keep the process from ending."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()  # a waiter that gives up cannot cancel it
    threading.Thread(target=_work, args=(future, work), name=name, daemon=True).start()
    return future


async def finish_in_thread[T](work: Callable[[], T]) -> T:
    """Like `asyncio.to_thread`, but a cancel waits, so that no file appears after the clean-up."""
    running = asyncio.ensure_future(asyncio.to_thread(work))
    try:
        return await asyncio.shield(running)
    finally:
        await asyncio.wait({running})


def _work[T](future: Future[T], work: Callable[[], T]) -> None:
    try:
        result = work()
    except Exception as error:  # noqa: BLE001 - `Future.result` raises it
        future.set_exception(error)
    else:
        future.set_result(result)
