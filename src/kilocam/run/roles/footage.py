"""The role `footage`: serves the footage of this machine to the other machines.

It needs neither the queue nor the database. It also keeps the maps of the other machines, so that a
new machine learns what is away.
"""

import asyncio
import logging
from contextlib import AsyncExitStack
from functools import partial

from kilocam.cameras.importing.host import ImportHost
from kilocam.cameras.importing.messages import HostRequest
from kilocam.core import RetryDelay
from kilocam.recording.footage_server import CameraFollower, UnsealedFileClient
from kilocam.recording.footage_server.network import (
    FootageMapBuilder,
    MachineServer,
    MachineWatcher,
)
from kilocam.recording.footage_server.network.footage_map import FootageMap
from kilocam.recording.footage_server.network.frames import Frame
from kilocam.recording.log.read.local_files import LocalFiles
from kilocam.run.installation.archives import machine_tls, recorder_followers, recorder_sockets
from kilocam.run.installation.imports import open_import_host
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.local_machine import footage_address
from kilocam.run.installation.site_uploads import upload_receiver
from kilocam.run.supervisor.role_process import RoleProcess

_MAP_EVERY_S = 0.5

_log = logging.getLogger(__name__)


async def main(child: RoleProcess) -> None:
    """Serve footage until the process must stop."""
    serve = partial(_serve, child, Installation.from_json(child.config))
    await child.until_stopped({}, vital={"serving footage to other machines": serve})


async def _serve(child: RoleProcess, installation: Installation) -> None:
    data, name = installation.data, installation.machine_name
    unsealed = UnsealedFileClient(recorder_sockets(installation))
    files = LocalFiles(installation.footage, unsealed, installation.erasures)
    builder = FootageMapBuilder(files, data.footage_maps / "hours")
    watcher = MachineWatcher(data.machines, data.footage_maps, machine_tls(installation))
    recorders = recorder_followers(installation)

    def map_of(machine: str) -> FootageMap | None:
        if machine == name:
            return builder.current
        return next((each.map for each in watcher.known if each.name == machine), None)

    server = MachineServer(
        name,
        files,
        follow=CameraFollower(lambda _: recorders()).follow,
        map_of=map_of,
        run_dir=data.run,
    )
    server.upload = upload_receiver(installation).answer
    _show_metrics(child, server, watcher)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(asyncio.to_thread, watcher.close)
        server.imports = partial(_answer_import, open_import_host(installation, stack))
        stack.push_async_callback(server.close)
        address = await _listen(child, installation, server)
        child.report(f"serving footage at {address}", ready=True)
        retry = RetryDelay(_log, "reading the map of footage", first_s=1.0, longest_s=10.0)
        await retry.repeat(lambda: asyncio.to_thread(builder.refresh), every_s=_MAP_EVERY_S)


async def _answer_import(host: ImportHost, frame: Frame) -> Frame:
    answer = await host.answer(HostRequest.model_validate(frame.head["request"]), frame.body)
    return Frame({"ok": True}, answer.model_dump_json().encode())


async def _listen(child: RoleProcess, installation: Installation, server: MachineServer) -> str:
    """Wait until the address can be used: at boot the network may be missing."""
    retry = RetryDelay(_log, "serving footage to other machines", first_s=0.5, longest_s=5.0)
    tls = machine_tls(installation).server
    while True:
        try:
            host, port = await asyncio.to_thread(footage_address, installation.settings)
            return f"{host}:{await server.start(host, port, tls)}"
        except OSError as error:
            problem = f"{error.strerror or error}; set machine.listen to a free address and port"
            child.report(f"other machines cannot read footage: {problem}", ready=False)
            await retry.wait(OSError(problem))


def _show_metrics(child: RoleProcess, server: MachineServer, watcher: MachineWatcher) -> None:
    metrics = child.metrics("footage")
    metrics.watch_counters(
        "requests",
        "Requests of other machines, by kind.",
        ("op",),
        lambda: [((op,), count) for op, count in sorted(server.requests.items())],
    )
    metrics.watch_counter("sent_bytes", "Bytes sent to other machines.", lambda: server.sent_bytes)
    metrics.watch_gauge("connections", "Connections of other machines.", lambda: server.connections)
    metrics.watch_gauge(
        "unreachable_machines",
        "Machines whose footage this machine cannot read.",
        lambda: sum(each.has_failed and not each.is_local for each in watcher.known),
    )
