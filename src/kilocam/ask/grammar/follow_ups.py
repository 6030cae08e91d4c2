"""Reads sentences that continue the previous one.

A fragment replaces only the parts that it names: "and yesterday?". Other sentences ask about the
event that the last answer cited: "where did he go next?".
"""

import re
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Literal

from kilocam.ask.grammar.clauses import (
    Clause,
    QuestionContext,
    read_clause,
    unknown_camera_error,
    with_cameras,
)
from kilocam.ask.grammar.intents import (
    ACTION,
    apply_order,
    named_intent,
    read_things,
)
from kilocam.ask.grammar.merging import SUBSET, merge_parts, merge_subject
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.refusals import NO_DATE, NO_RELATION, NOT_UNDERSTOOD, refusal
from kilocam.ask.grammar.schedules.ranges import join_ranges, subtract_ranges
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.grammar.times import NAMES_DAY
from kilocam.ask.plan import (
    FOOTAGE_INTENTS,
    TEXT_CLASSES,
    ImpossibleQuestion,
    Intent,
    QuestionPlan,
)
from kilocam.core.languages import translatable
from kilocam.core.schedules.weekly import WeeklyRange, ranges_of
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.named_cameras import is_place
from kilocam.events.search.query_parser import similar_labels
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS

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

_POINTER = re.compile(
    rf"\b(?:that|this|the same) (?:(?:{'|'.join(COLOURS)}) )?([a-z]+)"
    r"|\b(?:it|its|he|she|him|his|her|they|them|that|this)\b|\bthe (?:clip|video|picture)\W*$"
)
_WEATHER = re.compile(r"\bit (?:still )?(?:rain|snow|dark|light|fog|sunny|wet|icy|cloudy)")
_OPEN = re.compile(
    r"wh(?:at|ich) (?:(?:kind|type|sort|breed|make|model|brand|species) of |(?=(?:animal|bird) ))"
    r"(?!\w+s\b(?<!bus)|people)(.+)"
    r"|what (?:is|was|did|does|(?:are|were)(?= they)) (.+?) (?:wearing|carrying|holding|look like)"
    r"((?: (?:at|in|on|near) (?:the )?~.*)?)\W*$"
    r"|describe (the (?!\w+s\b|people).+)"
    r"|(?:is|was) ((?:the|that|this|it|s?he)\b.*?)(?<! the)(?<! an)(?<! a)(?<!with) "
    r"(?:an? )?\w+ or (?:an? )?\w+\W*$"
    rf"|(?:was|did) {_WEATHER.pattern}\w*(.*)"
)
"""Questions for what a picture shows; the groups name its event."""
_Route = Literal["", "after", "before"]
_ROUTES: tuple[tuple[str, _Route], ...] = (
    (
        r"^(?:where|which (?:way|direction))\b.*\b(?:go|went|head\w*|next|after\w*|end up|then)\b"
        r"|\b(?:c[ao]me back|been back|return\w*|again|since|later)\b",
        "after",
    ),
    (
        r"\bc[ao]me from\b|^(?:where|ha[sd]|have|was|did)\b.*\b(?:before|earlier|previously)\b",
        "before",
    ),
    (
        r"\b(?:similar|(?<!look )like|(?:where|when) else|anywhere else|elsewhere"
        r"|other (?:cam|sight)\w*|^follow|^track|route|path|more of)\b"
        r"|^find (?:him|her|this|that)\b",
        "",
    ),
)
_SIMILAR = re.compile(r"(?:(?:find|show|me|any|anything|anyone|more) )*similar(?: \w+)?\W*$")
_DETAILS = re.compile(
    r"^(?:tell (?:me|us) more|(?:(?:give|show) me |any )?(?:more |the )?(?:details?|info\w*)"
    r"|describe|what (?:else|exactly))(?: (?:about|on|of))?\W*$"
)
_ABOUT_EVENT = (Intent.COLOUR, Intent.HOW_LONG, Intent.WHEN, Intent.WHICH_CAMERA)
_NEIGHBOUR = re.compile(
    r"(?:(?P<what>what)(?: is| has)?(?: happened| came| was)?|(?P<who>who) (?:came|was(?: there)?)"
    r"|when was|show(?: me)?)? ?(?P<same>the )?(?:one |time )?"
    r"(?:(?P<before>before|earlier|previous)|after(?:wards)?|later|next|then)"
    r"(?: that| this)?(?: one| time)?(?: happened)?\W*"
)
_HAVE_NEIGHBOURS = (*_ABOUT_EVENT, Intent.ANY, Intent.FIRST, Intent.LAST)
"""After a list or a count, "before that" does not refer to one event."""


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


