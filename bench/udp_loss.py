"""Records cameras over UDP with lost and reordered packets, and compares all with the ledger.

    python -m bench.udp_loss [--seconds 40] [--reorder 0.05]

Four cameras lose 0, 0.1, 1 and 5 % of their packets. The run fails unless, for each of them:
- the log has exactly the packets that were sent, in the order of their numbers;
- the recorder's count of lost packets equals that of the simulator's ledger;
- each picture with a missing packet is absent or marked as damaged;
- each picture from an intact key frame up to the next loss decodes as without any loss.
"""

import argparse
import hashlib
import json
import sys
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import av
from testlib.recorder_harness import (
    RecorderProcess,
    camera_id,
    packets,
    process,
    simulated_cameras,
    stored_sessions,
    wait_until,
)

from kilocam.cameras.simulate import CameraGroup, Faults, Ledger, SimulatedTransports
from kilocam.core import CameraSession, Piece
from kilocam.media.codecs import PatternSpec
from kilocam.media.rtsp import AccessUnit, AccessUnitReader

SHARES = (0.0, 0.001, 0.01, 0.05)
PATTERN = PatternSpec(bitrate_kbps=1000, key_interval_s=1, seconds=4, sound=True)
_MASK = 0xFFFFFFFF


@dataclass(frozen=True, slots=True, kw_only=True)
class LossReport:
    """One session compared with the ledger."""

    sent: int
    reordered: int
    lost: int
    """By the ledger, between the first and the last packet that each track has sent."""
    pictures: int
    hit: int
    """Pictures with missing packets."""
    clean: int
    """Pictures that need no missing packet."""
    problems: list[str]


def compare_session(
    ledger: Ledger, camera: int, session: CameraSession, pieces: Sequence[Piece]
) -> LossReport:
    """Compare the camera's first connection with its stored session."""
    record, content = ledger.connections(camera)[0], ledger.content(camera)
    sent = list(ledger.sent(camera, 0))
    whole = list(replace(record, lost=[]).sent(content, record.acknowledged))
    stored = [found for piece in pieces for found in packets(piece.payload)]
    problems, lost = [], 0
    for track in session.tracks:
        channel = track.rtp_channel
        own = [packet.data for packet in sent if packet.channel == channel]
        if own != [data for number, data in stored if number == channel]:
            problems.append(f"the stored {track.media} packets differ from the sent ones")
        numbered = [packet.data for packet in whole if packet.channel == channel]
        lost += numbered.index(own[-1]) - numbered.index(own[0]) + 1 - len(own)
    arrived, video = {packet.data for packet in sent}, session.tracks[0].rtp_channel
    hit = {
        int.from_bytes(packet.data[4:8])
        for packet in whole
        if packet.channel == video and packet.data not in arrived
    }
    originals = _video_units(session, (packet.framed() for packet in whole))
    recorded = _video_units(session, (piece.payload for piece in pieces))
    clean = _clean_timestamps(originals, hit)
    # A receiver cannot know what is missing before its first packet.
    unmarked = [u for u in recorded[1:] if u.ts & _MASK in hit and not u.damaged]
    expected, decoded = _decode(originals), _decode(recorded)
    marked = {unit.ts & _MASK for unit in recorded if unit.damaged}
    spoiled = [ts for ts in clean if decoded.get(ts) != expected[ts] or ts in marked]
    if unmarked:
        problems.append(f"{len(unmarked)} pictures with missing packets are not marked as damaged")
    if spoiled:
        problems.append(f"{len(spoiled)} pictures are damaged although no packet is missing")
    return LossReport(
        sent=len(sent),
        reordered=record.reordered,
        lost=lost,
        pictures=len(originals),
        hit=len(hit),
        clean=len(clean),
        problems=problems,
    )


def _video_units(session: CameraSession, payloads: Iterable[bytes]) -> list[AccessUnit]:
    reader = AccessUnitReader(session.tracks)
    return [unit for data in payloads for unit in reader.feed(data, None) if unit.track == 0]


