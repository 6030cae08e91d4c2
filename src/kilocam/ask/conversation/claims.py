"""Finds the numbers, times and days in a text. It reads statements and their facts alike.

Digits are read in any language. Words are read in English, German, Spanish, French, Italian,
Portuguese, Dutch, Polish and Chinese; one that is common in another of these is left out.
"""

import re
import unicodedata
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache, partial

_WEEKDAYS = (
    r"mondays?|(?-i:Mon)|montags?|lunes|lundi|luned[iì]|segunda-feira|maandag|poniedział\w+",
    r"tuesdays?|(?-i:Tue)|dienstags?|martes|mardi|marted[iì]|terça|dinsdag|wtor(?:ek|k\w+)",
    r"wednesdays?|(?-i:Wed)|mittwochs?|miércoles|mercredi|mercoled[iì]|quarta-feira|woensdag"
    r"|środ[aęy]",
    r"thursdays?|(?-i:Thu)|donnerstags?|jueves|jeudi|gioved[iì]|quinta-feira|donderdag"
    r"|czwart(?:ek|k\w+)",
    r"fridays?|(?-i:Fri)|freitags?|viernes|vendredi|venerd[iì]|sexta-feira|vrijdag|piąt(?:ek|k\w+)",
    r"saturdays?|(?-i:Sat)|samstags?|sábado|samedi|sabato|zaterdag|sobot\w+",
    r"sundays?|(?-i:Sun)|sonntags?|domingo|dimanche|domenica|zondag|niedziel\w+",
)
_RECENT_DAYS = (
    r"today|this (?:morning|afternoon)|heute|hoy|aujourd.hui|oggi|hoje|vandaag|dziś|dzisiaj",
    r"yesterday|last night|gestern|ayer|anoche|ieri|ontem|gisteren|wczoraj",
)
_MONTHS = (
    "jan(?:uary|uar|uari|vier|eiro)?|enero|gennaio|stycznia",
    "feb(?:ruary|ruar|ruari|rero|braio)?|février|fevereiro|lutego",
    "mar(?:ch|zo|s|ço|ca)?|märz|maart",
    "apr(?:il|ile)?|a[bv]ril|kwietnia",
    "ma(?:y|i|yo|io|ggio|ja)|mei",
    "jun(?:e|i|io|ho)?|juin|giugno|czerwca",
    "jul(?:y|i|io|ho)?|juillet|luglio|lipca",
    "aug(?:ust|ustus)?|agosto|août|sierpnia",
    "sep(?:t|tember|tiembre|tembre)?|set(?:tembre|embro)|września",
    "o[ck]t(?:ober|ubre|obre)?|ottobre|outubro|października",
    "nov(?:ember|iembre|embre|embro)?|listopada",
    "de[cz](?:ember|embro)?|d[ié]ci?embre|grudnia",
)
_NUMBER_WORDS = {
    2: "two|twice|zwei|zweimal|deux|duas|dois|twee|dwa|dwie|dwóch",
    3: "three|drei|dreimal|tres|trois|tre|três|drie|trzy|trzech",
    4: "four|vier|cuatro|quatre|quattro|quatro|cztery",
    5: "five|fünf|cinco|cinq|cinque|vijf|pięć",
    6: "six|sechs|seis|zes|sześć",
    7: "seven|sieben|siete|sette|sete|zeven|siedem",
    8: "eight|acht|ocho|huit|oito|osiem",
    9: "nine|neun|nueve|nove|negen|dziewięć",
    10: "(?-i:ten)(?= [a-z]+(?:s|le)\\b)|zehn|diez|dix|dieci|tien|dziesięć",
    12: "twelve|zwölf|doce|douze|dodici|doze|twaalf",
}
_LARGE_NUMBER = (
    r"eleven|(?:thir|four|fif|six|seven|eigh|nine)teen|(?:twen|thir|for|fif|six|seven|eigh|nine)ty"
    r"|dozens?|hundreds?|thousands?|millions?|\w+zehn|\w*(?:zwanzig|dreißig|hundert|tausend)\w*"
    r"|veinte|treinta|cien(?:tos?)?|vingt|trente|venti|trenta|vinte|trinta|mille"
)
_UNITS = {
    "s": r"s\b|se[ckg](?:\b|[ou]nd)\w*|秒",
    "min": r"min\b|minut\w*|分钟",
    "%": r"%|per ?cent\w*|pro[cz]ent|por ?ci?ento|pour ?cent",
    "h": r"h\b|hours?|stunden?|horas?|heures?|ore\b|godzin\w*|个?小时",
    "days": r"days?|tage?n?\b|d[ií]as?|jours?|giorn[io]|dagen|dni\b|天",
}
_HALF_DAY = r"(?P<half>[ap])\.? ?m\b\.?"
_CHINESE_DIGITS = "一二三四五六七八九"
_DAY_MINUTES = 24 * 60


@dataclass(frozen=True, slots=True)
class Claim:
    """A number, a time of day in minutes, or a day."""

    kind: str
    """`number`, a unit, `time`, `date` (month times 100 plus day), `year`, `weekday`, `recent`."""
    value: float
    words: str = field(default="", compare=False)
    other: Claim | None = field(default=None, compare=False)
    """What the words may mean instead: "2:30" can be in the afternoon."""


