"""Keeps the names of people, and plates, from a model: it gets an alias for each."""

import re
from collections.abc import Iterable, Mapping
from string import ascii_uppercase

from kilocam.events.types import Event
from kilocam.fleet.names.known_names import KnownNames

_ALIAS = re.compile(r"\bName_[A-Z]+\b")


class Aliases:
    """Replaces the names that a caller knows, and the plates of some events."""

    def __init__(self, known: KnownNames) -> None:
        self._known = known
        self._plates: set[str] = {e.plate for e in known.plates.entries} if known.plates else set()
        self._aliases: dict[str, str] = {}

    def add_plates(self, events: Iterable[Event]) -> None:
        """Hide these too, whether they are on a list or not."""
        self._plates.update(each.plate for each in events if each.plate)

    def hide(self, text: str) -> str:
        """Return a text for the model. The parts of one name become one alias."""
        for plate in sorted(self._plates, key=len, reverse=True):
            if plate in text:
                text = text.replace(plate, self._alias(plate))
        text = re.sub(r"[^\W\d_]{2,}", self._hide_word, text)
        return re.sub(rf"({_ALIAS.pattern})(?: \1\b)+", r"\1", text)

    def reveal(self, text: str) -> str:
        """Return a text of the model with the names."""
        names = {alias: name for name, alias in self._aliases.items()}
        return _ALIAS.sub(lambda found: names.get(found[0], found[0]), text)

    def reveal_arguments(self, given: Mapping[str, object]) -> dict[str, object]:
        """Only filters and titles get the names: a question about a picture goes to a model."""

        def reveal(value: object) -> object:
            if isinstance(value, Mapping):
                return {name: reveal(each) for name, each in value.items()}
            if isinstance(value, list):
                return list(map(reveal, value))
            return self.reveal(value) if isinstance(value, str) else value

        return {name: reveal(e) if name in ("more", "name") else e for name, e in given.items()}

    def _hide_word(self, word: re.Match[str]) -> str:
        found = self._known.find(word[0]) or self._known.find(word[0].removesuffix("s"))
        if found is None:
            return word[0]
        return self._alias(found.names[0] if len(found.names) == 1 else word[0])

    def _alias(self, name: str) -> str:
        """It has no digit, which a statement would have to support."""
        rounds, letter = divmod(len(self._aliases), len(ascii_uppercase))
        return self._aliases.setdefault(name, f"Name_{ascii_uppercase[letter] * (rounds + 1)}")
