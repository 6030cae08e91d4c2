"""Searches events by their plates and faces. Exact matches come first, then near ones.

Counts and pages are made of the events that the caller may see, so they tell nothing of others.
"""

import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from typing import NamedTuple

from kilocam.core.languages import translate
from kilocam.core.types.object_classes import TEXT
from kilocam.core.types.plates import (
    PLATE_LABELS,
    KnownPlates,
    PlateFilter,
    PlateMatch,
    looks_like_plate,
)
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.search.event_search import EventSearch
from kilocam.events.search.facets import Facets, facets_of_events
from kilocam.events.search.plate_mentions import (
    PlateMention,
    find_mentions,
    names_lists,
    names_plates,
)
from kilocam.events.search.query_parser import (
    QueryContext,
    SearchQuery,
    has_meaning,
    normalise_characters,
    without_fillers,
)
from kilocam.events.search.vocabulary import COLOURS, PRESENCE_WORDS
from kilocam.events.types import (
    MAX_PAGE_SIZE,
    AccessFilter,
    AttributeFilter,
    Event,
    EventFilter,
    ResultPage,
    SearchMatch,
)
from kilocam.fleet.names.known_names import KnownNames, name_key

_NEAR_CURSOR = "near-"
_NAMED_LABELS = PLATE_LABELS | {"person"}
_NEAR_SCORE = 0.5
_OTHER_COLOUR_FACTOR = 0.75
_MAX_WORDS = 6
_TOKEN = re.compile(r"[^\s,;:.!?()]+")
_PEOPLE = "(?:people|persons?|faces?)"
_FACES = {
    FACE_STRANGER: re.compile(
        rf"\b(?:strangers?|(?:unknown|unfamiliar) {_PEOPLE}|fremde[nr]?|desconocid[oa]s?)\b"
    ),
    FACE_KNOWN: re.compile(rf"\b(?:known|familiar) {_PEOPLE}\b"),
}


class FaceMention(NamedTuple):
    """Words in a search that name a face or a person, the rest of the search, and their filters."""

    words: str
    rest: str
    attributes: AttributeFilter
    plates: PlateFilter | None = None


def _find_face_mentions(text: str, known: KnownNames) -> Iterator[FaceMention]:
    """Yield the faces and people that a lower-case search may name, the longest name first."""
    if not known.people.cameras or '"' in text:
        return
    for face, pattern in _FACES.items():
        if found := pattern.search(text):
            yield FaceMention(found[0], pattern.sub("person", text), AttributeFilter(faces=(face,)))
    tokens = list(_TOKEN.finditer(text))
    for length in range(_MAX_WORDS, 0, -1):
        for first, last in zip(tokens, tokens[length - 1 :], strict=False):
            words = text[first.start() : last.end()]
            if name_key(words) in known.people.by_name and (match := known.find(words)):
                rest = f"{text[: first.start()]} {text[last.end() :]}".strip()
                wanted = AttributeFilter(person_ids=match.person_ids)
                yield FaceMention(words, rest, wanted, match.plates)


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateResult:
    """The newest matches of a search for plates, the best first."""

    found: Sequence[SearchMatch]
    is_whole: bool
    """Whether `found` has all matches, and not only the newest."""
    wanted: EventFilter
    names_time: bool
    unmatched_words: tuple[str, ...]

    @property
    def note(self) -> str:
        """Sentences for the user on what the search left out; empty if nothing."""
        words = ", ".join(f'"{each}"' for each in self.unmatched_words)
        by_face = bool(self.wanted.attributes)
        notes = (
            words and f"I searched for plates, and left out {words}.",
            translate("People whose faces were not seen do not count.") if by_face else "",
            not self.is_whole and f"These are the newest {MAX_PAGE_SIZE}: name a shorter time.",
        )
        return " ".join(each for each in notes if each)

    def page_in_time_order(self, cursor: str | None, limit: int) -> ResultPage[SearchMatch]:
        """A page of the matches, near ones last. Oldest first if a time is given, else newest.

        Raises:
            InvalidEventRequest: the cursor is not that of a page before.
        """
        sign = -1 if self.wanted.from_us is None else 1
        found = sorted(
            self.found,
            key=lambda e: (e.event.plate_match == "near", sign * e.event.start_us, e.event.id),
        )
        ids = [each.event.id for each in found]
        if cursor and cursor not in ids:
            raise InvalidEventRequest(f"cursor {cursor[:80]!r} is not valid: search again")
        first = ids.index(cursor) + 1 if cursor else 0
        more = ids[first + limit - 1] if first + limit < len(ids) else None
        return ResultPage(items=tuple(found[first : first + limit]), next_cursor=more)

    def facets(self, zone: tzinfo) -> Facets:
        """The numbers of matches by class, camera, colour and hour."""
        return facets_of_events([each.event for each in self.found], zone, whole=self.is_whole)


