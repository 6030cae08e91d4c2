"""Reads the time in a question: "yesterday evening", "last 10 minutes", "monday between 8 and 9".

A time is either a duration up to now, or a day, a part of the day and a time of day, in any order.
Words of time that cannot be read are refused. If they were dropped, the answer would be about other
days. The time now and the site's time zone are arguments.
"""

import calendar
import re
from collections.abc import Iterable
from datetime import UTC, date, datetime, timedelta, tzinfo

from kilocam.core.languages import translatable, translate
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.back_translation import translate_phrase_back
from kilocam.events.search.clock_times import (
    CLOCK_PATTERN,
    DAY_MINUTES,
    PARTS_OF_DAY,
    local_time_us,
    parse_clock_range,
    parse_clock_time,
    part_of_day_minutes,
)

_UNIT_US = {
    "second": 1_000_000, "minute": 60_000_000, "hour": HOUR_US, "day": DAY_US,
    "week": 7 * DAY_US, "month": 30 * DAY_US,
}  # fmt: skip
_UNIT_ABBREVIATIONS = {"sec": "second", "min": "minute", "hr": "hour", "h": "hour"}
_FEW = 5
NUMBERS = {
    "one": 1, "two": 2, "three": 3, "four": 4, "five": 5, "six": 6, "seven": 7, "eight": 8,
    "nine": 9, "ten": 10, "eleven": 11, "twelve": 12, "fifteen": 15, "twenty": 20, "thirty": 30,
    "forty": 40, "fifty": 50, "sixty": 60, "ninety": 90,
}  # fmt: skip
_HALF_HOUR = re.compile(r"\bhalf (?:an |a )?hour\b|\bhalf-hour\b")
_DAWN = timedelta(hours=6)
"""Before this hour, "tonight" began yesterday, and so did "this evening"."""
_YEARS = range(1900, 9999)

