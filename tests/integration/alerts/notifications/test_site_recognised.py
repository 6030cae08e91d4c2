"""Questions, searches and alerts about what a site that sends its events recognises."""

import asyncio
from types import SimpleNamespace

import pytest
import pytest_asyncio
from testlib.sample_windows import T0, S
from tests.fakes.known_people import know_people
from tests.fakes.linked_sites import linked_sites
from tests.fakes.tenant_home import home_of
from tests.fakes.whole_api import GATE, ok
from tests.integration.alerts.notifications.recognised_scenes import (
    ANNA,
    PEOPLE,
    hear,
    hold_state,
    missing_models,
    move_parcel,
    set_up_gate,
    show_face,
)
from tests.integration.alerts.notifications.scenes import HALL, film
from tests.integration.alerts.notifications.test_alerts_in_words import see
from tests.integration.alerts.notifications.test_recognised import told
from tests.integration.alerts.notifications.test_service import put_rule
from tests.integration.api.test_ask_recognition import ask, cited

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.sending import tenant_home
from kilocam.core import now_us
from kilocam.core.settings import StreamSettings
from kilocam.events.kinds.state_boxes import BoxState, PresentState, StateExample
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.store.enrichments import SoundStore
from kilocam.fleet.people.types import CENTRAL_SETTINGS
from kilocam.sites.calls import region_calls as regions
from kilocam.sites.event_deliveries import SiteEventSource
from kilocam.sites.regions import site_setups
from kilocam.sites.site_sync import StateReporter

__all__ = ["missing_models"]
pytestmark = pytest.mark.asyncio


@pytest_asyncio.fixture
async def linked(postgres, tmp_path, ten_seconds, monkeypatch):
    monkeypatch.setattr(regions, "SILENT_S", 600)  # a loaded machine is no silent site
    monkeypatch.setattr(site_setups, "_SITE_WAIT_S", 600)
    async with linked_sites(postgres, tmp_path, ten_seconds, shop={}) as linked:
        await set_up_gate(linked.sites["shop"].api, dict.fromkeys(PEOPLE, ""), id=CENTRAL_SETTINGS)
        await know_people(linked.centre.stores.fleet.documents, "default", ["shop-gate"], PEOPLE)
        yield linked


async def send_events(linked):
    shop = linked.sites["shop"]
    stores = shop.api.stores
    source = SiteEventSource(
        stores.events, "default", stores.cameras.plates.load, stores.cameras.people.load_for_central
    )
    body = {"events": [each.body for each in (await source.read(BEGINNING, 99)).items]}
    headers = {"Authorization": f"Bearer {shop.settings.token}"}
    ok(await linked.centre.client().post("/v1/site/tagged-events", json=body, headers=headers))
    await film(linked.centre)


async def test_home_assistant_follows_a_box_of_a_site_without_any_event(linked, monkeypatch):
    shop, centre, states = linked.sites["shop"], linked.centre, ("up", "down")
    headers = {"Authorization": f"Bearer {shop.settings.token}"}

    async def post(path, body):
        ok(await centre.client().post(path, json=body, headers=headers))

    async def shown():
        await reporter.report()
        return [
            e[1:] for e in (await home.load_state()).cameras["shop-gate"].boxes if e[0] == "Bar"
        ]

    store = StateBoxStore(shop.api.stores.database)
    reporter = StateReporter(store, "default", SimpleNamespace(post=post))
    stream = StreamSettings(name="home", kind="mqtt", url="mqtt://127.0.0.1")
    home = home_of(centre, stream)
    box = await store.add(GATE, "Bar", (0, 0, 1, 1), [BoxState(name=e) for e in states])
    assert await shown() == [("", states)]
    for at_us, state in enumerate(states):
        example = StateExample(at_us=T0 + at_us, state=state, model="m", appearance=b"")
        await store.put_example("default", box.id, example, b"")
    await store.report("default", box.id, PresentState(state="up", seen_us=now_us()))
    assert await shown() == [("up", states)]
    monkeypatch.setattr(tenant_home, "now_us", lambda: now_us() + 600 * S)  # the site is away
    assert await shown() == [("", states)]


async def test_each_kind_alerts_and_answers_also_while_the_site_is_silent(linked, monkeypatch):
    shop, ida = linked.sites["shop"].api, await linked.centre.user("Ida", role="admin")
    sounds = SoundStore(shop.stores.database)
    await sounds.start_live_audio(GATE, T0)
    await sounds.start_live_audio(GATE, T0 + 90 * S, T0)
    await sounds.save_silence([(GATE, T0, T0 + 90 * S)])
    await sounds.delete_finished_audio(GATE)
    assert len(await sounds.audio_progress(GATE)) == 1
    for name in (sentences := ("glass breaks", "the garage opens", "a parcel comes", "Anna comes")):
        read = ok(await ida.post("/v1/conditions/read", json={"text": f"tell me when {name}"}))
        rule = await put_rule(ida, name.lower().replace(" ", "-"), **read["condition"])
        assert ok(rule)["warning"] == ""
    await hear(shop, 0, "breaking glass")
    await hold_state(shop, "Open", 1, 20)
    await move_parcel(shop, 2, "delivered")
    await show_face(shop, await see(shop, 3), "known", ANNA)
    await send_events(linked)
    assert [*(await told(linked.centre, ida)).values()] == [1] * len(sentences)

    async def check_answers():
        for question, expected in {
            "did glass break?": "breaking glass",
            "when was the garage opened?": "Open",
            "has the parcel come?": "delivered",
            "when did anna come?": "Anna Berg",
        }.items():
            assert await cited(ida, question) == [expected]
        answer = (await ask(ida, "how often did glass break at shop-gate?"))["answer"]
        assert "no sound track" not in answer
        assert "only since" not in answer

    await check_answers()
    with linked.sites["shop"].frozen():
        monkeypatch.setattr(site_setups, "_SITE_WAIT_S", 0)
        await ask(ida, "any cars?")
        monkeypatch.setattr(site_setups, "_SITE_WAIT_S", 600)
        async with asyncio.timeout(120):
            await check_answers()


async def test_parcel_area_reaches_the_site_and_leaves_its_own_rules_alone(linked):
    admin, path = linked.centre.admin(), "/v1/cameras/shop-gate/rules/porch"

    async def count_at_site():
        return len(await linked.sites["shop"].api.stores.fleet.rules.rules("default", "gate"))

    for classes, count in ((["package"], 2), (["person"], 1), (["package"], 2)):
        ok(await admin.put(path, json={**HALL, "classes": classes}))
        assert await count_at_site() == count
    ok(await admin.delete(path))
    assert await count_at_site() == 1


async def test_search_finds_a_box_that_is_called_like_another_camera(api):
    admin = api.admin()
    await hold_state(api, "Open", 0)
    await hold_state(api, "closed", 1)
    ok(await admin.patch("/v1/cameras/yard", json={"name": "Garage"}))
    for order in ({}, {"order": "time", "facets": True}):
        found = ok(await admin.post("/v1/search", json={"query": "garage open", **order}))
        assert [(e["camera"], e["state"]) for e in found["items"]] == [("gate", "Open")]
    assert not ok(await admin.post("/v1/search", json={"query": "garage"}))["items"]
