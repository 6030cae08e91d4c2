"""A program that uses Health or notifications alone; it prints its result and all its modules.

Its input is a pickle of the installation's JSON and of the arguments of its `TenantDatabase`.
"""

import asyncio
import json
import pickle
import sys
from contextlib import AsyncExitStack
from functools import partial

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.health.camera_checks import CameraChecks
from kilocam.alerts.health.failure_checks import FailureChecks
from kilocam.alerts.health.service import HealthService
from kilocam.alerts.health.system_checks import SystemChecks
from kilocam.alerts.notifications import Inbox, NotificationSender, NotificationService, PushSender
from kilocam.alerts.notifications.apprise_services import ServiceSender
from kilocam.alerts.notifications.notified_events import NotifiedEvents
from kilocam.alerts.notifications.problems.notifier import ProblemNotifier
from kilocam.alerts.notifications.rule_actions import RuleActions
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.alerts.past import PastMatcher
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.types.analysis_effort import EffortReports
from kilocam.core import SystemClock
from kilocam.core.database import TenantDatabase
from kilocam.events import ChangeFeed, EventQueries, RuleHitStore
from kilocam.events.reports.story.facts import PathStore
from kilocam.events.retention.data_disk import DataDiskWatch
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.storage_reports import StorageReport, forget_reports
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import AddressCipher, AuditLog, Fleet, Principal, Role, load_camera_rules
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.fleet.machines.admin import MachineAdmin
from kilocam.fleet.reports import ReportReader
from kilocam.recording.playback import MediaUrlKeys, Playback
from kilocam.run.installation.archives import open_archive, open_live_footage, watch_machines
from kilocam.run.installation.camera_status_reader import CameraStatusReader
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import read_failures, read_readiness


async def list_problems(installation, database, _stack):
    fleet, run, clock = Fleet(database, installation.keyring), installation.data.run, SystemClock()
    system = SystemChecks(
        storage=ReportReader(StorageReport, run, None),
        copies=None,
        folders=ReportReader(FolderReport, run, None),
        database=database,
        configured_outputs=(),
        machines=MachineAdmin(
            own_name=installation.machine_name,
            data=installation.data,
            is_shared=False,
            bus_url="",
            forget_reports=partial(forget_reports, fleet.documents),
        ),
        readiness=partial(asyncio.to_thread, read_readiness, run),
        model_report=partial(asyncio.sleep, 0, None),
        model_states=partial(asyncio.sleep, 0, ()),
    )
    statuses, events = CameraStatusReader(run, watch_machines(installation)), EventQueries(database)
    health = HealthService(
        CameraChecks(
            fleet,
            statuses,
            events,
            system.is_analysis_off,
            clock,
            efforts=EffortReports(clock),
            data_disk=DataDiskWatch(installation.data),
        ),
        system,
        FailureChecks(partial(asyncio.to_thread, read_failures, run), system.machines, clock),
        fleet,
        clock,
        is_checker=lambda: True,
    )
    found = await health.overview(
        Caller.of(Principal(tenant="default", role=Role.ADMIN, subject="test"))
    )
    return [(each.kind, each.camera or each.subject) for each in found.problems]


async def notify(installation, database, stack):
    keyring, data, networks = installation.keyring, installation.data, TenantNetworks({})
    fleet, events = Fleet(database, keyring), EventQueries(database)
    archive, masks = open_archive(installation), MaskAccess(fleet.rules.masks, data.masks)
    keys = MediaUrlKeys(current="test", keys={"test": bytes(32)})
    playback = Playback(archive, open_live_footage(installation), keys, masks=masks.masks)
    await stack.enter_async_context(playback)
    statuses = CameraStatusReader(data.run, watch_machines(installation))
    cameras = CameraLookup(statuses, archive.keys, fleet, views=masks)
    notified = NotifiedEvents(
        events, playback, cameras, PathStore(database), SiteDirectory(database)
    )
    users, searches = UserDirectory(fleet, data.users), SavedSearchStore(database, events)
    await users.reload("default")
    stack.push_async_callback((audit_log := AuditLog(database)).close)
    actions = RuleActions(
        documents=fleet.documents,
        cipher=AddressCipher(keyring),
        networks=networks,
        audit_log=audit_log,
        event=notified.event,
        list_presets=None,  # no rule turns a camera
        go_to_preset=None,
        to_problem=None,
    )
    sender = NotificationSender(
        database=database,
        documents=fleet.documents,
        users=users,
        inbox=Inbox(database),
        push=PushSender(keyring, installation.settings.push),
        cipher=actions.cipher,
        events=notified,
        public_url="",
        searches=searches,
        services=ServiceSender(networks.service_rule),
        actions=actions.receivers,
    )
    rules = StoredRules(database, searches, events)
    service = NotificationService(
        documents=fleet.documents,
        users=users,
        events=events,
        feed=ChangeFeed(events),
        searches=searches,
        rules=rules,
        past=PastMatcher(searches.matcher, events, RuleHitStore(database, load_camera_rules)),
        problems=ProblemNotifier(database, users, rules, sender.wake),
        inbox=sender.inbox,
        sender=sender,
        cameras=cameras,
        abilities=AbilityReader(database, lambda _: ""),
    )
    await service.check_events("default")
    await sender.send_due("default")


async def main():
    config, shards, secrets = pickle.load(sys.stdin.buffer)
    work = {"list_problems": list_problems, "notify": notify}[sys.argv[1]]
    async with TenantDatabase(shards, secrets) as database, AsyncExitStack() as stack:
        result = await work(Installation.from_json(config), database, stack)
    json.dump({"result": result, "modules": list(sys.modules)}, sys.stdout)


if __name__ == "__main__":
    asyncio.run(main())
