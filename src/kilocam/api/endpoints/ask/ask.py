"""Questions about events: an answer in words, with links to the footage and its coverage."""

import asyncio
import json
from collections.abc import AsyncGenerator, AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict, replace
from datetime import tzinfo
from functools import partial
from typing import Annotated, Any, Literal, Self
from urllib.parse import quote

from pydantic import Field, model_validator

from kilocam.alerts.condition import Condition
from kilocam.alerts.request_words import name_alert
from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.typed_times import TypedTimes, ZoneOf
from kilocam.ask import (
    AlertReading,
    AskService,
    CoverageGap,
    CurrentPicture,
    Plan,
    Question,
    Reply,
    ReportStep,
    Step,
    ToolRefused,
)
from kilocam.ask.caller_data import CallerData, RequestRules
from kilocam.ask.plan import TEXT_CLASSES
from kilocam.ask.public_results import MAX_TURNS, Statement, ToolResult, Turn
from kilocam.ask.reads.caller_reads import CallerReads, ReadPurpose, UseReads
from kilocam.ask.reads.local_reads import LocalReads
from kilocam.ask.tools import ToolOutput
from kilocam.ask.types import SummarySection
from kilocam.core import format_time
from kilocam.core.languages import ENGLISH, parse_language, use_language
from kilocam.core.types.api_model import ApiModel, Moment, SpanOut
from kilocam.events.reports.story.public_story import IncidentLineOut, StoryOut, line_out, story_out
from kilocam.events.search.back_translation import translate_back
from kilocam.events.visibility.audience import for_outside, load_masks
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.rate_limit import ConcurrencyLimit

MAX_QUESTIONS, MAX_QUESTIONS_PER_CALLER = 8, 2
"""Largest number of questions at once, of all callers and of one."""


class AskIn(TypedTimes):
    """A question in plain words, or a plan."""

    question: Annotated[
        str,
        Field(
            max_length=500,
            description="A question, a description, a request for a summary, or an alert such as "
            "'tell me when a dog is in the yard', which is only proposed.",
        ),
    ] = ""
    plan: Annotated[Plan | None, Field(description="Instead of `question`.")] = None
    previous: Annotated[
        Plan | None, Field(description="`plan` of the last answer, for 'and yesterday?'.")
    ] = None
    history: Annotated[
        tuple[Turn, ...], Field(max_length=MAX_TURNS, description="`history` of the last answer.")
    ] = ()
    language: Annotated[
        str,
        Field(
            max_length=35,
            description="Of the answer, if the question does not show it. Default: the site's.",
        ),
    ] = ""
    last_visit: Annotated[
        Moment | None, Field(description="Start of 'since I was away'. Default: 24 hours ago.")
    ] = None

    @model_validator(mode="after")
    def _has_one_source(self) -> Self:
        if bool(self.question) == (self.plan is not None):
            raise ValueError("send either question or plan")
        return self


class ReadCondition(TypedTimes):
    """An alert in plain words."""

    text: Annotated[
        str,
        Field(
            min_length=1,
            max_length=500,
            description="Such as 'tell me when someone crosses the door after 8 pm', or 'red car'.",
        ),
    ]
    language: Annotated[
        str, Field(max_length=35, description="Of `note` and of errors, unless the text shows it.")
    ] = ""


class ConditionOut(RegionalAnswer):
    """How a sentence was understood."""

    condition: Condition
    name: Annotated[str, Field(description="A name for the alert.")]
    note: Annotated[str, Field(description="What the condition does not check, as sentences.")]


class StepOut(ApiModel):
    """One step that led to the answer."""

    did: Annotated[
        str, Field(description="Name of an operation, or `read`, `wait`, `look`, `model`, `tool`.")
    ]
    given: dict[str, Any]
    came: Annotated[str, Field(description="Result in a few words.")]


class CitationOut(SpanOut):
    """Footage that proves the answer; the link needs authentication."""

    camera: str
    event_id: str
    clip_url: str
    snapshot_url: str = ""


class SectionOut(ApiModel):
    """One part of a summary."""

    kind: Annotated[
        str,
        Field(
            description="`important`, `incidents`, `routine`, `unusual`, `alerts`, `speech`, "
            "`totals` or `gaps`."
        ),
    ]
    text: str
    event_ids: Annotated[list[str], Field(description="Its citations.")]
    stories: Annotated[
        tuple[StoryOut, ...], Field(description="The incidents with which `text` ends.")
    ] = ()
    lines: Annotated[tuple[IncidentLineOut, ...], Field(description="The same, in parts.")] = ()


