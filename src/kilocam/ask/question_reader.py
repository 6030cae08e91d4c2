"""Makes the plan of a question: from the client's plan, by the grammar, or with a model's help."""

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.grammar.absences import without_negation
from kilocam.ask.grammar.alerts import is_alert_request
from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.recognition.plans import settle_plan
from kilocam.ask.grammar.recognition.sounds import with_sound_words
from kilocam.ask.grammar.refusals import refusal
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.grammar.schedules.reader import SeparateTimes, UnreadTime, read_schedule
from kilocam.ask.plan import (
    EXAMPLES,
    MAX_REMAINDER_WORDS,
    ImpossibleQuestion,
    Intent,
    QuestionPlan,
    UnclearQuestion,
    UnknownCameraQuestion,
)
from kilocam.ask.plate_questions import resolve_plates
from kilocam.ask.public_plan import Plan, from_public
from kilocam.ask.question_parser import MAX_LENGTH
from kilocam.ask.reading.mentions import find_mentions
from kilocam.ask.reading.rewording import RewordingModel, UnusableRewording, check_support
from kilocam.ask.reading.sentence_parser import SentenceParser
from kilocam.ask.reading.small_talk import Message, complete_request, split_message
from kilocam.ask.reading.suggestions import describe_reading, list_choices, list_near_questions
from kilocam.ask.reading.unread_words import has_applied_all, has_doubtful_subject
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Question, Step, Suggestion
from kilocam.ask.wording.event_text import quote
from kilocam.core.languages import ENGLISH, language_codes, translatable, translate
from kilocam.core.llm import LlmError
from kilocam.core.units import DAY_US
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.model_states import LANGUAGE_MODEL
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import (
    SearchQuery,
    normalise_characters,
    parse_query,
    without_fillers,
)


