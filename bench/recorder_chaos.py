"""Measures how much footage is lost when the recorder is killed or frozen.

    python -m bench.recorder_chaos --cameras 200 --kills 5

These conditions are checked for each camera:

- The last packet stored before a `kill -9` was sent at most one second before it.
- The stored packets of each connection equal the first ones sent.
- A recorder stopped by SIGSTOP is replaced.
- The gap has the right cause, and its length matches the packets missing according to the ledger.
"""

import random
import signal
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from testlib.recorder_harness import (
    RecorderProcess,
    camera_id,
    connection_of,
    gaps,
    recorder,
    simulated_cameras,
    stored_packets,
    stored_sessions,
)
from testlib.report import at_most, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup, Ledger
from kilocam.core import Gap, GapCause, Piece
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import Archive, FileOk, log_files, verify_files

FROZEN_S = 15.0
"""Maximum length of a gap; it depends on the speed of the machine."""
LOST_S = 1.0
SLACK_S = 0.5
"""The log knows times only to the piece. So gap and ledger may differ by this much at each end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    """Result of a run; `faults` is empty if all values are within their limits."""

    cameras: int
    injected: int
    """Number of signals sent."""
    worst_lost_s: float
    """Longest time between the last stored packet and a kill; frozen recorders do not count."""
    worst_gap_s: float
    worst_difference_s: float
    """Largest difference between a gap in the log and the ledger."""
    records: int
    faults: list[str]


@dataclass(frozen=True, slots=True)
class RecorderFault:
    """A signal that was sent to the recorder."""

    number: signal.Signals
    at_us: int

    @property
    def cause(self) -> GapCause:
        """The gap cause that the log should contain."""
        frozen = self.number is signal.SIGSTOP
        return GapCause.RECORDER_FROZEN if frozen else GapCause.RECORDER_DIED


@dataclass(frozen=True, slots=True)
class _StoredConnection:
    """The stored part of a connection, in times of the ledger."""

    first_us: int
    last_us: int
    fault: str


def inject_fault(recording: RecorderProcess, number: signal.Signals, count: int) -> RecorderFault:
    """Kill or freeze the recorder; returns when the next one records all cameras."""
    pid = recording.pid
    fault = RecorderFault(number, recording.signal(number))
    recording.wait_replaced(pid)
    recording.wait_recording(count)
    return fault


def prove(
    groups: Sequence[CameraGroup],
    numbers: Sequence[signal.Signals],
    folder: Path,
    rng: random.Random,
    pause_s: float = 3.0,
) -> Result:
    """Send the signals at random times while all cameras are recorded, then check the recording.

    Each recorder records for `pause_s` or up to twice as long.
    """
    count = sum(group.count for group in groups)
    with simulated_cameras(groups, folder) as playing:
        with recorder(folder, [playing.url(n) for n in range(count)]) as recording:
            recording.wait_recording(count)
            injected = []
            for number in numbers:
                time.sleep(rng.uniform(pause_s, 2 * pause_s))
                injected.append(inject_fault(recording, number, count))
            time.sleep(pause_s)
            ledger = playing.stop()
            recording.wait_quiet()
        return check_recordings(recording, ledger, injected, range(count))


def check_recordings(
    recording: RecorderProcess,
    ledger: Ledger,
    injected: Sequence[RecorderFault],
    numbers: Sequence[int],
) -> Result:
    """Compare log and ledger for each camera and each signal."""
    archive = recording.archive()
    faults: list[str] = []
    lost, lengths, differences = [0.0], [0.0], [0.0]
    for camera in numbers:
        stored = [
            _compare_connection(ledger, camera, pieces)
            for _, pieces in stored_sessions(archive, camera)
        ]
        faults += [f"{camera_id(camera)}: {each.fault}" for each in stored if each.fault]
        for sent in injected:
            before = max((x for x in stored if x.first_us < sent.at_us), key=lambda x: x.last_us)
            after = min((x for x in stored if x.first_us > sent.at_us), key=lambda x: x.first_us)
            if sent.number is signal.SIGKILL:
                lost.append((sent.at_us - before.last_us) / 1e6)
            gap = _gap(archive, camera, sent)
            if gap is None:
                faults.append(f"{camera_id(camera)}: no gap {sent.cause}")
                continue
            lengths.append((after.first_us - before.last_us) / 1e6)
            differences += [
                abs(gap.start_us - before.last_us) / 1e6,
                abs(gap.end_us - after.first_us) / 1e6,
            ]
    records = list(verify_files(log_files([recording.footage])))
    faults += [str(found) for found in records if not isinstance(found, FileOk)]
    faults += _exceeds("lost before a kill", max(lost), LOST_S)
    faults += _exceeds("difference between gap and ledger", max(differences), SLACK_S)
    return Result(
        cameras=len(numbers),
        injected=len(injected),
        worst_lost_s=round(max(lost), 3),
        worst_gap_s=round(max(lengths), 3),
        worst_difference_s=round(max(differences), 3),
        records=sum(found.records for found in records if isinstance(found, FileOk)),
        faults=faults,
    )


def _exceeds(name: str, value: float, limit: float) -> list[str]:
    return [f"{name}: {value:.3f} s, over {limit:g} s"] if value > limit else []


def _compare_connection(ledger: Ledger, camera: int, pieces: Sequence[Piece]) -> _StoredConnection:
    """First and last packet stored of a connection; the packets must equal the first ones sent."""
    record = connection_of(ledger, camera, pieces)
    if record is None:
        return _StoredConnection(0, 0, "a stored session matches no connection")
    stored = list(stored_packets(pieces))
    sent = list(ledger.sent(camera, record.connection, until="written"))
    same = [packet.data for packet in sent[: len(stored)]] == stored
    fault = "" if same else f"connection {record.connection}: stored packets differ from sent ones"
    return _StoredConnection(sent[0].sent_us, sent[len(stored) - 1].sent_us, fault)


def _gap(archive: Archive, camera: int, sent: RecorderFault) -> Gap | None:
    """The gap at the time of a signal, if it has the right cause.

    A long wait for the next session's first key frame is a gap of its own, which belongs to it.
    """
    slack, found = round(LOST_S * 1e6), gaps(archive, camera)
    waits = {gap.start_us: gap.end_us for gap in found if gap.cause is GapCause.STALLED}
    for gap in found:
        if gap.start_us - slack <= sent.at_us <= gap.end_us + slack and gap.cause is sent.cause:
            return replace(gap, end_us=waits.get(gap.end_us, gap.end_us))
    return None


def main() -> int:
    options = parse_options(__doc__, cameras=200, kills=5, seed=time.time_ns() % 1000)
    numbers = [signal.SIGKILL] * options.kills + [signal.SIGSTOP]
    groups = [CameraGroup(count=options.cameras, source=PatternSpec(seconds=30))]
    with tempfile.TemporaryDirectory(prefix="kilocam-kill-") as folder:
        result = prove(groups, numbers, Path(folder), random.Random(options.seed))
    checks = [
        at_most("faults", len(result.faults), 0),
        at_most("longest gap, s", result.worst_gap_s, FROZEN_S),
    ]
    return print_result(result, checks, seed=options.seed)


if __name__ == "__main__":
    sys.exit(main())