class CurrentPictureOut(ApiModel):
    """The picture behind an answer about now."""

    camera: str
    at: Annotated[str | None, Field(description="Null: the newest one, which no model has seen.")]
    snapshot_url: str


class SuggestionOut(ApiModel):
    """A question that works, in place of a refused one."""

    label: Annotated[str, Field(description="The name of a camera to choose, or the question.")]
    question: str


class DarkOut(SpanOut):
    """A gap and its cause."""

    cause: str


class CoveredOut(SpanOut):
    """Recorded and analysed time of one camera."""

    camera: str
    recorded: Annotated[
        float | None, Field(description="Share of the time that was recorded. Null: see `problem`.")
    ]
    gaps: list[DarkOut]
    looked: Annotated[int, Field(description="Analysed windows in the full hours around the time.")]
    skipped: Annotated[
        dict[str, int], Field(description="Skipped windows in these hours, by reason.")
    ]
    problem: str


class AskOut(RegionalAnswer):
    """The answer, its footage, and its coverage."""

    answer: Annotated[str, Field(description="The whole text: `headline`, `doubt`, then details.")]
    headline: Annotated[
        str, Field(description="The sentence that answers. Empty: `answer` is not divided.")
    ] = ""
    doubt: Annotated[str, Field(description="Why it may be wrong or incomplete.")] = ""
    verdict: Annotated[
        Literal["", "yes", "no", "cannot tell"], Field(description="Of a question for yes or no.")
    ] = ""
    read_as: Annotated[
        str, Field(description="The question as it was answered, if it was corrected or reworded.")
    ] = ""
    suggestions: tuple[SuggestionOut, ...] = ()
    citations: list[CitationOut]
    coverage: Annotated[
        str, Field(description="Recorded and analysed share of the time, as a sentence.")
    ]
    steps: list[StepOut]
    cameras: Annotated[list[CoveredOut], Field(description="Coverage of each camera.")]
    refused: Annotated[bool, Field(description="True: there is no answer, and `answer` says why.")]
    answered_by: Annotated[
        str, Field(description="`built-in`, or the model that judged pictures or made the plan.")
    ]
    timezone: Annotated[
        str, Field(description="Time zone of the times in `answer`, such as Europe/Berlin.")
    ]
    plan: Annotated[Plan | None, Field(description="Null: the question was not understood.")] = None
    plan_words: Annotated[
        tuple[str, ...], Field(description="`words` of the plan in `language`, to show them.")
    ] = ()
    condition: Annotated[
        Condition | None, Field(description="Of a proposed alert, as `read_condition` gives it.")
    ] = None
    language: Annotated[str, Field(description="Language of `answer`.")] = ENGLISH
    unchecked: Annotated[
        int, Field(description="Pictures that may change the answer. Send the plan to check more.")
    ] = 0
    missing_model: Annotated[str, Field(description="The model to add for a better answer.")] = ""
    sections: Annotated[tuple[SectionOut, ...], Field(description="The parts of a summary.")] = ()
    pictures: tuple[CurrentPictureOut, ...] = ()
    unknown_things: Annotated[
        tuple[str, ...],
        Field(description="Ids of cited events that are no matches, but were not identified."),
    ] = ()
    statements: Annotated[
        tuple[Statement, ...], Field(description="Of a language model; `answer` begins with them.")
    ] = ()
    results: Annotated[tuple[ToolResult, ...], Field(description="Of the model's tools.")] = ()
    history: Annotated[tuple[Turn, ...], Field(description="Send it with a follow-up.")] = ()


