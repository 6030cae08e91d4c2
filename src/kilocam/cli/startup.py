"""`kilocam up`: checks the settings, starts the processes and prints when they are ready."""

import asyncio
import errno
import logging
import os
import socket
import sys
import threading
from collections.abc import Callable, Collection, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path

from kilocam.cameras.exchange.assignment_file import declared_camera
from kilocam.cli.preflight import ROLES_WITH_ENGINES, check_can_start
from kilocam.cli.sign_in_line import sign_in_line
from kilocam.core import ConfigError
from kilocam.core.background import in_background
from kilocam.core.clock import SHIFT_VARIABLE, set_clock_shift
from kilocam.core.compiled import COMPILED_VARIABLE
from kilocam.core.data_dir import data_dir_error
from kilocam.core.files import write_atomic
from kilocam.core.machine.heap import ONE_HEAP
from kilocam.core.machine.open_file_limit import raise_file_limit
from kilocam.core.settings import Settings
from kilocam.core.settings.forms import values_read_by
from kilocam.core.tasks import Tasks, supervise_all
from kilocam.events.retention.data_disk import DataDiskWatch
from kilocam.fleet import InvalidField, InvalidFleetRequest, check_camera_url
from kilocam.recording.log import DiskIdentities, prepare_paths
from kilocam.run.engines.nats import NatsEngine
from kilocam.run.installation.erasure_mirror import ErasureMirror
from kilocam.run.installation.installation import API_NAME, RECORDER_NAME, Installation
from kilocam.run.installation.last_time import find_clock_shift, store_time_regularly
from kilocam.run.installation.local_assignments import LocalAssignments
from kilocam.run.installation.machine_erasures import is_repeated, repetition_marker
from kilocam.run.installation.machine_identity import log_names, prepare_to_join
from kilocam.run.installation.nightly_backups import NightlyBackups
from kilocam.run.installation.onvif_demand import OnvifDemand
from kilocam.run.installation.removed_cameras import list_recordable_cameras
from kilocam.run.installation.settings_follower import follow_settings
from kilocam.run.supervisor.child_spec import ChildScaling, ChildSpec, ChildTimeouts, RoleChild
from kilocam.run.supervisor.logging_setup import output_line, set_up_logging
from kilocam.run.supervisor.memory_watch import MemoryWatch
from kilocam.run.supervisor.status import DataLock
from kilocam.run.supervisor.supervisor import Supervisor

ROLES = ("recorder", "control", "analyst", "api", "streams", "edge")
EDGE_ROLES = ("recorder", "control", "analyst")
"""Roles that a site needs in addition to `edge`."""
_FILES_BESIDE_CAMERAS = 200
_ANALYST_NICE = 5
_READY_TIMEOUT_S = 60.0
"""After this time the address is printed although some processes are not ready: footage and live
view work without queue and database."""
_MACHINE_STOP_S = 15.0
"""Enough for the process `machine` to hand the cameras over."""
_PASSED_ON = ("KILOCAM_CACHE", COMPILED_VARIABLE, SHIFT_VARIABLE)
"""The models' folder, the scanner and the clock's shift; children get no other `KILOCAM_*`."""

_HTTP_ADVICE = {
    errno.EADDRINUSE: "stop the program that uses it or choose another with --http",
    errno.EACCES: "choose a port from 1024 on with --http",
}

_log = logging.getLogger(__name__)


def listen_address(text: str) -> tuple[str, int]:
    """Host and port of `HOST:PORT`; port 0 means any free one.

    Raises:
        ConfigError: the text has another format.
    """
    host, _, port = text.rpartition(":")
    if not host or not port.isdigit() or int(port) > 65535:
        raise ConfigError(f"http address {text!r} is not valid: write it as 127.0.0.1:8000")
    return host.strip("[]"), int(port)


def choose_address(host: str, port: int) -> tuple[str, int]:
    """Check that the address is free; port 0 becomes a free port.

    Raises:
        ConfigError: the port is in use, or the host is not an address of this machine.
    """
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with socket.socket(family) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except OSError as error:
            advice = _HTTP_ADVICE.get(
                error.errno or 0, "choose an address of this machine with --http"
            )
            raise ConfigError(f"http address {host}:{port}: {error.strerror}; {advice}") from None
        return host, probe.getsockname()[1]


