"""Names what moved and was not identified, where an answer would say that nothing was there."""

from collections.abc import Collection
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.answer_text import count_present
from kilocam.ask.wording.event_text import describe_event, list_events
from kilocam.core.ids import EventSource
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import CAMERA_GROUPS, KIND_OF, UNKNOWN
from kilocam.events.search.query_parser import labels_of_class, stored_labels

_SHOWN = 5


async def add_unknown_things(
    finder: EventFinder, found: PlanResult, reply: Reply, cleared: Collection[str] = ()
) -> Reply:
    """Add the unknown things that may be what the question asks for, with their footage.

    They matter if the reply denies something: a class, a later or earlier event, or presence now.
    `cleared` has the ids of those whose pictures show something else.
    """
    labels = vague_labels(found.plan)
    if reply.refused or not labels or not (doubted := _doubted_time(found)):
        return reply
    plan = QuestionPlan(
        intent=Intent.FIND,
        labels=labels,
        cameras=found.plan.cameras,
        hours=found.plan.hours,
        zones=found.plan.zones,
        now=found.plan.now,
    )
    from_us, to_us = doubted
    others = await finder.find_again(replace(found, from_us=from_us, to_us=to_us), plan)
    things = [e for e in others.events if e.label in labels and e.source is EventSource.ANALYSIS]
    if not (things := [each for each in things if each.id not in cleared]):
        return reply
    shown = things[:_SHOWN]
    note = translate(
        "Something moved that I could not identify: {events}.", events=describe_event(shown[0])
    )
    more = translate("And {count} more.", count=len(things) - _SHOWN) if things[_SHOWN:] else ""
    note = join_parts(mark_doubt(Doubt.UNCHECKED, note), list_events(shown[1:]), more)
    if found.events:
        is_denial = found.plan.intent is Intent.ANY and not reply.answer.startswith(
            translate("Yes.")
        )
        verdict = "cannot tell" if is_denial else reply.verdict
        reply = replace(reply, answer=join_parts(reply.answer, note), verdict=verdict)
    else:
        rest = mark_doubt(
            Doubt.UNCHECKED, translate("Apart from that: {answer}", answer=reply.answer)
        )
        reply = replace(reply, answer=join_parts(note, rest), headline="", verdict="")
    return replace(
        reply,
        citations=(*reply.citations, *finder.data.cite(shown)),
        unknown_things=tuple(each.id for each in shown),
    )


def vague_labels(plan: QuestionPlan) -> tuple[str, ...]:
    """The labels that the plan does not find, but under which its objects may be stored."""
    wanted = set(stored_labels(plan.labels))
    if wanted.isdisjoint(KIND_OF.keys() - {UNKNOWN}):
        return ()
    groups = (name for name in CAMERA_GROUPS if wanted.intersection(labels_of_class(name)))
    return tuple(each for each in (UNKNOWN, *groups) if each not in wanted)


def _doubted_time(found: PlanResult) -> tuple[int | None, int] | None:
    """The time for which the answer says that something was not there, if there is one."""
    plan, seen = found.plan, {each.label for each in found.events}
    named = [(name,) for name in plan.class_names] if plan.intent is Intent.ANY else []
    if not seen or any(seen.isdisjoint(stored_labels(each)) for each in (*named, *plan.together)):
        return found.from_us, found.to_us
    if plan.intent is Intent.FIRST:
        first_us = min(each.start_us for each in found.events)
        return (found.from_us, first_us) if (found.from_us or 0) < first_us else None
    if plan.intent is Intent.LAST or (plan.present and not count_present(found)):
        last_us = max(each.end_us for each in found.events)
        return (last_us, found.to_us) if last_us < found.to_us else None
    return None
