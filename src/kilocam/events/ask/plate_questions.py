"""Understands questions that name a number plate, a known name, or known or unknown plates."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from kilocam.core.types.object_classes import VEHICLE
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events.ask.caller_data import CallerData
from kilocam.events.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.events.ask.text_format import format_count
from kilocam.events.ask.vocabulary import COMMON_WORDS
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.public_event import describe_plate
from kilocam.events.search.plate_mentions import PlateMention, find_mentions, names_lists
from kilocam.events.search.query_parser import class_of, has_meaning, normalise_characters
from kilocam.events.types import Event, EventFilter

_MAX_SHOWN = 10

Parse = Callable[[str], QuestionPlan]


async def plan_for_plates(question: str, data: CallerData, parse: Parse) -> QuestionPlan | None:
    """The plan of a question about plates; None if it is about something else.

    A plate or name that the caller finds on no vehicle is left to the other plans, which search
    OCR text. So the answer does not tell which names are on lists.

    Raises:
        InvalidEventRequest: it asks for known or unknown plates, and cannot be answered.
    """
    text = normalise_characters(question).lower()
    known = await data.known_plates()
    if known is None:
        if names_lists(text):
            raise UnsupportedQuestion("An administrator has switched number plates off.")
        return None
    plans = []
    for mention in find_mentions(text, known, _free_words(text, parse)):
        try:
            plan = _plan(mention, parse)
        except InvalidEventRequest:
            if mention.is_certain:
                raise
            continue
        if mention.is_certain:
            return plan
        if not plan.text and PLATE_LABELS.issuperset(plan.labels):
            plans.append((mention, plan))
    for kind in ("exact", "near"):
        for mention, plan in plans:
            wanted = EventFilter(plates=mention.wanted.restrict(kind))
            if (await data.events(wanted, newest_only=True))[0]:
                return plan
    return None


def describe_plates(events: Sequence[Event]) -> str:
    """The sentences that end an answer about plates."""
    plates = list(dict.fromkeys(map(describe_plate, events)))
    more = f" and {len(plates) - _MAX_SHOWN} more" if len(plates) > _MAX_SHOWN else ""
    near_count = sum(each.plate_match == "near" for each in events)
    parts = (
        plates and f"Plates: {', '.join(plates[:_MAX_SHOWN])}{more}.",
        near_count and f"In {format_count(near_count, 'event')}, one character differs.",
        "Plates that could not be read, or that you may not see, do not count.",
    )
    return " ".join(each for each in parts if isinstance(each, str))


def _plan(mention: PlateMention, parse: Parse) -> QuestionPlan:
    words = re.findall("[a-z]+", mention.rest())
    names_vehicle = any(class_of(word) in (VEHICLE, *PLATE_LABELS) for word in words)
    plan = parse(mention.rest("" if names_vehicle else VEHICLE))
    return replace(plan, plates=mention.wanted, plate_description=mention.description)


def _free_words(text: str, parse: Parse) -> Callable[[str], bool]:
    try:
        words = parse(text).words
    except InvalidEventRequest:
        return lambda word: word not in COMMON_WORDS and not has_meaning(word)
    return {*words, *re.findall(r"[^\W_]+", " ".join(words))}.__contains__
