"""An object counts once, although an outage of the analysis makes two events of it."""

import random
from collections.abc import Callable, Iterable
from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, T0, VERSION, S, make_result, window_at
from tests.integration.events.conftest import EventsFixture
from tests.integration.events.rules.test_hits import HALL, LEFT, LINE, STAY, RuleList, at, kept

from kilocam.analysis import Contribution
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.core import Detection
from kilocam.events import EventFilter, RuleHitStore, WindowWriter

pytestmark = pytest.mark.asyncio
RED, BLUE = bytes([200, 30, 30] * 6), bytes([30, 30, 200] * 6)
BEFORE, OUTAGE, AFTER = range(5), range(5, 20), range(20, 25)
Scene = Callable[[int], list[tuple[float, bytes]]]
"""Where people stand in a window, and what they look like."""


class Camera:
    """The real tracker and writer; windows are analysed in any order."""

    def __init__(self, env: EventsFixture) -> None:
        self.env, self.rules, self.states = env, RuleList(), DetectionStateStore()
        self.windows = WindowWriter(env.database, VERSION, rules_of=self.rules.of)
        self.hits = RuleHitStore(env.database, self.rules.of)
        self.rules.set(hall=HALL, door=LINE)

    async def analyse(self, scene: Scene, numbers: Iterable[int]) -> None:
        for number in numbers:
            tracker, at_us = Tracker(GATE), window_at(number).start_us
            tracker.begin_window(at_us)
            tracker.adopt(self.states.objects_near(GATE, at_us), at_us)
            found = [
                Detection(
                    label="person",
                    score=0.9,
                    box=(x - 0.02, 0.6, 0.04, 0.2),
                    at_us=at_us,
                    appearance=look,
                )
                for x, look in scene(number)
            ]
            tracker.update(found, at_us, 16 / 9)
            self.states.add_objects(GATE, tracker.findings())
            await self.windows.write(make_result(number, *tracker.findings()))

    async def restart(self) -> None:
        self.states = DetectionStateStore()
        self.states.resume(GATE, (await self.windows.load_checkpoint(GATE.partition)).objects[GATE])

    async def write(self, number: int, *objects: Contribution) -> None:
        await self.windows.write(make_result(number, *objects))

    async def count(self, rule: str) -> int:
        counts = await self.hits.counts("default", "gate", rule=rule, from_us=T0, to_us=T0 + 99 * S)
        return sum(each.hits for each in counts)

    async def zones(self) -> list[tuple[str, ...]]:
        return [e.zones for e in (await self.env.queries.events("default", EventFilter())).items]


@pytest.fixture
def camera(env: EventsFixture) -> Camera:
    return Camera(env)


def stroll(number: int) -> list[tuple[float, bytes]]:
    return [(0.27 + 0.019 * number, RED)]


def person(ordinal: int, number: int, x: float, look: bytes = RED) -> Contribution:
    return replace(at(number, x, ordinal=ordinal), appearance=look)


@pytest.mark.parametrize(
    "late",
    [OUTAGE, OUTAGE[::-1], *(random.Random(seed).sample(OUTAGE, len(OUTAGE)) for seed in range(4))],
)
async def test_stay_counts_once_when_the_outage_is_caught_up(
    camera: Camera, late: Iterable[int]
) -> None:
    camera.rules.set(hall=HALL, door=LINE, long=STAY)
    await camera.analyse(stroll, BEFORE)
    await camera.restart()
    await camera.analyse(stroll, [*AFTER, *late])
    expected = [("door", 24, None), ("long", 5, 48.0), ("hall", 0, 48.0)]
    assert set(await camera.zones()) == {("hall",)}
    for rule in ("hall", "door", "long"):
        assert [(h[0], round(h[1]), h[3]) for h in await kept(camera.hits)] == expected
        done = await camera.hits.evaluate("default", "gate", rule, from_us=T0, to_us=T0 + 99 * S)
        assert done.hits == 1


