"""Names that people give to cameras, and how typed text is compared with them."""

import re
import unicodedata
from dataclasses import dataclass
from functools import lru_cache

_PLAIN_LETTERS = str.maketrans({
    "\u00f8": "o", "\u0142": "l", "\u0111": "d", "\u0131": "i", "\u00e6": "ae", "\u0153": "oe",
    "&": "and",
})  # fmt: skip
"""Letters that Unicode does not split into a plain letter and an accent."""
_UMLAUTS = str.maketrans({"\u00e4": "ae", "\u00f6": "oe", "\u00fc": "ue"})
_BETWEEN_DIGITS = re.compile(r"(?<=\d)[\W_]+(?=\d)")
_SEPARATORS = re.compile(r"[^\w\0]|_")


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedCamera:
    """A camera as people call it."""

    id: str
    name: str = ""
    """Empty if it has only its id."""
    groups: tuple[str, ...] = ()

    def is_found_by(self, text: str) -> bool:
        """Whether a text is a part of its name, or of the name of one of its groups."""
        part = fold_name(text)
        names = (self.name, *self.groups)
        return bool(part) and any(part in each for name in names for each in name_spellings(name))


def fold_name(text: str) -> str:
    """Return a text without capitals, accents, spaces and punctuation: `backyard` for "Back yard".

    Numbers stay apart, so that "1-12" is not "11-2".
    """
    if text.isascii():
        if text.isalnum():
            return text.lower()
        if (letters := text.replace(" ", "").replace("-", "")).isalpha():
            return letters.lower()
    decomposed = unicodedata.normalize("NFKD", text.casefold().translate(_PLAIN_LETTERS))
    plain = "".join(each for each in decomposed if not unicodedata.combining(each))
    return _SEPARATORS.sub("", _BETWEEN_DIGITS.sub("\0", plain)).replace("\0", "-")


def spell_out_umlauts(text: str) -> str:
    """Write a text in lower case as on a keyboard without umlauts."""
    return text.translate(_UMLAUTS)


@lru_cache(maxsize=65_536)  # each search compares the names of all cameras
def name_spellings(name: str) -> frozenset[str]:
    """Return the results of `fold_name` that mean a name: also with "ue" for an umlaut."""
    lower = unicodedata.normalize("NFC", name).lower()
    spellings = (lower, spell_out_umlauts(lower), lower.removeprefix("the "))
    return frozenset(filter(None, map(fold_name, spellings)))