class AskEndpoints(EndpointSet):
    """The endpoints `ask` and `read_condition`."""

    def __init__(
        self, asking: AskService, reads: CallerReads, rules: RequestRules, zone_of: ZoneOf
    ) -> None:
        self._asking, self._reads, self._rules, self._zone_of = asking, reads, rules, zone_of
        own = f"{MAX_QUESTIONS_PER_CALLER} questions of yours are being answered; try again soon"
        refuse = partial(Problem, 429, "too-many-requests", own, headers={"Retry-After": "1"})
        self._own_questions = ConcurrencyLimit(MAX_QUESTIONS_PER_CALLER, refuse)
        busy = f"{MAX_QUESTIONS} questions are being answered; ask again soon"
        self._questions = ConcurrencyLimit(MAX_QUESTIONS, partial(Problem, 503, "busy", busy))

    @endpoint(
        name="ask",
        summary="Answer a question, summarise a time or propose an alert, with its footage.",
        method="POST",
        path="/v1/ask",
        needs=Role.VIEWER,
        takes_region=True,
        tool=True,
        stream=lambda self: self.stream,
        reach=Reach.PERMITTED,
    )
    async def ask(self, caller: Caller, given: AskIn) -> AskOut:
        """The answer, with all steps."""
        steps: list[Step] = []
        zone = given.zone(caller.tenant, self._zone_of)
        with self._own_questions.hold(_name(caller)), self._questions.hold():
            return _out(given, await self._reply(caller, given, zone, steps.append), steps, zone)

    async def stream(self, caller: Caller, given: AskIn) -> AsyncGenerator[tuple[str, str]]:
        """Server-sent events: each `step`, then the `answer` or the `problem`; names and JSON."""
        with self._own_questions.hold(_name(caller)), self._questions.hold():
            queue: asyncio.Queue[Step | None] = asyncio.Queue()  # a question has few steps
            steps: list[Step] = []
            zone = given.zone(caller.tenant, self._zone_of)
            task = asyncio.create_task(self._reply(caller, given, zone, queue.put_nowait))
            task.add_done_callback(lambda _: queue.put_nowait(None))
            try:
                while (step := await queue.get()) is not None:
                    steps.append(step)
                    yield "step", _step(step).model_dump_json()
                answer = _out(given, task.result(), steps, zone)
                yield "answer", answer.model_dump_json(by_alias=True)
            except Exception as error:  # noqa: BLE001 - it becomes the last event
                yield "problem", json.dumps(self._rules.problem_of(error).body())
            finally:
                task.cancel()
                await asyncio.wait({task})

    @endpoint(
        name="read_condition",
        summary="Read an alert in plain words; nothing is saved.",
        method="POST",
        path="/v1/conditions/read",
        needs=Role.VIEWER,
        tool=True,
        reach=Reach.PERMITTED,
        repeats=True,
    )
    async def read_condition(self, caller: Caller, given: ReadCondition) -> ConditionOut:
        """The condition of a sentence."""
        question = Question(text=given.text, language=_known_language(given.language))
        reading = await self.read_alert(caller, question, given)
        return ConditionOut(
            condition=reading.condition, name=name_alert(given.text), note=reading.note
        )

    async def read_alert(
        self, caller: Caller, question: Question, times: TypedTimes
    ) -> AlertReading:
        """The condition of a sentence or a plan, for all endpoints that take one."""
        question = replace(question, zone=times.zone(caller.tenant, self._zone_of))
        return await self._inquire(
            caller,
            question.text,
            lambda reads: self._asking.read_alert(
                question, partial(CallerData, reads, self._rules)
            ),
        )

    async def call_tool(
        self, caller: Caller, name: str, arguments: Mapping[str, object]
    ) -> ToolOutput:
        """Run one of the tools of language models for a model outside."""
        question = Question(zone=self._zone_of(caller.tenant))

        async def call(reads: LocalReads) -> ToolOutput:
            data = partial(CallerData, reads, self._rules)
            async with self._asking.open_tools(question, data) as toolbox:
                return await toolbox.call(name, arguments)

        return await self._inquire(caller, json.dumps([name, arguments])[:500], call)

    async def describe_setting(self, caller: Caller) -> str:
        """Tell such a model the present time and the caller's cameras."""
        question = Question(zone=self._zone_of(caller.tenant))

        async def describe(reads: LocalReads) -> str:
            data = partial(CallerData, reads, self._rules)
            async with self._asking.open_tools(question, data) as toolbox:
                return f"{toolbox.describe_time()} {toolbox.describe_cameras()}"

        return await self._reads.run(caller, describe)

    async def _reply(
        self, caller: Caller, given: AskIn, zone: tzinfo, report_step: ReportStep
    ) -> Reply:
        question = Question(
            text=given.question,
            plan=given.plan,
            previous=given.previous,
            history=given.history,
            zone=zone,
            language=_known_language(given.language),
            last_visit_us=given.last_visit,
        )

        async def answer(reads: LocalReads) -> Reply:
            data, without_plates = (
                partial(CallerData, reads, self._rules),
                reads.caller.regions_without_plates,
            )
            for_model = partial(_for_model, reads)
            reply = await self._asking.ask(question, data, report_step, without_plates, for_model)
            return replace(reply, silent_regions=reads.settle())

        return await self._inquire(caller, given.question, answer)

    async def _inquire[Answer](self, caller: Caller, text: str, use: UseReads[Answer]) -> Answer:
        try:
            return await self._reads.run(caller, use, ReadPurpose("ask", text))
        except ToolRefused as error:
            raise Problem(error.status, error.kind, str(error)) from error


