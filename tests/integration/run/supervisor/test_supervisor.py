"""The supervisor with real processes: crashes, freezes, order of start, and its own death."""

import asyncio
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from kilocam.cli.doctor_health import examine_health
from kilocam.core import ConfigError, KilocamError
from kilocam.core.data_dir import DataDir
from kilocam.core.files import write_atomic
from kilocam.core.machine.process_progress import descendants
from kilocam.run.supervisor.child_spec import (
    ChildScaling,
    ChildSpec,
    ChildState,
    ChildStatus,
    ChildTimeouts,
    Command,
    EngineChild,
    RoleChild,
    restart_wait_s,
)
from kilocam.run.supervisor.status import DataLock, read_failures
from kilocam.run.supervisor.supervisor import Supervisor

HERE = Path(__file__).parent
PATIENT = ChildTimeouts(start_s=60.0, silence_s=30.0, stop_s=30.0)


@pytest.fixture
def run_dir(tmp_path: Path) -> Path:
    (tmp_path / "run").mkdir()
    return tmp_path / "run"


@pytest.fixture
def journal(tmp_path: Path) -> Path:
    (tmp_path / "journal").touch()
    return tmp_path / "journal"


def role(name: str, entry: str, journal: Path, limits: ChildTimeouts = PATIENT) -> RoleChild:
    return RoleChild(
        name=name,
        role="test",
        entry=f"supervised_roles:{entry}",
        config={"journal": str(journal), "secret": "hunter2hunter2"},
        env={"PYTHONPATH": str(HERE)},
        limits=limits,
    )


def engine(
    name: str, run_dir: Path, *argv: str, healthy: Callable[[], bool], limits: ChildTimeouts
) -> EngineChild:
    async def prepare() -> Command:
        return Command(argv=argv, output=run_dir / f"{name}.log")

    async def probe() -> bool:
        if not healthy():
            await asyncio.Event().wait()
        return True

    return EngineChild(
        name=name, role=name, prepare=prepare, probe=probe, probe_s=0.2, limits=limits
    )


@asynccontextmanager
async def running(
    run_dir: Path, *stages: list[ChildSpec], restart_wait=restart_wait_s
) -> AsyncIterator[Supervisor]:
    supervisor = Supervisor(stages, run_dir, restart_wait=restart_wait)
    task = asyncio.create_task(supervisor.run())
    try:
        async with asyncio.timeout(60):
            yield supervisor
    finally:
        supervisor.stop()
        await task


async def until(condition: Callable[[], bool]) -> None:
    """Wait for a condition; the timeout of the test limits the time."""
    while not condition():
        await asyncio.sleep(0.02)


def role_processes() -> list[int]:
    """Processes of this supervisor; other tests may run servers at the same time."""
    found = []
    for pid in descendants(os.getpid()):
        with suppress(OSError):
            if b"kilocam.run.supervisor.role_process" in Path(f"/proc/{pid}/cmdline").read_bytes():
                found.append(pid)
    return found


def child(supervisor: Supervisor, name: str) -> ChildStatus:
    return next(status for status in supervisor.status() if status.name == name)


def events(journal: Path, what: str) -> list[str]:
    rows = [line.split() for line in journal.read_text().splitlines()]
    return [row[1] for row in rows if row[0] == what]


def gone(pid: int) -> bool:
    try:
        state = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except OSError:
        return True
    return state in "ZX"


@pytest.mark.asyncio
async def test_killed_child_is_restarted_and_the_cause_is_stored(
    run_dir: Path, journal: Path
) -> None:
    async with running(run_dir, [role("a", "steady", journal)]) as supervisor:
        assert await supervisor.wait_ready()
        first = child(supervisor, "a").pid
        assert first is not None
        os.kill(first, signal.SIGKILL)
        await until(lambda: child(supervisor, "a").restarts == 1 and supervisor.ready)
        status = child(supervisor, "a")
        assert status.pid is not None
        assert status.pid != first
        assert status.reason == "killed by SIGKILL"
        assert status.says == "working"
        assert status.figures == {"items": 3.0}
        # Of a session of its own it would not yield to the others, however nice it is.
        assert os.getsid(status.pid) == os.getsid(0)
        assert os.getpgid(status.pid) == status.pid
    assert events(journal, "stop") == ["a"]


