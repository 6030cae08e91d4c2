"""Turns the arguments of a tool into a plan, by way of an alert's condition; finds its events."""

import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.alerts.condition import Condition
from kilocam.ask.answers.blind_times import with_blind_times
from kilocam.ask.answers.conditions import resolve_conditions
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import can_judge, describe_check, judge_pictures
from kilocam.ask.answers.recognition.limits import describe_missing_setup, find_sound_limits
from kilocam.ask.answers.unknown_things import vague_labels
from kilocam.ask.grammar.recognition.plans import settle_plan
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.times import read_times
from kilocam.ask.plan import RECOGNISED_FIELDS, Intent, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.plate_questions import resolve_plates
from kilocam.ask.public_plan import Plan, from_public
from kilocam.ask.public_results import Chip
from kilocam.ask.reads.types import CameraState
from kilocam.ask.text_format import format_period, format_share
from kilocam.ask.tools.arguments import Filter
from kilocam.ask.tools.evidence import Evidence, Facts, WrongCall
from kilocam.ask.wording.event_text import describe_place, describe_subject, quote
from kilocam.ask.wording.match_text import describe_word_limits
from kilocam.core import DAY_US, HOUR_US, MINUTE_US, ConfigError, parse_time
from kilocam.core.languages import translate
from kilocam.core.names import fold_name
from kilocam.core.schedules.weekly import split_times
from kilocam.core.types.object_classes import KIND_OF, SOUND
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search import lexicon
from kilocam.events.search.vocabulary import COLOURS
from kilocam.fleet.names.zone_name import spell_zone

_FURTHER = {"min_count", "with_classes", "excluded_classes", "rules", "direction"}
_EVERYTHING = frozenset({"all", "any", "allcameras", "everything", ""})
_ANY_TIME = re.compile(r"(?:all|any) ?time|ever|always|all|any")
_MAX_LISTED = 40


def find_cameras(finder: EventFinder, names: Sequence[str]) -> tuple[str, ...]:
    """Return the ids for some ids, names and groups of the caller's cameras."""
    found: list[str] = []
    for name in names:
        key, cameras = fold_name(name), finder.cameras
        ids = [each.id for each in cameras if each.id == name]
        ids = ids or [e.id for e in cameras if key in map(fold_name, (e.id, e.name, *e.groups))]
        if key in _EVERYTHING and name not in ids:
            return ()
        if not ids:
            known = ", ".join(finder.names[:_MAX_LISTED])
            raise WrongCall(f"there is no camera {name!r}; choose from {known}")
        found += ids
    return () if found[1:] and {*found} == {*finder.names} else tuple(dict.fromkeys(found))


def read_when(finder: EventFinder, words: str, intent: Intent = Intent.FIND) -> QuestionPlan:
    """Return a plan with only the time and the hours of some words."""
    plan, text = QuestionPlan(intent=intent), words.lower().replace("_", " ")
    if _ANY_TIME.fullmatch(text):
        return replace(plan, ever=intent is not Intent.ALERT)
    with suppress(ConfigError, ValueError):  # programs write "START/END" in RFC 3339
        from_us, to_us = map(parse_time, words.split("/"))
        return replace(plan, from_us=from_us, to_us=to_us)
    # Results name a day in both ways, and models copy that.
    text = re.sub(r"\b[a-z]+day,? (?=\d{4}-)|\(\w+day\)", "", text)
    if found := _read_words(finder, text, plan):
        return found
    start, _, end = re.sub("^from ", "", text).replace(" until ", " to ").partition(" to ")
    first, last = (_read_words(finder, each, plan) for each in (start, end))
    if first and last and first.from_us and last.to_us and not (first.hours or last.hours):
        return replace(
            plan, from_us=_find_edge(first, first.from_us), to_us=_find_edge(last, last.to_us)
        )
    raise WrongCall(
        f"cannot read the time {words!r}: write one time in English, such as 'friday', 'monday to "
        "wednesday', 'since 24 december', 'yesterday 14:00 to 16:00' or 'last 7 days at night'; "
        "for an alert 'weekdays 22:00 to 06:00'"
    )


def _read_words(finder: EventFinder, text: str, plan: QuestionPlan) -> QuestionPlan | None:
    with suppress(InvalidEventRequest):
        rest, plan = read_times(text, plan, finder.now_us, finder.zone)
        if lexicon.LINKS.issuperset(rest.split()) and not (plan.away or plan.min_seconds):
            return plan
    return None


