"""Starts all processes of `kilocam up` in stages, restarts them, and stops them in reverse order.

A stage starts when each child of the previous one is ready or its `boot_wait_s` is over. Recorders
are the first stage, so they wait for no other process. Later children load their code while
they wait for their stage. See docs/design/supervisor.md.
"""

import asyncio
import logging
import signal
from collections.abc import Callable, Collection, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from itertools import chain, starmap, zip_longest
from pathlib import Path

from kilocam.core import RetryDelay
from kilocam.core.background import poll_in_thread, wait_for_event
from kilocam.core.machine.demand import ProcessDemand
from kilocam.core.tasks import Work, supervise
from kilocam.run.supervisor.child import SupervisedChild
from kilocam.run.supervisor.child_spec import (
    ChildScaling,
    ChildSpec,
    ChildStatus,
    RoleChild,
    restart_wait_s,
)
from kilocam.run.supervisor.status import DataLock, write_status

_STATUS_EVERY_S = 1.0
_POLL_S = 0.025
_DEMAND_EVERY_S = 1.0
_TRIAL_S = 300.0
"""For a process to become ready with new settings."""

_log = logging.getLogger(__name__)


class Supervisor:
    """All child processes of this machine; call `run` once, in the main thread."""

    def __init__(
        self,
        stages: Sequence[Sequence[ChildSpec]],
        run_dir: Path,
        *,
        restart_wait: Callable[[int], float] = restart_wait_s,
        lock: DataLock | None = None,
    ) -> None:
        """Prepare the stages without starting a process.

        Args:
            stages: Children in the order of their start.
            run_dir: `DATA/run`.
            restart_wait: Gives the seconds before a restart, for a number of failures in a row.
            lock: Lock of the data directory if the caller holds it; else `run` takes it.
        """
        self._run_dir = run_dir
        self._lock = lock
        self._kill_now = asyncio.Event()
        self._stopping = asyncio.Event()
        self._restart_wait = restart_wait
        self._tasks = asyncio.TaskGroup()
        self._demands: list[list[asyncio.Task[None]]] = [[] for _ in stages]
        self._booted, self._status_due = asyncio.Event(), asyncio.Event()
        self._replacing = asyncio.Lock()
        self._unlisted: set[SupervisedChild] = set()
        """Children on demand until they are ready or fail, so that the machine stays ready."""
        self._stages = [[*map(self._new_child, stage)] for stage in stages]
        names = [child.spec.name for stage in self._stages for child in stage]
        if len(set(names)) != len(names):
            raise ValueError(f"child names must be unique: {names}")

    def _new_child(self, spec: ChildSpec) -> SupervisedChild:
        child = SupervisedChild(spec, self._run_dir, self._restart_wait, self._kill_now)
        if isinstance(spec, RoleChild) and (spec.is_needed or spec.scaling):
            self._unlisted.add(child)
        return child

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
        self._status_due.set()
        return not self._stopping.is_set()

    async def replace(self, stages: Sequence[Sequence[ChildSpec]]) -> str | None:
        """Take new settings: restart each stage whose children, or whose `reads`, have changed.

        The last stage is the first, so recorders restart only after all others have succeeded.

        Returns:
            Why a stage that worked does not any more, or an empty text. None after a stop.
        """
        await self._booted.wait()
        async with self._replacing:
            for number, specs in reversed([*enumerate(stages)]):
                old = self._stages[number]
                if not any(starmap(_needs_restart, zip_longest((e.spec for e in old), specs))):
                    for child, spec in zip(old, specs, strict=True):
                        child.spec = spec
                elif not self._stopping.is_set():
                    worked = all(child.ready for child in old if child not in self._unlisted)
                    if (failure := await self._restart_stage(number, specs)) and worked:
                        return failure
        return None if self._stopping.is_set() else ""

    async def _restart_stage(self, number: int, specs: Sequence[ChildSpec]) -> str:
        names = {spec.name for spec in (*specs, *(each.spec for each in self._stages[number]))}
        _log.info("new settings for %s", ", ".join(sorted(names)))
        await self._stop_stage(number)
        if self._stopping.is_set():
            return ""
        self._unlisted -= {*self._stages[number]}
        self._stages[number] = [*map(self._new_child, specs)]
        self._begin_stage(number)
        begun = [child for child in self._stages[number] if child.begun]
        until_s = asyncio.get_running_loop().time() + _TRIAL_S
        while late := [child.status() for child in begun if not child.ready]:
            if self._stopping.is_set():
                break
            if failed := next((each for each in late if each.reason), None):
                return f"{failed.name} {failed.reason}"
            if asyncio.get_running_loop().time() > until_s:
                return f"{late[0].name} was not ready after {_TRIAL_S:g} s: {late[0].says}"
            await asyncio.sleep(_POLL_S)
        return ""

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
        async with self._tasks as tasks:
            reporting = tasks.create_task(
                supervise("reporting the state of processes", self._report)
            )
            await self._boot()
            await self._stopping.wait()
            async with self._replacing:
                for demand in chain(*self._demands):
                    demand.cancel()
                for number in reversed(range(len(self._stages))):
                    await self._stop_stage(number)
            reporting.cancel()
        with suppress(OSError):  # a full disk; `_report` has logged it
            await asyncio.to_thread(write_status, self._run_dir, "stopped", self.status())

    async def _boot(self) -> None:
        for number, stage in enumerate(self._stages):
            if not self._stopping.is_set():
                self._begin_stage(number)
                if any(each.spec.limits.boot_wait_s for each in stage):
                    for child in (e for e in self._children if not (e.begun or e.spec.nice)):
                        child.preload()
                await self._wait_for_stage(stage)
        self._booted.set()

    def _begin_stage(self, number: int) -> None:
        stage = self._stages[number]
        demands: dict[str, Work] = {}
        scalings: dict[str, ChildScaling] = {}
        for child in stage:
            match child.spec:
                case RoleChild(role=role, scaling=ChildScaling() as scaling):
                    scalings[role] = scaling
                case RoleChild(is_needed=is_needed) if is_needed:
                    begin = partial(self._begin_if, is_needed, child)
                    demands[f"starting {child.spec.name} when it is needed"] = begin
                case _:
                    child.begin(self._tasks)
        for role, scaling in scalings.items():
            follow = partial(self._follow_load, [e for e in stage if e.spec.role == role], scaling)
            demands[f"following the load of the role {role}"] = follow
        self._demands[number] = [self._tasks.create_task(supervise(*e)) for e in demands.items()]

    async def _stop_stage(self, number: int) -> None:
        for demand in self._demands[number]:
            demand.cancel()
        await asyncio.gather(*(child.stop() for child in self._stages[number]))

    async def _begin_if(self, is_needed: Callable[[], bool], child: SupervisedChild) -> None:
        if not await asyncio.to_thread(is_needed):
            await poll_in_thread(is_needed, _DEMAND_EVERY_S)
        await self._begin_unlisted([child])

    async def _begin_unlisted(self, children: Sequence[SupervisedChild]) -> None:
        for child in children:
            if not child.is_supervised:  # the task that begins it may have started again
                child.begin(self._tasks)
        for child in children:
            while not (child.ready or child.status().reason):  # noqa: ASYNC110 - it has no event
                await asyncio.sleep(_POLL_S)
            self._unlisted.discard(child)

    async def _follow_load(
        self, children: Sequence[SupervisedChild], scaling: ChildScaling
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
                await self._begin_unlisted(children[count:wanted])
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
        retry = RetryDelay(  # its failures could reach Health only through that file
            _log,
            "writing status.json",
            first_s=_STATUS_EVERY_S,
            longest_s=_STATUS_EVERY_S,
            is_reported=False,
        )
        while True:
            self._status_due.clear()
            state = "stopping" if self._stopping.is_set() else "running"
            try:
                await asyncio.to_thread(write_status, self._run_dir, state, self.status())
            except OSError as error:
                await retry.wait(error)
            else:
                retry.succeeded()
                await wait_for_event(self._status_due, _STATUS_EVERY_S)


def _needs_restart(old: ChildSpec | None, new: ChildSpec | None) -> bool:
    if isinstance(old, RoleChild) and isinstance(new, RoleChild):
        return not old.reads.items() <= new.reads.items()
    return old is None or new is None
