"""The search for events by a query in words: plates, faces, texts, speech and pictures."""

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC
from functools import partial
from typing import Literal

from kilocam.ask.answers.unmatched_words import describe_search_limits, describe_unapplied
from kilocam.ask.question_language import translate_question
from kilocam.ask.reads.local_reads import LocalReads
from kilocam.ask.reads.similar_events import DEFAULT_WAIT_S
from kilocam.ask.text_format import join_parts
from kilocam.ask.wording.event_text import quote_all
from kilocam.core.languages import (
    ENGLISH,
    current_language,
    translate,
    translate_count,
    use_language,
)
from kilocam.core.types.object_classes import SPEECH
from kilocam.events import (
    TEXT_AND_AUDIO_CLASSES,
    Event,
    EventFilter,
    Facets,
    HybridSearch,
    InvalidEventRequest,
    QueryContext,
    SearchMatch,
    SearchResult,
)
from kilocam.events.plates.search import PlateResult, PlateSearch
from kilocam.events.search.facets import facets_of_events
from kilocam.events.search.near_speech import (
    SpeechMatch,
    SpokenWords,
    describe_near_match,
    describe_said_words,
    find_near_speech,
    find_said_words,
)
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.types import MAX_PAGE_SIZE, PictureMatches
from kilocam.events.visibility.camera_lookup import access_filter

_NEAR_SCORE = 0.5


@dataclass(frozen=True, slots=True, kw_only=True)
class WordQuery:
    """A query, and which of its results are wanted."""

    text: str
    limit: int = 20
    facets: bool = False
    order: Literal["", "best", "time"] = ""
    """Empty: `time` if the text names a time."""
    cursor: str | None = None
    wait_s: float = DEFAULT_WAIT_S


@dataclass(frozen=True, slots=True, kw_only=True)
class WordResults:
    """One page of results."""

    found: Sequence[SearchMatch]
    wanted: EventFilter
    """With the cameras and the time of the query."""
    note: str
    unmatched_words: Sequence[str]
    next_cursor: str | None = None
    facets: Facets | None
    pictures: PictureMatches | None = None
    by_picture: Collection[str] = ()
    """Ids of the events whose picture fits the query."""
    near_matches: Collection[str] = ()
    """Ids of the transcripts that lack one word."""
    language: str = field(default_factory=current_language)
    """For titles."""


async def search_words(
    reads: LocalReads, query: WordQuery, wanted: EventFilter, context: QueryContext
) -> WordResults:
    """The best matches within `wanted`, or all in order of time; `context` is the caller's."""
    caller, cameras, text = reads.caller, reads.sources.cameras, query.text
    known_names = await cameras.known_names(caller)
    known, to_english = known_names.plates, partial(_to_english, context)
    visible = access_filter(caller, cameras.redact_events)
    plates = PlateSearch(events=reads.events, tenant=caller.tenant, access_filter=visible)
    by_plate = await plates.search_faces(text, wanted, known_names, context, to_english)
    if known and not by_plate:
        by_plate = await plates.search(text, wanted, known, context)
    search = _WordSearch(reads, query, wanted, context)
    if by_plate:
        return search.plate_results(by_plate)
    answer, language, english = await search.find_in_any_language()
    in_texts = known and answer.unmatched_words and not answer.phrases
    if in_texts and (by_plate := await plates.search_texts(text, wanted, context)):
        return search.plate_results(by_plate)
    if near := await search.find_near_speech(answer, english):
        with use_language(language):
            return search.near_results(answer, near)
    return await search.results(answer, language, english)


