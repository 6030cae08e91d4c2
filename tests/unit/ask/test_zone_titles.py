"""Answers call a zone by its title."""

from tests.unit.ask.test_service import FakeData, ask, person

from kilocam.ask import CameraRule
from kilocam.fleet.names.zone_name import ZoneName


class Garden(FakeData):
    async def zone_names(self):
        return [ZoneName("rule-7", "Rose Bed")]


def test_answer_has_the_title_and_the_plan_has_the_name():
    data = Garden(1, [person("a", 60, 30)])
    data.stored_rules = [CameraRule(camera="door-0", name="rule-7", kind="zone", title="Rose Bed")]
    reply = ask("was anyone in the rose bed today?", data)
    assert "in zone Rose Bed" in reply.answer
    assert reply.plan.zones == ("rule-7",)
    assert "in zone Rose Bed" in ask("", data, plan=reply.plan).answer
