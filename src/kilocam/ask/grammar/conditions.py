"""Reads drawn rules and absences in a question, with the grammar of alerts.

Examples are "how many came in?" and "was the desk unattended for 20 minutes?".
"""

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from kilocam.ask.grammar.absences import add_absence
from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.drawn_rules import add_rules, find_rule_mention
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.places import find_places
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.events.errors import InvalidEventRequest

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