@pytest.mark.asyncio
async def test_child_that_was_ready_restarts_quickly_after_each_kill(
    run_dir: Path, journal: Path
) -> None:
    # Waits that double each time would take longer than `running` gives.
    restart_wait = partial(restart_wait_s, first_s=0.02, longest_s=3600)
    async with running(
        run_dir, [role("a", "steady", journal)], restart_wait=restart_wait
    ) as supervisor:
        for kills in range(14):
            await until(lambda: child(supervisor, "a").restarts == kills)  # noqa: B023
            assert await supervisor.wait_ready()
            pid = child(supervisor, "a").pid
            assert pid is not None
            crashes = [each.kind for each in child(supervisor, "a").failures]
            assert crashes == ["process_restarting"] * (kills >= 5)
            os.kill(pid, signal.SIGKILL)


@pytest.mark.asyncio
async def test_frozen_child_is_killed_and_restarted(run_dir: Path, journal: Path) -> None:
    limits = ChildTimeouts(silence_s=2.5)
    async with running(run_dir, [role("a", "steady", journal, limits)]) as supervisor:
        assert await supervisor.wait_ready()
        first = child(supervisor, "a").pid
        assert first is not None
        os.kill(first, signal.SIGSTOP)
        await until(lambda: child(supervisor, "a").restarts == 1 and supervisor.ready)
        assert gone(first)
        assert "2.5 s" in child(supervisor, "a").reason


@pytest.mark.asyncio
async def test_standby_is_discarded_when_the_child_recovers(run_dir: Path, journal: Path) -> None:
    limits = ChildTimeouts(silence_s=12)
    async with running(run_dir, [role("a", "steady", journal, limits)]) as supervisor:
        assert await supervisor.wait_ready()
        first = child(supervisor, "a").pid
        assert first is not None
        os.kill(first, signal.SIGSTOP)
        await until(lambda: len(role_processes()) == 2)
        os.kill(first, signal.SIGCONT)
        await until(lambda: role_processes() == [first])
        assert child(supervisor, "a").restarts == 0


@pytest.mark.asyncio
async def test_a_child_whose_loop_is_blocked_counts_as_frozen(run_dir: Path, journal: Path) -> None:
    limits = ChildTimeouts(silence_s=2.5, stop_s=0.5)
    async with running(run_dir, [role("a", "blocks_its_loop", journal, limits)]) as supervisor:
        await until(lambda: child(supervisor, "a").restarts == 1)
        assert "2.5 s" in child(supervisor, "a").reason


@pytest.mark.asyncio
async def test_child_that_computes_is_not_killed_for_a_slow_start(
    run_dir: Path, journal: Path
) -> None:
    slow = role("slow", "starts_slowly", journal, ChildTimeouts(start_s=0.2, silence_s=0.4))
    async with running(run_dir, [slow]) as supervisor:
        await until(lambda: supervisor.ready or child(supervisor, "slow").reason != "")
        assert child(supervisor, "slow").reason == ""


@pytest.mark.asyncio
async def test_server_is_given_up_only_when_its_start_makes_no_progress(run_dir: Path) -> None:
    limits = ChildTimeouts(start_s=0.4)
    idle = engine("db", run_dir, "/bin/sleep", "600", healthy=lambda: False, limits=limits)
    busy = "import time\nwhile time.process_time() < 1.2: pass"

    async def prepare() -> Command:
        await asyncio.to_thread(subprocess.run, [sys.executable, "-c", busy], check=True)
        return await idle.prepare()

    async with running(run_dir, [replace(idle, prepare=prepare)]) as supervisor:
        await until(lambda: child(supervisor, "db").reason != "")
        assert "did not start" in child(supervisor, "db").reason


