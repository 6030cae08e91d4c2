"""Reads an answer to a yes/no question. Nothing else of the model's text is used."""

import math
import re
from typing import Any

from kilocam.core.llm.refusals import is_refusal

ANSWER_TOKENS = 16
"""OpenAI's newer models refuse a lower limit."""
TOP_TOKENS = 5
"""Probabilities to ask for; some endpoints allow no more."""
_MAX_LENGTH = 200
_FIRST_WORD = re.compile(r"[\W_]{0,20}(?:answer\W{1,5})?([a-z]+)")
_NO_ANSWER = re.compile(
    r"no (?:image|picture|photo)|^\W*no (?:se|es|me|te|le|hay|puc|podemos)\b", re.IGNORECASE
)
"""The model has got no picture, or its "no" is the Spanish "not"."""


def parse_yes_no(text: str, logprobs: Any) -> float | None:  # Any: JSON of the endpoint
    """The probability of "yes"; None for a refusal, or if neither yes nor no comes first.

    It is 1 or 0, unless `logprobs` has the probabilities of the answer's first token.
    """
    word = _first_word(text)
    sentence = text[:_MAX_LENGTH].partition(".")[0]
    if word not in ("yes", "no") or is_refusal(sentence) or _NO_ANSWER.search(sentence):
        return None
    shares = {"yes": 0.0, "no": 0.0}
    try:
        first = logprobs["content"][0]
        # After reasoning, the first token is not the answer.
        for each in first["top_logprobs"] if _first_word(first["token"]) == word else ():
            if (other := _first_word(each["token"])) in shares and each["logprob"] <= 0:
                shares[other] += math.exp(each["logprob"])
    except LookupError, TypeError, AttributeError, OverflowError:
        shares[word] = 0.0
    return shares["yes"] / sum(shares.values()) if shares[word] else float(word == "yes")


def _first_word(text: str) -> str:
    match = _FIRST_WORD.match(text.lstrip()[:80].lower())
    return match[1] if match else ""