class Startup:
    """One run of `kilocam up` in the foreground.

    Args:
        installation: data directory and settings.
        address: host and port of the API and the page.
        roles: roles to run.
        say: prints a line for the user.
        extra_children: processes that start before the recorder, such as simulated cameras.
        when_ready: called with the address of the API, in a thread that the end does not wait for.
        config: the settings file, for backups.
    """

    def __init__(
        self,
        installation: Installation,
        address: tuple[str, int],
        roles: Collection[str],
        say: Callable[[str], None],
        *,
        extra_children: Sequence[ChildSpec] = (),
        when_ready: Callable[[str], None] | None = None,
        config: Path | None = None,
    ) -> None:
        self._installation = installation
        self._address = address
        self._roles = roles
        self._say: Callable[[str], None] = lambda text: say(output_line(text))
        self._extra_children = list(extra_children)
        self._when_ready = when_ready
        self._config = config

    def run(self) -> None:
        """Run until SIGTERM or Ctrl-C.

        Raises:
            ConfigError: Kilocam cannot start; the text says why and what to do.
        """
        installation = self._installation
        installation.data.open()
        raise_file_limit(len(installation.settings.camera) + _FILES_BESIDE_CAMERAS)
        with DataLock(installation.data.run) as lock:
            set_clock_shift(find_clock_shift(installation.data.last_time))
            stages = self._prepare()
            # The log is written by a thread: a supervisor that waits for the reader of its
            # standard error could not restart a recorder.
            with closing(set_up_logging("up", installation.data.run)):
                asyncio.run(self._supervise(stages, lock))

    def _prepare(self) -> list[list[ChildSpec]]:
        """Check and write files before the first process starts; returns the stages."""
        try:
            check_can_start(self._installation, self._roles)
            marks = DiskIdentities(self._installation.data.storage_marks)
            prepare_paths(self._installation.footage, marks=marks)
            self._warn_about_lost_keys()
            self._warn_about_unsent_outputs()
            if self._installation.is_shared:
                prepare_to_join(self._installation)
            self._assign_declared_cameras()
            if self._installation.is_shared and "api" not in self._roles:  # others repeat them
                repetition_marker(self._installation.data).unlink(missing_ok=True)
            return self._stages(self._installation)
        except OSError as error:
            raise data_dir_error(self._installation.data.root, error) from error

    async def _supervise(self, stages: list[list[ChildSpec]], lock: DataLock) -> None:
        supervisor = Supervisor(stages, self._installation.data.run, lock=lock)
        installation, limit_bytes = self._installation, self._installation.limits.memory_bytes
        tasks: Tasks = {
            "storing the time": partial(store_time_regularly, installation.data.last_time),
            "measuring the memory": MemoryWatch(limit_bytes, analyses="analyst" in self._roles).run,
            "measuring the data disk": DataDiskWatch(installation.data).run,
            "announcing the start": partial(self._print_when_ready, supervisor),
            "following the settings": partial(
                follow_settings, installation, self._stages, supervisor
            ),
            "copying the list of erasures": ErasureMirror(installation).run,
            "making the nightly backup": partial(
                NightlyBackups(installation, self._config).run, supervisor.wait_ready
            ),
        }
        async with in_background(supervise_all(tasks)):
            await supervisor.run()

    async def _print_when_ready(self, supervisor: Supervisor) -> None:
        if "api" in self._roles:
            if not await supervisor.wait_ready(API_NAME):
                return
            with suppress(TimeoutError):
                async with asyncio.timeout(_READY_TIMEOUT_S):
                    if not await supervisor.wait_ready():
                        return
            url = await self._publish_address()
            if await supervisor.wait_ready():
                self._say(f"ready {url}")
                if self._when_ready:
                    threading.Thread(target=self._when_ready, args=(url,), daemon=True).start()
            return
        with suppress(OSError):  # the address of an earlier start with the role api
            await asyncio.to_thread(self._installation.data.api_address.unlink)
        if await supervisor.wait_ready():
            self._say("ready")

    async def _publish_address(self) -> str:
        """Print how to sign in, and store the address for commands on this machine."""
        host, port = self._address
        shown = f"[{host}]" if ":" in host else host
        url = f"http://{shown}:{port}"
        file = self._installation.data.api_address
        try:
            await asyncio.to_thread(write_atomic, file, url + "\n", durable=False)
        except OSError as error:
            _log.warning("%s: %s; commands on this machine need --server", file, error.strerror)
        self._say(sign_in_line(self._installation, url, sys.stdout))
        return url

    def _stages(self, installation: Installation) -> list[list[ChildSpec]]:
        """The stages of the start; recording comes first and needs none of the others.

        Empty ones stay, so that each keeps its place when settings change.
        """
        engines, queue = self._engines
        config = {**installation.to_json(), "nats": queue}
        recorders = _recorders(installation, config) if "recorder" in self._roles else []
        first = (
            [self._extra_children + engines, recorders]
            if self._extra_children
            else [recorders, engines]
        )
        stages: list[list[ChildSpec]] = [
            *_monitor_stages(installation),
            *first,
            *self._machine_stages(config),
            [_role("keys-0", "keys", config)] if self._exchanges_keys(installation) else [],
            # Their workers load the models while control prepares the database.
            _analysts(installation, config) if "analyst" in self._roles else [],
            [_role("control-0", "control", config)]
            if "control" in self._roles and not installation.is_shared
            else [],
            [_onvif(installation, config)] if "recorder" in self._roles else [],
            _api_processes(installation, config, self._address) if "api" in self._roles else [],
            [replace(_role("restream-0", "restream", config), limits=ChildTimeouts())]
            if "api" in self._roles and installation.settings.rtsp.is_on
            else [],
            [_streams("store-0", "store", config)]
            if "recorder" in self._roles and installation.settings.storage.cold
            else [],
            # Outputs come last, because no other process needs them.
            [_outputs(installation, config)] if "streams" in self._roles else [],
            [_streams("edge-0", "edge", config)]
            if "edge" in self._roles and installation.settings.edge.centre
            else [],
        ]
        if not is_repeated(installation.data):
            stages = [[_after_repetition(each, installation) for each in stage] for stage in stages]
        return [[_with_reads(each, installation) for each in stage] for stage in stages]

    @cached_property
    def _engines(self) -> tuple[list[ChildSpec], dict[str, object] | None]:
        """The embedded servers, and the address of the queue; the web UI changes neither."""
        engines: list[ChildSpec] = []
        queue, postgres = self._nats(engines), self._installation.postgres
        if postgres is not None and ROLES_WITH_ENGINES & set(self._roles):
            engines.append(postgres.child(self._installation.data.run / "postgres.log"))
        return engines, queue

    def _machine_stages(self, config: dict[str, object]) -> list[list[ChildSpec]]:
        """The processes of one machine among several; no stage waits for them.

        They stop in reverse order, so control still runs while `machine` hands the cameras over.
        """
        if not self._installation.is_shared:
            return []
        children = [_role("footage-0", "footage", config)] if "recorder" in self._roles else []
        if "control" in self._roles:
            children.append(_role("control-0", "control", config))
        children.append(_role("machine-0", "machine", {**config, "roles": ",".join(self._roles)}))
        limits = ChildTimeouts(stop_s=_MACHINE_STOP_S)
        return [[replace(child, limits=limits)] for child in children]

    def _exchanges_keys(self, installation: Installation) -> bool:
        """Whether there are keys of footage, and a database to exchange them with."""
        has_database = installation.postgres is None or bool(ROLES_WITH_ENGINES & set(self._roles))
        return installation.uses_footage_keys and has_database

    def _nats(self, engines: list[ChildSpec]) -> dict[str, object] | None:
        """The address of the queue; an embedded server is added to `engines`.

        None if only a recorder runs here: it needs no queue, and publishes its windows later.
        """
        url = self._installation.settings.bus.url
        if url:
            return {"url": url, "user": "", "password": "", "ours": False}
        if set(self._roles) == {"recorder"}:
            return None
        data = self._installation.data
        engine = NatsEngine(data.nats, data.run)
        engines.append(engine.child())
        access = engine.access
        return {"url": access.url, "user": access.user, "password": access.password, "ours": True}

    def _warn_about_unsent_outputs(self) -> None:
        """Among several machines another one may send them, so the process `machine` looks."""
        names = ", ".join(each.name for each in self._installation.settings.stream)
        if names and "streams" not in self._roles and not self._installation.is_shared:
            _log.warning("no process sends these outputs: %s; add streams to --roles", names)

    def _warn_about_lost_keys(self) -> None:
        """Log what is lost if the key file is missing; a new one is created."""
        data, file = self._installation.data, self._installation.key_file
        if file.exists() or not data.assignment(RECORDER_NAME).exists():
            return
        rekey = f"run `kilocam rekey --data {data.root}` and " if data.postgres.exists() else ""
        _log.warning(
            "key file %s is missing, so a new one is created. Cameras of the settings file are "
            "recorded. All sessions, encrypted footage and the addresses of all other cameras are "
            "lost. Restore the file from a backup, or %senter those addresses again",
            file,
            rekey,
        )

    def _assign_declared_cameras(self) -> None:
        """Assign the cameras of the settings file, so that recording need not wait for control.

        Among several machines another one may have them, so the process `machine` decides.
        """
        settings, files = self._installation.settings, LocalAssignments(self._installation)
        cameras = {camera.key: camera for camera in files.read()}
        if not self._installation.is_shared:
            cameras = {key: camera for key, camera in cameras.items() if not camera.declared}
            recordable = list_recordable_cameras(self._installation)
            declared = [declared_camera(each, settings.storage.keep) for each in recordable]
            cameras |= {camera.key: camera for camera in declared}
        files.write(list(cameras.values()), rebalance=True)


