"""Reads a sentence of any known language with the grammar, and insists on every word."""

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial

from kilocam.ask.caller_data import CallerData
from kilocam.ask.grammar.alerts import is_alert_request
from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.conditions import may_name_rule
from kilocam.ask.grammar.places import find_unknown_place, unknown_camera_error
from kilocam.ask.grammar.recognition.box_names import list_spellings, state_names
from kilocam.ask.grammar.refusals import NO_COMPARISON, NO_RELATION, UNREAD_WORDS, refusal
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plate_questions import plan_for_plates, resolve_plates
from kilocam.ask.question_language import TranslatedQuestion, translate_question
from kilocam.ask.question_parser import MAX_LENGTH, parse_question
from kilocam.ask.reading.person_names import (
    find_enrolled_names,
    find_person_name,
    read_bare_word,
    replace_names,
)
from kilocam.ask.reading.spelling import correct_typos
from kilocam.ask.reading.unread_words import find_unread_words
from kilocam.ask.reading.word_lists import USUAL, is_known, is_word
from kilocam.ask.wording.event_text import quote_all
from kilocam.core.ids import EventSource
from kilocam.core.languages import ENGLISH, language_codes, translate, use_language
from kilocam.core.names import fold_name
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.query_parser import normalise_characters
from kilocam.events.types import EventFilter
from kilocam.fleet.names.zone_name import ZoneName, spell_zone

_MAX_SHOWN_WORDS = 3
_MAX_NAME_LENGTH = 100
_VEHICLE = re.compile(r"\b(?:car|van|truck|vehicle|motorcycle)s?\b")
_WAS_THAT = re.compile(r"(?:was|is) (?:that(?: one)?|this|it|the|s?he) some(?:one|body)\W*")
_NOT_SUBJECT = re.compile(
    r"\b(?:after|before|except|but|not|than|besides|without|(?<!thing )(?<!clips )with)"
    r" some(?:one|body)"
)
_MIN_FIT = 0.6
"""With a smaller share of known words, typos may have hidden the language."""


