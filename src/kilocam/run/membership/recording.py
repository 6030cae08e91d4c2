"""The recorders of one machine among several: what they must record, and what they do record."""

import json
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass

from kilocam.cameras.exchange.assignment_file import AssignedCamera, declared_camera, read_camera
from kilocam.fleet import AddressCipher
from kilocam.fleet.machines import ListedCamera, PlacementPlan
from kilocam.run.installation.installation import RECORDER_NAME, Installation
from kilocam.run.installation.local_assignments import LocalAssignments, recorded_elsewhere
from kilocam.run.installation.removed_cameras import list_recordable_cameras
from kilocam.run.supervisor.status import read_readiness

_NO_PACKETS_S = 6.0
_NOT_READY_S = 10.0
"""A recorder that is restarted is ready sooner."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordingState:
    """What the recorders of this machine do now."""

    cameras: frozenset[str] = frozenset()
    """Assigned cameras whose packets arrive."""
    gets_no_packets: bool = False
    failure: str = ""


class MachineRecording:
    """Writes the assignments of the local recorders and reads their state; its methods block."""

    def __init__(
        self, installation: Installation, monotonic_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._installation = installation
        self._monotonic_s = monotonic_s
        self._files = LocalAssignments(installation)
        self._cipher = AddressCipher(installation.keyring)
        self._cameras = {str(camera.key): camera for camera in self._files.read()}
        self._parsed: dict[str, AssignedCamera | None] = {}
        self._newest_packet_us = 0
        self._packets_at_s = self._ready_at_s = monotonic_s()

    def assign(
        self, plan: PlacementPlan | None, listed: Mapping[str, ListedCamera], *, add_declared: bool
    ) -> None:
        """Update the assignments.

        Args:
            plan: a plan that was made for this machine. Without one it keeps its cameras.
            listed: the cameras that the control process has published.
            add_declared: record cameras of the settings file that no other process knows yet.
        """
        installation, before = self._installation, self._cameras
        cameras = dict(before) if plan is None else self._planned(plan, listed)
        for settings in list_recordable_cameras(installation):
            camera = declared_camera(settings, installation.settings.storage.keep)
            key = str(camera.key)
            if key not in cameras and key not in listed and (add_declared or key in before):
                cameras[key] = before.get(key, camera)
        if cameras != before:
            self._files.write(list(cameras.values()))
            self._cameras = cameras

    def _planned(
        self, plan: PlacementPlan, listed: Mapping[str, ListedCamera]
    ) -> dict[str, AssignedCamera]:
        own = plan.cameras_of(self._installation.machine_name)
        own |= self._assigned() - plan.owners.keys()  # until the plan has an owner for them
        parsed = self._parsed
        self._parsed = {
            each.entry: parsed.get(each.entry) or read_camera(json.loads(each.entry), self._cipher)
            for each in listed.values()
        }
        return {
            key: camera if key in own else recorded_elsewhere(camera)
            for key in sorted(listed)
            if (camera := self._parsed[listed[key].entry])
        }

    def _assigned(self) -> set[str]:
        return {key for key, camera in self._cameras.items() if not camera.paused}

    def state(self) -> RecordingState:
        """Read the files that the recorders and the supervisor write."""
        now_s, assigned, packets = self._monotonic_s(), self._assigned(), self._last_packets()
        newest_us = max(packets.values(), default=self._newest_packet_us)
        if newest_us != self._newest_packet_us or not assigned:
            self._newest_packet_us, self._packets_at_s = newest_us, now_s
        is_silent = now_s - self._packets_at_s > _NO_PACKETS_S
        failed = self._failed_recorders()
        if not failed:
            self._ready_at_s = now_s
        is_lasting = now_s - self._ready_at_s > _NOT_READY_S
        return RecordingState(
            cameras=frozenset(() if is_silent or failed else assigned & packets.keys()),
            gets_no_packets=is_silent,
            failure=f"{failed[0]} does not run, or no disk takes footage" if is_lasting else "",
        )

    def _last_packets(self) -> dict[str, int]:
        """The time of the newest packet of each connected camera."""
        packets: dict[str, int] = {}
        for name in self._installation.used_recorders():
            with suppress(OSError, ValueError, KeyError, TypeError):
                packets |= {
                    f"{line['tenant']}/{line['camera']}": line["last_packet_us"]
                    for line in json.loads(self._installation.data.camera_status(name).read_text())
                    if line["state"] == "recording" and line["last_packet_us"]
                }
        return packets

    def _failed_recorders(self) -> list[str]:
        try:
            readiness = read_readiness(self._installation.data.run)
        except OSError, ValueError, KeyError:
            return []  # a full disk, which need not be that of the footage
        # A further recorder is listed only once it is ready or has failed.
        names = self._installation.used_recorders()
        return [name for name in names if not readiness.get(name, name != RECORDER_NAME)]
