"""Answers from the history of a box. Time that no event covers is unknown, and is said."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from kilocam.alerts.active_times import active_parts
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import (
    TOO_MANY,
    Occasion,
    describe_occasions,
    divided_reply,
    name_times,
)
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_clock, format_length, join_parts
from kilocam.ask.types import CurrentPicture, Reply
from kilocam.ask.wording.event_text import describe_subject, quote, quote_all
from kilocam.ask.wording.match_text import describe_scope
from kilocam.core import DAY_US, MINUTE_US, SECOND_US, Span, merge_spans
from kilocam.core.languages import translatable, translate
from kilocam.events.kinds import state_boxes
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.state_boxes import STALE_US, StateBox
from kilocam.events.types import Event
from kilocam.events.visual_search.states.periods import MAX_UNKNOWN_US, is_state_change

_REASONS = {
    state_boxes.COVERED: translatable("Something is in front of it."),
    state_boxes.UNFAMILIAR: translatable("It looks like none of its examples."),
    state_boxes.MASKED: translatable("A mask hides it."),
}


@dataclass(frozen=True, slots=True)
class BoxHistory:
    """All states of a box in the time of a question."""

    found: PlanResult
    periods: Sequence[Occasion]
    """In order of time; each has one state."""
    asked: Sequence[Span]

    def within(self, span: Span) -> list[Span]:
        """The parts of a time that the question is about."""
        parts = ((max(e.start_us, span.start_us), min(e.end_us, span.end_us)) for e in self.asked)
        return [Span(start_us=start, end_us=end) for start, end in parts if start < end]

    @property
    def unknown_us(self) -> int:
        """The part of the asked time in which the box's state was not known."""
        known = merge_spans(part for each in self.periods for part in self.within(each.span))
        return _length_us(self.asked) - _length_us(known)

    @property
    def is_mostly_unknown(self) -> bool:
        """Whether too little was seen for a "no"."""
        return 2 * self.unknown_us > _length_us(self.asked)

    @property
    def unknown_text(self) -> str:
        """The sentence about that time; empty for the seconds that a change takes."""
        if self.unknown_us < min(MINUTE_US, _length_us(self.asked) // 10 + 1):
            return ""
        length = format_length(self.unknown_us, zeros=False)
        return translate("For {length} of that time its state is unknown.", length=length)


async def load_history(finder: EventFinder, plan: QuestionPlan, box: StateBox) -> BoxHistory:
    """Read the periods of a box.

    Raises:
        UnsupportedQuestion: there are too many.
    """
    from_us, to_us = finder.search_range(plan)
    every = QuestionPlan(
        intent=Intent.FIND, labels=(STATE,), cameras=(box.camera,), from_us=from_us, to_us=to_us
    ).with_further(state_box=box.name)
    found = await finder.find(every)
    events = found.events
    if from_us and from_us > finder.now_us - STALE_US:  # a lasting event is extended with a delay
        events = (await finder.find(replace(every, from_us=from_us - STALE_US))).events
    if from_us is not None and not found.has_all:
        raise UnsupportedQuestion(translate(TOO_MANY))
    periods = _join_periods(events)
    if periods and periods[-1].events[0].state == box.present(finder.now_us).state:
        last = periods[-1]
        if finder.now_us - STALE_US < last.span.end_us < finder.now_us:
            periods[-1] = replace(last, span=replace(last.span, end_us=finder.now_us))
    if from_us is None:
        from_us = periods[0].span.start_us if periods else to_us - DAY_US
    span = Span(start_us=from_us, end_us=max(min(to_us, finder.now_us), from_us + 1))
    asked = active_parts(plan.hours, span, finder.zone) if plan.hours else [span]
    return BoxHistory(replace(await finder.with_coverage(found), plan=plan), periods, asked)


async def answer_state(finder: EventFinder, plan: QuestionPlan, box: StateBox) -> Reply:
    """Say whether, when, how often or how long a box had a state."""
    if plan.intent is Intent.LOOK_NOW or plan.now or plan.present:
        return await _answer_present(finder, plan, box)
    history = await load_history(finder, plan, box)
    found, what = history.found, str(describe_subject(plan, 2))
    if not (occasions := _select(history)):
        return _answer_never(finder, history, what)
    if plan.further.states:
        what = translate(
            "{box} changed to {state}" if plan.changes else "{box} was {state}",
            box=quote(box.name),
            state=quote_all(plan.further.states),
        )
    headline, cited = describe_occasions(found, what, occasions)
    details = ""
    if len(plan.further.states) != 1:
        listed = (f"{quote(e.events[0].state)} {name_times([e])}" for e in occasions[-6:])
        details = translate("In order: {times}.", times="; ".join(listed))
    elif plan.intent in (Intent.FIRST, Intent.LAST) and plan.from_us and occasions[1:]:
        details = translate("In order: {times}.", times=name_times(occasions))
    if plan.intent is Intent.ANY:
        headline = translate("Yes. {answer}", answer=headline)
    return divided_reply(
        finder,
        found,
        cited,
        headline=headline,
        doubt=history.unknown_text,
        details=details,
        verdict="yes",
    )


def _select(history: BoxHistory) -> list[Occasion]:
    plan, selected = history.found.plan, list[Occasion]()
    for each in history.periods:
        first, parts = each.events[0], history.within(each.span)
        is_long = _length_us([each.span]) >= plan.min_seconds * SECOND_US
        if not (parts and is_long and first.state in (plan.further.states or [first.state])):
            continue
        if not plan.changes or plan.intent is Intent.HOW_LONG:
            selected += [replace(each, span=part) for part in parts]
        elif is_state_change(first.id) and parts[0].start_us == first.start_us:
            selected.append(each)
    if plan.intent is Intent.HOW_LONG:
        return selected
    return _join_interrupted(selected, history.periods)


def _join_interrupted(selected: Sequence[Occasion], every: Sequence[Occasion]) -> list[Occasion]:
    """The same state before and after an unknown time counts once."""
    before = {two.events[0].id: one.events[-1] for one, two in pairwise(every)}
    joined: list[Occasion] = []
    for each in selected:
        first = each.events[0]
        last = joined[-1].events[-1] if joined else None
        if last and last == before.get(first.id) and last.state == first.state:
            joined[-1] = joined[-1].extended_by(each)
        else:
            joined.append(each)
    return joined


def _answer_never(finder: EventFinder, history: BoxHistory, what: str) -> Reply:
    found = history.found
    text = translate("{what!c}: not seen{where}{when}.", what=what, **describe_scope(found))
    cited = [each.events[0] for each in history.periods if history.within(each.span)]
    cited = [] if found.plan.asks_who else cited  # nobody has done it
    if history.is_mostly_unknown:
        return divided_reply(
            finder,
            found,
            cited,
            headline=translate("I can't tell."),
            doubt=history.unknown_text,
            details=text if cited else "",
            verdict="cannot tell",
        )
    seen = ", ".join(sorted({quote(each.state) for each in cited}))
    details = translate("States that were seen: {states}.", states=seen) if seen else ""
    return divided_reply(
        finder,
        found,
        cited,
        headline=text,
        doubt=history.unknown_text,
        details=details,
        verdict="no",
    )


async def _answer_present(finder: EventFinder, plan: QuestionPlan, box: StateBox) -> Reply:
    if box.camera in finder.setup.unanswered_cameras:  # its site may only be slow
        box = next((e for e in await finder.data.present_boxes(box.camera) if e.id == box.id), box)
    history = await load_history(finder, QuestionPlan(intent=Intent.LAST), box)
    present, name = box.present(finder.now_us), quote(box.name)
    last = history.periods[-1] if history.periods else None
    if present.state:
        text = translate("{box} is {state}.", box=name, state=quote(present.state))
        if last and last.events[0].state == present.state:
            text = _describe_since(name, last, finder.now_us)
        if len(plan.further.states) == 1 and plan.intent in (Intent.LOOK_NOW, Intent.ANY):
            lead = translate("Yes.") if present.state in plan.further.states else translate("No.")
            text = join_parts(lead, text)
    else:
        reason = _REASONS.get(present.reason, translatable("It is not analysed now: see Health."))
        text = translate("I can't tell: the state of {box} is unknown now.", box=name)
        text = join_parts(
            text,
            translate(reason),
            translate(
                "It was last seen {state}: {time}.",
                state=quote(last.events[0].state),
                time=format_clock(last.span.end_us),
            )
            if last
            else "",
        )
    found = replace(history.found, plan=plan)
    reply = finder.make_reply(found, text, last.events[:1] if last else ())
    return replace(reply, pictures=(CurrentPicture(camera=box.camera),))


def _describe_since(name: str, period: Occasion, now_us: int) -> str:
    first = period.events[0]
    return translate(
        "{box} has been {state} since {time} ({length})."
        if is_state_change(first.id)
        else "{box} has been {state} at least since {time} ({length}).",
        box=name,
        state=quote(first.state),
        time=format_clock(first.start_us),
        length=format_length(max(0, now_us - first.start_us), zeros=False),
    )


def _join_periods(events: Sequence[Event]) -> list[Occasion]:
    """A state that lasts for days has several events."""
    periods: list[Occasion] = []
    for event in sorted(events, key=lambda each: each.start_us):
        span = Span(start_us=event.start_us, end_us=max(event.end_us, event.start_us + 1))
        is_same = periods and periods[-1].events[0].state == event.state
        if is_same and event.start_us - periods[-1].span.end_us <= MAX_UNKNOWN_US:
            periods[-1] = periods[-1].extended_by(Occasion(span, [event]))
        else:
            periods.append(Occasion(span, [event]))
    return periods


def _length_us(spans: Sequence[Span]) -> int:
    return sum(each.end_us - each.start_us for each in spans)
