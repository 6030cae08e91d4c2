"""An answer never reads as "no" while a region is silent."""

import re

import pytest
from tests.unit.ask.test_service import FakeData, TalkingModel, ask, person

_DENIAL = re.compile(r"\b(no|none|nobody|nothing|kein\w*|niemand|nichts|nadie|ning\w+)\b", re.I)
_PEOPLE = person("a", 900, 890), person("b", 600, 590)


def without_north(events=()) -> FakeData:
    data = FakeData(2, events)
    data.silent = ["north"]
    return data


@pytest.mark.parametrize("events", [(), _PEOPLE])
@pytest.mark.parametrize(
    "question",
    [
        "was anybody there today?", "is anybody there now?", "how many people are there now?",
        "were there people or dogs today?", "when was the last person?", "anything unusual today?",
        "did anybody say fire?", "did a person climb the fence?", "what happened today?",
        "which was the busiest hour today?", "were there more people today than yesterday?",
        "War heute jemand da?",
    ],
)  # fmt: skip
def test_answer_names_the_region_and_denies_nothing(question, events):
    reply = ask(question, without_north(events))
    assert "Region north" in reply.answer
    assert "Region north" in reply.coverage
    assert not _DENIAL.search(reply.answer), reply.answer
    assert reply.refused or events


@pytest.mark.parametrize(
    ("question", "count", "region"),
    [
        ("how many people today?", "At least 2 ", "north did not"),
        ("show me people today", "At least 2 ", "north did not"),
        ("Wie viele Personen waren heute da?", "Mindestens 2 ", "north hat nicht"),
        ("¿Cuántas personas hubo hoy?", "Al menos 2 ", "región north"),
    ],
)
def test_count_is_a_minimum(question, count, region):
    answer = ask(question, without_north(_PEOPLE)).answer
    assert answer.startswith(count)
    assert region in answer


def test_plan_of_a_language_model_gets_the_same_wording():
    chat = TalkingModel("was there a dog?")
    reply = ask("犬はいましたか", without_north(), chat.model)
    assert (reply.by, reply.refused) == ("m", True)
    assert reply.answer.startswith("I can't tell. Region north")
