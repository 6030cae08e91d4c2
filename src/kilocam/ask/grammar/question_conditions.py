"""Reads the conditions of a question: drawn rules, absences, another event, counts for each unit.

Rules and absences are read with the grammar of alerts.
"""

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Literal

from kilocam.ask.grammar.absences import add_absence
from kilocam.ask.grammar.clauses import QuestionContext, read_clause
from kilocam.ask.grammar.drawn_rules import add_rules, find_rule_mention
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.intents import read_things
from kilocam.ask.grammar.places import find_places
from kilocam.ask.grammar.refusals import refusal
from kilocam.ask.grammar.times import DURATION, read_seconds
from kilocam.ask.plan import MAX_STAY_S, RELATED_WITHIN_S, Intent, QuestionPlan, RelatedEvent
from kilocam.core.languages import translatable
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.time_parser import NUMBERS

Read = Callable[[str, QuestionContext], QuestionPlan]
"""Reads a question without such a condition."""
_OF_RULES = re.compile(
    r"\b(?:cross\w*|lines?|rules?|trip ?wires?|speed\w*|too fast|crowd\w*|unattended|abandoned"
    r"|enter\w*|exit\w*|left|leav\w*|(?:in|out)(?:wards?|bound)"
    r"|(?:c[ao]me|went|go|gone|got|get|walk|dr[io]ve)\w* (?:in|into|inside|out|outside|through))\b"
)
_PRESENT = compile_replacements(
    (r"\b(?:went|gone|got|go)(?= (?:in|into|inside|out|outside)\b)", "comes"),
    (r"\bentered\b", "enters"),
    (r"\bexit(?:ed)?\b(?<!the exit)", "exits"),
    (r"^(how many(?: \w+)?(?: have| has)?) left\b", r"\1 leaves"),
    (r"^(how many) (?=(?:have )?(?:c[ao]me|enter|exit|leave|cross|walk))", r"\1 events "),
)
_INTO_PLACE = re.compile(
    r"\b(?:enters?|(?:c[ao]mes?|walked) into|(leaves|exits)) ((?:the|my|our) [\w-]+)"
)
_BUILDING = re.compile(r"(?:shop|store|building|house|office|premises)$")
_DOOR = re.compile(r"door|entr(?:y|ance|ada)|gate|eingang|tür|puerta", re.IGNORECASE)
_PAUSE = re.compile(r"\b(?:for|than) (?:[\w ]{1,20} )?(?:min(?:ute)?|hour)s?\b")
_ABSENT = compile_replacements(
    (
        r"^((?:when )?(?:was|were)|has|have) ((?!an? |there )\w.+?)(?: ever| been| left)* "
        r"(?:unattended|unmanned|unstaffed|deserted|empty)\b",
        r"\1 somebody at \2",
    ),
    (r"^((?:when )?(?:was|were))(?: there)?(?: ever)? (?:nobody|no[ -]?one)\b", r"\1 somebody"),
    (r"^((?:when )?(?:was|were)) there(?: ever)? no\b", r"\1 there any"),
)

_WITHIN = re.compile(rf",? (?:within|less than|up to) {DURATION}(?P<of> of\b)?(?: later\b)?")
_SOON = r"(?:(?:right|just|shortly|soon|straight|directly|immediately|not long) )?"
_LINK = re.compile(
    rf",? {_SOON}(?:(?P<after>after|preceded by|following(?= an? \w+ arriv))|(?P<before>before)"
    r"|(?P<then>(?:and )?(?:then|after that|afterwards)|followed by|-?>)) "
    r"(?=(?:(?:an?|the|any|that|my|our) )?(?P<words>[a-z-]+(?: [a-z-]+)?))"
)
_LATER = re.compile(rf" {_SOON}(?:after(?:wards| that)?|later)\b(?! (?:\d|mid|noon|dark))")
_SIDES = translatable(
    "For one thing after another, name two classes and one time. The other one may have a camera "
    "and a colour."
)

Unit = Literal["", "hour", "day", "camera"]
_UNITS: dict[str, Unit] = {"h": "hour", "d": "day", "c": "camera"}
_UNIT = r"(hour|hr|day|cam(?:era)?)"
_EACH = re.compile(
    rf",? ?(?:\b(?:broken down|split(?: it| that| them)?(?: up)?|grouped|hour|day"
    rf"|camera) )?(?:\b(?:per|by) |/){_UNIT}\b(?! (?:\d|or night))"
)
_COUNTS_EACH = re.compile(
    rf"\b(?:(?:for|on|at|in|by) )?(?:each|every) {_UNIT}\b|\b(hourly|daily)\b"
)
_COUNTS = re.compile(
    r"\b(?:how many|counts?|numbers?|totals?|tally|break (?:(?:it|that) )?down|breakdown|hourly)\b"
)
_WHICH = re.compile(
    r"^(?:(?:on|at|in|during) )?(?:which|what|(?:(?:was|were|is|are) there )?(?:any|an?)|were there"
    rf"|(?:show|list)(?: me)?(?: the)?|) ?(?:of (?:the|my|our) )?{_UNIT}s?\b(?P<rest>.*)"
)
_NONE = compile_replacements(
    (r"\b(?:nobody|no[ -]?one)\b", "people"),
    (r"\bnothing\b", "events"),
    (r"\b(?:with )?(?:no|zero)\b|\bwithout\b|\b(?:not|never)\b", ""),
)
_NO_MEANING = re.compile(r"\b(?:at all|(?:a )?single|when|where|that|(?:on |in )?which)\b")
_OF_CAMERAS = re.compile(
    r"\b(?:not (?:record|work|online|connect|run|respond|avail)\w*\W*(?:$|today|yest|now|last|this"
    r"|at|right)|footage|recordings?|signal|picture|connection|gaps?)"
)
_GARMENT = re.compile(r"\b(?:saw|seen?|had|has|caught|shows?) .*\w (?:without|with no|not)\b")


