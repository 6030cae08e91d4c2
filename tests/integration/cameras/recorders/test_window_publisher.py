"""Publishing of windows while the queue works, and after an outage."""

import asyncio
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import pytest
from testlib.nats import Server
from tests.fakes.pieces import GATE, piece, session

from kilocam.cameras.recorders import window_publisher
from kilocam.cameras.recorders.window_publisher import WindowPublisher, gops_message_id
from kilocam.core import CameraKey, GopRef, GopRefs, now_us
from kilocam.core.bus import WINDOWS_STREAM, Bus
from kilocam.recording.log import Archive, LogPosition, LogStatus, LogWriter, log_files
from kilocam.run.installation.message_schemas import SCHEMAS

RECORDER = "recorder-0"


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(window_publisher, "_SETTLE_S", 0.1)
    monkeypatch.setattr(window_publisher, "_WARN_AFTER_S", 0.2)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    yield server
    server.close()


class Recording:
    """Footage that grows by a window with each call, and its publisher."""

    def __init__(self, folder: Path, bus: Bus) -> None:
        self.paths = [folder / "footage"]
        self.feed = WindowPublisher(bus, RECORDER, self.paths, folder / "mark.json")
        self.writer = LogWriter(self.paths, RECORDER, gops=self.feed)
        self.writer.start()
        self.at = now_us() - 60_000_000
        self.writer.open_session(session(started_us=self.at, epoch=self.writer.epoch))
        self.windows: list[int] = []

    def window(self) -> None:
        self.at += 1_000_000
        self.writer.append(piece(wall_us=self.at, keyed=True))
        self.windows.append(self.at)

    @asynccontextmanager
    async def fed(self, log: LogWriter | None = None) -> AsyncIterator[asyncio.Task[None]]:
        """Run the publisher during a `with` block."""
        running = asyncio.create_task(self.feed.run(log or self.writer))
        try:
            yield running
        finally:
            running.cancel()
            with suppress(asyncio.CancelledError):
                await running
            await asyncio.to_thread(self.writer.close)


async def announced(bus: Bus, wanted: int) -> list[int]:
    """Start times of the windows on the queue, as soon as there are `wanted` different ones."""
    found: list[int] = []
    async with asyncio.timeout(40):
        async for delivered in bus.read(WINDOWS_STREAM, "gops.>"):
            assert isinstance(delivered.value, GopRefs)
            found += [ref.start_us for ref in delivered.value.refs]
            if len(set(found)) >= wanted:
                return found
    raise AssertionError("the stream ended")


@pytest.mark.asyncio
async def test_windows_are_published_when_the_queue_is_back(tmp_path: Path, server: Server) -> None:
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        async with recording.fed():
            async with asyncio.timeout(60):
                recording.window()
                await bus.wait_connected(20)
                while recording.feed.behind:
                    await asyncio.sleep(0.05)
                for _ in range(20):
                    recording.window()
                server.kill()
                for _ in range(20):
                    recording.window()
                    await asyncio.sleep(0.02)
                while not recording.feed.behind:
                    recording.window()
                    await asyncio.sleep(0.1)
                await asyncio.to_thread(server.again)
                while recording.feed.behind:
                    await asyncio.sleep(0.1)
                recording.window()
            found = await announced(bus, len(recording.windows))
            assert sorted(set(found)) == recording.windows


@pytest.mark.asyncio
async def test_windows_recorded_without_a_queue_are_published_later(
    tmp_path: Path, server: Server
) -> None:
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        for _ in range(30):
            recording.window()
        async with recording.fed():
            await asyncio.sleep(0.2)
            assert recording.feed.behind
            await asyncio.to_thread(server.start)
            found = await announced(bus, len(recording.windows))
            assert sorted(set(found)) == recording.windows


@pytest.mark.asyncio
async def test_windows_stored_during_replay_are_published(tmp_path: Path, server: Server) -> None:
    """Accepted footage is written a moment later, and the watermark waits for it."""
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        await bus.wait_connected(20)
        async with recording.fed():
            async with asyncio.timeout(60):
                for _ in range(10):
                    recording.window()
                    while recording.feed.behind:
                        recording.window()
                        await asyncio.sleep(0.003)
                    recording.feed._fall_behind("the test says so")
            found = await announced(bus, len(recording.windows))
            assert sorted(set(found)) == recording.windows


@pytest.mark.asyncio
@pytest.mark.parametrize("fault", ["not mounted", "no listing", "bad file"])
@pytest.mark.parametrize("restarts", [False, True])
async def test_windows_of_an_unreadable_disk_are_published_when_it_is_back(
    tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch, fault: str, restarts: bool
) -> None:
    monkeypatch.setattr(window_publisher, "_RETRY_DISKS_S", 1e9 if restarts else 0.1)
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        other = Recording(tmp_path / "other", bus)
        other.at -= 10_500_000
        other.window()
        other.writer.close()
        [disk] = other.paths
        broken = log_files([disk])[0] if fault == "bad file" else disk
        away = broken.rename(tmp_path / "away")
        if fault != "not mounted":
            broken.symlink_to(broken)
        recording = Recording(tmp_path, bus)
        recording.paths.append(disk)
        recording.window()
        async with recording.fed(), asyncio.timeout(60):
            assert await announced(bus, 1) == recording.windows
            while recording.feed.behind:
                await asyncio.sleep(0.05)
            broken.unlink(missing_ok=True)
            away.rename(broken)
            if not restarts:
                assert other.windows[0] in await announced(bus, 2)
                return
        recording = Recording(tmp_path, bus)
        recording.paths.append(disk)
        async with recording.fed():
            assert other.windows[0] in await announced(bus, 2)


