"""The role `streams`: sends events to the outputs of the settings file and of the database.

Each output has its own task, so a receiver that hangs delays only its own output. Events have the
same format as in the API. The role needs the database, and footage for pictures.
"""

import asyncio
import logging
import random
from functools import partial

from kilocam.alerts.matcher import Matcher
from kilocam.alerts.outputs import (
    ChangeSource,
    Delivery,
    Output,
    OutputCursorStore,
    OutputStateWriter,
    OutputUnavailable,
    check_outputs,
    create_output,
    cursor_name,
)
from kilocam.alerts.outputs.resend import REFUSING_KINDS, RESEND_KIND, resend_dead_letters
from kilocam.alerts.outputs.sources import AlertSource, EventChangeSource
from kilocam.alerts.outputs.stored_outputs import (
    AnnouncedOutput,
    StoredOutput,
    load_announced_outputs,
    load_stored_outputs,
)
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import Clock, RetryDelay, SystemClock
from kilocam.core.background import in_background
from kilocam.core.database import ControlDatabase, PoolLimits, TenantDatabase
from kilocam.core.database.exclusive_work import run_exclusively
from kilocam.core.languages import use_language
from kilocam.core.operations import OperationFailed, OperationKind, OperationStore, OperationWorker
from kilocam.core.settings import StreamSettings
from kilocam.core.units import DAY_US
from kilocam.events import EventQueries
from kilocam.fleet import AddressCipher, AuditLog, Fleet
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.role_process import RoleProcess

_REPORT_S = 1.0
_FOLLOW_S = 2.0
_ANNOUNCE_S, _UNANNOUNCED_S = 600.0, 3600.0
"""An output may be in another machine's file, which shows that by storing it again and again."""
_GIVE_UP_US = 30 * DAY_US
_log = logging.getLogger(__name__)


async def main(child: RoleProcess) -> None:
    """Send events until the process must stop."""
    installation = Installation.from_json(child.config)
    clock, shards, secrets = SystemClock(), installation.shards, installation.database_secrets
    limits = PoolLimits(connections=1)
    async with (
        TenantDatabase(shards, secrets) as database,
        ControlDatabase(shards, secrets, MIGRATION_PACKAGES, limits=limits) as control,
    ):
        runner = OutputRunner(installation, database, clock)
        _register_metrics(child, runner.outputs, clock)
        with use_language(installation.settings.site.language):  # of titles
            await child.until_stopped(runner.run(control), _report(child, runner.outputs, clock))


