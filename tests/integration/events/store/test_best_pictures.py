"""An event's best picture, objects of a second look, and the objects that a new analyst gets."""

from dataclasses import replace

import pytest
from testlib.sample_windows import make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.events import EventFilter, SiteEventStore, thin_positions
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.store.site_events import SiteEvent

pytestmark = pytest.mark.asyncio


def _part(window: int, score: float, quality: float) -> Contribution:
    part = make_contribution(0, window)
    box = replace(part.boxes[0], score=score, quality=quality)
    return replace(part, boxes=[box], appearance=bytes([window] * 18))


async def test_picture_follows_quality_and_score_stays_the_highest(env: EventsFixture) -> None:
    parts = [_part(0, 0.9, 0.1), _part(1, 0.5, 0.3), _part(2, 0.6, 0.2)]
    for number, part in enumerate(parts):
        await env.windows.write(make_result(number, part))
    [event] = (await env.queries.events("default", EventFilter())).items
    assert (event.best_us, event.score) == (parts[1].first_us, 0.9)

    positions = await env.queries.object_positions("default", event.id)
    boxes = thin_positions(positions, best_us=event.best_us)
    sent = SiteEvent(event_id=event.id, camera=event.camera, label=event.label, boxes=boxes)
    await SiteEventStore(env.database).save("default", [sent])
    [copy] = (await env.queries.events("default", EventFilter())).items
    assert (copy.best_us, copy.score) == (event.best_us, 0.9)
    assert await env.queries.object_positions("default", event.id) == positions


async def test_second_look_survives_when_its_window_is_written_again(env: EventsFixture) -> None:
    result = make_result(0)
    await env.windows.write(result)
    for _ in range(2):
        await env.windows.add_objects(result.window, [make_contribution(0, 0)])
    await env.windows.write(result)
    assert len((await env.queries.events("default", EventFilter())).items) == 1


async def test_copy_of_a_site_has_the_times_of_overlapping_contributions(
    env: EventsFixture,
) -> None:
    for number in range(10):
        await env.windows.write(result := make_result(number, make_contribution(0, number)))
    await env.windows.add_objects(result.window, [_part(9, 0.4, 0.0)])
    [event] = (await env.queries.events("default", EventFilter())).items

    positions = await env.queries.object_positions("default", event.id)
    boxes = sorted(thin_positions(positions), key=lambda each: each.at_us)
    sent = SiteEvent(event_id=event.id, camera=event.camera, label=event.label, boxes=boxes)
    await SiteEventStore(env.database).save("default", [sent])
    [copy] = (await env.queries.events("default", EventFilter())).items
    assert (copy.start_us, copy.end_us) == (event.start_us, event.end_us)


async def test_checkpoint_has_the_last_two_contributions_of_an_event(env: EventsFixture) -> None:
    results = [make_result(number, _part(number, 0.8, 0.1)) for number in range(3)]
    for result in results:
        await env.windows.write(result)
    resume = await env.windows.load_checkpoint(results[0].partition)
    assert [each.appearance[0] for each in resume.objects[results[0].window.key]] == [1, 2]
