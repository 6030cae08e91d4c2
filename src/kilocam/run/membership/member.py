"""The work of the process `machine`.

It renews the machine's lease, writes the plan of the control process into the assignment files of
the recorders, and keeps the list of all machines on disk. Recorders only read files, so they go on
without this process and without the queue.
"""

import asyncio
import logging
import socket
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import psutil

from kilocam import __version__
from kilocam.core import RetryDelay
from kilocam.core.bus import Bus, BusError
from kilocam.core.failures import FailureReport
from kilocam.core.files import read_text_or_empty, write_atomic
from kilocam.core.machine_list import KnownMachine
from kilocam.core.tasks import Tasks
from kilocam.fleet import AddressCipher
from kilocam.fleet.machines import (
    RENEW_S,
    Declaration,
    MachineLease,
    MachineRegistry,
    MachineReport,
    RecordedCameras,
    UncopiedFootage,
    describe_machines,
)
from kilocam.fleet.machines.declared_cameras import key_of, make_declaration
from kilocam.fleet.machines.overview import MachineOverview
from kilocam.recording.log import BootTimeClock
from kilocam.recording.machines.clock_check import ClockCheck
from kilocam.recording.machines.corrected_clock import ClockCorrection
from kilocam.recording.machines.uncopied_files import UncopiedFiles
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.local_machine import announced_address
from kilocam.run.installation.machine_erasures import follow_erasures
from kilocam.run.installation.machine_identity import remember_declared
from kilocam.run.membership.recording import MachineRecording, RecordingState
from kilocam.run.supervisor.status import read_failures, read_readiness

HANDOVER_S = 10.0
"""How long a machine that stops waits until others record its cameras."""
_WITHOUT_QUEUE_S = 3.0
_WITHOUT_PLAN_S = 15.0
"""After these times, new cameras of the settings file are recorded without asking the others."""
_CLOCK_WAIT_S = 8.0
_MAX_FAILURES = 100
_CPU_EVERY_S, _CPU_STEP = 30.0, 0.05
"""Each change of a report makes all machines check their plan."""
_LAST_REPORT_S = 2.0
"""Time limit for telling the others that this machine stops."""
_PROBE_EVERY_S, _PROBE_TIMEOUT_S = 5.0, 3.0
_FAILURES_EVERY_S = 5.0

_log = logging.getLogger(__name__)


