"""Writes dates and times as people type them in the forms that `time_parser.py` reads."""

import calendar
import re
from contextlib import suppress
from datetime import date, timedelta

from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.plan import UnclearQuestion
from kilocam.core.languages import translate
from kilocam.events.search.clock_times import PARTS_OF_DAY
from kilocam.events.search.time_parser import MONTH_PATTERN, NUMBERS, WEEKDAYS

_RECENT = timedelta(days=60)
"""Of the two readings of "3/4", one is meant if only it is so recent."""
_WEEKDAY, _PART = "|".join(WEEKDAYS), "|".join(PARTS_OF_DAY)
_DAY = rf"(?:{_WEEKDAY}|today|yesterday|this)"
_SHORT_DAY = re.compile(
    r"\b(?:mon|tues?|weds?|thu(?:rs?)?|fri)\b\.?|(?:(?<=\bon )|(?<=last )|(?<=since )|(?<=[~-] )"
    rf"|(?<=-))(?:sat|sun)\b|\b(?:sat|sun)(?= (?:{_PART}|[ap]m\b|\d+(?::|-| ?[ap]m|th)|(?:and"
    r"|or) sun)|-sun)|(?<=sat and )sun\b|(?<=sat or )sun\b|(?<=, )s(?:at|un)(?= all day)"
)
"""Without a word of time, "sat" is a verb and "sun" a thing."""
_HOUR_MINUTE = r"([01]\d|2[0-4])([0-5]\d)"
_NTH = r"(?:st|nd|rd|th)"
_TO = r" ?(?:-|to|through|thru|until|till) ?"
_SHORT_FORMS = compile_replacements(
    (
        rf"(?<![\w-]){_HOUR_MINUTE}(?:{_TO}|( and )){_HOUR_MINUTE}(?: ?h(?:ou)?rs| ?h)?(?![\w-])",
        r"\1:\2 to \4:\5",
    ),
    (
        rf"\b(at|around|about|after|before|since|until|by|approx) {_HOUR_MINUTE}(?: ?h(?:ou)?rs)?\b"
        r"(?!-)",
        r"\1 \2:\3",
    ),
    (rf"\b{_HOUR_MINUTE} ?hrs\b", r"\1:\2"),
    (r"\b(\d{1,2})([0-5]\d) ?([ap]m)\b", r"\1:\2 \3"),
    (r"(?<![\w.])(\d{1,2}(?::\d\d)?)([ap])(?=-\d|\W*$| to )", r"\1 \2m"),
    (r"\b(at|around|about|after|before|by) (\d{1,2})\.([0-5]\d)\b(?![./]\d)", r"\1 \2:\3"),
    (rf"\b({_DAY}) a\.?m\b", r"\1 morning"),
    (rf"\b({_DAY}) (?:p\.?m|arvo|aft)\b", r"\1 afternoon"),
    (rf"\b({_DAY}) eve\b", r"\1 evening"),
    (rf"\b({_DAY}) morn\b", r"\1 morning"),
    (rf"\b({_DAY}) (\d{{1,2}}) ?- ?(\d{{1,2}})(?=\W*$| ~)", r"\1 between \2 and \3"),
    (
        rf"(?<![\w.])(\d{{1,2}})\.([0-5]\d)({_TO}| and )(\d{{1,2}})\.([0-5][05])\b(?!\.)",
        r"\1:\2\3\4:\5",
    ),
    (
        r"\b(between|from) (\d{1,2}) (?:in the evening|at night) (and|to|until|till) (\d{1,2}) in "
        r"the morning",
        r"\1 \2 pm \3 \4 am",
    ),
    (rf"\bof the day (?=on |{_DAY})", ""),
    (r"\b(\d{1,2})h([0-5]\d)\b", r"\1:\2"),
    (rf"\b(\d{{1,2}})h?({_TO}| and )(\d{{1,2}})h\b", r"\1:00\2\3:00"),
    (r"\b(at|around|after|before|since|until) (\d{1,2})h\b(?! ago)", r"\1 \2:00"),
    (r"(?<=\d[05] )nightly\b|(?<=[ap]m )nightly\b", ""),
    (r"(?<=[ap]m )(?:each|every) (?:day|night)\b(?= (?:this|last|since))", ""),
    (rf"^(?=(?:{_PART})\W*$)", "in the "),
    (
        rf"^(?!.*\b(?:{MONTH_PATTERN})\b)(.*\w{{3}}(?<!the)(?<!since)(?<!from)"
        rf"(?<!and)) (\d\d{_NTH})$",
        r"\1 on \2",
    ),
    (r"\bxmas\b", "christmas"),
    (r"\bapprox\b\.?", "around"),
    (r"\b(last|past) (\d+) ?d\b", r"\1 \2 days"),
    (r"\b(last|past) (\d+) ?m\b", r"\1 \2 minutes"),
    (r"\b(last|past) fortnight\b", r"\1 14 days"),
    (r"\b(last|past) couple(?: of)? ", r"\1 2 "),
    (r"(?<=hour) or so\b|(?<=day) just gone\b", ""),
    (rf"\bthis (?:past )?(?={_WEEKDAY})", ""),
    (
        rf"\b(?:on )?(?:{_WEEKDAY}),? (?=(?:the )?\d{{1,2}}{_NTH}|(?:{MONTH_PATTERN}) \d"
        rf"|\d{{1,2}}(?:/\d| (?:{MONTH_PATTERN})\b))",
        "on ",
    ),
    (rf"\b({MONTH_PATTERN})(?:\.? the |\. ?|)(?=\d)", r"\1 "),
    (rf"(?<=\d)(?=(?:{MONTH_PATTERN})\b)", " "),
    (
        rf"\b(?:from )?({MONTH_PATTERN}) (\d{{1,2}}){_NTH}?{_TO}(\d{{1,2}}){_NTH}?\b(?!:| ?[ap]m)",
        r"from \1 \2 to \1 \3",
    ),
    (
        rf"\b(?:from |between )?(?:the )?(?<![:-])(\d{{1,2}}){_NTH}?(?:{_TO}| and )(?:the )?"
        rf"(\d{{1,2}}){_NTH}?(?: of)? ({MONTH_PATTERN})\b",
        r"from \1 \3 to \2 \3",
    ),
    (rf"\b(?:from )?({_WEEKDAY}){_TO}({_WEEKDAY})\b", r"from \1 to \2"),
)
_QUARTER = re.compile(
    rf"\b(half(?: past)?|(?:a )?quarter (?:past|after|to)) (1[0-2]|[1-9]|"
    rf"{'|'.join(word for word, number in NUMBERS.items() if number <= 12)})\b(?! (?:hour|min|day))"
)
_NUMERIC = re.compile(
    r"(?<![\w./:])(?!24/7\b(?!/))(\d{1,2})(?:(/)(\d{1,2})(?:/(\d{4}|\d\d))?"
    r"|(\.)(\d{1,2})(?:\.(\d{4}|\d\d)?|(?<=\.[01]\d))|(-)(\d{1,2})-(\d{4}))"
    r"(?![\w/:]| ?[ap]\.?m\b| (?:hour|min|day|week))"
)
_TWO_DATES = re.compile(rf"(?:from )?(\d{{4}}-\d\d-\d\d){_TO}(?=\d{{4}}-)")
_DAY_OF_MONTH = re.compile(
    rf"(?<!\w)(on|since|from|for|of|to|and|between|until|than|~|^(?=the)"
    rf"|(?<=, )) ?(?:the )?(\d{{1,2}}){_NTH}\b(?=\W*$|,| (?:at|in|on|ar|be|af|and|to|from|until"
    rf"|with|asap|please|{_PART}))"
)


