"""A gate camera that is set up for all four kinds of recognition, and its events."""

from dataclasses import replace

import pytest
from testlib.sample_windows import make_contribution
from tests.fakes.known_people import know_people
from tests.fakes.whole_api import GATE
from tests.integration.alerts.notifications.scenes import HALL, draw, film
from tests.integration.alerts.notifications.test_alerts_in_words import see

from kilocam.events.kinds.state_boxes import BoxState, StateExample
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.store.faces import EventFaceStore
from kilocam.events.store.lasting_events import put_lasting_contributions

ANNA, BOB = "a" * 16, "b" * 16
PEOPLE = {ANNA: "Anna Berg", BOB: "Bob"}


@pytest.fixture(autouse=True)
def missing_models(monkeypatch):
    """By label; the tests store the events themselves."""
    missing = {}
    monkeypatch.setattr(
        "kilocam.run.roles.api.notifying._missing_model", lambda e: missing.get(e, "")
    )
    monkeypatch.setattr("kilocam.fleet.people.directory._FRESH_US", 0)
    return missing


async def set_up_gate(api, names=PEOPLE, **settings):
    await know_people(api.stores.fleet.documents, "default", ["gate"], names, **settings)
    await draw(api.admin(), porch={**HALL, "classes": ["package"]})
    states = [BoxState(name="Open"), BoxState(name="closed")]
    boxes = StateBoxStore(api.stores.database)
    box = await boxes.add(GATE, "Garage", (0, 0, 0.3, 0.3), states)
    for at_us, state in enumerate(states):
        example = StateExample(at_us=at_us, state=state.name, model="test", appearance=b"")
        await boxes.put_example("default", box.id, example, b"")


async def hear(api, window, sound):
    await see(api, window, label="sound", text=sound, sound=sound)


async def move_parcel(api, window, state):
    await see(api, window, label="package", state=state)


async def show_face(api, event, face, person=""):
    assert await EventFaceStore(api.stores.database).save_face(GATE, event, face, person)
    await film(api)


async def hold_state(api, state, first, last=None, *, is_change=True, is_history=False):
    """The garage has a state from one window to another."""
    id_ = f"{make_contribution(first, first).event_id[:-1]}{is_change + 2 * is_history}"
    contributions = [
        replace(
            make_contribution(first, window, label="state"),
            event_id=id_,
            state=state,
            state_box="Garage",
            still=window > first or is_history or not is_change,
        )
        for window in {first, last or first}
    ]
    async with api.stores.database.for_tenant("default") as transaction:
        await put_lasting_contributions(transaction, GATE, contributions)
    await film(api)