@pytest.mark.asyncio
async def test_child_that_fails_at_once_is_restarted_with_growing_waits(
    run_dir: Path, journal: Path
) -> None:
    restart_wait = partial(restart_wait_s, first_s=0.05, longest_s=0.2)
    children: list[ChildSpec] = [
        role("a", "gives_up", journal),
        role("b", "wrongly_set", journal),
        role("c", "has_a_bug", journal),
    ]
    async with running(run_dir, children, restart_wait=restart_wait) as supervisor:
        await until(lambda: all(status.restarts >= 3 for status in supervisor.status()))
        for name, status, words in (
            ("a", 1, "disk /mnt/a is not mounted; mount it"),
            ("b", 2, "setting x is wrong"),
            ("c", 1, "ZeroDivisionError: division by zero"),
        ):
            assert f"status {status}" in child(supervisor, name).reason
            assert words in child(supervisor, name).reason
        assert not supervisor.ready


@pytest.mark.asyncio
async def test_child_that_ignores_stop_is_killed_after_the_timeout(
    run_dir: Path, journal: Path
) -> None:
    limits = ChildTimeouts(stop_s=0.5)
    async with running(run_dir, [role("a", "stubborn", journal, limits)]) as supervisor:
        assert await supervisor.wait_ready()
        pid = child(supervisor, "a").pid
        assert pid is not None
    assert gone(pid)
    assert child(supervisor, "a").state is ChildState.STOPPED
    assert "0.5 s" in child(supervisor, "a").reason


@pytest.mark.asyncio
async def test_a_second_request_to_stop_kills_at_once(run_dir: Path, journal: Path) -> None:
    limits = ChildTimeouts(stop_s=3600.0)
    async with running(run_dir, [role("a", "stubborn", journal, limits)]) as supervisor:
        assert await supervisor.wait_ready()
        supervisor.stop()
        await until(lambda: child(supervisor, "a").state is ChildState.STOPPING)
    assert "second" in child(supervisor, "a").reason


@pytest.mark.asyncio
async def test_stages_start_in_order_when_the_one_before_is_ready_and_stop_in_reverse(
    run_dir: Path, journal: Path
) -> None:
    waits = ChildTimeouts(boot_wait_s=30.0)
    stages: list[list[ChildSpec]] = [
        [role("a", "steady", journal, waits)],
        [role("b", "steady", journal, waits)],
        [role("c", "steady", journal, waits)],
    ]
    async with running(run_dir, *stages) as supervisor:
        assert await supervisor.wait_ready()
    assert events(journal, "start") == ["a", "b", "c"]
    assert events(journal, "stop") == ["c", "b", "a"]


@pytest.mark.asyncio
async def test_dead_server_delays_later_stages_only_for_its_timeout(
    run_dir: Path, journal: Path
) -> None:
    broken = engine(
        "nats",
        run_dir,
        "/nonexistent",
        healthy=lambda: False,
        limits=ChildTimeouts(boot_wait_s=0.5),
    )
    stages: list[list[ChildSpec]] = [
        [role("recorder", "steady", journal, replace(PATIENT, boot_wait_s=60.0))],
        [broken],
        [role("api", "steady", journal)],
    ]
    async with running(run_dir, *stages) as supervisor:
        await until(lambda: child(supervisor, "api").ready)
        assert child(supervisor, "recorder").ready
        assert not supervisor.ready
        await until(lambda: "No such file or directory" in child(supervisor, "nats").reason)
    assert set(events(journal, "start")) == {"recorder", "api"}


@pytest.mark.asyncio
async def test_a_recorder_is_started_while_the_engine_is_still_being_prepared(
    run_dir: Path, journal: Path
) -> None:
    async def never_prepared() -> Command:
        await asyncio.Event().wait()
        raise AssertionError

    async def probe() -> bool:
        return True

    stuck = EngineChild(name="postgres", role="postgres", prepare=never_prepared, probe=probe)
    async with running(run_dir, [role("recorder", "steady", journal)], [stuck]) as supervisor:
        await until(lambda: child(supervisor, "recorder").ready)
        assert child(supervisor, "postgres").state is ChildState.STARTING


