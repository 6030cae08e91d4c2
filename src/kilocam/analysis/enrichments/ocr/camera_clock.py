"""Removes the date and time that a camera draws into its picture from the lines of OCR.

Such a clock stands at the upper or lower edge and shows seconds, which signs do not. Its date can
be a line of its own: beside the time, or the date of the picture. A clock without seconds is a row
that has a date, a time and nothing else. A changed region may cut any piece out of a clock, and OCR
misreads digits. So a clock's place is remembered, anywhere in the picture.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from kilocam.analysis.enrichments.ocr.text_matching import MIN_STAMP_DIGITS
from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, enclosing_box, intersection, iou

EDGE = 0.15
"""Share of the picture's height, at its top and at its bottom."""
MAX_CLOCKS = 4
"""Per camera; a recorder may draw its clock beside that of the camera."""
MAX_CLOCK_AGE_US = 86_400_000_000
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
    r"(?<![a-z])(?:[ap]m|utc|gmt|(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?"
    r"|(?:mon|diens|donners|frei|sams|sonn)tag|mittwoch"
    r"|lunes|martes|mi[eé]rcoles|jueves|viernes|s[aá]bado|domingo"
    r"|(?:lun|mar|mercre|jeu|vendre|same)di|dimanche"
    r"|[ecmp][sd]t|[cew]es?t|[bijk]st|a[cew][sd]t|msk)(?![a-z])|星期.",
    re.IGNORECASE,
)
_NAME = re.compile(r"[^\W\d_]{3}")
_CUT = 0.02
"""A line that ends so near a side of a region may continue outside it."""


@dataclass(slots=True)
class CameraClocks:
    """The places at which one camera draws a clock."""

    places: list[tuple[Box, int]] = field(default_factory=list)
    """Each with the time at which it was last read; the newest first."""

    def remove(self, lines: Sequence[TextLine], at_us: int, region: Box) -> list[TextLine]:
        """The lines without clocks.

        A clock far from the edges stays, as one line, because it may be a display or a ticket.
        """
        self.places = [each for each in self.places if at_us - each[1] < MAX_CLOCK_AGE_US]
        kept = [line for line in lines if not self._is_known(line)]
        joined: list[TextLine] = []
        for time in (line for line in lines if _is_time_of_clock(line, lines)):
            if time in joined:
                continue
            parts = [each for each in lines if each is time or _is_part_of(each, time)]
            clock = _join(parts)
            joined += parts
            self._add_place(clock.box, at_us)
            if not _is_at_edge(clock):
                kept = [*(each for each in kept if each not in parts), clock]
        return remove_clock(kept, at_us, region)

    def _is_known(self, line: TextLine) -> bool:
        is_inside = any(
            intersection(place, line.box) >= 0.6 * line.box[2] * line.box[3]
            for place, _ in self.places
        )
        return is_inside and (_is_at_edge(line) or not _has_name(line.text))

    def _add_place(self, box: Box, at_us: int) -> None:
        same = [place for place, _ in self.places if iou(place, box) > 0.2]
        others = [each for each in self.places if each[0] not in same]
        widest = max([box, *same], key=lambda place: place[2])
        self.places = [(widest, at_us), *others][:MAX_CLOCKS]


def remove_clock(
    lines: Sequence[TextLine], at_us: int, region: Box = WHOLE_PICTURE
) -> list[TextLine]:
    """The lines of a region without the clock; the camera's name in the same line stays."""
    times = [line for line in lines if _is_at_edge(line) and _TIME.search(line.text)]
    kept = []
    for line in lines:
        if _is_at_edge(line) and (_is_cut_piece(line, region) or _is_in_stamp(line, lines)):
            continue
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


def _is_time_of_clock(line: TextLine, lines: Sequence[TextLine]) -> bool:
    has_digits = bool(_MINUTES.search(line.text)) or _is_stamp(line.text)
    return bool(_TIME.search(line.text)) or (has_digits and _is_in_stamp(line, lines))


def _join(lines: Sequence[TextLine]) -> TextLine:
    return TextLine(
        text=" ".join(line.text for line in sorted(lines, key=lambda line: line.box[0])),
        score=min(line.score for line in lines),
        box=enclosing_box([line.box for line in lines]),
    )


def _is_stamp(text: str) -> bool:
    """Whether a text is a date with a time and nothing else, also if some of it is misread."""
    dateless = _OTHER_DATE.sub(" ", _DATE.sub(" ", text))
    time_count = len(_MINUTES.findall(dateless))
    is_long = sum(map(str.isdigit, text)) >= MIN_STAMP_DIGITS
    if _has_name(text) or time_count > 1:
        return False
    if time_count:
        return dateless != text or is_long
    return is_long and bool(_DATE.search(text))


def _is_in_stamp(line: TextLine, lines: Sequence[TextLine]) -> bool:
    """Whether it is a stamp, alone or with one other line."""
    return _is_stamp(line.text) or any(
        _is_part_of(other, line)
        and not (_is_stamp(other.text) or _TIME.search(f"{line.text} {other.text}"))
        and _MINUTES.search(f"{line.text} {other.text}")
        and _is_stamp(f"{line.text} {other.text}")
        for other in lines
        if other is not line
    )


def _has_name(text: str) -> bool:
    """Whether it has a word that no clock has."""
    return bool(_NAME.search(_CLOCK_WORDS.sub(" ", _OTHER_DATE.sub(" ", text))))


def _is_part_of(line: TextLine, clock: TextLine) -> bool:
    """Whether a line without a name is beside a clock, or right above or below it."""
    x, y, w, h = clock.box
    is_near = intersection((x - 4 * h, y - h / 2, w + 8 * h, 2 * h), line.box) > 0
    return is_near and not _has_name(line.text)


def _is_cut_piece(line: TextLine, region: Box) -> bool:
    """Whether it is what a side of the region has left of a clock."""
    left, right = region[0], region[0] + region[2]
    is_cut = (left > 0 and line.box[0] - left < _CUT) or (
        right < 1 and right - line.box[0] - line.box[2] < _CUT
    )
    return is_cut and any(map(str.isdigit, line.text)) and not _has_name(line.text)


def _is_at_edge(line: TextLine) -> bool:
    return not EDGE < line.box[1] + line.box[3] / 2 < 1 - EDGE


def _share_a_row(one: TextLine, other: TextLine) -> bool:
    return other.box[1] <= one.box[1] + one.box[3] / 2 <= other.box[1] + other.box[3]


def _is_date_of(date: re.Match[str], at_us: int) -> bool:
    """Whether it is the date of a time in any time zone, with its numbers in any order."""
    numbers = sorted(int(each) for each in date.groups() if each)
    days = (datetime.fromtimestamp(at_us / 1e6, UTC) + timedelta(days=n) for n in (-1, 0, 1))
    return any(numbers == sorted((day.year, day.month, day.day)) for day in days)