_DURATION_MARK, _DAY_MARK, _PART_MARK, _CLOCK_MARK = _MARKS = "\ue000\ue001\ue002\ue003"
"""Placeholders that replace the parts of a time in the question once they are parsed."""
_ANY_MARK = f"[{_MARKS}]"
_START, _END = r"(?<![\w-])", r"(?![\w-])"  # "night" in a camera's name `night-yard` is no time
_DURATION = re.compile(
    rf"{_START}(?:in |within |during |over |since )?(?:the )?(?:last|past) "
    rf"(?:(\d{{1,4}}|few|couple of|{'|'.join(NUMBERS)}) ?)?"
    rf"(second|sec|minute|min|hour|hr|h|day|week|month)s?{_END}"
)
_COUNT = rf"(\d{{1,3}}|an?|{'|'.join(NUMBERS)})"
_MOMENT_AGO = re.compile(
    rf"{_START}(?:(since|from) |about |around )?{_COUNT} ?(minute|min|hour|hr|h)s? ago{_END}"
)
_PERIOD_AGO = re.compile(rf"{_START}(since )?{_COUNT} (week|month)s? ago{_END}")
_WEEKEND = re.compile(
    rf"{_START}(?:(since) |at |on |over |during )?(?:(?:the )?(last|past)|this past|this|the) "
    rf"weekend{_END}"
)
_DAY = re.compile(rf"{_START}(today|yesterday){_END}")
_DAYS_AGO = re.compile(rf"{_START}(?:{_COUNT} days? ago|(?:the )?day before yesterday){_END}")
_NIGHTS_AGO = re.compile(rf"{_START}(?:{_COUNT} nights ago|the night before last){_END}")
_HOLIDAYS = {
    "christmas eve": "24 december", "christmas day": "25 december",
    "new year's eve": "31 december", "new year's day": "1 january", "new years eve": "31 december",
    "new years day": "1 january", "boxing day": "26 december", "valentine's day": "14 february",
}  # fmt: skip
_HOLIDAY = re.compile(rf"{_START}(?:{'|'.join(_HOLIDAYS)}){_END}")
_FEAST = re.compile(
    rf"{_START}(?:on |at |(?<=since )|(?=\w+ (?:morning|afternoon|evening|night)))"
    rf"(christmas|xmas|halloween|thanksgiving|easter)(?: sunday)?{_END}"
)
"""Matches a holiday used as a time. It needs a word such as "on", as in "a christmas tree" it is
none."""
WEEKDAYS = [name.lower() for name in calendar.day_name]
_WEEKDAY = re.compile(rf"{_START}(?:on )?(last )?({'|'.join(WEEKDAYS)})s?{_END}")
_MONTHS = [name.lower() for name in calendar.month_name]  # January is 1
MONTH_PATTERN = "|".join([*_MONTHS[1:], *(name[:3] for name in _MONTHS[1:]), "sept"])
_ISO = re.compile(rf"{_START}(?:on )?(\d{{4}})-(\d{{1,2}})-(\d{{1,2}}){_END}")
_DAY_MONTH = re.compile(
    rf"{_START}(?:on )?(?:the )?(\d{{1,2}})(?:st|nd|rd|th)?(?: of)? ({MONTH_PATTERN}){_END}"
    rf"(?:,? (\d{{4}}){_END})?"
)
_MONTH_DAY = re.compile(
    rf"{_START}(?:on )?({MONTH_PATTERN}) (\d{{1,2}})(?:st|nd|rd"
    rf"|th)?(?![\w:-])(?:,? (\d{{4}}){_END})?"
)
_PART = re.compile(
    rf"{_START}(?:(this|last) |(?:in |during )?the |at |(?<={_DAY_MARK} )|(?<={_DAY_MARK}'s ))"
    rf"({'|'.join(PARTS_OF_DAY)}){_END}"
    rf"|{_START}({'|'.join(PARTS_OF_DAY)})(?= (?:of |on )?{_DAY_MARK})|{_START}(tonight){_END}"
)
_AFTER_NUMBER = rf"(?=\W*$| ?[,;.?!{_MARKS}]| (?:at|on|in|by|near|from)\b)"
"""Text after a number that makes it a time; before "people" it is a count."""
_BETWEEN = re.compile(
    rf"{_START}(?:between|from) ({CLOCK_PATTERN}|\d{{1,2}}) ?(?:and|to|until|till|-|–) ?"
    rf"({CLOCK_PATTERN}{_END}|\d{{1,2}}{_AFTER_NUMBER})"
)
_RANGE = re.compile(
    rf"{_START}({CLOCK_PATTERN}|\d{{1,2}}) ?(?:to|until|till|-|–) ?({CLOCK_PATTERN}){_END}"
)
_CLOCK = re.compile(
    rf"{_START}(at|around|about|after|before|by|from|since|until|till)"
    rf" ({CLOCK_PATTERN}{_END}|\d{{1,2}}{_AFTER_NUMBER})"
    rf"|{_START}()({CLOCK_PATTERN}){_END}|{_START}()(\d{{1,2}})(?= {_PART_MARK})"
)
_TWO_DAY_RANGE = re.compile(
    rf"{_START}(?:between|from) "
    rf"(?:yesterday(?: at)? ({CLOCK_PATTERN})|({CLOCK_PATTERN}) yesterday) (?:and|to|until|till) "
    rf"(?:today(?: at)? ({CLOCK_PATTERN}){_END}|({CLOCK_PATTERN}) today{_END})"
)
"""Matches "between 11 pm yesterday and 1 am today", the only range that may name two days."""
_HOURS = "|".join(word for word, number in NUMBERS.items() if number <= 12)
_HOUR_WORD = re.compile(
    rf"{_START}(at|around|about|after|before|by|since|until|till|between|from|and|to) ({_HOURS})"
    rf"(?:(?= ?(?:[ap]\.?m\b|o'?clock))|(?= (?:and|to|until|till) )|{_AFTER_NUMBER})"
)
_OVERNIGHT = re.compile(
    rf"{_START}(?:overnight|(?:all|the (?:whole|entire)) night(?: long)?){_END}"
)
_CURRENT_PERIOD = re.compile(rf"{_START}(?:so far )?this (week|month){_END}")
_PREVIOUS_PERIOD = re.compile(
    rf"{_START}(?<!the )(?:(?:in|within|during|over) )?(since )?last (week|month){_END}"
)
"""The calendar week or month before this one; "the last week" is the last seven days."""
TIME_START = re.compile(
    rf"\d|(?:now|noon|midday|midnight|today|tonight|yesterday|this|last|the|{_HOURS}"
    rf"|{MONTH_PATTERN}|{'|'.join([*WEEKDAYS, *PARTS_OF_DAY])})\b"
)
"""Matches a word with which a time can begin."""
_SINCE = re.compile(rf"{_START}since (?:the )?(?={_ANY_MARK})")
_UNSUPPORTED = re.compile(
    r"\b\d{4}-\d{1,2}-\d{1,2}t\d{1,2}[\d:.]*(?:z|[+-]\d\d:?\d\d)?"
    r"|\b\d{1,2}[./]\d{1,2}[./]\d{2,4}\b"
    rf"|\b(?:{MONTH_PATTERN}),? \d{{4}}\b"
    r"|\bon (?:mon|sat|sun)\b(?=\W*(?:$|(?:at|in|near|by|on|from)\b))"
    r"|\b(?:half|quarter) (?:past|to|after)\b"
    rf"|\b(?:last|past) (?:(?:[\d.,]|and|an?|half|{'|'.join(NUMBERS)}) ?)+"
    r"(?:second|minute|hour|day|week|month)s?\b"
    r"|\b(?:at|after|before|since|until|till) \d{1,2} (?:and|or|to) \d{1,2}\b"
)
_VAGUE_AGO = re.compile(
    rf"(?:\d[.,]|\b(?:(?<![:\d])\d+|{'|'.join(NUMBERS)})(?: or| to| and)? "
    rf"|\b(?:half|hours?|days?|weeks?)(?: and)? ){_COUNT} ?[a-z]+ ago\b"
    r"|\b(?:up to|at least|at most|over|under|within) \w+ [a-z]+ ago\b|\bweekend (?:before|after)\b"
)
"""Times such as "two or three days ago", of which only the end would be read."""
_MODIFIED_TIME = re.compile(
    rf"{_START}(?:since|before|until|till|after|between"
    r"|(?<!go )(?<!went )(?<!ed )(?<!ve )(?<!me )(?<!ing )(?<!walk )past|than|every|each|except|not"
    r"|early|late)"
    rf"(?: (?:the|and|\d+))* {_ANY_MARK}"
    rf"|\b\d{{1,2}}(?:st|nd|rd|th)? (?:and|to|until|till) {_DAY_MARK}"
)
"""Matches words such as "before" or "except" that change the meaning of a parsed time; such a
question is refused."""
_TIME_PATTERNS = (
    _MODIFIED_TIME, _DURATION, _DAY, _ISO, _DAY_MONTH, _MONTH_DAY, _WEEKDAY, _UNSUPPORTED, _PART,
    _BETWEEN, _RANGE, _CLOCK, _DAYS_AGO, _MOMENT_AGO, _PERIOD_AGO, _WEEKEND, _FEAST,
)  # fmt: skip
_TIME_WORDS = frozenset(
    re.findall(
        "[a-z]+",
        """
    tomorrow morning mornings afternoon afternoons evening evenings night nights overnight weekend
    weekends week month year weeks months years ago pm january february april june july august
    september october november december jan feb apr jun jul aug sep sept oct nov dec tue tues wed
    thu thur thurs fri
""",
    )
)
_EXAMPLES = translatable(
    "today, yesterday evening, monday, 24 november, 2026-11-24, last 10 minutes, since monday, "
    "two days ago, last weekend, at 5 pm, after 17:30 or between 2 and 4 am"
)


