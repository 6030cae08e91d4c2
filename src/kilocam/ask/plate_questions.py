"""Understands questions that name a number plate, a known name, or known or unknown plates."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from kilocam.ask.caller_data import CallerData
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.core.languages import translate, translate_count
from kilocam.core.types.object_classes import VEHICLE
from kilocam.core.types.plates import PLATE_LABELS, looks_like_plate
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.public_event import describe_plate
from kilocam.events.search.lexicon import class_of
from kilocam.events.search.plate_mentions import (
    PlateMention,
    find_mentions,
    names_lists,
    names_plates,
)
from kilocam.events.search.query_parser import has_meaning, normalise_characters
from kilocam.events.search.vocabulary import COMMON_WORDS, STOP_WORDS
from kilocam.events.types import Event, EventFilter

_MAX_SHOWN = 10
_FRAME_WORDS = COMMON_WORDS | STOP_WORDS | {"today", "back", "again"}
"""In "plate AB 12 last seen", these are no part of the plate."""

Parse = Callable[[str], QuestionPlan]


async def plan_for_plates(question: str, data: CallerData, parse: Parse) -> QuestionPlan | None:
    """The plan of a question about plates; None if it is about something else.

    A name or bare number that the caller finds on no vehicle is left to the other plans, which
    search OCR text. So the answer does not tell which names are on lists.

    Raises:
        InvalidEventRequest: it asks for known or unknown plates, and cannot be answered.
    """
    text = normalise_characters(question).lower()
    known = await data.known_plates()
    if known is None:
        if names_lists(text):
            raise _switched_off_error()
        return None
    plans = []
    for mention in find_mentions(text, known, _free_words(text, parse)):
        try:
            plan = _plan(text, mention, parse)
        except InvalidEventRequest:
            if mention.is_certain:
                raise
            continue
        if mention.is_certain:
            return plan
        if plan.intent is Intent.ALERT and not mention.wanted.known.entries:
            continue  # the grammar reads a single plate, also one that was never seen
        if _may_be_unseen(plan, data) and PLATE_LABELS.issuperset(plan.labels) and not plan.text:
            return plan
        if not plan.text and PLATE_LABELS.issuperset(plan.labels):
            plans.append((mention, plan))
    for kind in ("exact", "near"):
        for mention, plan in plans:
            wanted = EventFilter(plates=mention.wanted.restrict(kind))
            if (await data.events(wanted, newest_only=True))[0]:
                return plan
    unseen = [each for each in plans if each[0].plate and names_plates(text)]
    plain = [each for each in unseen if _FRAME_WORDS.isdisjoint(each[0].plate.split())]
    return next((plan for _, plan in (*plain, *reversed(unseen))), None)


async def resolve_plates(plan: QuestionPlan, data: CallerData) -> QuestionPlan:
    """Add the filter for `plate_words` to a plan that a client sent, or that continues one.

    Raises:
        UnsupportedQuestion: the caller finds no such plate, whether it is on a list or not.
    """
    if not plan.plate_words or plan.plates is not None:
        return plan
    known = await data.known_plates()
    if known is None:
        raise _switched_off_error()
    text = normalise_characters(plan.plate_words).lower().replace('"', "")
    mentions = find_mentions(text if names_plates(text) else f'"{text}"', known, bool)
    if not looks_like_plate(text):  # "family" is a name before it is the plate FAM1LY
        mentions.sort(key=lambda each: not each.wanted.known.entries)
    for mention in mentions:
        if names_lists(text) and not mention.is_certain:
            continue  # "known" could also be the plate KN0WN
        wanted = EventFilter(plates=mention.wanted)
        is_known = mention.is_certain or mention.plate or _may_be_unseen(plan, data)
        if is_known or (await data.events(wanted, newest_only=True))[0]:
            return _with_plates(plan, mention, plan.plate_words)
    if data.silent_regions():
        raise UnsupportedQuestion(translate("I can't tell."))
    raise UnsupportedQuestion(translate("I found no plate for {name}.", name=repr(text)))


def describe_plates(events: Sequence[Event]) -> str:
    """The sentences that end an answer about plates."""
    plates = list(dict.fromkeys(map(describe_plate, events)))
    shown = ", ".join(plates[:_MAX_SHOWN])
    if len(plates) > _MAX_SHOWN:
        shown = translate("{names} and {count} more", names=shown, count=len(plates) - _MAX_SHOWN)
    near_count = sum(each.plate_match == "near" for each in events)
    parts = (
        plates and translate("Plates: {plates}.", plates=shown),
        near_count
        and translate_count(
            near_count,
            "In {count} event, one character differs.",
            "In {count} events, one character differs.",
        ),
        translate("Plates that could not be read, or that you may not see, do not count."),
    )
    return " ".join(each for each in parts if isinstance(each, str))


def _may_be_unseen(plan: QuestionPlan, data: CallerData) -> bool:
    """An alert waits for a name on a list before its vehicle has come."""
    return plan.intent is Intent.ALERT and data.sees_plate_lists()


def _plan(text: str, mention: PlateMention, parse: Parse) -> QuestionPlan:
    words = re.findall("[a-z]+", re.split(r"\b(?:except|but)\b", mention.rest())[0])
    names_vehicle = any(class_of(word) in PLATE_LABELS for word in words)
    rest = mention.rest("" if names_vehicle else VEHICLE)
    is_verb_lost = text.startswith("has ") and not rest.startswith("has ")  # "has plate AB 12 been"
    plan = parse(f"has {rest}" if is_verb_lost else rest)
    typed = text[len(mention.before) : len(text) - len(mention.after)].strip('" ')
    if mention.is_certain:
        typed = "unknown plates" if mention.wanted.keys is None else "known plates"
    return _with_plates(plan, mention, typed)


def _with_plates(plan: QuestionPlan, mention: PlateMention, typed: str) -> QuestionPlan:
    return replace(
        plan,
        plates=mention.wanted,
        plate_description=mention.description,
        plate_words=typed,
        versus=plan.versus and _with_plates(plan.versus, mention, typed),
    )


def _switched_off_error() -> UnsupportedQuestion:
    return UnsupportedQuestion(translate("An administrator has switched number plates off."))


def _free_words(text: str, parse: Parse) -> Callable[[str], bool]:
    try:
        plan = parse(text)
    except InvalidEventRequest:
        return lambda word: word not in COMMON_WORDS and not has_meaning(word)
    owners = (e for e in plan.unseen.split() if plan.intent is Intent.ALERT or e.endswith("'s"))
    words = (*plan.words, *owners)
    return {*words, *re.findall(r"[^\W_]+", " ".join(words))}.__contains__