class QuestionReader:
    """Reads one question; it sees no text from cameras. The first one loads the languages.

    Args:
        question: its `language` must be one that Kilocam has.
        finder: has the caller's cameras, the time and the time zone.
        zone_names: the zones of these cameras.
        model: rewords what the grammar does not understand.
        model_s: seconds for that.
        has_tools: a connected model answers what the grammar does not, so no refusal advises one.
    """

    def __init__(
        self,
        question: Question,
        finder: EventFinder,
        zone_names: Sequence[str],
        model: RewordingModel | None,
        model_s: float,
        *,
        has_tools: bool = False,
    ) -> None:
        self._question, self._has_tools = question, has_tools
        self._finder = finder
        self._zone_names = zone_names
        self._model, self._model_s = model, model_s
        context = QuestionContext(
            cameras=finder.cameras,
            zone_names=zone_names,
            now_us=finder.now_us,
            zone=finder.zone,
            previous=None,
            setup=finder.setup,
        )
        self._parser = SentenceParser(finder.data, context, is_alert=question.is_alert)
        before = question.plan or question.previous
        is_continued = before is not None and before.language in language_codes()
        default = before.language if before and is_continued else question.language
        self._typed = normalise_characters(question.text)
        self._corrected, language = self._parser.correct(self._typed, default)
        self._is_known_language = bool(language)
        self.language = language or default
        """The language of the answer."""
        self._message = self._split()
        self._sentence = self._parser.translate(self._message.request, language or ENGLISH)
        self._remarks = list(map(self._to_english, self._message.remarks))
        self._whole: str | None = self._sentence.english
        """The request in English with what the remarks add; None if that is unclear."""
        if self._remarks and not self._sentence.refusal:
            self._whole = complete_request(self._sentence.english, self._remarks, context)
        self.read_as = ""
        """The sentence of the plan, if that is not the typed one."""
        self.note = ""
        """What the answer must say about the reading."""
        self.model_name = ""
        """The model that has reworded the question."""
        self.missing_model = ""
        """The model of the catalogue that could have done so."""
        self.is_whole = False
        """After `read`: the grammar has read every word, and has neither dropped nor guessed."""

    async def read(self) -> QuestionPlan:
        """Return the plan.

        Raises:
            InvalidEventRequest: there is none; the text says why.
        """
        plan, finder = await self._read(), self._finder
        self.is_whole = self._question.plan is not None or (
            self._is_known_language
            and not (self._remarks or self._sentence.unknown_words or self.note or self.model_name)
            and not has_doubtful_subject(plan)
            and has_applied_all(
                plan, find_mentions(self._sentence.english, self._parser.context).words
            )
        )
        if (plan.is_recognised or plan.is_about_sounds) and not finder.setup.has_abilities:
            finder.setup = await finder.data.with_abilities(finder.setup)
        needs_setup = plan.is_recognised or plan.is_name or plan.versus
        return settle_plan(plan, finder.setup, finder.cameras) if needs_setup else plan

    async def _read(self) -> QuestionPlan:
        question, parser = self._question, self._parser
        if question.plan is not None:
            return self._since_last_visit(await self._load(question.plan))
        if question.previous is not None:
            with suppress(InvalidEventRequest):  # a whole question does not need it
                parser.context = replace(
                    parser.context, previous=await self._load(question.previous)
                )
        plan: QuestionPlan | None
        if not self._is_known_language:
            plan = await self._ask_model() or await self._plan_for_other_language()
            return self._since_last_visit(plan)
        try:
            plan = await self._parse()
            imported = self._finder.imported
            if imported and (now_us := imported.present_for(plan, self._sentence.english)):
                parser.context = replace(parser.context, now_us=now_us)
                plan = await self._parse()
        except InvalidEventRequest as error:
            self._finder.report_step(Step(action="read", result="the grammar cannot read this"))
            is_final = isinstance(error, ImpossibleQuestion | UnclearQuestion)
            if is_final or (plan := await self._ask_model()) is None:
                raise
        if has_doubtful_subject(plan) or (
            plan.is_foreign and self._model and self._model.translates
        ):
            plan = await self._ask_model() or plan
        return self._since_last_visit(plan)

    async def explain(self, error: InvalidEventRequest) -> tuple[str, Sequence[Suggestion]]:
        """Return why `read` has failed, and the choices or the nearest question that works."""
        text, sentence = str(error).removesuffix(translate(EXAMPLES)).strip(), self._sentence
        if isinstance(error, UnclearQuestion):
            if isinstance(error, UnknownCameraQuestion) and error.typed and not self.is_request:
                name = quote(sentence.typed_for(error.typed))
                text = (
                    f"{translate('I cannot tell which camera shows {place}.', place=name)} {text}"
                )
            return text, list_choices(error, self._corrected, sentence)
        may_help = not (self._has_tools or self.is_request or isinstance(error, ImpossibleQuestion))
        more = translate("A connected language model understands free questions, in any language.")
        text = join_parts(text if text[-1] in ".?'" else f"{text}.", self.note or more * may_help)
        near = list_near_questions(sentence, self._parser.context, is_alert=self.is_request)
        has_sentence = 0 < len(self._typed) <= MAX_LENGTH
        for question in await asyncio.to_thread(lambda: list(near)) if has_sentence else ():
            with suppress(InvalidEventRequest):
                if (await self._parser.parse(question, self.language)).remainder:
                    continue  # a part of its time was not read
                advice = translate(
                    "You can ask, for example: {question}.", question=quote(question)
                )
                text = join_parts(text, "" if self.is_request else advice)
                return text, [Suggestion(label=question, question=question)]
        return join_parts(text, "" if self.is_request else translate(EXAMPLES)), ()

    @property
    def is_request(self) -> bool:
        """Whether the sentence has words such as "tell me when"."""
        return is_alert_request(self._sentence.english.lower())

    def read_words(self) -> SearchQuery | None:
        """Return the text as a search for words, unless it names an object, a time or a request."""
        query = None if self.is_request else self._parse_search(self._question.text)
        is_words = query and query.words and TEXT_AND_AUDIO_CLASSES.issuperset(query.labels)
        return query if is_words else None

    def _parse_search(self, text: str) -> SearchQuery | None:
        """None if it has a time, a negation or an exception, which a search would lose."""
        finder = self._finder
        english = self._sentence.english.lower()
        if without_negation(english) is not None:
            return None
        try:
            if read_schedule(QUOTED.sub(" ", english)).times:
                return None
            query = parse_query(
                text, cameras=finder.cameras, now_us=finder.now_us, zone_names=self._zone_names
            )
        except InvalidEventRequest, UnreadTime, SeparateTimes:
            return None
        query = without_fillers(query)
        return query if query.from_us is None and not query.exclusion_word else None

    def _to_english(self, text: str) -> str:
        return self._parser.translate(text, self.language).english

    def _split(self) -> Message:
        """A saved search for words is taken as it was typed."""
        if not self._is_known_language or len(self._typed) > MAX_LENGTH:
            return Message(self._typed)
        message = split_message(self._corrected, self._to_english, self._parser.context)
        is_request = is_alert_request(self._to_english(message.request).lower())
        return message if is_request or not self._question.is_alert else Message(self._typed)

    async def _parse(self) -> QuestionPlan:
        parser, message, english = self._parser, self._message, self._sentence.english
        if message.request != self._typed and not message.remarks:
            with suppress(InvalidEventRequest):  # the name on a list of plates is no typo
                if (plan := await parser.parse(self._typed, self.language)).plates is not None:
                    return plan
        if (whole := self._whole) is None:
            raise refusal(translatable("I can't tell which of your words are the question."))
        if whole != english:
            return self._note_reading(await parser.parse(whole, ENGLISH), whole)
        plan = await parser.parse(message.request, self.language)
        self.read_as = "" if message.request == self._typed else message.request
        return plan

    def _note_reading(self, plan: QuestionPlan, english: str) -> QuestionPlan:
        self.read_as = (
            english if self.language == ENGLISH else describe_reading(plan, self._finder.now_us)
        )
        return plan

    async def _ask_model(self) -> QuestionPlan | None:
        """Return the plan of the model's sentence; None if there is none that can be trusted."""
        model, self._model, finder = self._model, None, self._finder
        if (
            model is None
            or self._question.is_alert
            or len(self._typed) > MAX_LENGTH
            or not (self._is_known_language or model.translates)
        ):
            return None
        if not (name := model.chat.name()):
            self.missing_model = LANGUAGE_MODEL
            return None
        finder.report_step(Step(action="model", result=f"{name} rewords the question"))
        try:
            plan = await self._reword(model)
        except (UnusableRewording, InvalidEventRequest, LlmError, TimeoutError) as error:
            finder.report_step(
                Step(action="read", result=f"no plan from the model: {_cause(error)}")
            )
            if isinstance(error, LlmError | TimeoutError):
                self.note = translate(
                    "The language model gave no answer. Try again, or look at Health."
                )
            return None
        self.model_name = name
        return plan

    async def _reword(self, model: RewordingModel) -> QuestionPlan:
        parser, request, remarks = self._parser, self._sentence.english, self._remarks
        text = self._corrected
        if not model.translates:  # it does better with less to read, and in rough English
            text = (self._whole or " ".join([*remarks, request])).lower()
        self._finder.spent_tokens = model.estimate_tokens(text)
        async with asyncio.timeout(self._model_s):
            sentence = await model.reword(text)
        plan = await parser.parse(sentence, ENGLISH)
        if self._is_known_language:
            untranslated = self._sentence.unknown_words if model.translates else ()
            check_support(plan, sentence, [request, *remarks], parser.context, untranslated)
        else:
            self.note = translate("I don't know this language, so I could not check the reading.")
        return self._note_reading(plan, sentence)

    async def _load(self, plan: Plan) -> QuestionPlan:
        read = from_public(plan, cameras=self._finder.cameras, now_us=self._finder.now_us)
        return await resolve_plates(with_sound_words(read), self._finder.data)

    async def _plan_for_other_language(self) -> QuestionPlan:
        if re.search("[?\u061f]", text := self._typed.lower()):  # a search answers no question
            raise refusal(translatable("I don't know this language."))
        self.note = translate(
            "I don't know this language, so I did not understand its times and places. I searched "
            "for it as a description."
        )
        words = tuple(text[:MAX_LENGTH].split()[:MAX_REMAINDER_WORDS])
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
        case UnusableRewording():
            return str(error)
        case _:
            return "the grammar cannot read its sentence"
