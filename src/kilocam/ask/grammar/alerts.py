"""Reads requests for alerts: "tell me when a worker has no helmet at the dock after 10 pm"."""

import re
from dataclasses import replace

from kilocam.ask.grammar.clauses import Clause, QuestionContext, read_clause
from kilocam.ask.grammar.follow_ups import (
    previous_plan,
    read_fragment,
    remove_marker,
)
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.intents import named_intent, read_footage_question, read_things
from kilocam.ask.grammar.merging import merge_parts, merge_subject
from kilocam.ask.grammar.places import unknown_camera_error
from kilocam.ask.grammar.refusals import refusal
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import FOOTAGE_INTENTS, ImpossibleQuestion, Intent, QuestionPlan
from kilocam.core.languages import translatable
from kilocam.events.search.alert_requests import alert_condition, asks_for_alert
from kilocam.events.search.lexicon import DELIVERED_THINGS, WILD_ANIMALS, labels_of, singular
from kilocam.events.search.place_words import is_place

_TELL = r"(?:tell|notify|alert|warn|ping|text|let) (?:me|us)\b"
_REQUESTS = compile_replacements(
    (r"^(?:from now on|in (?:the )?future),? (?:tell me|let me know|(?:alert|notify|warn) me)\b",
     "alert me"),
    (r"^(?:notify|alert|warn) (?:the )?(?:security|staff|guards?|team|everyone)\b", "alert me"),
    (r"^let (?:me|us) know (?=(?:about|of) any)", "alert me "),
    (r"^(?:watch|monitor|keep an eye on) ((?:the|my|our) .{1,60}?) for (?!more|over|\d)(.+)",
     r"watch for \2 at \1"),
    (rf"^(?:watch|monitor|keep an eye on) (.{{1,60}}?),? and ({_TELL}.+)", r"\2 at \1"),
    (rf"^((?:at|after|between|on|from|during|tonight|overnight)\b.{{0,40}}?),? ({_TELL}.+)",
     r"\2 \1"),
    (r"^(?:make|turn|save) (?:that|this|it) (?:into |as )?an alert\b", "alert me about that"),
    (rf"^({_TELL}(?: know)?) only\b", r"\1"),
    (r"^(?:i|we)(?: want| need|'d like| would like) (?=(?:an? )?(?:alert|notification))", "send "),
)  # fmt: skip
_REFERS_BACK = re.compile(
    r"^(?:that|this|it|he|she|they|those|these|them|one)\b|\banother(?: one)?\b|^\W*$"
)
_NO_MEANING = re.compile(r",? (?:but )?only(?: (?:if|when))?\b|\banother\b|^(?:if|when)\b")
_ANYTHING = re.compile(r"\b(?:(?:any|some)thing happens|activity)\b")
_ABSENCE = re.compile(
    r"(?:there is )?(?:nobody|no[ -]one|nothing)\b"
    r"|(?:the|my|our|an?) (?:[\w-]+ ){1,3}(?:is|are|has|have) (?:gone|missing|empty|clear|free)"
    r"(?=\W*$| (?:from|for|again|after|at)\b)"
)
_CHANGE = re.compile(r"(?:at|in|on|after|before|between|from|during|for|if|when|with\w*|week\w+)\b")


def read_alert(text: str, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of an alert, or of a change to the proposed one; None for other sentences.

    Raises:
        InvalidEventRequest: no alert can wait for that.
    """
    bare, has_marker = remove_marker(text)
    request = replace_all(_REQUESTS, bare)
    if asks_for_alert(request):
        return _read_condition(alert_condition(request)[0], context)
    is_proposed = context.previous is not None and context.previous.intent is Intent.ALERT
    is_question = named_intent(bare) and not re.match(r"if|when (?!did|was|were)", bare)
    if not is_proposed or is_question or not (has_marker or _CHANGE.match(bare)):
        return None
    bare = re.sub(r"^(?=\w+ (?:second|minute|hour)s?\b)", "for ", bare)
    return read_fragment(_read_clause(bare, context), context, text)


def _read_clause(condition: str, context: QuestionContext) -> Clause:
    return read_clause(_NO_MEANING.sub(" ", condition), context, Intent.ALERT)


def _read_condition(condition: str, context: QuestionContext) -> QuestionPlan:
    if _ABSENCE.match(condition.strip()):
        reason = translatable("An alert cannot wait for something not to happen.")
        raise refusal(reason, ImpossibleQuestion)
    clause = _read_clause(_ANYTHING.sub("motion", condition), context)
    if (footage := read_footage_question(clause)) and footage.words:
        reason = translatable("For cameras that fail, add a notification rule for faults.")
        raise refusal(reason, ImpossibleQuestion)
    plan = read_things(clause)
    if not plan.cameras and (place := next(filter(is_place, plan.unseen.split()), None)):
        raise unknown_camera_error(place, context.cameras)
    if plan.is_name:
        plan = apply_remainder(replace(plan, is_name=False), plan.remainder)
    if not _REFERS_BACK.search(condition) or ((plan.labels or plan.words) and not context.previous):
        return _with_class(plan)
    before = previous_plan(context)
    if before.intent in (*FOOTAGE_INTENTS, Intent.LOOK_NOW):
        raise refusal(translatable("Please say what the alert waits for."))
    base = QuestionPlan(
        intent=Intent.ALERT, labels=before.together[0] if before.together else before.labels,
        remainder=before.remainder, colours=before.colours, plate_words=before.plate_words,
    )  # fmt: skip
    base = merge_parts(base, replace(before, from_us=None, away=False))
    return _with_class(merge_subject(merge_parts(base, plan), plan, clause.text))


def _with_class(plan: QuestionPlan) -> QuestionPlan:
    """Only a detected object starts an alert, so a package needs the person who brings it."""
    nouns = set(map(singular, plan.remainder))
    if plan.labels or plan.phrases:
        return plan
    if nouns & WILD_ANIMALS:
        return apply_remainder(replace(plan, labels=labels_of("animal")), plan.remainder)
    if nouns & DELIVERED_THINGS:
        return apply_remainder(replace(plan, labels=("person",)), ["with", *plan.remainder])
    return plan
