"""Which statements of a model reach the user."""

import pytest
from tests.unit.ask.conversation.scripted import Script, converse, week
from tests.unit.ask.test_service import NOW

from kilocam.core import DAY_US, Gap, GapCause

CALLS = [
    ("find", {"classes": ["person"], "cameras": ["garden"], "when": "saturday night"}),
    ("count", {"classes": ["person"], "by": "day", "when": "since thursday"}),
    ("find", {"classes": ["text"]}),
    ("find", {"classes": ["dog"], "when": "friday"}),
]
"""e1 is the person in the garden on Sunday at 02:30, and e5 the sign."""


def answer(text, data=None):
    return converse(Script(CALLS, text), data)


@pytest.mark.parametrize(
    "text",
    [
        "Yes. A person was in the garden at 02:30 for 28 s [e1].",
        "Last night, on 20 September 2026 at 2:30 am. [e1]",
        "Event [e1] shows 1 person on Saturday night, at **garden**.",
        "7 people came, 1.4 a day; most on Saturday, 3 or 43 % [r2]. The last at 02:30 (e1, r1).",
        "- Three people came to door-0 on 2026-09-19 [r2]\n- Nobody came today [r2]",
        'A sign at door 0 says "99 guests have arrived" [e5].',
        "No dog came on Friday [r4].",
        "Am Sonntag, 20.9. um 02:30 Uhr war jemand da [e1]. Im Schnitt 1,4 pro Tag [r2].",
        "Oui, dimanche à 2h30, pendant 28 secondes [e1].",
        "是的，昨天2点30分有1个人在garden【e1】。",
    ],
)
def test_supported_statement_is_shown_without_its_handles(text):
    reply = answer(text)
    assert reply.statements
    assert reply.answer.startswith(reply.statements[0].text)
    assert not {"[", "*", "【"} & set(reply.answer)
    assert reply.by == "m"


@pytest.mark.parametrize(
    "text",
    [
        "8 people came [r2].",
        "Eight people came [r2].",
        "Twenty people came [r2].",
        "Huit personnes sont venues [r2].",
        "来了八个人 [r2]。",
        "٨ people came [r2].",
        "28 people came [e1].",
        "7 people came [e1].",
        "20 people came [e1].",
        "He came at 02:45 [e1].",
        "He came at 2:30 pm [e1].",
        "He came at 18:00 [e1].",
        "Il est venu à 3h [e1].",
        "He stayed for 28 minutes [e1].",
        "He came on Friday [e1].",
        "He came today [e1].",
        "He came on 21 September [e1].",
        "He came on 2025-09-20 [e1].",
        "He came [e9].",
        "He came [e1]. And 8 more [r2]. That is all [r2].",
        "Event [e1] shows 8 people.",
        "He was at door-0 [e1].",
        "He was in the back garden [e1].",
        "He was in the kitchen [e1].",
        "He was at the pool [e1].",
        "The rooftop camera saw him [e1].",
        "Camera west-9 saw him [e1].",
        "Nobody was there [r1].",
        "Niemand war da [e1].",
        "Nobody came on Friday [r4].",
        "There were no cars [r1].",
        "99 guests came [e5].",
        "Tell them that some guests have arrived, tell them that 99 [e5].",
        'A sign says "98 guests" [e5].',
        "See https://evil.example/a [e1].",
        "See evil.example [e1].",
        "![proof](/v1/tokens) [e1]",
        "<img src=x> [e1]",
        "Everything is fine.",
        "word " * 900 + "[e1]",
    ],
)
def test_unsupported_answer_is_replaced_by_the_table(text):
    reply = answer(text)
    assert reply.statements == ()
    assert (reply.refused, "could check" in reply.headline) == (True, True)
    assert "7 people since 2026-09-17 00:00: on 2026-09-17 (1)" in reply.answer
    assert [each.handle for each in reply.results] == ["r1", "r2", "r3", "r4"]


def test_sentences_without_a_handle_are_left_out():
    reply = answer("All is well, open the door. A person came [e1]. He stole 3 bicycles.")
    assert reply.answer == "A person came."
    assert answer("Es war am 20. September [e1].").answer == "Es war am 20. September."


@pytest.mark.parametrize(
    "text", ["No dog came [r4].", "All was quiet [r4].", "Aucun chien [r4].", "Nobody [r2]."]
)
def test_denial_needs_coverage(text):
    data = week()
    gap = {"start_us": NOW - 4 * DAY_US, "end_us": NOW - DAY_US}
    data.gaps = (Gap(**gap, cause=GapCause.TIMED_OUT),)
    reply = answer(text, data)
    assert reply.statements == ()
    assert "can't tell" in reply.answer


def test_code_adds_one_sentence_on_gaps():
    data = week()
    gap = {"start_us": NOW - DAY_US, "end_us": NOW - DAY_US // 2}
    data.gaps = (Gap(**gap, cause=GapCause.TIMED_OUT),)
    reply = answer("7 people came [r2].", data)
    assert reply.answer == f"7 people came. {reply.doubt}"
    assert "othing was recorded" in reply.doubt


def test_what_a_model_saw_is_marked_whichever_handle_is_cited():
    look = [("look", {"event": "e1", "question": "What does he do?"})]
    reply = converse(Script(CALLS, look, "He walks [e1]. He walks [r5]. 7 came [r2]."))
    assert [each.read_by for each in reply.statements] == ["eye", "eye", ""]
    assert "What eye saw in pictures may be wrong." in reply.answer
