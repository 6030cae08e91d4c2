"""A frozen, black or covered camera proves no absence."""

import re
from dataclasses import replace

import pytest
from tests.unit.ask.test_answer_kinds import House
from tests.unit.ask.test_service import ask
from tests.unit.ask.test_unknown_things import Yard, seen

QUESTION = "was there a person at door-0 in the last hour?"


@pytest.mark.parametrize("fault", ["frozen", "black", "covered"])
def test_camera_that_was_blind_most_of_the_time_cannot_tell(fault):
    reply = ask(QUESTION, Yard(seen("f", fault, 3000, still=True)))
    assert reply.verdict == "cannot tell"
    assert f"it was {fault} from " in reply.doubt


def test_short_fault_is_the_doubt_of_a_no():
    reply = ask(QUESTION, Yard(seen("f", "covered", 3000)))
    assert reply.verdict == "no"
    assert "it was covered from " in reply.doubt


def test_fault_is_named_in_the_language_of_the_question():
    reply = ask("War heute jemand da?", Yard(seen("f", "covered", 3000)))
    assert "Kamera verdeckt von " in reply.answer


@pytest.mark.parametrize(
    "question", [QUESTION.replace("door-0", "door-1"), "did anybody talk in the last hour?"]
)
def test_fault_hides_neither_sound_nor_another_camera(question):
    reply = ask(question, Yard(seen("f", "covered", 3000, still=True)))
    assert reply.verdict == "no"
    assert "covered" not in reply.answer


class Skipped(House):
    """Analysis has failed on nine tenths of the footage."""

    async def analysis(self, cameras, from_us):
        found = await super().analysis(cameras, from_us)
        windows = {"looked": 1000, "skipped": {"failed": 9000}}
        return [replace(each, windows=replace(each.windows, **windows)) for each in found]


@pytest.mark.parametrize(
    "question",
    [
        "was there a car today?",
        "how many cars were there today?",
        "when was the last car?",
        "show me cars",
        "how long did a car stay yesterday?",
    ],
)
def test_footage_that_was_not_analysed_is_not_denied(question):
    reply = ask(question, Skipped())
    assert "can't tell" in reply.headline
    assert "not analysed" in reply.doubt
    assert ("No car" in reply.answer, reply.verdict == "no") == (False, False)


@pytest.mark.parametrize(
    "question",
    ["was there a person or a car today?", "is anybody there?", "where is a person now?"],
)
def test_match_in_little_analysed_footage_denies_nothing_else(question):
    reply = ask(question, Skipped(seen("p", "person", 3000)))
    assert not re.search("no cars|None", reply.answer)
    assert reply.verdict != "no"