class MachineMember:
    """The steps of the process; each is repeated by itself, so that none delays the lease."""

    def __init__(
        self,
        installation: Installation,
        bus: Bus,
        roles: Sequence[str],
        lease_file: Path,
        report: Callable[[str], None],
    ) -> None:
        data = installation.data
        self._show_state, self._installation, self._bus = report, installation, bus
        self._name, self._keys = installation.machine_name, installation.key_ids
        self._roles = roles
        self._registry = MachineRegistry(bus)
        self._lease_file = lease_file
        self._stored_instance = read_text_or_empty(self._lease_file)
        self._lease = MachineLease(
            self._registry, self._name, BootTimeClock(), predecessor=self._stored_instance
        )
        self._recording = MachineRecording(installation) if "recorder" in self._roles else None
        self.overview = MachineOverview(data)
        self._clock = ClockCheck(ClockCorrection(data.clock_correction))
        self._state = RecordingState()
        self._files = UncopiedFiles(
            installation.footage,
            BootTimeClock(),
            has_store=bool(installation.settings.storage.cold),
        )
        self._uncopied: UncopiedFootage | None = None
        self._failures: tuple[FailureReport, ...] = ()
        self._not_ready: tuple[str, ...] = ()
        self._cpu_share = 0.0
        self._declaration: Declaration | None = None
        self._address = self._assign_error = ""
        self._missed_probes: dict[str, int] = {}
        self._started_s = time.monotonic()
        self._assigned_for: tuple[int, bool, bool] | None = None
        self._is_stopping = False

    def tasks(self) -> Tasks:
        """All that the process does."""
        steps: dict[str, tuple[Callable[[], Awaitable[None]], float]] = {
            "following the machines": (self._registry.follow, 1),
            "renewing the machine's lease": (self._renew, RENEW_S),
            "publishing the cameras of the settings file": (self._declare, 0.5),
            "following erasures": (self._follow_erasures, 1),
            "writing the list of machines": (self._show, 0.25),
            "reading the failures of processes": (self._read_failures, _FAILURES_EVERY_S),
            "measuring the CPU load": (self._measure_cpu, _CPU_EVERY_S),
        }
        if self._recording is not None:
            steps["assigning cameras"] = self._assign, 0.1
            steps["reporting the recorded cameras"] = self._report_recording, 0.5
            steps["finding this machine's address"] = self._find_address, 5
            steps["finding footage without a copy"] = self._find_uncopied, 1
        if {"api", "analyst", "edge"}.intersection(self._roles):
            steps["probing footage servers"] = self._probe, _PROBE_EVERY_S
        return {name: partial(_repeat, name, *step) for name, step in steps.items()}

    # -- the lease -------------------------------------------------------------------------------

    def _report(self, *, has_stopped: bool = False) -> MachineReport:
        settings = self._installation.settings
        return MachineReport(
            instance=self._lease.instance,
            host=" ".join(filter(None, (socket.gethostname(), self._address))),
            version=__version__,
            keys=self._keys,
            roles=tuple(dict.fromkeys(self._roles)),
            labels=settings.machine.labels,
            address=self._address,
            recorders=(settings.machine.recorders or 1) if self._recording else 0,
            failure=self._state.failure or self._assign_error,
            gets_no_packets=self._state.gets_no_packets,
            unreachable=tuple(sorted(n for n, missed in self._missed_probes.items() if missed > 1)),
            encrypts=settings.storage.encrypt,
            outputs=tuple(f"{each.tenant}/{each.name}" for each in settings.stream),
            uncopied=self._uncopied,
            failures=self._failures,
            not_ready=self._not_ready,
            cpu_share=self._cpu_share,
            is_stopping=self._is_stopping,
            has_stopped=has_stopped,
        )

    async def _renew(self) -> None:
        await self._bus.wait_connected(RENEW_S)
        await self._lease.renew(self._report())

    async def hand_over(self) -> None:
        """Wait until other machines record the cameras of this one, if they can."""
        self._is_stopping = True
        with suppress(TimeoutError):
            async with asyncio.timeout(HANDOVER_S):
                while self._expects_handover():  # noqa: ASYNC110 - the view has no event
                    await asyncio.sleep(0.1)

    def _expects_handover(self) -> bool:
        view = self._registry.view
        running = view.running()
        return bool(
            self._lease.is_held
            and not self._bus.problem
            and view.plan
            and view.plan.cameras_of(self._name).difference(view.plan.unplaced)
            and any("control" in report.roles for report in running.values())
            and any(name != self._name and each.recorders for name, each in running.items())
        )

    async def leave(self) -> None:
        """Tell the others at once. A machine without footage leaves the list."""
        with suppress(TimeoutError, BusError):
            async with asyncio.timeout(_LAST_REPORT_S):
                for _ in range(2):  # the revision is unknown after a cancelled renewal
                    await self._lease.renew(self._report(has_stopped=True))
                if self._recording is None:
                    await self._lease.give_up()

    async def _find_address(self) -> None:
        self._address = await asyncio.to_thread(announced_address, self._installation.settings)

    async def _read_failures(self) -> None:
        found = await asyncio.to_thread(read_failures, self._installation.data.run)
        self._failures = tuple(found[:_MAX_FAILURES])
        with suppress(OSError, ValueError, KeyError):  # no current status.json
            readiness = await asyncio.to_thread(read_readiness, self._installation.data.run)
            self._not_ready = tuple(name for name, is_ready in readiness.items() if not is_ready)

    async def _measure_cpu(self) -> None:
        share = psutil.cpu_percent() / 100  # since the last call in this thread
        if abs(share - self._cpu_share) >= _CPU_STEP:
            self._cpu_share = share

    async def _follow_erasures(self) -> None:
        await follow_erasures(self._installation, records=self._recording is not None)

    async def _declare(self) -> None:
        installation, view = self._installation, self._registry.view
        if self._declaration is None:
            cameras, cipher = installation.settings.camera, AddressCipher(installation.keyring)
            file = installation.data.declared_cameras
            ever = await asyncio.to_thread(remember_declared, file, list(map(key_of, cameras)))
            self._declaration = make_declaration(self._name, cameras, ever, cipher)
        if self._lease.is_held and view.declarations.get(self._name) != self._declaration:
            await self._registry.put(self._name, self._declaration)

    # -- recording -------------------------------------------------------------------------------

    async def _assign(self) -> None:
        """Follow the plan. A machine that stops keeps its files, to start with them again."""
        view, age_s = self._registry.view, time.monotonic() - self._started_s
        plan = view.plan if view.has_all_cameras else None
        is_for_me = plan is not None and plan.instances.get(self._name) == self._lease.instance
        # New cameras wait until the recorders have the right time, but not for long.
        is_planned = is_for_me and (self._clock.is_settled or age_s > _CLOCK_WAIT_S)
        others = [name for name, each in view.running().items() if each.recorders]
        wait_s = _WITHOUT_PLAN_S if set(others) - {self._name} else 0
        add_declared = age_s > (wait_s if view.is_synced else _WITHOUT_QUEUE_S)
        inputs = view.changes, is_planned, add_declared
        if self._recording is None or self._is_stopping or inputs == self._assigned_for:
            return
        try:
            await asyncio.to_thread(
                self._recording.assign,
                plan if is_planned else None,
                view.cameras(),
                add_declared=add_declared,
            )
        except OSError as error:
            self._assign_error = f"its data directory: {error.strerror}"
            raise
        self._assigned_for, self._assign_error = inputs, ""

    async def _find_uncopied(self) -> None:
        is_recording = bool(self._state.cameras) and not self._is_stopping
        self._uncopied = await asyncio.to_thread(self._files.find, is_recording=is_recording)

    async def _report_recording(self) -> None:
        assert self._recording is not None
        self._state = await asyncio.to_thread(self._recording.state)
        recorded = RecordedCameras(instance=self._lease.instance, cameras=self._state.cameras)
        if self._lease.is_held and self._registry.view.recorded.get(self._name) != recorded:
            await self._registry.put(self._name, recorded)

    # -- the other machines ----------------------------------------------------------------------

    async def _show(self) -> None:
        view, lease, overview = self._registry.view, self._lease, self.overview
        states, known = describe_machines(view, self._keys), overview.known
        if view.is_synced:
            known = overview.with_footage(view, self._keys, self._name)
        if problem := self._bus.problem or ("" if view.is_synced else "waiting for the queue"):
            text = (
                f"{problem}. Recording continues, but no camera moves and this list is not current"
            )
            states = states.model_copy(update={"problems": {"queue": text}})
        own = next((each.problems for each in states.machines if each.name == self._name), {})
        running = f"machine {self._name}, one of {len(view.running())} that run"
        self._show_state("; ".join(filter(None, (running, problem, *own.values()))))
        await asyncio.to_thread(overview.show, states, known)
        if self._recording is not None and lease.is_held and lease.queue_zero_us is not None:
            await self._clock.check(view, self._name, lease.queue_zero_us)
        if lease.is_held and self._stored_instance != lease.instance:
            await asyncio.to_thread(write_atomic, self._lease_file, lease.instance)
            self._stored_instance = lease.instance

    async def _probe(self) -> None:
        """Find the machines that the queue reaches, and this machine does not."""
        others: Sequence[KnownMachine] = [
            each for each in self.overview.known if not (each.is_local or each.is_away)
        ]
        answers = await asyncio.gather(*(_answers(each.address) for each in others))
        self._missed_probes = {
            each.name: self._missed_probes.get(each.name, 0) + 1
            for each, has_answered in zip(others, answers, strict=True)
            if not has_answered
        }


async def _repeat(name: str, step: Callable[[], Awaitable[None]], every_s: float) -> None:
    async def attempt() -> None:
        with suppress(BusError):  # the connection logs why
            await step()

    await RetryDelay(_log, name, first_s=1.0, longest_s=2.0).repeat(attempt, every_s=every_s)


async def _answers(address: str) -> bool:
    host, _, port = address.rpartition(":")
    try:
        async with asyncio.timeout(_PROBE_TIMEOUT_S):
            _, writer = await asyncio.open_connection(host.strip("[]"), int(port))
    except OSError, ValueError:
        return False
    writer.close()
    return True
