"""Stories, counts at a line and misheard speech, from stored windows."""

from dataclasses import replace

import pytest
from testlib.sample_windows import T0, VERSION, S, make_contribution, make_result
from tests.fakes.question_gateway import text_event
from tests.fakes.whole_api import GATE, ok
from tests.integration.api.test_incidents import get
from tests.integration.events.rules.test_hits import LINE

from kilocam.analysis import TimedBox
from kilocam.core import parse_time
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules

pytestmark = pytest.mark.asyncio

HEARD = "Please leave the pencil with our neighbour"
STORY = (
    'A person in red came from the left, went in through "Shop door", was in view '
    f'for 8 s and went off to the right. Somebody said "{HEARD}".'
)


async def walk_in(api, **more):
    ok(await api.admin().put("/v1/cameras/gate/rules/door", json=LINE | {"title": "Shop door"}))
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    for number, x in enumerate((0.0, 0.2, 0.35, 0.7, 0.9)):
        box = TimedBox(at_us=T0 + 2 * number * S, box=(x, 0.3, 0.1, 0.4), score=0.9)
        seen = replace(make_contribution(0, number, colours=("red",)), boxes=(box,), **more)
        heard = [text_event(number, "speech", HEARD, GATE)] if number == 1 else []
        await writer.write(make_result(number, seen, *heard))


async def story_of(client, **given):
    (card,) = (await get(client, **given))["items"]
    return card["story"]


def text_of(story):
    return " ".join(each["text"] for each in story)


async def post(client, path, **body):
    return ok(await client.post(f"/v1/{path}", json=body))


async def test_review_and_summary_tell_the_same_story(api):
    await walk_in(api)
    admin = api.admin()
    story = await story_of(admin)
    assert text_of(story) == STORY
    came, crossed, _, left, spoke = ((parse_time(each["at"]) - T0) / S for each in story)
    assert (round(came), 4 <= crossed <= 6, round(left), round(spoke)) == (0, True, 8, 2)
    assert "Eine Person in Rot kam von links" in text_of(await story_of(admin, language="de"))
    assert "se fue por la derecha" in text_of(await story_of(admin, language="es"))
    summary = await post(admin, "ask", plan={"intent": "summary"})
    assert summary["sections"][0]["stories"][0][1:] == story
    assert STORY in summary["answer"]
    for direction, count in (("left_to_right", 1), ("right_to_left", 0)):
        plan = {"intent": "count", "further": {"rules": ["door"], "direction": direction}}
        answer = await post(admin, "ask", plan=plan)
        assert len(answer["citations"]) == count
        assert answer["headline"].count('1 person came in through "Shop door"') == count


async def test_second_look_at_an_earlier_picture_does_not_hide_the_way_out(api):
    await walk_in(api)
    middle, edge = (
        TimedBox(at_us=T0 + second * S, box=(x, 0.3, 0.1, 0.4), score=0.9)
        for second, x in ((8, 0.5), (9, 0.9))
    )
    writer, seen = WindowWriter(api.stores.database, VERSION), make_contribution(0, 4)
    await writer.write(result := make_result(4, replace(seen, boxes=(edge,))))
    await writer.add_objects(result.window, [replace(seen, boxes=(middle,))])
    assert "went off to the right" in text_of(await story_of(api.admin()))


async def test_story_has_a_plate_only_for_those_who_may_see_it(api):
    admin, viewer = api.admin(), await api.user("Ben", role="viewer")
    await walk_in(api, label="car", plate="M AB 1234")
    mask = {"kind": "mask", "polygon": [[0, 0], [0.05, 0], [0.05, 1], [0, 1]]}
    ok(await admin.put("/v1/cameras/gate/rules/street", json=mask))
    assert "1234" in text_of(await story_of(admin))
    assert "1234" not in text_of(await story_of(viewer))


async def test_speech_is_found_despite_a_misheard_word(api):
    await walk_in(api)
    admin, other = api.admin(), await api.user("Ben", grants=[{"cameras": ["yard"]}])
    for words in ('"leave the parcel"', "leave parcel neighbour", "leave car neighbour"):
        found = await post(admin, "search", query=words)
        assert [(e["text"], e["near_match"]) for e in found["items"]] == [([HEARD], True)], words
        assert not (await post(other, "search", query=words))["items"]
        for question in (words, f"did anybody say {words}?"):
            answer = await post(admin, "ask", question=question)
            assert HEARD in answer["headline"], (question, answer["answer"])
            assert "near match" in answer["doubt"]
            assert answer["verdict"] != "yes"
            assert "pencil" not in (await post(other, "ask", question=question))["answer"]
    assert not (await post(admin, "search", query='"leave the pencil"'))["items"][0]["near_match"]
    assert "near match" not in (await post(admin, "ask", question='"leave the pencil"'))["answer"]


async def test_misheard_speech_is_found_by_classes_colours_and_cameras(api):
    case = "the blue food case is standing near the fountain"
    pencil, truck, tar = "put the pencil by the yard", "a wide truck", "the silver tar is outside"
    cooker = "der Kocher steht neben dem Brunnen"
    writer = WindowWriter(api.stores.database, VERSION)
    for number, text in enumerate((case, pencil, truck, tar, cooker, "we sit in the yard")):
        await writer.write(make_result(number, text_event(number, "speech", text, GATE)))

    async def check(words, heard):
        found = (await post(api.admin(), "search", query=words))["items"]
        answer = (await post(api.admin(), "ask", question=words))["answer"]
        if heard is None:
            assert not any(each["text"] for each in found), words
            assert "near match" not in answer, words
        else:
            assert (found[0]["text"], found[0]["near_match"]) == ([heard], True), words
            assert heard in answer, words
            assert "near match" in answer or heard == cooker, words

    for words, heard in {
        "suitcase near the fountain": case,
        "blue suitcase near the fountain": case,
        "suitcase near the fountain at gate": case,
        "suitcase near the fountain at yard": None,
        "was there a suitcase near the fountain?": case,
        "a white truck": truck,
        "did anybody say put the parcel by the yard?": pencil,
        "the silver car is outside": tar,
        "der Koffer steht neben dem Brunnen": cooker,
        "car in the yard": None,
    }.items():
        await check(words, heard)
    for number, label in enumerate(("suitcase", "dog"), 10):
        await writer.write(make_result(number, make_contribution(number, number, label=label)))
    await check("suitcase near the fountain", case)
    await check("dog near the fountain", None)


async def test_word_of_a_transcript_is_not_called_unknown(api):
    await walk_in(api)
    for words in ("person with a pencil", "pencil zebra trombone"):
        note = (await post(api.admin(), "search", query=words))["note"]
        answer = (await post(api.admin(), "ask", question=words))["answer"]
        assert 'recognise "pencil"' not in note + answer
        assert "Somebody said" in answer
