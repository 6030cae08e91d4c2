"""Sends events to the outputs of the settings file and of the database.

Each output has its own task, so a receiver that hangs delays only its own output.
"""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial

from kilocam.alerts.matcher import Matcher
from kilocam.alerts.outputs import (
    ChangeSource,
    Delivery,
    OutgoingEvent,
    Output,
    OutputCursorStore,
    OutputStateWriter,
    OutputUnavailable,
    check_outputs,
    create_output,
    cursor_name,
)
from kilocam.alerts.outputs.resend import REFUSING_KINDS, RESEND_KIND, resend_dead_letters
from kilocam.alerts.outputs.sources import AlertSource, EventChangeSource, mask_message
from kilocam.alerts.outputs.stored_outputs import (
    AnnouncedOutput,
    StoredOutput,
    load_announced_outputs,
    load_stored_outputs,
)
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import DAY_US, Clock, RetryDelay
from kilocam.core.background import in_background
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.operations import OperationFailed, OperationKind, OperationStore, OperationWorker
from kilocam.core.settings import Settings, StreamSettings
from kilocam.core.tasks import supervise
from kilocam.events import EventQueries
from kilocam.events.visibility.audience import for_output
from kilocam.fleet import AddressCipher, AuditLog, Fleet, Keyring
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.recording.log import Archive

_FOLLOW_S = 2.0
_ANNOUNCE_S, _UNANNOUNCED_S = 600.0, 3600.0
"""How often an MQTT output's settings are stored again, and how long without that until it counts
as removed. It may be in the settings file of another machine."""
_GIVE_UP_US = 30 * DAY_US
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputMachine:
    """What outputs need of the machine that they run on."""

    name: str
    data: DataDir
    settings: Settings
    keyring: Keyring
    open_archive: Callable[[], Archive]
    run_output: Callable[[StreamSettings, Delivery], Awaitable[None]]


