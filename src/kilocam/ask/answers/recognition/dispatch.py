"""Chooses the answer to a question about a sound, a state, a parcel or a face.

Where nothing is set up to recognise it, the words of the question get their usual answer, which
then denies nothing.
"""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace

from kilocam.ask.answers.blind_times import with_blind_times
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import TOO_MANY
from kilocam.ask.answers.recognition.limits import (
    describe_missing_setup,
    find_sound_limits,
    find_taught_boxes,
    unclear_box_error,
)
from kilocam.ask.answers.recognition.parcels import answer_lying_parcel, describe_parcels
from kilocam.ask.answers.recognition.people import (
    add_people_nearby,
    add_unseen_faces,
    describe_named,
)
from kilocam.ask.answers.recognition.states import answer_state, load_history
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.grammar.places import with_cameras
from kilocam.ask.grammar.refusals import NO_RELATION, WHO, refusal
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import quote_words
from kilocam.core.languages import capitalise, translate
from kilocam.core.types.object_classes import PACKAGE, SOUND
from kilocam.core.units import MINUTE_US
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.search.lexicon import LINKS

RunPlan = Callable[[QuestionPlan], Awaitable[Reply]]
_JUST_NOW_US = 5 * MINUTE_US
"""A question such as "was that glass?" is about the sounds of this last time."""


