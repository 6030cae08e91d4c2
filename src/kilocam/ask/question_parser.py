"""Turns a sentence in English into a plan: intent, classes, cameras, time and other words.

A sentence that a plan cannot express is refused, with examples of what works: half an answer would
be a wrong one. The parts of the grammar are in `grammar/`.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, tzinfo

from kilocam.ask.grammar import follow_ups, intents
from kilocam.ask.grammar.alerts import read_alert
from kilocam.ask.grammar.breakdowns import cut_breakdown
from kilocam.ask.grammar.cited_event import read_event_question, read_neighbour, read_open_question
from kilocam.ask.grammar.clauses import QuestionContext, read_clause
from kilocam.ask.grammar.comparisons import read_comparison
from kilocam.ask.grammar.conditions import read_absence, read_hits
from kilocam.ask.grammar.idioms import remove_politeness, remove_request
from kilocam.ask.grammar.quantities import read_asked_quantities
from kilocam.ask.grammar.recognition.sentences import read_recognised
from kilocam.ask.grammar.refusals import (
    NO_COMPARISON,
    TOO_MUCH,
    TWO_QUESTIONS,
    check_plan,
    refusal,
    refuse_words,
)
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.sequences import read_sequence
from kilocam.ask.imported_scope import name_film
from kilocam.ask.plan import NO_CONDITION, Intent, QuestionPlan
from kilocam.ask.reads.types import NO_SETUP, RecognitionSetup, list_films
from kilocam.core.names import NamedCamera
from kilocam.events.search.named_cameras import as_named
from kilocam.events.search.query_parser import normalise_characters
from kilocam.fleet.rules import CameraZone

MAX_LENGTH = 500
EVENT_ID = re.compile(r"\b[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}\b")
_TOPICS = re.compile(
    r"(help|what (?:\w+ ){0,4}(?:can|could|should) (?:i ask(?: you)?|you (?:do|answer)))"
    r"|(?:how far back|.*\boldest)(?: (?:do|does|can|i|we|my|our|the|you))* "
    r"(?:footage|recording|video)s?(?: (?:go|reach|i|we|you|have))*"
)


def parse_question(
    text: str,
    *,
    cameras: Sequence[str | NamedCamera],
    now_us: int,
    zone: tzinfo = UTC,
    previous: QuestionPlan | None = None,
    zone_names: Sequence[str] = (),
    rules: Sequence[CameraZone] = (),
    is_alert: bool = False,
    setup: RecognitionSetup = NO_SETUP,
) -> QuestionPlan:
    """Parse a question, a search or a request for an alert.

    Args:
        text: the sentence.
        cameras: the cameras that the caller may see.
        now_us: the time now.
        zone: the time zone of its times.
        previous: the plan of the last answer, which the sentence may continue.
        zone_names: the zones of the cameras.
        rules: their other drawn rules.
        is_alert: it is an alert, even without words such as "tell me when".
        setup: has the names of boxes and their states.

    Raises:
        UnsupportedQuestion: no plan can express it.
        InvalidEventRequest: its time cannot be read.
    """
    asked = normalise_characters(text).lower()
    if len(asked) > MAX_LENGTH:
        raise refusal(TOO_MUCH)
    if found := EVENT_ID.search(asked):
        is_similar = re.search(r"\b(?:similar|like|alike|resembl\w*|same)\b", asked)
        return QuestionPlan(intent=Intent.SIMILAR if is_similar else Intent.EVENT, event=found[0])
    context = QuestionContext(
        cameras=as_named(cameras),
        zone_names=zone_names,
        now_us=now_us,
        zone=zone,
        previous=previous,
        rules=rules,
        setup=setup,
    )
    asked = remove_politeness(asked)
    if not is_alert and (found := _TOPICS.fullmatch(remove_request(asked).rstrip("?.! "))):
        return QuestionPlan(intent=Intent.CAMERAS, topic="help" if found[1] else "oldest footage")
    if films := list_films(context.cameras):
        asked = name_film(
            asked, films, context.cameras, has_cited=bool(previous and previous.cited)
        )
    plan = read_alert(asked, context, is_alert=is_alert)
    plan = plan or read_recognised(remove_request(asked), context, _read_question)
    plan = apply_remainder(plan, plan.remainder)  # the intent may have changed since
    if plan.versus:
        plan = replace(
            plan, versus=replace(plan.versus, further=plan.further, changes=plan.changes)
        )
    check_plan(plan, now_us)
    return plan


def _read_question(sentence: str, context: QuestionContext) -> QuestionPlan:
    refuse_words(sentence, TWO_QUESTIONS)
    text, unit, wants_none = cut_breakdown(sentence)
    plan = (
        read_sequence(text, context, _read_one)
        or read_absence(text, context, _read_one)
        or read_hits(text, context, _read_one)
        or _read_one(text, context)
    )
    if unit and plan.intent is not Intent.COUNT:
        raise refusal(NO_COMPARISON)
    return replace(plan, per=unit, fewest=wants_none, present=False) if unit else plan


def _read_one(sentence: str, context: QuestionContext) -> QuestionPlan:
    text, has_marker = follow_ups.remove_marker(sentence)
    if plan := read_neighbour(text, context) or read_comparison(text, context):
        return plan
    if context.previous and (
        earlier := follow_ups.read_earlier(text, follow_ups.previous_plan(context), context)
    ):
        return earlier
    plain = read_clause(text, context)
    if plan := read_open_question(plain, context):
        return plan
    clause = intents.read_special_intent(plain)
    is_whole = clause.plan.intent is Intent.BUSIEST or (
        clause.plan.asks_who and bool(plain.plan.cameras or plain.plan.from_us)
    )
    if clause.plan.intent is not Intent.PEAK:
        clause = read_asked_quantities(clause)
    if (
        not is_whole
        and clause.plan.further == NO_CONDITION
        and (
            plan := intents.read_view_question(plain)
            or intents.read_footage_question(plain)
            or read_event_question(plain, context)
        )
    ):
        return plan
    if follow_ups.is_fragment(clause, context, has_marker=has_marker):
        return follow_ups.read_fragment(clause, context, sentence)
    return intents.finish_question(clause, intents.read_things(clause), context)
