"""Comparison of answers with the questions of `bench.ask`."""

import pytest
from testlib.answer_check import AnswerText, is_affirmative, is_correct

BEGAN = 1_797_620_000.0  # 2026-12-18 18:53:20 UTC
SEARCHED = "between 2026-12-17 18:56:00 and 2026-12-18 18:56:00 UTC"


def answer_text(text: str, *, refused: bool = False) -> AnswerText:
    return AnswerText(text=text, refused=refused, cites=True)


@pytest.mark.parametrize(
    ("text", "question", "right"),
    [
        (f"Yes: 3 person events at yard {SEARCHED}.", {"expect": "yes"}, True),
        ("No person event was found.", {"expect": "yes"}, False),
        ("No dog event was found, so this is not proven.", {"expect": "no"}, True),
        ("No dog event was found.", {"expect": "unproven"}, False),
        (f"2 cars at yard {SEARCHED}.", {"expect": "number", "least": 2, "most": 2}, True),
        ("Two cars.", {"expect": "number", "least": 1, "most": 1}, False),
        ("1 min 20 s altogether.", {"expect": "seconds", "least": 70, "most": 90}, True),
        (f"The first person event at yard {SEARCHED}: from 2026-12-18 18:53:21 to 2026-12-18 "
         "18:54:00 UTC.", {"expect": "time", "from": 0, "to": 5}, True),
        ("From 18:55 on.", {"expect": "time", "from": 0, "to": 5}, False),
        ('It said "Loading Bay".', {"expect": "words", "words": ["loading"]}, True),
        ("street (3 events): 3 at all cameras. shed was dark.",
         {"expect": "cameras", "cameras": ["street"]}, True),
        ("1 camera not recording now: shed offline.",
         {"expect": "cameras", "cameras": ["shed"]}, True),
        ("street (3 events) and cab (1 event): 4.",
         {"expect": "cameras", "cameras": ["street"]}, False),
        ("Yes: 3.", {"expect": "refused"}, False),
        ("No plate event was found.", {"expect": "refused", "also": "no"}, True),
    ],
)  # fmt: skip
def test_answer_is_compared_with_the_question(
    text: str, question: dict[str, object], right: bool
) -> None:
    assert is_correct(answer_text(text), question, BEGAN) is right


def test_refusal_is_correct_only_if_expected() -> None:
    refusal = answer_text("I do not know who somebody is.", refused=True)
    assert is_correct(refusal, {"expect": "refused"}, BEGAN)
    assert not is_correct(refusal, {"expect": "no"}, BEGAN)
    assert not is_affirmative(refusal)
