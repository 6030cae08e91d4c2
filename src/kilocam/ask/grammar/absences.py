"""Reads alerts for what does not happen: "nobody has come by 9", "no one for 20 minutes"."""

import re
from dataclasses import replace

from kilocam.alerts.condition import Absence
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.plan import QuestionPlan, UnusableAlert
from kilocam.core.languages import translate
from kilocam.core.types.active_hours import ActiveHours
from kilocam.events.search.clock_times import CLOCK_PATTERN
from kilocam.events.search.lexicon import DELIVERED_THINGS, kind_of
from kilocam.events.search.time_parser import NUMBERS

_MIN_S, _MAX_S = 60, 7 * 86_400
_NUMBER = rf"(?:\d{{1,4}}|{'|'.join(NUMBERS)})"
_CLOCK = rf"(?:{CLOCK_PATTERN}|{_NUMBER}\b)"
_START = (
    r"^((?:(?:by|at|in|on|for|between|every) (?:(?!with\b|but\b|and no).){1,30}?,? )?)"
    r"(?:there (?:is|are|(?:is|has|have) been) |you see )?(?:still )?"
)
"""Only a time or a place may stand before it; "a bag with nobody near it" is no absence."""
_NEGATIONS = compile_replacements(
    (rf"{_START}(?:nobody|no[ -]?one|no body)\b", r"\1 somebody"),
    (
        rf"{_START}(?:nothing(?: happens| has happened| moves| has moved)?"
        r"|no (?:motion|movement|activity))\b",
        r"\1 motion",
    ),
    (
        r"(some(?:one|body)) (?:\w+ )?not (?:(?:home|back|here|arrive[sd]?|c[ao]mes?|is) )?"
        rf"(?:until|at|before) (?={_CLOCK})",
        r"\1 by ",
    ),
    (
        r"\b(?:has|have|does|do|is|are) (?:still )?not (?:yet )?(?=(?:been )?(?:t?here|back|home"
        r"|at|in|g[eo]t(?:ten)? (?:home|back|in)"
        r"|seen|come|arrived?|shown?|turn(?:ed)?|return(?:ed)?|appear(?:ed)?|pass(?:ed)?|cross(?:ed)?)"
        r"\b(?! an? ))",
        "",
    ),
    (
        r"^(.+?) (?:is|are|stays|has been) (?:left )?(?:unattended|unmanned|unstaffed|deserted)\b",
        r"somebody at \1",
    ),
    (r"^(.+?) (?:is|are|stays|has been) (?:empty|clear|free|quiet)\b", r"motion at \1"),
    (
        r"\b(?:is|are|has been|have been) (?:gone|missing|absent)(?: from\b|\b(?! (?:an?|the) ))",
        "at",
    ),
)
_NO_OBJECT = re.compile(rf"{_START}no (?=(\w+)(?: (\w+))?)")
_TIMES = compile_replacements(
    (
        rf"\b(?:for the (?:last|past)|in the (?:last|past)|within|in)(?= (?:{_NUMBER}|an?|half an) "
        r"?(?:min|h|day))",
        "for",
    ),
    (r"\bfor (?:a (?:whole )?|one )day\b", "for 24 hours"),
    (rf"\b((?:come|arrived)\b.*) at (?={_CLOCK})", r"\1 by "),
    (
        r"\bby ([1-6](?::\d\d)?|one|two|three|four|five|six)\b"
        r"(?! ?[ap]\.?m|:|.*\b(?:morning|night))(?: o'?clock)?",
        r"by \1 pm",
    ),
    (rf"\b(?:since|from|after) ({_CLOCK})(.*?) by ({_CLOCK})", r"between \1 and \3 \2"),
    (rf"\bby ({_CLOCK})(.*?) (?:since|from|after) ({_CLOCK})", r"between \3 and \1 \2"),
    (rf"\bby (?={_CLOCK})", "before "),
    (r"\b(?:yet|each day|daily|at all)\b", ""),
)
_DAYS = re.compile(rf"\b({_NUMBER}) days\b")
_HAS_END = re.compile(rf"\b(?:before|until|till|and|to) {_CLOCK}|\b(?:at|over) ?night\b")


def without_negation(text: str) -> str | None:
    """Return the condition whose absence a text describes; None if it describes no absence."""
    plain = replace_all(_NEGATIONS, text)
    if (found := _NO_OBJECT.match(plain)) and any(
        kind_of(each) or each in DELIVERED_THINGS for each in found.groups("")[1:]
    ):
        plain = _NO_OBJECT.sub(r"\1 ", plain)
    if plain == " ".join(text.split()):
        return None
    plain = _DAYS.sub(lambda days: f"{24 * int(NUMBERS.get(days[1], days[1]))} hours", plain)
    return replace_all(_TIMES, plain)


def add_absence(plan: QuestionPlan, text: str) -> QuestionPlan:
    """Make an absence of the duration in the plan of a text, or else of its times of day.

    Raises:
        UnusableAlert: it has neither.
    """
    if _MIN_S <= plan.min_seconds <= _MAX_S:
        return replace(plan.with_further(absence=Absence(for_s=plan.min_seconds)), min_seconds=0)
    if plan.min_seconds or not isinstance(plan.hours, ActiveHours) or not _HAS_END.search(text):
        raise UnusableAlert(
            translate(
                'For something that does not happen, say by when or for how long, as in "by 9 am" '
                'or "for 20 minutes". It can be one minute to seven days.'
            )
        )
    absence, days = Absence(since=plan.hours.start, by=plan.hours.end), plan.hours.days
    hours = None if days == ActiveHours().days else ActiveHours(days=days)
    return replace(plan.with_further(absence=absence), hours=hours)
