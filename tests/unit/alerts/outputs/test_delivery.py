"""Delivery of one output: cursor, retries and dead letters."""

import random
from itertools import pairwise
from typing import Literal

import pytest
from testlib.clock import FakeClock
from tests.fakes.memory_output import MemoryCursors, MemoryOutput, MemorySource, away

from kilocam.alerts.outputs import Delivery, OutputUnavailable
from kilocam.alerts.outputs.cursors import OutputCursor
from kilocam.alerts.outputs.delivery import LONGEST_RETRY_S, MAX_REFUSED_IN_A_ROW, MAX_TRIES

pytestmark = pytest.mark.asyncio


class DeliveryFixture:
    def __init__(
        self,
        many: int = 20,
        *,
        max_batch: int = 8,
        poison: tuple[int, ...] = (),
        begins: Literal["all", "now"] = "all",
    ) -> None:
        self.source = MemorySource(many)
        self.cursors = MemoryCursors()
        self.receiver = MemoryOutput(max_batch, poison)
        self.clock = FakeClock()
        self.delivery = Delivery(
            "s",
            self.source,
            self.cursors,
            self.receiver,
            begins=begins,
            clock=self.clock,
            rng=random.Random(7),
        )

    async def turns(self, many: int) -> list[float]:
        return [await self.delivery.deliver_next() for _ in range(many)]

    def ids(self, *numbers: int) -> list[str]:
        return [f"event-{n}" for n in numbers]


async def test_all_events_are_delivered_in_order() -> None:
    fixture = DeliveryFixture()
    assert await fixture.turns(5) == [0.0, 0.0, 0.0, 1.0, 1.0]
    assert fixture.receiver.received == fixture.ids(*range(1, 21))
    assert fixture.cursors.cursor == OutputCursor(at="20", delivered=20, letters=0)
    assert (fixture.delivery.delivered, fixture.delivery.behind_since_us) == (20, None)


async def test_output_beginning_now_skips_old_events() -> None:
    fixture = DeliveryFixture(begins="now")
    await fixture.turns(3)
    assert fixture.receiver.received == []
    assert fixture.cursors.number == 20


async def test_cursor_moves_only_after_full_acknowledgement() -> None:
    fixture = DeliveryFixture()

    def half(accept: object, many: int) -> None:
        accept(many // 2)  # type: ignore[operator] # as MemoryOutput calls it
        raise OutputUnavailable("cut off")

    fixture.receiver.acts = [half]
    await fixture.turns(2)
    assert fixture.cursors.number == 0
    assert fixture.delivery.problem == "cut off"
    assert fixture.delivery.behind_since_us == fixture.clock.wall_us()
    await fixture.turns(3)
    assert fixture.receiver.received == fixture.ids(1, 2, 3, 4, *range(1, 21))
    assert fixture.delivery.problem == ""


async def test_retry_interval_grows_and_resets_after_success() -> None:
    fixture = DeliveryFixture()
    fixture.receiver.acts = [away()] * 12
    first, *waits = (await fixture.turns(13))[1:]
    assert 0.25 <= first <= 0.5
    assert LONGEST_RETRY_S / 2 <= waits[-1] <= LONGEST_RETRY_S
    assert all(b <= LONGEST_RETRY_S for b in waits)
    assert sum(b > a for a, b in pairwise(waits)) >= 6
    assert await fixture.delivery.deliver_next() == 0.0
    fixture.receiver.acts = [away()]
    assert (await fixture.turns(1))[0] <= 0.5


async def test_requested_retry_delay_is_respected() -> None:
    fixture = DeliveryFixture()
    fixture.receiver.acts = [away(7_000_000)]
    assert (await fixture.turns(2))[1] == 7.0


async def test_only_the_refused_event_becomes_a_dead_letter() -> None:
    fixture = DeliveryFixture(poison=(6,))
    await fixture.turns(30)
    assert [letter.event for letter in fixture.cursors.letters] == ["event-6"]
    [letter] = fixture.cursors.letters
    assert (letter.why, letter.body) == ("too long", {"id": "event-6", "changed": 6})
    assert sorted(set(fixture.receiver.received)) == sorted(
        fixture.ids(*(n for n in range(1, 21) if n != 6))
    )
    assert fixture.receiver.calls.count(("event-6",)) == MAX_TRIES
    assert fixture.cursors.cursor == OutputCursor(at="20", delivered=19, letters=1)
    assert fixture.delivery.letters == 1


async def test_dead_letters_are_limited_if_all_events_are_refused() -> None:
    fixture = DeliveryFixture(40, poison=tuple(range(1, 41)))
    await fixture.turns(300)
    assert len(fixture.cursors.letters) == MAX_REFUSED_IN_A_ROW
    assert "retrying" in fixture.delivery.problem
    fixture.receiver.poison.clear()
    await fixture.turns(20)
    assert fixture.receiver.received[-1] == "event-40"
    assert len(fixture.cursors.letters) == MAX_REFUSED_IN_A_ROW


async def test_cursor_conflict_is_reported() -> None:
    fixture = DeliveryFixture()
    await fixture.turns(1)

    def other() -> None:
        fixture.cursors.cursor = OutputCursor(at="15", delivered=15, letters=0)

    fixture.cursors.before_move = other
    await fixture.turns(1)
    assert fixture.delivery.failures == {"moved": 1}
    fixture.cursors.before_move = lambda: None
    await fixture.turns(2)
    assert fixture.receiver.received[-5:] == fixture.ids(*range(16, 21))


async def test_unexpected_error_is_retried() -> None:
    fixture = DeliveryFixture()

    def breaks(accept: object, many: int) -> None:
        raise ZeroDivisionError

    fixture.receiver.acts = [breaks]
    await fixture.turns(2)
    assert fixture.delivery.failures == {"unforeseen": 1}
    assert fixture.delivery.problem == "ZeroDivisionError"
    await fixture.turns(4)
    assert fixture.cursors.number == 20
