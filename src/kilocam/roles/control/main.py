"""The role `control`: keeps the database and the recorders' files up to date.

It migrates the database, adds the cameras of the settings file, and writes which cameras each
recorder records. It creates the first token, publishes the outbox, maintains the partitions of
events and sends digests. It waits for the database; recorders need neither. Among several machines,
`camera_placement.py` decides which of them records a camera.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from functools import partial
from itertools import takewhile
from typing import TYPE_CHECKING

from kilocam.bus import Bus
from kilocam.core import CameraKey, RetryDelay, now_us
from kilocam.core.units import DAY_US
from kilocam.database import (
    ControlDatabase,
    DatabaseConflict,
    DatabaseError,
    DatabaseUnavailable,
    LongTransactionCheck,
    OutboxMessage,
    StatementTimeout,
    TenantDatabase,
    bootstrap,
)
from kilocam.events import (
    EVENTS_TOPIC,
    DigestService,
    EventChange,
    PartitionMaintenance,
    continue_change_numbers,
    create_partitions,
    create_requested_partitions,
)
from kilocam.events.store.change_numbers import follow_failovers
from kilocam.fleet import (
    DEFAULT_TENANT,
    Assignments,
    Fleet,
    FleetConflict,
    FleetControl,
    FleetUnavailable,
)
from kilocam.fleet.time_zone import drop_provisional_zone, load_time_zone
from kilocam.installation.assignment_file import AssignedCamera
from kilocam.installation.first_token import create_first_token
from kilocam.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.installation.local_assignments import LocalAssignments
from kilocam.installation.message_schemas import create_bus, event_subject
from kilocam.notifications.digest_mailer import DigestMailer
from kilocam.outputs.stored_outputs import load_stored_outputs
from kilocam.retention.event_expiry import EventRetention
from kilocam.retention.rule_file import RetentionRuleCopy
from kilocam.retention.storage_reports import oldest_reported_footage
from kilocam.roles.control.erased_tenants import complete_erasures
from kilocam.supervisor.role_process import RoleProcess

if TYPE_CHECKING:
    from kilocam.machines.declared_cameras import DeclaredCameras
    from kilocam.roles.control.camera_placement import CameraPlacement

_log = logging.getLogger(__name__)
_RETRY_S = 1.0
_ASSIGN_EVERY_S = 1.0
_RETENTION_EVERY_S = 60.0
_MAINTAIN_EVERY_S = 600.0
_SOON_DELETED_US = 2 * DAY_US
"""Partitions that are deleted within this time get no maintenance."""
_SEND_S = 10.0


async def main(child: RoleProcess) -> None:
    """Run until the process must stop."""
    installation = Installation.from_json(child.config)
    async with AsyncExitStack() as stack:
        control = await stack.enter_async_context(
            ControlDatabase(installation.shards, installation.database_secrets, MIGRATION_PACKAGES)
        )
        database = await stack.enter_async_context(
            TenantDatabase(installation.shards, installation.database_secrets)
        )
        bus, placement = create_bus(child), None
        if installation.is_shared:
            from kilocam.roles.control.camera_placement import CameraPlacement

            placement = CameraPlacement(child, installation, bus)
        await stack.enter_async_context(bus)
        fleet = Fleet(database, installation.keyring)
        settings = installation.settings
        digests = DigestService(database, settings.site.zone)
        load_zone = partial(load_time_zone, fleet.documents, default=settings.site.zone)
        mail = DigestMailer(
            settings.mail,
            digests,
            fleet.enabled_cameras,
            load_zone,
            load_cameras=fleet.camera_names,
        )
        loop = _ControlLoop(
            child, installation, control, fleet, bus, mail=mail, placement=placement
        )
        await child.until_stopped(loop.work(), *([placement.run()] if placement else []))


class _ControlLoop:
    """The steps of the role; all of them are safe to repeat."""

    def __init__(
        self,
        child: RoleProcess,
        installation: Installation,
        control: ControlDatabase,
        fleet: Fleet,
        bus: Bus,
        *,
        mail: DigestMailer,
        placement: "CameraPlacement | None" = None,
    ) -> None:
        self._child = child
        self._installation = installation
        self._control = control
        self._long_transactions = LongTransactionCheck(control)
        self._fleet = fleet
        self._cameras = FleetControl(control, fleet, installation.keyring)
        self._bus = bus
        self._mail = mail
        self._placement = placement
        """None on a single machine."""
        self._listed: list[AssignedCamera] = []
        self._assigned: Assignments | None = None
        """The last assignments that were written."""
        self._rules = RetentionRuleCopy(installation.data, installation.settings, control)
        elsewhere = partial(oldest_reported_footage, control)
        self._events = EventRetention(
            control,
            installation.footage,
            lambda: self._keep_us,
            elsewhere=elsewhere,
            rules=lambda: self._rules.cameras,
        )

    async def work(self) -> None:
        """Prepare the database once, then update all parts regularly."""
        await self._retry(self._prepare)
        async with asyncio.TaskGroup() as group:
            for outbox in self._control.outboxes():
                group.create_task(outbox.run(self._publish, self._publish_together))
            if self._installation.settings.database.url:
                group.create_task(follow_failovers(self._control))
            if self._installation.settings.mail.host:
                group.create_task(self._mail.run())
            await self._retry(self._assign)  # retention of events follows that of the cameras
            group.create_task(self._apply_retention_regularly())
            group.create_task(self._maintain_partitions_regularly())
            group.create_task(complete_erasures(self._control, self._installation))
            while True:
                await asyncio.sleep(_ASSIGN_EVERY_S)
                await self._retry(self._assign)

    async def _retry(self, step: Callable[[], Awaitable[None]]) -> None:
        while True:
            try:
                await step()
            except (DatabaseUnavailable, StatementTimeout, FleetUnavailable) as error:
                self._child.report(f"waiting for the database: {error}", ready=False)
                await asyncio.sleep(_RETRY_S)
            except (DatabaseConflict, FleetConflict) as error:
                if self._placement is None:
                    raise
                self._child.report(f"another machine prepares the database: {error}", ready=False)
                await asyncio.sleep(_RETRY_S)
            else:
                return

    async def _prepare(self) -> None:
        secrets = self._installation.database_secrets
        if self._placement is not None:
            await self._placement.check_keys()
        for shard in self._installation.shards:
            await bootstrap(shard.url, secrets, shard.name)
        await self._control.migrate()
        # Among several machines, a camera that this file lacks may be in another one.
        await self._cameras.apply_declared(
            self._installation.settings.camera, lambda _: "keep" if self._placement else "remove"
        )
        await self._rules.declare(self._fleet.documents)
        if self._installation.settings.site.timezone:
            await drop_provisional_zone(self._fleet.documents, DEFAULT_TENANT)
        if await load_stored_outputs(self._control):
            await asyncio.to_thread(self._installation.data.outputs_marker.touch)
        await create_first_token(self._installation, self._fleet.tokens)
        await create_partitions(self._control, now_us())
        await self._continue_change_numbers()

    async def _continue_change_numbers(self) -> None:
        """Keep change numbers increasing after a failover or a restored backup."""
        marker = self._installation.data.restore_marker
        restored = await asyncio.to_thread(marker.exists)
        await continue_change_numbers(self._control, restored=restored)
        if restored:
            await asyncio.to_thread(marker.unlink)

    async def _apply_retention_regularly(self) -> None:
        """Create and delete partitions of events.

        This is a task of its own because a running `pg_dump` can block it for hours.
        """
        every_s = _RETENTION_EVERY_S
        retry = RetryDelay(_log, "updating event partitions", first_s=every_s, longest_s=every_s)
        while True:
            try:
                await self._continue_change_numbers()  # a failover can happen at any time
                if self._is_acting:
                    await self._events.run_once()
            except DatabaseError as error:
                await retry.wait(error)
            else:
                retry.succeeded()
                await asyncio.sleep(every_s)

    @property
    def _is_acting(self) -> bool:
        """Whether this process does the work that only one control process may do."""
        return self._placement is None or self._placement.is_acting

    @property
    def _keep_us(self) -> int:
        """The longest retention of all cameras."""
        keeps = [self._rules.longest_us]
        if self._assigned is not None:
            keeps += [camera.keep_us or 0 for camera in self._assigned.cameras]
            keeps += [keep_us or 0 for _, keep_us in self._assigned.paused]
        return max(keeps)

    async def _maintain_partitions_regularly(self) -> None:
        """Build the indexes of past days, and fold their windows."""
        maintenance = PartitionMaintenance(self._control)
        while True:
            await asyncio.sleep(_MAINTAIN_EVERY_S)
            if not self._is_acting:
                continue
            oldest_us = max(0, now_us() - self._keep_us + _SOON_DELETED_US)
            try:
                count = await maintenance.run(now_us(), oldest_us)
            except DatabaseError as error:
                _log.warning("past days were not indexed or folded, retry in 10 min: %s", error)
            else:
                if count:
                    _log.info("%d embedding indexes of past days were built", count)

    async def _publish(self, message: OutboxMessage) -> None:
        """Publish changes of events on the queue; other messages have no readers there."""
        if await create_requested_partitions(
            self._control, message.tenant, message.topic, message.body
        ):
            return
        if _is_change(message):
            subject, change, id_ = _for_queue(message)
            await self._bus.send(subject, change, id=id_, deadline_s=_SEND_S)

    async def _publish_together(self, messages: Sequence[OutboxMessage]) -> int:
        return await self._bus.send_in_order(map(_for_queue, takewhile(_is_change, messages)))

    async def _store_declared(self, declared: "DeclaredCameras") -> None:
        cameras = list(declared.cameras.values())
        await self._cameras.apply_declared(cameras, declared.fate_of)
        left = declared.dropped - declared.unreadable
        await self._rules.declare_all(self._fleet.documents, cameras, left)

    async def _assign(self) -> None:
        await self._rules.refresh()  # first, as a recorder with an assignment begins to delete
        placement = self._placement
        if placement is not None:
            await placement.apply_declared(self._store_declared)
        found = await self._cameras.assignments()
        if found != self._assigned:
            await self._write(found)
            self._assigned = found
        if placement is not None:
            await placement.publish(self._listed, self._fleet)
        queue = self._bus.problem
        await self._long_transactions.check()
        late = self._long_transactions.problem
        work = f"{len(found.cameras)} cameras are assigned" if self._is_acting else "standing by"
        state = [work, queue, late, self._mail.problem]
        self._child.report("; ".join(filter(None, state)), ready=not queue)

    async def _write(self, found: Assignments) -> None:
        settings = self._installation.settings
        declared = {CameraKey(c.tenant or DEFAULT_TENANT, c.id) for c in settings.camera}
        cameras = [
            AssignedCamera(
                tenant=a.tenant, camera=a.camera, url=a.url, declared=a.key in declared,
                keep_us=a.keep_us or settings.storage.keep, own_keep=a.keep_us is not None,
                detect_url=a.detect_url, transport=a.transport, options=a.options,
                restricted=a.restricted,
            )
            for a in found.cameras
        ]  # fmt: skip
        paused = [
            AssignedCamera(
                tenant=key.tenant, camera=key.camera, url="", paused=True,
                keep_us=keep_us or settings.storage.keep, own_keep=keep_us is not None,
            )
            for key, keep_us in found.paused
        ]  # fmt: skip
        self._listed = [*cameras, *paused]
        if self._placement is None:
            await asyncio.to_thread(LocalAssignments(self._installation).write, self._listed)
            recorders = ", ".join(await asyncio.to_thread(self._installation.used_recorders))
            _log.info("%d cameras are assigned to %s", len(cameras), recorders)


def _is_change(message: OutboxMessage) -> bool:
    return message.topic.partition(".")[0] == EVENTS_TOPIC


def _for_queue(message: OutboxMessage) -> tuple[str, EventChange, str]:
    """Subject, value and id of the change of an event."""
    change = EventChange.from_body(message.body)
    return event_subject(change), change, f"{message.tenant}/{message.id}"
