"""Answers a question: built-in planner first, then a language model if there is one.

A question that the planner understands fully needs no model. Otherwise its result is the standard
for the model's answer, and the answer if the model fails. If the planner cannot distinguish events,
a vision-language model may see their pictures.
"""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, tzinfo

from kilocam.core import Clock, SystemClock
from kilocam.core.tracing import add_span_event, child_span
from kilocam.core.units import DAY_US
from kilocam.events.ask.answer_check import DraftKind, ExpectedAnswer, UnusableAnswer
from kilocam.events.ask.answer_text import MAX_CITATIONS
from kilocam.events.ask.caller_data import (
    MAX_READS,
    CallerData,
    OpenData,
    ToolRefused,
    TooManyCalls,
)
from kilocam.events.ask.coverage import describe_coverage, find_coverage, is_complete
from kilocam.events.ask.llm_agent import MAX_TOOL_CALLS, ChatModel, LlmAgent
from kilocam.events.ask.plan import (
    EXAMPLES,
    IdentityQuestion,
    ImpossibleQuestion,
    Intent,
    QuestionPlan,
    UnsupportedQuestion,
)
from kilocam.events.ask.planner import QuestionPlanner, refusal_reply
from kilocam.events.ask.text_format import use_camera_names, use_timezone
from kilocam.events.ask.types import Reply, ReportStep, Step
from kilocam.events.ask.visual_check import VisionModel, VisualCheck, tokens_per_question
from kilocam.events.errors import InvalidEventRequest
from kilocam.llm import LlmError

