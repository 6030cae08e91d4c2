"""Describes all events that match a search as well as its best result."""

from dataclasses import dataclass
from typing import Self

from kilocam.events.phrases import Phrase
from kilocam.events.types import EventFilter, SearchResult


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchScope:
    """The conditions for pages and facets. It contains no event, so any region may get it."""

    wanted: EventFilter
    words: str
    phrases: tuple[Phrase, ...]

    @classmethod
    def of(cls, answer: SearchResult) -> Self | None:
        """None: nothing matches."""
        if answer.wanted is None or not answer.found or answer.is_guess:
            return None
        words = " ".join(sorted(answer.matched_words))
        return cls(wanted=answer.wanted, words=words, phrases=answer.phrases)