class SentenceParser:
    """Parses the versions of one question: as typed, corrected, reworded or suggested.

    Args:
        data: has the caller's plates and drawn rules.
        context: what words refer to. The drawn rules are added once a sentence needs them.
        is_alert: each sentence is an alert, even without words such as "tell me when".
    """

    def __init__(self, data: CallerData, context: QuestionContext, *, is_alert: bool) -> None:
        self._data = data
        self.context = context
        self._is_alert = is_alert
        self._has_rules = False
        self._translations: dict[tuple[str, str, bool], TranslatedQuestion] = {}
        self._place_names = {
            *(name for each in context.cameras for name in (each.id, each.name, *each.groups)),
            *(name for each in context.zone_names for name in spell_zone(each)),
        }
        boxes = context.setup.boxes
        self._box_names = {name for each in boxes for name in (each.name, *state_names(each))}
        self._own_names = {*self._box_names, *context.setup.names.people.names.values()}

    def translate(self, text: str, language: str, *, detects: bool = False) -> TranslatedQuestion:
        """Translate a sentence of `language`; with `detects`, that is only the default."""
        if (found := self._translations.get((text, language, detects))) is None:
            found = self._translate(text, language, detects=detects)
            self._translations[text, language, detects] = found
            if found.language:
                self._translations[text, found.language, False] = found
        return found

    def _translate(self, text: str, language: str, *, detects: bool) -> TranslatedQuestion:
        context = self.context
        names = [*context.zone_names, *(ZoneName(e.name, e.title) for e in context.rules)]
        # The dictionary of its language has the meaning of other names.
        names += [e for e in self._box_names if not (list_spellings(e)[1:] or is_known(e.lower()))]
        return translate_question(text, context.cameras, language, names, detects=detects)

    def correct(self, text: str, default: str) -> tuple[str, str]:
        """Return a sentence without its typos, and its language, which typos can hide."""
        language = self.translate(text, default, detects=True).language
        if len(text) > MAX_LENGTH:
            return text, language
        correct = partial(correct_typos, text, names=self._place_names, kept=self._own_names)
        best = correct(language or default)
        if best.fit < _MIN_FIT * len(words := re.findall(r"\w+", text.lower())) and not (
            language == ENGLISH and all(is_word(each, ENGLISH, USUAL) for each in words)
        ):
            others = map(correct, language_codes())
            best = max((best, *others), key=lambda each: each.fit)
        is_clear = best.text != text and (language or best.fit > len(text.split()) / 2)
        if is_clear and (found := self.translate(best.text, default, detects=True).language):
            return best.text, found
        return text, language

    async def parse(self, text: str, language: str) -> QuestionPlan:
        """Return the plan of a sentence.

        Raises:
            InvalidEventRequest: there is none, or a word is not understood.
        """
        if (sentence := self._translations.get((text, language, False))) is None:
            sentence = await asyncio.to_thread(self.translate, text, language)
        plain = normalise_characters(sentence.english).lower()
        if self._is_alert or is_alert_request(plain) or may_name_rule(plain):
            await self._load_rules()
            if self.context.rules:  # their names are not translated
                sentence = await asyncio.to_thread(self.translate, text, language)
        people, others = self.context.setup.names.people, {*self._place_names, *self._box_names}
        if spans := await asyncio.to_thread(find_enrolled_names, text, sentence, people, others):
            with suppress(InvalidEventRequest):  # "Anna in her car" asks only for the plate
                if _VEHICLE.search(plain) and (plan := await self._parse_english(sentence)).plates:
                    return plan
            return await self._parse_named(text, language, spans)
        name = None
        if not self._is_alert or is_alert_request(plain):  # else it may be a word to search for
            name = await asyncio.to_thread(find_person_name, text, sentence, others)
        try:
            plan = await self._parse_english(sentence)
            is_read = plan.is_recognised and not plan.remainder
            if name is None or plan.plates is not None or is_read:
                return plan
        except InvalidEventRequest:
            if name is None:
                raise
        return await self._parse_named(text, language, [name.span("name")])

    async def _parse_named(
        self, text: str, language: str, spans: Sequence[tuple[int, int]]
    ) -> QuestionPlan:
        with use_language(language):
            nameless = replace_names(text, spans, translate("somebody"))
        if nameless is None:
            raise refusal(NO_RELATION)
        sentence = self.translate(nameless, language)
        if _WAS_THAT.fullmatch(sentence.english.lower()):
            is_cited = self.context.previous and self.context.previous.cited
            return await self.parse(f"who was {'that' if is_cited else 'the last person'}", ENGLISH)
        plan = await self._parse_english(sentence)
        if plan.versus and plan.versus.labels != plan.labels:
            raise refusal(NO_COMPARISON)
        if _NOT_SUBJECT.search(sentence.english.lower()):
            raise refusal(NO_RELATION)
        names = tuple(text[start:end][:_MAX_NAME_LENGTH] for start, end in spans)
        return plan.with_further(names=names)

    async def _parse_english(self, sentence: TranslatedQuestion) -> QuestionPlan:
        if sentence.refusal:
            raise UnsupportedQuestion(sentence.refusal)
        context, text = self.context, sentence.english
        parse = partial(
            parse_question,
            cameras=context.cameras,
            now_us=context.now_us,
            zone=context.zone,
            previous=context.previous,
            zone_names=context.zone_names,
            rules=context.rules,
            is_alert=self._is_alert,
            setup=context.setup,
        )
        parse_once = cache(parse)
        plan = await plan_for_plates(text, self._data, parse_once) or parse_once(text)
        if not self._is_alert:
            await self._check_words(plan, sentence)
        if sentence.language == ENGLISH and not self._is_alert:
            plan = await asyncio.to_thread(read_bare_word, plan, text)
        if set(sentence.unknown_words) & set(plan.description.split()):
            plan = replace(plan, is_foreign=True)
        return await resolve_plates(plan, self._data)

    async def _check_words(self, plan: QuestionPlan, sentence: TranslatedQuestion) -> None:
        is_placed = plan.intent is Intent.ALERT or plan.further.state_box
        place = "" if is_placed else find_unknown_place(plan)
        unread = await asyncio.to_thread(find_unread_words, plan, sentence)
        if not (place or unread) or await self._has_stored_words(plan, [*unread, *place.split()]):
            return
        await self._load_rules()
        of_rules = " ".join(fold_name(each.name + each.title) for each in self.context.rules)
        of_rules += " ".join(map(fold_name, self.context.zone_names))
        if unread := [each for each in unread if fold_name(each) not in f"{of_rules} {place}"]:
            words = quote_all([sentence.typed_for(e) for e in unread[:_MAX_SHOWN_WORDS]], "and")
            raise refusal(UNREAD_WORDS, words=words)
        if fold_name(place) not in of_rules:
            raise unknown_camera_error(place, self.context.cameras)

    async def _has_stored_words(self, plan: QuestionPlan, words: Sequence[str]) -> bool:
        """Captions and events from outside, such as those of a till, can have any word."""
        if not {*words} <= {*plan.words}:
            return False
        wanted = EventFilter(
            cameras=plan.cameras,
            labels=plan.class_names,
            text=plan.full_text,
            to_us=self.context.now_us,
        )
        events, _ = await self._data.events(wanted, newest_only=True)
        return any(
            each.description or each.source is EventSource.EXTERNAL or each.text for each in events
        )

    async def _load_rules(self) -> None:
        if not self._has_rules:
            self._has_rules = True
            self.context = replace(self.context, rules=await self._data.drawn_rules())
            if self.context.rules:
                self._translations.clear()
