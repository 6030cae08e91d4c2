"""When a question goes to the model, what that gets, and how the loop ends."""

from unittest.mock import AsyncMock

import pytest
from tests.unit.ask.conversation.scripted import Script, converse
from tests.unit.ask.recognising_home import DAYS, Home

from kilocam.core.llm import LlmError, LlmFailure

COUNT = [("count", {"classes": ["person"]})]
WRONG = [("count", None)]
LAST = [("find", {"classes": ["person"], "limit": 1})]


@pytest.mark.parametrize("text", ["how many people at the garden yesterday?", "what can I ask?"])
def test_grammar_answers_what_it_reads_whole(text):
    script = Script("Never asked.")
    reply = converse(script, text=text)
    assert (reply.by, reply.results, script.requests) == ("built-in", (), [])


@pytest.mark.parametrize(
    "text",
    [
        "delete Monday's footage",
        "who will come tomorrow?",
        "how many people were in the wine cellar?",
        "what's the average number of visitors, and when should I open?",
        "anything unusual?",
    ],
)
def test_no_refusal_bars_the_model(text):
    reply = converse(Script(COUNT, "7 people came [r1]."), text=text)
    assert (reply.answer, reply.refused) == ("7 people came.", False)


def test_wrong_call_is_explained_once():
    assert converse(Script(WRONG, COUNT, "7 came [r1].")).statements
    script = Script(WRONG, [("count", {"by": "year"})], COUNT)
    reply = converse(script)
    assert (len(script.requests), reply.refused, reply.results) == (2, True, ())


def test_failed_check_is_explained_once():
    script = Script(COUNT, "8 came [r1].", "7 came [r1].")
    assert converse(script).answer == "7 came."
    assert "'8' is not in [r1]" in script.requests[-1][-1]["content"]
    script = Script(COUNT, "8 came [r1].", "9 came [r1].", "7 came [r1].")
    assert (converse(script).statements, len(script.requests)) == ((), 3)


def test_tokens_end_the_calls_and_leave_room_for_an_answer():
    script = Script(COUNT, LAST, "7 came [r1].", tokens=7000)
    assert converse(script).answer == "7 came."
    assert ["Answer now" in each for each in script.results] == [False, True]
    script = Script(COUNT, "7 came [r1].", tokens=20_000)
    assert (converse(script).statements, len(script.requests)) == ((), 1)


def test_failing_model_leaves_the_answer_of_the_grammar():
    script = Script(LlmError("m failed", LlmFailure.BROKEN))
    reply = converse(script, text="My sister wonders. How many people came yesterday?")
    assert script.requests
    assert (reply.by, len(reply.citations)) == ("built-in", 1)
    assert "look at Health" in reply.answer


def test_follow_up_gets_the_conversation_and_its_events():
    first = converse(Script(LAST, "At 02:30 [e1]."))
    assert str(first.plan.cited) == first.citations[0].event_id
    for earlier in ({"history": [first.as_turn("Quand?")]}, {"previous": first.plan}):
        script = Script("It was at garden [e1].")
        reply = converse(script, text="Et où était-ce donc?", **earlier)
        assert (reply.answer, reply.citations) == ("It was at garden.", first.citations)
        assert reply.results[0].footage[0].handle == "e1"
        assert ("Quand?" in script.sent) == ("history" in earlier)


def test_whole_question_after_a_models_answer_stays_with_the_model():
    history = [converse(Script(COUNT, "7 came [r1].")).as_turn("Combien?")]
    script = Script(COUNT, "7 came [r1].")
    assert converse(script, text="how many people?", history=history).by == "m"


def test_names_and_plates_can_be_kept_from_the_model():
    anna = [("find", {"more": {"names": ["Name_A"]}})]
    script = Script(anna, "Name_A came at 12:00 [e1].")
    reply = converse(script, Home(*DAYS), "Est-ce que Anna est venue?", sends_names=False)
    assert reply.answer.startswith("Anna Berg came at 12:00.")
    assert not [each for each in ("Anna", "Berg") if each in script.sent]
    for sends_names in (True, False):
        script = Script([("find", {"classes": ["car"]})], "A car [e1].")
        converse(script, sends_names=sends_names)
        assert ("AB 1234" in script.sent) == sends_names


def test_hidden_name_does_not_reach_the_vision_model():
    data, look = Home(*DAYS), [("look", {"event": "e1", "question": "What does Anna wear?"})]
    data.caption_action = AsyncMock(return_value=data.caption)
    converse(Script(LAST, look, "A coat [r2]."), data, sends_names=False)
    assert data.caption_action.call_args.args[1].question == "What does Name_A wear?"


def test_answer_without_any_call_is_sent_to_the_tools():
    script = Script("12 people came.", COUNT, "7 came [r1].")
    assert converse(script).answer == "7 came."
    assert "Call a tool" in script.requests[1][-1]["content"]