async def answer_recognised(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    """Answer such a plan; `run` gives the answers that all classes have.

    Raises:
        UnsupportedQuestion: it has a part that does not apply to its subject.
    """
    further = plan.further
    if note := describe_missing_setup(finder, plan):
        return await _answer_without_setup(finder, plan, run, note)
    if further.names or further.faces:
        return await _answer_people(finder, _of_class(plan, "person", keeps_words=True), run)
    has_place = plan.zones and not plan.is_about_parcels
    if has_place or further.rules or further.with_classes or further.min_count:
        raise refusal(NO_RELATION)
    if further.state_box:
        reply = await _answer_box(finder, _of_class(plan, STATE), run)
    elif plan.is_about_parcels:
        reply = await _answer_parcels(finder, _of_class(plan, PACKAGE), run)
    else:
        sounds = _of_class(plan, SOUND, keeps_words=not further.sounds)
        reply = await _answer_sounds(finder, sounds, run)
    if plan.asks_who:
        reply = await add_people_nearby(finder, plan, reply)
    return _add_left_out(plan, reply) if plan.is_recognised else reply


async def answer_recognised_event(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    """Answer a question about the cited event: "was that Anna?", "who was it?"."""
    further, plain = plan.further, plan.without_recognition()
    if (further.names or further.faces) and plan.intent is Intent.ANY and not plan.description:
        return await run(replace(plain, intent=Intent.FIND, asks_who=True))
    if plan.asks_who and (await finder.data.event(plan.event)).label != "person":
        return await add_people_nearby(finder, plan, await run(replace(plain, asks_who=False)))
    return await run(plain)


def _of_class(plan: QuestionPlan, label: str, *, keeps_words: bool = False) -> QuestionPlan:
    versus = plan.versus and _of_class(plan.versus, label, keeps_words=keeps_words)
    plan = plan if keeps_words else apply_remainder(plan, ())
    return replace(plan, labels=(label,), versus=versus)


def _at_cameras(finder: EventFinder, plan: QuestionPlan, cameras: Iterable[str]) -> QuestionPlan:
    """Only the footage of these cameras tells anything."""
    if plan.versus and plan.versus.cameras != plan.cameras:
        return plan
    ids = sorted(set(cameras))
    versus = plan.versus and with_cameras(plan.versus, ids, (), finder.cameras)
    return replace(with_cameras(plan, ids, (), finder.cameras), versus=versus)


def _is_counted(plan: QuestionPlan) -> bool:
    return plan.intent in (Intent.COMPARE, Intent.BUSIEST) or bool(plan.per or plan.further.absence)


def _add_note(reply: Reply, reason: Doubt, note: str) -> Reply:
    return replace(reply, answer=join_parts(reply.answer, mark_doubt(reason, note)))


def _cannot_tell(reply: Reply, note: str) -> Reply:
    text = join_parts(translate("I can't tell."), mark_doubt(Doubt.READING, note))
    return Reply(answer=text, coverage=reply.coverage, cameras=reply.cameras, refused=True)


def _add_left_out(plan: QuestionPlan, reply: Reply) -> Reply:
    """A siren may be "a police siren", and a parcel "the Amazon parcel"."""
    words = [each for each in plan.remainder if each not in LINKS]
    if not (words and reply.citations):
        return reply
    if (rest := reply.answer.removeprefix(translate("Yes."))) != reply.answer:
        reply = replace(reply, answer=translate("Perhaps. {answer}", answer=rest.lstrip()))
    note = translate("I left out {words}.", words=quote_words([" ".join(words)]))
    return _add_note(reply, Doubt.READING, note)


async def _find(finder: EventFinder, plan: QuestionPlan) -> PlanResult:
    found = await finder.find(plan)
    if not found.has_all and found.from_us is not None and plan.intent is not Intent.LAST:
        raise UnsupportedQuestion(translate(TOO_MANY))
    return await with_blind_times(finder, await finder.with_coverage(found, found.events))


async def _answer_sounds(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    plan = replace(plan, asks_who=False)
    if plan.intent is Intent.LOOK_NOW or plan.present:
        intent = Intent.ANY if plan.intent is Intent.LOOK_NOW else plan.intent
        from_us = finder.now_us - _JUST_NOW_US
        plan = replace(plan, intent=intent, from_us=from_us, to_us=finder.now_us, present=False)
    hearing, note = find_sound_limits(finder, plan)
    if note and not (found := await finder.find(plan)).events:
        if not hearing:
            found = await finder.with_coverage(found)
            reply = finder.make_reply(found, found.blind_text, ())
            return reply if found.is_unrecorded else _cannot_tell(reply, note)
        plan = _at_cameras(finder, plan, hearing)
    reply = await run(plan)
    if reply.citations:
        reply = _add_note(reply, Doubt.METHOD, translate("Sounds can be mistaken: listen to it."))
        return reply if plan.intent is Intent.ANY else _add_note(reply, Doubt.COVERAGE, note)
    method = translate(
        "Sounds are missed if they are quiet, or if a camera has no good microphone."
    )
    return _add_note(_add_note(reply, Doubt.MODEL, note), Doubt.METHOD, method)


async def _answer_box(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    box, *others = boxes = find_taught_boxes(finder, plan)
    if others:
        raise unclear_box_error(boxes)
    if plan.related or plan.further.absence:
        raise refusal(NO_RELATION)
    plan = _at_cameras(finder, plan, [box.camera])
    finder.data.focus(plan.cameras)
    if not _is_counted(plan):
        is_last = plan.intent is Intent.FIND and plan.from_us is None and plan.asks_who
        plan = replace(plan, intent=Intent.LAST) if is_last else plan
        return await answer_state(finder, replace(plan, changes=plan.changes or plan.asks_who), box)
    versus = plan.versus and replace(plan.versus, changes=True)
    reply = await run(replace(plan, changes=True, versus=versus))
    for side in filter(None, (plan, versus)):
        history = await load_history(finder, side, box)
        if note := history.unknown_text:
            reply = _add_note(reply, Doubt.UNCHECKED, f"{capitalise(history.found.when)}: {note}")
        if versus and history.is_mostly_unknown:
            return _cannot_tell(reply, note)
    return reply


async def _answer_parcels(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    plan = _at_cameras(finder, plan, (each.camera for each in finder.setup.areas_at(plan.cameras)))
    if plan.min_seconds:
        raise refusal(NO_RELATION)
    if _is_counted(plan):
        return await run(plan)
    if plan.present and plan.intent is Intent.ANY and plan.from_us and not plan.now:
        plan = replace(plan, present=False)  # "was it there at 10?"
        if not (await finder.find(plan)).events:
            plan = replace(plan, intent=Intent.LOOK_NOW, to_us=plan.from_us)
    if plan.intent in (Intent.LOOK_NOW, Intent.HOW_LONG) or plan.now or plan.present:
        return await answer_lying_parcel(finder, plan)
    found = await _find(finder, plan)
    return finder.make_reply(found, *describe_parcels(finder, found))


async def _answer_people(finder: EventFinder, plan: QuestionPlan, run: RunPlan) -> Reply:
    if plan.further.names and (plan.now or plan.intent is Intent.LOOK_NOW):  # "is Anna home now?"
        plan = replace(plan, intent=Intent.ANY, now=False, present=True, from_us=None, to_us=None)
    if plan.further.faces or plan.description or plan.text or plan.action or _is_counted(plan):
        reply = await run(plan)
    else:
        found = await _find(finder, plan)
        reply = finder.make_reply(found, *describe_named(found))
        reply = await add_unknown_things(finder, found, reply)
    return await add_unseen_faces(finder, plan, reply)


async def _answer_without_setup(
    finder: EventFinder, plan: QuestionPlan, run: RunPlan, note: str
) -> Reply:
    further, plain = plan.further, plan.without_recognition()
    if further.names:
        return await _answer_unknown_name(finder, plan, run, note)
    if further.state_box and plan.intent is Intent.LOOK_NOW and not plan.remainder:
        words = f"is the {further.state_box} {' or '.join(further.states)}".lower().split()
        plain = apply_remainder(plain, words if further.states else ())
    elif not plan.remainder or (
        further.state_box
        and plan.intent in (Intent.HOW_LONG, Intent.COUNT)
        and not (await finder.find(plain)).events  # another system may report the door
    ):
        return _cannot_tell(Reply(answer="", coverage=translate("Nothing was checked.")), note)
    reply = await run(plain)
    if plan.intent is Intent.ANY and not (reply.citations or further.faces or plan.labels):
        reply = replace(reply, verdict="cannot tell")
    # What is doubtful about a find comes first, but nobody is a stranger without faces.
    weight = Doubt.METHOD if reply.citations and not further.faces else Doubt.MODEL
    return _add_note(reply, Doubt.GUESS if reply.refused else weight, note)


async def _answer_unknown_name(
    finder: EventFinder, plan: QuestionPlan, run: RunPlan, note: str
) -> Reply:
    """A plate, a sign or speech may have the name. If none does, only the people can be shown."""
    if (await finder.find(plan)).events:
        return _add_note(await _answer_people(finder, plan, run), Doubt.MODEL, note)
    plain = replace(plan.without_recognition(), versus=None, per="")
    words = " ".join(plan.further.names).lower().split()
    in_texts = apply_remainder(replace(plain, labels=(), is_name=True), words)
    if not plan.versus and (await finder.find(in_texts)).events:
        return await run(in_texts)
    people = apply_remainder(replace(plain, intent=Intent.FIND, labels=("person",)), ())
    reply = await run(replace(people, asks_who=False))
    text = join_parts(translate(WHO), mark_doubt(Doubt.READING, note), reply.answer)
    return replace(reply, answer=text, headline="", refused=True)
