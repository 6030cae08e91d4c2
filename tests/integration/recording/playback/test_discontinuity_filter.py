"""Footage with false discontinuities, as earlier versions recorded it for some cameras."""

import struct
from collections.abc import Callable
from itertools import count
from pathlib import Path

import pytest
from testlib.footage import GATE, T0, FootageSpec, open_log, write_footage

from kilocam.core import CameraSession, Gap, Piece, PieceFlag
from kilocam.media.rtsp import frame
from kilocam.recording.log import Archive, LogWriter
from kilocam.recording.playback import FootageCache
from kilocam.recording.playback.access_units import TimedAccessUnitReader

_BREAK = PieceFlag.DISCONTINUITY | PieceFlag.LOST
_SPEC = FootageSpec(seconds=20, piece_s=0.2)


class ForeignPacketSource:
    """Adds a piece with another packet after each piece, with discontinuities around it."""

    def __init__(self, log: LogWriter, other: Callable[[int], bytes], until_s: float) -> None:
        self._log, self._other = log, other
        self._until_us = T0 + round(until_s * 1e6)
        self._number = count()
        self._broken = PieceFlag.NONE

    def open_session(self, session: CameraSession) -> None:
        self._log.open_session(session)

    def gap(self, tenant: str, camera: str, gap: Gap) -> None:
        self._log.gap(tenant, camera, gap)

    def append(self, piece: Piece) -> None:
        self._log.append(piece._replace(flags=piece.flags | self._broken))
        self._broken = PieceFlag.NONE
        if piece.wall_us >= self._until_us:
            return
        payload = self._other(next(self._number))
        end_us = piece.wall_us + piece.duration_us
        wrong = piece._replace(
            wall_us=end_us,
            duration_us=66_000,
            media_ts=piece.media_ts + 1_400_000_000,
            key_offset=0,
            key_us=end_us,
            flags=_BREAK | PieceFlag.KEY,
            packets=1,
            frames=1,
            payload=payload,
        )
        self._log.append(wrong)
        self._broken = _BREAK


def sound(n: int) -> bytes:
    return frame(0, struct.pack(">BBHII", 0x80, 8, n, n * 160, 0x77) + bytes(160))


def dead_session(n: int) -> bytes:
    picture = b"\x65\x88\x80" + bytes(200)
    return frame(0, struct.pack(">BBHII", 0x80, 0xE0, 900 + n, n * 3000, 0x99) + picture)


@pytest.mark.parametrize(("other", "until_s"), [(sound, 99.0), (dead_session, 9.0)])
def test_false_discontinuities_are_removed(
    tmp_path: Path, other: Callable[[int], bytes], until_s: float
) -> None:
    log = open_log(tmp_path)
    truth = write_footage(ForeignPacketSource(log, other, until_s), _SPEC, epoch=log.epoch)
    assert log.flush(60)
    log.close()
    library = FootageCache(Archive([tmp_path]))
    end_us = T0 + 20_000_000
    reader = TimedAccessUnitReader(decodable_only=True)
    units = list(reader.read_all(library.source.pieces(GATE, T0, end_us)))
    assert [unit.unit.units for unit in units] == [shot.units for shot in truth.shots]
    assert [unit.wall_us for unit in units] == [shot.wall_us for shot in truth.shots]
    assert {unit.run for unit in units} == {1}
    plan = library.segmenter.plan(GATE, T0, end_us, end_us + 3_600_000_000)
    assert [segment.follows for segment in plan.segments] == [False] + [True] * 4
    for segment in plan.segments:
        assert library.segments.make(GATE, segment.name)


def test_jump_of_the_camera_clock_stays_a_discontinuity(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    spec = FootageSpec(seconds=4, piece_s=0.2)
    jump = 3600 * 90_000

    class Jumping(ForeignPacketSource):
        def append(self, piece: Piece) -> None:
            if piece.wall_us < T0 + 2_000_000:
                self._log.append(piece)
                return
            shifted, pos = b"", 0
            while pos < len(piece.payload):
                end = pos + 4 + int.from_bytes(piece.payload[pos + 2 : pos + 4], "big")
                ts = int.from_bytes(piece.payload[pos + 8 : pos + 12], "big") + jump & 0xFFFFFFFF
                part = piece.payload[pos:end]
                if part[1] == 0:
                    part = part[:8] + ts.to_bytes(4, "big") + part[12:]
                shifted, pos = shifted + part, end
            flags = piece.flags
            if not self._broken:
                flags, self._broken = flags | PieceFlag.DISCONTINUITY, _BREAK
            moved = piece._replace(media_ts=piece.media_ts + jump, payload=shifted, flags=flags)
            self._log.append(moved)

    write_footage(Jumping(log, sound, 0), spec, epoch=log.epoch)
    assert log.flush(60)
    log.close()
    source = FootageCache(Archive([tmp_path])).source
    reader = TimedAccessUnitReader(decodable_only=True)
    units = reader.read_all(source.pieces(GATE, T0, T0 + 4_000_000))
    assert {unit.run for unit in units} == {1, 2}
    marks = source.marks(GATE, T0, T0 + 4_000_000)
    assert sum(bool(mark.entry.flags & PieceFlag.DISCONTINUITY) for mark in marks) == 1