@pytest.mark.asyncio
async def test_failed_preparation_counts_as_a_failed_start(run_dir: Path) -> None:
    async def fails() -> Command:
        raise KilocamError("data directory cannot be entered by user nobody")

    async def probe() -> bool:
        return True

    spec = EngineChild(name="postgres", role="postgres", prepare=fails, probe=probe)
    async with running(run_dir, [spec]) as supervisor:
        await until(lambda: child(supervisor, "postgres").restarts >= 1)
        reason = child(supervisor, "postgres").reason
        assert "data directory cannot be entered by user nobody" in reason


@pytest.mark.asyncio
async def test_server_that_does_not_answer_is_restarted(run_dir: Path) -> None:
    well = True
    limits = ChildTimeouts(silence_s=1.0)
    spec = engine("sleep", run_dir, "/bin/sleep", "600", healthy=lambda: well, limits=limits)
    async with running(run_dir, [spec]) as supervisor:
        assert await supervisor.wait_ready()
        first = child(supervisor, "sleep").pid
        well = False
        await until(lambda: child(supervisor, "sleep").restarts >= 1)
        well = True
        await until(lambda: supervisor.ready)
        assert child(supervisor, "sleep").pid != first
        assert "1 s" in child(supervisor, "sleep").reason


@pytest.mark.asyncio
async def test_cause_includes_the_last_log_line_of_a_server(run_dir: Path) -> None:
    limits = ChildTimeouts(boot_wait_s=0.0)
    argv = ("/bin/sh", "-c", "echo address already in use >&2; exit 3")
    spec = engine("nats", run_dir, *argv, healthy=lambda: False, limits=limits)
    async with running(run_dir, [spec]) as supervisor:
        await until(lambda: child(supervisor, "nats").restarts >= 1)
        for fact in ("status 3", "address already in use", str(run_dir / "nats.log")):
            assert fact in child(supervisor, "nats").reason


@pytest.mark.asyncio
async def test_descendants_in_other_sessions_are_killed_with_the_child(
    run_dir: Path, journal: Path
) -> None:
    limits = ChildTimeouts(silence_s=2.5, stop_s=0.5)
    async with running(run_dir, [role("a", "parent_of_one", journal, limits)]) as supervisor:
        assert await supervisor.wait_ready()
        word = journal.read_text().split()[0]
        worker = int(word.removeprefix("worker-"))
        assert not gone(worker)
        pid = child(supervisor, "a").pid
        assert pid is not None
        os.kill(pid, signal.SIGSTOP)
        await until(lambda: child(supervisor, "a").restarts == 1)
        assert gone(worker)


