"""The embedded NATS server under the supervisor."""

import asyncio
import os
import resource
import signal
import socket
import stat
import subprocess
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import nats
import nats.errors
import pytest
from nats.js import JetStreamContext
from testlib.small_disk import filled, small_disk
from tests.fakes.listening import listening

from kilocam.core import KilocamError
from kilocam.run.engines.nats import NatsEngine, find_server
from kilocam.run.supervisor.child_spec import ChildStatus, ChildTimeouts, EngineChild
from kilocam.run.supervisor.supervisor import Supervisor

QUICK = ChildTimeouts(silence_s=2.0, boot_wait_s=10.0)


@pytest.fixture
def engine(tmp_path: Path) -> NatsEngine:
    (tmp_path / "run").mkdir()
    return NatsEngine(tmp_path / "nats", tmp_path / "run")


@asynccontextmanager
async def running(engine: NatsEngine, tmp_path: Path) -> AsyncIterator[Supervisor]:
    child = engine.child()
    spec = EngineChild(
        name=child.name, role=child.role, prepare=child.prepare, probe=child.probe, limits=QUICK
    )
    supervisor = Supervisor([[spec]], tmp_path / "run")
    task = asyncio.create_task(supervisor.run())
    try:
        async with asyncio.timeout(60):
            assert await supervisor.wait_ready()
            yield supervisor
    finally:
        supervisor.stop()
        await task


async def until(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(0.02)


def status(supervisor: Supervisor) -> ChildStatus:
    return supervisor.status()[0]


@pytest.mark.asyncio
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
async def test_dead_or_frozen_server_is_replaced_at_the_same_address(
    engine: NatsEngine, tmp_path: Path, how: signal.Signals
) -> None:
    async with running(engine, tmp_path) as supervisor:
        assert await engine.probe()
        first = status(supervisor).pid
        assert first is not None
        os.kill(first, how)
        await until(lambda: status(supervisor).restarts == 1 and supervisor.ready)
        assert await engine.probe()
        assert ("SIGKILL" if how is signal.SIGKILL else "2 s") in status(supervisor).reason


@asynccontextmanager
async def a_stream(engine: NatsEngine) -> AsyncIterator[JetStreamContext]:
    access = engine.access
    client = await nats.connect(access.url, user=access.user, password=access.password)
    stream = client.jetstream(timeout=20)
    try:
        await stream.add_stream(name="S", subjects=["s.>"])
        yield stream
    finally:
        await client.close()


async def fail_to_write(stream: JetStreamContext) -> None:
    with suppress(nats.errors.TimeoutError):
        while True:
            await stream.publish("s.1", b"x" * 5000, timeout=1)


@pytest.mark.asyncio
async def test_server_that_refuses_writes_after_a_failed_one_is_restarted(
    engine: NatsEngine, tmp_path: Path
) -> None:
    async with running(engine, tmp_path) as supervisor, a_stream(engine) as stream:
        assert (await stream.publish("s.1", b"first")).seq == 1
        pid = status(supervisor).pid
        assert pid is not None
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (1000, resource.RLIM_INFINITY))
        await fail_to_write(stream)
        await until(lambda: status(supervisor).restarts == 1 and supervisor.ready)
        assert "messages" in status(supervisor).reason
        async with a_stream(engine) as again:
            assert (await again.publish("s.1", b"after")).seq > 1
            assert (await again.get_msg("S", 1)).data == b"first"


@pytest.mark.asyncio
async def test_server_with_a_full_disk_is_restarted_when_space_is_free(
    tmp_path: Path,
) -> None:
    (tmp_path / "run").mkdir()
    with small_disk(tmp_path / "disk", 64) as disk:
        engine = NatsEngine(disk / "nats", tmp_path / "run")
        async with running(engine, tmp_path) as supervisor, a_stream(engine) as stream:
            pid = status(supervisor).pid
            with filled(disk):
                await fail_to_write(stream)
                await until(lambda: not supervisor.ready)
                await until(lambda: "free space" in status(supervisor).says)
                assert status(supervisor).pid == pid
            await until(lambda: status(supervisor).restarts == 1 and supervisor.ready)
            async with a_stream(engine) as again:
                await again.publish("s.1", b"after")


@pytest.mark.asyncio
async def test_store_works_in_a_path_with_special_characters(tmp_path: Path) -> None:
    strange = tmp_path / 'Überwachung "\u2603" \\u00fc, $HOME'
    (strange / "run").mkdir(parents=True)
    async with running(NatsEngine(strange / "nats", strange / "run"), strange):
        assert (strange / "nats" / "store" / "jetstream").is_dir()


@pytest.mark.asyncio
async def test_secrets_are_in_private_files_and_not_in_arguments(
    engine: NatsEngine, tmp_path: Path
) -> None:
    command = await engine.prepare()
    for file in (tmp_path / "run" / "nats.json", tmp_path / "nats" / "nats.conf"):
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert engine.access.password in file.read_text()
    assert not any(engine.access.password in part for part in command.argv)
    assert not any(engine.access.password in part for part in command.env.values())
    assert engine.access.password not in repr(engine.access)


@pytest.mark.asyncio
async def test_server_syncs_each_message_and_listens_only_on_loopback(
    engine: NatsEngine, tmp_path: Path
) -> None:
    await engine.prepare()
    text = (tmp_path / "nats" / "nats.conf").read_text()
    assert "sync_interval: always" in text
    assert f'listen: "127.0.0.1:{engine.access.port}"' in text
    config = str(tmp_path / "nats" / "nats.conf")
    subprocess.run([str(find_server()), "-c", config, "-t"], check=True, capture_output=True)


def test_port_and_login_are_reused_if_the_port_is_free(engine: NatsEngine, tmp_path: Path) -> None:
    again = NatsEngine(tmp_path / "nats", tmp_path / "run")
    assert again.access == engine.access
    with socket.socket() as other:
        other.bind(("127.0.0.1", engine.access.port))
        other.listen()
        moved = NatsEngine(tmp_path / "nats", tmp_path / "run")
    assert moved.access.port != engine.access.port
    assert moved.access.password == engine.access.password


def test_damaged_access_file_is_replaced(engine: NatsEngine, tmp_path: Path) -> None:
    (tmp_path / "run" / "nats.json").write_text("{")
    again = NatsEngine(tmp_path / "nats", tmp_path / "run")
    assert again.access.password != engine.access.password


@pytest.mark.asyncio
async def test_probe_refuses_another_program_on_the_port(engine: NatsEngine) -> None:
    async def answer(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"SSH-2.0-OpenSSH\r\n")

    async with listening(answer, port=engine.access.port):
        with pytest.raises(KilocamError, match="NATS"):
            await engine.probe()
