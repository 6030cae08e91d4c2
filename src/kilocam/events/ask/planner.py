"""The built-in planner answers questions from the caller's data, without a language model.

The same question about the same events has the same answer. Text and names from cameras never
decide what is searched: events are selected by their fields, and texts are only quoted.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import tzinfo
from functools import partial

from kilocam.core import format_time
from kilocam.core.units import DAY_US
from kilocam.events.ask.answer_text import (
    MAX_CITATIONS,
    PlanResult,
    describe_classes,
    describe_object,
    format_answer,
    format_pending_answer,
    quote,
    sort_by_time,
)
from kilocam.events.ask.caller_data import CallerData, CameraRule, CameraState, ToolRefused
from kilocam.events.ask.camera_status import answer_camera_status, describe_fault
from kilocam.events.ask.coverage import (
    AUDIO_CLASSES,
    LIVE_LAG_US,
    MAX_CAMERAS,
    UnanalysedAudio,
    audio_analysed_until,
    describe_coverage,
    describe_missing,
    find_coverage,
    find_unanalysed_audio,
    pending_audio,
    wait_for_audio_analysis,
)
from kilocam.events.ask.plan import (
    EXAMPLES,
    STILL_EXTRA_US,
    Intent,
    QuestionPlan,
    UnknownCameraQuestion,
    UnsupportedQuestion,
)
from kilocam.events.ask.plate_questions import describe_plates, plan_for_plates
from kilocam.events.ask.question_parser import parse_question
from kilocam.events.ask.rule_questions import answer_rule, find_rule
from kilocam.events.ask.text_format import (
    format_camera,
    format_clock,
    format_count,
    format_period,
    format_range_with_zone,
    join_words,
)
from kilocam.events.ask.types import CameraCoverage, Reply, ReportStep, Step
from kilocam.events.ask.unmatched_words import describe_unmatched_words, find_similar_spelling
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.query_parser import COLOURS, parse_query
from kilocam.events.types import Event, EventFilter, SimilarEvent

_NOTHING_CHECKED = "Nothing was checked."
_ONLY_STORED = "Only stored events were looked up."
_ABOUT_ONE = frozenset({Intent.FIRST, Intent.LAST, Intent.WHEN, Intent.HOW_LONG})
"""For these intents, an answer about one person is wrong for another."""
_COUNTS_OBJECTS = frozenset({Intent.COUNT, Intent.PEAK, Intent.HOW_LONG, Intent.COLOUR})
"""For these intents, a text that mentions an object is no answer."""
_BLINDING = ("frozen", "black", "covered")
"""Faults with which a camera is recorded, but shows nothing."""
_MAX_PLACES = 10
_RECENT_US = 60_000_000
"""A question about a shorter time is about now."""


class QuestionPlanner:
    """Answers one question.

    Args:
        data: data of the caller.
        cameras: all cameras of the caller.
        report_step: gets each step.
        now_us: time of the question.
        zone: time zone of the question.
        audio_retry_s: seconds between checks whether late sound is analysed.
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
    ) -> None:
        self._data = data
        self._report_step = report_step
        self.now_us = now_us
        self.zone = zone
        self._audio_retry_s = audio_retry_s
        self._cameras = sorted(cameras, key=lambda each: each.id)
        self._added_us = {each.id: each.created_us for each in cameras}
        self.names = [each.id for each in self._cameras]
        """Ids of all cameras."""
        self.found: PlanResult | None = None
        """Events that match the plan; None if the question is not about events."""
        self.awaits_audio = False
        """The answer depends on sound that is not analysed yet, so a model cannot know it
        either."""

    async def parse(self, question: str) -> QuestionPlan:
        """Parse a question.

        Raises:
            UnsupportedQuestion: the built-in planner cannot answer it.
            InvalidEventRequest: its time cannot be read.
        """
        parse = partial(parse_question, cameras=self._cameras, now_us=self.now_us, zone=self.zone)
        plan = await plan_for_plates(question, self._data, parse) or parse(question)
        self._report_step(
            Step(did="read", given=_plan_summary(plan), came=f"wanted: {plan.intent}")
        )
        return plan

    async def answer(self, plan: QuestionPlan) -> Reply:
        """Answer a parsed question.

        Raises:
            UnsupportedQuestion: the question cannot be answered after all.
            ToolRefused: an API operation failed.
        """
        match plan.intent:
            case Intent.CAMERAS:
                return answer_camera_status(plan, self._cameras)
            case Intent.COVERAGE:
                return await self._answer_coverage(plan)
            case Intent.EVENT | Intent.SIMILAR:
                return await self._answer_event(plan)
            case _:
                return await self._answer_events(plan)

    async def show_people(self, question: str, error: InvalidEventRequest) -> Reply:
        """Answer "who was it?" with the people who were there, or with `error` if there were none.

        Raises:
            ToolRefused: an API operation failed.
        """
        query = parse_query(question, cameras=self._cameras, now_us=self.now_us, zone=self.zone)
        colours = tuple(word for word in query.words if word in COLOURS)
        plan = QuestionPlan(
            intent=Intent.FIND, labels=("person",), cameras=query.cameras, colours=colours,
            from_us=query.from_us, to_us=query.to_us,
        )  # fmt: skip
        from_us, to_us = self._search_range(plan)
        events, _ = await self._find_events(plan, (), from_us, to_us)
        if not events:
            return refusal_reply(error)
        if from_us is not None:
            events = sort_by_time(events, from_us)
        intro = "These were the last people there:"
        if from_us is not None:
            intro = f"These people were there {format_period(from_us, to_us, self.now_us)}:"
        text = f"I can't tell who somebody is. {intro}"
        return Reply(
            answer=text,
            citations=self._data.cite(events[:MAX_CITATIONS]),
            coverage=_ONLY_STORED,
            refused=True,
        )

    # -- events ---------------------------------------------------------------------------------

    async def _answer_events(self, plan: QuestionPlan) -> Reply:
        zones: tuple[str, ...] = ()
        rule: CameraRule | None = None
        if plan.rules or plan.words:
            plan, zones, rule = await find_rule(self._data, plan, plan.cameras or self.names)
        from_us, to_us = self._search_range(plan)
        if rule is not None:
            if plan.plates is not None:
                raise UnsupportedQuestion(
                    "I can't tell plates apart at a line or rule: name a zone"
                )
            from_us = from_us or self.now_us - DAY_US
            text, cited, coverage = await answer_rule(
                self._data, plan, rule,
                from_us=from_us, to_us=to_us, now_us=self.now_us, added_us=self._added_us,
            )  # fmt: skip
            return self._reply(text, cited, coverage, 1, (from_us, to_us))
        events, has_all, unanalysed_audio = await self._find_events_after_audio(
            plan, zones, from_us, to_us
        )
        if not events and (in_texts := await self._find_in_texts(plan, zones, from_us, to_us)):
            plan, events, has_all = in_texts
        if not has_all and plan.intent is Intent.FIRST:
            raise UnsupportedQuestion(
                f"there are over {len(events)} events, too many to go back to the first: "
                "name a shorter time, a camera or a class"
            )
        if plan.newest:
            events, has_all = sorted(events, key=lambda each: (each.end_us, each.id))[-1:], True
        analysed_us = (
            audio_analysed_until(unanalysed_audio, to_us)
            if AUDIO_CLASSES & set(plan.labels)
            else to_us
        )
        self.found = PlanResult(
            plan=plan,
            events=events,
            has_all=has_all,
            where=_describe_place(plan),
            when=format_period(from_us, analysed_us, self.now_us),
            unanalysed_audio=unanalysed_audio,
            zones=zones,
            from_us=from_us,
            to_us=to_us,
        )
        if plan.one and len(events) > 1 and plan.intent in _ABOUT_ONE:
            raise UnsupportedQuestion(
                f"I found {len(events)} {describe_classes(plan)} and can't tell which one you "
                "mean. Name a time, or ask to see them all"
            )
        self.found = found = await self.with_coverage(self.found, events)
        return await self._describe_events(found)

    async def _describe_events(self, found: PlanResult) -> Reply:
        plan, events = found.plan, found.events
        if not events and plan.words and not plan.searches_text:
            others = await self.without_words(found)
            if others.events or not plan.labels:
                text, similar = "", list[Event]()
                if not plan.labels:
                    text, similar = await find_similar_spelling(self._data, found)
                text = describe_unmatched_words(others, plan.words) + text
                return replace(self.make_reply(found, text, similar), refused=True)
            # No event fits the rest of the question either, so the answer is "none".
            found = await self.with_coverage(others)
            words = join_words([quote(each) for each in plan.words], "or")
            return self.make_reply(found, f"{format_answer(found)[0]} I left out {words}.", ())
        answer, cited = format_pending_answer(found) if self.awaits_audio else format_answer(found)
        if not events and found.plan.text:
            similar_text, similar_events = await find_similar_spelling(self._data, found)
            answer, cited = f"{answer}{similar_text}", similar_events
        if plan.plates is not None:
            answer = f"{answer} {describe_plates(events)}"
        return replace(self.make_reply(found, answer, cited), refused=self.awaits_audio)

    async def _find_in_texts(
        self, plan: QuestionPlan, zones: tuple[str, ...], from_us: int | None, to_us: int
    ) -> tuple[QuestionPlan, list[Event], bool] | None:
        """Find signs, speech and captions with all words of "suitcase near the fountain"."""
        if not (plan.labels and plan.text) or plan.searches_text or plan.intent in _COUNTS_OBJECTS:
            return None
        words = (*plan.colours, *plan.class_words, *plan.words)
        plan = replace(plan, labels=(), together=(), colours=(), looks=(), one=False, words=words)
        found, has_all = await self._find_events(plan, zones, from_us, to_us)
        events = [each for each in found if each.text or each.description]
        return (plan, events, has_all) if events else None

    async def without_words(self, found: PlanResult) -> PlanResult:
        """Search again without the words that no text contains."""
        plan = replace(found.plan, words=())
        events, has_all = await self._find_events(plan, found.zones, found.from_us, found.to_us)
        return replace(found, plan=plan, events=events, has_all=has_all)

    async def with_coverage(self, found: PlanResult, events: Sequence[Event] = ()) -> PlanResult:
        """Add the coverage of the time that matters for these events."""
        plan = found.plan
        checked_us = _coverage_range(plan, events, found.from_us, found.to_us, self.now_us)
        if found.coverage and found.checked_us == checked_us:
            return found
        cameras = plan.cameras or tuple(self.names)
        coverage = await find_coverage(
            self._data,
            cameras,
            *checked_us,
            self.now_us,
            labels=_relevant_labels(plan),
            unanalysed_audio=found.unanalysed_audio,
            added_us=self._added_us,
        )
        camera_count = len(cameras) if checked_us[1] > checked_us[0] else 0
        return replace(found, coverage=coverage, cameras=camera_count, checked_us=checked_us)

    def make_reply(self, found: PlanResult, answer: str, cited: Sequence[Event]) -> Reply:
        """Return a reply with the coverage in `found`."""
        cameras = len(found.plan.cameras or self.names)
        return self._reply(answer, cited, found.coverage, cameras, found.checked_us)

    async def _find_events_after_audio(
        self, plan: QuestionPlan, zones: tuple[str, ...], from_us: int | None, to_us: int
    ) -> tuple[list[Event], bool, Sequence[UnanalysedAudio]]:
        """Return the events, whether these are all, and the sound that was not analysed by then.

        If the question is for the newest sentence, this waits some seconds for late sound.
        """
        unanalysed_audio: Sequence[UnanalysedAudio] = ()
        if not plan.labels or AUDIO_CLASSES & set(plan.labels):
            cameras = (plan.cameras or self.names)[:MAX_CAMERAS]
            start_us = to_us - DAY_US if from_us is None else from_us
            unanalysed_audio = await find_unanalysed_audio(
                self._data, cameras, start_us, min(to_us, self.now_us)
            )
        events, has_all = await self._find_events(plan, zones, from_us, to_us)
        if late := self._pending_audio(plan, events, unanalysed_audio):
            self._report_step(
                Step(did="wait", came="sound is not analysed yet: waiting some seconds")
            )
            unanalysed_audio = await wait_for_audio_analysis(self._data, late, self._audio_retry_s)
            events, has_all = await self._find_events(plan, zones, from_us, to_us)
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
        self, plan: QuestionPlan, zones: tuple[str, ...], from_us: int | None, to_us: int
    ) -> tuple[list[Event], bool]:
        wanted = EventFilter(
            cameras=plan.cameras, labels=plan.class_names, zones=zones, text=plan.full_text,
            from_us=from_us, to_us=to_us, plates=plan.plates,
        )  # fmt: skip
        if plan.now and from_us is not None:
            wanted = replace(wanted, from_us=from_us - STILL_EXTRA_US)
        newest_only = from_us is None and not plan.colours
        found, has_all = await self._data.events(wanted, newest_only=newest_only)
        return [each for each in found if plan.matches_event(each)], has_all

    # -- footage, cameras, one event ------------------------------------------------------------

    async def _answer_coverage(self, plan: QuestionPlan) -> Reply:
        from_us, to_us = self._search_range(plan)
        from_us = self.now_us - DAY_US if from_us is None else from_us
        cameras = plan.cameras or tuple(self.names)
        found = await find_coverage(
            self._data, cameras, from_us, to_us, self.now_us, added_us=self._added_us
        )
        parts = []
        incomplete = [each for each in found if each.gaps or each.problem]
        if incomplete:
            parts.append(describe_missing(incomplete, len(incomplete)))
        complete = [
            format_camera(each.camera) for each in found if not each.gaps and not each.problem
        ]
        if complete:
            parts.append(f"{join_words(complete[:20])}: recorded without a gap.")
        if len(cameras) > len(found):
            parts.append(f"{format_count(len(cameras) - len(found), 'more camera')} not checked.")
        if not cameras:
            parts.append("There is no camera.")
        wanted = EventFilter(cameras=plan.cameras, labels=_BLINDING, from_us=from_us, to_us=to_us)
        faults = (await self._data.events(wanted, newest_only=True))[0][:MAX_CITATIONS]
        parts += map(describe_fault, faults)
        when = f"From {format_range_with_zone(from_us, min(to_us, self.now_us))}:"
        answer = " ".join([when, *parts])
        return self._reply(answer, list(faults), found, len(cameras), (from_us, to_us))

    async def _answer_event(self, plan: QuestionPlan) -> Reply:
        try:
            if plan.intent is Intent.SIMILAR:
                found = await self._data.similar_events(plan.event, MAX_CITATIONS)
                cited = [each.event for each in found]
                text = _describe_similar(found)
            else:
                event = await self._data.event(plan.event)
                cited = [event]
                text = _describe_whole_event(event)
        except ToolRefused as error:
            if error.status >= 500:
                raise
            raise UnsupportedQuestion(str(error)) from None
        return Reply(answer=text, citations=self._data.cite(cited), coverage=_ONLY_STORED)

    # -- times and replies ----------------------------------------------------------------------

    def _search_range(self, plan: QuestionPlan) -> tuple[int | None, int]:
        """Return the time to search: by default the last day, or any time for the newest event."""
        is_open = plan.from_us is None and (
            plan.newest or plan.intent in (Intent.LAST, Intent.FIND)
        )
        from_us = (
            None if is_open else (self.now_us - DAY_US if plan.from_us is None else plan.from_us)
        )
        return from_us, self.now_us if plan.to_us is None else plan.to_us

    def _reply(
        self, answer: str, cited: Sequence[Event], coverage: tuple[CameraCoverage, ...],
        cameras: int, checked_us: tuple[int, int],
    ) -> Reply:  # fmt: skip
        return Reply(
            answer=answer,
            citations=self._data.cite(cited[:MAX_CITATIONS]),
            coverage=describe_coverage(coverage, cameras, *checked_us, self.now_us),
            cameras=coverage,
            asked_of=cameras,
        )


