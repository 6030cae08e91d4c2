"""Makes the plan of a question: from the client's plan, by the grammar, or else by a model."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import partial

from kilocam.alerts.request_words import alert_condition
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.grammar.absences import without_negation
from kilocam.ask.grammar.alerts import is_alert_request
from kilocam.ask.model_plans import PlanModel, UnusablePlan
from kilocam.ask.plan import (
    MAX_REMAINDER_WORDS,
    ImpossibleQuestion,
    Intent,
    QuestionPlan,
    UnsupportedQuestion,
)
from kilocam.ask.plate_questions import plan_for_plates, resolve_plates
from kilocam.ask.public_plan import Plan, from_public
from kilocam.ask.question_language import translate_question
from kilocam.ask.question_parser import parse_question
from kilocam.ask.types import Question, Step
from kilocam.core.languages import ENGLISH, language_codes, translate
from kilocam.core.types.zone_name import ZoneName
from kilocam.core.units import DAY_US, SECOND_US
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import (
    SearchQuery,
    normalise_characters,
    parse_query,
    without_fillers,
)
from kilocam.events.search.vocabulary import COLOURS
from kilocam.fleet.rules import CameraZone
from kilocam.llm import LlmError

_MAX_LENGTH = 500
"""Normalisation can make a question longer than the API allows."""


class QuestionReader:
    """Reads one question; it sees no text from cameras. The first one loads the languages.

    Args:
        question: its `language` must be one that Kilocam has.
        finder: has the caller's cameras, the time and the time zone.
        zone_names: the zones of these cameras.
        model: fills in plans that the grammar cannot.
        model_s: seconds for that.
    """

    def __init__(
        self,
        question: Question,
        finder: EventFinder,
        zone_names: Sequence[str],
        model: PlanModel | None,
        model_s: float,
    ) -> None:
        self._question = question
        self._finder = finder
        self._zone_names = zone_names
        self._rules: Sequence[CameraZone] = ()
        self._model, self._model_s = (
            (None if question.plan or question.is_alert else model),
            model_s,
        )
        before = question.plan or question.previous
        is_continued = before is not None and before.language in language_codes()
        default = before.language if before and is_continued else question.language
        self._sentence = translate_question(question.text, finder.cameras, default, zone_names)
        self.language = self._sentence.language or default
        """The language of the answer."""
        self.note = ""
        """What the answer must say first about the reading."""
        self.model_name = ""
        """The model that has filled in the plan."""
        self.is_guess = False
        """It is a question in a language that Kilocam lacks, so a search does not answer it."""

    async def read(self) -> QuestionPlan:
        """Return the plan.

        Raises:
            InvalidEventRequest: there is none; the text says why.
        """
        if self._question.plan is not None:
            return self._since_last_visit(await self._load(self._question.plan))
        if self._question.is_alert or self.is_request:
            await self._add_rules()
        if not self._sentence.language:
            return await self.ask_model() or await self._plan_for_other_language()
        try:
            plan = await self._parse()
        except InvalidEventRequest as error:
            self._finder.report_step(Step(did="read", came="the grammar cannot read this"))
            if not isinstance(error, ImpossibleQuestion) and (filled := await self.ask_model()):
                return filled
            raise
        if set(self._sentence.unknown_words) & set(plan.description.split()):
            return await self.ask_model() or self._since_last_visit(replace(plan, is_foreign=True))
        return self._since_last_visit(plan)

    def read_words(self) -> SearchQuery | None:
        """Return the text as a search for words, unless it names an object, a time or a request."""
        query = None if self.is_request else self._parse_search(self._question.text)
        is_words = query and query.words and TEXT_AND_AUDIO_CLASSES.issuperset(query.labels)
        return query if is_words else None

    def read_released_search(self, *, lacks_model: bool) -> SearchQuery | None:
        """Return a refused alert as a search, if release 0.3.0 saved it and it can find events."""
        question = self._question
        query = self._parse_search(alert_condition(question.text)[0])
        if not (question.is_search and query and query.words):
            return None
        if COLOURS.issuperset(query.words):
            return query
        is_words = not self.is_request and TEXT_AND_AUDIO_CLASSES.issuperset(query.labels)
        return query if lacks_model and (is_words or question.has_captions) else None

    def _parse_search(self, text: str) -> SearchQuery | None:
        """None if it has a time, a negation or an exception, which a search would lose."""
        finder = self._finder
        if without_negation(self._sentence.english.lower()) is not None:
            return None
        try:
            query = parse_query(
                text, cameras=finder.cameras, now_us=finder.now_us, zone_names=self._zone_names
            )
        except InvalidEventRequest:
            return None
        query = without_fillers(query)
        return query if query.from_us is None and not query.exclusion_word else None

    async def ask_model(self) -> QuestionPlan | None:
        """Return the plan of the language model, which is asked only once; None if it has none."""
        model, self._model, finder = self._model, None, self._finder
        if model is None:
            return None
        question, now = (
            self._question,
            datetime.fromtimestamp(finder.now_us // SECOND_US, finder.zone),
        )
        try:
            async with asyncio.timeout(self._model_s):
                filled, finder.spent_tokens = await model.fill_plan(
                    question.text, finder.cameras, now, question.previous
                )
            plan = await self._load(filled)
        except (UnusablePlan, InvalidEventRequest, LlmError, TimeoutError) as error:
            finder.report_step(Step(did="model", came=f"no plan from the model: {_cause(error)}"))
            return None
        finder.report_step(Step(did="model", came="the model filled in the plan"))
        self.model_name = model.name
        self.note = translate("As {model} understood your question:", model=model.name)
        return plan

    @property
    def is_request(self) -> bool:
        """Whether the sentence has words such as "tell me when"."""
        return is_alert_request(normalise_characters(self._sentence.english).lower())

    async def _add_rules(self) -> None:
        """Only alerts need the drawn rules of all cameras. Their names are not translated."""
        self._rules = await self._finder.data.drawn_rules()
        if self._rules and self._sentence.language != ENGLISH:
            names = [*self._zone_names, *(ZoneName(each.name, each.title) for each in self._rules)]
            self._sentence = await asyncio.to_thread(
                translate_question, self._question.text, self._finder.cameras, self.language, names
            )

    async def _parse(self) -> QuestionPlan:
        if self._sentence.refusal:
            raise UnsupportedQuestion(self._sentence.refusal)
        finder, text, previous = self._finder, self._sentence.english, None
        if self._question.previous is not None:
            with suppress(InvalidEventRequest):  # a whole question does not need it
                previous = await self._load(self._question.previous)
        parse = partial(
            parse_question, cameras=finder.cameras, now_us=finder.now_us, zone=finder.zone,
            previous=previous, zone_names=self._zone_names, rules=self._rules,
            is_alert=self._question.is_alert,
        )  # fmt: skip
        plan = await plan_for_plates(text, finder.data, parse) or parse(text)
        return await resolve_plates(plan, finder.data)

    async def _load(self, plan: Plan) -> QuestionPlan:
        read = from_public(plan, cameras=self._finder.cameras, now_us=self._finder.now_us)
        return await resolve_plates(read, self._finder.data)

    async def _plan_for_other_language(self) -> QuestionPlan:
        text = normalise_characters(self._question.text).lower()
        self.note = translate(
            "I don't know this language, so I did not understand its times and places. I searched "
            "for it as a description."
        )
        self.is_guess = any(mark in text for mark in "?\u061f")
        words = tuple(text[:_MAX_LENGTH].split()[:MAX_REMAINDER_WORDS])
        return await self._load(Plan(intent=Intent.FIND, words=words, options=("is_foreign",)))

    def _since_last_visit(self, plan: QuestionPlan) -> QuestionPlan:
        if not plan.away or plan.from_us is not None or plan.intent is Intent.ALERT:
            return plan
        from_us, now_us = self._question.last_visit_us, self._finder.now_us
        if from_us is None or from_us >= now_us:
            from_us = now_us - DAY_US
            self.note = translate("I don't know when you left, so I took the last 24 hours.")
        return replace(plan, from_us=from_us, to_us=now_us)


def _cause(error: Exception) -> str:
    match error:
        case LlmError():
            return f"it gave no usable answer ({error.trouble})"
        case TimeoutError():
            return "it took too long"
        case UnusablePlan():
            return str(error)
        case _:
            return "its plan cannot be run"