def check_cameras(settings: Settings) -> None:
    """Check the addresses of the cameras in the settings file.

    Raises:
        ConfigError: names the camera and the error.
    """
    for camera in settings.camera:
        try:
            check_camera_url(camera.id, camera.url, local=True)
            if camera.detect_url:
                check_camera_url(camera.id, camera.detect_url, local=True)
            if problem := camera.problem_with(camera.url, camera.detect_url):
                raise InvalidField(problem[0], f"camera {camera.id!r}: {problem[1]}")
        except InvalidFleetRequest as error:
            raise ConfigError(str(error)) from None


_MODULES = {
    "streams": "outputs",
    **{role: f"{role}.main" for role in ("analyst", "api", "control", "onvif", "recorder")},
}
"""The entry module of a role in `kilocam.run.roles`, unless it has the name of the role."""


def _role(name: str, role: str, config: dict[str, object]) -> RoleChild:
    boot_wait_s = 0.0 if role == "recorder" else 20.0
    return RoleChild(
        name=name,
        role=role,
        entry=f"kilocam.run.roles.{_MODULES.get(role, role)}:main",
        config=config,
        env={name: os.environ[name] for name in _PASSED_ON if os.environ.get(name)}
        | (ONE_HEAP if role == "api" else {}),
        limits=ChildTimeouts(boot_wait_s=boot_wait_s, stop_s=35.0 if role == "api" else 10.0),
    )