@dataclass(frozen=True, slots=True)
class _WordSearch:
    reads: LocalReads
    query: WordQuery
    wanted: EventFilter
    context: QueryContext

    async def find_in_any_language(self) -> tuple[SearchResult, str, str]:
        """Return the result, the query's language and its English, which is searched if whole."""
        typed = self.query.text
        query = await asyncio.to_thread(
            translate_question, typed, self.context.cameras, current_language()
        )
        is_translated = query.language not in ("", ENGLISH) and not (
            query.unknown_words or query.refusal
        )
        if is_translated and not await self._matches_as_typed():
            with suppress(InvalidEventRequest):  # a model may still read the description as typed
                return await self._find(query.english), query.language, query.english
        return await self._find(typed), query.language or current_language(), typed

    async def _matches_as_typed(self) -> bool:
        """Whether all words are those of a sign, of speech or of a zone."""
        try:
            answer = await self.reads.search(self.query.text, self.wanted, self.context)
        except InvalidEventRequest:
            return False
        return answer.matched_words.issuperset(answer.words)

    async def _find(self, text: str) -> SearchResult:
        caller, cameras = self.reads.caller, self.reads.sources.cameras
        pictures = self.reads.descriptions([each.id for each in self.context.cameras])
        return await HybridSearch(self.reads.events, pictures).search(
            caller.tenant,
            text,
            self.wanted,
            limit=self.query.limit,
            context=self.context,
            access_filter=access_filter(caller, cameras.redact_results),
            wait_s=self.query.wait_s,
            picture_filter=access_filter(caller, cameras.redact_picture_matches),
        )

    async def find_near_speech(self, answer: SearchResult, english: str) -> list[SpeechMatch]:
        """Transcripts with all words but one, unless something else has all."""
        missing_count, only = len(set(answer.words) - answer.matched_words), self.wanted
        if (
            answer.wanted is None
            or (answer.found and not missing_count)
            or (answer.pictures and answer.pictures.good and answer.pictures.judges)
            or (only.labels and SPEECH not in only.labels)
        ):
            return []
        tenant = self.reads.caller.tenant
        query = await self.reads.events.parse_query(tenant, english, self.context, only.cameras)
        if SPEECH not in query.labels and not TEXT_AND_AUDIO_CLASSES.isdisjoint(query.labels):
            return []
        spoken = SpokenWords.of_query(query, self.query.text)
        has_objects = any(each.event.label != SPEECH for each in answer.found[:1])
        is_about_objects = not (query.phrases or set(query.words) - COLOURS)
        if is_about_objects or (has_objects and missing_count == 1):
            spoken = replace(spoken, needed=spoken.all)
        return await find_near_speech(self._list_events, answer.wanted, spoken, only.cameras)

    async def _list_events(self, wanted: EventFilter) -> Sequence[Event]:
        return (await self.reads.list_events(wanted, MAX_PAGE_SIZE)).items

    def _wants_time_order(self, *, by_default: bool) -> bool:
        order = self.query.order
        return bool(self.query.cursor) or order == "time" or (not order and by_default)

    async def results(self, answer: SearchResult, language: str, english: str) -> WordResults:
        reads, query, zone = self.reads, self.query, self.context.zone
        caller, cameras = reads.caller, reads.sources.cameras
        by_pictures = answer.pictures is not None and answer.pictures.decides
        facets = None
        if query.facets and by_pictures:
            events = [each.event for each in answer.found]
            facets = facets_of_events(events, zone or UTC, whole=len(events) < query.limit)
        elif query.facets:
            masked_cameras = cameras.partly_masked_cameras(caller)
            facets = await reads.events.facets(caller.tenant, answer, masked_cameras, zone)
        effective = answer.wanted or self.wanted
        found, more = answer.found, None
        if by_pictures:
            found = _in_time_order(answer) if query.order == "time" else found
        elif self._wants_time_order(by_default=_sorts_by_time(answer)):
            visible = access_filter(caller, cameras.redact_events)
            page = await reads.events.matches_in_time_order(
                caller.tenant, answer, cursor=query.cursor, limit=query.limit, access_filter=visible
            )
            more = page.next_cursor
            found = tuple(
                SearchMatch(event=each, score=round(each.score, 4), matched=answer.matched_words)
                for each in page.items
            )
        good = {each.event.id for each in answer.pictures.good} if answer.pictures else set()
        unknown = [] if good else [e for e in answer.unmatched_words if e not in COLOURS]
        said = await find_said_words(self._list_events, effective, unknown)
        with use_language(language):
            note = _note(answer, reads.describe_missing(effective.cameras), list(said))
            note = join_parts(note, "" if by_pictures else describe_unapplied(english))
        return WordResults(
            found=found,
            wanted=effective,
            note=note,
            unmatched_words=() if by_pictures and good else answer.unmatched_words,
            next_cursor=more,
            facets=facets,
            pictures=answer.pictures,
            by_picture=good,
        )

    def near_results(self, answer: SearchResult, near: Sequence[SpeechMatch]) -> WordResults:
        """One page: the near matches, and then the results that have fewer of the words."""
        assert answer.wanted is not None
        ids, limit = {each.event.id for each in near}, self.query.limit
        inexact = {each.event.id for each in near if not each.is_exact}
        score = max((each.score for each in answer.found), default=_NEAR_SCORE)
        found = [SearchMatch(event=each.event, score=score, matched=frozenset()) for each in near]
        found = [*found, *(each for each in answer.found if each.event.id not in ids)][:limit]
        events = [each.event for each in found]
        facets = facets_of_events(events, self.context.zone or UTC, whole=len(found) < limit)
        heard = " ".join(each.event.text for each in near)
        missing = self.reads.describe_missing(answer.wanted.cameras)
        return WordResults(
            found=found,
            wanted=answer.wanted,
            note=join_parts(missing, describe_near_match() if inexact else ""),
            unmatched_words=[
                e for e in answer.unmatched_words if SpokenWords([e]).count_mistakes(heard)
            ],
            facets=facets if self.query.facets else None,
            pictures=answer.pictures,
            near_matches=inexact,
        )

    def plate_results(self, answer: PlateResult) -> WordResults:
        query = self.query
        found, more = answer.found[: query.limit], None
        if self._wants_time_order(by_default=answer.names_time):
            page = answer.page_in_time_order(query.cursor, query.limit)
            found, more = page.items, page.next_cursor
        return WordResults(
            found=found,
            wanted=answer.wanted,
            note=join_parts(self.reads.describe_missing(answer.wanted.cameras), answer.note),
            unmatched_words=answer.unmatched_words,
            next_cursor=more,
            facets=answer.facets(self.context.zone or UTC) if query.facets else None,
        )