@pytest.mark.asyncio
async def test_secrets_reach_a_child_neither_by_arguments_nor_by_environment(
    run_dir: Path, journal: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KILOCAM_LLM__API_KEY", "sk-hunter3")
    async with running(run_dir, [role("a", "tells_its_environment", journal)]) as supervisor:
        assert await supervisor.wait_ready()
        lines = journal.read_text().splitlines()
    assert [line for line in lines if "hunter" in line] == ["config=hunter2hunter2"]
    assert any(line.startswith("argv=") for line in lines)


@pytest.mark.asyncio
async def test_status_json_shows_every_child(run_dir: Path, journal: Path) -> None:
    children: list[ChildSpec] = [
        role("a", "steady", journal),
        role("b", "never_ready", journal),
    ]
    file = run_dir / "status.json"
    async with running(run_dir, children) as supervisor:
        await until(lambda: child(supervisor, "a").ready and bool(child(supervisor, "b").says))
        await until(
            lambda: file.exists() and "waiting for the database" in file.read_text(),
        )
        await until(lambda: json.loads(file.read_text())["children"][0]["ready"])
        content = json.loads(file.read_text())
        assert content["version"] == 1
        assert content["pid"] == os.getpid()
        assert content["state"] == "running"
        assert [c["name"] for c in content["children"]] == ["a", "b"]
        assert not content["children"][1]["ready"]
    content = json.loads(file.read_text())
    assert content["state"] == "stopped"
    assert {c["state"] for c in content["children"]} == {"stopped"}


@pytest.mark.asyncio
async def test_supervisor_stops_cleanly_when_status_cannot_be_written(
    run_dir: Path, journal: Path
) -> None:
    (run_dir / "status.json").mkdir()  # fails each write, as a full disk does
    async with running(run_dir, [role("a", "steady", journal)]) as supervisor:
        assert await supervisor.wait_ready()
    assert child(supervisor, "a").state == "stopped"


@pytest.mark.asyncio
async def test_second_supervisor_of_a_data_directory_is_refused(
    run_dir: Path, journal: Path
) -> None:
    async with running(run_dir, [role("a", "steady", journal)]) as supervisor:
        assert await supervisor.wait_ready()
        with pytest.raises(ConfigError) as caught:
            await Supervisor([], run_dir).run()
    for fact in (str(run_dir.parent), "in use", str(os.getpid()), "--data"):
        assert fact in str(caught.value)


@pytest.mark.asyncio
async def test_caller_can_hold_the_lock(run_dir: Path, journal: Path) -> None:
    with DataLock(run_dir) as lock:
        supervisor = Supervisor([[role("a", "steady", journal)]], run_dir, lock=lock)
        running = asyncio.create_task(supervisor.run())
        assert await supervisor.wait_ready()
        supervisor.stop()
        await running
        with pytest.raises(ConfigError, match="in use"), DataLock(run_dir):
            pass
    with DataLock(run_dir):
        pass


def test_unwritable_data_directory_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigError) as caught, DataLock(tmp_path / "missing" / "run"):
        pass
    for fact in (str(tmp_path / "missing"), "No such file or directory", "--data"):
        assert fact in str(caught.value)
    assert "\n" not in str(caught.value)


# The supervisor as a program of its own


@pytest.fixture
def program(run_dir: Path, journal: Path) -> Iterator[Callable[..., subprocess.Popen[str]]]:
    started: list[subprocess.Popen[str]] = []

    def start(*roles: str) -> subprocess.Popen[str]:
        argv = [sys.executable, str(HERE / "supervisor_program.py"), str(run_dir), str(journal)]
        process = subprocess.Popen([*argv, *roles], stdout=subprocess.PIPE, text=True)
        started.append(process)
        assert process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        return process

    yield start
    for process in started:
        process.kill()
        process.wait()
        assert process.stdout is not None
        process.stdout.close()


def children_of(run_dir: Path) -> list[int]:
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        content = json.loads((run_dir / "status.json").read_text())
        pids = [child["pid"] for child in content["children"] if child["pid"]]
        if all(child["ready"] for child in content["children"]):
            return pids
        time.sleep(0.05)
    raise AssertionError("the children were not ready in time")


def wait_gone(pids: list[int]) -> None:
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline and not all(gone(pid) for pid in pids):
        time.sleep(0.02)
    assert [pid for pid in pids if not gone(pid)] == []


def test_no_child_outlives_a_supervisor_that_was_killed(
    program: Callable[..., subprocess.Popen[str]], run_dir: Path
) -> None:
    process = program("steady", "stubborn")
    pids = children_of(run_dir)
    assert len(pids) == 3
    os.kill(pids[1], signal.SIGSTOP)
    process.kill()
    wait_gone(pids)


