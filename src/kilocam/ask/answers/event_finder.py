"""Finds the events of a plan, and the coverage behind them.

Text and names from cameras never decide what is searched: events are selected by their fields.
"""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import tzinfo
from functools import partial

from kilocam.ask.aliases import Aliases
from kilocam.ask.answers.condition_checks import ConditionChecks
from kilocam.ask.caller_data import CallerData
from kilocam.ask.countable_events import without_heard_twice
from kilocam.ask.coverage import (
    AUDIO_CLASSES,
    LIVE_LAG_US,
    MAX_CAMERAS,
    UnanalysedAudio,
    audio_analysed_until,
    find_coverage,
    find_unanalysed_audio,
    pending_audio,
    wait_for_audio_analysis,
)
from kilocam.ask.coverage_text import describe_coverage
from kilocam.ask.grammar.recognition.plans import list_filters
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.imported_scope import ImportedScope
from kilocam.ask.plan import STILL_EXTRA_US, Intent, QuestionPlan
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.reads.types import NO_SETUP, CameraState, RecognitionSetup, list_films
from kilocam.ask.text_format import format_period
from kilocam.ask.types import CameraCoverage, Reply, ReportStep, Step
from kilocam.ask.wording.event_text import describe_place
from kilocam.core import DAY_US, MINUTE_US, Span
from kilocam.core.languages import translate
from kilocam.events.moves import is_parked_thing
from kilocam.events.rules.stays import StayCondition
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event, EventFilter

_RECENT_US = 10 * MINUTE_US
"""Late sound can be much of a shorter time, so a "no" waits for it."""


