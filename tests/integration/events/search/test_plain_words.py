"""Alerts in plain words, and texts that contain the name of a class."""

from dataclasses import replace

import pytest
from testlib.sample_windows import make_contribution, make_result
from tests.fakes.saved_sentences import save_sentence

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.events import EventFilter, InvalidEventRequest

pytestmark = pytest.mark.asyncio
FIRING = [
    "Tell me when a person is at the gate", "someone walks by gate", "person at Große Tür",
    "Notify me when a car pulls into the gate", "Let me know if anyone shows up",
    "please alert me whenever someone in red arrives at the gate", "text me when people come by",
    "Send me a notification when a vehicle is detected", "If somebody approaches, let me know",
    "I want to know when there's a red or a blue car", "watch for people", "warn me about cars",
    "Can you ping me as soon as someone enters the gate?", "email me if there is any movement",
    "tell me when anything happens at the gate", "tell me when someone says fire",
    'alert me when you hear "fire"', "I'd like to be notified when a person is wearing red",
]  # fmt: skip
DEAD = {
    "Tell me when someone leaves a package": "vision model",
    "tell me when a parcel is delivered": "vision model",
    "person with a ladder": "vision model",
    "person at nosuch": "vision model",
    'car "fresh bread"': "never fire",
    "tell me when there is smoke": "never fire",
    "tell me when": "waits for",
}


async def see_everything(env):
    await env.windows.write(
        make_result(
            1,
            make_contribution(1, 1, colours=("red",)),
            make_contribution(1, 1, label="car", colours=("blue",), ordinal=1),
            replace(make_contribution(1, 1, label="speech", ordinal=2), text="there is a fire"),
        )
    )


async def fired(env):
    alerts, _ = await SavedSearchStore(env.database, env.queries).alerts("default")
    return {each.search for each in alerts}


async def test_alert_in_plain_words_fires(env):
    searches = SavedSearchStore(env.database, env.queries)
    for text in (*FIRING, "tell me when a dog comes", "tell me when the gate camera goes offline"):
        assert not (await save_sentence(searches, "default", text, text)).note
    await see_everything(env)
    assert await fired(env) == set(FIRING)


async def test_alert_that_cannot_fire_is_refused_or_has_a_note(env):
    searches = SavedSearchStore(env.database, env.queries)
    for text, reason in DEAD.items():
        with pytest.raises(InvalidEventRequest, match=reason):
            await save_sentence(searches, "default", text, text)
    for text, note in (
        ("let me know when the dog barks", "add yamnet"),
        ("smoke", "a sign, speech"),
        ("package", "Only cameras that report"),
        ("van", "class alone"),
    ):
        assert note in (await save_sentence(searches, "default", text, text)).note


async def test_request_that_an_earlier_release_saved_fires(env):
    await save_sentence(SavedSearchStore(env.database, env.queries), "default", "dog", "dog")
    async with env.database.for_tenant("default") as transaction:
        for text, words in (
            ("Tell me when a person is at gate", "tell"),
            ("someone walks by gate", "walks"),
            ("tell me when a person has a ladder", "tell ladder"),
        ):
            await transaction.execute(
                "insert into saved_search (tenant, name, query, cameras, labels, words, phrases) "
                "values ('default', $1, $1, '{gate}', '{person}', $2, '{}')",
                text,
                words,
            )
    await see_everything(env)
    assert await fired(env) == {"Tell me when a person is at gate", "someone walks by gate"}


async def test_class_word_does_not_hide_speech_and_signs(env):
    said = "The blue suitcase is standing near the fountain"
    await env.windows.write(
        make_result(
            1,
            make_contribution(1, 1, label="suitcase", colours=("red",)),
            replace(make_contribution(1, 1, label="speech", ordinal=1), text=said),
            replace(make_contribution(1, 1, label="text", ordinal=2), text="BEWARE OF THE DOG"),
        )
    )
    for text, labels in {
        "suitcase near the fountain": ["speech", "suitcase"],
        "blue suitcase": ["speech", "suitcase"],
        'suitcase "near the fountain"': ["speech"],
        "beware of the dog": ["text"],
        "suitcase": ["suitcase"],
        "red suitcase": ["suitcase"],
        "dog near the fountain": [],
    }.items():
        answer = await env.queries.search("default", text, EventFilter())
        assert [each.event.label for each in answer.found] == labels, text
        assert not labels or not answer.unmatched_words
    answer = await env.queries.search("default", "suitcase fountain last 2 days", EventFilter())
    page = await env.queries.matches_in_time_order("default", answer)
    assert [each.text for each in page.items] == [said]
    assert (await env.queries.facets("default", answer)).classes == (("speech", 1),)