def _find_edge(times: QuestionPlan, edge_us: int) -> int:
    """The grammar reads a time of day as the minutes around it."""
    from_us, to_us = times.from_us or 0, times.to_us or 0
    return (from_us + to_us) // 2 if to_us - from_us <= HOUR_US and not times.now else edge_us


def with_time(finder: EventFinder, plan: QuestionPlan, times: QuestionPlan) -> QuestionPlan:
    """Give a plan the time of `read_when`; by default, all in which its cameras have footage."""
    cameras = [each for each in finder.cameras if not plan.cameras or each.id in plan.cameras]
    ends = (e.imported.end_us if e.imported and not e.is_live else finder.now_us for e in cameras)
    to_us = min(times.to_us or max(ends, default=finder.now_us), finder.now_us)
    first_us = min((find_earliest(finder, each) for each in cameras), default=to_us)
    from_us = min(first_us, to_us - 1) if times.from_us is None else times.from_us
    if not 0 <= from_us < to_us:
        raise WrongCall("that time has not come yet, or it ends before it begins")
    return replace(plan, from_us=from_us, to_us=to_us, hours=times.hours, now=times.now)


def find_earliest(finder: EventFinder, camera: CameraState) -> int:
    """A camera that was added again, or other systems, may have stored something before."""
    return min(finder.added_us[camera.id], finder.now_us - 7 * DAY_US * camera.is_live)


async def make_plan(finder: EventFinder, given: Filter, intent: Intent) -> QuestionPlan:
    """Return the plan of a filter, which passes the same checks as that of a client."""
    more, times = given.more, read_when(finder, given.when, intent)
    condition = Condition.model_validate(dict(more))
    if unknown := {each.lower() for each in condition.colours} - COLOURS:
        raise WrongCall(f"there is no colour {min(unknown)!r}; choose from {sorted(COLOURS)}")
    further = condition.model_dump(include=_FURTHER.union(RECOGNISED_FIELDS))
    classes = [_read_class(each) for each in given.classes if fold_name(each) not in _EVERYTHING]
    words = f"{' or '.join(condition.colours)} {given.description}".replace('"', " ").split()
    hours, schedule = split_times(times.hours) if times.hours else (None, None)
    public = Plan(
        hours=hours,
        schedule=schedule,
        intent=intent,
        classes=tuple(classes),
        cameras=find_cameras(finder, given.cameras),
        zones=await _find_zones(finder, more.zones),
        words=(*words, *(f'"{each.replace(chr(34), " ")}"' for each in condition.phrases)),
        min_seconds=condition.min_seconds,
        plates=condition.plate,
        further=Condition.model_validate(further),
    )
    plan = from_public(public, cameras=finder.cameras, now_us=finder.now_us)
    plan = await resolve_plates(plan, finder.data)
    if (plan.is_recognised or plan.is_about_sounds) and not finder.setup.has_abilities:
        finder.setup = await finder.data.with_abilities(finder.setup)
    if plan.is_recognised:
        plan = settle_plan(plan, finder.setup, finder.cameras)
    if intent is Intent.ALERT:
        return plan
    if plan.is_recognised and not plan.labels:
        plan = replace(plan, labels=condition.implied_classes[:1])
    finder.data.focus(plan.cameras or finder.names)
    return await resolve_conditions(finder, with_time(finder, plan, times))


def _read_class(name: str) -> str:
    word = lexicon.singular(name.lower())
    if word in lexicon.CLASS_GROUPS or word == lexicon.CYCLIST:
        return word
    if found := lexicon.class_of(word):
        return found
    raise WrongCall(f"there is no class {name!r}; choose from {', '.join(lexicon.CLASS_GROUPS)}")


async def _find_zones(finder: EventFinder, names: Sequence[str]) -> tuple[str, ...]:
    known = await finder.data.zone_names() if names else ()
    by_key = {fold_name(spelling): each for each in known for spelling in spell_zone(each)}
    if unknown := [each for each in names if fold_name(each) not in by_key]:
        zones = ", ".join(known[:_MAX_LISTED]) or "none"
        raise WrongCall(f"there is no zone {unknown[0]!r}; zones: {zones}")
    return tuple(by_key[fold_name(each)] for each in names)


