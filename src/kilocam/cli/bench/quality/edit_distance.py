"""Edit distance (Levenshtein) between expected and recognised text."""

import re
from collections.abc import Sequence

_OTHER = re.compile(r"[^a-z0-9]+")


def edit_distance(wanted: Sequence[str], found: Sequence[str]) -> int:
    """Minimum number of inserted, deleted or replaced words (or letters)."""
    row = list(range(len(found) + 1))
    for i, want in enumerate(wanted, 1):
        before, row[0] = row[0], i
        for j, find in enumerate(found, 1):
            before, row[j] = row[j], min(row[j] + 1, row[j - 1] + 1, before + (want != find))
    return row[-1]


def normalise_text(text: str) -> str:
    """Convert to lower case, letters and digits, with single spaces between words."""
    return _OTHER.sub(" ", text.lower()).strip()