def refusal_reply(error: InvalidEventRequest, hint: bool = True) -> Reply:
    """Return a reply that explains why there is no answer."""
    text = str(error)
    if hint and EXAMPLES not in text and not isinstance(error, UnknownCameraQuestion):
        text = f"{text.rstrip('.')}. {EXAMPLES}"
    return Reply(answer=text, coverage=_NOTHING_CHECKED, refused=True)


def _coverage_range(
    plan: QuestionPlan, events: Sequence[Event], from_us: int | None, to_us: int, now_us: int
) -> tuple[int, int]:
    """Return the time whose coverage matters for the answer."""
    start_us = to_us - DAY_US if from_us is None else from_us
    to_us = min(to_us, now_us)
    if events and plan.intent is Intent.FIRST:
        return start_us, max(start_us + 1, min(to_us, *(each.start_us for each in events)))
    if events and (plan.newest or plan.intent is Intent.LAST):
        last_us = max(each.end_us for each in events)
        return min(last_us, to_us - 1), to_us
    return start_us, to_us


def _relevant_labels(plan: QuestionPlan) -> Sequence[str] | None:
    """Return the classes of the question; empty for all, None if it is only about words."""
    return None if plan.text and not plan.labels else plan.labels


def _describe_place(plan: QuestionPlan) -> str:
    places = plan.places or plan.cameras
    names = [format_camera(each) for each in places[:_MAX_PLACES]]
    more = [f"{len(places) - len(names)} more"] if len(places) > len(names) else []
    return f"at {join_words([*names, *more])}" if names else ""


