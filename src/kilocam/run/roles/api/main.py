"""The role `api`: runs the HTTP server."""

import asyncio
import socket
import sys
from collections.abc import Iterator, Mapping
from contextlib import AsyncExitStack, contextmanager
from dataclasses import replace
from functools import partial
from typing import override

import uvicorn

from kilocam.api.access_log import log_only_warnings_on_terminal
from kilocam.api.app import WebApp
from kilocam.api.https.listener import HttpsListener
from kilocam.api.proxies import ProxyMiddleware
from kilocam.api.routes.tunnel_socket import serve_tunnel_socket
from kilocam.cameras.exchange.device_report_exchange import receive_device_reports
from kilocam.cameras.exchange.effort_exchange import receive_effort_reports
from kilocam.core import CameraKey, ConfigError, SystemClock, now_us, skip_partial_outage
from kilocam.core.background import align_pause, in_background, wait_for_event
from kilocam.core.bus import Bus
from kilocam.core.database import PoolLimits, TenantDatabase
from kilocam.core.languages import use_language
from kilocam.core.tasks import Work, supervise, supervise_all
from kilocam.core.types.camera_rules import Redactions
from kilocam.events import ChangeNotifications, warm_up_search
from kilocam.events.visibility.hidden_marks import HiddenEventMarker
from kilocam.events.visibility.mask_access import IncompleteMasks
from kilocam.fleet import Fleet
from kilocam.fleet.accounts.token_revocations import TokenRevoker
from kilocam.media.codecs.hwaccel import DecoderSelector, try_devices
from kilocam.run.installation.installation import API_NAME, Installation
from kilocam.run.installation.machine_erasures import catch_up_with_erasures
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.roles.api.after_restore import repeat_after_restore
from kilocam.run.roles.api.application import ApiApplication, build_application
from kilocam.run.roles.api.describing import describe_in_idle_time, watch_descriptions
from kilocam.run.roles.api.known_people import watch_central_link
from kilocam.run.roles.api.notifying import regional_digest_mailer
from kilocam.run.roles.api.server import ApiServer, copy_remaining_clips
from kilocam.run.roles.api.shared_state import SharedApiState
from kilocam.run.roles.api.stores import ApiStores, open_stores
from kilocam.run.supervisor.role_process import RoleProcess, freeze_garbage_collector
from kilocam.sites.regions.alerts.search_copies import drop_copies

_FINISH_S, _SHARED_FINISH_S = 5, 25
"""For running requests at a stop; longer if other servers take the new ones meanwhile."""
_WARM_UP_WAITS_S = (1, 2, 4, 8, 16)
"""Before each attempt to prepare searches; the database may still be starting."""
_TRIAL_AFTER_S = 2.0  # the trial of decoders is a process, which would hold up the start of others
_DATABASE_LIMITS = PoolLimits(grow_after_s=0.02)
"""About the time of a login. Loops that wake together would open connections again and again."""


class _Server(uvicorn.Server):
    """uvicorn with an HTTPS port, and without signal handlers: `RoleProcess` has its own."""

    def __init__(self, config: uvicorn.Config, https: HttpsListener) -> None:
        super().__init__(config)
        self.listening, self.exiting = asyncio.Event(), asyncio.Event()
        self._https = https
        self._serving_https: asyncio.Task[None] | None = None

    @override
    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        listen = partial(self._https.run, self._create_protocol)
        self._serving_https = asyncio.create_task(supervise("serving HTTPS", listen))
        self.listening.set()

    @override
    async def main_loop(self) -> None:
        """Renew the header `Date` each second; uvicorn's own loop wakes ten times as often."""
        while not (await self.on_tick(0) or await wait_for_event(self.exiting, align_pause(1))):
            pass

    def _create_protocol(self) -> asyncio.Protocol:
        return self.config.http_protocol_class(  # type: ignore[call-arg]  # as uvicorn calls it
            config=self.config, server_state=self.server_state, app_state=self.lifespan.state
        )

    @override
    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        self.stop_listening()
        await super().shutdown(sockets)

    def stop_listening(self) -> None:
        """Take no new connections; the open ones go on."""
        for listener in self.servers if self.started else ():
            listener.close()
        if self._serving_https:
            self._serving_https.cancel()

    @override
    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield


