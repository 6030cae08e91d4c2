"""Finds out what a whole question wants to know."""

import re
from dataclasses import replace
from typing import Literal

from kilocam.ask.grammar.clauses import Clause, QuestionContext
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.refusals import (
    NO_STATES,
    NOT_UNDERSTOOD,
    THROUGHOUT,
    UNSUPPORTED,
    refusal,
    refuse_words,
)
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.subjects import is_content, read_subject
from kilocam.ask.grammar.times import USUALLY, VAGUE_TIMES
from kilocam.ask.plan import TEXT_CLASSES, Intent, QuestionPlan
from kilocam.events.search import lexicon
from kilocam.events.search.named_cameras import CAMERA_MARK
from kilocam.events.search.time_parser import NUMBERS
from kilocam.events.search.vocabulary import (
    CAMERA_WORDS,
    COLOURS,
    OUTAGE_WORDS,
    RECORDING_WORDS,
    STATUS_WORDS,
)

_INTENTS = (
    (Intent.COUNT, r"\bmany\b(?! cam(?:era)?s?\b)|\bhow often\b|\bcount\b|\bnumber of\b"),
    (Intent.HOW_LONG, r"\bhow long\b|\bhow much time\b|\bduration\b"),
    (Intent.WHICH_CAMERA, r"\b(?:which|what|how many)(?: of (?:the|my|our))? cam(?:era)?s?\b"
     r"|^where\b"),
    (Intent.COLOUR, r"\b(?:what|which) (?:(?:is|was) the )?colou?rs?\b"
     rf"|^what (?:was|were|is|did) .*\bwearing\b(?! (?:an?|the|{'|'.join(COLOURS)})\b)"),
    (Intent.FIRST, r"\bfirst\b(?! (?:floor|aid|door|gate)\b)|\bearliest\b"
     r"|^when did .*\b(?:start|begin)"),
    (Intent.LAST, r"\bmost recent(?:ly)?\b|\blatest\b|\bnewest\b|\blast\b"),
    (Intent.WHEN, r"^(?:at )?(?:when|what times?)\b"),
    (Intent.SUMMARY, r"\bsummar|\bgoing on\b|\bhappen(?:ed|ing|s)?\b|^(?:what|which)\b"
     r"|^(?:(?:was|is|were) (?:there )?)?anything\b|\bactivity\b|^(?:tell me about|describe)\b"),
    (Intent.FIND, r"^(?:find|show|list|search|give|display|get|look|see|who)\b"),
    (Intent.ANY, r"^(?:was|were|is|are|did|do|does|has|have|had|any|can|seen)\b"
     r"|\bany(?:body|one|thing)\b(?! (?:with|without|wearing|carrying|holding|in an?) [^?]*$)"),
)  # fmt: skip
ACTION = re.compile(r"what (?:is|are|was|were)\b.* (?:doing|up to)\b")
_PEAK = re.compile(
    r"\b(?:largest|highest|greatest|biggest|maximum|peak|max) (?:number|count)\b(?: of\b)?"
    r"|(?:\bat )?\b(?:most|maximum) (?=.*\bat once\b|.*\bat (?:the same|a|one) time\b)"
    r"|\bat once\b|\b(?:all )?at (?:the same|a|one) time\b"
)
"""Words that make "how many" a question for the most at the same time."""
_BUSIEST = re.compile(
    r"\b(?:busiest|quietest|calmest|slowest(?= (?:hour|day|time))"
    r"|(?:peak|rush)(?= (?:hour|time|day))"
    r"|(?:most|(?<!at )least|fewest)(?! recent)(?: (?:busy|active|crowded|quiet))?)\b"
)
_UNITS = re.compile(r"\b(?:hours?|(?:week)?days?|periods?|places?|areas?|locations?|it)\b")
_WHICH_DAY = re.compile(r"^(?:on |at |in )?(?:which|what) (?:day|date|hour)s?\b")
_ORDER = {
    "first": Intent.FIRST,
    "earliest": Intent.FIRST,
    "last": Intent.LAST,
    "latest": Intent.LAST,
}
"""The answer for the first or last event also names its camera."""
_MAY_BE_PRESENT = (Intent.COUNT, Intent.ANY, Intent.WHICH_CAMERA)
_PRESENT_TENSE = re.compile(r"\b(?:is|are)\b(?!.*\b(?:was|were|did|been)\b)")
_QUESTION_WORD = re.compile(r"(?:wh(?:at|en|ere|ich|om)|how|tell|i|you)\b")
_RECENT = re.compile(r"\b(?:recent(?:ly)?|new)\b")
_LIMIT = re.compile(rf"(?<=\brecent )(\d{{1,4}}|few|couple of|{'|'.join(NUMBERS)}) ")
_ONE_PERSON = re.compile(
    r"\bthe (?!last |first )(?:\w+ )?(?:man|woman|boy|girl|lady|guy|gentleman|child|kid)\b"
)
_STATE = re.compile(r"(?:is|are|was|were) (?:(?:the|my|our) |it\b|~)")
_VIEW = re.compile(
    r"^what (?:(?:do|can) you see|does .*\b(?:see|show|look like)|is (?:at|in|on|outside)\b"
    r"|is (?:happening|going on))|^(?:check(?: on)?|(?:take|have) a look at|look at) (?:the |my )?~"
    r"|\blive\b|\b(?:current|a) (?:view|snapshot|picture|image)\b"
)
_VIEW_WORDS = frozenset({"like", "check", "take", "live"})
_AT_CAMERA = re.compile(
    r" (?:at|in|on|by|near|outside|of) (?:the |my |our )?~(?: camera)?| still\b"
)
_MAX_LONE_WORDS = 3
"""A text of at most this number of unknown words, and nothing else, counts as a search."""


