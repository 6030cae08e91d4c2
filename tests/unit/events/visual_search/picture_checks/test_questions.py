"""From a description to questions, and from their answers to a verdict."""

import random

import pytest

from kilocam.events.visual_search.picture_checks.opposites import opposite_question
from kilocam.events.visual_search.picture_checks.questions import (
    UNSURE,
    PictureConditions,
    read_answer,
)


@pytest.mark.parametrize(
    ("description", "shown", "absent"),
    [
        ("\ufeffA FedEx truck.\r\n", "a fedex truck", ()),
        ("a worker without a helmet", "a person", ("a helmet",)),
        ("without wearing a mask", "a person", ("a mask",)),
        ("a man without a helmet or a vest", "a man", ("a helmet", "a vest")),
        ("a man without a hat and without gloves", "a man", ("a hat", "gloves")),
        ("someone without a helmet on a bicycle", "a person on a bicycle", ("a helmet",)),
        ("a van without a ladder on the roof", "a van", ("a ladder on the roof",)),
    ],
)
def test_negation_is_taken_out(description, shown, absent):
    assert PictureConditions.parse(description) == PictureConditions(shown, absent)


@pytest.mark.parametrize(
    ("person", "helmet", "fits"),
    [(0.9, 0.01, True), (0.9, 0.4, None), (0.9, UNSURE, None), (0.9, 0.9, False), (0.1, 0, None)],
)
def test_absence_needs_a_clear_no_in_a_readable_picture(person, helmet, fits):
    assert PictureConditions.parse("a worker without a helmet").verdict([person, helmet]) is fits


def test_any_text_gives_plain_questions():
    chance = random.Random(1)
    parts = [*" ,\n\0\ud800é{}", " without ", " and ", " with ", "a man", "<|im_end|>", "[INST]"]
    for _ in range(3000):
        conditions = PictureConditions.parse("".join(chance.choices(parts, k=chance.randrange(12))))
        text = "".join(conditions.questions)
        assert text.isprintable()
        assert not set(text) & set("<>[]|{}")
        assert conditions.verdict([UNSURE] * len(conditions.questions)) is None


@pytest.mark.parametrize(
    ("question", "opposite"),
    [
        ("is the garage door closed", "is the garage door open"),
        ("is the gate open", "is the gate closed"), ("is the light on", "is the light off"),
        ("is the bin on the street", "is the bin not on the street"),
        ("is there a package", "is there no package"), ("is there no snow", "is there any snow"),
        ("is it raining", "is it not raining"), ("is the door not shut", "is the door shut"),
        ("is the dark car there", "is the dark car missing"), ("", "not"),
    ],
)  # fmt: skip
def test_opposite_question(question, opposite):
    assert opposite_question(question) == opposite


@pytest.mark.parametrize(
    ("yes", "opposite", "answer"),
    [(0.8, 0.1, True), (0.1, 0.8, False), (0.04, 0.02, None), (0.9, 0.7, None), (0.05, 0.52, None)],
)
def test_whole_picture_needs_one_clear_yes_and_one_no(yes, opposite, answer):
    assert read_answer(yes, opposite) is answer


@pytest.mark.parametrize(
    ("shown", "opposite", "answers", "fits"),
    [
        ("a truck", "a car", [0.9, 0.1], True), ("a truck", "a car", [0.1, 0.9], False),
        ("a truck", "a car", [0.9, 0.9], None), ("a truck", "a car", [0.01, 0.01], None),
        ("a man in a hat", "a man without a hat", [0.9, 0.9], None),
        ("a man in a hat", "a man without a hat", [0.83, 0.46], None),
        ("a man in a hat", "a man without a hat", [0.97, 0.37], True),
        ("a truck", "a car", [0.7, 0.4], True),
        ("a man with a hat", "a man without a hat", [0.01, 0.1], False),
        ("a person on a bicycle", "a person on foot", [0.3, 0.1], None),
        ("a person on a bicycle", "a person on foot", [0.01, 0.1], None),
        ("a person on a bicycle", "a person on foot", [0.3, 0.7], False),
    ],
)  # fmt: skip
def test_strict_check_also_asks_the_opposite(shown, opposite, answers, fits):
    conditions = PictureConditions(shown, is_strict=True)
    assert conditions.questions[1].startswith(f"Is this {opposite}?")
    assert conditions.verdict(answers) is fits