async def main(child: RoleProcess) -> None:
    """Run the HTTP server until the process must stop."""
    installation = Installation.from_json(child.config)
    log_only_warnings_on_terminal(sys.stderr)
    await catch_up_with_erasures(installation)
    async with AsyncExitStack() as stack:
        stack.enter_context(use_language(installation.settings.site.language))
        database = await stack.enter_async_context(
            TenantDatabase(
                installation.shards, installation.database_secrets, limits=_DATABASE_LIMITS
            )
        )
        bus = create_bus(child)
        is_first = child.name == API_NAME
        shared = SharedApiState(bus, is_first=is_first) if installation.has_api_peers else None
        await stack.enter_async_context(bus)
        stores = await open_stores(
            installation,
            database,
            _change_notifications(bus),
            stack,
            child.name,
        )
        server = replace(shared.server if shared else ApiServer(), bus=bus)
        metrics = child.metrics("api")
        application = await build_application(installation, stores, metrics, stack, server)
        if not await repeat_after_restore(child, installation, stores, application):
            return
        watch_descriptions(child.metrics("analyse"), application.describer)
        tasks = _tasks_of_each_process(stores, application, server, bus)
        if is_first:
            tasks |= _tasks_of_first_process(installation, stores, application)
            edge, path = installation.settings.edge, installation.data.tunnel_socket
            await stack.enter_async_context(serve_tunnel_socket(application.app, edge, path))
        if shared:
            stack.push_async_callback(shared.leave)
            tasks |= shared.attach(installation, stores, application)
            if is_first and not installation.is_shared:
                await _receive_uploads(installation, stack)
        freeze_garbage_collector()
        await stack.enter_async_context(in_background(supervise_all(tasks)))
        if shared:
            await shared.wait_current()
        config = _config(child, installation, application.app)
        sockets = [_shared_port(config)] if installation.limits.api_processes > 1 else None
        await _serve(child, _Server(config, application.https), sockets, stores, server)


def _tasks_of_each_process(
    stores: ApiStores, application: ApiApplication, server: ApiServer, bus: Bus
) -> dict[str, Work]:
    fleet, tenants = stores.fleet, stores.fleet.tenant_ids
    return {
        "reading masks": partial(stores.masks.run, partial(_load_masks, fleet)),
        "reading users": stores.users.run,
        "asking the sign-in provider about users": application.provider.run,
        "following revoked tokens": TokenRevoker(fleet.tokens, stores.sessions).run,
        "receiving reports of ONVIF devices": partial(receive_device_reports, bus, server.devices),
        "receiving reports of the analysis": partial(receive_effort_reports, bus, server.efforts),
        "storing the audit log": stores.audit_log.run,
        "running operations": stores.operations.worker.run,
        "sending notifications": application.notifications.run,
        "fetching notifications from regions": partial(application.follower.run, tenants),
        "copying known people to sites": partial(application.site_people.run, tenants),
        "passing erasures on to sites": partial(application.site_erasures.run, tenants),
        "repeating erasures after a restore": partial(application.erasures.run, tenants),
        "checking the connections of cameras": application.health.run,
        "checking the health": application.overview.run,
        "choosing a video decoder": partial(_choose_decoder, stores.decoders),
        "preparing searches": partial(_warm_up_search, stores.database),
    }


def _tasks_of_first_process(
    installation: Installation, stores: ApiStores, application: ApiApplication
) -> dict[str, Work]:
    """The first API process of a machine always runs, and has the machine's vision model."""
    settings, edge = installation.settings, installation.settings.edge
    tasks: dict[str, Work] = {
        "checking alerts": application.alerts.run,
        "marking hidden events": HiddenEventMarker(
            stores.database, partial(_load_masks, stores.fleet), SystemClock()
        ).run,
        "describing incidents": partial(
            describe_in_idle_time, installation, stores, application.describer
        ),
        "watching the link to the central server": partial(
            watch_central_link, installation, stores, application.site_people
        ),
    }
    if settings.mail.host:
        tasks["mailing the digests of regions"] = regional_digest_mailer(settings, stores).run
    if not installation.is_shared:
        if edge.events != "stay" or not edge.has_tunnel:
            drop = partial(drop_copies, stores.searches, edge.tenant)
            tasks["dropping the alerts of a central server"] = drop
        if settings.storage.cold:
            tasks["copying kept clips"] = partial(copy_remaining_clips, application.clips)
    return tasks


