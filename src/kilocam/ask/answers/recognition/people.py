"""Answers about names and strangers. A face that was not seen proves neither."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import Occasion, describe_occasions
from kilocam.ask.caller_data import ToolRefused
from kilocam.ask.grammar.refusals import WHO
from kilocam.ask.headline import Doubt, mark_doubt, mark_verdict
from kilocam.ask.plan import Intent, QuestionPlan, is_present
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.text_format import format_clock, join_first, join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.answer_text import format_answer
from kilocam.ask.wording.event_text import describe_event, describe_subject, list_events
from kilocam.ask.wording.match_text import describe_scope, describe_word_limits
from kilocam.core import MINUTE_US, Span
from kilocam.core.languages import translate, translate_count
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.types import Event, EventFilter

_SEEN = (FACE_KNOWN, FACE_STRANGER)
_MAX_ASKED = 3
"""Maximum number of events for which the people who were there are looked up."""


def describe_named(found: PlanResult) -> tuple[str, Sequence[Event]]:
    """Return the answer about a name, and its events: faces, and vehicles with a listed plate."""
    plan, who = found.plan, describe_subject(found.plan, 2)
    if not found.events:
        if found.is_mostly_unanalysed:
            return join_parts(found.blind_text, found.missing_text), ()
        text = translate("{who} was not recognised{where}{when}.", who=who, **describe_scope(found))
        if plan.present:  # somebody who stays indoors passes no camera
            return join_parts(translate("I can't tell."), text, found.missing_text), ()
        text = mark_verdict("no", text) if found.has_all else text
        return join_parts(found.blind_text, text, found.missing_text), ()
    last = max(found.events, key=lambda each: each.end_us)
    if plan.intent in (Intent.COLOUR, Intent.WHICH_CAMERA) and not plan.present:
        return format_answer(found)
    if plan.present:
        text, cited = translate("Last recognised: {event}.", event=describe_event(last)), [last]
    else:
        visits = _join_visits(found.events)
        is_open = plan.intent is Intent.FIND and found.from_us is None and visits[1:]
        shown = replace(found, plan=replace(plan, intent=Intent.LAST)) if is_open else found
        text, cited = describe_occasions(shown, translate("{who} was recognised", who=who), visits)
        cited = list(found.events) if is_open else cited
        text = join_parts(text, list_events(cited))
    if plan.intent is Intent.ANY:
        is_seen = {*plan.further.names} <= {each.name for each in found.events}
        is_gone = plan.present and not is_present(last, found.to_us)
        is_sure = is_seen and not is_gone and not plan.is_uncertain
        text = translate("Yes. {answer}" if is_sure else "Perhaps. {answer}", answer=text)
    note = translate("A face can be mistaken, and a plate does not tell who was driving.")
    notes = found.missing_text, *describe_word_limits(plan), mark_doubt(Doubt.METHOD, note)
    return join_parts(text, *notes), cited


def _join_visits(events: Sequence[Event]) -> list[Occasion]:
    """Somebody who parks and then walks to the door has come once."""
    visits: list[Occasion] = []
    for event in sorted(events, key=lambda each: each.start_us):
        end_us = event.start_us if event.still and event.plate else event.end_us
        visit = Occasion(Span(start_us=event.start_us, end_us=end_us), [event])
        if visits and event.start_us <= visits[-1].span.end_us + 2 * MINUTE_US:
            visit = visits.pop().extended_by(visit)
        visits.append(visit)
    return visits


async def add_unseen_faces(finder: EventFinder, plan: QuestionPlan, reply: Reply) -> Reply:
    """Name the people who may be the wanted ones; they turn a "no" into "I can't tell"."""
    everybody = replace(plan.without_recognition(), words=(), description="")
    people = (await finder.find(everybody)).events
    unseen = [each for each in people if each.face not in _SEEN]
    if not unseen or not set(plan.further.faces) <= set(_SEEN):
        return reply
    note = mark_doubt(
        Doubt.UNCHECKED,
        translate_count(
            len(unseen),
            "The face of {count} other person was not seen.",
            "The faces of {count} other people were not seen.",
        ),
    )
    has_matches = len(reply.citations) > len(reply.unknown_things)
    if has_matches or plan.versus or plan.per:
        is_open = plan.present and any(is_present(each, finder.now_us) for each in unseen)
        is_open &= plan.intent is Intent.ANY and not reply.answer.startswith(translate("Yes."))
        verdict = "cannot tell" if is_open else reply.verdict
        return replace(reply, answer=join_parts(reply.answer, note), verdict=verdict)
    text = translate_count(
        len(unseen),
        "I can't tell: {count} person was there whose face was not seen.",
        "I can't tell: {count} people were there whose faces were not seen.",
    )
    rest = mark_doubt(Doubt.UNCHECKED, translate("Apart from that: {answer}", answer=reply.answer))
    return replace(
        reply,
        answer=join_parts(text, rest),
        headline="",
        doubt="",
        verdict="",
        citations=(*finder.data.cite(unseen[:MAX_CITATIONS]), *reply.citations),
    )


async def add_who(finder: EventFinder, plan: QuestionPlan, reply: Reply) -> Reply:
    """Begin the answer to "who was there?" with the names, as far as faces tell them."""
    has_faces = finder.setup.face_cameras(() if plan.event else plan.cameras)
    if not has_faces or reply.refused:
        text = join_parts(translate(WHO), reply.answer)
        return replace(reply, answer=text, headline="", refused=True)
    cited = [each.event_id for each in reply.citations if each.event_id not in reply.unknown_things]
    if cited[1:] and not (plan.description or plan.event):
        events = (await finder.find(plan)).events
    else:
        events = [await finder.data.event(each) for each in cited]
    if not (people := [each for each in events if each.label == "person"]):
        return reply
    text = translate("In view: {people}.", people=name_people(people))
    if plan.from_us is None:  # "who was at the door?" means the last visit
        visit = _join_visits(people)[-1]
        time, who = format_clock(visit.span.start_us), name_people(visit.events)
        text = translate("In view at {time}: {people}.", time=time, people=who)
    return replace(reply, answer=join_parts(text, reply.answer), headline="")


async def add_people_nearby(finder: EventFinder, plan: QuestionPlan, reply: Reply) -> Reply:
    """Say who was there when a parcel was taken, a gate was opened or the doorbell rang."""
    texts, cited = list[str](), dict[str, Event]()
    most = _MAX_ASKED if plan.from_us else 1
    for citation in sorted(reply.citations, key=lambda each: each.start)[::-1][:most]:
        event = await finder.data.event(citation.event_id)
        people = await _find_people(finder, event)
        cited |= {each.id: each for each in people}
        texts.append(
            translate(
                "In view at {time}: {people}." if people else "I found nobody in view at {time}.",
                time=format_clock(event.start_us),
                people=name_people(people),
            )
        )
    if not texts:
        return reply
    note = translate("Being there does not prove who did it.") if cited else ""
    return replace(
        reply,
        answer=join_parts(*texts, mark_doubt(Doubt.READING, note), reply.answer),
        citations=(*finder.data.cite([*cited.values()][:MAX_CITATIONS]), *reply.citations),
        headline="",
        doubt="",
    )


async def _find_people(finder: EventFinder, event: Event) -> Sequence[Event]:
    if event.person_event:
        with suppress(ToolRefused):  # it was erased, or is hidden from the caller
            return [await finder.data.event(event.person_event)]
        return ()
    wanted = EventFilter(
        cameras=(event.camera,),
        labels=("person",),
        from_us=event.start_us - MINUTE_US // 2,
        to_us=event.start_us + MINUTE_US // 6,
    )
    return (await finder.data.events(wanted, newest_only=True))[0]


def name_people(people: Sequence[Event]) -> str:
    """Return `Anna, 1 stranger and 2 people whom I can't name`."""
    parts = sorted({each.name for each in people if each.name})
    if count := sum(each.face == FACE_STRANGER for each in people):
        parts.append(translate_count(count, "{count} stranger", "{count} strangers"))
    if count := sum(not each.name and each.face != FACE_STRANGER for each in people):
        parts.append(
            translate_count(
                count, "{count} person whom I can't name", "{count} people whom I can't name"
            )
        )
    return join_first(parts, MAX_CITATIONS)
