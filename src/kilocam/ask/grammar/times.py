"""Reads what only questions and alerts say about time: hours, stays, "yet", "while I was away"."""

import re
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, tzinfo

from kilocam.ask.grammar.dates import write_dates, write_times
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.refusals import NO_DATE, NO_RELATION, ONE_AT_A_TIME, refusal
from kilocam.ask.grammar.schedules.reader import (
    DAYS,
    SeparateTimes,
    UnreadTime,
    read_schedule,
)
from kilocam.ask.plan import PRESENT_US, Intent, QuestionPlan, UnusableAlert
from kilocam.core.languages import translatable, translate
from kilocam.core.schedules.weekly import ActiveTimes
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.back_translation import translate_phrase_back
from kilocam.events.search.clock_times import (
    CLOCK_PATTERN,
    PARTS_OF_DAY,
)
from kilocam.events.search.lexicon import LINGERING_VERBS
from kilocam.events.search.time_parser import (
    MONTH_PATTERN,
    NUMBERS,
    WEEKDAYS,
    parse_time_expression,
    reject_unparsed_time,
)

_LINGERING_S = 60
"""How long somebody "hangs around", unless the sentence says it."""
_RECURRING_US = 28 * DAY_US
"""How far a question about "weekends" goes back."""
_WEEKDAY, _PART = "|".join(WEEKDAYS), "|".join(PARTS_OF_DAY)
_HOUR_WORDS = "|".join(word for word, number in NUMBERS.items() if number <= 12)
_NUMBER_ENDS = rf"(?=\W*$| (?:at|on|in|near|today|yesterday|{_WEEKDAY})\b)"
_PLAIN_TIMES = compile_replacements(
    (r"\b(\w+day|night|morning|afternoon|evening|week|weekend)'s\b", r"\1"),
    (r"(?<!for )\b(\d+ (?:min|hour|sec)\w*) or (?:more|longer)\b", r"for \1"),
    (r"(?<!for )\b(\d+)\+ ?(?=min|hour|hr|sec)", r"for \1 "),
    (r"^(week|month) (?=summary)", r"this \1 "),
    (r"\b(yesterday|today|(?<=last )night)s\b", r"\1"),
    (rf"\b(?:on )?any ({_PART})\b", r"in the \1"),
    (r"\b(?:on )?any day\b|\bat any point\b", ""),
    (r"\b(?:on )?any week(day|end)\b", r"on week\1s"),
    (r",? (?:but )?(?:only|just) (?=between|after|before|from|(?:on |at )?(?:week|night))", " "),
    (r"\b(weekends|\w+days|nights|[ap]m) only\b", r"\1"),
    (r"\ball (week|month)\b", r"this \1"),
    (r"\b(\d{1,2})\.(\d\d)(?= ?[ap]\.?m\b)", r"\1:\2"),
    (r"\b(?:at )?(?:around|about|approximately|roughly|like) (?=\d|noon|mid)", "around "),
    (r"\b(?:at |around )?(\d{1,2}(?: ?[ap]m)?)[ -]?ish\b", r"around \1"),
    (r"\b(?:just|shortly|right|some ?time) (?=after|before|between|around|this|last|yest)", ""),
    (r"\bat (?=\d{1,2} ?(?:[ap]\.?m\b|o'?clock)|noon|midday|midnight)", "around "),
    (
        r"\b(?:at|around|during|over) lunch(?: ?time)?\b|(?<=day )lunchtime\b",
        "between 11:30 am and 2 pm",
    ),
    (r"\b(since|after|before) lunch(?: ?time)?\b", r"\1 noon"),
    (r"\b(?:at|around|during) (?:dinner|supper)(?: ?time)?\b", "between 5 pm and 9 pm"),
    (
        r"\b(?:during|in) the day(?: ?time)?\b(?! before)|\b(?:during|in) day(?:light|time)\b",
        "between 6 am and 6 pm",
    ),
    (r"\b(?:during|in) (?:business|office|work(?:ing)?) hours\b", "between 9 am and 5 pm"),
    (
        r"\boutside (?:of )?(?:business|office|work(?:ing)?) hours\b|\b(?:after|out of)[ -]hours\b"
        r"|\bafter (?:dark|sunset)\b|\b(?:at|during the) night[ -]?time\b|\bwhen it is dark\b"
        r"|\bwh(?:ile|en) (?:i|we) (?:(?:was|were|am|are) (?:asleep|sleeping)|slept|sleep)\b",
        "at night",
    ),
    (r"\bat night (last night)\b|\b(last night) at night\b", r"\1\2"),
    (r"\blate (last|at) night\b|\bin the middle of the night\b", "at night after 10 pm"),
    (r"\bearly ((?:this|yesterday|in the) morning)\b", r"\1 before 8 am"),
    (rf"\b(?:in |during )?the night (?:from|of) ({_WEEKDAY}) to (?:{_WEEKDAY})\b", r"\1 night"),
    (rf"\b({_PART}) shift\b", r"\1"),
    (r"\bin the (?:early|small) hours\b", "before 6 am"),
    (r"\b(?:today (?:and|or) yesterday|yesterday (?:and|or) today)\b", "since yesterday"),
    (r"\b(?:this past|the previous) (?=week\b|month|hour|\d)", "the past "),
    (r"(?:(?<=hour)|(?<=time)) of the day\b", ""),
    (r"\b(of|for|summari[sz]e|summary|was) (?:the|my) day\b(?! before)", r"\1 today"),
    (r"\b(of|for|summari[sz]e|summary|was) (?:the|my) (week|month)\b(?! before)", r"\1 this \2"),
    (r"\b(?:from )?(\w+ \w+ ago) (?:until|till|to) now\b", r"since \1"),
    (r"\bthe (?:whole|entire) (week|month)\b", r"this \1"),
    (r"\b(?:until|till|up to|by) now\b", "so far"),
    (r"\bjust now\b|\b(?:just )?a (?:moment|minute) ago\b", "in the last 5 minutes"),
    (r"\ba (?:few|couple of) minutes ago\b", "in the last 15 minutes"),
    (r"\bcouple (?=(?:minute|hour|day|week)s)", "couple of "),
    (r"\ba quarter of an hour\b", "15 minutes"),
    (r"(min\w*|hours?) straight\b", r"\1"),
    (r"\bhalf an hour\b", "30 minutes"),
    (r"\bhalf a minute\b", "30 seconds"),
    (
        r"\b((?:stay|wait|remain|stand|park|linger|loiter|open)(?:s|ed|ing)?) "
        r"(?=\w+ (?:second|minute|min|hour)s?\b(?! ago))",
        r"\1 for ",
    ),
)
_HOUR_WORD = re.compile(
    rf"\b(at|around|after|before|between|from|and|to) ({_HOUR_WORDS})"
    rf"(?:(?= ?(?:[ap]\.?m\b|o'?clock)| (?:and|to) )|{_NUMBER_ENDS})"
)
_AFTERNOON = re.compile(
    rf"\b((?:at|around|after|between [1-5] and) [1-6](?::\d\d)?)(?: o'?clock)?{_NUMBER_ENDS}"
)
"""Without "morning" or "night", people mean the afternoon by "at 3"."""
DURATION = (
    rf"(?P<count>\d{{1,5}}|an?|a few|several|a couple of|{'|'.join(NUMBERS)})\+? ?"
    r"(?P<unit>s|m|h)(?:ec(?:ond)?|in(?:ute)?|r|our)?s?\b"
)
_STAY = re.compile(
    r"\b(?:(?:for )?(?:(?:more|longer) than|over|above|at least|in excess of|upwards of|beyond"
    rf"|exceed(?:s|ing))|for) {DURATION}(?! ago)(?: or (?:more|longer))?"
)
_UNIT_S = {"s": 1, "m": 60, "h": 3600}
_LONG_STAY = re.compile(r"\bfor (?:a (?:long )?(?:while|time)|(?:too )?long)\b|\btoo long\b")
_AWAY = re.compile(
    r"\b(?:while|when|since|whilst) (?:i|we) (?:(?:was|were|am|are|have been|went) "
    r"(?:away|out|gone|not (?:at )?(?:home|here)|at work|on (?:holiday|vacation)"
    r"|last here|here last)|left(?: home| the house| for work)?"
    r"|last (?:checked|looked|visited|logged in))\b"
    r"|\bsince (?:my|our|the) last (?:visit|login)\b|\b(?:in|during) (?:my|our) absence\b"
)
_AT_HOME = re.compile(r"\b(?:while|when|if) (?:i|we) (?:am|are) (?:at )?home\b")
_NOW = re.compile(r"\b(?:right now|now|currently|at th(?:e|is) moment|at present|rn)\b")
_TODAY = re.compile(r"\b(?:yet|already|so far|all day)\b")
_RECURRING_DAYS = re.compile(rf"\b(?:weekend|weekday|workday|{_WEEKDAY})s\b")
USUALLY = r"\b(?:usually|typically|normally)\b"
HABIT = re.compile(rf"{USUALLY}|\bdo(?:es)? (?!you|not|\w+ have)|\bha(?:s|ve) .*\bbeen \w+ing\b")
"""A question with these is about all days, unless it names some."""
NAMES_DAY = re.compile(
    r"day\b|\d-\d\d-|\b(?:this|last|past|since|ago|tonight|overnight|on(?! (?:the )?~)|week\w*|now"
    rf"|{MONTH_PATTERN}|eve|christmas)\b"
)
_TIME = rf"({CLOCK_PATTERN}|\d{{1,2}}\b)"
_NO_LIMIT = re.compile(r"\b(?:today|from now on|again)\b")
_BUSINESS = r"(?:the |my |our |normal |regular )*(?:business|office|work(?:ing)?|opening) hours\b"
_CLOSED = re.compile(rf"\b(?:out(?:side)?(?: of)?|after) {_BUSINESS}|\b(?:after|out of)[ -]hours\b")
_OUTSIDE = re.compile(
    rf"\boutside (?:of )?(?=the hours|{_BUSINESS}|[\d:]+(?: ?[ap]m)? ?(?:-|to|until))"
    rf"|\boutside of (?=week|{_WEEKDAY})"
)
_ALERT_TIMES = compile_replacements(
    (r"\b(?:after (?:dark|sunset)|wh(?:en|ile) it (?:is|gets) dark)\b", "from sunset"),
    (r"\bin (?:the )?dark(?:ness)?(?=\W*$| (?:at|on|in|and|or|except|but)\b)", "from sunset"),
    (r"\b(?:during|in) daylight\b|\bwh(?:en|ile) it is light\b", "from sunrise to sunset"),
)
_VAGUE = re.compile(
    rf"\b(?:{_BUSINESS}|today|tonight|this (?:{_PART}|week\w*|\w+day)|(?:after|of|early|small)[ -]"
    r"hours|lunch|dinner|supper|shift|a?sleep|late\b|early\b|middle of)"
)
"""Words that get usual hours, or that mean one day only."""
_LEFT_OF_ALERT = re.compile(
    rf"\b(?:{CLOCK_PATTERN}|{_WEEKDAY}|(?:until|till|during|since) \S+(?: \S+)?"
    r"|sun(?:rise|set|up|down)|utc|gmt|ces?t|[ecmp][sd]t"
    r"|dawn|dusk|twilight|day(?:break|light|time)|night\w+|(?:week|month|year|hour)ly|holidays?"
    r"|(?:closing|opening|bed) ?time|(?:after|before) (?:clos|open)\w+|easter|christmas"
    r"|in (?:the )?(?:spring|summer|autumn|fall|winter)(?=\W*$| (?:at|on|in|only)\b))\b"
)
_TWO_TIMES = re.compile(r"\b(?:from|between) ((?:\S+ ){1,4}?)(?:and|to|until|till|through) ")
UNREAD_TIME = translatable("I can't tell which time {words} means. Name a day or times of day.")
VAGUE_TIMES = (  # they would otherwise be looked for in pictures
    r"\b(?:dawn|dusk|sunrise|sunset|lunch\w*|breakfast|dinner|shift|holidays?|vacation|hours"
    r"|days|minutes|seconds|late|early|weekdays?|summer"
    r"|(?:other|that|same) day|the day(?= (?:the|an?|when)\b))\b",
    UNREAD_TIME,
)


