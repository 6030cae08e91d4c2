"""Typos, small talk, suggestions, and the check of a model's sentence."""

from datetime import date

import pytest
from tests.unit.ask.test_alert_sentences import RULES, Shop
from tests.unit.ask.test_service import NOW, FakeData, TalkingModel, ask, person

from kilocam.ask import RewordingModel
from kilocam.ask.grammar.dates import write_dates
from kilocam.ask.plan import UnclearQuestion
from kilocam.ask.question_language import translate_question
from kilocam.ask.question_parser import parse_question
from kilocam.ask.reading.spelling import correct_typos
from kilocam.core.llm import LlmError, LlmFailure

UNREAD = "tot up the red cars at the gate yesterday, old bean, except trucks"
PLAIN = "how many red cars at the gate yesterday except trucks"


@pytest.mark.parametrize(
    ("typed", "read_as"),
    [
        ("show truks at the loading doc yesturday", "show trucks at the loading dock yesterday"),
        ("alret me if somone is at the gate", "alert me if someone is at the gate"),
        ("wieviele fahrzege gestren", "wieviele fahrzeuge gestern"),
        ("my bike is gone!! who was at the gate last night", "who was at the gate last night"),
        ("I was out for lunch, can you check whether there was a dog at the gate today",
         "can you check whether there was a dog at the gate today"),
        ("I was out for lunch, can you check whether there was a dog at the gate",
         "can you check whether there was a dog at the gate"),
        ("We were away since Friday, did any cars come?", "did any cars come since friday?"),
        ("The cat is missing, when did you last see her?", "when did you last see the cat?"),
        ("were there any cars yesterday?", ""),
        ("Hello, were there any cars yesterday?", ""),
    ],
)  # fmt: skip
def test_answer_shows_the_sentence_that_was_read(typed, read_as):
    chat = TalkingModel()
    reply = ask(typed, Shop(), chat.model)
    assert (reply.read_as, chat.requests) == (read_as, [])
    assert reply.plan == ask(read_as or typed, Shop()).plan is not None


@pytest.mark.parametrize(
    "text",
    ["a loud bang near the pool", "a man with a parka", "did Carl come", 'show "truks"',
     "did somebody say truks", "plate CRAS 12", "acme van"],
)  # fmt: skip
def test_words_names_and_quotations_are_not_corrected(text):
    assert correct_typos(text, "en", ["gate"]).text == text


@pytest.mark.parametrize(
    "text",
    [
        "how many cars yesterday, I only care about the rusty ones",
        "show cars, not the parked ones",
        "when did a car come? and how long did the dog stay?",
    ],
)
def test_restriction_is_no_small_talk(text):
    assert ask(text, Shop()).plan is None


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("was anyone in the kitchen last night", "kitchen"),
        ("War gestern jemand im Keller?", "keller"),
        ("¿Hubo alguien en la cocina ayer?", "cocina"),
    ],
)
def test_unknown_place_is_asked_back_with_the_cameras(text, place):
    reply = ask(text, Shop())
    assert (reply.refused, reply.plan) == (True, None)
    assert place in reply.answer
    assert [each.label for each in reply.suggestions] == sorted(Shop().names)
    for each in reply.suggestions:
        plan = ask(each.question, Shop()).plan
        assert (plan.cameras, plan.classes, plan.words) == ((each.label,), ("person",), ())


@pytest.mark.parametrize(
    ("text", "reason", "language"),
    [
        ("how fast was the car at the gate yesterday?", '"how fast"', "en"),
        ("what did the car at the gate yesterday cost?", '"cost"', "en"),
        ("tot up the cars at the gate yesterday", '"tot"', "en"),
        ("Wie schnell war gestern das Auto am Tor?", '"wie schnell"', "de"),
        ("¿Por qué vino ayer un coche al portón?", "por qué", "es"),
    ],
)
def test_refusal_has_its_reason_and_the_nearest_question(text, reason, language):
    reply = ask(text, Shop())
    [near] = reply.suggestions
    assert reason in reply.answer
    assert near.question in reply.answer
    expected = ask("show cars at the gate yesterday", Shop()).plan
    assert ask(near.question, Shop()).plan == expected.model_copy(update={"language": language})


def test_model_rewords_what_the_grammar_has_not_read():
    reply = ask(UNREAD, Shop(), TalkingModel(PLAIN).model)
    assert (reply.read_as, reply.by, reply.plan) == (PLAIN, "m", ask(PLAIN, Shop()).plan)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("gate", "desk"), ("the gate", "the gate or the desk"), ("at the gate", ""),
        ("yesterday", "today"), ("yesterday", "yesterday at 5 pm"), ("yesterday", ""),
        ("cars", "dogs"), ("red", "blue"), ("red", ""), ("cars", "cars with a ladder"),
        ("except trucks", ""), ("cars", "cars for 5 minutes"),
    ],
)  # fmt: skip
def test_sentence_that_adds_or_loses_a_part_is_rejected(old, new):
    steps, sentence = [], PLAIN.replace(old, new)
    assert ask(sentence, Shop()).plan is not None
    reply = ask(UNREAD, Shop(), TalkingModel(sentence).model, steps.append)
    assert (reply.refused, reply.plan, reply.read_as) == (True, None, "")
    assert any("no plan from the model: its sentence" in each.result for each in steps)


