"""Owners of background tasks. An owner logs the end of its task, and shows a failure in Health.

`supervise` starts a failed task again. `run_vital` is for a task that cannot begin twice in one
process: its failure ends the process, and the supervisor starts a new one.
"""

import asyncio
import logging
import threading
import time
from collections.abc import Awaitable, Callable, Mapping

from kilocam.core.errors import ConfigError, KilocamError
from kilocam.core.failures import LastingFailure, describe_error
from kilocam.core.retry import backoff

TASK_RESTARTED = "task_restarted"
"""The kind of problem in Health."""
RESTART_SHOWN_S = 300.0
"""Health names a task for this time after its last failure."""
_FIRST_WAIT_S, _LONGEST_WAIT_S = 0.1, 5.0
_GOOD_RUN_S = 60.0
"""After a run of this length, a task starts again with the shortest wait."""

_log = logging.getLogger(__name__)

type Work = Callable[[], Awaitable[object]]
type Tasks = Mapping[str, Work]
"""Work by its name in the log and in Health, such as "sending notifications"."""


class TaskFailed(KilocamError):
    """A task has failed that its process cannot do without."""


class _Failures:
    """Counts, logs and reports the failures of one task."""

    def __init__(self, name: str, tenant: str = "") -> None:
        self._name = name
        self._tenant = tenant
        self._count = 0
        self._last_s = 0.0

    def add(self, error: BaseException) -> float:
        """Note a failure; returns the wait before the next start."""
        now_s = time.monotonic()
        self._count = self._count + 1 if now_s - self._last_s < _GOOD_RUN_S else 1
        self._last_s = now_s
        report_restart(self._name, error, self._tenant)
        if str(self._count).rstrip("0") == "1":  # the first, the tenth, the hundredth
            _log.error("%s failed, and starts again", self._name, exc_info=error)
        return backoff(self._count, _FIRST_WAIT_S, _LONGEST_WAIT_S)


async def supervise(
    name: str,
    work: Work,
    *,
    tenant: str = "",
    is_endless: bool = False,
    on_restart: Callable[[], None] = lambda: None,
) -> None:
    """Run `work` until it returns or is cancelled, and start it again whenever it fails.

    Args:
        name: the task in the log and in Health.
        work: makes the coroutine of one run.
        tenant: the tenant that the task works for, if any.
        is_endless: whether a return is a failure too.
        on_restart: is called after each failure.
    """
    failures = _Failures(name, tenant)
    try:
        while True:
            try:
                await _run_once(work)
                if not is_endless:
                    _log.debug("%s is done", name)
                    return
                raise KilocamError("it ended by itself")
            except Exception as error:  # the edge of a task
                if _is_cancelled():  # its clean-up has failed
                    raise
                on_restart()
                await asyncio.sleep(failures.add(error))
    except asyncio.CancelledError:
        _restart_failure(name, tenant).clear()
        raise


async def supervise_all(tasks: Tasks) -> None:
    """Run tasks side by side, until all have returned. A failure of one disturbs no other."""
    async with asyncio.TaskGroup() as group:
        for name, work in tasks.items():
            group.create_task(supervise(name, work), name=name)


async def run_vital(name: str, work: Work) -> None:
    """Run `work`, and report its failure before that ends the process.

    Raises:
        ConfigError: `work` has raised it.
        TaskFailed: for any other error.
    """
    try:
        await _run_once(work)
    except Exception as error:  # noqa: BLE001 - the edge of a task
        if not isinstance(cause := _first_cause(error), TaskFailed):  # else its owner has done it
            report_restart(name, cause)
        if isinstance(cause, TaskFailed | ConfigError):
            raise cause from None
        if isinstance(cause, KilocamError):  # one line says it all
            raise TaskFailed(f"{name} failed: {cause}") from None
        _log.exception("%s failed", name)
        raise TaskFailed(f"{name} failed: {type(cause).__name__}: {cause}") from None


def report_restart(name: str, error: BaseException, tenant: str = "") -> None:
    """Show in Health, for `RESTART_SHOWN_S`, that a task has failed and starts again."""
    detail = describe_error(_first_cause(error))
    _restart_failure(name, tenant).report(detail, valid_s=RESTART_SHOWN_S)


def _restart_failure(name: str, tenant: str) -> LastingFailure:
    return LastingFailure(TASK_RESTARTED, "machines", name, tenant=tenant, after_s=0)


def supervised_thread(name: str, work: Callable[[], object], thread_name: str) -> threading.Thread:
    """A daemon thread, not yet started, that calls `work` again until it returns."""

    def run() -> None:
        failures = _Failures(name)
        while True:
            try:
                work()
            except Exception as error:  # noqa: BLE001 - the edge of a thread
                time.sleep(failures.add(error))
            else:
                return

    return threading.Thread(target=run, name=thread_name, daemon=True)


async def _run_once(work: Work) -> None:
    try:
        await work()
    except asyncio.CancelledError as error:
        if _is_cancelled():
            raise
        # asyncio would take this for a wanted end, and say nothing.
        raise RuntimeError("it waited for something that was cancelled") from error


def _is_cancelled() -> bool:
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0


def _first_cause(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error
