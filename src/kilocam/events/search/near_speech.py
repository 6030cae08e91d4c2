"""Finds transcripts that have the searched words except one, which may have been misheard.

A list of events gives the candidates, so masks, permissions and regions apply as for any list.
"""

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from itertools import pairwise

from kilocam.core import now_us
from kilocam.core.languages import join_all, translate
from kilocam.core.languages.formats import quote
from kilocam.core.types.object_classes import SPEECH
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import COLOUR_NAMES, LINKS, TEXT_AND_AUDIO_CLASSES, kind_of
from kilocam.events.search.query_parser import SearchQuery, parse_query
from kilocam.events.search.vocabulary import STOP_WORDS
from kilocam.events.types import Event, EventFilter

ListEvents = Callable[[EventFilter], Awaitable[Sequence[Event]]]
MIN_WORDS = 3
"""With at least this number of searched words, one may be missing from a transcript. With fewer, a
similarly spelt word must take its place."""
_MIN_SIMILARITY = 0.7
_MIN_SIMILARITY_IN_SENTENCE = 0.5
_MAX_WORDS = 40
_MAX_PARTS = 4
_MAX_READS = 3
_WORD = re.compile(r"[^\W_]+")
_ENDING = re.compile(r"(?<=\w{3})(?:ing|ed|es|e|s)$")


@dataclass(frozen=True, slots=True)
class SpokenWords:
    """What is searched: words in any order, and phrases word for word."""

    words: Sequence[str]
    phrases: Sequence[str] = ()
    sentence: str = ""
    """The search as it was typed. Its small words count too, if a transcript has them in the same
    order."""
    needed: Sequence[str] = ()
    """Words that have a meaning without speech, such as a camera's name. A transcript that lacks
    one must have the sentence, and a similar word: "in the yard" alone is no "car in the yard"."""

    @classmethod
    def of_query(cls, query: SearchQuery, sentence: str) -> SpokenWords:
        """The words that a search may expect in speech; classes and colours as they were typed."""
        classes = [e for e in query.class_words if kind_of(e) not in TEXT_AND_AUDIO_CLASSES]
        typed = {COLOUR_NAMES.get(each, each): each for each in _split(sentence)}
        words = [typed.get(each, each) for each in (*classes, *query.words)]
        return cls(words, [" ".join(each.runs) for each in query.phrases], sentence)

    @property
    def all(self) -> list[str]:
        """Each word, also those of the phrases."""
        return _split(" ".join([*self.words, *self.phrases]))

    def count_mistakes(self, text: str) -> int:
        """0 if a transcript has everything, 1 if it lacks one word; otherwise more."""
        heard = _stems(text)
        missing = set(_stems(" ".join(self.words))).difference(heard)
        return len(missing) + sum(_count_in_phrase(_stems(e), heard) for e in self.phrases)

    def is_near(self, text: str) -> bool:
        """Whether a transcript matches the search, apart from at most one misheard word."""
        if (mistakes := self.count_mistakes(text)) != 1:
            return not mistakes
        wanted, heard = set(_stems(" ".join(self.all))), _stems(text)
        runs = [each for each in self._runs(wanted) if _count_in_phrase(each, heard) <= 1]
        has_sentence = any(len(each) >= MIN_WORDS for each in runs)
        if missing := (wanted - {*heard}) & {*_stems(" ".join(self.needed))}:
            others = [e for e in heard if e not in wanted and e not in STOP_WORDS | LINKS]
            cutoff = _MIN_SIMILARITY_IN_SENTENCE if has_sentence else _MIN_SIMILARITY
            return bool(runs) and _resemble(missing, others, cutoff)
        return len(wanted) >= MIN_WORDS or has_sentence or _resemble(wanted, heard, _MIN_SIMILARITY)

    def _runs(self, wanted: set[str]) -> list[list[str]]:
        """The sentence from the first to the last searched word, also with one word beside it."""
        typed = _stems(self.sentence)
        if not wanted.issubset(typed):
            return []
        places = [at for at, each in enumerate(typed) if each in wanted]
        first, end = places[0], places[-1] + 1
        return [typed[first:end], typed[max(first - 1, 0) : end], typed[first : end + 1]]


@dataclass(frozen=True, slots=True)
class SpeechMatch:
    """A transcript, and whether it has all words."""

    event: Event
    is_exact: bool


