"""Reads sentences that continue the previous one.

A fragment replaces only the parts that it names: "and yesterday?".
"""

import re
from dataclasses import replace
from datetime import datetime, timedelta

from kilocam.ask.grammar.clauses import Clause, QuestionContext, read_clause
from kilocam.ask.grammar.intents import apply_order, named_intent, read_things
from kilocam.ask.grammar.merging import SUBSET, merge_parts, merge_subject
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.places import unknown_camera_error, with_cameras
from kilocam.ask.grammar.refusals import NO_DATE, NO_RELATION, NOT_UNDERSTOOD, refusal
from kilocam.ask.grammar.schedules.ranges import join_ranges, subtract_ranges
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.grammar.times import NAMES_DAY
from kilocam.ask.plan import FOOTAGE_INTENTS, ImpossibleQuestion, Intent, QuestionPlan
from kilocam.core.languages import translatable
from kilocam.core.schedules.weekly import WeeklyRange, ranges_of
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.place_words import is_place
from kilocam.events.search.vocabulary import COLOURS

_MARKER = re.compile(
    r"^(?:(?:(?:what|how) about|what of|and|then|also|but|only|just|now|no|i meant?"
    r"|make (?:it|that)"
    r"|(?:do )?(?:the )?same(?: thing| question| again| search)?|(?:narrow|limit|filter"
    r"|restrict)(?: it| that)?(?: down)?(?: to| by)?|try|plus|check(?= (?:all|every|the other))"
    r"|do(?= (?:\w+day|th(?:e|is|at)|last|\w+s(?=\W*$))\b))\b(?! one\b| now\b),? )+"
    r"|,? (?:only|instead|too|as well)(?=\W{0,3}$)|(?:(?<=^show )|(?<=^show me ))(?:only|just) "
)
_ADDS = re.compile(r"\b(?:also|too|as well|plus)\b")
_EXCEPTS = re.compile(r"^(?:and |but )?(?:not|never|except|excluding|outside|out of)\b")
_ALL_CAMERAS = re.compile(
    r"\b(?:everywhere|anywhere|(?:all|any|every)(?: of)?(?: the| my)? cameras?)\b"
)
_OTHER_CAMERAS = re.compile(r"\b(?:anywhere else|elsewhere|other cameras?)\b")
_EARLIER = re.compile(
    r"\bthe (?:(day|night|week) before(?: that)?(?! \w)|previous (day|night|week)"
    r"|(day|night|week) after(?: that)?(?! \w)|(?:next|following) (day|night|week))"
)
_NEEDS_SUBJECT = (
    Intent.COUNT, Intent.HOW_LONG, Intent.COLOUR, Intent.WHEN, Intent.WHICH_CAMERA, Intent.PEAK,
)  # fmt: skip
_ANY_SUBJECT = re.compile(
    r"\b(?:events?|objects?|detections?|\w*things?|activit\w+|c[ao]me|visit\w*|pass\w*)\b"
)
SHOW = re.compile(
    r"^(?:clips|videos|pictures|footage)\?$|"
    r"^(?:show|list|any)(?: me| us)?(?: (?:them|all|more|others?|the|clips|videos|pictures))*\W*$"
)


def previous_plan(context: QuestionContext) -> QuestionPlan:
    """Return the previous plan, for all of its events.

    Raises:
        ImpossibleQuestion: there is none.
    """
    if context.previous is None:
        reason = translatable("I can't tell what this refers to, and remember no earlier question.")
        raise refusal(reason, ImpossibleQuestion)
    plan = replace(context.previous, event="", cited="", route="", action=False, look="", topic="")
    is_about_one = plan.intent in (Intent.EVENT, Intent.SIMILAR)
    return replace(plan, intent=Intent.FIND) if is_about_one else plan


def remove_marker(text: str) -> tuple[str, bool]:
    """Return a text without "and", "only" or "what about", and whether it had them."""
    rest, count = _MARKER.subn("", text)
    return rest, bool(count)


