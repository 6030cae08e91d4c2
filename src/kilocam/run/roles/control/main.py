"""The role `control`: keeps the database and the recorders' files up to date.

It migrates the database, adds the cameras of the settings file, and writes which cameras each
recorder records. It creates the first token, runs `shard_work.py` for each shard, and
sends digests. It waits for the database; recorders need neither. Among several machines,
`CameraPlacement` decides which of them records a camera.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING

from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.alerts.outputs.stored_outputs import load_announced_outputs, load_stored_outputs
from kilocam.cameras.exchange.assignment_file import AssignedCamera, declared_camera
from kilocam.core import CameraKey, RetryDelay, skip_partial_outage
from kilocam.core.background import align_pause
from kilocam.core.bus import Bus
from kilocam.core.database import (
    ControlDatabase,
    DatabaseConflict,
    DatabaseUnavailable,
    StatementTimeout,
    TenantDatabase,
    has_other_keys,
)
from kilocam.core.failures import task_failure
from kilocam.core.tasks import Work, supervise
from kilocam.events import WindowWriter
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.retention.rule_file import RetentionRuleCopy
from kilocam.events.store.parked_windows import deliver_parked_windows
from kilocam.fleet import (
    DEFAULT_TENANT,
    AddressCipher,
    Assignments,
    Fleet,
    FleetConflict,
    FleetControl,
    FleetUnavailable,
)
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.fleet.time_zone import drop_provisional_zone, load_time_zone
from kilocam.run.installation.first_token import create_first_token
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.installation.local_assignments import LocalAssignments
from kilocam.run.installation.machine_erasures import erasure_copy, wait_for_repetition
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.installation.removed_cameras import list_recordable_cameras, store_removed_cameras
from kilocam.run.roles.control.shard_metrics import measure_shards
from kilocam.run.roles.control.shard_work import ShardWork
from kilocam.run.roles.control.tenant_operations import run_tenant_operations
from kilocam.run.supervisor.role_process import RoleProcess

if TYPE_CHECKING:
    from kilocam.cameras.recorders.camera_placement import CameraPlacement
    from kilocam.fleet.machines.declared_cameras import DeclaredCameras

_log = logging.getLogger(__name__)
_RETRY_S = 1.0
_SHARDS_EVERY_S = 10.0
_FIRST_TRY_S = 30.0
"""New tenants of the settings file wait so long for all shards to be prepared."""
_ASSIGN_EVERY_S = 1.0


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
            from kilocam.cameras.recorders.camera_placement import CameraPlacement

            placement = CameraPlacement(
                bus,
                installation.machine_name,
                installation.key_ids,
                AddressCipher(installation.keyring),
            )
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
            public_url=settings.http.public_url,
            load_cameras=fleet.camera_names,
            load_sites=SiteDirectory(database).sites,
        )
        loop = _ControlLoop(
            child, installation, control, fleet, bus, mail=mail, placement=placement
        )
        vital: dict[str, Work] = {"assigning cameras to recorders": partial(loop.work, database)}
        if placement:
            vital["placing cameras on machines"] = placement.run
        await child.until_stopped({}, vital=vital)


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
        placement: CameraPlacement | None = None,
    ) -> None:
        self._child = child
        self._installation = installation
        self._control = control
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
        bootstrapping = asyncio.Lock()
        self._shards = [
            ShardWork(
                shard,
                installation,
                control,
                bus,
                rules=self._rules,
                bootstrapping=bootstrapping,
                keep_us=lambda: self._keep_us,
                is_acting=lambda: self._is_acting,
            )
            for shard in installation.shards
        ]
        self._declared_s = 0.0
        self._placement_problems: list[str] = []

    async def work(self, database: TenantDatabase) -> None:
        """Prepare the databases once, then update all parts regularly."""
        await self._retry(self._migrate_home)
        rules_known = asyncio.Event()
        async with asyncio.TaskGroup() as group:

            def start(name: str, work: Work) -> None:
                group.create_task(supervise(name, work))

            for shard in self._shards:
                group.create_task(shard.run(rules_known))
            with suppress(TimeoutError):
                async with asyncio.timeout(_FIRST_TRY_S):
                    await asyncio.gather(*(shard.tried.wait() for shard in self._shards[1:]))
            group.create_task(measure_shards(self._child, self._control))
            await self._retry(self._prepare)
            start("checking the places of tenants", partial(self._watch_shards, database))
            if self._installation.settings.mail.host:
                start("mailing digests", self._mail_digests)
            await self._retry(self._assign)
            rules_known.set()  # retention of events follows that of the cameras
            if not self._installation.is_shared:  # else the process `machine` does it
                copy = erasure_copy(self._installation, self._control, database, records=True)
                start("fetching erasures", copy.run)
            operate = partial(run_tenant_operations, self._control, database, self._installation)
            start("moving and erasing tenants", operate)
            while True:
                await asyncio.sleep(align_pause(_ASSIGN_EVERY_S))
                await self._retry(self._assign)

    async def _mail_digests(self) -> None:
        await wait_for_repetition(self._installation.data)
        await self._mail.run()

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

    async def _migrate_home(self) -> None:
        url, secrets = self._installation.database_url, self._installation.database_secrets
        if self._placement is not None and await has_other_keys(url, secrets):
            await self._placement.wait_admitted(partial(self._child.report, ready=False))
        await self._shards[0].migrate()

    async def _prepare(self) -> None:
        await self._declare()
        await create_first_token(self._installation, self._fleet.tokens)
        await self._shards[0].open_for_events()

    async def _declare(self) -> None:
        """Store what the settings file declares; again when a shard is back that has missed it."""
        self._declared_s = time.monotonic()
        # Among several machines, a camera that this file lacks may be in another one.
        await self._cameras.apply_declared(
            self._installation.settings.camera, lambda _: "keep" if self._placement else "remove"
        )
        await self._rules.declare(self._fleet.documents)
        if self._installation.settings.site.timezone:
            with skip_partial_outage():
                await drop_provisional_zone(self._fleet.documents, DEFAULT_TENANT)
        if await load_stored_outputs(self._control) or await load_announced_outputs(self._control):
            await asyncio.to_thread(self._installation.data.outputs_marker.touch)

    async def _watch_shards(self, database: TenantDatabase) -> None:
        """Report tenants without a valid copy, and bring parked windows to their shards."""
        writer, suspects = WindowWriter(database, "", parks=False), set[str]()

        async def step() -> None:
            nonlocal suspects
            found = set((await self._control.misplaced_tenants()).values())
            lasting, suspects = found & suspects, found  # the switch of a move is no problem
            for problem in lasting.difference(self._placement_problems):
                _log.error("%s", problem)
            self._placement_problems = sorted(lasting)
            failure = task_failure("finding the shards of tenants", "database")
            failure.update("; ".join(self._placement_problems))
            if self._is_acting:
                await deliver_parked_windows(database, writer.skip)

        for state in await self._control.survey() if self._shards[1:] else ():
            if state.is_current and state.problem:  # `ShardWork` reports the others
                _log.warning("%s", state.problem)
        retry = RetryDelay(_log, "checking the places of tenants", first_s=10, longest_s=10)
        await retry.repeat(step, every_s=_SHARDS_EVERY_S)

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

    async def _store_declared(self, declared: DeclaredCameras) -> None:
        cameras = list(declared.cameras.values())
        await self._cameras.apply_declared(cameras, declared.fate_of)
        left = declared.dropped - declared.unreadable
        await self._rules.declare_all(self._fleet.documents, cameras, left)

    async def _assign(self) -> None:
        is_due = time.monotonic() - self._declared_s > _SHARDS_EVERY_S
        if again := is_due and self._cameras.can_apply_postponed:
            await self._declare()
        await self._rules.refresh()  # first, as a recorder with an assignment begins to delete
        placement = self._placement
        if placement is not None:
            await placement.apply_declared(self._store_declared, again=again)
        found = await self._cameras.assignments()
        if found != self._assigned:
            await self._write(found)
            self._assigned = found
        if placement is not None:
            await placement.publish(self._listed, self._fleet)
        queue = self._bus.problem
        late = [*(shard.problem for shard in self._shards), *self._placement_problems[:1]]
        work = f"{len(found.cameras)} cameras are assigned" if self._is_acting else "standing by"
        state = [work, queue, *late, self._mail.problem]
        self._child.report("; ".join(filter(None, state)), ready=not queue)

    async def _write(self, found: Assignments) -> None:
        settings = self._installation.settings
        declared = {CameraKey(c.tenant or DEFAULT_TENANT, c.id) for c in settings.camera}
        cameras = [
            AssignedCamera(
                tenant=a.tenant,
                camera=a.camera,
                url=a.url,
                declared=a.key in declared,
                keep_us=a.keep_us or settings.storage.keep,
                own_keep=a.keep_us is not None,
                detect_url=a.detect_url,
                transport=a.transport,
                options=a.options,
                restricted=a.restricted,
            )
            for a in found.cameras
        ]
        paused = [
            AssignedCamera(
                tenant=key.tenant,
                camera=key.camera,
                url="",
                paused=True,
                keep_us=keep_us or settings.storage.keep,
                own_keep=keep_us is not None,
                hosts=place.hosts if (place := found.paused_places.get(key)) else (),
                restricted=place is not None and place.restricted,
            )
            for key, keep_us in found.paused
        ]
        removed = await self._cameras.removed_addresses()
        await asyncio.to_thread(store_removed_cameras, self._installation.data, removed)
        unstored = declared - {each.key for each in (*cameras, *paused)}
        cameras += [
            declared_camera(each, settings.storage.keep)
            for each in await asyncio.to_thread(list_recordable_cameras, self._installation)
            if each.tenant in self._cameras.postponed
            and CameraKey(each.tenant, each.id) in unstored
        ]
        self._listed = [*cameras, *paused]
        if self._placement is None:
            await asyncio.to_thread(LocalAssignments(self._installation).write, self._listed)
            recorders = ", ".join(await asyncio.to_thread(self._installation.used_recorders))
            _log.info("%d cameras are assigned to %s", len(cameras), recorders)