def _after_repetition(child: ChildSpec, installation: Installation) -> ChildSpec:
    """After a restore, these roles would give out what was erased, or accept revoked tokens."""
    if not isinstance(child, RoleChild) or child.role not in ("streams", "edge", "restream"):
        return child
    is_needed = child.is_needed or (lambda: True)
    return replace(child, is_needed=lambda: is_repeated(installation.data) and is_needed())


def _with_reads(child: ChildSpec, installation: Installation) -> ChildSpec:
    if not isinstance(child, RoleChild) or "settings" not in child.config:
        return child
    # A recorder takes a further folder while it runs, so only a removed one restarts it.
    folders = dict.fromkeys(map(str, installation.footage))
    return replace(child, reads=values_read_by(child.role, installation.settings) | folders)


def _recorders(installation: Installation, config: dict[str, object]) -> list[ChildSpec]:
    """A recorder that is not used yet starts when it gets its file of cameras."""
    used = installation.used_recorders()
    return [
        replace(
            _role(name, "recorder", {**config, "log_name": log_name}),
            is_needed=None if name in used else installation.data.assignment(name).exists,
        )
        for name, log_name in log_names(installation).items()
    ]


def _analysts(installation: Installation, config: dict[str, object]) -> list[ChildSpec]:
    """Analysts have a lower priority than recording, and their workers an even lower one.

    No stage waits while they load their models.
    """
    children = [
        replace(_role(name, "analyst", config), limits=ChildTimeouts(), nice=_ANALYST_NICE)
        for name in installation.analyst_names
    ]
    return _by_load(children, installation.settings.analysis.processes)


def _api_processes(
    installation: Installation, config: dict[str, object], address: tuple[str, int]
) -> list[ChildSpec]:
    config = {**config, "host": address[0], "port": address[1]}
    children = [_role(name, "api", config) for name in installation.api_names]
    return _by_load(children, installation.settings.http.processes)


def _by_load(children: Sequence[RoleChild], setting: int | None) -> list[ChildSpec]:
    """Unless their number is set, all but the first run only while the load needs them."""
    always = setting or 1
    further = (
        replace(child, scaling=ChildScaling(), limits=replace(child.limits, boot_wait_s=0.0))
        for child in children[always:]
    )
    return [*children[:always], *further]


def _onvif(installation: Installation, config: dict[str, object]) -> RoleChild:
    """Starts with the first camera of this machine that has `onvif_url`."""
    is_needed = OnvifDemand(installation.data.assignments).has_appeared
    return replace(_role("onvif-0", "onvif", config), limits=ChildTimeouts(), is_needed=is_needed)


def _outputs(installation: Installation, config: dict[str, object]) -> RoleChild:
    """A single machine starts it with its first output."""
    child = _streams("streams-0", "streams", config)
    if installation.settings.stream or installation.is_shared:
        return child
    return replace(child, is_needed=installation.data.outputs_marker.exists)


def _streams(name: str, role: str, config: dict[str, object]) -> RoleChild:
    """A separate process, because threads of client libraries in it may hang."""
    return replace(_role(name, role, config), limits=ChildTimeouts(), nice=_ANALYST_NICE)


def _monitor_stages(installation: Installation) -> list[list[ChildSpec]]:
    """Probes are answered first and last; no stage waits for them."""
    listen = installation.settings.metrics.listen
    if not listen:
        return []
    from kilocam.run.roles.monitor import monitor_child

    return [[monitor_child(listen, installation.data.run)]]
