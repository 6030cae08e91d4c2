"""Checks whether an answer in text form matches `ask_questions.toml`, regardless of its wording.

Only the obvious parts count: the first words, the first number and the first times.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from kilocam.events.search.time_parser import NUMBERS

_CAMERAS = ("yard", "dock", "street", "cab", "shed")
_NO = re.compile(r"(?:no|nobody|nothing|none|0)\b")
_OPEN = re.compile(r"not proven|not recorded|no footage|nothing was recorded|cannot be ruled out")
_SEARCHED = re.compile(r"between \S+(?: \S+)? and \S+(?: \S+)?|up to \d\S+(?: \d\S+)?")
"""The period that was searched; answers may mention it."""
_CLOCK = re.compile(r"(?:(\d{4}-\d\d-\d\d) )?\b(\d\d):(\d\d)(?::(\d\d))?\b")
_DURATION = re.compile(r"\b(?:(\d+) min(?:utes?)?(?: and)? ?)?(?:(\d+) s(?:ec\w*)?\b)?")


@dataclass(frozen=True, slots=True, kw_only=True)
class AnswerText:
    """An answer of the API."""

    text: str
    refused: bool
    cites: bool


def is_affirmative(answer: AnswerText) -> bool:
    """Whether the answer says that something was there."""
    return not answer.refused and not _NO.match(answer.text.lower())


def is_correct(answer: AnswerText, question: Mapping[str, Any], began: float) -> bool:
    """Whether the answer is right; `began` is second 0 of the times in the question."""
    expect: str = question["expect"]
    if answer.refused or expect == "refused":
        return answer.refused == (expect == "refused") or _also(answer, question)
    return _matches(answer, question, began) or _also(answer, question)


def _also(answer: AnswerText, question: Mapping[str, Any]) -> bool:
    return "also" in question and not is_affirmative(answer) and not answer.refused


def _matches(answer: AnswerText, question: Mapping[str, Any], began: float) -> bool:
    text = answer.text.lower()
    match question["expect"]:
        case "yes":
            return text.startswith("yes") and answer.cites
        case "no":
            return not is_affirmative(answer)
        case "unproven":
            return not is_affirmative(answer) and bool(_OPEN.search(text))
        case "number":
            return bool(question["least"] <= _number(text) <= question["most"])
        case "seconds":
            return bool(question["least"] <= _duration(text) <= question["most"])
        case "time":
            # Answers give the start and the end of an event.
            times = [at - began for at in _times(text, began)][:2]
            return any(question["from"] <= at <= question["to"] for at in times)
        case "words":
            return is_affirmative(answer) and any(word in text for word in question["words"])
        case "cameras":
            first = re.split(r"[:.]\s", text)[0]
            if _number(first) >= 0 and not any(each in first for each in _CAMERAS):
                first = re.split(r"\.\s", text)[0]  # "1 camera not recording now: shed …"
            named = {each for each in _CAMERAS if re.search(rf"\b{each}\b", first)}
            return named == set(question["cameras"])
        case other:
            raise ValueError(f"ask_questions.toml: unknown value {other!r} of expect")


def _number(text: str) -> int:
    """The first number that is not a time; -1 if there is none."""
    for word in re.findall(r"[a-z]+|\d+", _CLOCK.sub(" ", _SEARCHED.sub(" ", text))):
        if word.isdigit() or word in NUMBERS:
            return NUMBERS[word] if word in NUMBERS else int(word)
    return -1


def _duration(text: str) -> int:
    """The first duration in seconds; -1 if there is none."""
    for minutes, seconds in _DURATION.findall(text):
        if minutes or seconds:
            return int(minutes or 0) * 60 + int(seconds or 0)
    return -1


def _times(text: str, began: float) -> list[float]:
    """All times in the text; without a date they belong to the day of `began`."""
    day = f"{datetime.fromtimestamp(began, UTC):%Y-%m-%d}"
    return [
        datetime.fromisoformat(f"{date or day}T{hour}:{minute}:{second or '00'}+00:00").timestamp()
        for date, hour, minute, second in _CLOCK.findall(_SEARCHED.sub(" ", text))
    ]
