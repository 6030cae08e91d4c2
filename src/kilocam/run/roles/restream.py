"""The process `restream-0`, which runs beside the API if the section `rtsp` names a port."""

import asyncio
import ssl
from collections.abc import Sequence
from contextlib import AsyncExitStack
from functools import partial

from kilocam.api.app import PROBLEMS
from kilocam.api.https.listener import HttpsListener
from kilocam.api.problems import ProblemTranslator
from kilocam.cameras.restream.access import RestreamAccess
from kilocam.cameras.restream.ports import RestreamPort, RestreamUdpPorts
from kilocam.cameras.restream.service import RestreamService
from kilocam.cameras.restream.streams import SharedStreams
from kilocam.core.database import PoolLimits, TenantDatabase
from kilocam.core.metrics import counts_by_label
from kilocam.fleet import AuditLog, Fleet
from kilocam.fleet.accounts.token_revocations import follow_revoked_tokens
from kilocam.run.installation.archives import open_archive, open_live_footage, watch_machines
from kilocam.run.installation.camera_status_reader import CameraStatusReader
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.role_process import RoleProcess, freeze_garbage_collector

_Port = RestreamPort | RestreamUdpPorts
_REFRESH_EVERY_S = 5.0
_LIMITS = PoolLimits(connections=3)


async def main(child: RoleProcess) -> None:
    """Serve RTSP clients until the process must stop."""
    installation = Installation.from_json(child.config)
    data, settings = installation.data, installation.settings
    async with AsyncExitStack() as stack:
        database = await stack.enter_async_context(
            TenantDatabase(installation.shards, installation.database_secrets, limits=_LIMITS)
        )
        fleet = Fleet(database, installation.keyring)
        audit_log = AuditLog(database, data.audit_spool)
        statuses = CameraStatusReader(data.run, watch_machines(installation))
        service = RestreamService(
            RestreamAccess(fleet, audit_log, statuses.figures, data.masks),
            SharedStreams(open_live_footage(installation).follow, open_archive(installation)),
            settings.rtsp.max_clients,
            ProblemTranslator(PROBLEMS).problem,
        )
        https = partial(load_tls_context, HttpsListener(settings.http, data.https))
        chosen = (settings.rtsp.listen, None), (settings.rtsp.tls_listen, https)
        ports: list[_Port] = [RestreamPort(at, service.serve, tls) for at, tls in chosen if at]
        if settings.rtsp.listen and settings.rtsp.udp:
            # First, so that the first client is offered UDP.
            ports.insert(0, RestreamUdpPorts(settings.rtsp.listen, service))
        for close in (audit_log.close, service.close, *(port.close for port in ports)):
            stack.push_async_callback(close)
        _show_metrics(child, service, ports)
        freeze_garbage_collector()
        revoked = partial(follow_revoked_tokens, fleet.tokens, data.ended_sessions)
        await child.until_stopped(
            {
                "opening the ports of the restream": partial(_keep_open, child, ports),
                "checking the clients of the restream": service.run,
                "storing the audit log of the restream": audit_log.run,
                "following revoked tokens for the restream": revoked,
            }
        )


def load_tls_context(https: HttpsListener, listen: str) -> ssl.SSLContext:
    """The context with the certificate of the HTTPS port."""
    # With different addresses, both processes would replace the self-signed one in turn.
    return https.prepare(https.read_choice() or listen).context


async def _keep_open(child: RoleProcess, ports: Sequence[_Port]) -> None:
    """A closed port leaves the process ready, or it would hold back the start and `/readyz`."""
    while True:
        for port in ports:
            await port.refresh()
        states = (port.problem or f"serving at {port.url}" for port in ports)
        child.report(", ".join(states), ready=True)
        await asyncio.sleep(_REFRESH_EVERY_S)


def _show_metrics(child: RoleProcess, service: RestreamService, ports: Sequence[_Port]) -> None:
    metrics, counts = child.metrics("restream"), service.streams.counts
    metrics.watch_gauge("clients", "Admitted RTSP clients.", lambda: service.client_count)
    metrics.watch_gauge("streams", "Streams read for RTSP clients.", lambda: len(service.streams))
    metrics.watch_gauge(
        "closed_ports",
        "Ports of the restream that cannot be opened.",
        lambda: sum(not port.is_open for port in ports),
    )
    metrics.watch_counter("sent_bytes", "Bytes sent to RTSP clients.", lambda: counts.sent_bytes)
    metrics.watch_counter(
        "skips", "Times that a slow RTSP client lost packets.", lambda: counts.skips
    )
    metrics.watch_counters(
        "refusals",
        "Refused requests of RTSP clients, by cause.",
        ("cause",),
        lambda: counts_by_label(counts.refusals),
    )
