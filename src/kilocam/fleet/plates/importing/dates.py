"""Reads the dates from which and until which a plate counts.

A date that can be read in two ways is refused, unless other dates of the text show the order, or
the difference does not matter any more. Libraries for dates choose one reading without a word.
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from typing import Literal, get_args

from kilocam.core.units import SECOND_US
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.plates.importing.words import fold, says_no_limit

DateOrder = Literal["dmy", "mdy", "ymd"]
ALL_ORDERS = frozenset[DateOrder](get_args(DateOrder))

_MONTHS = tuple(map(re.compile, (
    "jan|january|januar|janner|janv|janvier|ene|enero|gen|gennaio|januari|janeiro",
    "feb|february|februar|fev|fevr|fevrier|febrero|febbraio|februari|fevereiro",
    "mar|march|marz|mrz|mars|marzo|maart|mrt|marco",
    "apr|april|avr|avril|abr|abril|aprile",
    "may|mai|mayo|mag|maggio|mei|maio",
    "jun|june|juni|juin|junio|giu|giugno|junho",
    "jul|july|juli|juil|juillet|julio|lug|luglio|julho",
    "aug|august|aout|ago|agosto|augustus",
    "sept?|september|septembre|septiembre|set|settembre|setembro",
    "oct|october|okt|oktober|octobre|octubre|ott|ottobre|out|outubro",
    "nov|november|novembre|noviembre|novembro",
    "dec|december|dez|dezember|decembre|dic|diciembre|dicembre|dezembro",
)))  # fmt: skip
_FILLER = re.compile(r"st|nd|rd|th|er|de|of|at|uhr|[年月日г]|[a-z]+day|[a-z]+tag|mittwoch")
_TIME = re.compile(
    r"T?(?<![\d:])(\d\d?):(\d\d)(?::(\d\d)(?:[.,]\d+)?)? ?(?:([ap])\.? ?m\.?)?"
    r" ?(Z|UTC|GMT)?(?:([+-])(\d\d):?(\d\d)?)?$",
    re.IGNORECASE,
)
_COMPACT = re.compile(r"((?:19|2\d|99)\d\d)(\d\d)(\d\d)")
_SPREADSHEET_DAY = re.compile(r"([3-9]\d{4}|2958465)([.,]\d+)?")
"""Days since `_SPREADSHEET_EPOCH`, as a cell without the format of a date shows them."""
_SPREADSHEET_EPOCH = date(1899, 12, 30)
_ANY_DATE = re.compile(
    r"(?<!\d)(?:\d{4}([-/.]) ?\d\d?\1 ?\d\d?|[0-3]?\d([-/.]) ?[0-3]?\d\2 ?(?:\d{4}|\d\d))"
    r"(?![-/.]?\d)|(?<!\d)(?:19|20)\d\d[01]\d[0-3]\d(?!\d)|\d{4}年|\d\d?:\d\d"
    r"|\b\d\d?(?:st|nd|rd|th|\.)?[ -][^\W\d]{3,10}\.?,?[ -](?:19|20)\d\d\b"
)
_RANGE = re.compile(r"(?<=\d{8})-(?=\d{8})| [-–] |[–~]| (?:to|bis|au) |(?<=\.\d{4})-")
_ORDER_HINTS: dict[DateOrder, str] = {
    "dmy": r"\b(dd|tt|jj|gg) mm\b",
    "mdy": r"\bmm dd (yy|yyyy)\b",
    "ymd": r"\b(yy|jj|aa)+ mm\b",
}
_MAX_SHORT_YEAR = 68
"""As in POSIX, higher ones may be of the last century."""
_NEVER_YEAR = 3000


def has_date(cell: str) -> bool:
    """Whether a cell has something like a date or a time of day in it."""
    return bool(_ANY_DATE.search(cell))


def is_date(cell: str) -> bool:
    """Whether a whole cell is a date in one of the orders."""
    return bool(_read_days(_TIME.sub("", cell)))


def may_be_date(cell: str) -> bool:
    """Whether a whole cell is a date, a month of a year, or a Unix time."""
    month = re.fullmatch(r"(\w+)[ ./-]+20\d\d|20\d\d[./-](\d\d)", cell)
    if month and _make_day("2000", fold(month[1] or month[2]), "1"):
        return True
    return is_date(cell) or bool(re.fullmatch(r"1\d{9}(\d{3})?", cell))


def split_period(cell: str) -> tuple[str, str] | None:
    """The first and the last day of a cell such as `20250101-20251231`."""
    parts = _RANGE.split(cell)
    return (parts[0].strip(), parts[1].strip()) if len(parts) == 2 else None


def find_orders(titles: Iterable[str], cells: Iterable[str]) -> frozenset[DateOrder]:
    """The orders that fit all dates, and hints such as `DD/MM/YYYY` in their titles."""
    words = [fold(each) for each in titles]
    hinted = {o for o, hint in _ORDER_HINTS.items() if any(re.search(hint, e) for e in words)}
    orders = ALL_ORDERS
    for cell in cells:
        orders &= frozenset(_read_days(_TIME.sub("", cell))) or ALL_ORDERS
    return orders & hinted or orders or ALL_ORDERS


def format_limit(limit_us: int | None, zone: tzinfo, *, is_end: bool) -> str:
    """A text that `DateReader` reads as this limit: a day if that is exact, or else a time."""
    if limit_us is None:
        return ""
    moment = datetime.fromtimestamp(limit_us // SECOND_US, zone)
    if moment.time() != time():
        return moment.isoformat()
    return (moment.date() - timedelta(days=is_end)).isoformat()


@dataclass(frozen=True, slots=True, kw_only=True)
class DateReader:
    """Turns cells into microseconds since 1970; `zone` is for those that name none."""

    zone: tzinfo
    now_us: int
    orders: frozenset[DateOrder] = ALL_ORDERS

    def read_limit(self, cell: str, *, is_end: bool) -> int | None:
        """The start or the end of a period; None for no limit. The last day counts as a whole.

        Raises:
            InvalidField: the cell is no date, or may be one of two.
        """
        if says_no_limit(cell):
            return None
        clock = _TIME.search(cell)
        readings = _read_days(_TIME.sub("", cell))
        days = {day for order, day in readings.items() if order in self.orders}
        if is_end and days and min(days).year >= _NEVER_YEAR:
            return None
        limits = []
        with suppress(ValueError, OverflowError):
            limits = [self._to_us(each, clock, is_end=is_end) for each in days]
        if not limits:
            raise InvalidField("file", f"{cell[:40]!r} is no date: write it as 2031-12-31")
        if len(limits) > 1 and max(limits) > self.now_us:
            raise InvalidField(
                "file",
                f"{cell[:40]!r} may be {' or '.join(map(str, sorted(days)))}: choose the order of "
                "day and month (date_order), or write it as 2031-12-31",
            )
        return max(limits)

    def _to_us(self, day: date, clock: re.Match[str] | None, *, is_end: bool) -> int:
        zone, since_midnight = self.zone, timedelta(days=is_end)
        if clock:
            hour, minute, second, half, utc, sign, zone_hours, zone_minutes = clock.groups("")
            hours = int(hour) % 12 + 12 * (half.lower() == "p") if half else int(hour)
            if hours > 24 or max(int(minute), int(second or 0)) > 59:
                raise ValueError(clock[0])
            since_midnight = timedelta(hours=hours, minutes=int(minute), seconds=int(second or 0))
            if sign or utc:
                offset = timedelta(hours=int(zone_hours or 0), minutes=int(zone_minutes or 0))
                zone = timezone(-offset if sign == "-" else offset)
        moment = datetime.combine(day, time(), zone) + since_midnight
        latest = datetime(_NEVER_YEAR - 1, 12, 1, tzinfo=UTC)
        return max(0, round(min(moment, latest).timestamp())) * SECOND_US


def _read_days(text: str) -> dict[DateOrder, date]:
    """The day that a text means in each order in which it is one."""
    text = text.strip()
    if serial := _SPREADSHEET_DAY.fullmatch(text):
        return dict.fromkeys(ALL_ORDERS, _SPREADSHEET_EPOCH + timedelta(days=int(serial[1])))
    compact = _COMPACT.fullmatch(text)
    tokens = compact.groups() if compact else re.findall(r"[0-9]+|[^\W0-9]+", fold(text))
    parts = [each for each in tokens if not _FILLER.fullmatch(each)]
    words = [each for each in parts if not (each.isascii() and each.isdigit())]
    if len(parts) != 3 or len(words) > 1:
        return {}
    first, second, third = parts
    choices: dict[DateOrder, tuple[str, str, str]]
    if len(first) == 4 and first not in words:
        choices = dict.fromkeys(ALL_ORDERS, (first, second, third))
    elif first in words:
        choices = dict.fromkeys(ALL_ORDERS, (third, first, second))
    elif words or "." in text:  # with dots, no country begins with the month
        choices = dict.fromkeys(ALL_ORDERS, (third, second, first))
    else:
        choices = {"dmy": (third, second, first), "mdy": (third, first, second)}
        choices["ymd"] = (first, second, third)
    return {order: day for order, each in choices.items() if (day := _make_day(*each))}


def _make_day(year: str, month: str, day: str) -> date | None:
    named = (str(n) for n, names in enumerate(_MONTHS, 1) if names.fullmatch(month))
    with suppress(ValueError, OverflowError):
        if len(year) == 4 or (len(year) == 2 and int(year) <= _MAX_SHORT_YEAR):
            return date(int(year) + 2000 * (len(year) == 2), int(next(named, month)), int(day))
    return None