def read_neighbour(text: str, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of "the one before" or "what happened next?"; None for other sentences."""
    found = _NEIGHBOUR.fullmatch(text)
    if found is None:
        return None
    route: _Route = "before" if found["before"] else "after"
    plan = replace(previous_plan(context), event=_cited_id(context), route=route)
    asked = context.previous
    if not (asked and plan.event and (asked.event or asked.intent in _HAVE_NEIGHBOURS)):
        raise refusal(NOT_UNDERSTOOD)
    if found["who"] or (found["what"] and not found["same"]):
        labels = ("person",) if found["who"] else ()
        plan = QuestionPlan(
            intent=plan.intent,
            labels=labels,
            cameras=plan.cameras,
            groups=plan.groups,
            places=plan.places,
            event=plan.event,
            route=route,
        )
    elif asked.intent is Intent.SIMILAR:
        return replace(plan, intent=Intent.SIMILAR)  # "where did he go? And then?"
    return replace(
        plan,
        intent=Intent.LAST if found["before"] else Intent.FIRST,
        asks_who=bool(found["who"]),
        from_us=None,
        to_us=None,
        now=False,
        away=False,
        present=False,
        newest=False,
        one=False,
    )


def _cited_id(context: QuestionContext) -> str:
    return context.previous.cited or context.previous.event if context.previous else ""


def read_event_question(clause: Clause, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of a question about "it" or "that man"; None for other sentences."""
    text = _without_pointer(clause.text)
    if text is None or _names_other_object(clause, context):
        return None
    plan = replace(previous_plan(context), asks_who=False, versus=None, present=False)
    event = _cited_id(context)
    if plan.intent is Intent.LOOK_NOW:  # its words are a question, not a description
        plan = replace(plan, remainder=())
    if not event and not (plan.labels or plan.remainder or plan.is_recognised):
        raise refusal(NOT_UNDERSTOOD)
    for pattern, route in _ROUTES:
        if re.search(pattern, clause.text):
            return replace(
                clause.plan,
                intent=Intent.SIMILAR,
                labels=plan.labels,
                event=event,
                route=route,
                ever=bool(route) and not clause.text.startswith("wh"),  # a visit, not a way
            )
    intent = named_intent(text)
    if _means_several(clause.text, context.previous) or intent is Intent.COUNT:
        return read_fragment(replace(clause, text=text), context, "")
    plan = replace(plan, event=event)
    if text.startswith("who"):
        return replace(plan, intent=Intent.FIND, asks_who=True)
    if ACTION.match(text) or re.fullmatch(r"what \w+ do\W*", text):
        return replace(plan, intent=Intent.EVENT, action=True)
    if _DETAILS.match(text):
        return replace(plan, intent=Intent.EVENT)
    own = read_things(replace(clause, text=text))
    if intent is Intent.ANY and own.colours and not own.description and not own.labels:
        return replace(plan, intent=Intent.COLOUR)
    if intent is Intent.ANY and re.search(r"\bstill\b", text) and not own.remainder:
        return replace(plan, intent=intent, present=True)
    is_other = " or " in text or own.searches_text or own.from_us is not None
    if intent is Intent.ANY and (own.labels or own.remainder) and not is_other:
        return replace(
            merge_subject(replace(plan, intent=intent), own, f"{text} ones"), event=event
        )
    if intent is Intent.ANY or own.labels or own.words or own.from_us is not None:
        raise refusal(NOT_UNDERSTOOD)
    intent = Intent.WHEN if text.startswith("when") else intent
    return replace(plan, intent=intent if intent in _ABOUT_EVENT else Intent.EVENT)


def _means_several(text: str, asked: QuestionPlan | None) -> bool:
    is_one = asked and (asked.event or asked.action or asked.intent in (Intent.FIRST, Intent.LAST))
    return not is_one and bool(re.search(r"\b(?:they|them)\b", text))


def read_open_question(clause: Clause, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of "what kind of truck was it?"; None for other sentences."""
    if not (found := _OPEN.match(clause.text)) or _means_several(clause.text, context.previous):
        return None
    text = " ".join(filter(None, found.groups()))
    own = read_things(replace(clause, text=re.sub(r"\b(?:that|this|it)\b", "", text)))
    event, asked, is_weather = _cited_id(context), context.previous, _WEATHER.search(clause.text)
    is_named = own.cameras or own.from_us or own.words or own.colours
    if asked and event and not is_named and set(own.labels) <= set(asked.labels or own.labels):
        labels = () if is_weather else own.labels or asked.labels
        own = replace(previous_plan(context), event=event, labels=labels, versus=None, per="")
    elif own.searches_text or not (own.labels or (is_weather and own.cameras and own.from_us)):
        return None
    intent = Intent.EVENT if own.event else Intent.SUMMARY
    intent = Intent.COLOUR if named_intent(clause.text) is Intent.COLOUR else intent
    return replace(own, intent=intent, look=clause.original, asks_who=False, present=False)


def _names_other_object(clause: Clause, context: QuestionContext) -> bool:
    """Whether "that car" is not the cited event: it has its own camera, time or class."""
    if context.previous is None and re.search(r"\bth(?:at|is) \w", clause.text):
        is_named = any(kind_of(w) or w in SOUND_WORDS for w in split_words(clause.text))
        return is_named and bool(clause.plan.cameras or clause.plan.from_us)
    found = _POINTER.search(clause.text)
    labels = lexicon.labels_of(found[1]) if found and found[1] else ()
    if not labels or context.previous is None:
        return bool(labels and (clause.plan.cameras or clause.plan.from_us))
    earlier = context.previous.labels
    return bool(earlier) and set(similar_labels(labels[0])).isdisjoint(earlier)


def _without_pointer(text: str) -> str | None:
    """Return a text without its word for the cited event; None if it has none."""
    if _DETAILS.match(text) or _SIMILAR.match(text):
        return text
    found = _POINTER.search(text)
    if not found or _WEATHER.search(text) or SUBSET.search(text) or SHOW.match(text):
        return None
    before, after = text[: found.start()], text[found.end() :]
    is_relative = found[0].startswith("that") and re.search(r"(?:thing|events|clips|~) $", before)
    has_subject = any(kind_of(w) or lexicon.is_thing(w) for w in split_words(before))
    is_speech = found[0] == "they" and TEXT_CLASSES.intersection(map(kind_of, split_words(after)))
    noun = found[1] or ""
    if (
        is_relative
        or is_speech
        or (has_subject and not before.endswith("like "))
        or text.startswith("how does")
        or noun.endswith(("eone", "yone", "body"))
        or noun.startswith("cam")
    ):
        return None
    kept = "" if kind_of(noun) or noun in ("one", "event", "clip") else noun
    return " ".join(f"{before} {kept}{after}".split())
