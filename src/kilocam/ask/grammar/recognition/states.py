"""Reads the box and the state of a sentence: "how long was the gate open yesterday?".

Doors, lights and parking spaces are understood without a box, so the answer can say how to teach
one.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.conditions import Read
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.places import find_places
from kilocam.ask.grammar.recognition.box_names import (
    OPPOSITES,
    STATE_FORMS,
    find_boxes,
    find_state,
    list_spellings,
    state_names,
    usual_state,
)
from kilocam.ask.grammar.recognition.stand_in import STAND_IN, read_with_stand_in
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.core.languages import translate
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.place_words import PLACE_WORDS

_THINGS = {
    r"(?:gate|door|garage|shutter|barrier|window|lid|blind|curtain|awning|shed|cover)s?|hatch":
        ("open", "closed", "locked", "unlocked"),
    r"(?:flood)?lights?|lamps?": ("on", "off"),
    r"(?:space|spot|bay)s?(?: \d{1,3}(?= [a-z]{4}))?|parking(?: lot)?": ("free", "occupied"),
    r"bins?": ("out",),
}  # fmt: skip
_LIKE_PREPOSITION = (
    r"(?! (?:an?|the|my|our|of|to|\w+(?<!to)(?<!yester)days?|weekends?)\b)|(?= the "
    + STAND_IN
    + ")"
)
_SHOPS = ("shop", "store", "office", "camera")
_PARTICLES = frozenset({"on", "off", "up", "down", "out", "outside", "in", "close"})
_ANY_STATE = re.compile(r"\b(?:(?:state|position)(?: of)?|chang(?:e[sd]?)(?: state)?|history)\b")
_CHANGE = re.compile(
    r"\b(?:open(?:s|ed|ings?)|clos(?:es?|ing)|chang\w+|raised|lowered|turn\w*|switch\w*|put"
    r"|g[eo]ts?|went|go|bec[oa]me|c[oa]me)\b"
    r"|\bdid\b(?!.*\b(?:stay|stand|remain|leave|be)\b)"
)
_PLAIN = compile_replacements(
    (r"^(?:did|have) (?:i|we)\b", "was"),
    (
        r"\b(?:left|leaves?|leaving|kept|keeps?|turn(?:s|ed)?|switch(?:e[sd])?|put|bec[oa]mes?|wide"
        r"|standing|properly|fully|again)\b",
        " ",
    ),
    (r"^(?:was|has|did)\b(.*) (?:all|the (?:whole|entire)) night\b", r"how long was\1 last night"),
    (
        r"^(?:was|has|did)\b(?=.* (?:all|the whole) (?:day|time|morning|afternoon|evening|week))",
        "how long was",
    ),
    (r"\bhere (?=\w+ (?:second|minute|min|hour)s?\b(?! ago))", "here for "),
)
_PARTICIPLE = re.compile(r"\b(?:closed|shut|(?:un)?locked)\b")
_LEFT_S = 300
"""Seconds for which a gate must be open to count as "left open", unless the sentence gives a
time."""
_FORGOT = re.compile(r"^(?:did|have) (?:i|we) forg[eo]t\w* to (?:close|shut) ([^?]+)")
_ANY_THING = (
    r"(?:(?<=the )|(?<=my )|(?<=our ))[a-z]+"
    r"(?= (?:(?:is|was|been|left|still|stays?) )*(?:open|closed|shut))"
)
_IT_HAS_STATE = re.compile(r"(?:is it|it is|it stays) (?:still |left )?(open|closed|shut)\b")
_MAX_SHOWN = 10
_NEGATION = re.compile(r"\b(?:not|no longer)\b")
_PAST = re.compile(r"\b(?:was|were|did|has|have|had|ever)\b(?! (?:i|we)\b)")
_OWNER = re.compile(r"\b(?:the|my|our|an?) ((?:[\w-]+ ){1,2})$")
_AT = re.compile(r"\b(?:at|in|near|by|through) (?:the |my |our )?$")


@dataclass(frozen=True, slots=True, kw_only=True)
class _Mention:
    box: str
    states: tuple[str, ...]
    rest: str
    known: StateBox | None


def read_states(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of a sentence about the state of something; None for other sentences."""
    before = context.previous
    if before and before.further.state_box and re.fullmatch(r"(?:and )?since when\W*", text):
        return replace(
            before, intent=Intent.HOW_LONG, from_us=None, to_us=None, now=False, present=True
        )
    text = _FORGOT.sub(r"is \1 open", text)
    for mention in () if '"' in text else _find_mentions(text, context):
        try:
            plan = read_with_stand_in(replace_all(_PLAIN, mention.rest), context, read)
        except InvalidEventRequest:
            if mention.known:
                raise
            continue
        if plan is None or plan.remainder:
            continue
        plan = _with_intent(plan, text, mention.states)
        if not (mention.known and mention.known.is_taught):
            plan = _with_plain_reading(plan, text, context, read)
        elif plan.intent is Intent.ALERT and re.search(r"\b(?:left|leaves?|stays?)\b", text):
            plan = replace(plan, min_seconds=plan.min_seconds or _LEFT_S)
        return plan.with_further(state_box=mention.box, states=mention.states)
    return None