class EventFinder:
    """Reads events and coverage for one question.

    Args:
        data: data of the caller.
        cameras: all cameras of the caller.
        report_step: gets each step.
        now_us: time of the question.
        zone: time zone of the question.
        audio_retry_s: seconds between checks whether late sound is analysed.
        setup: what these cameras recognise.
    """

    def __init__(
        self,
        data: CallerData,
        cameras: Sequence[CameraState],
        report_step: ReportStep,
        *,
        now_us: int,
        zone: tzinfo,
        audio_retry_s: float,
        setup: RecognitionSetup = NO_SETUP,
    ) -> None:
        self.setup = setup
        self.data = data
        self.report_step = report_step
        self.now_us = now_us
        self.zone = zone
        self._audio_retry_s = audio_retry_s
        self.cameras = sorted(cameras, key=lambda each: each.id)
        self.added_us = {each.id: _first_us(each) for each in cameras}
        self.imported = ImportedScope(self.cameras) if list_films(cameras) else None
        """None if all cameras are live."""
        self.names = [each.id for each in self.cameras]
        """Ids of all cameras."""
        self.conditions = ConditionChecks(data, zone)
        """Applies the conditions of a question that has some."""
        self.awaits_audio = False
        """The answer depends on sound that is not analysed yet."""
        self.unchecked_count = 0
        """Events whose pictures may still change the answer."""
        self.model_problem = ""
        """Why a model has not judged them."""
        self.spent_tokens = 0
        """Estimated tokens for a model's plan."""
        self.sent_count = 0
        """Pictures that the vision-language model got."""
        self.aliases: Aliases | None = None
        """Set if a connected model must get no names."""

    @property
    def is_partial(self) -> bool:
        """Whether a region of the question has not answered."""
        return bool(self.data.silent_regions())

    async def find(self, plan: QuestionPlan, *, is_one_page: bool = False) -> PlanResult:
        """Return the events whose fields and texts match a plan, still without coverage."""
        from_us, to_us = self.search_range(plan)
        find = partial(self._find_events, plan, from_us, to_us, is_one_page=is_one_page)
        events, has_all, unanalysed = await self._find_after_audio(plan, from_us, to_us, find)
        is_heard = AUDIO_CLASSES & set(plan.labels)
        analysed_us = audio_analysed_until(unanalysed, to_us) if is_heard else to_us
        when = format_period(from_us, analysed_us, self.now_us)
        if self.imported and self.imported.is_whole(
            self.cameras_of(plan), from_us or 0, analysed_us
        ):
            when = translate("in the imported footage")
        return PlanResult(
            plan=plan,
            events=events,
            has_all=has_all,
            where=describe_place(plan),
            when=when,
            unanalysed_audio=unanalysed,
            from_us=from_us,
            to_us=to_us,
            is_partial=self.is_partial,
        )

    async def find_again(self, found: PlanResult, plan: QuestionPlan) -> PlanResult:
        """Search the same time with a changed plan."""
        if plan == found.plan:
            return found
        events, has_all = await self._find_events(plan, found.from_us, found.to_us)
        return replace(found, plan=plan, events=events, has_all=has_all, is_partial=self.is_partial)

    async def with_coverage(self, found: PlanResult, events: Sequence[Event] = ()) -> PlanResult:
        """Add the coverage of the time that matters for these events."""
        plan = found.plan
        checked_us = _coverage_range(plan, events, found.from_us, found.to_us, self.now_us)
        if found.coverage and found.checked_us == checked_us:
            return found
        cameras = self.expected_times(self.cameras_of(plan), *checked_us)
        coverage = await find_coverage(
            self.data,
            list(cameras),
            *checked_us,
            self.now_us,
            labels=_relevant_labels(plan),
            unanalysed_audio=found.unanalysed_audio,
            added_us=self.added_us,
            times=cameras,
        )
        if plan.further.rules:
            lines = await self.conditions.find_uncountable(plan, found.from_us or 0, found.to_us)
            found = replace(found, uncountable=lines)
        found = replace(found, is_partial=self.is_partial)
        camera_count = len(cameras) if checked_us[1] > checked_us[0] else 0
        return replace(found, coverage=coverage, cameras=camera_count, checked_us=checked_us)

    def make_reply(self, found: PlanResult, answer: str, cited: Sequence[Event]) -> Reply:
        """Return a reply with the coverage in `found`."""
        cameras = len(self.expected_times(self.cameras_of(found.plan), *found.checked_us))
        cited = self.conditions.with_related(found, cited)
        if self.conditions.rests_on_weak_class(found):
            answer = _doubt_other_object(answer)
        return self.covered_reply(answer, cited, found.coverage, cameras, found.checked_us)

    def covered_reply(
        self,
        answer: str,
        cited: Sequence[Event],
        coverage: tuple[CameraCoverage, ...],
        cameras: int,
        checked_us: tuple[int, int],
    ) -> Reply:
        """Return a reply that also says how well the `cameras` asked about were covered."""
        return Reply(
            answer=answer,
            citations=self.data.cite(cited[:MAX_CITATIONS]),
            coverage=describe_coverage(coverage, cameras, *checked_us, self.now_us),
            cameras=coverage,
        )

    def cameras_of(self, plan: QuestionPlan) -> tuple[str, ...]:
        """Return the cameras on whose footage the answer depends."""
        sides = (plan, plan.related.other) if plan.related else (plan,)
        return tuple(dict.fromkeys(id_ for each in sides for id_ in each.cameras or self.names))

    def expected_times(self, cameras: Sequence[str], from_us: int, to_us: int) -> dict[str, Span]:
        """The cameras that should have footage in a time, and when."""
        whole = Span(start_us=from_us, end_us=to_us)
        times = self.imported and self.imported.expected_times(cameras, whole)
        return times or dict.fromkeys(cameras, whole)

    def search_range(self, plan: QuestionPlan) -> tuple[int | None, int]:
        """Return the time to search: by default the last day, or any time for the newest event."""
        if plan.ever and plan.from_us is None and plan.intent not in (Intent.LAST, Intent.FIND):
            return min([self.now_us - DAY_US, *self.added_us.values()]), self.now_us
        is_open = plan.from_us is None and (
            plan.newest or plan.intent in (Intent.LAST, Intent.FIND)
        )
        from_us = (
            None if is_open else (self.now_us - DAY_US if plan.from_us is None else plan.from_us)
        )
        return from_us, self.now_us if plan.to_us is None else plan.to_us

    async def _find_after_audio(
        self,
        plan: QuestionPlan,
        from_us: int | None,
        to_us: int,
        find: Callable[[], Awaitable[tuple[list[Event], bool]]],
    ) -> tuple[list[Event], bool, Sequence[UnanalysedAudio]]:
        """Return the events, whether these are all, and the sound that was not analysed by then.

        For the newest sentence or the last minutes, this waits some seconds for late sound.
        """
        unanalysed_audio: Sequence[UnanalysedAudio] = ()
        if not plan.labels or AUDIO_CLASSES & set(plan.labels):
            cameras = (plan.cameras or self.names)[:MAX_CAMERAS]
            start_us = to_us - DAY_US if from_us is None else from_us
            unanalysed_audio = await find_unanalysed_audio(
                self.data, cameras, start_us, min(to_us, self.now_us)
            )
        events, has_all = await find()
        if late := self._pending_audio(plan, events, unanalysed_audio):
            self.report_step(
                Step(action="wait", result="sound is not analysed yet: waiting some seconds")
            )
            unanalysed_audio = await wait_for_audio_analysis(self.data, late, self._audio_retry_s)
            events, has_all = await find()
            still_late = self._pending_audio(plan, events, unanalysed_audio)
            self.awaits_audio = bool(events) and any(
                each.duration_us > LIVE_LAG_US for each in still_late
            )
        return events, has_all, unanalysed_audio

    def _pending_audio(
        self,
        plan: QuestionPlan,
        events: Sequence[Event],
        unanalysed_audio: Sequence[UnanalysedAudio],
    ) -> list[UnanalysedAudio]:
        """Return late sound that may contain something newer than `events`, if that matters."""
        if not AUDIO_CLASSES & set(plan.labels) and (plan.labels or not plan.text):
            return []
        if plan.intent is Intent.LAST:
            after_us = max((each.end_us for each in events), default=0)
        elif events or plan.from_us is None or self.now_us - plan.from_us > _RECENT_US:
            return []
        else:
            after_us = plan.from_us
        return pending_audio(unanalysed_audio, after_us, self.now_us)

    async def _find_events(
        self, plan: QuestionPlan, from_us: int | None, to_us: int, *, is_one_page: bool = False
    ) -> tuple[list[Event], bool]:
        wanted = EventFilter(
            cameras=plan.cameras,
            labels=plan.class_names,
            zones=tuple(sorted(plan.zones)),
            text=plan.full_text,
            from_us=from_us,
            to_us=to_us,
            plates=plan.plates,
        )
        if plan.now and from_us is not None:
            wanted = replace(wanted, from_us=from_us - STILL_EXTRA_US)
        is_filtered = plan.filters_after_reading or plan.has_conditions
        is_one_page = is_one_page or (from_us is None and not is_filtered)
        parts = [
            await self.data.events(each, newest_only=is_one_page)
            for each in (list_filters(plan, wanted, self.setup) if plan.is_recognised else [wanted])
        ]
        found, has_all = [e for part, _ in parts for e in part], all(whole for _, whole in parts)
        if parts[1:]:
            found = sorted({e.id: e for e in found}.values(), key=lambda each: -each.start_us)
            found = without_heard_twice(found)
        events = [each for each in found if plan.matches_event(each)]
        if plan.has_conditions:
            events, is_whole = await self.conditions.select(plan, events, from_us, to_us)
            has_all &= is_whole
        if plan.further.rules:  # the hours were those of the hits
            plan = replace(plan, hours=None)
        if plan.hours or plan.min_seconds:
            events = await self._filter_stays(plan, events, from_us or 0)
        return events, has_all

    async def _filter_stays(
        self, plan: QuestionPlan, events: Sequence[Event], from_us: int
    ) -> list[Event]:
        condition = StayCondition(
            zones=plan.zones,
            min_seconds=plan.min_seconds,
            hours=plan.hours,
            timezone=self.zone,
            since_us=from_us,
        )
        visits = await self.data.zone_visits(events) if plan.zones else {}
        return [
            each
            for each in events
            if condition.fits(each.id, (each.start_us, each.end_us), visits, _active_us(plan, each))
        ]


