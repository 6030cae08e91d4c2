"""Opens the footage of an installation for reading; every process that reads footage begins here.

An archive reads the disks of this machine, asks its recorders for the newest records, and adds the
sources that the settings name.
"""

from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from kilocam.core import CameraKey
from kilocam.fleet import KeyUse
from kilocam.recording.footage_server import (
    CameraFollower,
    FollowPieces,
    FootageClient,
    UnsealedFileClient,
)
from kilocam.recording.log import Archive, RecordSource
from kilocam.recording.types.erasures import ErasureList
from kilocam.run.installation.installation import Installation

if TYPE_CHECKING:
    from kilocam.recording.footage_server.network import MachineTls, MachineWatcher

_watchers: dict[Path, MachineWatcher] = {}
"""By data directory: all readers of a process share the probes and connections."""


def open_archive(installation: Installation, erasures: ErasureList | None = None) -> Archive:
    """All footage of the installation, wherever it is stored; by default with its erasures."""
    sources: list[RecordSource] = []
    if (watcher := watch_machines(installation)) is not None:
        from kilocam.recording.footage_server.network import RemoteFootage

        sources.append(RemoteFootage(watcher))
    fallback: RecordSource | None = None
    if (storage := installation.settings.storage).cold:
        from kilocam.recording.object_store import StoredFootage, open_bucket

        state_dir = installation.data.object_store
        fallback = StoredFootage(open_bucket(storage, state_dir, timeout_s=10), state_dir)
    return Archive(
        installation.footage,
        UnsealedFileClient(recorder_sockets(installation)),
        sources,
        fallback=fallback,
        cipher=installation.record_cipher,
        erasures=erasures or installation.erasures,
    )


def open_live_footage(installation: Installation) -> FootageClient | CameraFollower:
    """The live pieces of all cameras, whichever recorder has them."""
    watcher, sockets = watch_machines(installation), recorder_sockets(installation)
    if watcher is None and len(sockets) == 1:
        return FootageClient(sockets[0])
    recorders = recorder_followers(installation)

    def places(key: CameraKey) -> dict[str, FollowPieces]:
        machines = watcher.known if watcher else ()
        found: dict[str, FollowPieces] = {
            f"machine {machine.name}": machine.follow
            for machine in machines
            if not (machine.is_local or machine.problem) and machine.may_record(key)
        }
        # Recorders accept a limited number of followers, so they are not asked for every camera.
        if all(each.problem or each.may_record(key) for each in machines if each.is_local):
            found |= recorders()
        return found

    return CameraFollower(places)


def watch_machines(installation: Installation) -> MachineWatcher | None:
    """The machines of the installation, watched until the process ends; None on a single one.

    A command may run without the settings file, so an existing list of machines counts too.
    """
    data = installation.data
    if not (installation.is_shared or (data.machines.exists() and installation.key_file.exists())):
        return None
    if data.root not in _watchers:
        from kilocam.recording.footage_server.network import MachineWatcher

        tls = machine_tls(installation)
        _watchers[data.root] = MachineWatcher(data.machines, data.footage_maps, tls)
    return _watchers[data.root]


def machine_tls(installation: Installation) -> MachineTls:
    """The certificate of all machines."""
    from kilocam.recording.footage_server.network import MachineTls

    return MachineTls(installation.keyring.newest(KeyUse.CAPABILITY).secret)


def recorder_followers(installation: Installation) -> Callable[[], dict[str, FollowPieces]]:
    """Gives the live pieces of each recorder of this machine that has started."""
    clients = {socket: FootageClient(socket) for socket in recorder_sockets(installation)}
    return lambda: {path.stem: each.follow for path, each in clients.items() if path.exists()}


def is_plain(installation: Installation) -> bool:
    """Whether the storage paths and the sockets of the recorders are enough to read all footage.

    Worker processes then need neither the settings nor the keys, and do not import them.
    """
    return not (
        installation.is_shared
        or installation.settings.storage.cold
        or installation.uses_footage_keys
    )


def recorder_sockets(installation: Installation) -> list[Path]:
    """The sockets of this machine's recorders.

    A command may run without the settings file, so existing sockets count too.
    """
    data = installation.data
    names = set(installation.recorder_names)
    names.update(socket.stem for socket in data.run.glob("recorder-*.sock"))
    return [data.recorder_socket(name) for name in sorted(names)]
