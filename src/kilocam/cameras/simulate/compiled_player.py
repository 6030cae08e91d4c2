"""A player that leaves its plain blocks to the compiled sender, `_plain_sender.c`.

Between two sender reports, most blocks only need their stamps. The player hands over such a *run*
of blocks and leaves the timer wheel. It takes over again at the end of the run, or earlier if it
is interrupted. So everything but the usual case is the code of `Player`.
"""

from array import array
from bisect import bisect_left
from collections.abc import Sequence
from functools import cache
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from kilocam.cameras.simulate.client_socket import ClientSocket
from kilocam.cameras.simulate.connection_history import ConnectionHistory
from kilocam.cameras.simulate.packet_loop import PacketBlock, PacketLoop
from kilocam.cameras.simulate.player import LATE_S, Player
from kilocam.cameras.simulate.timer_wheel import SLOT_S, TimerWheel
from kilocam.core.compiled import CompiledModule, load_compiled

if TYPE_CHECKING:
    from kilocam.cameras.simulate._plain_sender import PlainRuns

MAX_TRACKS = 4
"""The compiled sender has room for this many tracks of a camera."""
MANY_RUNS, MANY_RUNS_TICK_S = 500, 0.02
"""With more runs the wheel ticks less often, as each tick takes the CPU's cache from the
programs beside it. Each frame still has its own `send()`."""
_DUE_US = attrgetter("due_us")


class LoopTables(NamedTuple):
    """The blocks of a loop, as the compiled sender reads them."""

    wires: tuple[bytearray, ...]
    blocks: bytes
    """For each block: its time, and the number of its first packet; all as 64-bit integers."""
    packets: bytes
    """For each packet: its position in the block, its track and its ticks."""


@cache
def load_sender() -> CompiledModule:
    """The compiled sender, if the installation has built it."""
    return load_compiled("kilocam.cameras.simulate._plain_sender")


class PlainSender:
    """Sends the runs of all players; it is a member of the wheel while it has any."""

    def __init__(self, runs: PlainRuns, wheel: TimerWheel) -> None:
        self.runs = runs
        self.wheel = wheel
        self._players: dict[int, CompiledPlayer] = {}
        self._tables: dict[tuple[str, frozenset[int]], LoopTables] = {}
        self._is_member = False

    @classmethod
    def create(cls, wheel: TimerWheel) -> PlainSender | None:
        """A sender; `None` without the compiled module."""
        module = load_sender().module
        return None if module is None else cls(module.PlainRuns(), wheel)

    def tables(self, content: PacketLoop, tracks: frozenset[int]) -> LoopTables:
        """The tables of a loop with these tracks, shared by its players."""
        key = content.digest, tracks
        if key not in self._tables:
            self._tables[key] = _make_tables(content.blocks_of_tracks(tracks))
        return self._tables[key]

    def add(self, fd: int, player: CompiledPlayer) -> None:
        """A player has begun a run."""
        self._players[fd] = player
        if not self._is_member:
            self._is_member = True
            self.wheel.add(self, player.due)

    def remove(self, fd: int) -> None:
        """End the run of a player."""
        self.runs.end(fd)
        del self._players[fd]

    def turn(self, now: float) -> float | None:
        """Send all due blocks, and return finished runs to their players."""
        late, ended = self.runs.send_due(now, LATE_S)
        for fd, index in late:
            self._players[fd].record_late(index, now)
        for fd, unsent in ended:
            self._players[fd].continue_after_run(unsent, now)
        self._is_member = bool(self._players)
        self.wheel.tick_s = MANY_RUNS_TICK_S if len(self._players) > MANY_RUNS else SLOT_S
        return now if self._is_member else None


class CompiledPlayer(Player):
    """A player on a plain TCP socket; see `Player`."""

    __slots__ = ("_fd", "_is_in_run", "_sender", "_socket", "_tables")

    def __init__(
        self,
        record: ConnectionHistory,
        content: PacketLoop,
        wire: ClientSocket,
        sender: PlainSender,
        **options: Any,  # those of `Player`
    ) -> None:
        super().__init__(record, content, wire, **options)
        self._socket = wire
        self._fd = wire.fileno()
        self._sender = sender
        self._tables = sender.tables(content, frozenset(track.index for track in record.tracks))
        self._is_in_run = False

    def turn(self, now: float) -> float | None:
        """Send all due blocks; `None` also if the sender goes on from here."""
        again = super().turn(now)
        return None if again is None or self._begin_run() else again

    def interrupt(self) -> None:
        """End the run, so that this player sends the next block by itself."""
        if self._is_in_run:
            self._end_run()
            self._sender.wheel.add(self, self.due + self._gather_s)

    def stop(self) -> None:
        """Stop sending."""
        if self._is_in_run:
            self._end_run()
        super().stop()

    def sample(self, *, exact: bool = False) -> None:
        """Record how much data has arrived; a run goes on."""
        if self._is_in_run:
            self._read_progress()
        super().sample(exact=exact)

    def continue_after_run(self, unsent: bytes, now: float) -> None:
        """Take over from the sender; `unsent` is the end of its last block."""
        self._end_run()
        if unsent:
            self._socket.begin_backlog(unsent)
        again = self.turn(now)
        if again is not None:
            self._sender.wheel.add(self, again)

    def _begin_run(self) -> bool:
        # The loop's last block stays with the player, which begins the next loop after it.
        until = min(self._plain_until, len(self._blocks) - 1)
        sample_us = (self._sample_at - self._gather_s - self._loop_due) / self._scale
        if self._blocks[until].due_us > sample_us:
            until = bisect_left(self._blocks, sample_us, hi=until, key=_DUE_US)
        if self._index >= until or not self._is_undisturbed() or not self._socket.is_idle:
            return False
        tracks = [(state.channel, state.seq, state.origin) for state in self._tracks]
        self._sender.runs.begin(
            self._fd,
            self._tables,
            self._index,
            until,
            self._loop_due,
            self._scale,
            tracks,
            self._gather_s,
        )
        self._sender.add(self._fd, self)
        self._is_in_run = True
        return True

    def _end_run(self) -> None:
        self._read_progress()
        self._sender.remove(self._fd)
        self._is_in_run = False

    def _read_progress(self) -> None:
        self._index, sent_bytes, seqs = self._sender.runs.progress(self._fd)
        self._socket.queued += sent_bytes
        self.due = self._loop_due + self._blocks[self._index].due_us * self._scale
        for state, seq in zip(self._tracks, seqs, strict=False):
            state.seq = seq


def _make_tables(blocks: Sequence[PacketBlock]) -> LoopTables:
    block_rows, packet_rows, count = array("q"), array("q"), 0
    for block in blocks:
        block_rows.extend((block.due_us, count))
        count += len(block.heads)
        for head in block.heads:
            packet_rows.extend((head.at, head.track, head.ticks))
    wires = tuple(block.wire for block in blocks)
    return LoopTables(wires, block_rows.tobytes(), packet_rows.tobytes())
