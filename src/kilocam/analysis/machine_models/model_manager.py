"""Adds and removes models of the catalogue for the API, on every machine that uses models.

Among several machines, each API server and each analyst has a manager. Their heartbeats say which
models their machine has. An order reaches the running managers at once, and the others
through the database (`model_orders.py`).
"""

import asyncio
import logging
import sys
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Self

from pydantic import TypeAdapter, ValidationError

from kilocam.analysis import model_catalogue
from kilocam.analysis.errors import SetupError
from kilocam.analysis.machine_models.model_orders import ModelOrder, ModelOrders
from kilocam.analysis.model_catalogue.entries import CATALOGUE, own_entry
from kilocam.analysis.model_catalogue.installer import (
    ModelInstaller,
    add_detector,
    check_detector_size,
)
from kilocam.analysis.model_catalogue.status import catalogue_status, folder_entries, is_writable
from kilocam.analysis.models.install_state import InstallFiles
from kilocam.analysis.models.manifest import (
    SUCCESSORS,
    is_installed,
    models_directory,
)
from kilocam.core import KilocamError, now_us
from kilocam.core.background import cancel_tasks
from kilocam.core.bus import Bus, PeerGroup
from kilocam.core.child_process import start_process
from kilocam.core.failures import task_failure
from kilocam.core.tasks import Work, supervise
from kilocam.events.kinds.model_states import (
    MAX_DETECTOR_BYTES,
    CatalogueStatus,
    MachineModels,
    OwnDetector,
)
from kilocam.fleet import DocumentStore
from kilocam.fleet.access import Problem

_EVERY_S = 1.0
_CHECK_S, _ALONE_CHECKS = 5.0, 6
_log = logging.getLogger(__name__)


def model_group(bus: Bus) -> PeerGroup:
    """The group of the managers of all machines."""
    return bus.peers("model-catalogue")


@asynccontextmanager
async def manage_models(bus: Bus, machine: str, documents: DocumentStore) -> AsyncIterator[None]:
    """Report this machine's models and follow the orders of API servers."""
    async with ModelManager(machine, documents, model_group(bus)) as manager:
        manager.keep_orders(is_shared=True)
        yield