class OutputRunner:
    """Starts and stops outputs as they change; `outputs` has the running ones."""

    def __init__(self, installation: Installation, database: TenantDatabase, clock: Clock) -> None:
        self.outputs: list[Delivery] = []
        self._installation = installation
        self._database = database
        self._clock = clock
        self._events = EventQueries(database)
        self._fleet = Fleet(database, installation.keyring)
        self._audit_log = AuditLog(database)
        allowed = installation.settings.security.tenant_networks
        self._networks = TenantNetworks(allowed, self._fleet.camera_hosts)
        self._tasks: dict[tuple[str, StoredOutput], asyncio.Task[None]] = {}
        self._removals: dict[tuple[str, AnnouncedOutput], asyncio.Task[None]] = {}
        self._names: set[tuple[str, str]] | None = None
        """Tenant and name of all outputs; None until the stored ones are read."""
        self._plates = PlateDirectory(self._fleet.documents).load
        people = PeopleDirectory(self._fleet.documents, rules=self._fleet.rules)
        self._people = people.load_for_outputs
        store = OperationStore(database)
        self._worker = OperationWorker(store, f"{installation.machine_name}/streams")
        resend = partial(resend_dead_letters, store, self._second_output, self._plates)
        self._worker.add(OperationKind(RESEND_KIND, resend))

    async def run(self, control: ControlDatabase, follow_s: float = _FOLLOW_S) -> None:
        """Send until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._worker.run())
            group.create_task(self._store_audit_entries())
            for stream in self._installation.settings.stream:
                group.create_task(self._send(stream))
            retry = RetryDelay(_log, "reading the outputs", first_s=1, longest_s=15)
            await retry.repeat(partial(self._follow, control, group), every_s=follow_s)

    async def _store_audit_entries(self) -> None:
        try:
            await self._audit_log.run()
        finally:
            await self._audit_log.close()

    async def _follow(self, control: ControlDatabase, group: asyncio.TaskGroup) -> None:
        in_file = {(each.tenant, each.name) for each in self._installation.settings.stream}
        stored = await load_stored_outputs(control, self._tasks)
        wanted = {(tenant, each) for tenant, each in stored if (tenant, each.id) not in in_file}
        self._names = in_file | {(tenant, each.id) for tenant, each in stored}
        for key in self._tasks.keys() - wanted:
            task = self._tasks.pop(key)
            task.cancel()
            await asyncio.wait([task], timeout=_FOLLOW_S)
        for tenant, output in wanted - self._tasks.keys():
            # A missing key or package stops only this output.
            retry = RetryDelay(
                _log, f"output {tenant}/{output.id}", first_s=1, longest_s=60, tenant=tenant
            )
            sending = retry.repeat(partial(self._send_stored, tenant, output), every_s=_FOLLOW_S)
            self._tasks[tenant, output] = group.create_task(sending)
        announced = await load_announced_outputs(control)
        gone = {
            (tenant, each) for tenant, each in announced if not self._has_output(tenant, each.id)
        }
        for old in self._removals.keys() - gone:
            self._removals.pop(old).cancel()
        for new in gone - self._removals.keys():
            self._removals[new] = group.create_task(self._remove_entities(*new))

    async def _announce(self, stream: StreamSettings, stored: StoredOutput | None) -> None:
        """Keep the login of a broker, which is needed once more after the output's removal."""
        output = AnnouncedOutput(
            id=stream.name, restricted=bool(stored and stored.restricted), is_in_file=not stored
        )

        async def store() -> None:
            sealed = output.with_settings(stream, AddressCipher(self._installation.keyring))
            await self._fleet.documents.put(stream.tenant, sealed)

        if stream.kind == "mqtt":
            await _quiet_retry(f"storing output {stream.name}").repeat(store, every_s=_ANNOUNCE_S)

    async def _remove_entities(self, tenant: str, old: AnnouncedOutput) -> None:
        """Try until cancelled, which follows the removal of the document."""

        async def remove() -> None:
            if self._clock.wall_us() - old.changed_us < _GIVE_UP_US:
                stream = self._settings(tenant, old)
                from kilocam.alerts.outputs.mqtt import MqttOutput

                guard = partial(self._open_address, tenant) if old.restricted else None
                async with MqttOutput(
                    stream,
                    self._clock,
                    open_address=guard,
                    is_second=True,
                    has_output=lambda _: True,
                ) as output:
                    await output.remove_leftovers()
            await self._fleet.documents.remove(tenant, AnnouncedOutput, old.id)

        may_be_elsewhere = old.is_in_file and self._installation.settings.database.url
        await asyncio.sleep(_UNANNOUNCED_S if may_be_elsewhere else _FOLLOW_S)
        retry = _quiet_retry(f"removing the entities of output {tenant}/{old.id}")
        await retry.repeat(remove, every_s=_ANNOUNCE_S)

    async def _send_stored(self, tenant: str, output: StoredOutput) -> None:
        await self._send(self._settings(tenant, output), output)

    def _settings(self, tenant: str, output: StoredOutput) -> StreamSettings:
        cipher = AddressCipher(self._installation.keyring)
        stream = output.settings(tenant, cipher, self._installation.data)
        check_outputs([stream])
        return stream

    def _output(
        self, stream: StreamSettings, stored: StoredOutput | None, *, is_second: bool = False
    ) -> Output:
        tenant = stream.tenant
        guard = partial(self._open_address, tenant) if stored and stored.restricted else None
        home = None
        if stream.kind == "mqtt" and not is_second:
            from kilocam.alerts.sending.tenant_home import TenantHome

            home = TenantHome(self._installation, self._database, self._audit_log, stream)
        has_output = partial(self._has_output, tenant)
        return create_output(
            stream, self._clock, home, guard, is_second=is_second, has_output=has_output
        )

    def _has_output(self, tenant: str, name: str) -> bool:
        return self._names is None or (tenant, name) in self._names

    async def _second_output(self, tenant: str, cursor: str) -> Output:
        """A further connection to the receiver of an output, with its present settings."""
        outputs = await self._fleet.documents.list(tenant, StoredOutput)
        stored = next((each for each in outputs if each.cursor_name == cursor), None)
        in_file = {(e.tenant, cursor_name(e)): e for e in self._installation.settings.stream}
        stream = self._settings(tenant, stored) if stored else in_file.get((tenant, cursor))
        if stream is None:  # the next attempt may run on a machine that has it
            raise OutputUnavailable("the output is not in the settings: add its [[stream]] again")
        if stream.kind not in REFUSING_KINDS:
            raise OperationFailed(f"output {stream.name!r} has another kind now: change it back")
        return self._output(stream, stored, is_second=True)

    async def _send(self, stream: StreamSettings, stored: StoredOutput | None = None) -> None:
        tenant, clock = stream.tenant, self._clock
        cursor = stored.cursor_name if stored else cursor_name(stream)
        cursors = OutputCursorStore(self._database, tenant, cursor)
        output = Delivery(
            f"{tenant}/{stream.name}" if stored else stream.name,  # two tenants may choose one name
            self._source(stream),
            cursors,
            self._output(stream, stored),
            begins=stream.begins,
            clock=clock,
            rng=random.Random(),  # noqa: S311 - jitter for retries
            has_stored_state=True,
        )
        self.outputs.append(output)
        try:
            async with (
                in_background(OutputStateWriter(output, cursors, clock).run()),
                in_background(self._announce(stream, stored)),
            ):
                await run_output(self._installation, stream, output)
        finally:
            self.outputs.remove(output)

    def _source(self, stream: StreamSettings) -> ChangeSource:
        if stream.alerts:
            zone = self._installation.settings.site.zone
            matcher = Matcher(self._database, zone, self._plates)
            searches = SavedSearchStore(self._database, self._events, matcher=matcher)
            return AlertSource(
                searches, stream.tenant, stream.classes, plates=self._plates, people=self._people
            )
        return EventChangeSource(
            self._events,
            stream.tenant,
            stream.classes,
            plates=self._plates,
            people=self._people,
            with_imported=stream.kind == "parquet",
        )

    async def _open_address(self, tenant: str, host: str) -> str:
        try:
            return await self._networks.service_address(tenant, host)
        except OSError as error:
            raise OutputUnavailable(f"{host}: {error}") from None


