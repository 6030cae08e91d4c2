"""Probes all machines in the background, and keeps their maps in memory and on disk.

So a request never waits to find out that a machine is away. The list of machines is a file: this
works while the queue and the database are down.
"""

import asyncio
import contextlib
import logging
import threading
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import quote

from kilocam.core.files import write_atomic
from kilocam.core.machine_list import KnownMachine, read_machines
from kilocam.core.tasks import supervise, supervised_thread
from kilocam.recording.footage_server.errors import InvalidResponseError
from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.footage_map import FootageMap
from kilocam.recording.footage_server.network.remote_machine import (
    CONNECTION_ERRORS,
    Connection,
    RemoteMachine,
)
from kilocam.recording.footage_server.network.tls import MachineTls

PROBE_EVERY_S = 1.0
TIMEOUT_S = 3.0
_SAVE_EVERY_S = 60.0
_PROBES_PER_BORROWING = 10
_MAX_LENDERS = 3
_log = logging.getLogger(__name__)


class MachineWatcher:
    """Watches the machines of a list from a thread of its own, until `close`.

    Args:
        machine_list: the file of `core.machine_list`; changes are followed.
        maps: the folder for the maps, which several processes may share.
        tls: the shared certificate.
        every_s: interval of probes.
        timeout_s: a machine is away if a probe takes longer.

    Attributes:
        fetches_states: set it to have `RemoteMachine.states` kept up to date.
    """

    def __init__(
        self,
        machine_list: Path,
        maps: Path,
        tls: MachineTls,
        *,
        every_s: float = PROBE_EVERY_S,
        timeout_s: float = TIMEOUT_S,
    ) -> None:
        self.fetches_states = False
        self._list, self._maps, self._tls = machine_list, maps, tls
        self._every_s, self._timeout_s = every_s, timeout_s
        self.known: Sequence[RemoteMachine] = ()
        """The machines, including this one; unlike `others`, it never waits."""
        self._unprobed: set[str] = set()
        self._saved: dict[str, tuple[str, float]] = {}
        """Digest and monotonic time of the map that was last written, by machine."""
        self._ready, self._closing = threading.Event(), threading.Event()
        self._thread = supervised_thread(
            "following the footage of other machines",
            lambda: asyncio.run(self._run()),
            "machine-watcher",
        )
        self._thread.start()

    def others(self) -> list[RemoteMachine]:
        """The other machines; the first call waits until each has been probed."""
        if not self._ready.wait(2 * self._timeout_s):
            self._ready.set()
        return [machine for machine in self.known if not machine.is_local]

    def close(self) -> None:
        """End the thread and close all connections."""
        self._closing.set()
        self._thread.join()

    async def _run(self) -> None:
        tasks: dict[RemoteMachine, asyncio.Task[None]] = {}
        while not self._closing.is_set():
            self.known = tuple(map(self._machine_for, read_machines(self._list)))
            for machine in tasks.keys() - set(self.known):
                tasks.pop(machine).cancel()
                self._forget(machine)
            for machine in set(self.known) - tasks.keys():
                self._unprobed.add(machine.name)
                watch = supervise(f"probing machine {machine.name}", partial(self._watch, machine))
                tasks[machine] = asyncio.create_task(watch)
            if not self._unprobed:
                self._ready.set()
            await asyncio.sleep(self._every_s / 2)
        self._ready.set()

    def _machine_for(self, listed: KnownMachine) -> RemoteMachine:
        machine = next((each for each in self.known if each.name == listed.name), None)
        if machine is None:
            machine = RemoteMachine(
                listed.name,
                listed.address,
                self._tls.client,
                is_local=listed.is_local,
                timeout_s=self._timeout_s,
            )
            machine.map = self._load(listed.name)
        machine.address, machine.is_local = listed.address, listed.is_local
        return machine

    def _forget(self, machine: RemoteMachine) -> None:
        self._unprobed.discard(machine.name)
        self._saved.pop(machine.name, None)
        if self.known:  # an empty list may be a damaged file
            with contextlib.suppress(OSError):
                self._file(machine.name).unlink()

    async def _watch(self, machine: RemoteMachine) -> None:
        failures = 0
        with contextlib.closing(machine):
            while True:
                try:
                    async with machine.connection() as connection:
                        while True:
                            await self._probe(machine, connection)
                            failures = 0
                            await asyncio.sleep(self._every_s)
                except Exception as error:  # noqa: BLE001 - the edge of a task
                    if not isinstance(error, CONNECTION_ERRORS) and not failures:
                        _log.exception("machine %s: internal error in its probe", machine.name)
                    machine.failed(error)
                if failures % _PROBES_PER_BORROWING == 0:
                    await self._borrow_map(machine)
                    self._save(machine, at_once=not failures)
                failures += 1
                self._probed(machine)
                await asyncio.sleep(self._every_s / 2)

    async def _probe(self, machine: RemoteMachine, connection: Connection) -> None:
        machine.map = await _fetch_map(machine, connection, machine) or machine.map
        if self.fetches_states and not machine.is_local:
            answer = await machine.ask_on(connection, machine.request("states"))
            now_s, ages_s = time.monotonic(), answer.head.get("ages_s", ())
            machine.states = [
                (text or b"", now_s - age_s)
                for text, age_s in zip(frames.parts_of(answer), ages_s, strict=True)
            ]
        machine.answered()
        self._save(machine)
        self._probed(machine)

    def _probed(self, machine: RemoteMachine) -> None:
        self._unprobed.discard(machine.name)
        if not self._unprobed:
            self._ready.set()

    async def _borrow_map(self, away: RemoteMachine) -> None:
        """Take the map of a machine that is away from others, if they have a newer one."""

        async def borrow(lender: RemoteMachine) -> None:
            with contextlib.suppress(*CONNECTION_ERRORS):
                async with lender.connection() as connection:
                    found = await _fetch_map(lender, connection, away)
                if found is not None and (away.map is None or found.as_of_us > away.map.as_of_us):
                    away.map = found

        lenders = [machine for machine in self.known if not machine.has_failed]
        await asyncio.gather(*map(borrow, lenders[:_MAX_LENDERS]))

    def _file(self, name: str) -> Path:
        return self._maps / f"{quote(name, safe='')}.map"

    def _load(self, name: str) -> FootageMap | None:
        try:
            as_of, _, encoded = self._file(name).read_bytes().partition(b"\n")
            return FootageMap.decode(encoded, int(as_of))
        except OSError, ValueError, InvalidResponseError:
            return None

    def _save(self, machine: RemoteMachine, *, at_once: bool = False) -> None:
        """A map that cannot be written stays in memory, and other machines have it too."""
        found, now_s = machine.map, time.monotonic()
        if found is None or machine.is_local:
            return
        digest, saved_s = self._saved.get(machine.name, ("", 0.0))
        if at_once or digest != found.digest or now_s - saved_s >= _SAVE_EVERY_S:
            self._saved[machine.name] = found.digest, now_s
            content = b"%d\n%b" % (found.as_of_us, found.encoded)
            with contextlib.suppress(OSError):
                self._maps.mkdir(mode=0o700, exist_ok=True)
                write_atomic(self._file(machine.name), content, durable=False)


async def _fetch_map(
    server: RemoteMachine, connection: Connection, of: RemoteMachine
) -> FootageMap | None:
    """The map of the machine `of`, as `server` knows it."""
    known = of.map
    request = server.request("map", of=of.name, known=known and known.digest)
    answer = await server.ask_on(connection, request)
    as_of_us = answer.head.get("as_of_us")
    if not isinstance(as_of_us, int):
        return None
    if known is not None and not answer.body:
        return replace(known, as_of_us=as_of_us)
    return FootageMap.decode(answer.body, as_of_us)