def test_sigterm_stops_cleanly_and_a_second_signal_kills(
    program: Callable[..., subprocess.Popen[str]], run_dir: Path, journal: Path
) -> None:
    process = program("steady")
    pids = children_of(run_dir)
    process.terminate()
    assert process.wait(30) == 0
    wait_gone(pids)
    assert events(journal, "stop") == ["steady-0"]

    process = program("stubborn")
    pids = children_of(run_dir)
    process.send_signal(signal.SIGINT)
    deadline = time.monotonic() + 30
    while json.loads((run_dir / "status.json").read_text())["state"] != "stopping":
        assert time.monotonic() < deadline
        time.sleep(0.05)
    process.send_signal(signal.SIGINT)
    assert process.wait(30) == 0
    wait_gone(pids)


@pytest.mark.asyncio
async def test_child_on_demand_starts_and_is_listed_only_when_needed(
    run_dir: Path, journal: Path
) -> None:
    demand: list[str] = []
    late = replace(role("late", "steady", journal), is_needed=lambda: bool(demand))
    never = replace(role("never", "steady", journal), is_needed=lambda: False)
    async with running(run_dir, [late, never], [role("api", "steady", journal)]) as supervisor:
        assert await supervisor.wait_ready()
        assert [each.name for each in supervisor.status()] == ["api"]
        demand.append("a camera")
        await until(lambda: len(supervisor.status()) == 2)
        assert supervisor.ready
    assert events(journal, "stop") == ["api", "late"]


@pytest.mark.asyncio
async def test_further_process_runs_only_while_load_or_clients_need_it(
    run_dir: Path, journal: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kilocam.run.supervisor.supervisor._DEMAND_EVERY_S", 0.02)
    load, clients = journal.with_name("load"), journal.with_name("clients")
    write_atomic(load, "0.5")
    scaling = ChildScaling(start_after_s=0.1, end_after_s=0.1)
    further = replace(role("b", "loaded", journal), scaling=scaling)
    async with running(run_dir, [role("a", "loaded", journal), further]) as supervisor:

        async def stays(load_now: float, names: list[str]) -> None:
            write_atomic(load, str(load_now))
            await until(lambda: child(supervisor, "a").load == load_now)
            await asyncio.sleep(0.4)
            assert [each.name for each in supervisor.status()] == names

        await stays(0.5, ["a"])
        clients.touch()
        write_atomic(load, "0.9")
        await until(lambda: len(supervisor.status()) == 2)
        assert supervisor.ready
        await stays(0.15, ["a", "b"])
        clients.unlink()
        await until(lambda: events(journal, "stop") == ["b"])
        await stays(0.5, ["a"])
        write_atomic(load, "0.9")
        await until(lambda: len(supervisor.status()) == 2)
        assert child(supervisor, "b").restarts == 0
    assert events(journal, "start") == ["a", "b", "b"]
    assert sorted(events(journal, "stop")) == ["a", "b", "b"]


@pytest.mark.asyncio
async def test_failure_has_no_secrets_and_ends_with_its_process(
    run_dir: Path, journal: Path
) -> None:
    async with running(run_dir, [role("a", "failing", journal)]) as supervisor:
        await until(lambda: bool(read_failures(run_dir)))
        line, _without_api = examine_health(DataDir(run_dir.parent))
        assert (line.name, line.ok) == ("link down", False)
        assert "central refuses" in line.text
        assert "hunter2" not in (run_dir / "status.json").read_text()
        os.kill(child(supervisor, "a").pid or pytest.fail("no process"), signal.SIGKILL)
        await until(lambda: not read_failures(run_dir))


@pytest.mark.asyncio
async def test_later_stage_is_loaded_early_and_ends_with_a_stop_before_its_turn(
    run_dir: Path, journal: Path
) -> None:
    first = role("a", "never_ready", journal, replace(PATIENT, boot_wait_s=3600))
    async with running(run_dir, [first], [role("b", "steady", journal)]) as supervisor:
        await until(lambda: len(role_processes()) == 2 and bool(events(journal, "start")))
        assert child(supervisor, "b").state is ChildState.WAITING
    await until(lambda: not role_processes())
    assert events(journal, "start") == ["a"]
