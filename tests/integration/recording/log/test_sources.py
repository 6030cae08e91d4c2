"""An archive with copies of its footage in other places."""

import shutil
from pathlib import Path

import pytest
from tests.fakes.other_machine import OtherMachine
from tests.fakes.pieces import GATE, START_US, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import GapCause, Piece
from kilocam.recording.log import Archive, LogOptions, log_files

S = 1_000_000
PIECES = stretch(pieces=200)
END_US = START_US + 100 * S


@pytest.fixture
def log(tmp_path: Path, open_log: OpenLog) -> Path:
    """Several files, with a copy of them in the folder `copy`."""
    writer = open_log(options=LogOptions(reserve=0, gather_us=1000, seal_size=20_000))
    writer.open_session(session(GATE, 1, writer.epoch))
    for number, piece in enumerate(PIECES, 1):
        writer.append(piece)
        if number % 50 == 0:
            writer.flush()
    writer.close()
    shutil.copytree(tmp_path / "log", tmp_path / "copy")
    return tmp_path / "log"


def read(archive: Archive, from_us: int = START_US, to_us: int = END_US) -> list[Piece]:
    return [piece for _, piece in archive.pieces(GATE, from_us, to_us)]


def test_fallback_is_asked_only_where_footage_is_missing(log: Path) -> None:
    store = OtherMachine(log.with_name("copy"))
    assert read(Archive([log], fallback=store), START_US + 20 * S, START_US + 30 * S)
    assert not store.listings
    log_files([log])[1].unlink()
    archive = Archive([log], fallback=store)
    assert read(archive) == PIECES
    assert archive.gaps(GATE, START_US, END_US) == []
    store.is_away = True
    assert [gap.cause for gap in archive.gaps(GATE, START_US, END_US)] == [GapCause.AWAY]


def test_a_copy_takes_precedence_over_a_machine_that_is_away(log: Path) -> None:
    machine = OtherMachine(log)
    archive = Archive([], sources=[machine], fallback=OtherMachine(log.with_name("copy")))
    reading = archive.pieces(GATE, START_US, END_US)
    first = next(reading)
    machine.is_away = True
    assert [piece for _, piece in (first, *reading)] == PIECES
    assert archive.gaps(GATE, START_US, END_US) == []


def test_a_changed_piece_is_read_from_its_copy(log: Path) -> None:
    file = log_files([log])[0]
    stored = file.read_bytes()
    file.write_bytes(stored.replace(PIECES[3].payload, bytes(len(PIECES[3].payload))))
    assert read(Archive([log])) != PIECES
    assert read(Archive([log], fallback=OtherMachine(log.with_name("copy")))) == PIECES