def named_intent(text: str) -> Intent | None:
    """Return the intent for which a text has words."""
    return next((intent for intent, pattern in _INTENTS if re.search(pattern, text)), None)


def read_special_intent(clause: Clause) -> Clause:
    """Take the words for the most at once, the busiest, the unusual and "who" out of the text."""
    text, plan = clause.text, clause.plan
    if re.search(
        r"\b(?:how many(?! times)|number|count|most(?! rec)|maximum)\b", text
    ) and _PEAK.search(text):
        text, plan = _PEAK.sub(" ", text), replace(plan, intent=Intent.PEAK)
    elif (found := _BUSIEST.search(text)) and not re.search(r"\bcolou?r|\bcommon\b", text):
        fewest = bool(re.search("quiet|calm|slow|least|fewest", found[0]))
        ever = plan.ever or not (plan.from_us or re.search(r"\b(?:was|were|did|had)\b", text))
        plan = replace(plan, intent=Intent.BUSIEST, unit=_unit(text), fewest=fewest, ever=ever)
        text = _UNITS.sub(" ", _BUSIEST.sub(" ", text))
    elif re.search(r"\bunusual\b", text):
        text, plan = (
            text.replace("unusual", " "),
            replace(plan, intent=Intent.SUMMARY, unusual=True),
        )
    elif (found := _LIMIT.search(text)) and named_intent(text) in (None, Intent.FIND):
        limit = int(found[1]) if found[1].isdigit() else NUMBERS.get(found[1], 5)
        text, plan = _LIMIT.sub("", text), replace(plan, limit=limit, newest_first=True)
    else:
        text = _WHICH_DAY.sub("when", text)
        plan = replace(plan, intent=named_intent(text) or Intent.FIND)
        if text.startswith("who ") or text.strip("?") == "who":
            has_noun = "person" in map(lexicon.kind_of, split_words(text))
            text = text if has_noun else text.replace("who", "who somebody", 1)
            plan = replace(plan, asks_who=True)
    return replace(clause, text=" ".join(text.split()), plan=plan)


def read_footage_question(clause: Clause) -> QuestionPlan | None:
    """Return the plan of a question about cameras and footage; None if it is about events."""
    words = split_words(clause.text)
    if clause.plan.phrases or any(
        lexicon.kind_of(word) or (is_content(word) and word not in RECORDING_WORDS)
        for word in words
    ):
        return None
    plan = _without_now(clause.plan)
    intent = _footage_intent(clause.text, plan, RECORDING_WORDS.intersection(words))
    if intent is None:
        return None
    states = [word for word in words if word in CAMERA_WORDS - {"recording"}]
    return apply_remainder(
        replace(plan, intent=intent), states or [w for w in words if w in CAMERA_WORDS]
    )


