"""Sounds, states, parcels and faces in Review, counts, outputs and Home Assistant."""

import asyncio
import json
from dataclasses import replace
from datetime import UTC

import pytest
from pyarrow import parquet
from testlib.clock import FakeClock
from testlib.sample_windows import make_contribution, window_at
from tests.fakes.known_people import know_people, pass_by
from tests.fakes.tenant_home import home_of
from tests.fakes.whole_api import GATE, ok
from tests.integration.api.test_incidents import get

from kilocam.alerts.outputs.cursors import make_dead_letter
from kilocam.alerts.outputs.home_assistant.bridge import HomeBridge
from kilocam.alerts.outputs.parquet import ParquetOutput
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import format_time, now_us
from kilocam.core.settings import StreamSettings
from kilocam.events import EnrichmentStore, EventFilter
from kilocam.events.kinds.state_boxes import BoxState, PresentState, StateExample
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.store.enrichments import SoundStore
from kilocam.events.store.lasting_events import put_lasting_contributions
from kilocam.fleet import DocumentStore
from kilocam.fleet.people.directory import PeopleDirectory

pytestmark = pytest.mark.asyncio
S, T0 = 1_000_000, window_at(0).start_us


async def add(api, window, label, *, digit="1", seconds=1, **attributes):
    """`digit` tells how a state began; see `is_state_change`."""
    made = make_contribution(window, window, key=GATE, label=label)
    boxes = made.boxes[0], replace(made.boxes[0], at_us=made.first_us + seconds * S)
    made = replace(made, event_id=made.event_id[:-1] + digit, boxes=boxes, **attributes)
    async with api.stores.database.for_tenant("default") as transaction:
        await put_lasting_contributions(transaction, GATE, [made])


async def add_visit(api, **settings):
    documents = DocumentStore(api.stores.database)
    await know_people(documents, "default", ["gate"], {"a1": "Anna"}, **settings)
    await add(api, 2, "state", state_box="Garden gate", state="open")
    await add(api, 3, "package", state="delivered")
    for window, sound in ((4, "barking"), (5, "breaking glass")):
        await add(api, window, "sound", sound=sound, text=sound)
    await pass_by(api, 0, "known", "a1")
    await pass_by(api, 1, "stranger")


async def sent(api):
    people = PeopleDirectory(
        api.stores.fleet.documents, rules=api.stores.fleet.rules
    ).load_for_outputs
    source = EventChangeSource(api.stores.events, "default", people=people)
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while len(items := (await source.read("", 99)).items) < 6:
            await asyncio.sleep(0.02)
    return sorted(items, key=lambda each: each.start_us)


async def test_card_tells_all_four_and_hides_faces_from_viewers(api):
    await add_visit(api)
    [card] = (await get(api.admin()))["items"]
    assert " ".join(each["text"] for each in card["story"]).endswith(
        '"Anna" was recognised, a stranger was there, "Garden gate" was "open", '
        "a parcel was delivered and a sound was heard (breaking glass)."
    )
    assert sum(each["events"] for each in card["classes"]) == 6
    [card] = (await get(await api.user("Ben", role="viewer")))["items"]
    assert [e["class"] for e in card["recognised"]] == ["state", "package", "sound", "sound"]
    assert not any(word in json.dumps(card) for word in ("Anna", "stranger"))
    for label in ("sound", "state", "package"):
        [card] = (await get(api.admin(), **{"class": label}))["items"]
        assert {each["class"] for each in card["recognised"]} == {label}


async def test_only_the_change_of_a_state_is_activity(api):
    await add(api, 0, "state", digit="0", seconds=100, state_box="gate", state="closed")
    await add(api, 50, "state", seconds=400, state_box="gate", state="open")
    await add(api, 100, "state", digit="3", state_box="bay", state="free")
    await api.see(GATE, 200)
    person, change = (await get(api.admin()))["items"]
    assert [each["class"] for each in person["classes"]] == ["person"]
    assert change["start"] == change["end"] == format_time(T0 + 100 * S)
    counts = await DigestService(api.stores.database, UTC).count_events(
        "default", EventFilter(), [T0, T0 + 900 * S]
    )
    assert {each.label: each.by_part[0] for each in counts} == {"person": 1, "state": 2}


@pytest.mark.parametrize("is_allowed", [False, True])
async def test_outputs_get_faces_only_if_an_administrator_allows_it(api, tmp_path, is_allowed):
    await add_visit(api, outputs_get_names=is_allowed)
    items = await sent(api)
    async with ParquetOutput(StreamSettings(name="p", kind="parquet", path=str(tmp_path))) as out:
        await out.deliver(items, "")
    rows = parquet.read_table(next(tmp_path.rglob("*.parquet"))).to_pylist()
    faces = ["Anna", "stranger"] if is_allowed else ["", ""]
    for bodies in (rows, [each.body for each in items]):
        told = [
            e["name"] or e["face"] or e["person_id"] or e["state"] or e["sound"] for e in bodies
        ]
        assert told == [*faces, "open", "delivered", "barking", "breaking glass"]
    assert not any(
        each in ("Anna", "a1") for each in make_dead_letter(items[0], "", 0).body.values()
    )


async def test_home_assistant_gets_sensors_for_all_four(api):
    await add_visit(api, outputs_get_names=True)
    area = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1]], "classes": ["package"]}
    ok(await api.admin().put("/v1/cameras/gate/rules/step", json=area))
    await SoundStore(api.stores.database).start_live_audio(GATE, T0 - 86_400 * S)
    boxes, states = StateBoxStore(api.stores.database), ("open", "closed")
    box = await boxes.add(GATE, "Garden gate", (0, 0, 1, 1), [BoxState(name=e) for e in states])
    stream = StreamSettings(name="home", kind="mqtt", url="mqtt://broker")
    home = home_of(api, stream)
    bridge = HomeBridge(stream, home, clock := FakeClock(T0 + 20 * S), "status")

    async def update(items):
        return {t.removeprefix("kilocam/default/gate/"): e for t, e in await bridge.update(items)}

    topics = await update(await sent(api))
    wanted = {
        "state/garden-gate": "None",
        "parcel": "delivered",
        "parcel/delivered": "ON",
        "parcel/taken": "OFF",
        "face/name": "Anna",
        "face/stranger": "ON",
        "face/known": "ON",
        "sound/breaking-glass": "ON",
        "sound/smoke-alarm": "OFF",
        "class/state": None,
    }
    assert {path: topics.get(path) for path in wanted} == wanted
    for at_us, state in enumerate(states):
        example = StateExample(at_us=T0 + at_us, state=state, model="m", appearance=b"")
        await boxes.put_example("default", box.id, example, b"")
    await boxes.report("default", box.id, PresentState(state="open", seen_us=now_us()))
    clock.advance(40 * S)
    topics = await update([])
    assert (topics["state/garden-gate"], topics["face/name"]) == ("open", "None")


async def test_audio_is_unanalysed_until_both_speech_and_sounds_are_done(api):
    speech, sounds = EnrichmentStore(api.stores.database), SoundStore(api.stores.database)
    start_us = T0 - 86_400 * S
    for store in (speech, sounds):
        await store.start_live_audio(GATE, start_us)
    for store, seconds, done_s in ((sounds, 5, 0), (speech, 9, 5)):
        await store.save_silence([(GATE, start_us, start_us + seconds * S)])
        [span] = (await api.stores.events.unanalysed_audio("default", ["gate"]))["gate"]
        assert span.start_us == start_us + done_s * S