class _Choice(NamedTuple):
    """One way to understand a question: a mention, the rest of it, and the filter of both."""

    mention: PlateMention
    query: SearchQuery
    wanted: EventFilter


@dataclass(frozen=True, slots=True, kw_only=True)
class PlateSearch:
    """Searches for one caller; `access_filter` removes the events whose plate it may not see."""

    events: EventSearch
    tenant: str
    access_filter: AccessFilter[Event]

    async def page(self, wanted: EventFilter, cursor: str | None, limit: int) -> ResultPage[Event]:
        """A page of events with the plates of `wanted`, newest first; near matches last.

        Raises:
            InvalidEventRequest: the cursor or the limit is not valid.
        """
        exact: tuple[Event, ...] = ()
        if not (cursor or "").startswith(_NEAR_CURSOR):
            page = await self._read(wanted, "exact", cursor, limit)
            if page.next_cursor:
                return page
            exact, cursor = page.items, _NEAR_CURSOR
        room = limit - len(exact)
        near = await self._read(wanted, "near", cursor and cursor[len(_NEAR_CURSOR) :], room or 1)
        if not room:
            return ResultPage(items=exact, next_cursor=_NEAR_CURSOR if near.items else None)
        more = near.next_cursor and _NEAR_CURSOR + near.next_cursor
        return ResultPage(items=exact + near.items, next_cursor=more)

    async def search(
        self, text: str, given: EventFilter, known: KnownPlates, context: QueryContext
    ) -> PlateResult | None:
        """The events with the plates that a question names; None if it is about something else.

        Raises:
            InvalidEventRequest: it asks for plates, and has a time that cannot be read.
        """
        choices = await self._understand(text, given, known, context)
        for kind in ("exact", "near"):
            for each in choices:
                if each.mention.is_certain or (await self._read(each.wanted, kind, None, 1)).items:
                    return await self._result(each, context)
        return None

    async def search_faces(
        self,
        text: str,
        given: EventFilter,
        known: KnownNames,
        context: QueryContext,
        to_english: Callable[[str], Awaitable[str]],
    ) -> PlateResult | None:
        """The events of a known person and their vehicles, or of strangers; None for all else.

        Raises:
            InvalidEventRequest: it has a time that cannot be read.
        """
        text = normalise_characters(text).lower()
        for mention in _find_face_mentions(text, known):
            rest = await to_english(mention.rest)
            query = without_fillers(await self.events.parse_query(self.tenant, rest, context))
            query = replace(query, words=tuple(e for e in query.words if e not in PRESENCE_WORDS))
            wanted = query.narrow(given)
            if not wanted or not COLOURS.issuperset(query.words):
                continue
            if wanted.labels and _NAMED_LABELS.isdisjoint(wanted.labels):
                continue  # "who said anna"
            is_whole = name_key(text) in map(name_key, known.people.names.values())
            if is_whole or mention.attributes.faces or await self._is_free(mention, text, context):
                wanted = replace(wanted, plates=mention.plates, attributes=mention.attributes)
                return await self._collect(query, wanted)
        return None

    async def _is_free(self, mention: FaceMention, text: str, context: QueryContext) -> bool:
        """Whether a person's name has no other meaning in this search, such as a colour or camera.

        A "brown car" is not that of Tom Brown, and "Anna's room" may be a camera.
        """
        try:
            words = (await self.events.parse_query(self.tenant, text, context)).words
        except InvalidEventRequest:  # the rest is in another language
            return not has_meaning(mention.words)
        free = {*name_key(" ".join(words)).split()} - COLOURS
        return not free.isdisjoint(name_key(mention.words).split())

    async def search_texts(
        self, text: str, given: EventFilter, context: QueryContext
    ) -> PlateResult | None:
        """The OCR text with a plate that is typed without quotation marks, if there is any."""
        for each in await self._understand(text, given, KnownPlates(), context):
            if await self._find_texts(each.mention, each.wanted, context):
                return await self._result(each, context)
        return None

    async def _understand(
        self, text: str, given: EventFilter, known: KnownPlates, context: QueryContext
    ) -> list[_Choice]:
        choices = []
        for mention in await self._find_mentions(text, known, context):
            try:
                query = await self.events.parse_query(self.tenant, mention.rest(), context)
            except InvalidEventRequest:
                if mention.is_certain:
                    raise
                continue
            query = without_fillers(query)
            fits = mention.plate or mention.is_certain or COLOURS.issuperset(query.words)
            if fits and not query.phrases and (wanted := query.narrow(given)):
                choices.append(_Choice(mention, query, replace(wanted, plates=mention.wanted)))
        return choices

    async def _find_mentions(
        self, question: str, known: KnownPlates, context: QueryContext
    ) -> list[PlateMention]:
        text = normalise_characters(question).lower()
        if not re.search(r"\d", text) and not find_mentions(text, known, lambda _: True):
            return []  # most questions, so they are not parsed twice
        try:
            query = await self.events.parse_query(self.tenant, text, context)
        except InvalidEventRequest:  # "no" in "car NO 1234" is a part of the plate
            return find_mentions(text, known, lambda word: not has_meaning(word))
        if not (query.words or query.phrases or names_plates(text) or names_lists(text)):
            return []
        words = without_fillers(query).words
        free = {*words, *re.findall(r"[^\W_]+", " ".join(words))} - COLOURS
        return find_mentions(text, known, free.__contains__)

    async def _result(self, choice: _Choice, context: QueryContext) -> PlateResult:
        mention, query, wanted = choice
        return await self._collect(query, wanted, await self._find_texts(mention, wanted, context))

    async def _collect(
        self, query: SearchQuery, wanted: EventFilter, texts: Sequence[Event] = ()
    ) -> PlateResult:
        pages = [await self._read(wanted, "exact", None, MAX_PAGE_SIZE)]
        if wanted.plates:
            pages.append(await self._read(wanted, "near", None, MAX_PAGE_SIZE))
        events = [*(each for page in pages for each in page.items), *texts]
        colours = COLOURS.intersection(query.words)
        found = [
            SearchMatch(event=each, score=_score(each, colours), matched=frozenset())
            for each in events
        ]
        return PlateResult(
            found=sorted(found, key=lambda e: (-e.score, -e.event.start_us, e.event.id)),
            is_whole=not any(page.next_cursor for page in pages),
            wanted=wanted,
            names_time=query.from_us is not None,
            unmatched_words=tuple(word for word in query.words if word not in COLOURS),
        )

    async def _find_texts(
        self, mention: PlateMention, wanted: EventFilter, context: QueryContext
    ) -> Sequence[Event]:
        """Find the plate in OCR text, which covers vehicles that have no event with a plate."""
        if not looks_like_plate(mention.plate) or (wanted.labels and TEXT not in wanted.labels):
            return ()
        answer = await self.events.search(
            self.tenant,
            f'"{mention.plate}"',
            replace(wanted, plates=None),
            limit=MAX_PAGE_SIZE,
            context=context,
        )
        return await self.access_filter([each.event for each in answer.found])

    async def _read(
        self, wanted: EventFilter, kind: PlateMatch, cursor: str | None, limit: int
    ) -> ResultPage[Event]:
        plates = wanted.plates and wanted.plates.restrict(kind)
        return await self.events.events(
            self.tenant,
            replace(wanted, plates=plates),
            cursor=cursor,
            limit=limit,
            access_filter=self.access_filter,
        )


def _score(event: Event, colours: frozenset[str]) -> float:
    score = _NEAR_SCORE if event.plate_match == "near" else 1.0
    return score if colours.issubset(event.colours) else score * _OTHER_COLOUR_FACTOR