@dataclass(frozen=True, slots=True)
class Matches:
    """The events of a plan, and why there may be others."""

    found: PlanResult
    notes: Sequence[str]
    read_by: str = ""
    """This model has chosen them by their pictures."""

    def make_facts(self, evidence: Evidence, text: str, present: Collection[str]) -> Facts:
        """The facts of a result with this text, which has these labels throughout."""
        found = self.found
        times = " ".join(map(evidence.spell_moment, (found.from_us or 0, found.to_us - 1)))
        is_seen = found.coverage and not (found.blind_text or found.is_partial)
        return Facts(
            text=f"{describe_scope(evidence, found)} {times} {text}",
            read_by=self.read_by,
            may_deny=bool(is_seen) and not self.notes,
            absent=frozenset(found.plan.labels or KIND_OF).difference(present),
            is_empty=not found.events,
        )


async def find_matches(
    finder: EventFinder, plan: QuestionPlan, limit_s: float, *, is_one_page: bool = False
) -> Matches:
    """Return the events of a plan, with their coverage; models get `limit_s` for pictures."""
    found = await finder.find(plan, is_one_page=is_one_page)
    is_unsure = plan.labels == (lexicon.CYCLIST,) and not (found.events or plan.remainder)
    if is_unsure and can_judge(await finder.data.picture_models(), plan):
        # Of a fast cyclist, the detector often finds only the person.
        plan = apply_remainder(replace(plan, labels=("person",)), ("riding", "a", "bicycle"))
        found = await finder.find_again(found, plan)
    notes, read_by = [describe_missing_setup(finder, plan)], ""
    if plan.labels == (SOUND,):
        notes.append(find_sound_limits(finder, plan)[1])
    if plan.may_need_pictures and (judged := await judge_pictures(finder, found, limit_s)):
        found, read_by = replace(judged.matches, plan=plan), judged.model
        notes.append(describe_check(judged))
        if problem := judged.result.problem:
            notes.append(translate("Not all pictures were checked: {problem}.", problem=problem))
    elif plan.description and (await finder.find_again(found, replace(plan, words=()))).events:
        raise WrongCall("no model could check the description: leave it out, and use look")
    else:
        notes += describe_word_limits(plan)
    found = await with_blind_times(finder, await finder.with_coverage(found))
    if not found.events and (labels := vague_labels(plan)):
        vague = QuestionPlan(intent=Intent.FIND, labels=labels, cameras=plan.cameras)
        others = await finder.find_again(found, replace(vague, hours=plan.hours))
        if count := sum(each.label in labels for each in others.events):
            text = translate(
                "Things of the class unknown, which may be that: {count}.", count=count
            )
            notes.append(text)
    return Matches(found, list(filter(None, notes)), read_by)


def make_chips(finder: EventFinder, plan: QuestionPlan) -> tuple[Chip, ...]:
    """Name the time, the cameras and the other filters of a plan."""
    from_us, to_us = plan.from_us or 0, plan.to_us or 0
    if to_us - from_us > HOUR_US:  # seconds would only distract
        from_us, to_us = from_us - from_us % MINUTE_US, to_us + -to_us % MINUTE_US
    when = format_period(from_us, to_us, finder.now_us) if to_us else ""
    chips = (
        Chip(kind="time", text=when),
        Chip(kind="cameras", text=describe_place(plan) or translate("all cameras")),
        Chip(kind="subject", text=_describe_filters(plan)),
    )
    return tuple(each for each in chips if each.text)


def _describe_filters(plan: QuestionPlan) -> str:
    if not plan.description:
        return describe_subject(plan, 2)
    return f"{describe_subject(replace(plan, words=()), 2)}: {quote(plan.description)}"


def describe_scope(evidence: Evidence, found: PlanResult) -> str:
    """Tell a model what was searched."""
    start, end = map(evidence.name_moment, (found.from_us or 0, found.to_us))
    cameras = ", ".join(found.plan.cameras[:_MAX_LISTED]) or "all cameras"
    return f"{_describe_filters(found.plan)} at {cameras}, {start} to {end}"


def describe_share(share: float) -> str:
    """A little footage must not look like none."""
    return "under 1 %" if 0 < share < 0.01 else format_share(share)


def describe_seen(found: PlanResult) -> str:
    """Tell a model how far the lack of an event means something."""
    if found.is_complete:
        return "Fully recorded."
    shares = [each.recorded or 0.0 for each in found.coverage]
    text = f"Recorded: {describe_share(sum(shares) / max(1, len(shares)))} of the time."
    if found.blind_text or found.is_partial or not found.coverage:
        text += " Too little was seen to say that nobody or nothing was there."
    if found.uncountable:
        text += " Many crossed the line undetected: say 'at least'."
    return text
