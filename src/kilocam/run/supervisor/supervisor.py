"""Starts all processes of `kilocam up` in stages, restarts them, and stops them in reverse order.

A stage starts when each child of the previous one is ready or its `boot_wait_s` is over. Recorders
are the first stage, so they wait for no other process. See docs/design/supervisor.md.
"""

import asyncio
import logging
import signal
from collections.abc import Callable, Collection, Sequence
from contextlib import nullcontext, suppress
from pathlib import Path

from kilocam.core import RetryDelay
from kilocam.core.background import wait_for_event
from kilocam.core.machine.demand import ProcessDemand
from kilocam.run.supervisor.child import SupervisedChild
from kilocam.run.supervisor.child_spec import (
    Backoff,
    ChildScaling,
    ChildSpec,
    ChildStatus,
    RoleChild,
)
from kilocam.run.supervisor.status import DataLock, write_status

_STATUS_EVERY_S = 1.0
_POLL_S = 0.05
_DEMAND_EVERY_S = 1.0

_log = logging.getLogger(__name__)


class Supervisor:
    """All child processes of this machine; call `run` once, in the main thread."""

    def __init__(
        self,
        stages: Sequence[Sequence[ChildSpec]],
        run_dir: Path,
        *,
        backoff: Backoff | None = None,
        lock: DataLock | None = None,
    ) -> None:
        """Prepare the stages without starting a process.

        Args:
            stages: Children in the order of their start.
            run_dir: `DATA/run`.
            backoff: Waiting times before restarts.
            lock: Lock of the data directory if the caller holds it; else `run` takes it.
        """
        self._run_dir = run_dir
        self._lock = lock
        self._kill_now = asyncio.Event()
        self._stopping = asyncio.Event()
        self._demands: list[asyncio.Task[None]] = []
        self._stages = [
            [SupervisedChild(spec, run_dir, backoff or Backoff(), self._kill_now) for spec in stage]
            for stage in stages
        ]
        self._unlisted = {
            child
            for stage in self._stages
            for child in stage
            if isinstance(child.spec, RoleChild) and (child.spec.is_needed or child.spec.scaling)
        }
        """Children on demand until they are ready or fail, so that the machine stays ready."""
        names = [child.spec.name for stage in self._stages for child in stage]
        if len(set(names)) != len(names):
            raise ValueError(f"child names must be unique: {names}")

    @property
    def _children(self) -> list[SupervisedChild]:
        return [child for stage in self._stages for child in stage if child not in self._unlisted]

    def status(self) -> list[ChildStatus]:
        """The status of all children, in the order of their start."""
        return [child.status() for child in self._children]

    @property
    def ready(self) -> bool:
        """Whether all children are ready."""
        return self._are_ready(())

    def _are_ready(self, names: Collection[str]) -> bool:
        return all(child.ready for child in self._children if not names or child.spec.name in names)

    async def wait_ready(self, *names: str) -> bool:
        """Wait until these children are ready; without names wait for all.

        Returns False if the supervisor is asked to stop.
        """
        while not self._are_ready(names) and not self._stopping.is_set():
            await wait_for_event(self._stopping, _POLL_S)
        return not self._stopping.is_set()

    def stop(self) -> None:
        """Stop all children cleanly; a second call kills them."""
        if self._stopping.is_set():
            _log.warning("asked to stop again: killing all children")
            self._kill_now.set()
        self._stopping.set()

    async def run(self) -> None:
        """Start and monitor all children until SIGTERM, SIGINT or `stop()`.

        Raises:
            ConfigError: another supervisor uses this data directory.
        """
        loop = asyncio.get_running_loop()
        with nullcontext() if self._lock else DataLock(self._run_dir):
            for number in (signal.SIGTERM, signal.SIGINT):
                loop.add_signal_handler(number, self.stop)
            try:
                await self._run()
            finally:
                for number in (signal.SIGTERM, signal.SIGINT):
                    loop.remove_signal_handler(number)

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            reporting = tasks.create_task(self._report())
            booting = tasks.create_task(self._boot(tasks))
            await self._stopping.wait()
            await booting
            for demand in self._demands:
                demand.cancel()
            for stage in reversed(self._stages):
                await asyncio.gather(*(child.stop() for child in stage))
            reporting.cancel()
        with suppress(OSError):  # a full disk; `_report` has logged it
            await asyncio.to_thread(write_status, self._run_dir, "stopped", self.status())

    async def _boot(self, tasks: asyncio.TaskGroup) -> None:
        for stage in self._stages:
            if self._stopping.is_set():
                break
            scalings: dict[str, ChildScaling] = {}
            for child in stage:
                match child.spec:
                    case RoleChild(role=role, scaling=ChildScaling() as scaling):
                        scalings[role] = scaling
                    case RoleChild(is_needed=is_needed) if is_needed:
                        waiting = self._begin_if(is_needed, child, tasks)
                        self._demands.append(tasks.create_task(waiting))
                    case _:
                        child.begin(tasks)
            for role, scaling in scalings.items():
                children = [child for child in stage if child.spec.role == role]
                self._demands.append(tasks.create_task(self._follow_load(children, scaling, tasks)))
            await self._wait_for_stage(stage)

    async def _begin_if(
        self, is_needed: Callable[[], bool], child: SupervisedChild, tasks: asyncio.TaskGroup
    ) -> None:
        while not await asyncio.to_thread(is_needed):  # noqa: ASYNC110 - it looks at files
            await asyncio.sleep(_DEMAND_EVERY_S)
        await self._begin_unlisted([child], tasks)

    async def _begin_unlisted(
        self, children: Sequence[SupervisedChild], tasks: asyncio.TaskGroup
    ) -> None:
        for child in children:
            child.begin(tasks)
        for child in children:
            while not (child.ready or child.status().reason):  # noqa: ASYNC110 - it has no event
                await asyncio.sleep(_POLL_S)
            self._unlisted.remove(child)

    async def _follow_load(
        self, children: Sequence[SupervisedChild], scaling: ChildScaling, tasks: asyncio.TaskGroup
    ) -> None:
        """Start and end the further processes of a role, which come last in `children`."""
        count = sum(child not in self._unlisted for child in children)
        demand = ProcessDemand(
            least=count,
            most=len(children),
            grow_after_s=scaling.start_after_s,
            shrink_after_s=scaling.end_after_s,
        )
        while True:
            await asyncio.sleep(_DEMAND_EVERY_S)
            running, last = children[:count], children[count - 1]
            load = sum(child.status().load for child in running if child.ready)
            wanted = demand.wanted(count, load, asyncio.get_running_loop().time())
            if wanted > count:
                names = ", ".join(child.spec.name for child in children[count:wanted])
                _log.info("starting %s, because the load is %.1f", names, load)
                await self._begin_unlisted(children[count:wanted], tasks)
                count = wanted
            elif wanted < count and all(each.ready for each in running) and not last.has_clients:
                _log.info("ending %s, because the load is %.1f", last.spec.name, load)
                self._unlisted.add(last)
                await last.stop()
                count -= 1

    async def _wait_for_stage(self, stage: Sequence[SupervisedChild]) -> None:
        """Wait until each child of the stage is ready or its `boot_wait_s` is over."""
        began = asyncio.get_running_loop().time()
        while not self._stopping.is_set():
            waited = asyncio.get_running_loop().time() - began
            if all(each.ready or waited >= each.spec.limits.boot_wait_s for each in stage):
                return
            await asyncio.sleep(_POLL_S)

    async def _report(self) -> None:
        """Update status.json; a disk that hangs or is full does not disturb the supervisor."""
        every_s = _STATUS_EVERY_S
        retry = RetryDelay(  # its failures could reach Health only through that file
            _log, "writing status.json", first_s=every_s, longest_s=every_s, is_reported=False
        )
        while True:
            state = "stopping" if self._stopping.is_set() else "running"
            try:
                await asyncio.to_thread(write_status, self._run_dir, state, self.status())
            except OSError as error:
                await retry.wait(error)
            else:
                retry.succeeded()
                await asyncio.sleep(every_s)
