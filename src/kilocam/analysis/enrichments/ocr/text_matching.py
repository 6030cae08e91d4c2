"""Whether two readings are the same text, although OCR misreads, splits, joins and cuts lines."""

import re
from difflib import SequenceMatcher

from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.core.types.geometry import Box, intersection, iou

MIN_OVERLAP = 0.3
"""Intersection over union from which two boxes are the same place."""
MIN_INSIDE_SHARE = 0.6
"""A box with this share inside another one may be a piece of it."""
MIN_SIMILARITY = 0.6
"""Share of equal letters from which two lines in the same place are the same text."""
MIN_PIECE_SIMILARITY = 0.65
"""Share of a piece's letters that the whole line must have; those at the cut are often wrong."""
MIN_DISTINCT_LETTERS = 4
"""Letters and digits a text needs to be matched in another place."""
MIN_STAMP_DIGITS = 10
"""A date and a time have so many digits; opening hours have eight."""
_LOOKALIKES = str.maketrans("oilzsb", "011258")
_MEASUREMENT = re.compile(r"\d ?[:°%℃℉]|\d[-/.]\d\d?[-/.]\d|\d ?(?:[km]bps|fps)", re.IGNORECASE)


def match_score(line: TextLine, text: str, box: Box) -> float:
    """Rate how well a line matches a known text: over 1 in its place, 1 elsewhere, else 0."""
    ours, theirs = letters_of(line.text), letters_of(text)
    if ours and theirs and is_same_place(line.box, box):
        matcher = SequenceMatcher(None, ours, theirs, autojunk=False)
        if (similarity := matcher.ratio()) >= MIN_SIMILARITY:
            return 1 + similarity
        (short, narrow), (long, wide) = sorted(
            [(ours, line.box[2]), (theirs, box[2])], key=lambda each: len(each[0])
        )
        if narrow < 0.8 * wide and _is_piece(short, long):
            return 1 + similarity
    return float(ours == theirs and len(ours) >= MIN_DISTINCT_LETTERS)


def is_same_place(one: Box, other: Box) -> bool:
    """Whether two boxes are the same place, or one lies in the other."""
    smaller = min(one[2] * one[3], other[2] * other[3])
    return iou(one, other) >= MIN_OVERLAP or intersection(one, other) > MIN_INSIDE_SHARE * smaller


def is_same_display(one: str, other: str) -> bool:
    """Whether two texts show a time, a temperature or the like, and differ only in its digits."""
    if not (_MEASUREMENT.search(one) and _MEASUREMENT.search(other)):
        return False
    if all(
        ":" in each and sum(map(str.isdigit, each)) >= MIN_STAMP_DIGITS for each in (one, other)
    ):
        return True  # the names of weekdays and months change too
    ours, theirs = (re.sub(r"\d+", "0", "".join(each.split())) for each in (one, other))
    return SequenceMatcher(None, ours, theirs, autojunk=False).ratio() >= MIN_SIMILARITY


def letters_of(text: str) -> str:
    """Its letters and digits; those that OCR confuses become the same."""
    return "".join(filter(str.isalnum, text.casefold())).translate(_LOOKALIKES)


def _is_piece(short: str, long: str) -> bool:
    parts = (long[start : start + len(short)] for start in range(len(long) - len(short) + 1))
    return any(
        SequenceMatcher(None, short, part, autojunk=False).ratio() >= MIN_PIECE_SIMILARITY
        for part in parts
    )