async def _to_english(context: QueryContext, text: str) -> str:
    query = await asyncio.to_thread(translate_question, text, context.cameras, current_language())
    return text if query.language in ("", ENGLISH) or query.refusal else query.english


def _note(answer: SearchResult, missing: str, said: Sequence[str]) -> str:
    if not missing:
        unknown = replace(answer, words=tuple(each for each in answer.words if each not in said))
        limits = _describe_picture_matches(answer) or describe_search_limits(unknown)
        return join_parts(limits, describe_said_words(said))
    # A word that is in no result may be in an event there.
    rest = _describe_picture_matches(answer, is_partial=True)
    if not rest and answer.found and answer.unmatched_words:
        rest = translate("I left out {words}.", words=quote_all(answer.unmatched_words))
    return join_parts(missing, rest)


def _sorts_by_time(answer: SearchResult) -> bool:
    """Whether the query names a time, and pictures say no more about it than texts."""
    has_pictures = answer.pictures is not None and bool(answer.pictures.good)
    return answer.names_time and not (has_pictures and (answer.unmatched_words or not answer.words))


def _in_time_order(answer: SearchResult) -> tuple[SearchMatch, ...]:
    """The results from the start of the query's time on, else the newest first."""
    found = sorted(answer.found, key=lambda each: each.event.start_us)
    return tuple(found if answer.names_time else reversed(found))


def _describe_picture_matches(answer: SearchResult, *, is_partial: bool = False) -> str:
    """Say that no picture fits, and which were not compared; empty if texts have the answer."""
    pictures = answer.pictures
    if pictures is None or not (pictures.decides or pictures.problem):
        return ""
    progress, parts = pictures.progress, []
    if pictures.decides and not (answer.found or is_partial):
        is_final = progress.is_whole and not progress.unchecked
        parts.append(translate("No good match." if is_final else "No good match so far."))
    if progress.unchecked:
        text = translate_count(
            progress.unchecked,
            "1 event is not checked yet.",
            "{count:,} events are not checked yet.",
        )
        parts.append(text if progress.is_whole else translate("At least {amount}", amount=text))
    elif not progress.is_whole:
        parts.append(translate("Older events may not be checked yet."))
    if progress.without_picture:
        parts.append(
            translate_count(
                progress.without_picture,
                "1 event is without a picture to check.",
                "{count:,} events are without a picture to check.",
            )
        )
    if pictures.problem:
        parts.append(
            translate("Search by description does not work: {problem}.", problem=pictures.problem)
        )
    if answer.found and not parts:
        return translate("A model has chosen these by their pictures; it may be wrong.")
    return " ".join(parts)