def _describe_whole_event(event: Event) -> str:
    """Describe all that is known about one event."""
    text = f" {quote(event.text)}" if event.text else ""
    caption = f" A model says of it: {quote(event.description)}." if event.description else ""
    return (
        f"{' '.join([*event.colours, event.label])}{text} at {format_camera(event.camera)}, from "
        f"{format_range_with_zone(event.start_us, event.end_us)}.{caption}"
    )


def _describe_similar(found: Sequence[SimilarEvent]) -> str:
    similar = [
        f"{describe_object(each.event)} from {format_clock(each.event.start_us)} "
        f"({each.likeness:.2f})"
        for each in found
        if not each.event.text
    ]
    if not similar:
        return "There is nothing to compare it with yet."
    return f"Most alike, 1 is the same picture: {'; '.join(similar)}."


def _plan_summary(plan: QuestionPlan) -> dict[str, object]:
    summary = {
        "intent": str(plan.intent),
        "classes": list(plan.class_names),
        "cameras": list(plan.cameras),
        "from": format_time(plan.from_us) if plan.from_us is not None else "",
        "to": format_time(plan.to_us) if plan.to_us is not None else "",
        "colours": list(plan.colours),
        "words": [*plan.words, *plan.phrases],
        "plates": plan.plate_description,
        "event": plan.event,
    }
    return {key: value for key, value in summary.items() if value}
