"""Explains words that no event contains.

Whether a person climbed a fence or was the postman is in no field, and seldom in a text. "None was
found" would be read as "no".
"""

import difflib
from collections.abc import Sequence
from contextlib import suppress

from kilocam.ask.caller_data import CallerData, ToolRefused
from kilocam.ask.grammar.clauses import Clause
from kilocam.ask.grammar.quantities import read_quantities
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan, UnusableAlert
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_clock, join_parts, join_words
from kilocam.ask.wording.event_text import (
    at_camera,
    describe_classes,
    quote,
    quote_description,
    quote_words,
)
from kilocam.ask.wording.match_text import describe_matches
from kilocam.core.languages import ENGLISH, current_language, name_colours, translate
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.near_speech import describe_said_words
from kilocam.events.search.query_parser import labels_of_class, normalise_characters
from kilocam.events.search.vocabulary import CLOTHING_WORDS, COLOURS
from kilocam.events.types import Event, EventFilter, SearchResult

_MIN_SIMILARITY = 0.6
"""Similarity of a word with one or two wrong letters."""


def describe_unmatched_words(others: PlanResult, words: Sequence[str], said: Sequence[str]) -> str:
    """Say that no text contains `words`, and what was found without them.

    Args:
        others: events that match the rest of the question.
        words: words that are no class, colour, camera or time.
        said: those of them that a transcript has.
    """
    if others.is_partial:
        return translate("I can't tell.")
    is_description = list(words) == [others.plan.description]
    quoted = quote_description(words[0]) if is_description else quote_words(words)
    unknown = translate(
        "I can't recognise {words}, and no sign, speech or caption has all of your words."
        if others.plan.labels or len(words) > 1
        else "I can't recognise {words}, and no sign, speech or caption mentions it.",
        words=quoted,
    )
    if said:
        unchecked = translate("I can't check the pictures for {words}.", words=quoted)
        unknown = join_parts(unchecked if others.plan.labels else "", describe_said_words(said))
    rest = translate(
        "Without it I found {matches}."
        if others.has_all
        else "Without it I found at least {matches}.",
        matches=describe_matches(others, len(others.events)),
    )
    return f"{unknown} {mark_doubt(Doubt.READING, rest)}"


def describe_search_limits(answer: SearchResult) -> str:
    """Say which words of a search were ignored, and what was found without them."""
    if not answer.unmatched_words:
        return ""
    colours = [word for word in answer.unmatched_words if word in COLOURS]
    clothes = CLOTHING_WORDS if current_language() == ENGLISH else ()
    names = [
        (word if word.endswith("s") else f"{word}s") if word in clothes else quote_words([word])
        for word in answer.unmatched_words
        if word not in colours
    ]
    missing = join_words([name_colours([each]) for each in colours], "or")
    text = join_parts(
        translate("I can't recognise {words}.", words=join_words(names, "or")) if names else "",
        translate("Nothing {colours} was found.", colours=missing) if colours else "",
    )
    if not answer.found or answer.wanted is None:
        return text
    plan = QuestionPlan(
        intent=Intent.FIND,
        labels=tuple(dict.fromkeys(x for label in answer.wanted.labels for x in _labels_of(label))),
        colours=tuple(sorted(answer.matched_words & COLOURS)),
    )
    others = describe_classes(plan) if plan.labels or plan.colours else translate("other events")
    return join_parts(text, translate("Here are {things}.", things=others))


def describe_unapplied(text: str) -> str:
    """Say that a search in English does not check "with a dog" or "at least 3"."""
    plain = QUOTED.sub(" ", normalise_characters(text).lower())
    with suppress(UnusableAlert):  # its words are reported as unmatched
        further = read_quantities(
            Clause(original=text, text=plain, plan=QuestionPlan(intent=Intent.FIND))
        ).plan.further
        if further.with_classes or further.min_count:
            return translate("A search finds single objects, whatever else was in view.")
    return ""


def _labels_of(name: str) -> tuple[str, ...]:
    return (name,) if name == CYCLIST else labels_of_class(name)


async def find_similar_spelling(data: CallerData, found: PlanResult) -> tuple[str, list[Event]]:
    """Search texts with a similar spelling; return a sentence about them, and the events."""
    plan = found.plan
    query = " ".join([*plan.words, *plan.phrases])
    wanted = EventFilter(
        cameras=plan.cameras, labels=plan.labels, from_us=found.from_us, to_us=found.to_us
    )
    try:
        matches = await data.search(query, wanted, limit=3)
    except ToolRefused:
        return "", []
    similar = [each.event for each in matches if _has_similar_word(query, each.event.text)]
    if not similar:
        return "", []
    shown = [
        f"{at_camera(quote(each.text), each.camera)}, {format_clock(each.start_us)}"
        for each in similar
    ]
    return " " + translate("Spelt most like it: {texts}.", texts="; ".join(shown)), similar


def _has_similar_word(query: str, text: str) -> bool:
    """Whether a word of the text is similar to one of the question."""
    text_words = text.lower().split()
    return any(
        difflib.get_close_matches(word, text_words, n=1, cutoff=_MIN_SIMILARITY)
        for word in query.split()
    )
