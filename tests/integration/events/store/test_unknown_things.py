"""An unknown thing is stored silently, and is a new event when it gets a class."""

import asyncio
from dataclasses import replace
from itertools import permutations

import pytest
from testlib.sample_windows import GATE, T0, VERSION, S, make_contribution, make_result

from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core.types.camera_rules import parse_rule
from kilocam.core.types.object_classes import final_label
from kilocam.events import EventFilter, RuleHitStore, WindowWriter
from kilocam.events.retention.event_times import DatabaseEventTimes

pytestmark = pytest.mark.asyncio
LINE = {"kind": "line", "line": [[0.4, 1], [0.4, 0]]}
EVERYWHERE = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
RULES = {
    "any": LINE, "things": {**LINE, "classes": ["unknown"]},
    "vehicles": {**LINE, "classes": ["vehicle"]}, "yard": EVERYWHERE,
    "crowd": {"kind": "crowd", "zone": "yard", "count": 2},
}  # fmt: skip


async def rules_of(*_):
    return [parse_rule(name, each, 1) for name, each in RULES.items()]


async def see(writer, window, label, opened_in=0, score=0.4):
    seen = make_contribution(opened_in, window, label=label, score=score)
    await writer.write(make_result(window, seen))
    return seen.event_id


@pytest.mark.parametrize(
    "labels", [("unknown", "vehicle", "car"), ("unknown", "unknown", "animal")]
)
async def test_most_precise_label_wins_in_any_order(env, labels):
    for number, order in enumerate(sorted(set(permutations(labels)))):
        for window, label in enumerate(order, 10 * number):
            id_ = await see(env.windows, window, label, 10 * number, 0.9 - labels.index(label) / 5)
        event = await env.queries.event("default", id_)
        assert event.label == final_label(order) == labels[-1]
        assert order[(event.best_us - event.start_us) // (2 * S)] != "unknown"


async def test_second_look_at_an_earlier_window_gives_the_class(env):
    id_ = await see(env.windows, 0, "unknown")
    await see(env.windows, 1, "unknown")
    result = make_result(0)
    window = replace(result.window, start_us=result.window.start_us + 1)
    await env.windows.add_objects(window, [make_contribution(0, 0, label="dog", score=0.3)])
    await see(env.windows, 2, "unknown")
    assert (await env.queries.event("default", id_)).label == "dog"


async def test_rules_count_it_if_they_name_it_or_once_it_has_a_class(env):
    writer, hits = (
        WindowWriter(env.database, VERSION, rules_of=rules_of),
        RuleHitStore(env.database, rules_of),
    )

    async def counted():
        found = await hits.counts("default", GATE.camera, from_us=T0, to_us=T0 + 100 * S)
        return {each.rule: (each.label, each.hits) for each in found}

    thing, other = (make_contribution(0, 0, label="unknown", ordinal=n) for n in (0, 1))
    await writer.write(make_result(0, thing, other))
    assert await counted() == {"things": ("unknown", 2)}
    assert len((await env.queries.events("default", EventFilter(zones=("yard",)))).items) == 2
    named = make_contribution(0, 1, label="vehicle")
    await writer.write(make_result(1, replace(named, boxes=named.boxes[1:])))
    once = ("vehicle", 1)
    assert await counted() == {
        "things": ("unknown", 1),
        "any": once,
        "vehicles": once,
        "yard": once,
    }


async def test_outputs_get_it_if_they_name_it_or_once_it_has_a_class(env):
    everything = EventChangeSource(env.queries, "default", is_complete=True)
    sources = [
        EventChangeSource(env.queries, "default", e) for e in ((), ("person",), ("unknown",))
    ]
    at = ""

    async def news(label):
        nonlocal at
        await see(env.windows, 1 if at else 0, label)
        async with asyncio.timeout(60):  # changes wait until older transactions have ended
            while not (batch := await everything.read(at, 10)).items:
                await asyncio.sleep(0.01)
        found = [(await each.read(at, 10)).items for each in sources]
        at = batch.after
        return [[(each.label, each.withdrawn) for each in items] for items in found]

    person, gone = [("person", False)], [("person", True)]
    assert await news("unknown") == [[], [], [("unknown", False)]]
    assert await news("person") == [person, person, [("unknown", True)]]
    assert await news("unknown") == [gone, gone, [("unknown", False)]]  # analysed again


async def test_footage_is_kept_longer_only_once_it_has_a_class(env):
    times = DatabaseEventTimes(env.control, asyncio.get_running_loop())

    async def kept():
        return [e.start_us for e in (await times.read([GATE], T0, T0 + 10 * S))[GATE].events]

    await env.windows.write(make_result(50))
    await see(env.windows, 0, "unknown")
    assert await kept() == []
    await see(env.windows, 1, "cat")
    assert await kept() == [T0]
