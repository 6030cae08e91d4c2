"""The footage server of a recorder with a real log."""

import asyncio
import json
import stat
import threading
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch

from kilocam.core import CameraKey, ConfigError, Piece, PieceFlag
from kilocam.recording.footage_server import FootageClient, FootageServer, UnsealedFileClient
from kilocam.recording.footage_server.errors import (
    InvalidResponseError,
    RecorderUnreachableError,
    RequestRefusedError,
)
from kilocam.recording.footage_server.server import MAX_INLINE_ENTRIES
from kilocam.recording.log import Archive, LogOptions, LogWriter, UnsealedFileList

pytestmark = pytest.mark.asyncio
S = 1_000_000


@dataclass
class ServedRecorder:
    """A log writer with its footage server."""

    log: Path
    socket: Path
    writer: LogWriter
    server: FootageServer
    watched: list[CameraKey] = field(default_factory=list)

    @property
    def client(self) -> FootageClient:
        return FootageClient(self.socket)

    def open(self, key: CameraKey = GATE, number: int = 1) -> None:
        self.writer.open_session(session(key, number, self.writer.epoch))

    def append(self, pieces: list[Piece]) -> None:
        for made in pieces:
            self.writer.append(made)


@pytest_asyncio.fixture
async def recorder(tmp_path: Path) -> AsyncIterator[ServedRecorder]:
    log, socket = tmp_path / "log", tmp_path / "r0.sock"
    options = LogOptions(reserve=0, gather_us=1000, seal_size=20_000)
    writer = LogWriter([log], "r0", options, clock=FakeClock(START_US))
    await asyncio.to_thread(writer.start)
    watched: list[CameraKey] = []
    server = FootageServer(
        socket,
        writer,
        Archive([log]),
        watched.append,
        follower_bytes=100_000,
        hint_s=0.01,
    )
    await server.start()
    made = ServedRecorder(log, socket, writer, server, watched)
    try:
        yield made
    finally:
        await made.server.close()
        await asyncio.to_thread(writer.close)


async def wait_for_watches(recorder: ServedRecorder, key: CameraKey, times: int = 1) -> None:
    """Wait for `times` more requests of short read intervals for a camera."""
    before = recorder.watched.count(key)
    async with asyncio.timeout(10):
        while recorder.watched.count(key) < before + times:
            await asyncio.sleep(0.005)