def _clean_timestamps(originals: Sequence[AccessUnit], hit: set[int]) -> list[int]:
    clean, is_clean = [], False
    for unit in originals:
        is_clean = (is_clean or unit.key) and unit.ts & _MASK not in hit
        if is_clean:
            clean.append(unit.ts & _MASK)
    return clean


def _decode(units: Sequence[AccessUnit]) -> dict[int, bytes]:
    """A hash of each picture's pixels by RTP timestamp. Damaged pictures are decoded, too."""
    decoder, hashes = av.CodecContext.create("h264", "r"), {}
    decoder.thread_count = 1
    for unit in units:
        packet = av.Packet(b"".join(b"\0\0\1" + n for n in (*unit.parameter_sets, *unit.units)))
        packet.pts = unit.ts & _MASK
        with suppress(av.FFmpegError):
            for picture in decoder.decode(packet):
                hashes[picture.pts or 0] = hashlib.sha256(picture.to_ndarray().tobytes()).digest()
    return hashes


def _statuses(running: RecorderProcess) -> list[dict[str, object]]:
    files = (running.data / "run").glob("*.cameras.json")
    lines = [line for file in files for line in json.loads(file.read_text())]
    return sorted(lines, key=lambda line: line["camera"])


def measure(folder: Path, seconds: float, reorder: float) -> list[str]:
    """Print a line for each camera; return the problems."""
    groups = [CameraGroup(source=PATTERN, faults=Faults(lose=s, reorder=reorder)) for s in SHARES]
    transports = SimulatedTransports(offered=frozenset({"udp"}))
    with simulated_cameras(groups, folder, transports=transports) as cameras:
        config, data = folder / "kilocam.toml", folder / "data"
        entry = '[[camera]]\nid = "{}"\nurl = "{}"\ntransport = "udp"\n'
        entries = (entry.format(camera_id(n), cameras.url(n)) for n in range(len(SHARES)))
        config.write_text("".join(entries))
        argv = [sys.executable, "-m", "kilocam", "up", "--roles", "recorder",
                "--config", str(config), "--data", str(data), "--http", "127.0.0.1:0"]  # fmt: skip
        with (folder / "log").open("wb") as log, process(argv, stdout=log, stderr=log) as up:
            running = RecorderProcess(up, data)
            running.wait_recording(len(SHARES))
            time.sleep(seconds)
            during = _statuses(running)
            ledger = cameras.stop()
            wait_until(
                lambda: all(line["state"] != "recording" for line in _statuses(running)),
                60,
                "the end of all sessions",
            )
            counted = [line["lost_packets"] for line in _statuses(running)]
    print("loss   packets reordered lost counted pictures with loss  clean")
    problems = []
    for camera, share in enumerate(SHARES):
        (session, pieces), *others = stored_sessions(running.archive(), camera)
        report = compare_session(ledger, camera, session, pieces)
        print(
            f"{share:5.1%} {report.sent:8} {report.reordered:9} {report.lost:4} "
            f"{counted[camera]:>7} {report.pictures:8} {report.hit:9} {report.clean:6}"
        )
        found = list(report.problems)
        if counted[camera] != report.lost:
            found.append("the counted loss differs from the ledger")
        if others or during[camera]["transport"] != "udp":
            found.append("it was not one session over UDP")
        problems += [f"{share:.1%} loss: {problem}" for problem in found]
    print(f"status at {SHARES[-1]:.0%}: {during[-1]['reason']}")
    return problems


def main() -> None:
    """Run the measurement; exit with 1 if a check fails."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seconds", type=float, default=40)
    parser.add_argument("--reorder", type=float, default=0.05, help="share of late packets")
    arguments = parser.parse_args()
    with TemporaryDirectory() as folder:
        problems = measure(Path(folder), arguments.seconds, arguments.reorder)
    print("\n".join(problems) or "all checks passed")
    sys.exit(bool(problems))


if __name__ == "__main__":
    main()
