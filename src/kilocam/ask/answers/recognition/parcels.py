"""Answers about parcels, from the events "delivered" and "taken"."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.answers.blind_times import with_blind_times
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import Occasion, describe_occasions
from kilocam.ask.headline import Doubt, mark_doubt, mark_verdict
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_clock, format_length, join_parts
from kilocam.ask.types import CurrentPicture, Reply
from kilocam.ask.wording.event_text import at_camera, describe_subject
from kilocam.ask.wording.match_text import describe_scope
from kilocam.core import DAY_US, Span
from kilocam.core.languages import translate
from kilocam.events.kinds.event_attributes import DELIVERED, TAKEN
from kilocam.events.types import Event


def describe_parcels(finder: EventFinder, found: PlanResult) -> tuple[str, Sequence[Event]]:
    """Return whether, when or how often a parcel came or went, and the events."""
    plan, what = found.plan, str(describe_subject(found.plan, 1))
    since_us = max(each.since_us for each in finder.setup.areas_at(plan.cameras))
    from_us, to_us = found.checked_us
    note = translate(
        "The parcel area has been like this since {time}.", time=format_clock(since_us)
    )
    notes = mark_doubt(Doubt.COVERAGE, note if since_us > from_us else ""), found.missing_text
    if not found.events:
        text = translate("{what!c}: not seen{where}{when}.", what=what, **describe_scope(found))
        lead = translate("I can't tell.") if 2 * since_us > from_us + to_us else found.blind_text
        return join_parts(lead or mark_verdict("no", text), *notes, _describe_method()), ()
    occasions = [
        Occasion(
            Span(start_us=e.start_us, end_us=e.start_us), [e], e.camera * bool(plan.cameras[1:])
        )
        for e in sorted(found.events, key=lambda each: each.start_us)
    ]
    if found.from_us is None and occasions[1:]:
        found = replace(found, plan=replace(plan, intent=Intent.LAST))
    if len(plan.further.states) == 1:
        is_taken = TAKEN in plan.further.states
        what = translate("a parcel was taken" if is_taken else "a parcel was delivered")
    text, cited = describe_occasions(found, what, occasions)
    if plan.intent is Intent.ANY:
        return translate("Yes. {answer}", answer=text), cited
    is_list = plan.intent is Intent.FIND and found.from_us is None and not plan.asks_who
    return join_parts(text, *notes), found.events if is_list else cited


async def answer_lying_parcel(finder: EventFinder, plan: QuestionPlan) -> Reply:
    """Say whether the last parcel is still there, and how long it was."""
    from_us = None if plan.now or plan.intent is Intent.LOOK_NOW else plan.from_us
    both = replace(plan, intent=Intent.LAST, from_us=from_us, now=False, present=False)
    found = await finder.find(both.with_further(states=(DELIVERED, TAKEN)))
    found = await finder.with_coverage(found, found.events)
    events = sorted(found.events, key=lambda each: each.start_us)
    found = await with_blind_times(finder, replace(found, events=()))
    if not events:
        text = translate(
            "I can't tell: no delivery was seen{where}{when}.", **describe_scope(found)
        )
        reply = finder.make_reply(found, join_parts(text, found.missing_text), ())
        return replace(reply, pictures=tuple(CurrentPicture(camera=e) for e in plan.cameras[:4]))
    last = events[-1]
    text, cited = _describe_last([e for e in events if e.camera == last.camera], found.to_us)
    recent = [each.state for each in events if each.start_us > last.start_us - DAY_US]
    is_there, doubt = last.state == DELIVERED, found.missing_text
    if not is_there and recent.count(DELIVERED) > recent.count(TAKEN):
        doubt = mark_doubt(Doubt.UNCHECKED, translate("Another parcel may still be there."))
    if plan.intent is Intent.LOOK_NOW:
        is_so = is_there != (plan.further.states == (TAKEN,))
        if doubt:
            text = translate("Perhaps. {answer}", answer=text) if is_so else text
        else:
            text = join_parts(translate("Yes.") if is_so else translate("No."), text)
    reply = finder.make_reply(found, join_parts(text, doubt, _describe_method()), cited)
    return replace(reply, pictures=(CurrentPicture(camera=last.camera),))


def _describe_last(events: Sequence[Event], to_us: int) -> tuple[str, Sequence[Event]]:
    last = events[-1]
    when = at_camera(format_clock(last.start_us), last.camera)
    if last.state == DELIVERED:
        return translate(
            "A parcel was delivered ({when}), and was not seen to be taken in the {length} since.",
            when=when,
            length=format_length(to_us - last.start_us, zeros=False),
        ), [last]
    if not events[:-1] or events[-2].state != DELIVERED:
        return translate("The parcel was taken ({when}).", when=when), [last]
    length = format_length(last.start_us - events[-2].start_us, zeros=False)
    text = translate("The parcel was taken ({when}) after {length}.", when=when, length=length)
    return text, [last, events[-2]]


def _describe_method() -> str:
    text = translate("A parcel is missed if it is small, hidden or outside the parcel area.")
    return mark_doubt(Doubt.METHOD, text)
