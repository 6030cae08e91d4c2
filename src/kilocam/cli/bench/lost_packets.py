"""Compares stored footage with the ledger of the simulated cameras."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from kilocam.cameras.simulate import ConnectionHistory, Ledger
from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.recording.log import Archive

EVER = (0, 1 << 52)


def count_lost(footage: Path, ledger: Ledger, copied: int = 0) -> int:
    """Number of packets that a recorder acknowledged but did not store, for all cameras.

    The first `copied` cameras have a second client each, which stores elsewhere.
    """
    archive = Archive([footage])
    lost = 0
    for camera in ledger.cameras:
        stored = dict.fromkeys((r.connection for r in ledger.connections(camera)), 0)
        for _, pieces in stored_sessions(archive, camera):
            if record := connection_of(ledger, camera, pieces):
                stored[record.connection] += sum(piece.packets for piece in pieces)
        if camera < copied:
            stored.pop(max((n for n, count in stored.items() if not count), default=-1), None)
        for connection, count in stored.items():
            lost += max(sum(1 for _ in ledger.sent(camera, connection)) - count, 0)
    return lost


def camera_id(number: int) -> str:
    """ID of a simulated camera in the configuration."""
    return f"cam{number}"


def packets(payload: bytes) -> Iterator[tuple[int, bytes]]:
    """Split a payload into frames: channel and packet (RFC 2326 section 10.12)."""
    at = 0
    while at < len(payload):
        size = int.from_bytes(payload[at + 2 : at + 4], "big")
        yield payload[at + 1], payload[at + 4 : at + 4 + size]
        at += 4 + size


def stored_sessions(archive: Archive, camera: int) -> list[tuple[CameraSession, list[Piece]]]:
    """The pieces of each stored session of a camera, in the order written."""
    found: dict[int, tuple[CameraSession, list[Piece]]] = {}
    marks = archive.marks(CameraKey("default", camera_id(camera)), *EVER)
    for session, piece in archive.read(sorted(marks, key=lambda mark: (mark.epoch, mark.sequence))):
        found.setdefault(session.session, (session, []))[1].append(piece)
    return list(found.values())


def stored_packets(pieces: Sequence[Piece]) -> Iterator[bytes]:
    """All RTP and RTCP packets in the order received."""
    return (packet for piece in pieces for _, packet in packets(piece.payload))


def connection_of(ledger: Ledger, camera: int, pieces: Sequence[Piece]) -> ConnectionHistory | None:
    """The connection that sent the pieces; each connection has its own SSRCs."""
    sources = {t.ssrc: record for record in ledger.connections(camera) for t in record.tracks}
    for packet in stored_packets(pieces):
        # The SSRC is in bytes 8-11 of RTP and 4-7 of RTCP (RFC 3550 sections 5.1, 6.4.1).
        at = 4 if 192 <= packet[1] <= 223 else 8
        record = sources.get(int.from_bytes(packet[at : at + 4], "big"))
        if record is not None:
            return record
    return None