async def find_near_speech(
    read: ListEvents, wanted: EventFilter, spoken: SpokenWords, cameras: tuple[str, ...] = ()
) -> list[SpeechMatch]:
    """Find transcripts with the searched words, or all but one; exact matches first.

    The cameras and the time of `wanted` apply.

    The name of a place may have been spoken too, at any of `cameras` (empty: all). So may a
    sentence that was translated for the search.
    """
    found = await _find(read, wanted, spoken)
    anywhere = replace(wanted, cameras=cameras, zones=())
    is_literal = anywhere == wanted and {*spoken.all} <= {*_split(spoken.sentence)}
    if not (is_literal or any(e.is_exact for e in found)) and (literal := _read_literally(spoken)):
        found += await _find(read, anywhere, literal)
    found.sort(key=lambda each: not each.is_exact)
    first = {each.event.id: each for each in reversed(found)}
    return [each for each in found if first[each.event.id] is each]


def _read_literally(spoken: SpokenWords) -> SpokenWords | None:
    """The words of the sentence as if there were no cameras; None if that adds no word."""
    try:
        query = parse_query(spoken.sentence, cameras=(), now_us=now_us())
    except InvalidEventRequest:
        return None
    literal = SpokenWords.of_query(query, spoken.sentence)
    added = {*literal.all} - {*spoken.all}
    return replace(literal, needed=(*spoken.needed, *added)) if added else None


async def _find(read: ListEvents, wanted: EventFilter, spoken: SpokenWords) -> list[SpeechMatch]:
    words = [each for each in dict.fromkeys(spoken.all) if each != "or"]
    if not 1 < len(words) <= _MAX_WORDS:
        return []
    # Each alternative leaves out another part, so one of them lacks the misheard word.
    count = min(len(words), _MAX_PARTS)
    parts = (" ".join(e for n, e in enumerate(words) if n % count != out) for out in range(count))
    found = [e for e in await _read_any(read, wanted, [*parts]) if spoken.is_near(e.text)]
    return [SpeechMatch(each, not spoken.count_mistakes(each.text)) for each in found]


async def find_said_words(
    read: ListEvents, wanted: EventFilter, words: Sequence[str]
) -> dict[str, Event]:
    """For each of these words that some transcript contains, the newest such transcript."""
    found: dict[str, Event] = {}
    for _ in range(_MAX_READS):  # a frequent word may fill a page
        rest = [each for each in words if each not in found and _WORD.fullmatch(each)]
        events = await _read_any(read, wanted, rest) if rest else []
        heard = {stem: each for each in reversed(events) for stem in _stems(each.text)}
        if not (new := {e: heard[stem] for e in rest for stem in _stems(e) if stem in heard}):
            break
        found |= new
    return found


def describe_near_match() -> str:
    """Say that a transcript lacks a word."""
    return translate("A near match: one word differs, and may have been misheard.")


def describe_said_words(words: Sequence[str]) -> str:
    """Say that these words were heard, which is no match; empty without words."""
    names = join_all([quote(each) for each in words])
    return names and translate("Somebody said {words}, but not the rest with it.", words=names)


async def _read_any(read: ListEvents, wanted: EventFilter, texts: Sequence[str]) -> list[Event]:
    events = await read(replace(wanted, labels=(SPEECH,), text=" or ".join(texts)))
    return [each for each in events if each.label == SPEECH]


def _split(text: str) -> list[str]:
    return _WORD.findall(text.lower())


def _stems(text: str) -> list[str]:
    return [_ENDING.sub("", each) for each in _split(text)]


def _resemble(words: set[str], heard: Sequence[str], cutoff: float) -> bool:
    """Whether each word is spelt like a heard one, or like two of them."""
    spellings = [*heard, *map("".join, pairwise(heard))]
    return all(get_close_matches(each, spellings, n=1, cutoff=cutoff) for each in words)


def _count_in_phrase(phrase: Sequence[str], heard: Sequence[str]) -> int:
    """Count a phrase's misheard words in a transcript: 0, 1, or 2 for more.

    A misheard word may be missing, or may have become two: "parcel" and "par sell".
    """
    size = len(phrase)
    if any(heard[at : at + size] == phrase for at in range(len(heard))):
        return 0
    for wrong in range(size):
        before, after = phrase[:wrong], phrase[wrong + 1 :]
        ends = (at + wrong for at in range(len(heard)) if heard[at : at + wrong] == before)
        if any(heard[at : at + len(after)] == after for end in ends for at in range(end, end + 3)):
            return 1
    return 2
