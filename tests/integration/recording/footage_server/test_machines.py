"""Several machines with real logs, sockets and TLS, read through one archive."""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, YARD, piece, session, stretch

from kilocam.core import CameraKey, Gap, GapCause, Piece, Span
from kilocam.core.machine_list import KnownMachine, write_machines
from kilocam.recording.footage_server import (
    CameraFollower,
    FootageClient,
    FootageServer,
    UnsealedFileClient,
)
from kilocam.recording.footage_server.network import (
    FootageMapBuilder,
    MachineServer,
    MachineTls,
    MachineWatcher,
    RemoteFootage,
    frames,
)
from kilocam.recording.footage_server.network.footage_map import FootageMap
from kilocam.recording.log import Archive, FootageAway, LogOptions, LogWriter
from kilocam.recording.log.read.local_files import LocalFiles
from kilocam.run.installation.camera_status_reader import CameraStatusReader

pytestmark = pytest.mark.asyncio
S = 1_000_000
END_US = START_US + 3600 * S
TLS = MachineTls(b"1" * 32)


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(30):
        while not await asyncio.to_thread(condition):
            await asyncio.sleep(0.02)


def span(start_s: float, end_s: float) -> Span:
    return Span(start_us=START_US + round(start_s * S), end_us=START_US + round(end_s * S))


class Machine:
    """A recorder and the footage server of its machine."""

    def __init__(self, folder: Path, number: int, tls: MachineTls) -> None:
        self.name, self.folder, self.tls, self.port = folder.name, folder, tls, 0
        self.clock = FakeClock(START_US + number)
        self.watcher: MachineWatcher | None = None
        options = LogOptions(reserve=0, gather_us=1000, seal_size=20_000)
        self.writer = LogWriter([folder / "log"], "r0", options, clock=self.clock)
        self.socket = folder / "r0.sock"
        self.recorder = FootageServer(self.socket, self.writer, Archive([folder / "log"]))
        self.files = LocalFiles([folder / "log"], UnsealedFileClient([self.socket]))
        self.builder = FootageMapBuilder(self.files, folder / "hours", self.clock)

    async def serve(self) -> None:
        follower = CameraFollower(lambda _: {"r0": FootageClient(self.socket).follow}, 0.02)
        self.server = MachineServer(
            self.name, self.files, follow=follower.follow, map_of=self.map_of, run_dir=self.folder
        )
        self.port = await self.server.start("127.0.0.1", 0, self.tls.server)

    def map_of(self, name: str) -> FootageMap | None:
        others = {each.name: each.map for each in self.watcher.known} if self.watcher else {}
        return self.builder.current if name == self.name else others.get(name)

    async def record(self, pieces: list[Piece]) -> list[Piece]:
        key = CameraKey(pieces[0].tenant, pieces[0].camera)
        self.writer.open_session(session(key, pieces[0].session, self.writer.epoch))
        for made in pieces:
            self.writer.append(made)
        await self.store()
        return pieces

    async def store(self) -> None:
        await asyncio.to_thread(self.writer.flush)
        await asyncio.to_thread(self.builder.refresh)


class Reader:
    """A machine without footage of its own."""

    def __init__(self, watcher: MachineWatcher) -> None:
        self.watcher = watcher
        self.archive = Archive([], sources=[RemoteFootage(watcher, FakeClock(END_US))])

    async def pieces(self, key: CameraKey = GATE) -> list[Piece]:
        found = await asyncio.to_thread(list, self.archive.pieces(key, START_US, END_US))
        return [made for _, made in found]

    async def coverage(self, key: CameraKey = GATE) -> tuple[list[Span], list[tuple[str, Span]]]:
        spans, gaps = await asyncio.to_thread(self.archive.coverage, key, START_US, END_US)
        return spans, [(g.cause, Span(start_us=g.start_us, end_us=g.end_us)) for g in gaps]

    def problem(self, name: str) -> str:
        return next(each.problem for each in self.watcher.others() if each.name == name)


class Machines:
    """Starts machines and readers, which all get the same list."""

    def __init__(self, folder: Path, stack: contextlib.AsyncExitStack) -> None:
        self.folder, self.stack = folder, stack
        self.addresses: dict[str, str] = {}

    async def start(self, name: str, tls: MachineTls = TLS) -> Machine:
        machine = Machine(self.folder / name, len(self.addresses), tls)
        await asyncio.to_thread(machine.writer.start)
        self.stack.push_async_callback(asyncio.to_thread, machine.writer.close)
        await machine.recorder.start()
        self.stack.push_async_callback(machine.recorder.close)
        await machine.serve()
        self.stack.push_async_callback(lambda: machine.server.close())  # noqa: PLW0108
        self.add(machine)
        return machine

    def add(self, machine: Machine) -> None:
        self.addresses[machine.name] = f"127.0.0.1:{machine.port}"
        self.write_list()

    def write_list(self) -> None:
        listed = [KnownMachine(name=name, address=at) for name, at in self.addresses.items()]
        write_machines(self.folder / "machines.json", listed)

    async def reader(self, maps: str = "maps", timeout_s: float = 20) -> Reader:
        watcher = MachineWatcher(
            self.folder / "machines.json", self.folder / maps, TLS, every_s=0.1, timeout_s=timeout_s
        )
        self.stack.push_async_callback(asyncio.to_thread, watcher.close)
        await asyncio.to_thread(watcher.others)
        return Reader(watcher)


