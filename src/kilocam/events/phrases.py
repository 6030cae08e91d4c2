"""Phrases in quotation marks, which a text must contain word for word.

Between a letter and a digit, a space, a dash and no gap all count as the same: "ABC 123", "ABC-123"
and "ABC123" are the same. A phrase that may be a number plate can have gaps anywhere, and O for 0
and I for 1.
"""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache

from kilocam.core.types.plates import looks_like_plate

_QUOTED = re.compile(r'"([^"]*)"|[“„]([^“”]*)[“”]')
_RUN = re.compile(r"[^\W\d_]+|\d+")
_MAX_PHRASES = 4
_MAX_JOINTS = 4
"""Maximum number of gaps in a phrase that are tried as space, dash and nothing. No number plate has
more."""
_ALIKE = {"o": "o0", "0": "o0", "i": "i1", "1": "i1"}
_MIN_GROUP_LENGTH = 3
"""A part of a plate with fewer characters is not searched for alone: too many texts contain it."""
_MAX_GROUP_SPELLINGS = 16


@dataclass(frozen=True, slots=True)
class Phrase:
    """A quoted phrase, split into its runs of letters and its runs of digits."""

    runs: tuple[str, ...]

    @property
    def plate(self) -> str:
        """Its characters if it may be a number plate; otherwise empty."""
        text = "".join(self.runs)
        return text if text.isascii() and looks_like_plate(text) else ""

    @property
    def pattern(self) -> str:
        """The regular expression for Postgres that finds the phrase in a text."""
        if self.plate:
            characters = (f"[{_ALIKE[each]}]" if each in _ALIKE else each for each in self.plate)
            return rf"\m{'[^[:alnum:]]*'.join(characters)}\M"
        parts = [self.runs[0]]
        for before, run in itertools.pairwise(self.runs):
            parts += ["[^[:alnum:]]*" if _joint(before, run) else "[^[:alnum:]]+", run]
        return rf"\m{''.join(parts)}\M"

    def is_in(self, text: str) -> bool:
        """Whether a text contains the phrase, as `pattern` defines it."""
        plain = re.sub(r"\\[mM]", r"\\b", self.pattern).replace("[^[:alnum:]]", r"[\W_]")
        return bool(re.search(plain, text.lower()))

    @property
    def spellings(self) -> str:
        """A full-text query for all spellings.

        Full-text search treats each spelling as different words.
        """
        return " or ".join(dict.fromkeys([*self.quoted_spellings, *_plate_spellings(self.plate)]))

    @property
    def quoted_spellings(self) -> tuple[str, ...]:
        """Each spelling in quotation marks."""
        ways: list[tuple[str, ...]] = [("", "-") if self.runs[0].isdigit() else ("",)]
        for before, run in itertools.pairwise(self.runs):
            spelt = run.isdigit() or _joint(before, run)
            ways.append((" ", "-", "") if spelt and len(ways) <= _MAX_JOINTS else (" ",))
        spelt_out = (
            "".join(itertools.chain(*zip(way, self.runs, strict=True)))
            for way in itertools.product(*ways)
        )
        return tuple(f'"{each}"' for each in spelt_out)


@lru_cache(maxsize=4096)
def phrase_of(text: str) -> Phrase | None:
    """The phrase of a plain text; None if it has neither letters nor digits."""
    runs = tuple(_RUN.findall(text.lower()))
    return Phrase(runs) if runs else None


def extract_phrases(text: str) -> tuple[str, tuple[Phrase, ...]]:
    """Split a text into the part outside quotation marks and the quoted phrases."""
    runs = (tuple(_RUN.findall(one or other)) for one, other in _QUOTED.findall(text))
    phrases = dict.fromkeys(Phrase(each) for each in runs if each)
    return _QUOTED.sub(" ", text), tuple(phrases)[:_MAX_PHRASES]


def _plate_spellings(plate: str) -> Iterator[str]:
    """Search terms of which a text has one if it spells the plate with up to two gaps."""
    for first, second in itertools.combinations_with_replacement(range(len(plate)), 2):
        groups = [each for each in (plate[:first], plate[first:second], plate[second:]) if each]
        rare = [each for each in groups if len(each) >= _MIN_GROUP_LENGTH and not each.isalpha()]
        groups = [max(rare, key=len)] if rare else groups
        letters = itertools.product(*(_ALIKE.get(each, each) for each in " ".join(groups)))
        for words in map("".join, itertools.islice(letters, _MAX_GROUP_SPELLINGS)):
            yield f'"{words}"'
            # After a dash, full-text search reads digits as a negative number.
            if (signed := re.sub(r"(?:^| )(?=\d)", " -", words)) != words:
                yield f'"{signed.strip()}"'


def _joint(before: str, run: str) -> bool:
    """Whether one of two neighbouring runs is letters and the other digits."""
    return before.isdigit() != run.isdigit()
