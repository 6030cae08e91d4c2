"""Answers questions about one event: "what colour was it?", "where did he go next?"."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from kilocam.ask.answers.actions import translate_caption
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import check_pictures, describe_verdict
from kilocam.ask.caller_data import ToolRefused
from kilocam.ask.doubtful_classes import is_doubtful
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion, is_present
from kilocam.ask.plan_result import MAX_CITATIONS
from kilocam.ask.text_format import (
    format_clock,
    format_length,
    format_zones,
    join_parts,
    join_words,
)
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import describe_event, describe_object, quote
from kilocam.core.languages import ENGLISH, capitalise, translate
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event, EventFilter

_MAX_VISITS = 3


async def answer_about_event(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Answer a plan that names an event.

    Raises:
        UnsupportedQuestion: the caller may not see it, or it is gone.
    """
    with _refuse_unknown_event():
        if plan.intent is Intent.SIMILAR:
            find = _find_visits if plan.ever else _follow
            text, cited = await (find if plan.route else _find_similar)(finder, plan)
            return _reply(finder, text, cited)
        event = await finder.data.event(plan.event)
    if plan.intent is Intent.ANY and plan.has_conditions:
        around = replace(plan, from_us=event.start_us, to_us=event.end_us + 1, now=False)
        found = await finder.find(replace(around, words=(), colours=(), phrases=()))
        if all(each.id != event.id for each in found.events):
            is_known = found.has_all and not found.is_partial
            lead = translate("Probably not.") if is_known else translate("I can't tell.")
            return _reply(finder, join_parts(lead, _describe(event)), [event])
    if plan.intent is Intent.ANY and (plan.description or plan.words or plan.unseen):
        return await _check_picture(finder, plan, event, limit_s)
    text = join_parts(_lead(plan, event, finder.now_us), _describe(event))
    return _reply(finder, text, [event])


async def with_neighbour(finder: EventFinder, plan: QuestionPlan) -> QuestionPlan:
    """Return the plan for the events that began before or after the one that it names.

    Raises:
        UnsupportedQuestion: the caller may not see that one, or it is gone.
    """
    with _refuse_unknown_event():
        event = await finder.data.event(plan.event)
    plan, at_us = replace(plan, event="", neighbour=event, now=False), event.start_us
    if plan.route == "after":
        to_us = plan.to_us if at_us < (plan.to_us or 0) else None
        return replace(plan, from_us=max(at_us, plan.from_us or 0), to_us=to_us)
    from_us = plan.from_us if (plan.from_us or 0) <= at_us else None
    return replace(plan, from_us=from_us, to_us=min(at_us + 1, plan.to_us or at_us + 1))


@contextmanager
def _refuse_unknown_event() -> Iterator[None]:
    try:
        yield
    except ToolRefused as error:
        if error.status >= 500:
            raise
        raise UnsupportedQuestion(str(error)) from None


def _reply(finder: EventFinder, text: str, cited: Sequence[Event]) -> Reply:
    coverage = translate("Only stored events were looked up.")
    return Reply(answer=text, citations=finder.data.cite(cited), coverage=coverage)


def _lead(plan: QuestionPlan, event: Event, now_us: int) -> str:
    """Return the short answer, if the description of the event does not give it."""
    if plan.intent is Intent.HOW_LONG:
        length = format_length(event.end_us - event.start_us)
        return translate("{length}, from the first to the last picture.", length=length)
    if not event.colours and (plan.intent is Intent.COLOUR or plan.colours):
        return translate("Its colour is not known.")
    if plan.intent is not Intent.ANY:
        return ""
    if (plan.now or plan.present) and not plan.colours and not is_present(event, now_us):
        return translate("It was last seen at {time}.", time=format_clock(event.end_us))
    is_class = not plan.labels or event.label in stored_labels(plan.labels)
    if (
        plan.looks
        or plan.motion
        or plan.zones
        or event.camera not in (plan.cameras or [event.camera])
    ):
        return ""
    if not (is_class and plan.matches_event(event)):
        return translate("Probably not.")
    if is_doubtful(plan, event) and not (plan.colours or plan.now or plan.present):
        return translate("Perhaps. {answer}", answer="").rstrip()
    return translate("Yes.")


