"""A machine that is given up: what only it has is counted, copied, or named."""

from contextlib import closing
from unittest.mock import AsyncMock

import pytest
from click.testing import CliRunner
from testlib.recorder_harness import wait_until
from tests.fakes.machines import KEYS, join, settle, view_of
from tests.fakes.stored_site import CopyingMachine

from kilocam.cli.api_client import ApiClient, ServerError
from kilocam.cli.commands import machine as commands
from kilocam.fleet.machines import MachineConflict, MachineState, UncopiedFootage, describe_machines
from kilocam.fleet.machines.orders import give_order
from kilocam.fleet.machines.records import MachineOrder
from kilocam.recording.log import list_names, log_files
from kilocam.recording.machines.uncopied_files import UncopiedFiles

SOME = UncopiedFootage(size=31_000_000, first_us=1, last_us=2, is_being_copied=True)
SERVER = ["--server", "http://127.0.0.1:1", "--token", "t"]


def test_open_file_waits_until_it_is_sealed_and_copied(machine: CopyingMachine) -> None:
    def uncopied(*, has_store: bool = True) -> int:
        files = UncopiedFiles([machine.path], machine.clock, has_store=has_store)
        return files.find(is_recording=False).size

    service = machine.service
    with closing(machine.open_log()) as writer:
        machine.append(writer, 6)
        machine.copy_and_mark()
        size = log_files([machine.path])[0].stat().st_size
        assert (service.waiting_bytes, service.waiting_files, uncopied()) == (size, 1, size)
        machine.run(service.copy_tails)
        assert service.waiting_bytes == 0

        writer.seal_soon()
        wait_until(lambda: list_names(machine.path)[0].sealed, 60, "the seal")
        machine.copy()
        assert uncopied() > 0, "readers may not know the copy yet"
        machine.copy_and_mark()
        assert (service.waiting_bytes, service.waiting_files, uncopied()) == (0, 0, 0)
        assert uncopied(has_store=False) > 0


def state_of(uncopied: UncopiedFootage | None, **values) -> MachineState:
    view = view_of("ab")
    view.orders["b"] = MachineOrder(order="drain")
    settle(view)
    join(view, "b", uncopied=uncopied, **values)
    return describe_machines(view, KEYS).machines[1]


def test_machine_is_drained_when_its_copies_are_done() -> None:
    assert state_of(SOME).state == "draining"
    for left in (UncopiedFootage(is_being_copied=True), UncopiedFootage(size=5), None):
        assert state_of(left).state == "drained"


@pytest.mark.asyncio
@pytest.mark.parametrize(("uncopied", "word"), [(SOME, "31"), (None, "not reported")])
async def test_removal_that_may_lose_footage_needs_force(uncopied, word: str) -> None:
    registry, stopped = AsyncMock(), state_of(uncopied, has_stopped=True)
    with pytest.raises(MachineConflict, match=word):
        await give_order(registry, stopped, "remove")
    assert not registry.mock_calls
    await give_order(registry, stopped, "remove", force=True)
    await give_order(registry, state_of(UncopiedFootage(), has_stopped=True), "remove")
    await give_order(registry, state_of(None, has_stopped=True, recorders=0), "remove")
    assert registry.put.await_count == 3


def fake_api(monkeypatch: pytest.MonkeyPatch, state: str) -> list[object]:
    """Returns the values of `force` in the removals."""
    item, forced = {"name": "b", "state": state, "cameras": 0, "uncopied": "b has 31 MB"}, []

    def call(_self, method: str, _path: str, query=None) -> dict:
        if method == "DELETE":
            forced.append(query["force"])
        return {"items": [item], "next_cursor": None}

    monkeypatch.setattr(ApiClient, "call", call)
    return forced


@pytest.mark.parametrize(
    ("has_terminal", "answer", "expected"),
    [(True, "y\n", ["true"]), (True, "\n", []), (False, "y\n", [None])],
)
def test_remove_asks_at_a_terminal(monkeypatch, has_terminal: bool, answer: str, expected) -> None:
    forced = fake_api(monkeypatch, "away")
    monkeypatch.setattr(commands, "_has_terminal", lambda: has_terminal)
    result = CliRunner().invoke(commands.remove, ["b", *SERVER], input=answer)
    assert forced == expected
    assert ("31 MB" in result.output) == has_terminal


def test_drain_that_is_not_done_names_what_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    fake_api(monkeypatch, "draining")
    with pytest.raises(ServerError, match="31 MB"):
        CliRunner().invoke(commands.drain, ["b", "--wait", "1s", *SERVER], catch_exceptions=False)
