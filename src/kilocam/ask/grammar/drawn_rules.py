"""Reads which drawn rules an alert waits for: "crosses the shop door", "loiters", "a crowd"."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.refusals import ONE_AT_A_TIME
from kilocam.ask.plan import QuestionPlan, UnusableAlert
from kilocam.ask.text_format import join_first
from kilocam.core.languages import translate, translate_term
from kilocam.events.search.lexicon import LINKS
from kilocam.events.search.place_words import is_place
from kilocam.events.search.query_parser import is_common, stored_labels
from kilocam.fleet.rules import CameraZone

_MARK = "\N{SECTION SIGN}"
"""Stands for the name of a rule."""
_OWNER = r"(?:(?:the|an?|any|my|our|his|her|their) )?"
_GO = r"(?:c[ao]mes?|coming|gets?|getting|walk\w*|dr[io]v\w+|runs?|steps?|go(?:es|ing)?)"
_ENDS = (
    rf"(?=\W*$| {_MARK}| (?:through|at|via|by|over|across|after|before|between|on|from|during|with"
    r"|except|but|in the (?:morning|afternoon|evening|night|last|past)|\w+day|this|last|since"
    r"|so far|per|each|around)\b)"
)
"""What follows "goes in" if it means a direction; not so in "goes in the garden"."""
_BAG = r"(?:(?:\w+ )?(?:bag|backpack|suitcase|handbag|rucksack|purse|luggage)s?)"
_THING = r"(?:objects?|items?|something|anything)"
_LEFT = r"(?:left|abandoned|unattended|forgotten)"
_KINDS = {
    "line": r"(?<!the )\b(?:line[ -])?cros+(?:e?s|ed|ing)?\b(?: over\b)?"
    rf"|\b{_OWNER}trip ?wires?\b|\b(?:over|across|through) {_OWNER}line\b",
    "left_object": rf"\b(?:({_BAG})|{_THING})(?: (?:is|are|has been|gets?))? {_LEFT}"
    rf"(?: behind| alone| unattended)?\b|\b{_LEFT} (?:({_BAG})|{_THING})\b"
    rf"|\b(?:(?:some|any)(?:one|body)|a person) (?:leaves|abandons|forgets|drops) {_OWNER}"
    rf"(?:({_BAG})|{_THING})(?: behind| alone| unattended)?\b",
    "speed": r"(?:\b(?:some|any)(?:one|body) (?:is |drives |goes )?)?\b(?:speed(?:s|ing)"
    r"|too fast|faster than allowed|(?:exceeds?|breaks?|over|above) the speed limit)\b",
    "crowd": rf"\b{_OWNER}crowds?\b(?! of (?:at|more|over|\d|\w+ or more))(?: of people)?"
    r"(?: (?:forms?|gathers?|builds up))?|\b(?:too |over)?crowded\b|\btoo many\b",
    "loitering": r"\b(?:loiter|linger|lurk)(?:s|ed|ing)?\b|\bhang(?:s|ing)? (?:around|about)\b",
}  # fmt: skip
"""Words for each kind; a group is the object, which stays in the sentence."""
_DIRECTIONS = {
    "": rf"\b(?:{_GO} )?in (?:or|and) out(?: of)?\b|\benters? (?:or|and) (?:leaves?|exits?)\b"
    r"|\b(?:in )?(?:either|any|both) (?:direction|way)s?\b",
    "left_to_right": r"\b(?:from )?left to right\b|\bin(?:wards?|bound)\b|\bon the way in\b"
    rf"|(?<={_MARK}) in{_ENDS}|\b(?:{_GO} in(?:side|to)?|enter(?:s|ing)?){_ENDS}",
    "right_to_left": r"\b(?:from )?right to left\b|\bout(?:wards?|bound)\b|\bon the way out\b"
    rf"|(?<={_MARK}) out{_ENDS}"
    rf"|\b(?:{_GO} out(?:side| of)?|exit(?:s|ing)|leav(?:es?|ing))(?:{_ENDS}|(?= the ))",
}
_MAY_BE_PLAIN = re.compile(r"(?!go(?:es|ing)?\b)(?:" + _GO + r" |enter|exit|leav)")
"""Without a line, these words for a direction only say that something is there."""
_RULE_WORDS = re.compile(
    rf"\b{_OWNER}(?:counting )?(?:lines?|rules?)\b|\b(?:fire|trigger|trip)(?:s|p?ed)?\b"
    rf"|\bgoes off\b|\bis hit\b|(?:\b(?:through|via|over|across|of|at|in|on) )?{_MARK}"
)
_MAX_SHOWN = 8


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleMention:
    """What a sentence says about drawn rules."""

    rest: str
    """The sentence without that."""
    kind: str
    named: Sequence[CameraZone]
    direction: str
    is_optional: bool
    """The sentence also has a meaning without a rule, as "somebody loiters" has."""


def find_rule_mention(text: str, context: QuestionContext) -> RuleMention | None:
    """Return what a condition in lower case says about drawn rules; None if nothing.

    Raises:
        UnusableAlert: it names a speed, or rules of two kinds.
    """
    if re.search(r"\d ?(?:km/?h|kph|mph)\b|\bfaster than \d", text):
        raise UnusableAlert(translate('Set the limit in a drawn rule, and write "speeding".'))
    kind = next((kind for kind, words in _KINDS.items() if re.search(words, text)), "")
    rest, named = _mark_names(text, kind, context)
    rest = re.sub(_KINDS[kind], _keep_object, rest) if kind else rest
    if kind and any(re.search(words, rest) for words in _KINDS.values()):
        raise UnusableAlert(translate(ONE_AT_A_TIME))
    direction, is_optional = "", kind == "loitering"
    for name, words in _DIRECTIONS.items() if kind in ("", "line") else ():
        if found := re.search(words, rest):
            rest = f"{rest[: found.start()]} at {rest[found.end() :]}"
            is_optional = not kind and bool(_MAY_BE_PLAIN.match(found[0]))
            kind, direction = "line", name
            break
    if not kind and not named:
        return None
    return RuleMention(
        rest=" ".join(_RULE_WORDS.sub(" ", rest).split()),
        kind=kind,
        named=named,
        direction=direction,
        is_optional=is_optional and not named,
    )


def add_rules(
    plan: QuestionPlan, mention: RuleMention, rules: Sequence[CameraZone]
) -> QuestionPlan | None:
    """Add the rules that are meant to the plan of the rest; None if the sentence needs none.

    Raises:
        UnusableAlert: no such rule is drawn there.
    """
    here = [each for each in rules if not plan.cameras or each.camera in plan.cameras]
    chosen = [
        each
        for each in here
        if mention.kind in ("", each.kind)
        and (not mention.named or each in mention.named)
        and (not plan.zones or each.zone in ("", *plan.zones))
        and _counts(each, plan)
    ]
    is_plain = not (plan.unseen or plan.min_seconds or (mention.direction and plan.description))
    if mention.is_optional and not (chosen and is_plain):
        return None
    if mention.kind == "line" and plan.zones and not (mention.named or mention.direction):
        return plan  # "crosses the lawn"
    if not chosen:
        raise UnusableAlert(_describe_missing(mention.kind or mention.named[0].kind, rules))
    names = tuple(sorted({each.name for each in chosen}))
    if any(each.name in names and each not in chosen for each in here):  # of another camera
        cameras = tuple(dict.fromkeys(each.camera for each in chosen))
        plan = replace(plan, cameras=cameras, groups=(), places=())
    zones = () if all(each.zone for each in chosen) else plan.zones
    return replace(plan.with_further(rules=names, direction=mention.direction), zones=zones)


def _counts(rule: CameraZone, plan: QuestionPlan) -> bool:
    labels = set(stored_labels(rule.classes))
    return not (labels and plan.labels) or not labels.isdisjoint(stored_labels(plan.labels))


def _keep_object(found: re.Match[str]) -> str:
    return f" {next(filter(None, found.groups()), 'at')} "


def _mark_names(text: str, kind: str, context: QuestionContext) -> tuple[str, list[CameraZone]]:
    """Replace the names of rules. One that may be a place counts only beside words of a rule."""
    places = {_spell(name) for e in context.cameras for name in (e.id, e.name, *e.groups)}
    places |= set(map(_spell, context.zone_names))
    spelt = [(_spell(name), rule) for rule in context.rules for name in (rule.name, rule.title)]
    is_passed = re.search("|".join((r"\bpass(?:es)?\b|\bthrough\b", *_DIRECTIONS.values())), text)
    is_explicit = re.search(r"\b(?:rules?|lines?)\b", text)
    named: list[CameraZone] = []
    plain = f" {_spell(text)} "
    if kind and not is_explicit:  # "a bag is left" does not name a rule "bag"
        plain = f" {_spell(re.sub(_KINDS[kind], ' ', text))} "
    present = {name for name, _ in spelt if name.replace(" ", "") in plain.replace(" ", "")}
    for name in sorted(present, key=len, reverse=True):
        if not name or any(f" {name} " in f" {e} " and f" {e} " in plain for e in places - {name}):
            continue  # it is a part of "front door"
        is_own = not (name in places or is_place(name) or is_common(name))
        kinds = {kind or ("line" if is_passed else "")} if name not in LINKS else set()
        meant = [
            e for key, e in spelt if key == name and (is_own or is_explicit or e.kind in kinds)
        ]
        pattern = rf"\b(?:(?:the|my|our) )?['\"]?{'[ _-]*'.join(name.split())}['\"]?(?![\w-])"
        text, count = re.subn(pattern, _MARK, text) if meant else (text, 0)
        named += meant if count else ()
    return text, named


def _spell(name: str) -> str:
    return " ".join(re.findall(r"[^\W_]+", name.lower()))


def _describe_missing(kind: str, rules: Sequence[CameraZone]) -> str:
    text = translate(
        "This alert needs a drawn rule ({kind}), and there is none for this place and object. "
        'Open the camera and choose "Add a rule".',
        kind=translate_term("rule", kind),
    )
    if others := sorted({each.title or each.name for each in rules if each.kind == kind}):
        return f"{text} {translate('Or name {rules}.', rules=join_first(others, _MAX_SHOWN))}"
    return text
