"""Lists of events by sound, state and face."""

from dataclasses import replace

import pytest
from testlib.sample_windows import make_contribution, make_result

from kilocam.events import AttributeFilter, EventFilter
from kilocam.events.public_event import event_title

pytestmark = pytest.mark.asyncio


async def store(env, *changes):
    for n, each in enumerate(changes):
        await env.windows.write(make_result(n, replace(make_contribution(n, n), **each)))


async def find(env, access_filter=None, **wanted):
    wanted = EventFilter(attributes=AttributeFilter(**wanted))
    return (await env.queries.events("default", wanted, access_filter=access_filter)).items


async def test_state_is_found_in_any_case(env):
    pairs = [("TÜR", "Offen"), ("TÜR", "zu"), ("Tor", "Offen")]
    await store(env, *({"label": "state", "state_box": b, "state": s} for b, s in pairs))
    [event] = await find(env, state_boxes=("Tür",), states=("offen", "halb"))
    assert event_title(event, "yard") == "TÜR Offen at yard"


async def test_sound_of_an_earlier_release_is_found_by_its_text(env):
    await store(
        env,
        {"label": "sound", "text": "siren"},
        {"label": "sound", "text": "siren", "sound": "siren"},
        {"label": "sound", "text": "barking"},
        {"label": "text", "text": "siren"},
    )
    assert [each.sound for each in await find(env, sounds=("siren",))] == ["siren", "siren"]


async def test_hidden_face_gives_no_match(env):
    async def hide_faces(events):
        return [replace(each, face="") for each in events]

    await store(env, {"label": "person", "face": "stranger"})
    assert len(await find(env, faces=("stranger",))) == 1
    assert not await find(env, hide_faces, faces=("stranger",))