class ModelManager:
    """Implements `ModelSource` of the API. Leaving its context interrupts its installations.

    Args:
        machine: the name of this machine.
        documents: they hold the orders.
        group: see `model_group`; None on a single machine.
        directory: this machine's folder of models; by default that of `KILOCAM_CACHE`.
    """

    def __init__(
        self,
        machine: str,
        documents: DocumentStore,
        group: PeerGroup | None = None,
        directory: Path | None = None,
    ) -> None:
        self._machine = machine
        self._orders = ModelOrders(documents)
        self._group = group
        self._directory = directory or models_directory()
        self._json = TypeAdapter(MachineModels)
        self._background: list[asyncio.Task[None]] = []
        self._installs: dict[str, asyncio.Task[None]] = {}
        self._written: set[str] | None = None
        """The models that `_write_orders` has last stored."""

    async def __aenter__(self) -> Self:
        if (group := self._group) is not None:
            group.handle("add", partial(_receive, self._add_here))
            group.handle("remove", partial(_receive, self._remove_here))
            group.handle("stop", partial(_receive, self._stop_here))
            self._start("receiving orders for models", group.run)
            self._start("sharing the list of models", partial(self._share, group))
        return self

    def _start(self, name: str, work: Work) -> None:
        self._background.append(asyncio.create_task(supervise(name, work)))

    async def __aexit__(self, *_: object) -> None:
        await cancel_tasks([*self._background, *self._installs.values()])

    async def machines(self) -> list[MachineModels]:
        """The models of this machine, then those of the other running machines by name."""
        others = {}
        for state in self._group.others().values() if self._group else ():
            with suppress(ValidationError):  # it has not read its folder yet
                report = self._json.validate_json(state)
                others[report.machine] = report
        others.pop(self._machine, None)
        return [await self._own_models(), *(others[name] for name in sorted(others))]

    async def add(self, name: str) -> None:
        """Begin to install a model of the catalogue wherever it is missing or damaged."""
        await self._orders.put(name, is_wanted=True)
        await self._add_here(name)
        if self._group is not None:
            await self._group.ask("add", name.encode())

    async def add_own(self, told: OwnDetector, size_bytes: int, body: AsyncIterator[bytes]) -> str:
        """Add an uploaded detector to this machine; returns its name.

        Raises:
            Problem: the file is refused.
        """
        try:
            await asyncio.to_thread(check_detector_size, size_bytes, self._directory)
            with tempfile.TemporaryFile(dir=self._directory) as file:
                async for chunk in body:
                    await asyncio.to_thread(file.write, chunk)
                file.seek(0)
                return (await asyncio.to_thread(add_detector, file, told, self._directory)).name
        except SetupError as error:
            kind = (413, "too-large") if size_bytes > MAX_DETECTOR_BYTES else (422, "invalid")
            raise Problem(*kind, str(error)) from None
        except OSError as error:
            raise Problem(
                507, "storage", f"the file cannot be stored: {error}; make room"
            ) from None

    def keep_orders(self, *, is_shared: bool) -> None:
        """Begin to follow the stored orders. A single machine writes them instead.

        So when it becomes the first of several, the others get its models, however they were added.
        """
        keep = self._follow_orders if is_shared else self._write_orders
        started_us = now_us()

        async def work() -> None:
            for former in SUCCESSORS:
                await self._replace_former_model(former, started_us)
            await keep()

        task = "following orders for models"
        self._start(task, partial(_repeat, work, task, 1 if is_shared else _ALONE_CHECKS))

    def require(self, name: str) -> None:
        """Begin to install a model that the settings name, here; a failure is tried again."""
        order = ModelOrder(id=name, is_wanted=True, at_us=now_us())

        async def follow() -> None:
            await self._follow([order], await self._own_models())

        task = f"adding model {name}"
        self._start(task, partial(_repeat, follow, task))

    async def _replace_former_model(self, former: str, at_us: int) -> None:
        """Install the successor of a model that is still here, which then deletes it."""
        if not await asyncio.to_thread(is_installed, former, self._directory):
            return
        here = await self._own_models()
        successors = {entry.name for entry in CATALOGUE.values() if entry.replaces == former}
        if not any(e.name in successors and e.state == "installed" for e in here.models):
            order = ModelOrder(id=SUCCESSORS[former], is_wanted=True, at_us=at_us)
            await self._follow([order], here)
        elif here.is_writable:
            await asyncio.to_thread(ModelInstaller(own_entry(former), self._directory).remove)

    async def _follow_orders(self) -> None:
        here = await self._own_models()  # first, so that no order is older than this state
        await self._follow(await self._orders.list(), here)

    async def _follow(self, orders: Iterable[ModelOrder], here: MachineModels) -> None:
        statuses = {each.name: each for each in here.models if here.is_writable}
        for order in (each for each in orders if each.id in statuses):
            files = InstallFiles(order.id, self._directory)
            if order.is_due(statuses[order.id], await asyncio.to_thread(files.changed_us)):
                await (self._add_here if order.is_wanted else self._remove_here)(order.id)

    async def _write_orders(self) -> None:
        names = {
            each.name
            for each in (await self._own_models()).models
            if each.state == "installed" and not each.is_own
        }
        if names != self._written:
            await self._orders.want_exactly(names)
            self._written = names

    async def remove(self, name: str) -> None:
        """Remove a model of the catalogue from all machines, or stop its installation.

        Raises:
            SetupError: this machine still has it.
        """
        await self._orders.put(name, is_wanted=False)
        if self._group is not None:
            await self._group.ask("remove", name.encode())
        await self._remove_here(name)

    async def stop(self, name: str) -> None:
        """Stop an installation and delete its downloads; machines that have the model keep it."""
        await self._orders.withdraw(name)
        if self._group is not None:
            await self._group.ask("stop", name.encode())
        await self._stop_here(name)

    async def _stop_here(self, name: str) -> None:
        if name in self._installs:
            await cancel_tasks([self._installs.pop(name)])
        if not is_installed(name, self._directory):
            await self._remove_here(name)

    async def _add_here(self, name: str) -> None:
        if await asyncio.to_thread(is_writable, self._directory) and not self._is_installing(name):
            _log.info("model %s is being added", name)
            self._installs[name] = asyncio.create_task(self._install(name))

    async def _remove_here(self, name: str) -> None:
        if name in self._installs:
            await cancel_tasks([self._installs.pop(name)])
        entries = await asyncio.to_thread(folder_entries, self._directory)
        if await asyncio.to_thread(is_writable, self._directory) and name in entries:
            await asyncio.to_thread(ModelInstaller(entries[name], self._directory).remove)

    async def _install(self, name: str) -> None:
        command = [sys.executable, "-P", "-m", model_catalogue.__name__, name, str(self._directory)]
        try:
            child = await start_process(command)
        except OSError as error:
            _log.warning("model %s could not be installed: %s", name, error)
            return
        try:
            reason = (await child.stdout.read()).decode(errors="replace")
        except asyncio.CancelledError:
            child.kill()
            raise
        finally:
            status = await child.wait()
        if status:
            _log.warning("model %s", reason or f"{name} could not be installed (status {status})")
        else:
            _log.info("model %s is installed", name)

    def _is_installing(self, name: str) -> bool:
        return name in self._installs and not self._installs[name].done()

    async def _own_models(self) -> MachineModels:
        # A new process needs a moment until its lock shows it.
        begun = {name for name in self._installs if self._is_installing(name)}

        def current(status: CatalogueStatus) -> CatalogueStatus:
            if status.name in begun and status.state in ("available", "failed"):
                return replace(status, state="installing", step="checking")
            return status

        def read() -> MachineModels:
            return MachineModels(
                machine=self._machine,
                is_writable=is_writable(self._directory),
                models=tuple(map(current, catalogue_status(self._directory))),
            )

        return await asyncio.to_thread(read)

    async def _share(self, group: PeerGroup) -> None:
        while True:
            group.state = self._json.dump_json(await self._own_models())
            await asyncio.sleep(_EVERY_S)


async def _repeat(work: Callable[[], Awaitable[None]], task: str, pauses: int = 1) -> None:
    failure = task_failure(task, "models")
    while True:
        try:
            await work()
        except KilocamError as error:
            failure.report(str(error))
        else:
            failure.clear()
        await asyncio.sleep(pauses * _CHECK_S)


async def _receive(follow: Callable[[str], Awaitable[None]], body: bytes) -> None:
    if (name := body.decode(errors="replace")) in CATALOGUE:  # a later release has more models
        await follow(name)
