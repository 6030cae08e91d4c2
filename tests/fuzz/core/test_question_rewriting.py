"""Any mix of words is translated without an error, and no rule loses a time or a negation."""

import random
import re

import pytest
from bench.plans import FILES, read_file

from kilocam.ask.question_language import translate_question

NOISE = [
    '"',
    ";",
    "_",
    "{0}",
    "$1",
    "[",
    "\0",
    "²",
    "٣",
    "99:99",
    "0",
    "31.",
    "-",
    "ß",
    "🚗",
    "9" * 40,
]
NEGATION = r"\b(?:no|not|never|without|offline|except|nobody)\b"
KEPT = {
    "de": {
        "vorgestern": "2 days ago|vorgestern",
        "nicht": f"{NEGATION}|nicht|away",
        "ohne": "without|ohne",
    },
    "es": {"anteayer": "2 days ago|anteayer", "no": NEGATION, "sin": "without|sin"},
}


def sentences(code):
    return [
        each.texts[-1].split() for path in FILES if path.stem == code for each in read_file(path)
    ]


@pytest.mark.parametrize("code", KEPT)
def test_mixed_words_raise_nothing(code):
    chance, known = random.Random(1), sentences(code)
    for _ in range(400):
        words = [word for each in chance.sample(known, chance.randint(1, 4)) for word in each]
        for _ in range(chance.randrange(6)):
            words[chance.randrange(len(words))] = chance.choice([*NOISE, *words])
        assert len(translate_question(" ".join(words), (), code).english) < 2000


@pytest.mark.parametrize("code", KEPT)
def test_an_added_time_or_negation_is_kept_or_refused(code):
    chance = random.Random(2)
    for words in sentences(code):
        for added, trace in KEPT[code].items():
            at = chance.randint(0, len(words))
            text = " ".join([*words[:at], added, *words[at:]])
            question = translate_question(text, (), code)
            assert question.refusal or re.search(trace, question.english), text