@pytest_asyncio.fixture
async def machines(tmp_path: Path) -> AsyncIterator[Machines]:
    async with contextlib.AsyncExitStack() as stack:
        yield Machines(tmp_path, stack)


async def test_footage_of_two_machines_is_read_once_and_in_batches(machines: Machines) -> None:
    one, two, idle = [await machines.start(name) for name in ("one", "two", "idle")]
    first = await one.record(stretch(pieces=200))
    second = await two.record(stretch(pieces=20, start_us=START_US + 96 * S, session=2))
    await idle.record(stretch(YARD))
    reader = await machines.reader()
    assert await reader.pieces() == [*first[:192], *second]
    assert one.server.requests["read"] < 20
    assert await reader.coverage() == ([span(0, 106)], [])
    assert reader.archive.keys() == [GATE, YARD]
    asked = idle.server.requests["entries"]
    await asyncio.to_thread(reader.archive.marks, GATE, START_US, START_US + 10 * S)
    assert idle.server.requests["entries"] == asked


async def test_footage_that_is_not_in_the_map_yet_is_found(machines: Machines) -> None:
    one = await machines.start("one")
    await one.store()
    reader = await machines.reader()
    one.writer.open_session(session(GATE, 1, one.writer.epoch))
    one.writer.append(piece(keyed=True))
    await asyncio.to_thread(one.writer.flush)
    assert await reader.pieces() == [piece(keyed=True)]


async def test_footage_is_away_until_its_machine_returns(machines: Machines) -> None:
    one, two = await machines.start("one"), await machines.start("two")
    await one.record(stretch(pieces=20))
    await two.record(stretch(pieces=20, start_us=START_US + 10 * S, session=2))
    died = Gap(start_us=START_US + 10 * S, end_us=START_US + 30 * S, cause=GapCause.RECORDER_DIED)
    one.writer.gap(*GATE, died)
    await one.store()
    reader = await machines.reader()
    whole = [span(0, 20)], [("recorder_died", span(20, 30))]
    assert await reader.coverage() == whole
    await two.server.close()
    away = [span(0, 10)], [("away", span(10, 20)), ("recorder_died", span(20, 30))]
    assert await reader.coverage() == away
    assert await (await machines.reader()).coverage() == away, "from the map on disk"
    await two.serve()
    machines.add(two)
    await until(lambda: not reader.problem("two"))
    assert await reader.coverage() == whole


async def test_a_new_reader_learns_from_others_what_is_away(machines: Machines) -> None:
    one, two = await machines.start("one"), await machines.start("two")
    await two.record(stretch(pieces=20, start_us=START_US + 10 * S))
    one.watcher = (await machines.reader()).watcher
    await two.server.close()
    reader = await machines.reader("other maps")
    assert await reader.coverage() == ([], [("away", span(10, 20))])
    del machines.addresses["two"]
    machines.write_list()
    await until(lambda: not reader.archive.keys())


async def test_time_after_the_last_map_is_away_until_another_records(machines: Machines) -> None:
    one, two = await machines.start("one"), await machines.start("two")
    one.clock.advance(10 * S)
    await one.record(stretch(pieces=20))
    await two.record(stretch(pieces=20, start_us=START_US + 18 * S, session=2))
    reader = await machines.reader()
    await one.server.close()
    spans, gaps = await reader.coverage()
    assert (spans, gaps[0]) == ([span(18, 28)], ("away", span(0, 18)))


async def test_a_machine_that_dies_during_a_read_leaves_no_silent_hole(machines: Machines) -> None:
    one = await machines.start("one")
    await one.record(stretch(pieces=20))
    reader = await machines.reader()
    marks = await asyncio.to_thread(reader.archive.marks, GATE, START_US, END_US)
    await one.server.close()
    with pytest.raises(FootageAway, match="machine one"):
        await asyncio.to_thread(list, reader.archive.read(marks))


async def test_a_machine_that_never_answers_is_not_waited_for(machines: Machines) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        machines.addresses["silent"] = f"127.0.0.1:{silent.getsockname()[1]}"
        machines.write_list()
        reader = await machines.reader(timeout_s=0.2)
        await until(lambda: "does not answer" in reader.problem("silent"))
        [machine] = reader.watcher.others()
        assert machine.ask(machine.request("states")) is None
        assert await reader.pieces() == []
        assert "does not answer" in reader.problem("silent")


