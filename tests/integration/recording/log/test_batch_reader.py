"""`BatchReader` gives the pieces of `Archive`, and leaves unusual footage to it."""

import asyncio
import shutil
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from tests.fakes.footage_keys import record_cipher
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.recording.footage_server import FootageServer, UnsealedFileClient, protocol
from kilocam.recording.footage_server.errors import InvalidResponseError, RequestRefusedError
from kilocam.recording.log import Archive, LogOptions, LogWriter
from kilocam.recording.log.read.batch_reader import BatchReader

S = 1_000_000
RANGES = [
    (key, START_US + second * S, START_US + second * S + length)
    for second in range(0, 20, 2)
    for key, length in ((GATE, 600_000), (YARD, 3 * S))
]


def record(writer: LogWriter, keys=(GATE, YARD)) -> LogWriter:
    for key in keys:
        writer.open_session(session(key, epoch=writer.epoch))
    for both in zip(*(stretch(key, pieces=40) for key in keys), strict=True):
        for each in both:
            writer.append(each)
    assert writer.flush(60)
    return writer


def read_sealed(*paths: Path) -> list[object]:
    return list(BatchReader(paths, lambda _: pytest.fail("no file is active")).read(RANGES))


@pytest.mark.asyncio
async def test_pieces_of_sealed_and_active_files_equal_those_of_the_archive(
    open_log: OpenLog, tmp_path: Path
) -> None:
    log, socket = tmp_path / "log", tmp_path / "r0.sock"
    first = open_log()
    first.open_session(session(GATE, epoch=first.epoch, started_us=START_US - 9 * S))
    first.append(stretch(start_us=START_US - 9 * S)[0])
    first.close()
    server = FootageServer(socket, record(open_log()), Archive([log]))
    reader = BatchReader([log], UnsealedFileClient([socket]).where_many)
    usual = [(GATE, START_US - 9 * S, START_US - 8 * S), *RANGES]
    unusual = [(GATE, START_US + S, START_US + 2 * S), (GATE, 0, S), (GATE, 0, START_US + S)]

    assert reader.read(usual) == [None] * len(usual), "the recorder does not answer"
    await server.start()
    try:
        found = await asyncio.to_thread(reader.read, [*usual, *unusual])
    finally:
        await server.close()
    assert found == [*(tuple(Archive([log]).pieces(*each)) for each in usual), None, None, None]


@pytest.mark.asyncio
async def test_only_the_recorder_of_a_camera_is_asked(open_log: OpenLog, tmp_path: Path) -> None:
    log, sockets = tmp_path / "log", [tmp_path / f"r{number}.sock" for number in range(3)]
    async with AsyncExitStack() as stack:
        for key, socket in zip((GATE, YARD), sockets, strict=False):
            writer = record(open_log(recorder=socket.stem), [key])
            server = FootageServer(socket, writer, Archive([log]))
            await server.start()
            stack.push_async_callback(server.close)
        lookup = UnsealedFileClient(sockets).where_many
        (file,) = await asyncio.to_thread(lookup, RANGES[1::2])
        assert "_r1_" in file
        for ranges in (RANGES[::2], RANGES):
            found = await asyncio.to_thread(BatchReader([log], lookup).read, ranges)
            assert found == [tuple(Archive([log]).pieces(*each)) for each in ranges]


def test_ranges_cross_files(open_log: OpenLog, tmp_path: Path) -> None:
    record(open_log(options=LogOptions(reserve=0, gather_us=1000, seal_size=5000))).close()
    archive = Archive([tmp_path / "log"])
    assert read_sealed(tmp_path / "log") == [tuple(archive.pieces(*each)) for each in RANGES]


def test_changed_piece_is_not_read(open_log: OpenLog, tmp_path: Path) -> None:
    record(open_log()).close()
    (file,) = (tmp_path / "log").glob("*.kcw")
    file.write_bytes(file.read_bytes().replace(bytes(range(200)), bytes(200), 1))
    assert [each is None for each in read_sealed(file.parent)[:3]] == [True, False, False]


def test_encrypted_footage_is_not_read(open_log: OpenLog, tmp_path: Path) -> None:
    record(open_log(options=LogOptions(reserve=0, cipher=record_cipher(tmp_path / "k")))).close()
    assert set(read_sealed(tmp_path / "log")) == {None}


def test_copies_and_overlaps_are_not_read(open_log: OpenLog, tmp_path: Path) -> None:
    record(open_log()).close()
    shutil.copytree(tmp_path / "log", tmp_path / "copy")
    assert set(read_sealed(tmp_path / "log", tmp_path / "copy")) == {None}
    record(open_log()).close()
    assert set(read_sealed(tmp_path / "log")) == {None}


@pytest.mark.parametrize(
    "ranges", [None, [1], [{}], [{"tenant": "a", "camera": "b"}], [{}] * (protocol.MAX_RANGES + 1)]
)
def test_invalid_ranges_are_refused(ranges: object) -> None:
    with pytest.raises(RequestRefusedError):
        protocol.ranges_of({"ranges": ranges})


@pytest.mark.parametrize("entries", [None, [], [[[1]]], [[["x"] * 9]], [[[float("inf")] * 9]]])
def test_invalid_answers_are_refused(entries: object) -> None:
    with pytest.raises(InvalidResponseError):
        protocol.answers_from_json({"files": {"a": {"epoch": 1, "entries": entries}}}, 1)