@pytest.mark.parametrize("stop", [3, 12, 13, 14])
@pytest.mark.parametrize("missed", [0, 3, 9])
async def test_crossing_counts_once_across_a_restart(
    camera: Camera, stop: int, missed: int
) -> None:
    await camera.analyse(stroll, range(stop))
    await camera.restart()
    await camera.analyse(stroll, [*range(stop + missed, 25), *range(stop - 1, stop + missed)])
    assert (await camera.count("door"), await camera.count("hall")) == (1, 1)


async def test_visitor_who_came_during_the_outage_counts(camera: Camera) -> None:
    def scene(number: int) -> list[tuple[float, bytes]]:
        places = 0.4 + 0.05 * number, 0.05 * (number - 10)
        return [(x, RED) for x in places if 0 < x < 1]

    await camera.analyse(scene, [*BEFORE, *AFTER, *OUTAGE])
    assert (await camera.count("door"), await camera.count("hall")) == (2, 2)


@pytest.mark.parametrize(
    ("number", "x", "look", "label", "count"),
    [
        (1, 0.32, RED, "person", 1),
        (1, 0.32, BLUE, "person", 2),
        (1, 0.32, b"", "person", 2),
        (1, 0.32, RED, "dog", 2),
        (1, 0.7, RED, "person", 2),
        (4, 0.32, RED, "person", 2),
    ],
    ids=["same", "other colour", "no appearance", "other kind", "elsewhere", "later"],
)
async def test_next_event_counts_unless_it_fits_in_every_way(
    camera: Camera, *, number: int, x: float, look: bytes, label: str, count: int
) -> None:
    await camera.write(0, person(0, 0, 0.3))
    await camera.write(number, replace(person(1, number, x, look), label=label))
    assert await camera.count("hall") == count


async def test_one_event_is_continued_by_only_one(camera: Camera) -> None:
    await camera.write(0, person(0, 0, 0.3))
    await camera.write(1, person(1, 1, 0.32), person(2, 1, 0.34))
    assert await camera.count("hall") == 2


async def test_two_people_count_again_once_they_are_seen_together(camera: Camera) -> None:
    await camera.write(0, person(0, 0, 0.3))
    await camera.write(1, person(1, 1, 0.32))
    await camera.write(2, person(0, 2, 0.3), person(1, 2, 0.34))
    await camera.write(3, person(1, 3, 0.36))
    assert await camera.count("hall") == 2


async def test_visit_counts_again_when_the_earlier_event_is_withdrawn(camera: Camera) -> None:
    await camera.write(0, person(0, 0, 0.3))
    await camera.write(1, person(1, 1, 0.32))
    await camera.write(0)
    assert await kept(camera.hits) == [("hall", 2.0, None, 0.0)]


async def test_events_that_take_turns_cross_a_line_once(camera: Camera) -> None:
    for number, x in enumerate((0.42, 0.46, 0.54, 0.58)):
        await camera.write(number, person(number % 2, number, x))
    assert (await camera.count("door"), await camera.count("hall")) == (1, 1)


@pytest.mark.parametrize(("x", "count"), [(0.3, 1), (0.4, 2)])
async def test_still_object_counts_once_in_its_place(camera: Camera, x: float, count: int) -> None:
    await camera.write(15, person(1, 15, x))
    await camera.write(0, replace(person(0, 0, 0.3), still=True))
    assert await camera.count("hall") == count


@pytest.mark.parametrize(
    ("first_count", "x", "expected"),
    [
        (13, 0.3, [(20, 0)]),
        (6, 0.3, [(20, 1)]),
        (13, 0.6, [(46, 1), (20, 0)]),
    ],
    ids=["each event is long enough", "only both are", "another bag"],
)
async def test_left_object_is_reported_once_and_in_time(
    camera: Camera, first_count: int, x: float, expected: list[tuple[int, int]]
) -> None:
    camera.rules.set(hall=HALL, left=LEFT)

    def bag(number: int) -> Contribution:
        seen = person(0, number, 0.3) if number < first_count else person(1, number, x)
        return replace(seen, label="suitcase", still=True)

    for number in (*BEFORE, *AFTER, *OUTAGE):
        await camera.write(number, bag(number))
    hits = (await camera.hits.hits("default", "gate", rule="left")).items
    events = bag(0).event_id, bag(24).event_id
    assert [((h.at_us - T0) / S, events.index(h.event)) for h in hits] == expected
