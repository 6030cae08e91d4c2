"""Spliced sentences and changed plans are read or refused, and each plan survives its client."""

import random
from contextlib import suppress
from dataclasses import replace

from bench.plans import FILES, read_file
from tests.unit.ask.recognising_home import DAYS, Home
from tests.unit.ask.test_alert_sentences import CONDITIONS, REFUSALS, TRANSLATED, Shop, read
from tests.unit.ask.test_recognition import ALERTS, ANSWERS
from tests.unit.ask.test_service import TalkingModel, ask

from kilocam.alerts.condition import check_condition
from kilocam.ask.grammar.recognition.stand_in import STAND_IN
from kilocam.ask.plan import Intent
from kilocam.ask.public_plan import Plan, from_public, to_public
from kilocam.ask.question_parser import parse_question
from kilocam.events.errors import InvalidEventRequest

SITE = {"cameras": ["front-door", "driveway", "back-yard"], "now_us": 1_798_288_200_000_000}
CITED = "0123abcd-0123-4567-89ab-0123456789ab"
NOISE = [*"\"'~,?{\\\0é犬²", "99", "25:61", '"a b"', "or", "not", "{0}", "9" * 30, "0 minutes"]
ROUNDS = 2000


def spliced(chance):
    files = [path for path in FILES if path.name.startswith("en")]
    texts = [each.texts[-1].split() for path in files for each in read_file(path)]
    for _ in range(ROUNDS):
        one, other = chance.choices(texts, k=2)
        noise = chance.choices(NOISE, k=chance.random() < 0.2)
        yield [*one[: chance.randrange(9)], *noise, *other[chance.randrange(6) :]]


def test_any_sentence_is_refused_or_its_plan_comes_back_unchanged():
    previous = None
    for words in spliced(random.Random(1)):
        try:
            plan = parse_question(" ".join(words), previous=previous, zone_names=["lawn"], **SITE)
        except InvalidEventRequest:
            continue
        plan = replace(plan, cited=CITED)
        previous = from_public(Plan.model_validate_json(to_public(plan).model_dump_json()), **SITE)
        assert previous == plan, words


def test_any_words_of_a_plan_are_read_or_refused():
    chance = random.Random(2)
    for words in spliced(chance):
        classes = chance.sample(["person", "vehicle", "cyclist", "speech"], chance.randrange(3))
        plan = Plan(intent=chance.choice(list(Intent)), classes=classes, words=words)
        with suppress(InvalidEventRequest):
            assert "\0" not in from_public(plan, **SITE).text


def test_spliced_alerts_are_refused_or_give_a_valid_condition():
    chance = random.Random(3)
    texts = [each.split() for each in (*CONDITIONS, *REFUSALS, *TRANSLATED)]
    for _ in range(ROUNDS // 2):
        one, other = chance.choices(texts, k=2)
        noise = chance.choices([*NOISE, "§", "by", "no", "0"], k=chance.random() < 0.3)
        text = " ".join([*one[: chance.randrange(9)], *noise, *other[chance.randrange(6) :]])
        with suppress(InvalidEventRequest):
            condition = read(text or "?", Shop()).condition
            assert condition.filled_fields(), text
            if not condition.problems:
                check_condition(condition)


def test_spliced_messages_and_rewordings_are_read_or_explained():
    chance = random.Random(4)
    texts = [each.texts[-1] for path in FILES if "typed" in path.name for each in read_file(path)]
    for _ in range(ROUNDS // 4):
        one, other, reworded = chance.choices(texts, k=3)
        text = one[: chance.randrange(70)] + chance.choice([*NOISE, ", ", ". ", " "] + [" "] * 9)
        text += other[chance.randrange(20) :]
        assert ask(text, Shop(rules=[]), TalkingModel(reworded).model).answer, text


def test_spliced_sentences_about_recognised_things_get_an_answer():
    chance, plan = random.Random(5), None
    texts = [each.split() for talk in (*ANSWERS, *ALERTS) for each in talk.split(" >> ")]
    for _ in range(ROUNDS // 4):
        one, other = chance.choices(texts, k=2)
        noise = chance.choices(NOISE, k=chance.random() < 0.2)
        text = " ".join([*one[: chance.randrange(9)], *noise, *other[chance.randrange(6) :]])
        reply = ask(text or "?", Home(*DAYS), previous=plan)
        assert reply.answer, text
        assert STAND_IN not in f"{reply.answer} {reply.plan}", text
        plan = reply.plan and Plan.model_validate_json(reply.plan.model_dump_json())