def is_fragment(clause: Clause, context: QuestionContext, *, has_marker: bool) -> bool:
    """Whether a sentence needs the previous one."""
    text, plan = clause.text, clause.plan
    words = [word for word in split_words(text) if is_content(word) or kind_of(word)]
    intent = named_intent(text)
    has_previous = context.previous is not None
    if has_marker:
        return has_previous or not (intent and (words or intent is Intent.SUMMARY))
    if SHOW.match(text):
        return plan.from_us is None and not plan.phrases and not plan.zones
    if plan.intent is Intent.BUSIEST:
        return has_previous and not (words or plan.cameras or plan.from_us)
    if (
        SUBSET.search(text)
        or (has_previous and re.match(r"(?:show (?:me )?)?the one\b", text))
        or (_OTHER_CAMERAS.search(text) and len(words) == 1)
    ):
        return True
    if plan.asks_who and len(split_words(clause.original)) == 1:
        return has_previous
    if plan.phrases or plan.intent is Intent.SUMMARY or plan.asks_who:
        return False
    if intent is None and words:
        is_class = len(split_words(text)) == 1 and bool(kind_of(words[0])) and text.endswith("?")
        is_attribute = text.startswith(("with", "wearing")) or COLOURS.issuperset(words)
        return has_previous and ((is_class and plan.from_us is None) or is_attribute)
    if words or _ANY_SUBJECT.search(text):
        return False
    if intent is None:
        has_part = plan.cameras or plan.zones or plan.from_us is not None or plan.min_seconds
        return bool(has_part) and (has_previous or text.endswith("?"))
    is_open = split_words(text) == ["any"] or plan.intent in (Intent.FIRST, Intent.LAST)
    return plan.intent in _NEEDS_SUBJECT or (has_previous and is_open)


