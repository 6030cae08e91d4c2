"""The tools `find`, `similar` and `look`."""

from dataclasses import replace

from kilocam.ask.answers.counts import count_events, is_countable, total_count
from kilocam.ask.answers.open_questions import describe_problem, look_at
from kilocam.ask.answers.ranked_incidents import (
    MAX_JUDGED,
    describe_lead,
    load_digests,
    rank_incidents,
)
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import MAX_CITATIONS
from kilocam.ask.public_results import Chip
from kilocam.ask.text_format import format_camera, format_clock, join_parts
from kilocam.ask.tools.arguments import MAX_ROWS, FindArguments, LookArguments, SimilarArguments
from kilocam.ask.tools.evidence import Evidence, Facts, Outcome, WrongCall
from kilocam.ask.tools.filters import (
    Matches,
    describe_scope,
    describe_seen,
    find_cameras,
    find_matches,
    make_chips,
    make_plan,
    read_when,
)
from kilocam.ask.types import CurrentPicture
from kilocam.ask.wording.event_text import describe_event, list_events
from kilocam.ask.wording.match_text import describe_matches
from kilocam.core import HOUR_US, SECOND_US, Span
from kilocam.core.languages import capitalise, translate
from kilocam.core.types.object_classes import KIND_OF
from kilocam.events.types import EventFilter

_ORDERS = {
    "newest": lambda event: -event.start_us,
    "oldest": lambda event: event.start_us,
    "longest": lambda event: event.start_us - event.end_us,
}
_AROUND_US = 5 * SECOND_US


async def find_events(evidence: Evidence, given: FindArguments, limit_s: float) -> Outcome:
    """List the events of a filter."""
    finder = evidence.finder
    plan = await make_plan(finder, given, Intent.FIND)
    is_one_page = given.order == "newest" and is_countable(plan)
    matches = await find_matches(finder, plan, limit_s, is_one_page=is_one_page)
    found = matches.found
    if given.order == "important":
        return await _list_important(evidence, matches, given)
    if not found.has_all and given.order != "newest":
        raise WrongCall("there are too many events for that order: name a shorter time or a camera")
    total, is_exact = len(found.events), found.has_all
    if is_one_page and not is_exact:
        bounds = found.from_us or 0, found.to_us
        total, is_exact = total_count(await count_events(finder, found, bounds)), True
    shown = sorted(found.events, key=_ORDERS[given.order])[: min(given.limit, MAX_ROWS)]
    rows = tuple(evidence.add_event(each, matches.read_by) for each in shown)
    amount = f"{total}{'' if is_exact else ' or more'} found, {len(shown)} listed"
    present = {each.label for each in found.events} if found.has_all else KIND_OF
    facts = matches.make_facts(evidence, f"{amount}, {given.when}", present)
    text = describe_matches(replace(found, is_partial=found.is_partial or not is_exact), total)
    return Outcome(
        lines=[
            f"{describe_scope(evidence, found)}: {amount}, {given.order} first.",
            *evidence.list_events(shown),
            describe_seen(found),
        ],
        notes=matches.notes,
        facts=replace(facts, total=total if is_exact else 0),
        text=join_parts(f"{capitalise(text)}.", list_events(shown))
        if shown
        else found.blind_text or f"{capitalise(text)}.",
        chips=make_chips(finder, plan),
        footage=rows,
        plan=plan,
        found=found,
    )


async def _list_important(evidence: Evidence, matches: Matches, given: FindArguments) -> Outcome:
    """One row for each incident, with its reasons."""
    finder, found = evidence.finder, matches.found
    digests = await load_digests(finder, found) if is_countable(found.plan) else ()
    ranked = await rank_incidents(finder, found, digests)
    shown = ranked[: min(given.limit, MAX_ROWS)]
    events = [each.event for each in shown]
    rows = tuple(evidence.add_event(each, matches.read_by) for each in events)
    reasons = ["; ".join(each.importance.describe()) for each in shown]
    for row, text in zip(rows, reasons, strict=True):
        evidence.facts[row.handle].text += f", {text}"
    count = sum(each.importance.is_important for each in ranked)
    is_exact = found.has_all and not found.is_partial and len(ranked) <= MAX_JUDGED
    amount = f"{count}{'' if is_exact else ' or more'} important incidents, {len(shown)} listed"
    remarks = [f"({each})" if each else "(routine)" for each in reasons]
    present = {each.label for each in found.events} if found.has_all else KIND_OF
    return Outcome(
        lines=[
            f"{describe_scope(evidence, found)}: {amount}, the most important first.",
            *evidence.list_events(events, remarks),
            describe_seen(found),
        ],
        notes=matches.notes,
        facts=replace(
            matches.make_facts(evidence, f"{amount}, {given.when}", present),
            total=count if is_exact else 0,
        ),
        text=describe_lead(found, ranked),
        chips=make_chips(finder, found.plan),
        footage=rows,
        plan=found.plan,
        found=found,
    )