@pytest.mark.asyncio
async def test_window_can_be_read_when_it_is_published(
    tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(window_publisher, "_MAX_WRITE_POLLS", 6000)
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        async with recording.fed(), asyncio.timeout(60):
            await bus.wait_connected(20)
            while recording.feed.behind:
                await asyncio.sleep(0.05)
            for count in range(1, 6):
                recording.window()
                while recording.feed.announced < count:
                    await asyncio.sleep(0.001)
                stored = Archive(recording.paths).pieces(GATE, recording.at, recording.at + 1)
                assert recording.at in [each.wall_us for _, each in stored]


class HeldUpLog:
    """A window comes during the first flush, which takes too long."""

    def __init__(self, recording: Recording, bus: Bus) -> None:
        self._recording = recording
        self._bus = bus
        self._loop = asyncio.get_running_loop()
        self._flushes = 0

    def status(self) -> LogStatus:
        return self._recording.writer.status()

    def is_readable(self, position: LogPosition) -> bool:
        return self._recording.writer.is_readable(position)

    def flush(self, timeout_s: float = 10.0) -> bool:
        self._flushes += 1
        if self._flushes == 1:
            asyncio.run_coroutine_threadsafe(self._record(), self._loop).result()
        return self._flushes != 1 and self._recording.writer.flush(timeout_s)

    async def _record(self) -> None:
        self._recording.window()
        # It does not wait for the older window, which is read from stored footage.
        assert await announced(self._bus, 1) == self._recording.windows[1:]


@pytest.mark.asyncio
async def test_windows_are_published_after_a_slow_disk(tmp_path: Path, server: Server) -> None:
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        await bus.wait_connected(20)
        recording.window()
        async with recording.fed(HeldUpLog(recording, bus)):
            assert await announced(bus, 2) == recording.windows[::-1]


@pytest.mark.asyncio
@pytest.mark.parametrize("fits", [True, False])
async def test_windows_wait_for_the_queue_in_memory_or_in_footage(
    tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch, *, fits: bool
) -> None:
    monkeypatch.setattr(window_publisher, "_MAX_COLLECTED", 100 if fits else 5)
    monkeypatch.setattr(window_publisher, "_BATCH", 7)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        async with recording.fed():
            for _ in range(20):
                await asyncio.sleep(0)
                recording.window()
            await asyncio.to_thread(server.start)
            assert sorted(set(await announced(bus, 20))) == recording.windows
            if fits:
                assert await announced(bus, 20) == recording.windows


@pytest.mark.asyncio
async def test_unreadable_footage_does_not_stop_the_publisher(
    tmp_path: Path, server: Server, caplog: pytest.LogCaptureFixture
) -> None:
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        recording.window()
        recording.feed.paths = [tmp_path / "footage" / "log-version"]  # a file, not a directory
        async with recording.fed() as running:
            async with asyncio.timeout(60):
                while "new footage is analysed later" not in caplog.text:
                    await asyncio.sleep(0.05)
            assert not running.done()
            recording.feed.paths = recording.paths
            assert sorted(set(await announced(bus, 1))) == recording.windows


@pytest.mark.asyncio
async def test_a_watermark_that_cannot_be_written_is_logged_once(
    tmp_path: Path, server: Server, caplog: pytest.LogCaptureFixture
) -> None:
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        (tmp_path / "mark.json").mkdir()  # a directory where the file should be
        await bus.wait_connected(20)
        async with recording.fed(), asyncio.timeout(60):
            for wanted in range(1, 4):
                recording.window()
                while recording.feed.announced < wanted:
                    await asyncio.sleep(0.05)
            assert caplog.text.count("analysed twice") == 1


@pytest.mark.asyncio
async def test_windows_of_the_same_time_share_a_message(tmp_path: Path, server: Server) -> None:
    await asyncio.to_thread(server.start)
    async with Bus(server.target, SCHEMAS, name=RECORDER) as bus:
        recording = Recording(tmp_path, bus)
        await bus.wait_connected(20)
        async with recording.fed():
            async with asyncio.timeout(60):
                while recording.feed.behind:
                    await asyncio.sleep(0.05)
                for _ in range(50):
                    recording.window()
                while recording.feed.announced < 50:
                    await asyncio.sleep(0.05)
                messages: list[GopRefs] = []
                async for delivered in bus.read(WINDOWS_STREAM, "gops.>"):
                    assert isinstance(delivered.value, GopRefs)
                    messages.append(delivered.value)
                    if not delivered.pending:
                        break
            assert [ref.start_us for each in messages for ref in each.refs] == recording.windows
            assert len(messages) == 1
            assert delivered.subject == f"gops.{GATE.partition}.{GATE.tenant}"


def test_message_id_is_the_same_for_the_same_windows() -> None:
    values: Mapping[str, object] = {
        "tenant": GATE.tenant,
        "camera": GATE.camera,
        "session": 1,
        "epoch": 3,
        "start_us": 5,
        "gop_us": 5,
        "complexity": 0.0,
        "bytes_before": 0,
        "codec": "h264",
    }
    first = GopRef(**values, onset=0.0, durable=False)  # type: ignore[arg-type]  # as above
    again = GopRef(**values, onset=0.0, durable=True)  # type: ignore[arg-type]
    onset = GopRef(**values, onset=9.0, durable=False)  # type: ignore[arg-type]
    ids = [gops_message_id(refs) for refs in ([first], [again], [onset], [first, onset])]
    assert ids[0] == ids[1]
    assert len(set(ids)) == 3
    assert CameraKey(first.tenant, first.camera) == GATE
