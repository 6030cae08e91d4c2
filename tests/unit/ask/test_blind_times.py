"""A frozen, black or covered camera proves no absence."""

import pytest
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
