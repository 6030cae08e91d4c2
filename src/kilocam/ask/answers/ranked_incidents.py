"""Groups the events of a question into incidents, ranks them, and words those that lead."""

from collections import Counter
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from itertools import pairwise

from kilocam.ask.answers.condition_checks import is_wanted
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_camera, format_day_and_time, join_parts
from kilocam.ask.types import SummaryLine
from kilocam.ask.wording.event_text import describe_object
from kilocam.ask.wording.match_text import describe_scope
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import TEXT
from kilocam.core.units import SECOND_US
from kilocam.events.moves import is_parked_thing, split_moves, whole_event
from kilocam.events.reports.digest.daily_digest import Digest
from kilocam.events.reports.story.facts import NO_PATH, StoryFacts
from kilocam.events.reports.story.importance import (
    add_paths,
    judge_incident,
    list_candidates,
    rank_event,
    rank_subject,
)
from kilocam.events.reports.story.sentences import is_scenery, name_subject, tell_story
from kilocam.events.search.incidents import group_incidents
from kilocam.events.types import Event, SearchMatch
from kilocam.events.weak_classes import sure_label

MAX_LEAD = 3
_MAX_DAYS = 8
"""Only the last days of a period are compared with others: each takes up to a second."""
MAX_JUDGED = 200
"""Events that are judged with their surroundings; further ones may be rated too low."""


async def load_digests(finder: EventFinder, found: PlanResult) -> list[Digest]:
    """Those of the last days of a period, as far as they are stored."""
    days = list_days(finder, found)[:_MAX_DAYS]
    digests = [await finder.data.digest(each, finder.zone, found.plan.cameras) for each in days]
    return [each for each in digests if each is not None]


def list_days(finder: EventFinder, found: PlanResult) -> list[date]:
    """The days of a period, the last one first."""
    first, last = (
        datetime.fromtimestamp(at_us // SECOND_US, finder.zone).date()
        for at_us in (found.from_us or 0, min(found.to_us - 1, finder.now_us))
    )
    return [last - timedelta(back) for back in range((last - first).days + 1)]


async def rank_incidents(
    finder: EventFinder, found: PlanResult, digests: Sequence[Digest]
) -> list[SummaryLine]:
    """The most important first. If not all events were read, the digests add their top."""
    from_us, zones = found.from_us or 0, {*found.plan.zones}
    top = [each for digest in digests for each in digest.top]
    added = [
        event
        for event in (each.event for each in top if not found.has_all)
        if is_wanted(found.plan, event.label) and (not zones or zones & {*event.zones})
    ]
    events = {
        (each.id, each.start_us): SearchMatch(event=each, score=0, matched=frozenset())
        for event in (*added, *found.events)
        for each in split_moves(event)
        if from_us <= each.end_us and each.start_us < found.to_us and each.label != TEXT
    }
    stories = [_collect_facts(each.events) for each in group_incidents([*events.values()])]
    paths = {each.event.id: each.path for each in top}

    def rank(facts: StoryFacts) -> tuple[int, ...]:
        points = judge_incident(add_paths(facts, paths), finder.zone).points
        return -points, *rank_event(facts.events[0], NO_PATH, finder.zone)[1:]

    wanted = [event for each in sorted(stories, key=rank) for event in list_candidates(each)]
    paths |= await finder.data.paths([*map(whole_event, wanted[:MAX_JUDGED])])
    return [
        SummaryLine(each, tell_story(each, finder.now_us), judge_incident(each, finder.zone))
        for each in (add_paths(facts, paths) for facts in sorted(stories, key=rank))
        if not is_scenery(each.events[0], each.path)
    ]


def _collect_facts(events: Sequence[Event]) -> StoryFacts:
    """The same choice as Review makes in the database."""
    best: dict[str, Event] = {}
    for each in sorted(events, key=lambda e: (rank_subject(e), not e.described_by, -e.score)):
        best.setdefault(each.label, each)
    moved = sorted(
        (e for e in events if not is_parked_thing(e)), key=lambda e: (e.label, e.start_us)
    )
    several = {a.label for a, b in pairwise(moved) if a.label == b.label and b.start_us < a.end_us}
    counts = Counter(each.label for each in moved)
    own = [each for each in moved if each.label == next(iter(best))] or events
    recognised = {(e.sound, e.state_box, e.state, e.face, e.person_id): e for e in events}
    return StoryFacts(
        events=tuple(best.values()),
        several=tuple(several),
        pairs=tuple(each for each in several if counts[each] == 2),
        length_us=max(each.end_us for each in own) - own[0].start_us,
        recognised=(*recognised.values(), max(own, key=lambda e: e.end_us - e.start_us)),
    )


def choose_lead(found: PlanResult, ranked: Sequence[SummaryLine]) -> Sequence[SummaryLine]:
    """The important ones. Without any, a plain summary leads with the first of the ranking."""
    important = [each for each in ranked[:MAX_LEAD] if each.importance.is_important]
    return important or ([] if found.plan.unusual else ranked[:1])


def describe_lead(found: PlanResult, ranked: Sequence[SummaryLine]) -> str:
    """A sentence for each incident that leads: who, where, when, and why it matters."""
    if lead := choose_lead(found, ranked):
        scope = found.when if found.when == translate("in the imported footage") else ""
        return join_parts(_describe_leading(lead[0], scope), *map(_describe_leading, lead[1:]))
    if found.is_partial:
        return translate("I can't tell whether anything was unusual.")
    return (
        found.blind_text
        or found.unknown_text
        or translate("Nothing important was seen{where}{when}.", **describe_scope(found))
    )


def _describe_leading(line: SummaryLine, scope: str = "") -> str:
    event = line.event
    place = {"camera": format_camera(event.camera), "time": format_day_and_time(event.start_us)}
    if not event.shows_object:
        text = translate("{what!c} at {camera}, {time}", what=describe_object(event), **place)
    elif sure_label(event) and event.label in line.facts.several:
        text = translate(
            "{things!c} were at {camera}, {time}", things=name_subject(line.facts), **place
        )
    else:
        text = translate("{one!c} was at {camera}, {time}", one=name_subject(line.facts), **place)
    text, reasons = f"{text}, {scope}" if scope else text, "; ".join(line.importance.describe())
    return f"{text} ({reasons})." if reasons else f"{text}."
