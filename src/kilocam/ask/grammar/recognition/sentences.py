"""Adds sounds, states, parcels and faces to the plan of a sentence: "was that glass?".

The words for a state, a parcel or a stranger stay in the plan until `settle_plan` has found a
camera that recognises it. Without one, pictures are checked for them.
"""

import re
from dataclasses import replace

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.conditions import Read
from kilocam.ask.grammar.idioms import compile_replacements, replace_all
from kilocam.ask.grammar.merging import merge_parts
from kilocam.ask.grammar.recognition.sounds import read_sounds
from kilocam.ask.grammar.recognition.states import read_states
from kilocam.ask.grammar.refusals import is_command
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.events.kinds.event_attributes import DELIVERED, FACE_KNOWN, FACE_STRANGER, TAKEN
from kilocam.events.search import lexicon
from kilocam.events.search.place_words import PLACE_WORDS
from kilocam.events.search.vocabulary import word_set

_PARCELS = word_set("package packages parcel parcels delivery deliveries")
PARCEL_WORDS = _PARCELS.union(
    lexicon.HANDLING_VERBS,
    lexicon.PARTICLES,
    word_set("disappear disappears disappeared lying lie lay sit sitting sat missing theft"),
)
"""A parcel's event says all that these do."""
FACE_WORDS = {
    **dict.fromkeys(word_set("stranger strangers unknown unfamiliar"), FACE_STRANGER),
    **dict.fromkeys(word_set("known familiar"), FACE_KNOWN),
}
_TAKEN = re.compile(
    r"\b(?:t(?:akes?|aken|aking|ook)|st(?:eal\w*|olen?)|pick\w*|collect\w*|remov\w+|grab\w*|swip\w+"
    r"|nick\w*|fetch\w*|gone|missing|disappear\w*|theft|away|br\w+ (?:\w+ ){0,2}in(?:side)?\W*$)"
)
_BROUGHT = re.compile(r"\b(?:deliver(?:s|ed)?|arriv\w+|c[ao]mes?|left|leaves?|drop\w*)\b")
_LAY = re.compile(r"(?!.*deliver)(?:was|were)\b.*\b(?:there|still|lying|sitting|outside|at|on)\b")
_CARRIED = re.compile(r"\b(?:with|without|carr\w+|hold\w*)\b")
_PEOPLE = r"(?:(?:some|any)(?:one|body)|people|(?:an? )?(?:person|face)s?|visitors?)"
_KNOW = r"(?:know|recogni[sz]e)"
_IDIOMS = compile_replacements(
    (
        rf"\b{_PEOPLE} (?:(?:that|who|whom) )?(?:i|we|you) (?:do|did) not {_KNOW}\b"
        rf"|\b{_PEOPLE} (?:(?:that|who) (?:is|are) )?(?:unknown|unfamiliar|not (?:known|family))\b"
        r"|\b(?:unknown|unfamiliar|strange|new) faces?\b"
        rf"|\bun(?:recogni[sz]|identifi)ed {_PEOPLE}|\bunknown (?:some|any)(?:one|body)",
        "strangers",
    ),
    (
        rf"\b{_PEOPLE} (?:(?:that|who|whom) )?(?:i|we|you) {_KNOW}\b|\b(?:known|familiar) faces?\b"
        rf"|\b{_PEOPLE} (?:known|familiar)\b",
        "known people",
    ),
    (
        r"(?<=strangers)(?: only)?,? (?:but |and )?not (?:about |for )?(?:the |my |our )?"
        r"(?:family|known people|us)\b",
        "",
    ),
    (r"\b(?:walk|r[au]n|ma[dk]e|go|went)\w* (?:off|away) with(?= \w+ (?:parcel|package))", "takes"),
    (
        r"\b(?:brings?|brought) (?:in (\w+ (?:parcel|package)s?)|(\w+ (?:parcel|package)s?)"
        r" in(?:side)?(?! (?:an?|the|\d+)\b))\b",
        r"takes \1\2",
    ),
    (r"^where is (?=(?:the|my|our) (?:parcel|package)\W*$)", "is "),
    (r"\b(?:any|some)thing(?= (?:(?:is|been|gets?) )?delivered)", "a package"),
)
_IT = re.compile(r"\b(?:it|they|them)\b(?! (?:still )?(?:an? |rain|snow|dark|busy|quiet))")


def read_recognised(text: str, context: QuestionContext, read: Read) -> QuestionPlan:
    """Return the plan of a question, or of the condition of an alert; `read` reads all else.

    Raises:
        InvalidEventRequest: there is none.
    """
    if is_command(text) or re.search(r'"|\b(?:sa(?:id|ys?)|mention\w*)\b', text):
        return read(text, context)
    before = context.previous
    if before and before.intent is Intent.LOOK_NOW and before.is_recognised:
        before = apply_remainder(replace(before, intent=Intent.ANY), ())  # "and yesterday?"
        context = replace(context, previous=before)
    if plan := read_sounds(text, context, read) or read_states(text, context, read):
        return plan
    text = replace_all(_IDIOMS, text)
    if before and before.is_about_parcels and _IT.search(text) and not text.startswith("who was"):
        text = _IT.sub("the parcel", text, count=1)
        plan = read(text, replace(context, previous=None))
        if not plan.cameras:
            plan = merge_parts(plan, replace(before, from_us=None, away=False, hours=None))
    else:
        plan = read(text, context)
    return _with_faces(_with_parcel(plan, text))


def _with_parcel(plan: QuestionPlan, text: str) -> QuestionPlan:
    words = set(plan.remainder)
    if _PARCELS.isdisjoint(words.intersection(re.findall("[a-z]+", text))) or plan.event:
        return plan
    is_taken = _TAKEN.search(text)
    is_handled = is_taken or words.intersection(lexicon.HANDLING_VERBS) or "with" in words
    has_thing = any(lexicon.is_thing(each) for each in words - _PARCELS)
    if plan.intent is Intent.LOOK_NOW:  # only a picture tells "is the parcel wet?"
        has_thing |= any(map(is_content, words - PARCEL_WORDS - PLACE_WORDS))
    is_held = _CARRIED.search(text) or re.search(r"\w ha(?:s|ve|d) an? ", text)
    if has_thing or (plan.labels and (plan.labels != ("person",) or is_held or not is_handled)):
        return plan
    if is_taken and _BROUGHT.search(text) and re.search(r"\b(?:or|and)\b", text):
        return plan.with_further(states=(DELIVERED, TAKEN))
    has_lain = _LAY.match(text) and not (is_handled or _BROUGHT.search(text))
    if has_lain and plan.intent is Intent.ANY and plan.from_us:
        plan = replace(plan, present=True)  # it may have come earlier
    return plan.with_further(states=(TAKEN if is_taken else DELIVERED,))


def _with_faces(plan: QuestionPlan) -> QuestionPlan:
    if plan.labels != ("person",):
        return plan
    words = plan.remainder
    own = words[: next((at for at, e in enumerate(words) if e in lexicon.PREPOSITIONS), None)]
    return plan.with_further(faces=tuple({FACE_WORDS[e]: None for e in own if e in FACE_WORDS}))