def _quiet_retry(operation: str) -> RetryDelay:
    return RetryDelay(_log, operation, first_s=1, longest_s=300, is_reported=False)


async def run_output(installation: Installation, stream: StreamSettings, output: Delivery) -> None:
    """Of the machines that share a database and an output, one sends; another can take over."""
    if not installation.settings.database.url:
        await output.run()
        return
    url, name = installation.database_url, f"output {stream.tenant}/{stream.name}"
    await output.run(partial(run_exclusively, url, installation.database_secrets, name))


def _register_metrics(child: RoleProcess, outputs: list[Delivery], clock: Clock) -> None:
    metrics = child.metrics("streams")
    metrics.watch_counters(
        "delivered",
        "Messages that the receiver acknowledged.",
        ("stream",),
        lambda: [((each.name,), each.delivered) for each in outputs],
    )
    metrics.watch_gauges(
        "dead_letters",
        "Messages that the receiver refused, since the output exists.",
        ("stream",),
        lambda: [((each.name,), each.letters) for each in outputs],
    )
    metrics.watch_counters(
        "failures",
        "Failed deliveries, by cause.",
        ("stream", "failed"),
        lambda: [
            ((each.name, kind), many)
            for each in outputs
            for kind, many in sorted(each.failures.items())
        ],
    )
    metrics.watch_gauges(
        "behind_seconds",
        "How long messages have been waiting for the receiver; 0: none waits.",
        ("stream",),
        lambda: [((each.name,), _behind_s(each, clock)) for each in outputs],
    )


def _behind_s(stream: Delivery, clock: Clock) -> float:
    since_us = stream.behind_since_us
    return 0.0 if since_us is None else max(0.0, (clock.wall_us() - since_us) / 1e6)


async def _report(child: RoleProcess, outputs: list[Delivery], clock: Clock) -> None:
    """Report the state; the role stays ready while an output waits for its receiver."""
    while True:
        waiting = [f"{each.name} waits: {each.problem}" for each in outputs if each.problem]
        letters = sum(each.letters for each in outputs)
        state = [f"{len(outputs)} outputs", *waiting]
        if letters:
            state.append(f"{letters} dead letters")
        child.report(
            "; ".join(state),
            ready=True,
            behind_s=round(max((_behind_s(each, clock) for each in outputs), default=0.0), 1),
            dead_letters=letters,
        )
        await asyncio.sleep(_REPORT_S)