def read_view_question(clause: Clause) -> QuestionPlan | None:
    """Return the plan of "what do you see in the yard?"; None for other questions."""
    plan = _without_now(clause.plan)
    words = split_words(clause.text)
    is_plain = _VIEW_WORDS.issuperset(w for w in words if is_content(w) or lexicon.kind_of(w))
    is_view = _VIEW.search(clause.text) or (
        clause.plan.now and clause.text.startswith(("show", "~"))
    )
    if is_plain and is_view and plan.from_us is None and not plan.away and words[0] != "is":
        return replace(plan, intent=Intent.LOOK_NOW)
    return None


def read_things(clause: Clause) -> QuestionPlan:
    """Return the plan with the subject of a clause.

    Raises:
        UnsupportedQuestion: a word that changes the question is left.
    """
    text = clause.text
    if clause.plan.intent is Intent.FIND:
        text = re.sub(r"\b(?:group|crowd)s? of\b", "group", text)
    text = (
        re.sub(r"\bboth (?=(?:the )?~)", "", text) if clause.plan.intent is not Intent.ANY else text
    )
    refuse_words(text, *UNSUPPORTED)
    plan = read_subject(text, clause.plan)
    if not plan.searches_text:
        refuse_words(clause.text, VAGUE_TIMES)
    return plan


def finish_question(clause: Clause, plan: QuestionPlan, context: QuestionContext) -> QuestionPlan:
    """Correct the intent of a whole question, now that its subject is known.

    Raises:
        UnsupportedQuestion: it is no question about events.
    """
    text, asked = clause.text, named_intent(clause.text)
    refuse_words(clause.original, THROUGHOUT)
    if look := _read_state(clause, plan, context):
        return look
    has_subject = bool(plan.labels or plan.phrases) or any(map(lexicon.is_thing, plan.remainder))
    if plan.labels and ACTION.match(text):
        return replace(plan, intent=Intent.SUMMARY, action=True)
    is_habit = plan.intent is Intent.WHEN and re.search(USUALLY, text)
    intent = Intent.BUSIEST if is_habit else plan.intent
    if intent is Intent.SUMMARY and not has_subject and plan.words:
        raise refusal(NOT_UNDERSTOOD)  # such as "what is the meaning of life"
    if intent is Intent.SUMMARY and plan.searches_text:
        intent = Intent.QUOTE if TEXT_CLASSES & set(plan.labels) else intent
    elif intent is Intent.SUMMARY and (plan.description or plan.unseen) and not plan.unusual:
        intent = Intent.FIND if text.startswith(("wh", "summ")) else Intent.ANY
    elif intent is Intent.FIND and asked is None:
        intent = _intent_of_keywords(text, plan, has_subject=has_subject)
    plan = apply_remainder(replace(plan, intent=intent), plan.remainder)
    is_present = plan.from_us is None and not plan.away and _PRESENT_TENSE.search(text)
    return replace(
        apply_order(text, plan),
        one=bool(plan.colours and _ONE_PERSON.search(text)),
        newest_first=bool(_RECENT.search(text)),
        present=intent in _MAY_BE_PRESENT and bool(is_present),
    )


def apply_order(text: str, plan: QuestionPlan) -> QuestionPlan:
    """Apply "first", "last" and "now" to intents that they change."""
    order = next((_ORDER[word] for word in split_words(text) if word in _ORDER), None)
    if plan.intent is Intent.WHICH_CAMERA and order:
        return replace(plan, intent=order)
    if plan.intent is Intent.COUNT and plan.now and not plan.searches_text:
        return replace(plan, intent=Intent.PEAK)  # not everybody who passed in that half minute
    if plan.intent in (Intent.COLOUR, Intent.HOW_LONG) and order is Intent.LAST:
        return replace(plan, newest=True)
    return plan


