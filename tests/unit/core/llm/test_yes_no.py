"""Answers to yes/no questions, as endpoints word them."""

import math

import pytest

from kilocam.core.llm.yes_no import parse_yes_no


@pytest.mark.parametrize(
    ("text", "yes"),
    [
        ("Yes.", 1), ("\n **YES**, a hat", 1), ("Answer: no", 0), ("\ufeffNo.\r\n", 0),
        ("Not sure", None), ("Yesterday", None), ("A sign says yes", None), ("", None),
    ],
)  # fmt: skip
def test_only_the_first_word_counts(text, yes):
    assert parse_yes_no(text, None) == yes


@pytest.mark.parametrize(("first", "yes"), [(" Yes", 0.75), ("<think>", 1)])
def test_probabilities_count_if_they_are_those_of_the_answer(first, yes):
    shares = {" Yes": 0.5, "yes": 0.1, "No": 0.2, "The": 0.2}
    top = [{"token": token, "logprob": math.log(share)} for token, share in shares.items()]
    logprobs = {"content": [{"token": first, "top_logprobs": top}]}
    assert parse_yes_no("Yes.", logprobs) == pytest.approx(yes)