async def _receive_uploads(installation: Installation, stack: AsyncExitStack) -> None:
    from kilocam.run.installation.site_uploads import upload_receiver  # see `site_footage_receiver`

    listener = await upload_receiver(installation).listen(installation.data.upload_socket)
    stack.push_async_callback(listener.close)


def _shared_port(config: uvicorn.Config) -> socket.socket:
    """The kernel divides new connections among all processes of this user that listen there."""
    family = socket.AF_INET6 if ":" in config.host else socket.AF_INET
    try:
        return socket.create_server(
            (config.host, config.port), family=family, backlog=config.backlog, reuse_port=True
        )
    except OSError as error:
        problem = f"http address {config.host}:{config.port}: {error.strerror}"
        raise ConfigError(f"{problem}; choose another with --http") from None


async def _choose_decoder(decoders: DecoderSelector) -> None:
    await asyncio.sleep(_TRIAL_AFTER_S)
    decoders.choose(await try_devices())


async def _warm_up_search(database: TenantDatabase) -> None:
    for wait_s in _WARM_UP_WAITS_S:
        await asyncio.sleep(wait_s)
        if await warm_up_search(database, now_us()):
            return


async def _load_masks(fleet: Fleet) -> Mapping[CameraKey, Redactions]:
    """The masks of all cameras of all tenants."""
    found: dict[CameraKey, Redactions] = {}
    unread = set(await fleet.tenant_ids())
    for tenant in sorted(unread):
        with skip_partial_outage():
            masked = await fleet.rules.masks_by_camera(tenant)
            found |= {CameraKey(tenant, camera): hidden for camera, hidden in masked.items()}
            unread.remove(tenant)
    return IncompleteMasks(found) if unread else found


def _change_notifications(bus: Bus) -> ChangeNotifications:
    """Messages about changed events of a tenant; there are none while the queue is down."""
    return lambda tenant: bus.watch(f"insights.{tenant}.>")


def _config(child: RoleProcess, installation: Installation, app: WebApp) -> uvicorn.Config:
    return uvicorn.Config(
        ProxyMiddleware(app, installation.settings.http),
        host=str(child.config["host"]),
        port=int(str(child.config["port"])),
        # FastAPI's start would build all lazy routes, while logins to the database time out.
        lifespan="off",
        log_config=None,
        access_log=False,
        server_header=False,
        proxy_headers=False,
        ws="websockets-sansio",
        ws_max_size=64 << 10,  # clients send only short messages
        ws_per_message_deflate=False,  # video is already compressed
        # A load balancer has to close idle connections first, or a request could meet the close.
        timeout_keep_alive=75 if installation.is_shared else 5,
        timeout_graceful_shutdown=_SHARED_FINISH_S if installation.is_shared else _FINISH_S,
    )


async def _serve(
    child: RoleProcess,
    server: _Server,
    sockets: list[socket.socket] | None,
    stores: ApiStores,
    api: ApiServer,
) -> None:
    config = server.config
    child.has_clients = lambda: bool(
        len(server.server_state.connections) > stores.site_links.idle_count
        or stores.playback.webrtc_count
    )
    serving = asyncio.create_task(server.serve(sockets))
    listening = asyncio.create_task(server.listening.wait())
    stopping = asyncio.create_task(child.stopping.wait())
    await asyncio.wait({serving, listening}, return_when=asyncio.FIRST_COMPLETED)
    child.report(f"serving at {config.host}:{config.port}", ready=server.started)
    await asyncio.wait({serving, stopping}, return_when=asyncio.FIRST_COMPLETED)
    for task in (listening, stopping):
        task.cancel()
    child.report("draining", ready=False)
    if not api.is_first:  # the first one takes new connections, and answers the load balancer
        server.stop_listening()
    await api.drain.close()
    stores.feed.stop()
    server.exiting.set()
    await serving