class OutputRunner:
    """Starts and stops outputs as they change; `outputs` has the running ones."""

    def __init__(self, machine: OutputMachine, database: TenantDatabase, clock: Clock) -> None:
        self.outputs: list[Delivery] = []
        self._machine = machine
        self._database = database
        self._clock = clock
        self._events = EventQueries(database)
        self._fleet = Fleet(database, machine.keyring)
        self._audit_log = AuditLog(database, machine.data.audit_spool)
        allowed = machine.settings.security.tenant_networks
        self._networks = TenantNetworks(allowed, self._fleet.camera_hosts)
        self._tasks: dict[tuple[str, StoredOutput], asyncio.Task[None]] = {}
        self._removals: dict[tuple[str, AnnouncedOutput], asyncio.Task[None]] = {}
        self._names: set[tuple[str, str]] | None = None
        """Tenant and name of all outputs; None until the stored ones are read."""
        self._plates = PlateDirectory(self._fleet.documents).load
        people = PeopleDirectory(self._fleet.documents, rules=self._fleet.rules)
        self._people = people.load_for_outputs
        store = OperationStore(database)
        self._worker = OperationWorker(store, f"{machine.name}/streams")
        resend = partial(
            resend_dead_letters, store, self._second_output, self._plates, self._mask_letter
        )
        self._worker.add(OperationKind(RESEND_KIND, resend))

    async def run(self, control: ControlDatabase, follow_s: float = _FOLLOW_S) -> None:
        """Send until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._worker.run())
            group.create_task(self._store_audit_entries())
            for stream in self._machine.settings.stream:
                group.create_task(self._send(stream))
            retry = RetryDelay(_log, "reading the outputs", first_s=1, longest_s=15)
            await retry.repeat(partial(self._follow, control, group), every_s=follow_s)

    async def _store_audit_entries(self) -> None:
        try:
            await self._audit_log.run()
        finally:
            await self._audit_log.close()

    async def _follow(self, control: ControlDatabase, group: asyncio.TaskGroup) -> None:
        in_file = {(each.tenant, each.name) for each in self._machine.settings.stream}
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
        """Store an MQTT output's login, needed to remove its entities once it is deleted."""
        output = AnnouncedOutput(
            id=stream.name, restricted=bool(stored and stored.restricted), is_in_file=not stored
        )

        async def store() -> None:
            sealed = output.with_settings(stream, AddressCipher(self._machine.keyring))
            await self._fleet.documents.put(stream.tenant, sealed)

        if stream.kind == "mqtt":
            await _quiet_retry(f"storing output {stream.name}").repeat(store, every_s=_ANNOUNCE_S)

    async def _remove_entities(self, tenant: str, old: AnnouncedOutput) -> None:
        """Remove a deleted output's Home Assistant entities from its broker; retries until done."""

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

        may_be_elsewhere = old.is_in_file and self._machine.settings.database.url
        await asyncio.sleep(_UNANNOUNCED_S if may_be_elsewhere else _FOLLOW_S)
        retry = _quiet_retry(f"removing the entities of output {tenant}/{old.id}")
        await retry.repeat(remove, every_s=_ANNOUNCE_S)

    async def _send_stored(self, tenant: str, output: StoredOutput) -> None:
        await self._send(self._settings(tenant, output), output)

    def _settings(self, tenant: str, output: StoredOutput) -> StreamSettings:
        cipher = AddressCipher(self._machine.keyring)
        stream = output.settings(tenant, cipher, self._machine.data)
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

            home = TenantHome(
                self._database,
                self._fleet,
                self._audit_log,
                stream,
                language=self._machine.settings.site.language,
                open_archive=self._machine.open_archive,
            )
        has_output = partial(self._has_output, tenant)
        return create_output(
            stream, self._clock, home, guard, is_second=is_second, has_output=has_output
        )

    def _has_output(self, tenant: str, name: str) -> bool:
        return self._names is None or (tenant, name) in self._names

    async def _second_output(self, tenant: str, cursor: str) -> Output:
        """Open a second connection to an output's receiver, to resend events that it refused."""
        stream, stored = await self._find_output(tenant, cursor)
        if stream.kind not in REFUSING_KINDS:
            raise OperationFailed(f"output {stream.name!r} has another kind now: change it back")
        return self._output(stream, stored, is_second=True)

    async def _mask_letter(
        self, tenant: str, cursor: str, letter: OutgoingEvent
    ) -> OutgoingEvent | None:
        stream, _ = await self._find_output(tenant, cursor)
        with for_output(tenant, unmasked=stream.unmasked):
            return await mask_message(self._events, letter)

    async def _find_output(
        self, tenant: str, cursor: str
    ) -> tuple[StreamSettings, StoredOutput | None]:
        outputs = await self._fleet.documents.list(tenant, StoredOutput)
        stored = next((each for each in outputs if each.cursor_name == cursor), None)
        in_file = {(e.tenant, cursor_name(e)): e for e in self._machine.settings.stream}
        stream = self._settings(tenant, stored) if stored else in_file.get((tenant, cursor))
        if stream is None:  # the next attempt may run on a machine that has it
            raise OutputUnavailable("the output is not in the settings: add its [[stream]] again")
        return stream, stored

    async def _send(self, stream: StreamSettings, stored: StoredOutput | None = None) -> None:
        tenant, clock = stream.tenant, self._clock
        cursor = stored.cursor_name if stored else cursor_name(stream)
        cursors = OutputCursorStore(self._database, tenant, cursor)
        output = Delivery(
            f"{tenant}/{stream.name}" if stored else stream.name,  # two tenants may choose one name
            self._source(stream, cursor),
            cursors,
            self._output(stream, stored),
            begins=stream.begins,
            clock=clock,
            rng=random.Random(),  # noqa: S311 - jitter for retries
            has_stored_state=True,
        )
        self.outputs.append(output)
        write_state = OutputStateWriter(output, cursors, clock).run
        announce = partial(self._announce, stream, stored)
        try:
            async with (
                in_background(
                    supervise(
                        f"storing the state of output {stream.name}", write_state, tenant=tenant
                    )
                ),
                in_background(
                    supervise(f"announcing output {stream.name}", announce, tenant=tenant)
                ),
            ):
                await self._machine.run_output(stream, output)
        finally:
            self.outputs.remove(output)

    def _source(self, stream: StreamSettings, cursor: str) -> ChangeSource:
        people = partial(self._people, unmasked=stream.unmasked)
        if stream.alerts:
            zone = self._machine.settings.site.zone
            matcher = Matcher(self._database, zone, self._plates)
            searches = SavedSearchStore(self._database, self._events, matcher=matcher)
            return AlertSource(
                searches,
                stream.tenant,
                stream.classes,
                plates=self._plates,
                people=people,
                unmasked=stream.unmasked,
            )
        return EventChangeSource(
            self._events,
            stream.tenant,
            stream.classes,
            plates=self._plates,
            people=people,
            with_imported=stream.kind == "parquet",
            unmasked=stream.unmasked,
            output=cursor,
        )

    async def _open_address(self, tenant: str, host: str) -> str:
        try:
            return await self._networks.service_address(tenant, host)
        except OSError as error:
            raise OutputUnavailable(f"{host}: {error}") from None


def _quiet_retry(task: str) -> RetryDelay:
    return RetryDelay(_log, task, first_s=1, longest_s=300, is_reported=False)
