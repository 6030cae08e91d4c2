"""Outputs of some classes, when an event changes its class."""

import pytest
from testlib.sample_windows import make_contribution, make_result

from kilocam.alerts.outputs.sources import EventChangeSource

pytestmark = pytest.mark.asyncio


async def see(env, window, label):
    await env.windows.write(make_result(window, make_contribution(0, window, label=label)))


class Follower:
    def __init__(self, env, *classes):
        self.env, self.at = env, ""
        self.source = EventChangeSource(env.insight, "default", classes)

    async def news(self, *, acknowledges=True):
        everything = EventChangeSource(self.env.insight, "default")
        while not (await everything.read(self.at, 1)).items:  # other transactions delay changes
            pass
        batch = await self.source.read(self.at, 100)
        self.at = batch.after if acknowledges else self.at
        return [(each.body["class"], each.body["withdrawn"]) for each in batch.items]


@pytest.mark.parametrize("window", [1, 0], ids=["next window", "analysed again"])
async def test_event_that_leaves_the_classes_is_withdrawn_once(env, window):
    people, cars = Follower(env, "person"), Follower(env, "vehicle")
    await see(env, 0, "person")
    assert await people.news() == [("person", False)]
    await see(env, window, "dog")
    assert await people.news(acknowledges=False) == [("person", True)]
    assert await people.news() == [("person", True)]
    await see(env, 2, "cat")
    assert await people.news() == []
    assert await cars.news() == []
    await see(env, 3, "person")
    assert await people.news() == [("person", False)]
    await see(env, 4, "dog")
    assert await people.news() == [("person", True)]


async def test_event_that_changes_and_goes_during_an_outage_is_withdrawn(env):
    people = Follower(env, "person")
    await see(env, 0, "person")
    await people.news()
    await see(env, 0, "dog")
    await env.withdraw(0)
    assert await people.news() == [("person", True)]


async def test_change_within_the_classes_is_a_new_version(env):
    vehicles = Follower(env, "vehicle")
    await see(env, 0, "car")
    await vehicles.news()
    await see(env, 1, "truck")
    assert await vehicles.news() == [("truck", False)]
