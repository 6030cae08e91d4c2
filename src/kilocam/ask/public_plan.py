"""The plan of a question as clients get it, change it and send it back."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any, Literal, get_args
from uuid import UUID

from pydantic import AwareDatetime, Field

from kilocam.alerts.condition import Condition
from kilocam.ask.grammar.places import with_cameras
from kilocam.ask.grammar.refusals import check_plan
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import (
    MAX_REMAINDER_WORDS,
    MAX_STAY_S,
    NO_CONDITION,
    PRESENT_US,
    RELATED_WITHIN_S,
    Intent,
    QuestionPlan,
    RelatedEvent,
    Topic,
    UnsupportedQuestion,
)
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.core.schedules.weekly import WeeklySchedule, split_times
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.api_model import ApiModel, Ids
from kilocam.events.search.lexicon import CLASS_GROUPS, CYCLIST, singular
from kilocam.events.search.named_cameras import as_named
from kilocam.events.search.query_parser import normalise_characters
from kilocam.events.search.vocabulary import COLOURS

_Word = Annotated[str, Field(max_length=500)]
_Option = Literal[
    "now",
    "present",
    "newest",
    "newest_first",
    "one",
    "fewest",
    "away",
    "unusual",
    "asks_who",
    "is_name",
    "is_foreign",
]
"""Fields of `QuestionPlan` that are true or false."""
_OPTIONS = (
    "`now`: only what is there now. `present`: also tell what is still there. `newest`: only the "
    "last match. `newest_first`: cite these first. `one`: one certain person is meant. `fewest`: "
    "the quietest, or fewer. `away`: since the last visit. `unusual`: only that. `asks_who`: a "
    "name was asked for. `is_name`: `words` are a name. `is_foreign`: they are not English."
)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_MAX_WORDS_LENGTH = 600


class PlanPart(ApiModel):
    """Classes, cameras and time."""

    classes: Annotated[
        tuple[Ids, ...], Field(max_length=50, description="Classes and groups. Empty: all.")
    ] = ()
    cameras: Annotated[tuple[Ids, ...], Field(max_length=5000, description="Ids. Empty: all.")] = ()
    groups: Annotated[
        tuple[_Word, ...], Field(max_length=50, description="Names for `cameras` in the answer.")
    ] = ()
    start: Annotated[
        AwareDatetime | None, Field(alias="from", description="Null: the question names no time.")
    ] = None
    end: Annotated[AwareDatetime | None, Field(alias="to")] = None


class RelatedPart(ApiModel):
    """Another event, which each match follows or precedes."""

    order: Annotated[
        Literal["after", "before"], Field(description="A match begins after it, or before it.")
    ]
    within_s: Annotated[int, Field(ge=1, le=MAX_STAY_S)] = RELATED_WITHIN_S
    classes: Annotated[tuple[Ids, ...], Field(min_length=1, max_length=50)]
    cameras: Annotated[tuple[Ids, ...], Field(max_length=5000, description="Empty: all.")] = ()
    zones: Annotated[tuple[Ids, ...], Field(max_length=50)] = ()
    colours: Annotated[tuple[Ids, ...], Field(max_length=12)] = ()


class Plan(PlanPart):
    """How a sentence was understood."""

    intent: Intent
    words: Annotated[
        tuple[_Word, ...],
        Field(
            max_length=MAX_REMAINDER_WORDS,
            description="Colours, and what is left for models to judge.",
        ),
    ] = ()
    zones: Annotated[tuple[Ids, ...], Field(max_length=50)] = ()
    hours: Annotated[ActiveHours | None, Field(description="Only at these times of day.")] = None
    schedule: Annotated[WeeklySchedule | None, Field(description="In place of `hours`.")] = None
    min_seconds: Annotated[
        int, Field(ge=0, le=MAX_STAY_S, description="Only objects that stay so long.")
    ] = 0
    versus: Annotated[PlanPart | None, Field(description="The other side of `compare`.")] = None
    unit: Annotated[
        Literal["hour", "day", "camera"], Field(description="What `busiest` looks for.")
    ] = "hour"
    route: Annotated[
        Literal["", "after", "before"],
        Field(description="For `similar`, `first` and `last`: only after or before `event`."),
    ] = ""
    plates: Annotated[
        _Word, Field(description="A plate, a name on a list, `known plates` or `unknown plates`.")
    ] = ""
    options: Annotated[tuple[_Option, ...], Field(max_length=20, description=_OPTIONS)] = ()
    event: Annotated[UUID | None, Field(description="The question is about this event.")] = None
    cited: Annotated[
        UUID | None, Field(description="The event that 'it' means in the next question.")
    ] = None
    further: Annotated[
        Condition | None,
        Field(
            description="The parts of an alert's condition that the fields above lack, such as "
            "`sounds`, `state_box`, `states`, `faces` and `names`."
        ),
    ] = None
    per: Annotated[
        Literal["", "hour", "day", "camera"],
        Field(description="`count` gives a number for each; with `fewest`, those without any."),
    ] = ""
    related: RelatedPart | None = None
    ever: Annotated[bool, Field(description="Without a time, all stored events count.")] = False
    action: Annotated[
        bool, Field(description="For `event` and `summary`: what is the newest match doing?")
    ] = False
    look: Annotated[
        _Word, Field(description="An open question about the picture of the newest match.")
    ] = ""
    limit: Annotated[int, Field(ge=0, description="For `find`: list only so many.")] = 0
    topic: Annotated[Topic, Field(description="For `cameras`: what else is asked.")] = ""
    changes: Annotated[
        bool, Field(description="With `further.state_box`: only a change to the state counts.")
    ] = False
    language: Annotated[str, Field(max_length=8, description="Language of the answer.")] = ""


def to_public(plan: QuestionPlan) -> Plan:
    """Return the plan for clients; `from_public` reads it again."""
    words = plan.description.split() if plan.is_foreign and not plan.labels else plan.remainder
    hours, schedule = split_times(plan.hours) if plan.hours else (None, None)
    return Plan(
        **dict(_public_part(plan)),
        intent=plan.intent,
        words=tuple(words[:MAX_REMAINDER_WORDS]),
        zones=plan.zones,
        hours=hours,
        schedule=schedule,
        min_seconds=plan.min_seconds,
        versus=_public_part(plan.versus) if plan.versus else None,
        unit=plan.unit,
        route=plan.route,
        plates=plan.plate_words,
        options=tuple(name for name in get_args(_Option) if getattr(plan, name)),
        event=UUID(plan.event) if plan.event else None,
        cited=UUID(plan.cited) if plan.cited else None,
        further=None if plan.further == NO_CONDITION else plan.further,
        per=plan.per,
        ever=plan.ever,
        action=plan.action,
        look=plan.look,
        limit=plan.limit,
        topic=plan.topic,
        changes=plan.changes,
        related=_public_related(plan.related) if plan.related else None,
    )


def from_public(plan: Plan, *, cameras: Sequence[str | NamedCamera], now_us: int) -> QuestionPlan:
    """Read the plan of a client or a language model. Its plates still need `resolve_plates`.

    Raises:
        UnsupportedQuestion: it names what does not exist, or lacks a part that its intent needs.
    """
    words = [word for each in plan.words if (word := normalise_characters(each).lower())]
    if sum(map(len, words)) > _MAX_WORDS_LENGTH:
        raise UnsupportedQuestion(translate("The plan has too many words."))
    options: dict[str, Any] = dict.fromkeys(plan.options, True)  # Any: they are keyword arguments
    is_about_one = plan.intent in (Intent.EVENT, Intent.SIMILAR)
    common = QuestionPlan(
        intent=plan.intent,
        zones=plan.zones,
        hours=plan.schedule or plan.hours,
        min_seconds=plan.min_seconds,
        unit=plan.unit,
        route=plan.route,
        plate_words=plan.plates,
        remainder=tuple(words),
        event=str(plan.event or (is_about_one and plan.cited) or ""),
        cited=str(plan.cited or ""),
        further=plan.further or NO_CONDITION,
        per=plan.per,
        ever=plan.ever,
        action=plan.action,
        look=plan.look,
        limit=plan.limit,
        topic=plan.topic,
        changes=plan.changes,
        **options,
    )
    named = as_named(cameras)
    result = _read_part(common, plan, named, now_us)
    if plan.versus and plan.intent is Intent.COMPARE:
        other = _read_part(replace(common, cited=""), plan.versus, named, now_us)
        result = replace(result, versus=other)
    if plan.related:
        result = replace(result, related=_read_related(plan.related, named, now_us))
    check_plan(result, now_us)
    return result


def _public_related(related: RelatedEvent) -> RelatedPart:
    other = related.other
    return RelatedPart(
        order=related.order,
        within_s=related.within_s,
        classes=other.class_names,
        cameras=other.cameras,
        zones=other.zones,
        colours=other.colours,
    )


def _read_related(part: RelatedPart, cameras: Sequence[NamedCamera], now_us: int) -> RelatedEvent:
    if unknown := set(part.colours) - COLOURS:
        raise UnsupportedQuestion(translate("There is no colour {name}.", name=repr(min(unknown))))
    plan = QuestionPlan(intent=Intent.FIND, zones=part.zones, remainder=part.colours)
    other = _read_part(plan, PlanPart(classes=part.classes, cameras=part.cameras), cameras, now_us)
    return RelatedEvent(other=other, order=part.order, within_s=part.within_s)


def _public_part(plan: QuestionPlan) -> PlanPart:
    start, end = (
        None if at_us is None else _EPOCH + at_us * _MICROSECOND
        for at_us in (plan.from_us, plan.to_us)
    )
    return PlanPart(
        classes=plan.class_names, cameras=plan.cameras, groups=plan.groups, start=start, end=end
    )


def _read_part(
    plan: QuestionPlan, part: PlanPart, cameras: Sequence[NamedCamera], now_us: int
) -> QuestionPlan:
    if unknown := set(part.cameras).difference(each.id for each in cameras):
        raise UnsupportedQuestion(translate("There is no camera {name}.", name=repr(min(unknown))))
    from_us, to_us = (None, None) if plan.intent is Intent.ALERT else _read_time(part, now_us)
    # With another time, the question is no longer about now.
    is_now = plan.now and from_us is not None and to_us == from_us + PRESENT_US
    if is_now:
        from_us, to_us = now_us - PRESENT_US, now_us
    plan = replace(
        with_cameras(plan, tuple(dict.fromkeys(part.cameras)), part.groups, cameras),
        labels=tuple(dict.fromkeys(label for name in part.classes for label in _read_class(name))),
        from_us=from_us,
        to_us=to_us,
        now=is_now,
        present=plan.present and (from_us is None or bool(plan.event) or plan.is_about_parcels),
    )
    return apply_remainder(plan, plan.remainder)


def _read_class(name: str) -> tuple[str, ...]:
    plain = singular(name.strip().lower())
    if plain not in CLASS_GROUPS and plain != CYCLIST:
        raise UnsupportedQuestion(
            translate("There is no class {name}. Put it among the words.", name=repr(name))
        )
    return CLASS_GROUPS.get(plain, (plain,))


def _read_time(part: PlanPart, now_us: int) -> tuple[int | None, int | None]:
    if part.start is None and part.end is None:
        return None, None
    if part.start is None or (part.end is not None and part.end <= part.start):
        raise UnsupportedQuestion(translate("The time needs a start before its end."))
    from_us = (part.start - _EPOCH) // _MICROSECOND
    to_us = now_us if part.end is None else (part.end - _EPOCH) // _MICROSECOND
    return from_us, max(min(to_us, now_us), from_us + 1)