async def test_wrong_key_name_and_version_are_named(
    machines: Machines, caplog: pytest.LogCaptureFixture
) -> None:
    await machines.start("stranger", MachineTls(b"2" * 32))
    one = await machines.start("one")
    machines.addresses["renamed"] = machines.addresses["one"]
    machines.write_list()
    reader = await machines.reader()
    assert "keys.json" in reader.problem("stranger")
    assert "machine one answers" in reader.problem("renamed")
    assert sum("machine stranger" in line for line in caplog.messages) == 1
    machine = next(each for each in reader.watcher.others() if each.name == one.name)
    assert await asyncio.to_thread(machine.ask, machine.request("map", version=99)) is None
    assert any("same release" in line for line in caplog.messages)


@pytest.mark.parametrize("secret", [None, b"2" * 32])
async def test_a_client_without_the_key_gets_nothing(
    machines: Machines, secret: bytes | None
) -> None:
    one = await machines.start("one")
    context = MachineTls(secret).client if secret else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

    async def ask() -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", one.port, ssl=context)
        with contextlib.closing(writer):
            writer.write(frames.Frame({"version": 1, "machine": "one", "op": "states"}).encode())
            await frames.read_frame(reader, 1000)

    with pytest.raises((OSError, EOFError)):
        await ask()
    assert not one.server.requests


async def test_only_records_of_the_camera_in_the_log_are_served(machines: Machines) -> None:
    one = await machines.start("one")
    await one.record(stretch())
    [file] = await asyncio.to_thread(one.files.entries, GATE, START_US, END_US)
    outside = one.folder / file.path.name
    outside.write_bytes(file.path.read_bytes())
    assert all(one.files.read(GATE, file.path, file.entries))
    assert not any(one.files.read(GATE, outside, file.entries))
    assert not any(one.files.read(YARD, file.path, file.entries))


async def test_deleted_files_leave_the_map(machines: Machines) -> None:
    one = await machines.start("one")
    for number in range(2):
        await one.record(stretch(pieces=1, start_us=START_US + number * 100 * S, size=30_000))
        await until(lambda: all(file.name.sealed for file in one.files.files()))
    await one.store()
    one.files.files()[0].path.unlink()
    await one.store()
    one.clock.advance(3600 * S)
    await one.store()
    again = FootageMapBuilder(one.files, one.folder / "hours", one.clock)
    again.refresh()
    for made in (one.builder.current, again.current):
        assert made is not None
        assert made.spans(GATE, 0, END_US) == [span(100, 100.5)]


async def test_the_map_knows_what_is_recorded_although_the_clock_is_wrong(
    machines: Machines,
) -> None:
    one = await machines.start("one")
    await one.store()
    await one.record(stretch(start_us=START_US + 600 * S))
    [machine] = (await machines.reader()).watcher.others()
    assert (machine.may_record(GATE), machine.may_record(YARD)) == (True, False)
    assert machine.map is not None
    assert machine.map.spans(GATE, 0, END_US) == [span(600, 604)]


async def test_live_pieces_follow_a_camera_to_another_machine(machines: Machines) -> None:
    one, two = await machines.start("one"), await machines.start("two")
    reader = await machines.reader()
    places = {machine.name: machine.follow for machine in reader.watcher.others()}
    async with contextlib.aclosing(CameraFollower(lambda _: places).follow(GATE)) as live:
        for number, machine in enumerate((one, two), 1):
            machine.writer.open_session(session(GATE, number, machine.writer.epoch))
            async with asyncio.timeout(30):
                arriving = asyncio.ensure_future(anext(live))
                while not arriving.done() or arriving.result()[0].session != number:
                    if arriving.done():
                        arriving = asyncio.ensure_future(anext(live))
                    machine.writer.append(piece(session=number, keyed=True))
                    await asyncio.wait([arriving], timeout=0.05)
            assert arriving.result()[1] == piece(session=number, keyed=True)


async def test_camera_states_come_from_the_machine_that_records(machines: Machines) -> None:
    one, two = await machines.start("one"), await machines.start("two")
    for machine, state in ((one, "recording"), (two, "waiting")):
        (machine.folder / "r0.cameras.json").write_text(
            f'[{{"tenant": "default", "camera": "gate", "state": "{state}", "since_us": 1, '
            '"reason": "", "bitrate_bps": 1, "fps": 1, "last_packet_us": 1, "newer": 1}]'
        )
    reader = await machines.reader()
    states = CameraStatusReader(machines.folder, reader.watcher)
    await until(lambda: all(machine.states for machine in reader.watcher.known))
    assert (await states.figures())[GATE].state == "recording"
    for machine in (one, two):
        await machine.server.close()
    await until(lambda: reader.problem("one") and reader.problem("two"))
    status = (await states.figures())[GATE]
    assert (status.state, "is away" in status.reason) == ("unknown", True)