def may_name_rule(text: str) -> bool:
    """Whether a question in lower case needs the drawn rules, which regions must be asked for."""
    return bool(_OF_RULES.search(text))


def read_hits(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of "how many came in?"; None unless a drawn rule tells that."""
    if not context.rules or not may_name_rule(text) or re.search(r'"|\bsa(?:id|ys?)\b', text):
        return None

    def without_building(found: re.Match[str]) -> str:
        verb = found[1] or "enters"
        is_own = _BUILDING.search(found[2]) and not text[found.end() :].startswith(" door")
        if is_own and not find_places(f"at {found[2]}", context.cameras).cameras:
            return verb
        return f"{verb} at {found[2]}"

    with suppress(InvalidEventRequest):  # the question is then read without rules
        present = _INTO_PLACE.sub(without_building, replace_all(_PRESENT, text))
        if (mention := find_rule_mention(present, context)) is None:
            return None
        plan, rules = read(mention.rest, context), context.rules
        if mention.is_optional and (plan.intent is not Intent.COUNT or plan.zones):
            return None  # whoever "came in" another way was there, too
        if mention.direction and not mention.named:
            here = [e for e in rules if e.camera in (plan.cameras or e.camera) and e.kind == "line"]
            rules = [each for each in here if _DOOR.search(f"{each.name} {each.title}")] or here
        return None if plan.words else add_rules(plan, mention, rules)
    return None


def read_absence(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of "was the desk unattended for 20 minutes?"; None for other questions."""
    present = replace_all(_ABSENT, text)
    if present == text or not _PAUSE.search(text):
        return None
    plan = read(present, replace(context, previous=None))
    return add_absence(plan, present) if plan.min_seconds else None


def read_sequence(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of a sentence about two events; None for other sentences.

    Args:
        text: the sentence.
        context: what its words refer to.
        read: reads a question about one event.

    Raises:
        InvalidEventRequest: the other event has more than a class, a place and a colour.
    """
    within = _WITHIN.search(text)
    text = _WITHIN.sub(" after" if within and within["of"] else "", text, count=1)
    link = next((each for each in _LINK.finditer(text) if _begins_with_class(each["words"])), None)
    if link is None or '"' in text:
        return None
    first = re.sub(r"\bfirst\b", "", text[: link.start()]) if link["then"] else text[: link.start()]
    plan = read(first, replace(context, previous=None))
    other = read_things(read_clause(_LATER.sub("", text[link.end() :]), context))
    timed = [each for each in (plan, other) if each.from_us is not None or each.away] or [plan]
    if link["then"]:  # the later one is what was waited for
        plan, other = replace(other, intent=plan.intent, per=plan.per, unit=plan.unit), plan
    has_more = other.words or other.unseen or other.min_seconds or other.further.filled_fields()
    if len(timed) > 1 or has_more or not (plan.labels and other.labels):
        raise refusal(_SIDES)
    order: Literal["after", "before"] = "before" if link["before"] else "after"
    within_s = min(max(read_seconds(within), 1), MAX_STAY_S) if within else RELATED_WITHIN_S
    return replace(
        plan,
        from_us=timed[0].from_us,
        to_us=timed[0].to_us,
        hours=timed[0].hours,
        away=timed[0].away,
        present=False,
        related=RelatedEvent.of(other, order, within_s),
    )


def _begins_with_class(words: str) -> bool:
    """Not so in "after midnight anybody"."""
    first, _, second = words.partition(" ")
    is_time = first in ("dark", "noon", "midnight", "hours", "lunch") or first in NUMBERS
    return bool(kind_of(first) or (not is_time and kind_of(second)))


def cut_breakdown(text: str) -> tuple[str, Unit, bool]:
    """Return a question for one count, its unit, and whether only units without any are wanted."""
    if '"' in text or "average" in text:
        return text, "", False
    which = _WHICH.match(text)
    if which and not (_OF_CAMERAS.search(text) or _GARMENT.search(text)):
        rest = replace_all(_NONE, which["rest"])
        if rest != which["rest"].strip():
            return f"how many events {_NO_MEANING.sub('', rest)}", _UNITS[which[1][0]], True
    found = _EACH.search(text) or (_COUNTS.search(text) and _COUNTS_EACH.search(text))
    if not found:
        return text, "", False
    rest = _COUNTS.sub(" ", f"{text[: found.start()]} {text[found.end() :]}")
    subject = (
        "events" if re.search(r"\b(?!and|now|can|you)[a-z]{3}", rest) else ""
    )  # or the last one
    return (
        f"how many {subject} {rest if subject else ''}",
        _UNITS[next(filter(None, found.groups()))[0]],
        False,
    )
