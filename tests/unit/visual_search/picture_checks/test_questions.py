"""From a description to questions, and from their answers to a verdict."""

import random

import pytest

from kilocam.visual_search.picture_checks.questions import UNSURE, PictureConditions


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
