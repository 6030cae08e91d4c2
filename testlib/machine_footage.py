"""Compares what the product reads of several machines with their disks and the cameras' ledger.

Each connection to a simulated camera sends the same pictures in different packets. The ledger says
which picture a packet belongs to, so footage of different machines can be compared.
"""

import sys
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby, pairwise

from testlib.recorder_harness import EVER, camera_id, packets

from kilocam.cameras.simulate import Ledger
from kilocam.core import CameraKey, GapCause
from kilocam.recording.log import Archive

_MARGIN_US = 1_500_000
"""A stored time may differ this much from the time in the ledger."""


@dataclass(slots=True)
class FootageResult:
    """Totals of all cameras."""

    packets_read: int = 0
    packets_never_sent: int = 0
    packets_read_twice: int = 0
    pictures_stored: int = 0
    pictures_stored_twice: int = 0
    pictures_not_readable: int = 0
    """Stored on some machine, but missing in what the product reads."""
    pictures_read_from_two: int = 0
    """Read from two machines; only the two pieces at a change of machines may overlap."""
    longest_seam_s: float = 0
    pictures_with_wrong_time: int = 0
    false_gaps: int = 0
    gap_causes: Counter[str] = field(default_factory=Counter)
    gaps: dict[str, list[tuple[int, int]]] = field(default_factory=dict)
    """For each camera, the times of the ledger of which no picture can be read."""


def compare_footage(reading: Archive, disks: Sequence[Archive], ledger: Ledger) -> FootageResult:
    """Compare all cameras; `disks` has the own archive of each machine."""
    result = FootageResult()
    for camera in ledger.cameras:
        _compare_camera(camera, reading, disks, ledger, result)
    return result


def _print_seam(key: CameraKey, at_us: int, archives: Mapping[str, Sequence[Archive]]) -> None:
    """Show the pieces around a picture that cannot be read; times are ms after that picture."""
    for what, group in archives.items():
        for archive in group:
            for mark in archive.marks(key, at_us - _MARGIN_US, at_us + _MARGIN_US):
                times = mark.entry.wall_us, mark.entry.end_us, mark.entry.key_us
                start, end, key_frame = (each and (each - at_us) // 1000 for each in times)
                line = f"{key} {what}: epoch {mark.epoch}, {start} to {end}, key frame {key_frame}"
                print(line, file=sys.stderr)


def _compare_camera(
    camera: int, reading: Archive, disks: Sequence[Archive], ledger: Ledger, result: FootageResult
) -> None:
    key, content = CameraKey("default", camera_id(camera)), ledger.content(camera)
    sent = {
        packet.data: None if packet.rtcp else (record.connection, packet.block)
        for record in ledger.connections(camera)
        for packet in ledger.sent(camera, record.connection, until="written")
    }

    def time_of(block: int) -> int:
        return ledger.cameras[camera].wall_us(content.due_us(block))

    def read(archive: Archive) -> list[tuple[bytes, int]]:
        pieces = archive.pieces(key, *EVER)
        return [(data, p.wall_us) for _, p in pieces for _, data in packets(p.payload)]

    def pictures(found: Sequence[tuple[bytes, int]]) -> Counter[int]:
        places = {sent.get(data) for data, _ in found}
        return Counter(place[1] for place in places if place)

    found = read(reading)
    readable, stored = pictures(found), pictures([each for disk in disks for each in read(disk)])
    result.packets_read += len(found)
    result.packets_never_sent += sum(data not in sent for data, _ in found)
    result.packets_read_twice += len(found) - len({data for data, _ in found})
    result.pictures_stored += len(stored)
    result.pictures_stored_twice += sum(count > 1 for count in stored.values())
    result.pictures_not_readable += len(stored.keys() - readable.keys())
    for block in sorted(stored.keys() - readable.keys())[:1]:
        _print_seam(key, time_of(block), {"read": [reading], "stored": disks})
    result.pictures_with_wrong_time += sum(
        abs(wall_us - time_of(at[1])) > 4 * _MARGIN_US
        for data, wall_us in found
        if (at := sent.get(data))
    )
    twice = sorted(block for block, count in readable.items() if count > 1)
    result.pictures_read_from_two += len(twice)
    for _, seam in groupby(enumerate(twice), key=lambda each: each[1] - each[0]):
        blocks = [block for _, block in seam]
        seam_s = (time_of(blocks[-1] + 1) - time_of(blocks[0])) / 1e6
        result.longest_seam_s = max(result.longest_seam_s, seam_s)
    ordered = sorted(readable)
    gaps = [(time_of(a + 1), time_of(b)) for a, b in pairwise(ordered) if b > a + 1]
    result.gaps[key.camera] = gaps
    for gap in reading.gaps(key, time_of(ordered[0]) + _MARGIN_US, time_of(ordered[-1])):
        result.gap_causes[gap.cause] += 1
        is_real = any(
            start_us - _MARGIN_US <= gap.start_us and gap.end_us <= end_us + _MARGIN_US
            for start_us, end_us in gaps
        )
        result.false_gaps += not is_real or gap.cause in (GapCause.REMOVED, GapCause.AWAY)
