"""Whatever an endpoint sends as `logprobs`, the answer is a probability."""

import math
import random

from kilocam.core.llm.yes_no import parse_yes_no

JUNK = [None, [], {}, "", "no", 7, -(10**400), math.nan, math.inf, -math.inf, [None], True]


def test_any_probabilities_give_a_probability():
    chance = random.Random(1)

    def damage(value):
        if chance.random() < 0.1:
            return chance.choice(JUNK)
        if isinstance(value, dict):
            return {key: damage(each) for key, each in value.items()}
        return [*map(damage, value)] if isinstance(value, list) else value

    top = [{"token": "Yes", "logprob": -0.5}, {"token": "No", "logprob": -1.0}]
    for _ in range(5000):
        logprobs = damage({"content": [{"token": "Yes", "top_logprobs": top}]})
        assert 0 <= parse_yes_no("Yes", logprobs) <= 1, logprobs
