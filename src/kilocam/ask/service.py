"""Answers a question: by the grammar if it reads every word, or else by a connected model."""

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from dataclasses import replace
from datetime import UTC, tzinfo
from itertools import chain

from kilocam.ask.alert_conditions import (
    AlertReading,
    MissingModel,
    are_words_meant,
    condition_of_words,
)
from kilocam.ask.aliases import Aliases
from kilocam.ask.answers.alert_proposals import read_condition
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.misheard_speech import find_as_speech
from kilocam.ask.caller_data import MAX_READS, CallerData, OpenData, ToolRefused, TooManyCalls
from kilocam.ask.conversation.loop import ConnectedModel, Conversation
from kilocam.ask.conversation.reply import make_reply
from kilocam.ask.headline import Doubt, collect_marks, divide_reply, mark_doubt
from kilocam.ask.plan import EXAMPLES, QuestionPlan
from kilocam.ask.planner import run_plan
from kilocam.ask.public_plan import to_public
from kilocam.ask.question_reader import QuestionReader
from kilocam.ask.reading.rewording import RewordingModel
from kilocam.ask.text_format import join_parts, use_camera_names, use_timezone, use_zone_titles
from kilocam.ask.tools import Toolbox
from kilocam.ask.types import BUILT_IN, Question, Reply, ReportStep, Step
from kilocam.ask.wording.event_text import english_or
from kilocam.ask.wording.region_text import add_silent_regions
from kilocam.core import Clock, SystemClock
from kilocam.core.languages import ENGLISH, current_language, translate, use_language
from kilocam.core.llm import LlmError
from kilocam.core.tracing import add_span_event, child_span
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.silent_regions import describe_silent_regions

ASK_TIMEOUT_S = 60.0
"""Seconds for the whole answer."""
MODEL_TIMEOUT_S = 20.0
"""Seconds for a model's plan, and again for pictures."""
AUDIO_RETRY_S = 3.0
_MAX_READS_WITH_TOOLS = 4 * MAX_READS
_PICTURE_SHARE = 4
"""One call of a tool may spend a quarter of the question's time on pictures."""
ModelAudience = Callable[[], AbstractAsyncContextManager[bool]]
"""Within it, all masks apply to what is read. It tells whether there are any."""


def _without_masks() -> AbstractAsyncContextManager[bool]:
    return nullcontext(False)


