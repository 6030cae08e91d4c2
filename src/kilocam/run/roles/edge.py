"""The role `edge`: sends events and footage of this site to the central server.

Events and footage are stored here in any case. So nothing is lost while the connection is down, and
later the rest is sent at a limited rate.
"""

import asyncio
from collections.abc import Iterator, Sequence
from functools import partial

from kilocam.alerts.outputs import Delivery
from kilocam.core import CameraKey, SystemClock, now_us
from kilocam.core.database import TenantDatabase
from kilocam.core.tasks import Work
from kilocam.events import labels_of_class
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import DocumentStore
from kilocam.fleet.views.store import ViewStore
from kilocam.recording.log import Archive
from kilocam.run.installation.archives import open_archive, watch_machines
from kilocam.run.installation.camera_status_reader import CameraStatusReader
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.role_process import RoleProcess
from kilocam.sites.central_client import CentralClient
from kilocam.sites.erasure_deliveries import report_erasures
from kilocam.sites.event_deliveries import make_deliveries
from kilocam.sites.id_reports import CameraIdReporter
from kilocam.sites.link_health import note_link
from kilocam.sites.site_sync import LocalSiteStatus, SiteSync, StateReporter, load_machine_id
from kilocam.sites.tunnel_dialler import TunnelDialler
from kilocam.sites.uplink import CentralEventOutput, CentralFootageOutput
from kilocam.sites.view_reports import ViewReporter


async def main(child: RoleProcess) -> None:
    """Report to the central server, and answer it, until the process must stop."""
    installation = Installation.from_json(child.config)
    settings, folder = installation.settings.edge, installation.data.footage_transfers
    await asyncio.to_thread(partial(folder.mkdir, mode=0o700, exist_ok=True))
    archive = open_archive(installation)

    def records(camera: str, from_us: int, to_us: int) -> Iterator[bytes]:
        return archive.records(CameraKey(settings.tenant, camera), from_us, to_us)

    async with (
        TenantDatabase(installation.shards, installation.database_secrets) as database,
        CentralClient(settings, SystemClock()) as central,
    ):
        machine = await asyncio.to_thread(load_machine_id, folder / "machine")
        status = site_status(installation, database, archive, machine)
        views = ViewReporter(ViewStore(database), settings.tenant, central, machine)
        ids = CameraIdReporter(installation.settings, database, central, machine)
        first = [ids.report, views.report]
        sync = SiteSync(central, status, records, folder, machine, settings=settings, first=first)
        deliveries: Sequence[Delivery] = ()
        tasks: dict[str, Work] = {"reporting to the central server": sync.run}
        vital: dict[str, Work] = {}
        if settings.events == "send":
            footage = CentralFootageOutput(
                central,
                records,
                folder / "event",
                whole=frozenset(e for word in settings.footage for e in labels_of_class(word)),
                pictures=settings.pictures,
                free=sync.may_upload,
            )
            events = CentralEventOutput(central, sync.masks_are_reported, views.report)
            deliveries = make_deliveries(database, status.residency, central, events, footage)
            of_events, of_footage = deliveries
            vital["sending events to the central server"] = of_events.run
            vital["sending the footage of events to the central server"] = of_footage.run
            states = StateReporter(StateBoxStore(database), settings.tenant, central)
            tasks["reporting state boxes"] = partial(states.run, sync.masks_are_reported)
            if settings.has_tunnel:
                tasks["pacing the events for the central server"] = events.pace
        else:
            tasks["noting that events stay here"] = status.residency.hold
        erasures = partial(report_erasures, DocumentStore(database), settings.tenant, central)
        tasks["reporting erasures to the central server"] = erasures
        tunnel = None
        if settings.has_tunnel:
            socket = installation.data.tunnel_socket
            tunnel = TunnelDialler(settings, socket, central.limiter, sync.masks_are_reported.wait)
            vital["keeping the tunnel open"] = tunnel.run
        report = partial(_report, child, central, sync, deliveries, tunnel)
        tasks["reporting the state of the link"] = report
        await child.until_stopped(tasks, vital=vital)


def site_status(
    installation: Installation, database: TenantDatabase, archive: Archive, machine: str
) -> LocalSiteStatus:
    """The status of this installation, with the cameras of all its machines."""
    settings, data = installation.settings, installation.data
    cameras = CameraStatusReader(data.run, watch_machines(installation))
    return LocalSiteStatus(
        settings, data, cameras, database=database, archive=archive, machine=machine
    )


async def _report(
    child: RoleProcess,
    central: CentralClient,
    sync: SiteSync,
    deliveries: Sequence[Delivery],
    tunnel: TunnelDialler | None,
) -> None:
    """Report the state; the role stays ready while the central server is unreachable."""
    good = "the central server is up to date" if deliveries else "events stay here"
    if tunnel:
        good += "; the tunnel is open"
    while True:
        note_link(sync.link_problem or (tunnel.link_problem if tunnel else ""))
        problems = [sync.problem, *(each.problem for each in deliveries), tunnel and tunnel.problem]
        state = next((f"waiting: {problem}" for problem in problems if problem), good)
        behind_s = 0.0
        if deliveries and (since_us := deliveries[0].behind_since_us) is not None:
            behind_s = max(0.0, (now_us() - since_us) / 1e6)
        child.report(
            state,
            ready=True,
            behind_s=round(behind_s, 1),
            sent=central.limiter.sent,
            tunnels=tunnel.count if tunnel else 0,
        )
        await asyncio.sleep(1.0)
