"""The compiled sender sends the same bytes in the same turns as the player in Python."""

import contextlib
import random
import socket
from array import array
from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.property.cameras.simulate.test_player import HEADER, WallClock, contents, make_record

from kilocam.cameras.simulate.client_socket import ClientSocket
from kilocam.cameras.simulate.compiled_player import CompiledPlayer, PlainSender, load_sender
from kilocam.cameras.simulate.connection_history import ConnectionHistory
from kilocam.cameras.simulate.packet_loop import PacketLoop
from kilocam.cameras.simulate.player import CameraBehaviour, Player
from kilocam.cameras.simulate.timer_wheel import TimerMember

pytestmark = pytest.mark.skipif(
    load_sender().module is None, reason=f"the sender is {load_sender().name}"
)
EVENTS = ["read"] * 12 + ["nothing"] * 6 + ["answer", "sample", "stall", "lose", "jump"]


class FakeLoop:
    """An event loop and a timer wheel that run when the test says so."""

    def __init__(self) -> None:
        self.members: list[tuple[TimerMember, float]] = []
        self.writer: Callable[[], None] | None = None

    def add_writer(self, fd: int, writer: Callable[[], None]) -> None:
        self.writer = writer

    def remove_writer(self, fd: int) -> None:
        self.writer = None

    def add(self, member: TimerMember, due: float) -> None:
        assert all(other is not member for other, _ in self.members)
        self.members.append((member, due))

    def tick(self, now: float) -> None:
        if self.writer:
            self.writer()
        for member, due in list(self.members):
            if due <= now:
                self.members.remove((member, due))
                if (again := member.turn(now)) is not None:
                    self.add(member, again)


class CountedSocket(ClientSocket):
    arrived = 0

    def acknowledged(self) -> int:
        return self.arrived


def play(
    content: PacketLoop, record: ConnectionHistory, seed: int, *, compiled: bool
) -> tuple[list[bytes], ConnectionHistory]:
    """Play a random story; returns the result of each read, and the history."""
    rng, behaviour, reads = random.Random(seed), CameraBehaviour(), []
    loop: Any = FakeLoop()
    near, far = socket.socketpair()
    with near, far:
        near.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, rng.choice([1, 100_000]))
        near.setblocking(False)
        far.setblocking(False)
        wire = CountedSocket(near, loop, backlog=5000)
        options: dict[str, Any] = {
            "behaviour": behaviour,
            "epoch": 0.0,
            "clock": WallClock(),
            "quirks": frozenset(),
            "rng": random.Random(1),
            "sample_s": rng.choice([1.0, 60.0]),
            "gather_s": rng.choice([0.0, 0.0, 0.15]),
        }
        sender = PlainSender.create(loop) if compiled else None
        player = (
            CompiledPlayer(record, content, wire, sender, **options)
            if sender
            else Player(record, content, wire, **options)
        )
        now = player.due
        loop.add(player, now)
        for _ in range(150):
            match rng.choice(EVENTS):
                case "read":
                    with contextlib.suppress(BlockingIOError):
                        reads.append(far.recv(1 << 20))
                        wire.arrived += len(reads[-1])
                    behaviour.stalled, behaviour.lose = False, 0.0
                case "answer":
                    player.interrupt()
                    wire.send_answer(b"RTSP/1.0 200 OK\r\n\r\n")
                case "sample":
                    player.sample(exact=True)
                    reads.append(repr((record.written, record.acknowledged)).encode())
                case "stall":
                    behaviour.stalled = True
                    player.interrupt()
                case "lose":
                    behaviour.lose = 0.3
                    player.interrupt()
                case "jump":
                    behaviour.jump_us -= 7_000_000
                    player.interrupt()
            now += rng.choice([0.03, 0.07, 0.6])
            loop.tick(now)
        if rng.random() < 0.5:
            far.close()
            loop.tick(now + 1)
        player.stop()
        player.sample(exact=True)
    return reads, record


def lengthen(content: PacketLoop, repeats: int, size: int) -> PacketLoop:
    """Repeat each block, and make one packet of it so large that the kernel may take a part."""
    blocks = [
        replace(
            block,
            due_us=block.due_us + 1000 * number,
            packets=[*block.packets, (0, -number, HEADER + bytes(size * (number % 2)))],
        )
        for block in content._raw()
        for number in range(repeats)
    ]
    return PacketLoop(
        name=content.name,
        clock_rate=content.clock_rate,
        loop_ticks=content.loop_ticks + 90_000,
        tracks=content.tracks,
        blocks=blocks,
    )


@settings(max_examples=40, deadline=None)
@given(
    content=contents() | st.builds(lengthen, contents(), st.integers(1, 4), st.integers(0, 6000)),
    seed=st.integers(0, 1 << 32),
    data=st.data(),
)
def test_both_players_send_and_record_the_same(
    content: PacketLoop, seed: int, data: st.DataObject
) -> None:
    record = make_record(content, data)
    expected = play(content, deepcopy(record), seed, compiled=False)
    assert play(content, record, seed, compiled=True) == expected


@pytest.mark.parametrize(
    ("until", "packet"), [(2, (0, 0, 0)), (1, (1, 0, 0)), (1, (-1, 0, 0)), (1, (0, 1, 0))]
)
def test_tables_out_of_range_are_refused(until: int, packet: tuple[int, int, int]) -> None:
    runs = load_sender().module.PlainRuns()
    tables = (bytearray(16),), array("q", [0, 0, 0, 1]).tobytes(), array("q", packet).tobytes()

    def send(fd: int) -> None:
        runs.begin(fd, tables, 0, until, 0.0, 1.0, [(0, 0, 0)])
        runs.send_due(1.0, 0.1)

    with socket.socket() as unconnected, pytest.raises(ValueError, match="range"):
        send(unconnected.fileno())