def read_earlier(text: str, plan: QuestionPlan, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan for "the day before" or "the day after"; None for other texts."""
    found = _EARLIER.search(text)
    if not found or any(map(is_content, split_words(_EARLIER.sub("", text)))):
        return None
    if plan.from_us is None or plan.to_us is None:
        raise refusal(NOT_UNDERSTOOD)
    step = timedelta(days=7 if "week" in found[0] else 1)
    start, end = (
        datetime.fromtimestamp(at // 1_000_000, context.zone) for at in (plan.from_us, plan.to_us)
    )
    is_whole = (start.hour, start.minute) == (0, 0) and context.now_us - plan.to_us < HOUR_US
    if is_whole:  # all of yesterday, not only up to this hour
        end = start + (step if end - start > timedelta(days=1) else timedelta(days=1))
    step = -step if found[3] or found[4] else step
    from_us, to_us = (int((each - step).timestamp()) * 1_000_000 for each in (start, end))
    return replace(
        plan,
        from_us=from_us,
        to_us=max(min(to_us, context.now_us), from_us + 1),
        now=False,
        away=False,
    )


def read_fragment(clause: Clause, context: QuestionContext, sentence: str) -> QuestionPlan:
    """Return the previous plan with the parts of a fragment; `sentence` still has its marker.

    Raises:
        UnsupportedQuestion: there is no previous plan, or the fragment does not fit it.
    """
    plan = before = previous_plan(context)
    text = "show" if SHOW.match(clause.text) else _OTHER_CAMERAS.sub("", clause.text)
    own = read_things(replace(clause, text=text, plan=replace(clause.plan, intent=Intent.FIND)))
    if own.remainder and not own.labels and is_place(own.remainder[-1]):
        raise unknown_camera_error(own.remainder[-1], context.cameras)
    if plan.intent is Intent.LOOK_NOW and (own.labels or own.remainder or own.from_us is not None):
        raise refusal(NOT_UNDERSTOOD)
    intent = clause.plan.intent if clause.plan.intent is not Intent.FIND else named_intent(text)
    if SHOW.match(text) or (intent is Intent.SUMMARY and text.startswith("which")):
        intent = plan.intent if plan.intent is Intent.LOOK_NOW else Intent.FIND
    if named_intent(text) and plan.intent is Intent.ALERT and plan.further.absence:
        raise refusal(NOT_UNDERSTOOD)  # "how many?" may mean the pauses, or the things
    if intent is None and own.labels and plan.intent in FOOTAGE_INTENTS:
        intent = Intent.FIND
    if intent is Intent.SUMMARY and own.searches_text:
        intent = Intent.QUOTE
    if intent is not None:
        plan = replace(
            plan,
            intent=intent,
            unit=own.unit,
            fewest=own.fewest,
            unusual=own.unusual,
            asks_who=own.asks_who,
            versus=None,
            newest=False,
            per="",
        )
    if plan.intent is Intent.ALERT and own.from_us is not None:
        raise refusal(NO_DATE)
    if _ADDS.search(sentence) or (
        plan.intent is Intent.ALERT
        and re.match(r"and (?!not|never)", sentence)
        and "only" not in sentence
    ):
        own = _added(own, plan, context)
        if own.hours and plan.hours:
            hours = join_ranges([*ranges_of(plan.hours), *ranges_of(own.hours)])
            own, plan = replace(own, hours=None), replace(plan, hours=hours)
    if own.hours and plan.hours and _EXCEPTS.search(sentence):
        try:
            excepted = subtract_ranges([WeeklyRange()], ranges_of(own.hours))
            hours = join_ranges(subtract_ranges(ranges_of(plan.hours), excepted))
        except ValueError:
            raise refusal(NO_RELATION) from None
        own, plan = replace(own, hours=None), replace(plan, hours=hours)
    plan = merge_subject(merge_parts(plan, _on_same_day(own, clause, context)), own, clause.text)
    plan = plan.with_further(**own.further.model_dump(exclude_defaults=True))
    if _OTHER_CAMERAS.search(clause.text) and plan.cameras:
        others = [each.id for each in context.cameras if each.id not in before.cameras]
        if not others:
            raise refusal(NOT_UNDERSTOOD)
        plan = with_cameras(replace(plan, zones=()), others, (), context.cameras)
    elif _ALL_CAMERAS.search(text):
        plan = with_cameras(replace(plan, zones=()), (), (), context.cameras)
    if plan.intent is Intent.CAMERAS and own.from_us is not None and not own.now:
        plan = replace(plan, intent=Intent.COVERAGE)
    if plan.versus:
        plan = replace(plan, versus=merge_subject(merge_parts(plan.versus, own), own, text))
    return apply_order(text, plan)


def _added(own: QuestionPlan, plan: QuestionPlan, context: QuestionContext) -> QuestionPlan:
    """Return the parts of "also the driveway" together with the earlier ones."""
    if own.cameras and plan.cameras:
        cameras = tuple(dict.fromkeys((*plan.cameras, *own.cameras)))
        own = with_cameras(own, cameras, (*plan.groups, *own.groups), context.cameras)
    if own.labels and not own.remainder and plan.intent is not Intent.ANY:
        own = replace(own, labels=tuple(dict.fromkeys((*plan.labels, *own.labels))))
    return own


def _on_same_day(own: QuestionPlan, clause: Clause, context: QuestionContext) -> QuestionPlan:
    """Read "and in the evening?" within the days of the previous question."""
    plan = previous_plan(context)
    if (
        own.from_us is None
        or own.now
        or plan.from_us is None
        or plan.to_us is None
        or NAMES_DAY.search(clause.original)
        or not re.search(r"ing\b|noon|night|\d", clause.original)
    ):
        return own
    if plan.to_us - plan.from_us > DAY_US + HOUR_US:
        hours = read_clause(clause.original, context, Intent.ALERT).plan.hours
        return replace(own, from_us=None, to_us=None, hours=hours)
    if plan.from_us <= own.from_us < plan.to_us:
        return replace(own, to_us=min(own.to_us or 0, plan.to_us))
    day = datetime.fromtimestamp(plan.from_us // 1_000_000, context.zone).date()
    timed = read_clause(f"{clause.original.rstrip('?.! ')} on {day}", context).plan
    return replace(own, from_us=timed.from_us, to_us=timed.to_us)
