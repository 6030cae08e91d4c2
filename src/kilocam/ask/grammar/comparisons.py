"""Reads comparisons of two times, cameras or classes: "more cars today than yesterday?"."""

import re
from dataclasses import replace

from kilocam.ask.grammar.clauses import QuestionContext, read_clause
from kilocam.ask.grammar.follow_ups import previous_plan, read_earlier
from kilocam.ask.grammar.intents import read_things
from kilocam.ask.grammar.merging import merge_parts
from kilocam.ask.grammar.refusals import NO_COMPARISON, refusal
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.core.units import DAY_US
from kilocam.events.search.time_parser import NUMBERS

_MORE = r"(?:more|fewer|less|busier|quieter|calmer|higher|lower)"
_AMOUNT = rf"(?:\d+|an?|half|once|twice|{'|'.join(NUMBERS)})\b(?! \w+ ago)"
_SIDES = tuple(
    re.compile(pattern)
    for pattern in (
        rf"(?=.*\b{_MORE}\b)(.*?) than (?!{_AMOUNT})(.+)",
        r"(.*?)\b(?:compare[sd]? (?:to|with|against)|in comparison (?:to|with)"
        r"|versus|vs\b\.?) (.+)",
        r"(?:compare|(?:what is the )?difference (?=.*between))(.+) "
        r"(?:with|to|against|and) (.+)",
        r"(?=.*\bas (?:many|much|busy)\b)(.*) as (?!many|much|busy)(.+)",
        rf"(?=.*\b{_MORE}\b(?<!or more)(?! than))(.+) or (.+)",
    )
)
_COMPARING = re.compile(
    rf"\b(?:{_MORE}(?: or {_MORE})?|(?:up or down)|busy|as|compare|between(?! \d)|it|that)\b"
)
_USUAL = re.compile(r"\b(?:usual|normal|average)(?:ly)?\b")


def read_comparison(text: str, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of a comparison; None if the text is none.

    Raises:
        InvalidEventRequest: the sides differ in something else than time, cameras and classes.
    """
    text = re.sub(r"\b(this (week|month|weekend) \w+ last)\W*$", r"\1 \2", text)
    found = next(filter(None, (pattern.match(text) for pattern in _SIDES)), None)
    if found is None or found[1].count('"') % 2:
        return None
    if re.search(r"\bth(?:e same|is) time\b", text):
        raise refusal(NO_COMPARISON)
    one = _read_side(found[1], context)
    if (
        not _parts(one)
        and not one.remainder
        and (context.previous or not re.search("ier|ter|act", found[1]))
    ):
        one = replace(previous_plan(context), intent=Intent.COMPARE, versus=None, present=False)
    if _USUAL.search(found[2]):
        rest = _read_side(_USUAL.sub("", found[2]), context)
        return replace(merge_parts(one, rest), intent=Intent.SUMMARY, unusual=True)
    other = read_earlier(found[2], one, context) or _read_side(found[2], context)
    if one.remainder != other.remainder and (other.labels or other.remainder):
        raise refusal(NO_COMPARISON)  # "more men than women"
    if not _parts(one) & _parts(other):
        one = merge_parts(one, _read_side(_present_period(other), context))
    is_fewer = re.search(r"\b(?:fewer|less|quieter|calmer|lower)\b", text) and "more" not in text
    return _join_sides(replace(one, fewest=bool(is_fewer)), other)


def _present_period(other: QuestionPlan) -> str:
    """Return the time that "more than last week" is about."""
    if not (
        other.from_us and other.to_us and (days := round((other.to_us - other.from_us) / DAY_US))
    ):
        raise refusal(NO_COMPARISON)
    return {1: "today", 2: "this weekend"}.get(days, "this month" if days > 7 else "this week")


def _join_sides(one: QuestionPlan, other: QuestionPlan) -> QuestionPlan:
    """What only one side names holds for both."""
    first = replace(merge_parts(merge_parts(one, other), one), labels=one.labels or other.labels)
    second = replace(merge_parts(first, other), labels=other.labels or one.labels)
    shared = {(each.hours, each.min_seconds, each.zones, each.away) for each in (first, second)}
    if len(shared) > 1 or first.now or second.now:
        raise refusal(NO_COMPARISON)
    return replace(
        apply_remainder(first, one.remainder), versus=apply_remainder(second, one.remainder)
    )


def _read_side(text: str, context: QuestionContext) -> QuestionPlan:
    return read_things(read_clause(_COMPARING.sub(" ", text), context, Intent.COMPARE))


def _parts(plan: QuestionPlan) -> set[str]:
    named = {"classes": plan.labels, "cameras": plan.cameras, "time": plan.from_us}
    return {name for name, value in named.items() if value}
