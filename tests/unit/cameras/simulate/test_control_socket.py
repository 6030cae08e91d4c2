import asyncio
import json
import random
import time
from pathlib import Path

import pytest

from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.control_socket import ControlSocket
from kilocam.cameras.simulate.errors import SimulateError
from kilocam.cameras.simulate.faults import Faults
from kilocam.cameras.simulate.fleet import CameraSpecification
from kilocam.cameras.simulate.packet_loop import PacketLoop

pytestmark = pytest.mark.asyncio


class FakeSimulator:
    """Two cameras without a server."""

    def __init__(self, content: PacketLoop) -> None:
        self.worst_late_s = 0.0032
        self.saved: list[Path] = []
        self.cameras = [
            SimulatorCamera(
                CameraSpecification(index=index, content=content, faults=Faults(), phase_s=0),
                asyncio.get_running_loop(),
                started=time.monotonic(),
                started_us=0,
                rng=random.Random(1),
            )
            for index in range(2)
        ]

    async def save(self, path: Path) -> None:
        self.saved.append(path)

    def close(self) -> None:
        for camera in self.cameras:
            camera.close()


class FakeClient:
    def __init__(self) -> None:
        self.ended: list[str] = []

    def end(self, reason: str, *, reset: bool = False) -> None:
        self.ended.append(reason)


async def obey(steered: FakeSimulator, command: object) -> dict[str, object]:
    control = ControlSocket(steered, None, Path("ledger.jsonl"))
    return await control.execute(json.dumps(command).encode())


async def test_command_affects_its_camera_only(content: PacketLoop) -> None:
    steered = FakeSimulator(content)
    first, second = steered.cameras
    client = FakeClient()
    first.clients.add(client)
    for command in (
        {"do": "flap", "camera": 0, "seconds": 30},
        {"do": "stall", "camera": 0, "seconds": 30},
        {"do": "jump", "camera": 0, "seconds": -2.5},
        {"do": "lose", "camera": 0, "share": 0.25},
    ):
        assert await obey(steered, command) == {"ok": True}
    assert client.ended == ["flap"]
    assert (first.is_away, first.behaviour.stalled) == (True, True)
    assert (first.behaviour.jump_us, first.behaviour.lose) == (-2_500_000, 0.25)
    assert (second.is_away, second.behaviour.stalled, second.behaviour.jump_us) == (False, False, 0)
    assert await obey(steered, {"do": "resume"}) == {"ok": True}
    assert not first.behaviour.stalled
    steered.close()


async def test_command_without_camera_affects_all(content: PacketLoop) -> None:
    steered = FakeSimulator(content)
    await obey(steered, {"do": "jump"})
    await obey(steered, {"do": "jump", "camera": 1})
    assert [camera.behaviour.jump_us for camera in steered.cameras] == [10_000_000, 0]
    steered.close()


async def test_the_ledger_is_saved_on_request(content: PacketLoop) -> None:
    steered = FakeSimulator(content)
    assert await obey(steered, {"do": "save"}) == {"ok": True}
    assert steered.saved == [Path("ledger.jsonl")]
    answer = await ControlSocket(steered, None, None).execute(b'{"do": "save"}')
    assert answer.keys() == {"ok", "error"}
    assert answer["ok"] is False
    assert "ledger" in str(answer["error"])
    steered.close()


async def test_status_counts_playing_clients(content: PacketLoop) -> None:
    steered = FakeSimulator(content)
    steered.cameras[1].clients.add(FakeClient())
    status = await obey(steered, {"do": "status"})
    assert status == {"ok": True, "playing": 1, "worst_late_ms": 3.2}
    steered.close()


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ({"do": "explode", "camera": 0}, "'explode'"),
        ({"do": "lose", "camera": 0}, "'lose'"),
        ({"do": "flap", "camera": 9}, "camera 9"),
        ({"do": "flap", "camera": "x"}, "camera 'x'"),
        ({"do": "stall", "camera": 0, "seconds": "long"}, "'long'"),
        ([1, 2], "command"),
    ],
)
async def test_wrong_command_is_explained(content: PacketLoop, command: object, error: str) -> None:
    steered = FakeSimulator(content)
    answer = await obey(steered, command)
    assert answer["ok"] is False
    assert error in str(answer["error"])
    steered.close()


async def test_socket_accepts_one_command_per_line(content: PacketLoop, tmp_path: Path) -> None:
    steered, path = FakeSimulator(content), tmp_path / "control"
    async with ControlSocket(steered, path, None):
        reader, writer = await asyncio.open_unix_connection(str(path))
        writer.write(b'{"do": "jump", "camera": 0}\nno json\n')
        assert json.loads(await reader.readline()) == {"ok": True}
        assert json.loads(await reader.readline())["ok"] is False
        writer.close()
        await writer.wait_closed()
    assert not path.exists()
    assert steered.cameras[0].behaviour.jump_us == 10_000_000
    steered.close()


async def test_error_names_the_socket(content: PacketLoop, tmp_path: Path) -> None:
    steered, path = FakeSimulator(content), tmp_path / "missing" / "control"
    with pytest.raises(SimulateError, match="missing/control"):
        async with ControlSocket(steered, path, None):
            pass
    steered.close()