def read_times(
    text: str, plan: QuestionPlan, now_us: int, zone: tzinfo
) -> tuple[str, QuestionPlan]:
    """Return the text without its times, and the plan with them; an alert only has hours.

    Raises:
        InvalidEventRequest: a time cannot be read.
    """
    today = datetime.fromtimestamp(now_us // 1_000_000, zone).date()
    text = write_dates(write_times(text), today)
    text = _HOUR_WORD.sub(lambda hour: f"{hour[1]} {NUMBERS[hour[2]]}", text)
    if plan.intent is Intent.ALERT:
        plan = replace(plan, guesses_hours=bool(_VAGUE.search(text)))
        text = _write_business_hours(replace_all(_ALERT_TIMES, text))
    text, min_seconds = _read_stay(replace_all(_PLAIN_TIMES, text))
    text, is_away = _AWAY.subn(" ", text)
    plan = replace(plan, min_seconds=min_seconds)
    if plan.intent is Intent.ALERT:
        text, plan = _read_alert_times(text, plan)
        if _parse_span(text, now_us, zone)[1] is not None:
            raise refusal(NO_DATE)
        text, is_home = _AT_HOME.subn(" ", text)
        return text, replace(plan, away=bool(is_away or is_home))
    if not re.search(_PART, text) and (later := _AFTERNOON.sub(r"\1 pm", text)) != text:
        am_us, pm_us = (_read_period(e, plan, now_us, zone)[1].from_us or 0 for e in (text, later))
        text = later if am_us <= pm_us <= now_us else text
    text, plan = _read_period(text, plan, now_us, zone)
    text, is_now = _NOW.subn(" ", text)
    if plan.from_us is not None:
        return text, plan
    if is_now:
        return text, replace(plan, from_us=now_us - PRESENT_US, to_us=now_us, now=True)
    if (re.search(r"\bever\b", text) or HABIT.search(text)) and not is_away:
        return text, replace(plan, ever=True)
    if _TODAY.search(text) and not is_away:
        _, from_us, to_us = parse_time_expression("today", now_us, zone)
        return text, replace(plan, from_us=from_us, to_us=to_us)
    return text, replace(plan, away=bool(is_away))


def protect_times(text: str) -> str:
    """Reword "outside office hours", of which a group or a camera could take a word."""
    return _OUTSIDE.sub("out of ", text.replace("office hours", "business hours"))


def read_seconds(found: re.Match[str]) -> int:
    """The length of time in a match of `DURATION`; "a few" are two."""
    number = found["count"]
    count = int(number) if number.isdigit() else {**NUMBERS, "a": 1, "an": 1}.get(number, 2)
    return count * _UNIT_S[found["unit"]]


def _write_business_hours(text: str) -> str:
    """They are from 9 to 5, and on weekdays unless the text names days."""
    open_, closed = "between 9 am and 5 pm", "between 5 pm and 9 am"
    if not DAYS.search(text):
        open_ = f"on weekdays {open_}"
        closed = f"on weekdays {closed} and on weekends all day and on monday before 9 am"
    return re.sub(rf"\b(?:(?:during|in|within) )?{_BUSINESS}", open_, _CLOSED.sub(closed, text))


def _read_stay(text: str) -> tuple[str, int]:
    if found := _STAY.search(text):
        rest = text.replace(found[0], " ", 1).split()
        return " ".join(w for w in rest if w not in LINGERING_VERBS), read_seconds(found)
    text, is_long = _LONG_STAY.subn(" ", text)
    lingers = LINGERING_VERBS.keys() & re.findall("[a-z]+", text)
    is_rule_or_length = re.search(r"\bhow long\b|\brules?\b", text)
    return text, _LINGERING_S if (is_long or lingers) and not is_rule_or_length else 0


def _read_period(
    text: str, plan: QuestionPlan, now_us: int, zone: tzinfo
) -> tuple[str, QuestionPlan]:
    """Read one span, or else hours within several days: "at night this week"."""
    is_habit = HABIT.search(text) and not NAMES_DAY.search(text)
    if _RECURRING_DAYS.search(text) or (is_habit and _read_hours(text)[1]):
        text, hours = _read_hours(text)
        text, from_us, to_us = _parse_span(text, now_us, zone)
        from_us, to_us = from_us or now_us - _RECURRING_US, to_us or now_us
        return text, replace(plan, from_us=from_us, to_us=to_us, hours=hours)
    try:
        text, from_us, to_us = _parse_span(text, now_us, zone)
    except InvalidEventRequest:
        with suppress(InvalidEventRequest):
            if found := _TWO_TIMES.search(text):
                rest, end_from_us, to_us = _parse_span(text[found.end() :], now_us, zone)
                unread, from_us, _ = _parse_span(f"since {found[1]}", now_us, zone)
                if end_from_us and to_us and to_us - end_from_us <= HOUR_US:  # a time of day
                    to_us = (end_from_us + to_us) // 2
                has_day = not re.fullmatch(_TIME, found[1].strip())
                if has_day and from_us and from_us < (end_from_us or 0) and not unread.strip():
                    return text[: found.start()] + rest, replace(plan, from_us=from_us, to_us=to_us)
        with suppress(InvalidEventRequest):
            days, hours = _read_hours(text, has_days=False)
            rest, from_us, to_us = _parse_span(days, now_us, zone)
            is_one_day = re.search(r"\b(?:last night|this morning|every|each|at \d+)\b", text)
            if hours and from_us and not is_one_day and not re.search(CLOCK_PATTERN, days):
                return rest, replace(plan, from_us=from_us, to_us=to_us, hours=hours)
        raise
    return text, replace(plan, from_us=from_us, to_us=to_us)


def _parse_span(text: str, now_us: int, zone: tzinfo) -> tuple[str, int | None, int | None]:
    rest, from_us, to_us = parse_time_expression(text, now_us, zone)
    reject_unparsed_time(re.findall(r"[\w-]+", rest))
    return rest, from_us, to_us


def _read_hours(text: str, *, has_days: bool = True) -> tuple[str, ActiveTimes | None]:
    try:
        reading = read_schedule(text, has_days=has_days)
    except UnreadTime as error:
        raise refusal(UNREAD_TIME, words=repr(translate_phrase_back(str(error)))) from None
    except SeparateTimes:
        raise refusal(NO_RELATION) from None
    return reading.rest, reading.times


def _read_alert_times(text: str, plan: QuestionPlan) -> tuple[str, QuestionPlan]:
    """Each word about time goes into the plan or its note, or the alert is refused."""
    try:
        reading = read_schedule(_NO_LIMIT.sub(" ", text))
        if found := _LEFT_OF_ALERT.search(reading.rest):
            raise UnreadTime(found[0])
    except UnreadTime as error:
        words = repr(translate_phrase_back(str(error)))
        if text.strip() == str(error):  # one word alone may be searched for
            raise refusal(UNREAD_TIME, words=words) from None
        raise UnusableAlert(translate(UNREAD_TIME, words=words)) from None
    except SeparateTimes:
        raise UnusableAlert(translate(ONE_AT_A_TIME)) from None
    return reading.rest, replace(
        plan, hours=reading.times, guesses_hours=plan.guesses_hours or reading.is_guess
    )
