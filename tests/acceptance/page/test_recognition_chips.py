"""The chips for the sound or the state of a question."""

from playwright.sync_api import Page, expect
from tests.acceptance.page.shared_system import RunningSystem
from tests.acceptance.page.test_answers import ask, button, press

from kilocam.core import CameraKey
from kilocam.events.kinds.state_boxes import BoxState
from kilocam.events.state_boxes.store import StateBoxStore


def test_subject_is_changed_by_its_chip(page: Page, system: RunningSystem) -> None:
    key, states = CameraKey("default", "cam-0"), [BoxState(name="up"), BoxState(name="<down>")]
    boxes = []

    async def add(database, _):
        boxes.append(await StateBoxStore(database).add(key, "Awning", (0, 0, 0.3, 0.3), states))

    system.write(add)
    try:
        page.goto(f"{system.url}/#/search")
        ask(page, "did you hear glass today?")
        button(page, "Kind of sound: Breaking glass").click()
        page.get_by_label("Siren").check()
        further = press(button(page, "Ask again"))["plan"]["further"]
        assert sorted(further["sounds"]) == ["breaking glass", "siren"]

        button(page, "Add a condition").click()
        page.get_by_role("button", name="State", exact=True).click()
        page.get_by_role("dialog").get_by_role("combobox").first.select_option("Awning")
        page.get_by_label("<down>").check()
        assert press(button(page, "Ask again"))["plan"]["further"]["sounds"] == []
        expect(button(page, "State: Awning: <down>")).to_be_visible()
        expect(page.get_by_test_id("answer")).to_contain_text("not taught")
        assert press(button(page, "Remove: State"))["plan"]["further"]["state_box"] == ""
    finally:
        system.write(lambda database, _: StateBoxStore(database).remove(key.tenant, boxes[0].id))