def _intent_of_keywords(text: str, plan: QuestionPlan, *, has_subject: bool) -> Intent:
    is_short = 0 < len(plan.words) <= _MAX_LONE_WORDS or plan.colours or _RECENT.search(text)
    if _QUESTION_WORD.match(text) and not (plan.labels and text.startswith(("i ", "tell"))):
        raise refusal(NOT_UNDERSTOOD)
    if has_subject or is_short or re.search(r"\b(?:events|everything|clips|all cam\w*)\b", text):
        return Intent.ANY if text.endswith("?") else Intent.FIND  # "a dog at the gate?"
    if plan.cameras and not plan.remainder:
        return Intent.SUMMARY if plan.from_us is None or text.endswith("?") else Intent.FIND
    raise refusal(NOT_UNDERSTOOD)


def _read_state(
    clause: Clause, plan: QuestionPlan, context: QuestionContext
) -> QuestionPlan | None:
    """Read "is the door open?": events have no state of things, so a new picture must tell."""
    text = clause.text
    is_board = plan.labels == ("text",) and re.match(
        r"is (?:the|my|our) (?:\w+ )?sign\b(?!.*say)", text
    )
    has_thing = not (plan.labels or plan.is_name) and (plan.description or plan.unseen)
    if plan.phrases or not (has_thing or is_board):
        return None
    has_happened = any(word in lexicon.HANDLING_VERBS for word in plan.remainder)
    has_happened |= not {"parcel", "package"}.isdisjoint(plan.remainder)
    is_now = plan.from_us is None or plan.now
    is_archive = re.search(r"\b(?:footage|videos?|clips?|recordings?)\b", text)
    is_yes_no = text.endswith("?") or named_intent(text) is Intent.ANY
    if (
        (plan.now or " still " in text)
        and is_yes_no
        and not re.match(r"(?:is|are|was|were|wh\w+|how) ", text)
    ):
        text = f"is there {plan.description}"  # "trailer still in the yard?"
    if not (is_now and text.startswith(("is ", "are "))) or is_archive:
        if _STATE.match(text) and (not has_happened or "open" in plan.remainder):
            raise refusal(NO_STATES)
        return None
    names = [each.name or each.id for each in context.cameras if each.id in plan.cameras]
    name = " ".join(re.findall(r"[^\W_]+", names[0].lower())) if len(names) == 1 else "place"
    words = split_words(_AT_CAMERA.sub("", text).replace(CAMERA_MARK, name))
    plain = ["the" if word in ("my", "our") else word for word in words]
    return apply_remainder(replace(_without_now(plan), intent=Intent.LOOK_NOW, labels=()), plain)


def _without_now(plan: QuestionPlan) -> QuestionPlan:
    return replace(plan, from_us=None, to_us=None, now=False) if plan.now else plan


def _unit(text: str) -> Literal["hour", "day", "camera"]:
    if re.search(r"(?<!~ )\b(?:cam(?:era)?s?|places?|areas?|locations?)\b|^where\b", text):
        return "camera"
    return "day" if re.search(r"(?<!of )(?<!of the )\b(?:week)?days?\b", text) else "hour"


def _footage_intent(text: str, plan: QuestionPlan, states: frozenset[str]) -> Intent | None:
    of_cameras = bool(re.search(r"\bcam(?:era)?s?\b", text))
    is_timeless = plan.from_us is None and not plan.away
    if states & STATUS_WORDS:
        return Intent.CAMERAS if is_timeless else Intent.COVERAGE
    if states <= {"footage", "up", "down"} and re.match(r"show|summar|find|what", text):
        states = frozenset()
    if states and (of_cameras or plan.cameras or states & (OUTAGE_WORDS | {"footage"})):
        is_past = re.match(r"(?:when|how long|was|were|did|has|have)\b", text)
        is_now = states & CAMERA_WORDS and is_timeless and not is_past and "gaps" not in states
        return Intent.CAMERAS if is_now else Intent.COVERAGE
    listed = re.search(
        r"\b(?:how many|list|show|what|which)(?: me| the| all| my)* cam(?:era)?s\b", text
    )
    seeing = re.search(r"\b(?:saw|seen?|most|activity|detected)\b", text)
    return Intent.CAMERAS if listed and is_timeless and not seeing and not plan.cameras else None