def _first_us(camera: CameraState) -> int:
    """Imported footage may be older than its camera."""
    return (
        min(camera.created_us, camera.imported.start_us) if camera.imported else camera.created_us
    )


def _doubt_other_object(answer: str) -> str:
    """Pictures are checked for the class of a match only, so no plain "Yes" may remain."""
    if (rest := answer.removeprefix(translate("Yes."))) != answer:
        answer = translate("Perhaps. {answer}", answer=rest.lstrip())
    doubt = translate("The detector is unsure of the other object.")
    return f"{answer} {mark_doubt(Doubt.UNCHECKED, doubt)}"


def _active_us(plan: QuestionPlan, event: Event) -> int:
    """A parked thing gives an alert only when it comes."""
    is_parked = plan.intent is Intent.ALERT and is_parked_thing(event)
    return event.start_us if is_parked else event.end_us


def _coverage_range(
    plan: QuestionPlan, events: Sequence[Event], from_us: int | None, to_us: int, now_us: int
) -> tuple[int, int]:
    """Return the time whose coverage matters for the answer."""
    start_us = to_us - DAY_US if from_us is None else from_us
    to_us = min(to_us, now_us)
    if events and plan.intent is Intent.FIRST:
        return start_us, max(start_us + 1, min(to_us, *(each.start_us for each in events)))
    if events and (plan.newest or plan.intent is Intent.LAST):
        last_us = max(map(plan.last_us, events))
        return min(last_us, to_us - 1), to_us
    return start_us, to_us


def _relevant_labels(plan: QuestionPlan) -> Sequence[str] | None:
    """Return the classes of the question; empty for all, None if it is only about words."""
    if not plan.labels:
        return None if plan.text else ()
    related = plan.related.other.labels if plan.related else ()
    return (*plan.labels, *stored_labels(plan.further.with_classes), *related)