def _with_plain_reading(
    plan: QuestionPlan, text: str, context: QuestionContext, read: Read
) -> QuestionPlan:
    """Without a box, pictures and texts are still checked for the words."""
    with suppress(InvalidEventRequest):
        plain = read(text, replace(context, previous=None))
        if (plain.intent is Intent.LOOK_NOW) == (plan.intent is Intent.LOOK_NOW):
            return apply_remainder(replace(plan, labels=plain.labels), plain.remainder)
    return plan


def _with_intent(plan: QuestionPlan, text: str, states: tuple[str, ...]) -> QuestionPlan:
    if plan.intent is Intent.ALERT:
        return replace(plan, changes=bool(_CHANGE.search(text)))
    is_timeless = plan.from_us is None and not plan.away and not plan.min_seconds
    is_asked = plan.intent is Intent.ANY or (not states and re.search("state|position", text))
    if is_asked and (plan.now or (is_timeless and not _PAST.search(text))):
        plan = replace(plan, from_us=None, to_us=None, now=False, present=False)
        return replace(plan, intent=Intent.LOOK_NOW)
    if plan.intent is Intent.HOW_LONG:
        is_lasting = is_timeless and re.search(r"\b(?:has|have|is|are)\b", text)
        return replace(plan, present=bool(is_lasting))
    is_moment = plan.intent not in (Intent.ANY, Intent.FIND) and _PARTICIPLE.search(text)
    changes = plan.changes or bool(is_moment or _CHANGE.search(text))
    plan = replace(plan, changes=changes, present=False)
    if plan.intent is Intent.WHEN and plan.from_us and re.search(r"\bwhat time\b", text):
        # One time is asked for: a day begins with the opening, and ends with the closing.
        is_end = {"closed", "locked", "off"}.intersection(map(usual_state, states))
        return replace(plan, intent=Intent.LAST if is_end else Intent.FIRST, changes=True)
    return plan


def _find_mentions(text: str, context: QuestionContext) -> Iterator[_Mention]:
    before = context.previous.further if context.previous else None
    for name, nameless in _find_things(text, context):
        boxes = find_boxes(name, context.setup.boxes, context.cameras)
        fitting = (of for e, of in _THINGS.items() if re.search(rf"\b(?:{e})(?: \d+)?$", name))
        usual = next(fitting, ("open", "closed"))
        states, rest = _cut_states(
            nameless, [*(e for box in boxes for e in state_names(box)), *usual]
        )
        if not states:
            rest, count = _ANY_STATE.subn(" ", rest)
            is_next = re.fullmatch(rf"(?:and|what about|how about)(?: the)? {STAND_IN}\W*", rest)
            if boxes and is_next and before and before.state_box:
                states = tuple(each for each in before.states if find_state(boxes[0], each))
            elif is_next and before and before.state_box and before.states:
                states = tuple(each for each in map(usual_state, before.states) if each in usual)
            elif not (boxes and count):
                continue
        if not (boxes or name[-1].isdigit()):
            rest = rest.replace(STAND_IN, f"{STAND_IN} {_find_place(name, context)}")
        known = boxes[0] if boxes else None
        yield _without_negation(_Mention(box=name, states=states, rest=rest, known=known), text)


