"""Finds transcripts that have the searched words except one, which may have been misheard.

A list of events gives the candidates, so masks, permissions and regions apply as for any list.
"""

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches

from kilocam.core.languages import join_all, translate
from kilocam.core.languages.formats import quote
from kilocam.core.types.analysis_results import SPEECH
from kilocam.events.types import Event, EventFilter

ListEvents = Callable[[EventFilter], Awaitable[Sequence[Event]]]
MIN_WORDS = 3
"""Of two words, one is too little: the other must then be spelt similarly."""
_MIN_SIMILARITY = 0.7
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
        """Whether one misheard word at most tells a transcript from what is searched."""
        wanted, heard = _stems(" ".join(self.all)), _stems(text)
        is_enough = len(set(wanted)) >= MIN_WORDS or all(
            get_close_matches(each, heard, n=1, cutoff=_MIN_SIMILARITY) for each in wanted
        )
        return is_enough and self.count_mistakes(text) <= 1


async def find_near_speech(
    read: ListEvents, wanted: EventFilter, spoken: SpokenWords
) -> list[Event]:
    """Exact matches first, then the newest. The cameras and the time of `wanted` apply."""
    words = [each for each in dict.fromkeys(spoken.all) if each != "or"]
    if not 1 < len(words) <= _MAX_WORDS:
        return []
    # Each alternative leaves out another part, so one of them lacks the misheard word.
    count = min(len(words), _MAX_PARTS)
    parts = (" ".join(e for n, e in enumerate(words) if n % count != out) for out in range(count))
    found = [e for e in await _read_any(read, wanted, [*parts]) if spoken.is_near(e.text)]
    return sorted(found, key=lambda each: spoken.count_mistakes(each.text))


async def find_said_words(
    read: ListEvents, wanted: EventFilter, words: Sequence[str]
) -> dict[str, Event]:
    """Those words that a transcript has, each with the newest one."""
    found: dict[str, Event] = {}
    for _ in range(_MAX_READS):  # a frequent word may fill a page
        rest = [each for each in words if each not in found and _WORD.fullmatch(each)]
        events = await _read_any(read, wanted, rest) if rest else []
        heard = {stem: each for each in reversed(events) for stem in _stems(each.text)}
        if not (new := {e: heard[stem] for e in rest for stem in _stems(e) if stem in heard}):
            break
        found |= new
    return found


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


def _count_in_phrase(phrase: Sequence[str], heard: Sequence[str]) -> int:
    """A misheard word may be missing, or may have become two: "parcel" and "par sell"."""
    size = len(phrase)
    if any(heard[at : at + size] == phrase for at in range(len(heard))):
        return 0
    for wrong in range(size):
        before, after = phrase[:wrong], phrase[wrong + 1 :]
        ends = (at + wrong for at in range(len(heard)) if heard[at : at + wrong] == before)
        if any(heard[at : at + len(after)] == after for end in ends for at in range(end, end + 3)):
            return 1
    return 2
