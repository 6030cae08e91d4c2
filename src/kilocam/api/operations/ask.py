"""Questions about events: an answer in words, with links to the footage and its coverage."""

import asyncio
import json
from collections import Counter
from collections.abc import AsyncGenerator, Iterator
from contextlib import contextmanager
from dataclasses import asdict
from datetime import tzinfo
from functools import partial
from typing import Annotated, Any

from pydantic import Field

from kilocam.api.catalogue import Caller, Catalogue, Operation, Reach
from kilocam.api.operations.caller_data import AnswerSources, PermittedData
from kilocam.api.operations.typed_times import TypedTimes, ZoneOf
from kilocam.api.problems import Problem, ProblemTranslator
from kilocam.api.rate_limit import RateLimit
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel
from kilocam.events.ask import AskService, CoverageGap, Reply, ReportStep, Step, ToolRefused
from kilocam.fleet import Role

ANSWER_TOOLS = frozenset({
    "list_cameras", "list_events", "get_event", "search", "list_similar_events", "get_footage",
    "show_analysis", "list_rules", "count_hits", "list_hits",
})  # fmt: skip
"""Operations that a language model may call. They only read, and viewers may call them."""
MAX_QUESTIONS, MAX_QUESTIONS_PER_CALLER = 8, 2
"""Largest number of questions at once, of all callers and of one."""


class AskIn(TypedTimes):
    """A question in plain English."""

    question: Annotated[str, Field(min_length=1, max_length=500)]


class StepOut(ApiModel):
    """One step that led to the answer."""

    did: Annotated[
        str, Field(description="Name of an operation, or `read`, `wait`, `look`, `model`, `check`.")
    ]
    given: dict[str, Any]
    came: Annotated[str, Field(description="Result in a few words.")]


class CitationOut(ApiModel):
    """Footage that proves the answer; the link needs authentication."""

    camera: str
    start: str
    end: str
    event_id: str
    clip_url: str


class DarkOut(ApiModel):
    """A gap and its cause."""

    start: str
    end: str
    cause: str


class CoveredOut(ApiModel):
    """Recorded and analysed time of one camera."""

    camera: str
    start: str
    end: str
    recorded: Annotated[
        float | None, Field(description="Share of the time that was recorded. Null: see `problem`.")
    ]
    gaps: list[DarkOut]
    looked: Annotated[int, Field(description="Analysed windows in the full hours around the time.")]
    skipped: Annotated[
        dict[str, int], Field(description="Skipped windows in these hours, by reason.")
    ]
    problem: str


class AskOut(ApiModel):
    """The answer, its footage, and its coverage."""

    answer: str
    citations: list[CitationOut]
    coverage: Annotated[
        str, Field(description="Recorded and analysed share of the time, as a sentence.")
    ]
    steps: list[StepOut]
    cameras: Annotated[list[CoveredOut], Field(description="Coverage of each camera.")]
    refused: Annotated[bool, Field(description="True: there is no answer, and `answer` says why.")]
    answered_by: Annotated[str, Field(description="`built-in`, or the name of a language model.")]
    timezone: Annotated[
        str, Field(description="Time zone of the times in `answer`, such as Europe/Berlin.")
    ]


class AskOperations:
    """The operation `ask`.

    Args:
        asking: answers questions.
        sources: the data that answers use.
        catalogue: contains the operations that a language model may call.
        translator: translates errors to problems.
        limit: each call counts as one of the caller's requests.
        zone_of: the time zone of a tenant; without it that of `asking`.
    """

    def __init__(
        self,
        asking: AskService,
        sources: AnswerSources,
        catalogue: Catalogue,
        translator: ProblemTranslator,
        limit: RateLimit,
        *,
        zone_of: ZoneOf | None = None,
    ) -> None:
        self._zone_of = zone_of
        self._asking = asking
        self._sources = sources
        self._catalogue = catalogue
        self._translator = translator
        self._limit = limit
        self._running: Counter[str] = Counter()

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(Operation(
            name="ask", summary="Answer a question about events, with links to the footage.",
            method="POST", path="/v1/ask", needs=Role.VIEWER,
            takes=AskIn, gives=AskOut, call=self.ask, stream=self.stream, reach=Reach.PERMITTED,
        ))  # fmt: skip

    async def ask(self, caller: Caller, given: AskIn) -> AskOut:
        """The answer, with all steps."""
        steps: list[Step] = []
        zone = self._zone(caller, given)
        with self._count_question(caller):
            return _out(await self._reply(caller, given, zone, steps.append), steps, str(zone))

    async def stream(self, caller: Caller, given: AskIn) -> AsyncGenerator[tuple[str, str], None]:
        """Server-sent events: each `step`, then the `answer` or the `problem`; names and JSON."""
        with self._count_question(caller):
            queue: asyncio.Queue[Step | None] = asyncio.Queue()  # a question has few steps
            steps: list[Step] = []
            zone = self._zone(caller, given)
            task = asyncio.create_task(self._reply(caller, given, zone, queue.put_nowait))
            task.add_done_callback(lambda _: queue.put_nowait(None))
            try:
                while (step := await queue.get()) is not None:
                    steps.append(step)
                    yield "step", _step(step).model_dump_json()
                yield "answer", _out(task.result(), steps, str(zone)).model_dump_json()
            except Exception as error:  # noqa: BLE001 - it becomes the last event
                yield "problem", json.dumps(self._translator.problem(error).body())
            finally:
                task.cancel()
                await asyncio.wait({task})

    def _zone(self, caller: Caller, given: AskIn) -> tzinfo:
        return given.zone(caller.tenant, self._zone_of) or self._asking.zone

    async def _reply(
        self, caller: Caller, given: AskIn, zone: tzinfo, report_step: ReportStep
    ) -> Reply:
        open_data = partial(
            PermittedData, sources=self._sources, catalogue=self._catalogue, tools=ANSWER_TOOLS,
            caller=caller, translator=self._translator, limit=self._limit,
        )  # fmt: skip
        try:
            return await self._asking.ask(given.question, open_data, report_step, zone)
        except ToolRefused as error:
            raise Problem(error.status, error.kind, str(error)) from error

    @contextmanager
    def _count_question(self, caller: Caller) -> Iterator[None]:
        """Count a question; raise 429 if the caller has too many, 503 if all callers have."""
        caller_name = f"{caller.principal.tenant} {caller.actor}"
        if self._running[caller_name] >= MAX_QUESTIONS_PER_CALLER:
            raise Problem(
                429, "too-many-requests",
                f"{MAX_QUESTIONS_PER_CALLER} questions of yours are being answered; try again soon",
                headers={"Retry-After": "1"},
            )  # fmt: skip
        if self._running.total() >= MAX_QUESTIONS:
            raise Problem(
                503, "busy", f"{MAX_QUESTIONS} questions are being answered; ask again soon"
            )
        self._running[caller_name] += 1
        try:
            yield
        finally:
            self._running[caller_name] -= 1
            if not self._running[caller_name]:
                del self._running[caller_name]


def _step(step: Step) -> StepOut:
    return StepOut(did=step.did, given=dict(step.given), came=step.came)


def _out(reply: Reply, steps: list[Step], timezone: str) -> AskOut:
    return AskOut(
        answer=reply.answer,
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
        refused=reply.refused,
        answered_by=reply.by,
        timezone=timezone,
    )


def _gap(gap: CoverageGap) -> DarkOut:
    return DarkOut(start=format_time(gap.start_us), end=format_time(gap.end_us), cause=gap.cause)