def _find_things(text: str, context: QuestionContext) -> Iterator[tuple[str, str]]:
    """Yield what may be the name of a box, with the text that has a stand-in for it."""
    own = {each for box in context.setup.boxes for each in list_spellings(box.name)}
    own |= {word for each in own for word in each.split()[-1:] if is_content(word) and word[2:]}
    own = {each for each in own if any(map(is_content, each.split()))}
    stems = {each.removesuffix("s") if each[3:] else each for each in own}
    present = (each for each in stems if each.split()[0] in text)
    nouns = [
        r"[\W_]{0,3}".join(map(re.escape, each.split())) + "s?"
        for each in sorted(present, key=lambda each: (-len(each), each))
    ]
    noun = f"(?:{'|'.join([*nouns, *_THINGS, _ANY_THING])})"
    for found in list(re.finditer(rf"(?<!\w){noun}(?: {noun})?(?![\w'-])", text))[:3]:
        start = _name_start(text, found.start())
        is_thing = found[0] in own or not (kind_of(found[0]) or found[0] in _SHOPS)
        if is_thing and not _AT.search(text[:start]):
            name, after = text[start : found.end()], text[found.end() :]
            # A translation takes each name for a place, too.
            yield name, text[:start] + STAND_IN + after.replace(f" at the {name}", "")
    names = {each.name for each in context.setup.boxes}
    if context.previous:
        names = {context.previous.further.state_box} - {""}
    elif asked := _IT_HAS_STATE.match(text):
        names = {each.name for each in context.setup.boxes if find_state(each, asked[1])}
        if len(names) > 1:
            shown = ", ".join(sorted(names)[:_MAX_SHOWN])
            raise UnsupportedQuestion(translate("Which one: {names}?", names=shown))
    rest, count = re.subn(r"\b(?:it|they)\b|(?<=^and )(?=\w+\W*$)", f"{STAND_IN} ", text, count=1)
    if count and len(names) == 1:
        yield min(names), rest


def _name_start(text: str, at: int) -> int:
    """Where "side gate" or "roller door" begins, if its last word is at a position."""
    owned = _OWNER.search(text[:at])
    for word in reversed(text[:at].replace("-", " ").split()[-2:]):
        is_state = usual_state(word) in STATE_FORMS
        is_part = owned and is_content(word) and not kind_of(word) and not is_state
        if not (word in PLACE_WORDS or is_part):
            break
        at -= len(word) + 1
    return at


def _find_place(name: str, context: QuestionContext) -> str:
    """Return "at the dock" for "dock shutter", if a camera is there."""
    for words in filter(None, (name, name.rpartition(" ")[0])):
        with suppress(InvalidEventRequest):
            if find_places(f"at the {words}", context.cameras).text.split()[-1] == "~":
                return f"at the {words}"
    return ""


def _cut_states(text: str, states: Iterable[str]) -> tuple[tuple[str, ...], str]:
    forms: dict[str, str] = {}
    for state in states:
        own = [e for at, e in enumerate(list_spellings(state)) if not at or is_content(e)]
        forms = dict.fromkeys(STATE_FORMS.get(usual_state(state), "").split(), state) | forms
        forms |= {each: state for each in own if usual_state(forms.get(each, "")) != each}
    found: list[str] = []
    for form in sorted(forms, key=lambda each: (each in _PARTICLES, -len(each))):
        pattern = r"[ -]".join(map(re.escape, form.split()))
        if form in _PARTICLES:
            pattern = f"{'(?<=or )' * bool(found)}{pattern}(?:{_LIKE_PREPOSITION})"
        text, count = re.subn(rf"(?<![\w-]){pattern}(?![\w-])", "here", text, count=1)
        found += [forms[form]] * count
    return tuple(dict.fromkeys(found)), re.sub(r"here (?:or|and) here", "here", text)


def _without_negation(mention: _Mention, text: str) -> _Mention:
    """What is "not closed by 10" is open after 10. "Not opened by 9" stays an absence."""
    rest = re.sub(r"(\bstill here(?: at the [\w -]+?)?) at (?=\d|mid)", r"\1 after ", mention.rest)
    mention = mention if _PAST.search(text) else replace(mention, rest=rest)
    if len(mention.states) != 1 or not _NEGATION.search(rest) or _CHANGE.search(text):
        return mention
    [state] = mention.states
    every = state_names(mention.known) if mention.known else [OPPOSITES.get(state, state)]
    if not (others := tuple(each for each in every if each != state)):
        return mention
    rest = re.sub(r"\b(?:by|at) (?=\d|mid|noon)", "after ", _NEGATION.sub(" ", rest))
    return replace(mention, states=others, rest=rest)