ASK_TIMEOUT_S = 60.0
"""Seconds for the whole answer."""
MODEL_TIMEOUT_S = 40.0
"""Seconds for the model; looking at pictures may take half of them."""
AUDIO_RETRY_S = 3.0
_CHECKED_INTENTS = frozenset(
    {Intent.COUNT, Intent.PEAK, Intent.ANY, Intent.FIRST, Intent.LAST, Intent.WHEN, Intent.HOW_LONG,
     Intent.WHICH_CAMERA, Intent.FIND, Intent.COLOUR, Intent.QUOTE, Intent.SUMMARY}
)  # fmt: skip
_TOO_LONG = (
    "That took longer than a question may, so it was given up: name a camera, a class or a shorter "
    "time"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class AnswerModel:
    """A language model for answers, with limits for one question."""

    chat: ChatModel
    name: str
    most_tokens: int
    eye: VisionModel | None = None
    """The same model for pictures; None if it gets none."""
    most_looks: int = 0
    """Pictures for one question, at most."""


class AskService:
    """Answers questions with the data that a caller may see.

    Args:
        model: a language model; None for the built-in planner alone.
        clock, zone: define what "today" is, unless a question has a zone of its own.
        limit_s, model_s: seconds for the whole answer, and for the model's part.
        hearing_s: seconds between checks whether late sound is analysed.
    """

    def __init__(
        self,
        model: AnswerModel | None = None,
        clock: Clock | None = None,
        *,
        zone: tzinfo = UTC,
        limit_s: float = ASK_TIMEOUT_S,
        model_s: float = MODEL_TIMEOUT_S,
        hearing_s: float = AUDIO_RETRY_S,
    ) -> None:
        self._model = model
        self._clock = clock or SystemClock()
        self.zone = zone
        self._limit_s, self._model_s, self._audio_retry_s = limit_s, model_s, hearing_s

    async def ask(
        self,
        question: str,
        open_data: OpenData,
        report_step: ReportStep,
        zone: tzinfo | None = None,
    ) -> Reply:
        """Return the answer, or the reason why there is none; `report_step` gets each step.

        Raises:
            ToolRefused: data could not be read, or the caller may not see it.
        """
        now_us, zone = self._clock.wall_us(), zone or self.zone

        def report_and_trace(step: Step) -> None:
            add_span_event("step", {"kilocam.step": step.did})
            report_step(step)

        try:
            with use_timezone(zone, now_us), child_span("answer question"):
                async with asyncio.timeout(self._limit_s):
                    data = open_data(report_and_trace, MAX_READS)
                    cameras = await data.cameras()
                    planner = QuestionPlanner(
                        data, cameras, report_and_trace,
                        now_us=now_us, zone=zone, audio_retry_s=self._audio_retry_s,
                    )  # fmt: skip
                    with use_camera_names(cameras):
                        return await self._answer(question, planner, open_data, report_and_trace)
        except TimeoutError:
            return refusal_reply(InvalidEventRequest(_TOO_LONG), hint=False)
        except TooManyCalls as error:
            return refusal_reply(
                InvalidEventRequest(f"{error}: name a camera, a class or a shorter time")
            )

    async def _answer(
        self, question: str, planner: QuestionPlanner, open_data: OpenData, report_step: ReportStep
    ) -> Reply:
        plan: QuestionPlan | None = None
        try:
            plan = await planner.parse(question)
            reply = await planner.answer(plan)
        except IdentityQuestion as error:
            reply = await planner.show_people(question, error)
        except UnsupportedQuestion as error:
            report_step(Step(did="read", came="the built-in planner cannot answer this"))
            reply = refusal_reply(error)
            if isinstance(error, ImpossibleQuestion):
                return reply
        except InvalidEventRequest as error:
            reply = refusal_reply(error)
        except ToolRefused as error:
            if error.status >= 500 or error.status in (401, 403, 429):
                raise
            reply = refusal_reply(InvalidEventRequest(str(error)))
        model = self._model
        if model is None or planner.awaits_audio:
            return reply
        deadline_s = asyncio.get_running_loop().time() + self._model_s
        max_pictures = min(model.most_looks, model.most_tokens // tokens_per_question(question))
        if model.eye is not None and max_pictures:
            visual_check = VisualCheck(
                model.eye, model.name, open_data(report_step, MAX_READS), report_step
            )
            visual_reply = await visual_check.answer(
                question, planner, max_pictures, self._model_s / 2
            )
            if visual_reply is not None:
                return visual_reply
            model = replace(model, most_tokens=model.most_tokens - visual_check.tokens)
        if plan and not reply.refused and (plan.is_fully_understood or plan.together):
            return reply  # no operation tells a model whether things were together
        model_question = _ModelQuestion(
            question=question, now_us=planner.now_us, zone=planner.zone, deadline_s=deadline_s,
            names=planner.names,
            expected=_expected_answer(plan, reply, planner),
        )  # fmt: skip
        return await self._answer_by_model(model, model_question, reply, open_data, report_step)

    async def _answer_by_model(
        self,
        model: AnswerModel,
        model_question: "_ModelQuestion",
        reply: Reply,
        open_data: OpenData,
        report_step: ReportStep,
    ) -> Reply:
        agent = LlmAgent(
            model.chat,
            open_data(report_step, MAX_TOOL_CALLS),
            report_step,
            model.most_tokens,
            model_question.zone,
        )
        try:
            async with asyncio.timeout_at(model_question.deadline_s):
                draft, cited = await agent.answer(
                    model_question.question,
                    model_question.now_us,
                    model_question.names,
                    model_question.expected,
                )
        except (UnusableAnswer, LlmError, TooManyCalls, ToolRefused, TimeoutError) as error:
            report_step(
                Step(
                    did="model",
                    came=f"{_describe_failure(error)}: the built-in planner's answer stands",
                )
            )
            return reply
        if draft.kind is DraftKind.CANNOT:
            return (
                reply
                if not reply.refused
                else refusal_reply(InvalidEventRequest(f"I can't tell that. {EXAMPLES}"))
            )
        text = draft.text
        if reply.refused:
            reply = await _add_coverage(reply, model_question, open_data(report_step, MAX_READS))
        if draft.kind is DraftKind.NOTHING_FOUND and not is_complete(reply.cameras, reply.asked_of):
            text += " Part of that time is missing, see the coverage, so this is not proven."
        return replace(
            reply,
            answer=text,
            citations=tuple(cited[:MAX_CITATIONS]),
            refused=False,
            by=model.name,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _ModelQuestion:
    """A question for a language model."""

    question: str
    now_us: int
    zone: tzinfo
    deadline_s: float
    """Deadline, by the clock of the event loop."""
    names: Sequence[str]
    """Ids of the cameras."""
    expected: ExpectedAnswer | None


def _expected_answer(
    plan: QuestionPlan | None, reply: Reply, planner: QuestionPlanner
) -> ExpectedAnswer | None:
    """Return the planner's result for checks; None if it found none."""
    if plan is None or reply.refused or plan.intent not in _CHECKED_INTENTS:
        return None
    if planner.found is None or not planner.found.has_all:
        return None
    return ExpectedAnswer(plan=planner.found.plan, found=tuple(planner.found.events))


async def _add_coverage(reply: Reply, model_question: _ModelQuestion, data: CallerData) -> Reply:
    """Add the coverage of the last day, if the planner did not understand the question."""
    names, now_us = model_question.names, model_question.now_us
    from_us = now_us - DAY_US
    found = await find_coverage(data, names, from_us, now_us, now_us)
    text = describe_coverage(found, len(names), from_us, now_us, now_us)
    coverage = f"Of the last 24 hours: {text}"
    return replace(reply, coverage=coverage, cameras=found, asked_of=len(names))


def _describe_failure(error: Exception) -> str:
    match error:
        case LlmError():
            return f"the model gave no usable answer ({error.trouble})"
        case TimeoutError():
            return "the model took too long"
        case UnusableAnswer() | TooManyCalls():
            return f"the model's answer was dropped: {error}"
        case _:
            return "an operation that the model called failed"