async def find_similar(evidence: Evidence, given: SimilarArguments, _limit_s: float) -> Outcome:
    """List the events that look like one."""
    finder, event = evidence.finder, await evidence.load_event(given.event)
    times = read_when(finder, given.when)
    if times.hours:
        raise WrongCall("similar takes one span of time, without times of day")
    finder.data.focus(finder.names)
    wanted = EventFilter(from_us=times.from_us, to_us=times.to_us)
    same = await finder.data.similar_events(event.id, MAX_CITATIONS, wanted)
    events, own = [each.event for each in same.found], evidence.add_event(event)
    remarks = [
        f"({'probably the same' if each.likeness >= same.likely else 'not sure'}, "
        f"likeness {each.likeness:.2f})"
        for each in same.found
    ]
    notes = [translate("A similar look is no proof that it is the same.")]
    if unchecked := same.progress.unchecked:
        notes.append(translate("Pictures not checked yet: {count}.", count=unchecked))
    likely = [each.event for each in same.found if each.likeness >= same.likely]
    lines = [f"Most like {own.handle}: {len(events)} listed, {len(likely)} probably the same."]
    lines += [*evidence.list_events(events, remarks), f"From {same.likely:.2f} on it is probable."]
    listed = "; ".join(map(describe_event, events))
    plan = QuestionPlan(intent=Intent.SIMILAR, event=event.id)
    return Outcome(
        lines=lines,
        notes=notes,
        facts=Facts(text=f"{len(likely)}, {same.likely:.2f}, {' '.join(remarks)}"),
        text=translate("Most alike first: {events}.", events=listed)
        if events
        else translate("There is nothing to compare it with yet."),
        chips=(*make_chips(finder, times)[:-1], Chip(kind="subject", text=describe_event(event))),
        footage=(*map(evidence.add_event, events), own),
        plan=plan,
    )


async def look(evidence: Evidence, given: LookArguments, limit_s: float) -> Outcome:
    """Let a vision model answer a question about an event or a moment."""
    finder = evidence.finder
    if given.event:
        event = await evidence.load_event(given.event)
        camera, at_us, row = event.camera, event.start_us, evidence.add_event(event)
        finder.data.focus([camera])
        caption = await look_at(finder, event, given.question, limit_s)
    else:
        camera, moment_us = _read_moment(evidence, given)
        finder.data.focus([camera])
        picture = CurrentPicture(camera=camera, at_us=moment_us)
        caption = await look_at(finder, picture, given.question, limit_s)
        at_us = moment_us or finder.now_us - 2 * _AROUND_US
        span = Span(start_us=at_us - _AROUND_US, end_us=at_us + _AROUND_US)
        row = evidence.add_footage(camera, span, format_camera(camera))
    own, moment = evidence.facts[row.handle], evidence.spell_moment(at_us)
    text = describe_problem(caption) if not caption.text else ""
    seen = ", in only one picture" * (caption.picture_count == 1)
    if caption.text:
        own.text, own.read_by = f"{own.text}, {caption.text}", caption.model
        words = caption.text.replace('"', "'").rstrip(".")
        text = translate("According to {model}: {text}.", model=caption.model, text=f'"{words}"')
    return Outcome(
        lines=[f"{row.handle} at {camera}, {evidence.name_moment(at_us)}{seen}. {text}"],
        facts=Facts(text=moment, read_by=caption.model, may_deny=bool(caption.text)),
        text=text,
        chips=(
            Chip(kind="time", text=format_clock(at_us)),
            Chip(kind="cameras", text=format_camera(camera)),
        ),
        footage=(row,),
    )


def _read_moment(evidence: Evidence, given: LookArguments) -> tuple[str, int | None]:
    """Return the camera, and the time; None means its newest picture."""
    finder = evidence.finder
    cameras, times = find_cameras(finder, [given.camera]), read_when(finder, given.when or "now")
    from_us, to_us = times.from_us or 0, times.to_us or finder.now_us
    if len(cameras) != 1 or not 0 < to_us - from_us <= HOUR_US:
        raise WrongCall("give the handle of an event, or one camera and a time with its minute")
    return cameras[0], None if times.now else (from_us + to_us) // 2
