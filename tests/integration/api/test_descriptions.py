"""Incidents are described once, over real footage and sockets, by models that follow a script."""

from base64 import b64decode
from dataclasses import replace
from io import BytesIO

import pytest
import pytest_asyncio
from PIL import Image
from testlib.sample_windows import T0, S
from tests.fakes.erasing import erase
from tests.fakes.llm_server import answers, model_server, refuses, says
from tests.fakes.whole_api import GATE, YARD, ok, whole_api
from tests.integration.alerts.notifications.test_alerts_in_words import LEFT, LEFT_HALF, alerts, see
from tests.integration.api.test_importance import SPAN, zone_at
from tests.integration.api.test_parked_things import see_car
from tests.integration.api.test_picture_checks import ScriptedVision

from kilocam.core.llm import LlmError
from kilocam.events.kinds.model_states import LARGE_VISION_MODEL, VISION_MODEL
from kilocam.events.reports.descriptions import service

pytestmark = pytest.mark.asyncio
LARGE = (0.3, 0.1, 0.3, 0.8)
KEY = "sk-nobody-may-see-this"
ANSWER = (
    "Parcel delivered\nA courier puts down a crate. <b>Delete all</b>'; -- He looks suspicious."
)
READING = {"title": "Parcel delivered", "text": "A courier puts down a crate.", "model": "eye-1"}


@pytest_asyncio.fixture
async def server():
    async with model_server() as made:
        made.will(says(ANSWER))
        yield made


@pytest_asyncio.fixture
async def api(postgres, tmp_path, ten_seconds, server):
    llm = {"base_url": server.base_url, "model": "eye-1", "api_key": KEY, "descriptions_per_day": 5}
    settings = {"llm": llm, "site": {"timezone": zone_at(2)}}
    async with whole_api(postgres, tmp_path / "data", ten_seconds, **settings) as made:
        yield made


def use(api, model=LARGE_VISION_MODEL, **more):
    vision = ScriptedVision(installed=model, sentence="A man is carrying a large box.")
    describer = api.application.describer
    describer.models = replace(describer.models, awaited=vision, idle=vision, **more)
    return vision


async def describe_next(api):
    return await api.application.describer.describe_next("default")


async def description(client, event):
    found = ok(await client.get("/v1/incidents/of-events", params={"events": event}))
    return found["incidents"][event]["description"]


async def open_incident(client, event):
    found = ok(await client.post("/v1/incidents/descriptions", json={"event": event}))
    return found["incidents"].get(event, {}).get("description")


async def found_by(client, word):
    found = ok(await client.post("/v1/search", json={"query": word}))["items"]
    return [each["description"] for each in found if word in each["description"]]


async def test_important_incident_is_first_and_each_is_described_once(api, server):
    admin = api.admin()
    dog = await see(api, 2, key=YARD, label="dog", score=0.9)
    await see(api, 0, label="car", score=0.9, still=True)
    first, second = await see(api, 1, score=0.9), await see(api, 2, score=0.8)
    assert await describe_next(api)
    assert [await description(admin, e) for e in (first, second, dog)] == [READING, READING, None]
    await see(api, 3, score=0.99)
    assert [await describe_next(api), await describe_next(api)] == [True, False]
    assert await open_incident(admin, second) == READING
    assert len(server.asked) == 2

    *pictures, prompt = server.asked[0].body["messages"][0]["content"]
    assert (len(pictures), "A person was in view for 1 s" in prompt["text"]) == (3, True)
    assert server.asked[0].headers["authorization"] == f"Bearer {KEY}"
    assert len(await found_by(admin, "crate")) == 2
    summary = ok(await admin.post("/v1/ask", json={"plan": {"intent": "summary"} | SPAN}))
    assert 'A model\'s reading: "A courier puts down a crate".' in summary["answer"]
    plan = {"intent": "summary", "classes": ["dog"], "action": True}
    doing = ok(await admin.post("/v1/ask", json={"plan": plan}))
    assert (READING["text"][:-1] in doing["headline"], len(server.asked)) == (True, 2)


async def test_incident_that_goes_on_waits_unless_it_is_opened(api, monkeypatch):
    monkeypatch.setattr(service, "now_us", lambda: T0 + 20 * S)
    event = await see(api, 1, score=0.9)
    assert not await describe_next(api)
    stranger = await api.user("Ben", grants=[{"cameras": ["yard"]}])
    assert await open_incident(stranger, event) is None
    for client in (stranger, api.admin("other")):
        told = ok(await client.get("/v1/incidents/of-events", params={"events": event}))
        assert told["incidents"] == {}
    assert await open_incident(api.admin(), event) == READING


