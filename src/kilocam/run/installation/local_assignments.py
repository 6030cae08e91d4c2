"""Shares the cameras of this machine among its recorder processes.

Each recorder's file lists all cameras of the installation, so that it knows the retention of
footage that it once recorded. Those that it does not record are marked `elsewhere`.

Unless the number of recorders is set, a further one gets a file when the others are full. The
supervisor then starts it. No camera changes its recorder while they run.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from kilocam.cameras.exchange.assignment_file import (
    AssignedCamera,
    read_assignment,
    write_assignment,
)
from kilocam.cameras.exchange.card_ledgers import delete_other_ledgers
from kilocam.core import PARTITIONS, CameraKey
from kilocam.core.machine.demand import HIGH_LOAD
from kilocam.core.machine.limits import CAMERAS_PER_RECORDER
from kilocam.fleet import AddressCipher
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import read_loads


class LocalAssignments:
    """The assignment files of all recorders of this machine; its methods block."""

    def __init__(self, installation: Installation) -> None:
        self._installation = installation
        self._data = installation.data
        self._recorders = installation.recorder_names
        self._cipher = AddressCipher(installation.keyring)

    def read(self) -> list[AssignedCamera]:
        """The cameras in all files, each once.

        Raises:
            ConfigError: a file is damaged.
        """
        return _each_once(chain(*self._read_files().values()))

    def write(self, cameras: Sequence[AssignedCamera], *, rebalance: bool = False) -> None:
        """Replace the cameras; each stays with its recorder, and a new one gets the emptiest.

        Args:
            cameras: all cameras of the installation.
            rebalance: even out the recorders, and delete the files of recorders that no longer
                exist. Only while no recorder runs, because a moved camera has to connect again.
        """
        files = self._read_files() if rebalance or len(self._recorders) > 1 else {}
        used = self._installation.used_recorders()
        owners = self._choose_owners(cameras, files, used, rebalance=rebalance)
        for name in sorted({*used, *owners.values()}):
            own = [
                each if owners.get(each.key, name) == name else recorded_elsewhere(each)
                for each in cameras
            ]
            if own != files.get(name, [] if rebalance else None):
                write_assignment(self._data.assignment(name), own, self._cipher)
        delete_other_ledgers(self._data, cameras)
        for name in files.keys() - self._recorders if rebalance else ():
            self._data.assignment(name).unlink()
            self._data.camera_status(name).unlink(missing_ok=True)

    def _choose_owners(
        self,
        cameras: Sequence[AssignedCamera],
        files: Mapping[str, list[AssignedCamera]],
        used: Sequence[str],
        *,
        rebalance: bool,
    ) -> dict[CameraKey, str]:
        recorded = [camera.key for camera in cameras if not camera.paused]
        limit = -(-len(recorded) // len(self._recorders)) if rebalance else len(recorded)
        if self._installation.settings.machine.recorders is None:
            limit = max(limit, CAMERAS_PER_RECORDER)
        takers = self._choose_takers(used, len(recorded))
        before = {
            camera.key: name
            for name in self._recorders
            for camera in files.get(name, ())
            if not camera.paused
        }
        owners: dict[CameraKey, str] = {}
        loads: Counter[str] = Counter()
        for key in sorted(recorded, key=lambda key: key not in before):
            name = before.get(key)
            if name is None or loads[name] >= limit:
                name = min(takers, key=lambda name: loads[name])
            owners[key] = name
            loads[name] += 1
        new = sorted(owners.keys() - before.keys(), key=lambda key: (key.partition, key))
        if len(new) > PARTITIONS:
            # The windows of one partition share a message only if they have the same recorder.
            owners.update(zip(new, sorted(owners[key] for key in new), strict=True))
        return owners

    def _choose_takers(self, used: Sequence[str], camera_count: int) -> list[str]:
        """The recorders for new cameras: enough for their number, and no busy one if possible."""
        if self._installation.settings.machine.recorders or len(self._recorders) == 1:
            return self._recorders
        unused = [name for name in self._recorders if name not in used]
        missing = max(0, -(-camera_count // CAMERAS_PER_RECORDER) - len(used))
        loads = read_loads(self._data.run)
        with_room = [name for name in used if loads.get(name, 0.0) <= HIGH_LOAD]
        return [*with_room, *unused[:missing]] or unused[:1] or list(used)

    def _read_files(self) -> dict[str, list[AssignedCamera]]:
        files = sorted(self._data.assignments.glob("recorder-*.json"))
        return {file.stem: read_assignment(file, self._cipher) for file in files}


def _each_once(cameras: Iterable[AssignedCamera]) -> list[AssignedCamera]:
    """Of several entries for one camera, one that is not paused wins."""
    merged: dict[CameraKey, AssignedCamera] = {}
    for camera in cameras:
        if camera.key not in merged or not camera.paused:
            merged[camera.key] = camera
    return list(merged.values())


def recorded_elsewhere(camera: AssignedCamera) -> AssignedCamera:
    """The camera for a recorder that only has to know its retention."""
    if camera.paused:
        return camera
    hosts = camera.place.hosts
    return replace(camera, url="", detect_url="", hosts=hosts, paused=True, elsewhere=True)
