"""Removes the date and time that a camera draws into its picture from the lines of OCR.

Such a clock stands at the upper or lower edge and shows seconds, which signs do not. Its date can
be a line of its own: beside the time, or the date of the picture. OCR of a changed region gets
only the end of the time, because nothing else changes. A clock without seconds is a line that has a
date, a time and nothing else.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from kilocam.analysis.ocr.types import TextLine
from kilocam.core.types.geometry import WHOLE_PICTURE, Box

EDGE = 0.15
"""Share of the picture's height, at its top and at its bottom."""
# OCR reads a colon as a dot at times, and loses or adds blanks.
_TIME = re.compile(r"[0-2]?\d(?: ?: ?[0-5]\d ?[:.] ?|\.[0-5]\d ?: ?)[0-5]\d(?:[.,]\d{1,3})?")
_DATE = re.compile(
    r"((?:19|20)\d\d)[-/.年](\d\d?)[-/.月](\d\d?)日?|(\d\d?)[-/.](\d\d?)[-/.]((?:19|20)\d\d)"
)
_MONTH = "(?:jan|feb|m[aä]r|apr|ma[yi]|jun|jul|aug|sep|o[ck]t|nov|de[cz])[a-z]{0,6}"
_OTHER_DATE = re.compile(
    rf"(?:\d\d?[-. ]{{0,2}}{_MONTH}|\b{_MONTH}[-. ]{{0,2}}\d\d?)(?:[-., ]{{0,2}}20\d\d)?"
    r"|\d\d?[-/.]\d\d?[-/.]\d\d",
    re.IGNORECASE,
)
_MINUTES = re.compile(r"[0-2]?\d:[0-5]\d")
_CLOCK_WORDS = re.compile(
    r"\b(?:[ap]m|utc|gmt|(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?"
    r"|(?:mon|diens|donners|frei|sams|sonn)tag|mittwoch"
    r"|[ecmp][sd]t|[cew]es?t|[bijk]st|a[cew][sd]t|msk)\b|星期.",
    re.IGNORECASE,
)
_NAME = re.compile(r"[^\W\d_]{3}")
_END_OF_TIME = re.compile(r"\W*(?:\d{0,2}[:.] ?){0,2}\d{1,2}(?:[.,]\d{1,3})? ?[^\W\d_]{0,3}\W*")
_CUT = 0.02
"""A line that begins so near the left side of a region may continue outside it."""


def remove_clock(
    lines: Sequence[TextLine], at_us: int, region: Box = WHOLE_PICTURE
) -> list[TextLine]:
    """The lines of a region without the clock; the camera's name in the same line stays."""
    lines = [line for line in lines if not (_is_end_of_time(line, region) or _is_stamp(line))]
    times = [line for line in lines if _is_at_edge(line) and _TIME.search(line.text)]
    kept = []
    for line in lines:
        date = _DATE.search(line.text) if _is_at_edge(line) else None
        beside_time = any(_share_a_row(line, each) for each in times)
        if not beside_time and not (date and _is_date_of(date, at_us)):
            kept.append(line)
            continue
        rest = _TIME.sub(" ", _DATE.sub(" ", line.text))
        rest = _CLOCK_WORDS.sub(" ", _OTHER_DATE.sub(" ", rest))
        if rest == line.text or _NAME.search(rest):
            kept.append(replace(line, text=" ".join(rest.split())))
    return kept


def _is_stamp(line: TextLine) -> bool:
    """Whether a line at the edge is a date with hour and minute, and nothing else."""
    dateless = _OTHER_DATE.sub(" ", _DATE.sub(" ", line.text))
    rest, time_count = _MINUTES.subn(" ", dateless)
    is_bare = not _CLOCK_WORDS.sub("", rest).strip(" ,")
    return _is_at_edge(line) and dateless != line.text and time_count == 1 and is_bare


def _is_end_of_time(line: TextLine, region: Box) -> bool:
    is_cut = region[0] > 0 and line.box[0] - region[0] < _CUT
    return is_cut and _is_at_edge(line) and _END_OF_TIME.fullmatch(line.text) is not None


def _is_at_edge(line: TextLine) -> bool:
    return not EDGE < line.box[1] + line.box[3] / 2 < 1 - EDGE


def _share_a_row(one: TextLine, other: TextLine) -> bool:
    return other.box[1] <= one.box[1] + one.box[3] / 2 <= other.box[1] + other.box[3]


def _is_date_of(date: re.Match[str], at_us: int) -> bool:
    """Whether it is the date of a time in any time zone, with its numbers in any order."""
    numbers = sorted(int(each) for each in date.groups() if each)
    days = (datetime.fromtimestamp(at_us / 1e6, UTC) + timedelta(days=n) for n in (-1, 0, 1))
    return any(numbers == sorted((day.year, day.month, day.day)) for day in days)