async def test_range_equals_archive_pieces(recorder: ServedRecorder) -> None:
    recorder.open()
    recorder.append(stretch(pieces=200))
    await asyncio.to_thread(recorder.writer.flush)
    asked = [(0, 100 * S, False), (7 * S // 2, 9 * S, True), (3 * S, 9 * S, False)]
    for from_us, to_us, exact in asked:
        window = (START_US + from_us, START_US + to_us)
        expected = list(Archive([recorder.log]).pieces(GATE, *window, exact=exact))
        assert [
            part async for part in recorder.client.range(GATE, *window, exact=exact)
        ] == expected
    assert [part async for part in recorder.client.range(YARD, 0, START_US)] == []


async def test_records_are_sent_unchanged(recorder: ServedRecorder) -> None:
    recorder.open()
    recorder.append(stretch(pieces=4))
    await asyncio.to_thread(recorder.writer.flush)
    records = list(Archive([recorder.log]).records(GATE, START_US, START_US + 9 * S))
    stored = b"".join(file.read_bytes() for file in recorder.log.glob("*.kcw*"))
    assert len(records) == 5
    assert all(record in stored for record in records)


async def test_follower_receives_new_pieces(recorder: ServedRecorder) -> None:
    following = recorder.client.follow(GATE)
    first = asyncio.ensure_future(anext(following))
    await wait_for_watches(recorder, GATE)
    recorder.open()
    recorder.open(YARD)
    made = stretch(pieces=3)
    recorder.append([*stretch(YARD, pieces=1), *made[:1]])
    assert await first == (session(GATE, 1, recorder.writer.epoch), made[0])
    recorder.append(made[1:])
    assert [(await anext(following))[1] for _ in range(2)] == made[1:]
    recorder.open(number=2)
    later = [one._replace(session=2) for one in stretch(start_us=START_US + 9 * S, pieces=1)]
    recorder.append(later)
    assert await anext(following) == (session(GATE, 2, recorder.writer.epoch), later[0])
    await following.aclose()


async def test_short_read_intervals_last_until_the_last_follower_leaves(
    recorder: ServedRecorder,
) -> None:
    one, two = recorder.client.follow(GATE), recorder.client.follow(GATE)
    first, second = asyncio.ensure_future(anext(one)), asyncio.ensure_future(anext(two))
    async with asyncio.timeout(10):
        while len(recorder.writer._cameras) == 0 or len(_taps(recorder)) < 2:
            await asyncio.sleep(0.005)
    recorder.open()
    recorder.append(stretch(pieces=1))
    assert await first == await second
    await one.aclose()
    recorder.append(stretch(start_us=START_US + S, pieces=1))
    await anext(two)
    await wait_for_watches(recorder, GATE, times=3)
    await two.aclose()
    async with asyncio.timeout(10):
        while _taps(recorder):
            await asyncio.sleep(0.005)
    recorder.watched.clear()
    other = recorder.client.follow(YARD)
    waiting = asyncio.ensure_future(anext(other))
    await wait_for_watches(recorder, YARD, times=3)
    assert GATE not in recorder.watched
    waiting.cancel()


def _taps(recorder: ServedRecorder) -> tuple[object, ...]:
    return recorder.writer._cameras[GATE.tenant, GATE.camera].callbacks


async def test_slow_follower_affects_no_other(
    recorder: ServedRecorder,
) -> None:
    reader, writer = await asyncio.open_unix_connection(recorder.socket)
    writer.write(b'{"op": "follow", "tenant": "default", "camera": "gate"}\n')
    assert await reader.readline() == b'{"ok":true}\n'
    recorder.open()
    made = stretch(pieces=400, size=20_000)
    for one in made:
        recorder.writer.append(one)
        await asyncio.sleep(0)
    await asyncio.to_thread(recorder.writer.flush)
    stored = [p for _, p in Archive([recorder.log]).pieces(GATE, START_US, START_US + 300 * S)]
    assert stored == made
    writer.close()
    await writer.wait_closed()


async def test_slow_client_receives_a_discontinuity(recorder: ServedRecorder) -> None:
    following = recorder.client.follow(GATE)
    first = asyncio.ensure_future(anext(following))
    await wait_for_watches(recorder, GATE)
    recorder.open()
    made = stretch(pieces=300, size=20_000)
    recorder.append(made)  # at once, so that the event loop cannot send in between
    got = [(await first)[1]]
    recorder.append([made[0]._replace(wall_us=START_US + 500 * S)])
    async with asyncio.timeout(10):
        while got[-1].wall_us < START_US + 500 * S:
            got.append((await anext(following))[1])
    assert len(got) < 20
    assert got[0].flags & PieceFlag.DISCONTINUITY
    await following.aclose()


async def test_archive_finds_newest_records_through_the_server(
    recorder: ServedRecorder,
) -> None:
    recorder.open()
    recorder.append(stretch(pieces=5))
    await asyncio.to_thread(recorder.writer.flush)
    answer = await recorder.client.where(GATE, START_US + S, START_US + 2 * S)
    [file] = answer.files
    assert file.path.exists()
    assert [entry.wall_us - START_US for entry in file.entries if entry.kind == 1] == [
        S,
        3 * S // 2,
    ]
    view = UnsealedFileClient([recorder.socket, recorder.log / "nobody.sock"])
    archive = Archive([recorder.log], view)
    got = await asyncio.to_thread(lambda: list(archive.pieces(GATE, START_US, START_US + 9 * S)))
    assert [made for _, made in got] == stretch(pieces=5)
    assert UnsealedFileClient([recorder.log / "nobody.sock"]).where(GATE, 0, 1) is None


async def test_status_describes_the_writer(recorder: ServedRecorder) -> None:
    recorder.open()
    status = await recorder.client.status()
    assert (status.recorder, status.cameras, status.epoch) == ("r0", 1, recorder.writer.epoch)


async def test_socket_belongs_to_its_user_alone(recorder: ServedRecorder) -> None:
    assert stat.S_IMODE(recorder.socket.stat().st_mode) == 0o600


@pytest.mark.parametrize(
    ("line", "keyword"),
    [
        (b"GET / HTTP/1.1\n", "JSON"),
        (b'{"op": "erase"}\n', "erase"),
        (b'{"op": "range", "tenant": "T", "camera": "c"}\n', "'T'"),
        (b'{"op": "range", "tenant": "t", "camera": "c"}\n', "from_us"),
        (b"x" * 200_000 + b"\n", "64 KiB"),
    ],
)
async def test_invalid_request_gets_one_line(
    recorder: ServedRecorder, line: bytes, keyword: str
) -> None:
    reader, writer = await asyncio.open_unix_connection(recorder.socket)
    writer.write(line)
    answer = (await reader.readline()).decode()
    assert answer.startswith('{"ok":false')
    assert keyword in answer
    writer.close()
    await writer.wait_closed()
    assert (await recorder.client.status()).recorder == "r0"


async def test_missing_recorder_is_reported_in_one_line(tmp_path: Path) -> None:
    with pytest.raises(RecorderUnreachableError, match=r"x\.sock"):
        await FootageClient(tmp_path / "x.sock").status()


async def test_stopped_recorder_ends_its_followers(recorder: ServedRecorder) -> None:
    following = recorder.client.follow(GATE)
    first = asyncio.ensure_future(anext(following))
    await wait_for_watches(recorder, GATE)
    await recorder.server.close()
    with pytest.raises(RecorderUnreachableError):
        await first


async def test_invalid_response_is_refused(tmp_path: Path) -> None:
    async def nonsense(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readline()
        writer.write(b'{"ok": true}\n' + bytes(500))
        writer.close()

    server = await asyncio.start_unix_server(nonsense, tmp_path / "x.sock")
    client = FootageClient(tmp_path / "x.sock")
    async with server:
        with pytest.raises(InvalidResponseError):
            await anext(client.range(GATE, 0, 1))
        with pytest.raises(InvalidResponseError):
            await client.status()


async def test_too_long_socket_path_is_refused(recorder: ServedRecorder) -> None:
    server = FootageServer(recorder.log / ("x" * 120), recorder.writer, Archive([recorder.log]))
    with pytest.raises(ConfigError, match="107 bytes"):
        await server.start()


async def test_refusal_is_raised_by_the_client(recorder: ServedRecorder) -> None:
    with pytest.raises(RequestRefusedError, match="'T'"):
        await anext(recorder.client.follow(CameraKey("T", "gate")))


class SlowLookupLog(LogWriter):
    """A recorder whose search in active files takes long."""

    def __init__(self, log: Path) -> None:
        super().__init__([log], "r0", LogOptions(reserve=0), clock=FakeClock(START_US))
        self.asked = threading.Event()
        self.go_on = threading.Event()

    def unsealed(self, key: CameraKey) -> int:
        return super().unsealed(key) + MAX_INLINE_ENTRIES + 1

    def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList:
        self.asked.set()
        assert self.go_on.wait(30)
        return super().where(key, from_us, to_us)


async def test_slow_search_does_not_delay_the_event_loop(tmp_path: Path) -> None:
    writer = SlowLookupLog(tmp_path / "log")
    await asyncio.to_thread(writer.start)
    server = FootageServer(tmp_path / "r0.sock", writer, Archive([tmp_path / "log"]))
    await server.start()
    client = FootageClient(tmp_path / "r0.sock", timeout_s=20)
    try:
        found = asyncio.create_task(client.where(GATE, START_US, START_US + S))
        assert await asyncio.to_thread(writer.asked.wait, 10)
        async with asyncio.timeout(10):
            assert (await client.status()).recorder == "r0"
        assert not found.done()
        writer.go_on.set()
        assert (await found).files == ()
    finally:
        writer.go_on.set()
        await server.close()
        await asyncio.to_thread(writer.close)


def _connections(recorder: ServedRecorder) -> int:
    return recorder.server._server.connections


async def test_connection_is_reused_until_the_recorder_restarts(
    recorder: ServedRecorder,
) -> None:
    recorder.open()
    recorder.append(stretch(pieces=3))
    await asyncio.to_thread(recorder.writer.flush)
    view = UnsealedFileClient([recorder.socket])

    def ask() -> UnsealedFileList | None:
        return view.where(GATE, START_US, START_US + 9 * S)

    with ThreadPoolExecutor(1) as thread:
        loop = asyncio.get_running_loop()
        first = await loop.run_in_executor(thread, ask)
        assert first is not None
        assert len(first.files[0].entries) == 5
        assert _connections(recorder) == 1
        assert await loop.run_in_executor(thread, ask) == first
        assert _connections(recorder) == 1

        await recorder.server.close()
        assert await loop.run_in_executor(thread, ask) is None
        recorder.server = FootageServer(recorder.socket, recorder.writer, Archive([recorder.log]))
        await recorder.server.start()
        assert await loop.run_in_executor(thread, ask) == first


async def test_late_answer_is_not_used_for_another_request(tmp_path: Path) -> None:
    socket = tmp_path / "late.sock"
    asked: list[str] = []
    answering: list[asyncio.Task[None]] = []
    late = asyncio.Event()

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        answering.append(task)
        with suppress(ConnectionError):
            while line := await reader.readline():
                camera = json.loads(line)["camera"]
                asked.append(camera)
                if camera == "slow":
                    await late.wait()
                file = {"path": f"/{camera}", "epoch": 1, "entries": []}
                writer.write(json.dumps({"ok": True, "files": [file]}).encode() + b"\n")
                await writer.drain()
        writer.close()
        with suppress(ConnectionError):
            await writer.wait_closed()

    async with await asyncio.start_unix_server(answer, socket):
        view = UnsealedFileClient([socket], timeout_s=0.2)
        with ThreadPoolExecutor(1) as thread:
            loop = asyncio.get_running_loop()
            for camera, path in (("gate", "/gate"), ("slow", None), ("yard", "/yard")):
                key = CameraKey("default", camera)
                found = await loop.run_in_executor(thread, view.where, key, 0, 1)
                assert (str(found.files[0].path) if found else None) == path
        late.set()
        del view, thread  # this closes its connections as well
        async with asyncio.timeout(10):
            await asyncio.gather(*answering)
    assert asked == ["gate", "slow", "yard"]
