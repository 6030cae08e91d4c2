"""Delivery loses no event and keeps the order, whatever fails."""

import asyncio
import random
from collections.abc import Callable

from hypothesis import given, settings
from hypothesis import strategies as st
from testlib.clock import FakeClock
from tests.fakes.memory_output import MemoryCursors, MemoryOutput, MemorySource

from kilocam.alerts.outputs import Delivery, OutputUnavailable


class SimulatedCrash(BaseException):
    """kill -9."""


Act = Callable[[Callable[[int], None], int], None]


def _act(kind: str, share: float) -> Act:
    def act(accept: Callable[[int], None], many: int) -> None:
        accept(many if kind == "accepts" else round(many * share))
        if kind == "away":
            raise OutputUnavailable("cut off")
        if kind == "dies":
            raise SimulatedCrash

    return act


ACTS = st.builds(_act, st.sampled_from(["accepts", "away", "dies"]), st.floats(0, 1))
DEATHS = st.lists(st.sampled_from(["", "", "", "before", "after"]), max_size=20)


@given(
    many=st.integers(0, 40),
    max_batch=st.integers(1, 12),
    poison=st.lists(st.integers(1, 40), max_size=5, unique=True),
    acts=st.lists(ACTS, max_size=25),
    deaths=DEATHS,
)
@settings(deadline=None, max_examples=200)
def test_every_change_is_acknowledged_or_a_dead_letter_in_order(
    many: int, max_batch: int, poison: list[int], acts: list[Act], deaths: list[str]
) -> None:
    source, cursors, receiver = MemorySource(many), MemoryCursors(), MemoryOutput(max_batch, poison)
    receiver.acts = list(acts)
    troubled = bool(acts) or any(deaths)
    script = list(deaths)
    now = ""

    def before() -> None:
        nonlocal now
        now = script.pop(0) if script else ""
        if now == "before":
            raise SimulatedCrash

    def after() -> None:
        if now == "after":
            raise SimulatedCrash

    cursors.before_move, cursors.after_move = before, after

    def holds() -> None:
        """Each change up to the cursor is with the receiver, or a dead letter."""
        done = set(receiver.received) | {letter.event for letter in cursors.letters}
        assert {item.id for item in source.items[: cursors.number]} <= done

    async def live() -> None:
        delivery = Delivery(
            "s", source, cursors, receiver, begins="all", clock=FakeClock(), rng=random.Random(1)
        )
        for _ in range(400):
            if cursors.number == many and cursors.cursor is not None:
                return
            await delivery.deliver_next()
            holds()
        raise AssertionError("the delivery does not end")

    while True:
        try:
            asyncio.run(live())
            break
        except SimulatedCrash:
            holds()

    ids = [item.id for item in source.items]
    refused = [id_ for id_ in ids if id_ in receiver.poison]
    assert [letter.event for letter in cursors.letters] == refused
    assert list(dict.fromkeys(receiver.received)) == [i for i in ids if i not in receiver.poison]
    if not troubled and not refused:
        assert receiver.received == ids