_Read = Callable[[re.Match[str]], Sequence[Claim]]


def find_claims(text: str) -> list[Claim]:
    """Return all that a text says in figures, and its days."""
    text = "".join(str(unicodedata.decimal(each, each)) for each in text)
    claims: list[Claim] = []
    for pattern, read in _list_readers():
        for found in pattern.finditer(text):
            claims += (Claim(e.kind, e.value, found[0].strip(), e.other) for e in read(found))
        text = pattern.sub(" ; ", text)
    return claims


def _read_time(found: re.Match[str]) -> list[Claim]:
    parts = found.groupdict()
    hour, half = int(parts["hour"]), (parts.get("half") or "").lower()
    minutes = (hour % 12 + 12 * (half == "p") if half else hour) * 60 + int(parts["minute"] or 0)
    other = None
    if not half and hour < 12 and not parts["hour"].startswith("0"):
        other = Claim("time", minutes + _DAY_MINUTES // 2)
    if found[0].lower().endswith("h"):  # French for a time of day, else a duration
        other = Claim("h", hour)
    return [Claim("time", minutes if minutes != _DAY_MINUTES else 0, other=other)]


def _read_date(found: re.Match[str], month: int = 0) -> list[Claim]:
    parts = found.groupdict()
    day, month = int(parts["day"]), month or int(parts["month"])
    other = Claim("date", day * 100 + month) if "/" in found[0] else None
    if re.fullmatch(r"\d+\.\d+\.", found[0]):  # a decimal fraction may end a sentence
        other = Claim("number", float(found[0][:-1]))
    year = [Claim("year", int(parts["year"]))] if parts.get("year") else []
    return [Claim("date", month * 100 + day, other=other), *year]


def _read_number(found: re.Match[str]) -> list[Claim]:
    digits = re.sub(r"[., ](?=\d{3}(?!\d))", "", found["number"]).replace(",", ".")
    value = float(digits) if digits.count(".") < 2 else float("nan")
    unit = next((name for at, name in enumerate(_UNITS) if found[f"unit{at}"]), "number")
    # Events that a statement cites may lie on so many days, and a lone number may be a year.
    other = {"days": "number", "h": "number", "number": "year"}.get(unit)
    return [Claim(unit, value, other=Claim(other, value) if other else None)]


def _constant(kind: str, value: float) -> _Read:
    return lambda _: [Claim(kind, value, other=Claim("days", value) if kind == "number" else None)]


def _list_patterns() -> Iterator[tuple[str, _Read]]:
    """In order: what an earlier pattern has read, a later one does not see."""
    day, year = r"(?P<day>\d\d?)", r"(?P<year>\d{4})"
    hour = r"(?<![\d.,])(?P<hour>\d\d?)"
    yield rf"(?<!\d){year}-(?P<month>\d\d)-{day}", _read_date
    yield rf"(?<!\d)(?:{year} ?年 ?)?(?P<month>\d\d?) ?月 ?{day} ?[日号]", _read_date
    yield rf"(?<![\d.]){day}[./](?P<month>\d\d?)(?:[./]{year}|\.(?= ))", _read_date
    yield rf"{hour}(?::|h| ?[点时] ?)(?P<minute>\d\d)(?: ?分|(?: ?{_HALF_DAY}))?(?!\d)", _read_time
    yield rf"{hour}(?:\.(?P<minute>\d\d))? ?(?:{_HALF_DAY}|uhr\b|o.clock|[点时]|h\b)", _read_time
    for number, name in enumerate(_MONTHS, 1):
        read = partial(_read_date, month=number)
        suffix = rf"\b(?:,? (?:de )?{year})?"
        yield rf"\b{day}(?:st|nd|rd|th|er|\.|o)? (?:of |de )?(?:{name}){suffix}", read
        yield rf"\b(?:{name})\.? {day}(?:st|nd|rd|th)?{suffix}", read
    for number, name in enumerate(_WEEKDAYS):
        chinese = _CHINESE_DIGITS[number] if number < 6 else "日天"
        yield rf"\b(?:{name})\b|(?:周|星期)[{chinese}]", _constant("weekday", number)
    for number, (name, chinese) in enumerate(
        zip(_RECENT_DAYS, ("今天", "昨[天晚夜]"), strict=True)
    ):
        yield rf"\b(?:{name})\b|{chinese}", _constant("recent", number)
    units = "|".join(f"(?P<unit{at}>{name})" for at, name in enumerate(_UNITS.values()))
    yield rf"(?P<number>\d+(?:[.,]\d+)*)(?:[ -]?(?:{units}))?", _read_number
    for number, name in _NUMBER_WORDS.items():
        chinese = {2: "二两", 10: "十", 12: "\0"}.get(number) or _CHINESE_DIGITS[number - 1]
        yield rf"\b(?:{name})\b|[{chinese}](?=[个次辆只名位人])", _constant("number", number)
    yield rf"\b(?:{_LARGE_NUMBER})\b", _constant("number", float("nan"))


@cache
def _list_readers() -> Sequence[tuple[re.Pattern[str], _Read]]:
    return [(re.compile(pattern, re.IGNORECASE), read) for pattern, read in _list_patterns()]