def _describe(event: Event) -> str:
    parts = [f"{capitalise(describe_event(event))}."]
    if event.zones:
        parts.append(translate("Zones: {zones}.", zones=join_words(format_zones(event.zones))))
    if caption := translate_caption(event.description, ENGLISH):
        parts.append(translate("A model says of it: {caption}.", caption=quote(caption)))
    return join_parts(*parts)


async def _check_picture(
    finder: EventFinder, plan: QuestionPlan, event: Event, limit_s: float
) -> Reply:
    has_model = bool((await finder.data.picture_models()).vision)
    judged = None
    if has_model and plan.description and not plan.unseen:
        judged = await check_pictures(finder, plan, [event], limit_s)
    if judged is None or judged.likely:
        text = join_parts(translate("I can't judge that. See for yourself."), _describe(event))
        missing = VISION_MODEL if plan.description and not has_model else ""
        return replace(_reply(finder, text, [event]), refused=True, missing_model=missing)
    model = judged.models[-1]
    text = join_parts(describe_verdict(model, is_so=bool(judged.confirmed)), _describe(event))
    return replace(_reply(finder, text, [event]), by=model)


async def _find_similar(finder: EventFinder, plan: QuestionPlan) -> tuple[str, list[Event]]:
    found = (await finder.data.similar_events(plan.event, MAX_CITATIONS, EventFilter())).found
    listed = "; ".join(
        f"{describe_object(e.event)}, {format_clock(e.event.start_us)} ({e.likeness:.2f})"
        for e in found
        if not e.event.text
    )
    if not listed:
        return translate("There is nothing to compare it with yet."), []
    text = translate("Most alike, 1 is the same picture: {events}.", events=listed)
    return text, [each.event for each in found]


async def _find_visits(finder: EventFinder, plan: QuestionPlan) -> tuple[str, list[Event]]:
    """Answer "was he here before?": a route covers only two hours."""
    event = await finder.data.event(plan.event)
    if event.plate:  # it tells more than the looks
        text, cited = await _follow(finder, plan)
        if cited != [event]:
            return text, cited
    from_us, to_us = plan.from_us or 0, plan.to_us or finder.now_us
    if plan.route == "before":
        to_us = min(to_us, event.start_us)
    else:
        from_us = max(from_us, event.end_us + 1)
    others = []
    if from_us < to_us:
        wanted = EventFilter(cameras=plan.cameras, from_us=from_us or None, to_us=to_us)
        same = await finder.data.similar_events(event.id, _MAX_VISITS, wanted)
        likely = [each for each in same.found if each.likeness >= same.likely]
        others = [each.event for each in likely or same.found]
    if not others:
        return translate("I found no similar sighting, but can miss one."), [event]
    listed = "; ".join(map(describe_event, others))
    doubt = mark_doubt(
        Doubt.MODEL, translate("Similar looks do not prove that it is the same one.")
    )
    return join_parts(
        translate("Perhaps. These look most alike: {events}.", events=listed), doubt
    ), others


async def _follow(finder: EventFinder, plan: QuestionPlan) -> tuple[str, list[Event]]:
    route, finder.unchecked_count = await finder.data.route(plan.event)
    at = next(number for number, each in enumerate(route) if each.id == plan.event)
    others = list(route[at + 1 :] if plan.route == "after" else route[:at][::-1])[:MAX_CITATIONS]
    if not others and finder.is_partial:
        return translate("I can't tell."), [route[at]]
    if not others:
        text = translate("I found no likely sighting within two hours, but can miss one.")
        return text, [route[at]]
    listed = "; ".join(map(describe_event, others))
    return translate("Probably, by appearance or plate: {events}.", events=listed), others