def parse_time_expression(
    text: str, now_us: int, zone: tzinfo = UTC
) -> tuple[str, int | None, int | None]:
    """Return the text without its time, and the start and end of that time.

    Raises:
        InvalidEventRequest: the day does not exist, or the time cannot be read.
    """
    time_text = _TimeText(text)
    today = datetime.fromtimestamp(now_us // 1_000_000, zone).date()
    time_text.reject(_VAGUE_AGO)
    if span := _parse_earlier_period(time_text, today, now_us, zone):
        return time_text.rest(), *span
    if match := time_text.take(_DURATION_MARK, _PREVIOUS_PERIOD):
        first_day = _first_day(match[2], today)
        previous_first_day = _first_day(match[2], first_day - timedelta(days=1))
        ends_us = now_us if match[1] else local_time_us(first_day, 0, zone)
        return time_text.rest(), local_time_us(previous_first_day, 0, zone), ends_us
    if match := time_text.take(_DURATION_MARK, _DURATION):
        count, unit = match.groups()
        amount = 1 if not count else int(count) if count.isdigit() else NUMBERS.get(count, _FEW)
        return (
            time_text.rest(),
            now_us - amount * _UNIT_US[_UNIT_ABBREVIATIONS.get(unit, unit)],
            now_us,
        )
    if match := time_text.take(_DURATION_MARK, _CURRENT_PERIOD):
        first_day_us = local_time_us(_first_day(match[1], today), 0, zone)
        return time_text.rest(), first_day_us, max(now_us, first_day_us + 1)
    from_us, to_us = _parse_span(time_text, now_us, zone) or (None, None)
    return time_text.rest(), from_us, to_us


def _parse_earlier_period(
    time_text: _TimeText, today: date, now_us: int, zone: tzinfo
) -> tuple[int, int] | None:
    """Return start and end of "an hour ago", "two weeks ago" or a weekend; None for other times."""
    match = time_text.take(_DURATION_MARK, _WEEKEND, _MOMENT_AGO, _PERIOD_AGO)
    if match is None:
        return None
    if match.re is _MOMENT_AGO:
        ago_us = _count(match[2]) * _UNIT_US[_UNIT_ABBREVIATIONS.get(match[3], match[3])]
        margin_us = min(max(ago_us // 2, _UNIT_US["minute"]), _UNIT_US["hour"] // 2)
        at_us = now_us - ago_us
        return (at_us, now_us) if match[1] else (at_us - margin_us, min(at_us + margin_us, now_us))
    if match.re is _WEEKEND:
        first = today - timedelta(days=(today.weekday() - calendar.SATURDAY) % 7)
        if match[2] and today.weekday() >= calendar.SATURDAY:  # this one is not over
            first -= timedelta(days=7)
        end = first + timedelta(days=2)
    else:
        first = _first_day(match[3], today)
        end = today + timedelta(days=1)
        for _ in range(_count(match[2])):
            first, end = _first_day(match[3], first - timedelta(days=1)), first
    from_us = local_time_us(first, 0, zone)
    to_us = now_us if match[1] else min(local_time_us(end, 0, zone), now_us)
    return from_us, max(to_us, from_us + 1)


def _count(word: str) -> int:
    return int(word) if word.isdigit() else NUMBERS.get(word, 1)


def reject_unparsed_time(words: Iterable[str]) -> None:
    """Raise `InvalidEventRequest` for a word of time that was not read."""
    for word in words:
        if word in _TIME_WORDS:
            raise _unparsed_time_error(word)


class _TimeText:
    """A question in which each part of its time is replaced by a placeholder once it is read."""

    def __init__(self, text: str) -> None:
        plain = _HALF_HOUR.sub("30 minutes", " ".join(re.sub(_ANY_MARK, " ", text).split()))
        plain = _HOLIDAY.sub(lambda day: _HOLIDAYS[day[0]], plain)
        plain = _NIGHTS_AGO.sub(lambda ago: f"{ago[1] or 2} days ago at night", plain)
        self._left = _TWO_DAY_RANGE.sub(_join_two_days, _OVERNIGHT.sub("last night", plain))
        self._taken: dict[str, str] = {}

    def take(self, mark: str, *patterns: re.Pattern[str]) -> re.Match[str] | None:
        """Replace the first match of the first pattern that has one."""
        for pattern in patterns:
            if match := pattern.search(self._left):
                self._taken[mark] = match[0]
                self._left = f"{self._left[: match.start()]}{mark}{self._left[match.end() :]}"
                return match
        return None

    def write_hours(self) -> None:
        """Write "at five" as "at 5"."""
        self._left = _HOUR_WORD.sub(lambda hour: f"{hour[1]} {NUMBERS[hour[2]]}", self._left)

    def reject(self, *patterns: re.Pattern[str]) -> None:
        """Raise `InvalidEventRequest` if a pattern still matches."""
        for pattern in patterns:
            if more := pattern.search(self._left):
                raise self.unread_error(more[0])

    def unread_error(self, what: str) -> InvalidEventRequest:
        """Return the error for a part of the question, in its original words."""
        return _unparsed_time_error(
            re.sub(_ANY_MARK, lambda mark: self._taken[mark[0]], what).strip()
        )

    def rest(self) -> str:
        """Return the question without its time.

        Raises:
            InvalidEventRequest: a part of the time was not read.
        """
        self.reject(_MODIFIED_TIME)
        if self._taken and (second := _DAY.search(self._left) or _WEEKDAY.search(self._left)):
            raise InvalidEventRequest(
                translate(
                    "search cannot read the time {time} beside another one: ask for each time "
                    "by itself, or write 'since yesterday'",
                    time=repr(translate_phrase_back(second[0])),
                )
            )
        self.reject(*_TIME_PATTERNS)
        return re.sub(_ANY_MARK, " ", self._left)


def _join_two_days(found: re.Match[str]) -> str:
    """Write "between 11 pm yesterday and 1 am today" with one day, if it is shorter than a day."""
    first, second = filter(None, found.groups())
    try:
        _, end = parse_clock_range(first, second, "")
    except ValueError:
        return found[0]
    return f"yesterday between {first} and {second}" if end > DAY_MINUTES else found[0]


def _parse_span(time_text: _TimeText, now_us: int, zone: tzinfo) -> tuple[int, int] | None:
    """Return start and end; None if the question names no time.

    Without a day, it is the last day on which that time has begun.
    """
    now = datetime.fromtimestamp(now_us // 1_000_000, zone)
    day, earlier = _parse_day(time_text, now.date())
    time_text.reject(_UNSUPPORTED)
    part = ""
    if match := time_text.take(_PART_MARK, _PART):
        which, part = match[1] or match[4], match[2] or match[3] or "night"
        if which and day:
            raise time_text.unread_error(_PART_MARK)
        if which:
            begun = (now - _DAWN if part == "night" else now).date()
            day = now.date() - timedelta(days=1) if which == "last" else begun
            earlier = int((now - _DAWN).date() < day)
    time_text.write_hours()
    clock = time_text.take(_CLOCK_MARK, _BETWEEN, _RANGE, _CLOCK)
    if not (day or part or clock):
        return None
    preposition, times = ("", []) if clock is None else _clock_match_parts(clock)
    if time_text.take("", _SINCE):
        preposition = "since"
    try:
        begin, end = _parse_minutes(preposition, times, part)
    except ValueError:
        raise time_text.unread_error(_CLOCK_MARK) from None
    lasts = preposition == "since" or (preposition in ("after", "from") and not day and not part)
    if day is None:
        day, earlier = now.date(), 1
    if earlier and local_time_us(day, begin, zone) > now_us:
        day -= timedelta(days=earlier)
    from_us = local_time_us(day, begin, zone)
    to_us = now_us if lasts else min(local_time_us(day, end, zone, ends=True), now_us)
    return from_us, max(to_us, from_us + 1)


def _first_day(unit: str, day: date) -> date:
    """Return the first day of the week or month."""
    return day - timedelta(days=day.weekday() if unit == "week" else day.day - 1)


def _clock_match_parts(match: re.Match[str]) -> tuple[str, list[str]]:
    """Return the preposition ("after"; empty for a range) and the one or two times after it."""
    groups = [group for group in match.groups() if group is not None]
    return ("", groups) if match.re in (_BETWEEN, _RANGE) else (groups[0], groups[1:])


def _parse_minutes(preposition: str, times: list[str], part: str) -> tuple[int, int]:
    """Return the first and the last minute of the day."""
    match times:
        case [first, second]:
            return parse_clock_range(first, second, part)
        case [one]:
            return parse_clock_time(preposition, one, part)
        case _:
            return part_of_day_minutes(part)


def _parse_day(time_text: _TimeText, today: date) -> tuple[date | None, int]:
    """Return the named day, and how many days to go back if that time has not begun yet."""
    match = time_text.take(
        _DAY_MARK, _FEAST, _DAYS_AGO, _DAY, _ISO, _DAY_MONTH, _MONTH_DAY, _WEEKDAY
    )
    if match is None:
        return None, 0
    if match.re is _FEAST:
        day = _feast_day(match[1], today.year)
        return day if day <= today else _feast_day(match[1], today.year - 1), 0
    if match.re is _DAYS_AGO:
        return today - timedelta(days=_count(match[1] or "2")), 0
    if match.re is _DAY:
        return today - timedelta(days=match[1] == "yesterday"), 0
    if match.re is _ISO:
        return _make_date(int(match[1]), int(match[2]), int(match[3])), 0
    if match.re is _DAY_MONTH:
        return _parse_month_day(today, match[3], match[2], match[1]), 0
    if match.re is _MONTH_DAY:
        return _parse_month_day(today, match[3], match[1], match[2]), 0
    back = (today.weekday() - WEEKDAYS.index(match[2])) % 7
    return today - timedelta(days=back or (7 if match[1] else 0)), 7


def _feast_day(name: str, year: int) -> date:
    if name == "thanksgiving":  # the fourth Thursday
        return date(year, 11, 22 + (calendar.THURSDAY - date(year, 11, 22).weekday()) % 7)
    if name == "easter":  # the Sunday after the full moon of Gauss's rule, from 1900 to 2199
        days = (19 * (year % 19) + 24) % 30
        full_moon = date(year, 3, 21) + timedelta(days=days - (days >= 28))
        return full_moon + timedelta(days=7 - full_moon.isoweekday() % 7)
    return date(year, 10, 31) if name == "halloween" else date(year, 12, 25)


def _parse_month_day(today: date, year: str | None, month: str, day: str) -> date:
    """Return a day with the name of its month; without a year, it is the last one."""
    number = next(n for n in range(1, 13) if _MONTHS[n][:3] == month[:3])
    if year:
        return _make_date(int(year), number, int(day))
    leap = 2000  # a leap year has every possible day
    if not 1 <= int(day) <= calendar.monthrange(leap, number)[1]:
        raise _no_such_day_error(f"{day} {_MONTHS[number]}")
    past = (_date_or_none(today.year - back, number, int(day)) for back in range(9))
    return next(found for found in past if found and found <= today)


def _make_date(year: int, month: int, day: int) -> date:
    result = _date_or_none(year, month, day)
    if result is None:
        named = _MONTHS[month] if 1 <= month <= 12 else ""
        raise _no_such_day_error(
            f"{day} {named} {year}" if named else f"{year}-{month:02}-{day:02}"
        )
    return result


def _date_or_none(year: int, month: int, day: int) -> date | None:
    try:
        return date(year, month, day) if year in _YEARS else None
    except ValueError:
        return None


def _no_such_day_error(what: str) -> InvalidEventRequest:
    return InvalidEventRequest(
        translate(
            "there is no {day}: mend the day, or write {examples}",
            day=translate_phrase_back(what),
            examples=translate(_EXAMPLES),
        )
    )


def _unparsed_time_error(what: str) -> InvalidEventRequest:
    return InvalidEventRequest(
        translate(
            "search cannot read the time {time}: write {examples}, with words that were said or "
            "read in quotation marks, or restrict it with 'from' and 'to'",
            time=repr(translate_phrase_back(what)),
            examples=translate(_EXAMPLES),
        )
    )
