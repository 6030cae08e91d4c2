"""A session gets the same pieces and gaps with the compiled stamps and without them."""

from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.pieces import GATE, START_US, session

from kilocam.cameras.ingest.compiled_loop import compiled_stamps
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.packet_scanner import ScannedPiece
from kilocam.cameras.ingest.piece_stamper import PieceStamper, StamperState
from kilocam.core import PieceFlag

pytestmark = pytest.mark.skipif(compiled_stamps() is None, reason="it is not built")

SECOND = 1_000_000


def numbers(state: object, base: type) -> list[object]:
    return [getattr(state, name) for name in vars(base) if not name.startswith("__")]


def random_piece(random: Random, ts: int, rate: int) -> ScannedPiece:
    last_ts = ts + random.randint(-rate // 10, rate // 2)
    has_key = random.random() < 0.3
    flags = PieceFlag(has_key | (random.randrange(8) * 2 if random.random() < 0.05 else 0))
    return ScannedPiece(
        random.randbytes(4),
        random.random() < 0.95,
        ts,
        last_ts,
        2 if has_key else -1,
        last_ts if has_key else 0,
        flags,
        random.randrange(50),
        random.randrange(9),
        random.random(),
        random.randrange(5),
        random.random(),
    )


def stamped(seed: int, *, is_compiled: bool) -> object:
    """Pieces of a camera with jitter, drift, stalls and jumps, and the state after each one."""
    random, sink, arrival = Random(seed), MemoryPieceSink(), ArrivalClock(START_US, 0)
    rate = random.choice((7, 8000, 90_000))
    stamper = PieceStamper(
        session=session(GATE),
        clock_rate=rate,
        sink=sink,
        arrival_clock=arrival,
        last_freeze=lambda: (0, 0),
    )
    if not is_compiled:
        stamper._stamp_usual = None
    clock, states = stamper._media_clock, []
    first_ts = random.choice((0, 2**32, -20 * rate, 2**41 - 20 * rate))
    speed, sent_us, now_us = random.uniform(0.998, 1.002), 0, 0
    for _ in range(160):
        sent_us += 3 * SECOND if random.random() < 0.02 else SECOND // 2
        now_us = max(now_us, sent_us + random.randrange(200_000))
        if random.random() < 0.01:
            first_ts += random.randint(-3, 3) * rate
        if random.random() < 0.01:
            arrival.correct(arrival.at(now_us) + random.randint(-5, 5) * SECOND, now_us)
        ts = first_ts + int(sent_us * speed * rate / SECOND)
        stamper.pass_on([random_piece(random, ts, rate)], now_us)
        states.append((numbers(stamper, StamperState), numbers(clock, type(clock).__base__)))
    return vars(sink), states


@settings(max_examples=40)
@given(seed=st.integers(0, 2**32))
def test_both_versions_give_the_same_pieces(seed: int) -> None:
    assert stamped(seed, is_compiled=True) == stamped(seed, is_compiled=False)