def test_missing_model_is_offered_only_where_it_could_help():
    chat = TalkingModel()
    chat.name = str
    assert ask(UNREAD, Shop(), RewordingModel(chat)).missing_model == "smollm2-1.7b"
    assert ask("delete all cars", Shop(), RewordingModel(chat)).missing_model == ""
    assert chat.requests == []


def test_failing_model_is_named_in_the_refusal():
    class Failing(TalkingModel):
        async def complete(self, prompt, text):
            raise LlmError("gone", LlmFailure.BROKEN)

    reply = ask(UNREAD, Shop(), Failing().model)
    assert "language model" in reply.answer
    assert reply.suggestions


def test_name_gives_the_people_but_no_yes():
    data = FakeData(1)
    data.found = [person("a", 50, 40)]
    reply = ask("did Emma come in the last hour?", data)
    assert (reply.refused, len(reply.citations)) == (True, 1)
    assert reply.answer.startswith("I can't tell who")
    assert "who" in ask("tell me when Emma gets home", data).answer


def test_time_of_an_open_door_is_refused_with_its_reason():
    assert "not taught" in ask("how long was the shutter open yesterday", Shop()).answer


@pytest.mark.parametrize(
    ("text", "rules", "direction"),
    [
        ("how many came in?", ("shop-door",), "left_to_right"),
        ("how many customers came in today?", ("shop-door",), "left_to_right"),
        ("how many people came in through the shop door today?", ("shop-door",), "left_to_right"),
        ("how many people entered the shop yesterday", ("shop-door",), "left_to_right"),
        ("how many people entered the building", ("shop-door",), "left_to_right"),
        ("how many went out today", ("shop-door",), "right_to_left"),
        ("how many people left today", ("shop-door",), "right_to_left"),
        ("when did somebody last cross the shop door?", ("shop-door",), ""),
        ("was a car speeding yesterday?", ("limit",), ""),
        ("how many people came in the last hour?", (), ""),
        ("how many people came in the morning?", (), ""),
        ("how many people came in at the desk?", (), ""),
        ("did a dog come in today?", (), ""),
    ],
)
def test_question_names_drawn_rules(text, rules, direction):
    plan = parse_question(text, cameras=Shop().names, now_us=NOW, rules=RULES)
    assert (plan.further.rules, plan.further.direction, plan.words) == (rules, direction, ())


@pytest.mark.parametrize(
    "text",
    [
        "Wie viele Kunden kamen heute herein?",
        "Wie viele Leute sind heute reingekommen?",
        "¿Cuántas personas entraron hoy?",
    ],
)
def test_coming_in_is_one_direction_in_other_languages(text):
    english = translate_question(text, (), "en").english
    plan = parse_question(english, cameras=Shop().names, now_us=NOW, rules=RULES)
    assert plan.further.direction == "left_to_right"


def test_question_has_a_pause_or_a_sequence():
    site = {"cameras": Shop().names, "now_us": NOW}
    pause = parse_question("was the desk unattended for 20 minutes yesterday?", **site)
    assert (pause.cameras, pause.further.absence.for_s) == (("desk",), 1200)
    plan = parse_question("was a dog at the shop within 2 minutes of a red car at the gate", **site)
    related = plan.related
    assert (plan.labels, plan.cameras, related.within_s) == (("dog",), ("shop",), 120)
    assert (related.other.colours, related.other.cameras) == (("red",), ("gate",))


@pytest.mark.parametrize(
    "typed", ["12/23", "23/12", "23.12.", "23.12.26", "12/23/2026", "23-12-2026"]
)
def test_dates_as_people_type_them(typed):
    assert write_dates(typed, date(2026, 12, 26)) == "2026-12-23"


def test_date_with_two_readings_is_asked_back():
    assert write_dates("12/3", date(2026, 12, 26)) == "2026-12-03"
    with pytest.raises(UnclearQuestion) as raised:
        write_dates("12/11", date(2026, 12, 26))
    assert raised.value.choices == ["11 December 2026", "12 November 2026"]


@pytest.mark.parametrize(
    "text", ["what is the man at the gate doing?", "Was macht der Mann am Tor?"]
)
def test_question_asks_for_an_action(text):
    plan = ask(text, Shop()).plan
    assert (plan.action, plan.classes, plan.cameras) == (True, ("person",), ("gate",))


def test_long_number_after_last_does_not_hang_the_parser():
    assert ask(f"cars in the last {'9' * 200} things", Shop()).answer
