"""Changes the name of a known person in rules and saved searches. Pure functions."""

import re
from dataclasses import dataclass

from kilocam.alerts.condition import MAX_NAMES, Condition, is_same_name

_MAX_TITLE_LENGTH = 100


@dataclass(frozen=True, slots=True)
class NameChange:
    """`new` is empty if the person was removed."""

    old: str
    new: str
    keeps_old: bool
    """A listed plate still has the old name."""

    def concerns(self, condition: Condition) -> bool:
        """Whether a condition has to change."""
        return self.names(condition) != condition.names

    def names(self, condition: Condition) -> tuple[str, ...]:
        """The names of a condition afterwards."""
        others = [each for each in condition.names if not is_same_name(each, self.old)]
        if len(others) == len(condition.names):
            return condition.names
        names = filter(None, [*(condition.names if self.keeps_old else others), self.new])
        return tuple(dict.fromkeys(names))[:MAX_NAMES]

    def title(self, text: str) -> str:
        """A title without the old name, and without its parts: most have only the first name."""
        if self.keeps_old:
            return text
        old = "|".join(map(re.escape, [self.old, *self.old.split()]))
        changed = re.sub(rf"(?i)(?<!\w)(?:{old})(?!\w)", lambda _: self.new or "…", text)
        return changed[:_MAX_TITLE_LENGTH].strip()