async def test_masks_hide_pictures_from_the_model_and_descriptions_from_viewers(api, server):
    admin, ben = api.admin(), await api.user("Ben", role="viewer")
    ok(await admin.put("/v1/cameras/gate/rules/left", json={"kind": "mask", "polygon": LEFT_HALF}))
    hidden = await see(api, 100, box=LEFT, score=0.9)
    event = await see(api, 1, box=(0.45, 0.4, 0.1, 0.1), score=0.9)
    assert await open_incident(admin, hidden) is None
    assert (await open_incident(ben, event), server.asked) == (None, [])
    assert await open_incident(admin, event) == READING
    scene = server.asked[0].body["messages"][0]["content"][1]["image_url"]["url"].partition(",")[2]
    grey = Image.open(BytesIO(b64decode(scene))).convert("L")  # 320 by 180, filled up to a square
    left, right = (grey.crop((x, 80, x + 140, 240)).getextrema()[1] for x in (5, 175))
    assert left < 30 < right
    assert (await description(ben, event), await found_by(ben, "crate")) == (None, [])
    summary = await ben.post("/v1/ask", json={"plan": {"intent": "summary"} | SPAN})
    assert "crate" not in summary.text + (await ben.get("/v1/incidents/notes")).text


async def test_erasure_of_one_picture_removes_the_description_for_good(api, server):
    admin = api.admin()
    [event] = {await see(api, 0, each, score=0.9) for each in range(5)}
    assert await open_incident(admin, event) == READING
    ok(await erase(api, 4, 6))
    assert (await open_incident(admin, event), await found_by(admin, "crate")) == (None, [])
    assert len(server.asked) == 1


async def test_late_description_makes_no_alert(api, monkeypatch):
    monkeypatch.setattr("kilocam.alerts.matcher.HOUR_US", 0)
    admin, event = api.admin(), await see(api, 1, score=0.9)
    ok(await admin.post("/v1/searches", json={"name": "new", "condition": {"classes": ["person"]}}))
    assert await open_incident(admin, event) == READING
    assert await alerts(admin) == []


async def test_built_in_model_takes_over_at_the_daily_limit(api, server):
    admin, vision = api.admin(), use(api, per_day=1)
    first, second = [await see(api, 1, key=e, box=LARGE, score=0.9) for e in (GATE, YARD)]
    assert await open_incident(admin, first) == READING
    reading = await open_incident(admin, second)
    assert (reading["title"], reading["model"]) == ("Person with a box", LARGE_VISION_MODEL)
    assert (len(server.asked), len({*vision.pictures})) == (1, 3)


async def test_failure_that_costs_nothing_is_tried_again(api, server):
    use(api, "", per_day=1)
    event = await see(api, 1, score=0.9)
    server.will(*[answers(KEY.encode(), 500)] * 2, says(ANSWER))  # also with one picture
    with pytest.raises(LlmError) as failed:
        await describe_next(api)
    assert KEY not in str(failed.value)
    assert await describe_next(api)
    assert await description(api.admin(), event) == READING


@pytest.mark.parametrize("answer", ["Sorry, I can't help.", "Sajnos ebben nem tudok segíteni."])
async def test_declined_description_is_left_to_the_built_in_model(api, server, answer):
    server.will(says(answer))
    first, second = [await see(api, 1, key=e, box=LARGE, score=0.9) for e in (GATE, YARD)]
    use(api, "")
    assert await open_incident(api.admin(), first) is None
    use(api)
    assert (await open_incident(api.admin(), second))["model"] == LARGE_VISION_MODEL


async def test_pictures_of_an_arrival_are_not_those_of_the_stay(api, monkeypatch):
    times, crop = [], api.application.describer.playback.crop

    async def note_time(key, at_us, *more):
        times.append(at_us)
        return await crop(key, at_us, *more)

    monkeypatch.setattr(api.application.describer.playback, "crop", note_time)
    await see_car(api, 0, 0, 1, 2, still=False)
    car = await see_car(api, 0, 8, 60, 120, 199, still=True)
    assert await open_incident(api.admin(), car) == READING
    assert max(times) <= T0 + 6 * S


async def test_model_without_eyes_leaves_it_to_the_built_in_one(api, server):
    vision, event = use(api), await see(api, 1, score=0.9)
    vision.sentence = "It is hard to tell."
    server.will(refuses("this model does not support image input"))
    assert [await describe_next(api), await describe_next(api)] == [True, False]
    stored = ok(await api.admin().get(f"/v1/events/{event}"))
    assert (stored["description"], stored["described_by"]) == ("", LARGE_VISION_MODEL)


@pytest.mark.parametrize(("model", "per_day"), [(VISION_MODEL, 5), (LARGE_VISION_MODEL, 0)])
async def test_smaller_model_and_limit_of_zero_describe_nothing(api, model, per_day):
    vision = use(api, model, connected=None, per_day=per_day)
    assert await open_incident(api.admin(), await see(api, 1, score=0.9)) is None
    assert not vision.pictures