@asynccontextmanager
async def _for_model(reads: LocalReads) -> AsyncIterator[bool]:
    with for_outside(reads.caller.tenant):
        yield bool(await load_masks(reads.sources.events.database))


def _name(caller: Caller) -> str:
    return f"{caller.principal.tenant} {caller.actor}"


def _known_language(code: str) -> str:
    with suppress(ValueError):  # a browser may have any language
        return parse_language(code)
    return ""


def _step(step: Step) -> StepOut:
    return StepOut(did=step.action, given=dict(step.arguments), came=step.result)


def _out(given: AskIn, reply: Reply, steps: list[Step], zone: tzinfo) -> AskOut:
    return AskOut(
        answer=reply.answer,
        headline=reply.headline,
        doubt=reply.doubt,
        verdict=reply.verdict,
        read_as=reply.read_as,
        suggestions=tuple(SuggestionOut(**asdict(each)) for each in reply.suggestions),
        citations=[CitationOut(**asdict(each)) for each in reply.citations],
        coverage=reply.coverage,
        steps=[_step(each) for each in steps],
        cameras=[
            CoveredOut(
                camera=each.camera,
                start=format_time(each.start_us),
                end=format_time(each.end_us),
                recorded=each.recorded,
                gaps=[_gap(gap) for gap in each.gaps],
                looked=each.looked,
                skipped=dict(each.skipped),
                problem=each.problem,
            )
            for each in reply.cameras
        ],
        silent_regions=reply.silent_regions,
        refused=reply.refused,
        answered_by=reply.by,
        timezone=str(zone),
        plan=reply.plan,
        plan_words=_shown_words(reply),
        condition=reply.condition,
        language=reply.language,
        unchecked=reply.unchecked,
        missing_model=reply.missing_model,
        unknown_things=reply.unknown_things,
        sections=tuple(_section(each, reply.language) for each in reply.sections),
        pictures=tuple(map(_picture, reply.pictures)),
        statements=reply.statements,
        results=reply.results,
        history=(*given.history, reply.as_turn(given.question))[-MAX_TURNS:],
    )


def _section(section: SummarySection, language: str) -> SectionOut:
    with use_language(language):
        return SectionOut(
            kind=section.kind,
            text=section.text,
            event_ids=[each.id for each in section.events],
            stories=tuple(map(story_out, section.stories)),
            lines=tuple(line_out(e.event, e.story, e.importance) for e in section.lines),
        )


def _shown_words(reply: Reply) -> tuple[str, ...]:
    """Words that were not translated into English, or are searched in texts, stay as typed."""
    if (plan := reply.plan) is None or not plan.words:
        return ()
    if "is_foreign" in plan.options or TEXT_CLASSES.intersection(plan.classes):
        return plan.words
    phrases = [each for each in plan.words if each.startswith('"')]
    with use_language(reply.language):
        return *translate_back([each for each in plan.words if each not in phrases]), *phrases


def _picture(picture: CurrentPicture) -> CurrentPictureOut:
    at = None if picture.at_us is None else format_time(picture.at_us)
    url = f"/v1/cameras/{quote(picture.camera)}/snapshot.jpg{f'?at={at}' if at else ''}"
    return CurrentPictureOut(camera=picture.camera, at=at, snapshot_url=url)


def _gap(gap: CoverageGap) -> DarkOut:
    return DarkOut(start=format_time(gap.start_us), end=format_time(gap.end_us), cause=gap.cause)