class AskService:
    """Answers questions with the data that a caller may see.

    Args:
        model: rewords what the grammar does not understand, unless `connected` answers it.
        connected: answers that with tools.
        clock, zone: define what "today" is, unless a question has a zone of its own.
        language: of answers, if neither the sentence nor the client tells.
        limit_s, model_s: seconds for an answer of the grammar, and for each model's part.
        hearing_s: seconds between checks whether late sound is analysed.
    """

    def __init__(
        self,
        model: RewordingModel | None = None,
        clock: Clock | None = None,
        *,
        connected: ConnectedModel | None = None,
        zone: tzinfo = UTC,
        language: str = ENGLISH,
        limit_s: float = ASK_TIMEOUT_S,
        model_s: float = MODEL_TIMEOUT_S,
        hearing_s: float = AUDIO_RETRY_S,
    ) -> None:
        self._model, self._connected = model, connected
        self._hides_names = connected is not None and not connected.sends_names
        self._clock = clock or SystemClock()
        self.zone = zone
        self._language = language
        self._limit_s, self._model_s, self._audio_retry_s = limit_s, model_s, hearing_s

    async def ask(
        self,
        question: Question,
        open_data: OpenData,
        report_step: ReportStep,
        without_plates: Collection[str] = (),
        for_model: ModelAudience = _without_masks,
    ) -> Reply:
        """Return the answer, or the reason why there is none; `report_step` gets each step.

        The reads fill `without_plates` with the regions that have switched plates off. A
        connected model reads within `for_model`.

        Raises:
            ToolRefused: data could not be read, or the caller may not see it.
        """
        language = question.language or self._language

        def report(step: Step) -> None:
            add_span_event("step", {"kilocam.step": step.action})
            report_step(step)

        connected = self._connected if question.plan is None else None
        data = open_data(report, _MAX_READS_WITH_TOOLS if connected else MAX_READS)

        def finish(reply: Reply) -> Reply:
            if reply.results:
                return reply
            silent = data.silent_regions()
            return divide_reply(
                add_silent_regions(reply, silent, without_plates) if silent else reply
            )

        try:
            with child_span("answer question"), collect_marks():
                async with asyncio.timeout(self._limit_s + (connected.limit_s if connected else 0)):
                    if connected:
                        async with self._open(question, data, report, has_tools=True) as opened:
                            language = opened[0].language
                            if reply := await self._answer_with_tools(
                                question, *opened, connected, for_model
                            ):
                                return finish(reply)
                    async with self._open(question, data, report) as (reader, finder):
                        language = reader.language
                        return finish(
                            await self._answer(question, await _read(reader), reader, finder)
                        )
        except TimeoutError, TooManyCalls:
            with use_language(language):
                reply = _refusal(
                    translate(
                        "That took longer than a question may, so it was given up: name a camera, "
                        "a class or a shorter time."
                    )
                )
                return finish(reply)

    async def read_alert(self, question: Question, open_data: OpenData) -> AlertReading:
        """Return the condition that `ask` proposes for a sentence or a plan; it reads no events.

        A sentence needs no "tell me when". Without it, it may also be a search for words.

        Raises:
            InvalidEventRequest: there is no condition; the text says why.
            ToolRefused: data could not be read.
        """
        data = open_data(_ignore, MAX_READS)
        async with self._open(replace(question, is_alert=True), data, _ignore) as (reader, finder):
            words, plan = reader.read_words(), None
            try:
                plan = await reader.read()
                reading = await read_condition(finder, plan)
                has_lost_words = reading.condition.any_event or (plan.searches_text and plan.motion)
                if not (words and has_lost_words):  # "work at gate", "sign stop"
                    return reading
            except InvalidEventRequest as error:
                if not (words and are_words_meant(words, plan, error)):
                    silent = describe_silent_regions(data.silent_regions(), ())
                    raise InvalidEventRequest(
                        join_parts(_without_examples(error), silent)
                    ) from error
            return condition_of_words(words, question.text)

    @asynccontextmanager
    async def open_tools(self, question: Question, open_data: OpenData) -> AsyncIterator[Toolbox]:
        """The tools for a model that runs elsewhere; they write English."""
        data = open_data(_ignore, MAX_READS)
        async with self._open_finder(question, data, _ignore) as (finder, _):
            with use_language(ENGLISH):
                yield Toolbox(finder, self._model_s, is_lasting=True)

    @asynccontextmanager
    async def _open_finder(
        self, question: Question, data: CallerData, report: ReportStep
    ) -> AsyncIterator[tuple[EventFinder, Sequence[str]]]:
        """Within this, texts have the question's time zone, and the names of cameras and zones."""
        now_us, zone = self._clock.wall_us(), question.zone or self.zone
        finder = EventFinder(
            data,
            await data.cameras(),
            report,
            now_us=now_us,
            zone=zone,
            audio_retry_s=self._audio_retry_s,
            setup=await data.recognition_setup(),
        )
        finder.aliases = Aliases(finder.setup.names) if self._hides_names else None
        zones = await data.zone_names()
        with use_timezone(zone, now_us), use_camera_names(finder.cameras), use_zone_titles(zones):
            yield finder, zones

    @asynccontextmanager
    async def _open(
        self, question: Question, data: CallerData, report: ReportStep, *, has_tools: bool = False
    ) -> AsyncIterator[tuple[QuestionReader, EventFinder]]:
        """Within this, texts also have the question's language."""
        question = replace(question, language=question.language or self._language)
        model = None if has_tools or self._hides_names else self._model
        async with self._open_finder(question, data, report) as (finder, zones):
            reader = await asyncio.to_thread(
                QuestionReader, question, finder, zones, model, self._model_s, has_tools=has_tools
            )
            with use_language(reader.language):
                yield reader, finder

    async def _answer_with_tools(
        self,
        question: Question,
        reader: QuestionReader,
        finder: EventFinder,
        model: ConnectedModel,
        for_model: ModelAudience,
    ) -> Reply | None:
        """None if the model's server refuses tools; it may still reword the question."""
        reading = await _read(reader)
        plan = reading if isinstance(reading, QuestionPlan) else None
        # A plan holds only a part of what a model has answered before.
        continues = bool(question.history) and question.history[-1].used_tools
        own = None
        if plan is None or (reader.is_whole and not continues):
            own = await self._answer(question, reading, reader, finder)
            if not (own.refused or (plan and plan.unusual)):
                return own
        toolbox = Toolbox(finder, max(self._model_s, model.limit_s / _PICTURE_SHARE))
        async with for_model() as has_masks:
            conversation = Conversation(model, toolbox, question, has_masks=has_masks)
            checked = await conversation.run()
        if checked:
            return make_reply(toolbox, checked, model.chat.name())
        error = conversation.error
        if isinstance(error, LlmError) and error.refuses_tools:
            return None
        if toolbox.results and (plan is None or plan.is_foreign or continues):
            return make_reply(toolbox, None, model.chat.name())
        own = own or await self._answer(question, reading, reader, finder)
        if toolbox.results and own.refused:
            return make_reply(toolbox, None, model.chat.name())
        note = translate("The language model gave no answer that I could check.")
        if error:
            note = translate("The language model gave no answer. Try again, or look at Health.")
        return replace(own, answer=join_parts(own.answer, note))

    async def _answer(
        self,
        question: Question,
        plan: QuestionPlan | InvalidEventRequest,
        reader: QuestionReader,
        finder: EventFinder,
    ) -> Reply:
        if isinstance(plan, InvalidEventRequest):
            is_search = not (reader.is_request or "?" in question.text)
            if is_search and (heard := await find_as_speech(finder, question.text)):
                return heard
            text, suggestions = await reader.explain(plan)
            return replace(
                _refusal(text), suggestions=tuple(suggestions), missing_model=reader.missing_model
            )
        reply = await self._run(plan, finder, question.text)
        return replace(
            reply,
            answer=join_parts(reply.answer, mark_doubt(Doubt.GUESS, reader.note)),
            read_as=reader.read_as,
            by=reader.model_name if reader.model_name and reply.by == BUILT_IN else reply.by,
        )

    async def _run(self, plan: QuestionPlan, finder: EventFinder, sentence: str) -> Reply:
        given = to_public(plan).model_dump(mode="json", by_alias=True, exclude_defaults=True)
        finder.report_step(Step(action="read", arguments=given, result=f"wanted: {plan.intent}"))
        sides = [side.cameras or finder.names for side in (plan, plan.versus) if side]
        # The event that a plan names, and those like it, may be of any camera.
        finder.data.focus(finder.names if plan.event else list(dict.fromkeys(chain(*sides))))
        try:
            reply = await run_plan(finder, plan, self._model_s, sentence)
        except MissingModel as error:
            reply = replace(_refusal(str(error)), missing_model=error.model)
        except InvalidEventRequest as error:
            reply = _refusal(str(error))
        except ToolRefused as error:
            is_silent = error.status == 503 and finder.data.silent_regions()
            if (error.status >= 500 and not is_silent) or error.status in (401, 403, 429):
                raise
            reply = _refusal(
                english_or(str(error), translate("That is gone, or cannot be read now."))
            )
        cited = reply.citations[0].event_id if reply.citations else ""
        language = current_language()
        public = to_public(replace(plan, cited=cited)).model_copy(update={"language": language})
        text = join_parts(reply.answer, _advise(reply, finder))
        return replace(
            reply, answer=text, plan=public, language=language, unchecked=finder.unchecked_count
        )


async def _read(reader: QuestionReader) -> QuestionPlan | InvalidEventRequest:
    try:
        return await reader.read()
    except InvalidEventRequest as error:
        return error


def _advise(reply: Reply, finder: EventFinder) -> str:
    """Say what would give a better answer."""
    if reply.missing_model and reply.missing_model not in reply.answer:
        return translate("The model {model} could check the pictures.", model=reply.missing_model)
    if finder.model_problem:
        return translate("Not all pictures were checked: {problem}.", problem=finder.model_problem)
    if finder.unchecked_count:
        return translate("Pictures not checked yet: {count}.", count=finder.unchecked_count)
    return ""


def _ignore(_step: Step) -> None:
    pass


def _without_examples(error: InvalidEventRequest) -> str:
    """Examples of questions do not help with an alert."""
    return str(error).removesuffix(translate(EXAMPLES)).strip()


def _refusal(text: str) -> Reply:
    return Reply(
        answer=text,
        coverage=translate("Nothing was checked."),
        refused=True,
        language=current_language(),
    )