def write_times(text: str) -> str:
    """Write out "tues pm", "0200-0400", "half past 3" and "dec 14-18"."""
    text = _SHORT_DAY.sub(lambda day: next(e for e in WEEKDAYS if e[:3] == day[0][:3]), text)
    return replace_all(_SHORT_FORMS, _QUARTER.sub(_write_quarter, text))


def write_dates(text: str, today: date) -> str:
    """Write "12/23", "23.12." and "on the 23rd" as the last such day.

    Raises:
        UnclearQuestion: day and month may be in either order.
    """

    def name_month(found: re.Match[str]) -> str:
        days = (today - timedelta(days=back) for back in range(62))
        return next((f"{found[1]} {day}" for day in days if day.day == int(found[2])), found[0])

    text = re.sub(
        rf"(?:\b(?:in|during|for)|(?<=[a-z]s)) {today:%B}\b(?! \d)".lower(), " this month", text
    )
    text = _NUMERIC.sub(lambda found: _write_numeric(found, today), text)
    return _TWO_DATES.sub(r"from \1 to ", _DAY_OF_MONTH.sub(name_month, text))


def _write_quarter(found: re.Match[str]) -> str:
    hour = int(NUMBERS.get(found[2], found[2]))
    if found[1].endswith("to"):
        return f"{hour - 1 or 12}:45"
    return f"{hour}:{30 if found[1].startswith('half') else 15}"


def _write_numeric(found: re.Match[str], today: date) -> str:
    first, mark, second, *year = filter(None, found.groups())
    years = [int(each) + 2000 * (len(each) == 2) for each in year]
    day_first = _last_date(int(first), int(second), years, today)
    month_first = _last_date(int(second), int(first), years, today)
    days = sorted({each for each in (day_first, month_first) if each}, reverse=True)
    if mark == "." and day_first:
        days = [day_first]
    days = [each for each in days if timedelta() <= today - each <= _RECENT] or days
    if len(days) > 1:
        names = {f"{each.day} {calendar.month_name[each.month]} {each.year}" for each in days}
        text = translate("Which day is {date}?", date=found[0])
        raise UnclearQuestion(text, found[0], sorted(names))
    # The parser of times says that there is no such day.
    return str(days[0]) if days else f"{(years or [today.year])[0]}-{second}-{first}"


def _last_date(day: int, month: int, years: list[int], today: date) -> date | None:
    for year in years or range(today.year, today.year - 9, -1):
        with suppress(ValueError):
            if years or date(year, month, day) <= today:
                return date(year, month, day)
    return None
