"""Reads questions about the event that the last answer cited: "where did he go next?"."""

import re
from dataclasses import replace
from typing import Literal

from kilocam.ask.grammar.clauses import Clause, QuestionContext
from kilocam.ask.grammar.follow_ups import SHOW, previous_plan, read_fragment
from kilocam.ask.grammar.intents import ACTION, named_intent, read_things
from kilocam.ask.grammar.merging import SUBSET, merge_subject
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.refusals import NOT_UNDERSTOOD, refusal
from kilocam.ask.plan import TEXT_CLASSES, Intent, QuestionPlan
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.query_parser import similar_labels
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS

_POINTER = re.compile(
    rf"\b(?:that|this|the same) (?:(?:{'|'.join(COLOURS)}) )?([a-z]+)"
    r"|\b(?:it|its|he|she|him|his|her|they|them|that|this)\b|\bthe (?:clip|video|picture)\W*$"
)
_WEATHER = re.compile(r"\bit (?:still )?(?:rain|snow|dark|light|fog|sunny|wet|icy|cloudy)")
_OPEN = re.compile(
    r"wh(?:at|ich) (?:(?:kind|type|sort|breed|make|model|brand|species) of |(?=(?:animal|bird) ))"
    r"(?!\w+s\b(?<!bus)|people)(.+)"
    r"|what (?:is|was|did|does|(?:are|were)(?= they)) (.+?) (?:wearing|carrying|holding|look like)"
    r"((?: (?:at|in|on|near) (?:the )?~.*)?)\W*$"
    r"|describe (the (?!\w+s\b|people).+)"
    r"|(?:is|was) ((?:the|that|this|it|s?he)\b.*?)(?<! the)(?<! an)(?<! a)(?<!with) "
    r"(?:an? )?\w+ or (?:an? )?\w+\W*$"
    rf"|(?:was|did) {_WEATHER.pattern}\w*(.*)"
)
"""Questions for what a picture shows; the groups name its event."""
_Route = Literal["", "after", "before"]
_ROUTES: tuple[tuple[str, _Route], ...] = (
    (
        r"^(?:where|which (?:way|direction))\b.*\b(?:go|went|head\w*|next|after\w*|end up|then)\b"
        r"|\b(?:c[ao]me back|been back|return\w*|again|since|later)\b",
        "after",
    ),
    (
        r"\bc[ao]me from\b|^(?:where|ha[sd]|have|was|did)\b.*\b(?:before|earlier|previously)\b",
        "before",
    ),
    (
        r"\b(?:similar|(?<!look )like|(?:where|when) else|anywhere else|elsewhere"
        r"|other (?:cam|sight)\w*|^follow|^track|route|path|more of)\b"
        r"|^find (?:him|her|this|that)\b",
        "",
    ),
)
_SIMILAR = re.compile(r"(?:(?:find|show|me|any|anything|anyone|more) )*similar(?: \w+)?\W*$")
_DETAILS = re.compile(
    r"^(?:tell (?:me|us) more|(?:(?:give|show) me |any )?(?:more |the )?(?:details?|info\w*)"
    r"|describe|what (?:else|exactly))(?: (?:about|on|of))?\W*$"
)
_ABOUT_EVENT = (Intent.COLOUR, Intent.HOW_LONG, Intent.WHEN, Intent.WHICH_CAMERA)
_NEIGHBOUR = re.compile(
    r"(?:(?P<what>what)(?: is| has)?(?: happened| came| was)?|(?P<who>who) (?:came|was(?: there)?)"
    r"|when was|show(?: me)?)? ?(?P<same>the )?(?:one |time )?"
    r"(?:(?P<before>before|earlier|previous)|after(?:wards)?|later|next|then)"
    r"(?: that| this)?(?: one| time)?(?: happened)?\W*"
)
_HAVE_NEIGHBOURS = (*_ABOUT_EVENT, Intent.ANY, Intent.FIRST, Intent.LAST)
"""After a list or a count, "before that" does not refer to one event."""


def read_neighbour(text: str, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of "the one before" or "what happened next?"; None for other sentences."""
    found = _NEIGHBOUR.fullmatch(text)
    if found is None:
        return None
    route: _Route = "before" if found["before"] else "after"
    plan = replace(previous_plan(context), event=_cited_id(context), route=route)
    asked = context.previous
    if not (asked and plan.event and (asked.event or asked.intent in _HAVE_NEIGHBOURS)):
        raise refusal(NOT_UNDERSTOOD)
    if found["who"] or (found["what"] and not found["same"]):
        labels = ("person",) if found["who"] else ()
        plan = QuestionPlan(
            intent=plan.intent,
            labels=labels,
            cameras=plan.cameras,
            groups=plan.groups,
            places=plan.places,
            event=plan.event,
            route=route,
        )
    elif asked.intent is Intent.SIMILAR:
        return replace(plan, intent=Intent.SIMILAR)  # "where did he go? And then?"
    return replace(
        plan,
        intent=Intent.LAST if found["before"] else Intent.FIRST,
        asks_who=bool(found["who"]),
        from_us=None,
        to_us=None,
        now=False,
        away=False,
        present=False,
        newest=False,
        one=False,
    )


def _cited_id(context: QuestionContext) -> str:
    return context.previous.cited or context.previous.event if context.previous else ""


def read_event_question(clause: Clause, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of a question about "it" or "that man"; None for other sentences."""
    text = _without_pointer(clause.text)
    if text is None or _names_other_object(clause, context):
        return None
    plan = replace(previous_plan(context), asks_who=False, versus=None, present=False)
    event = _cited_id(context)
    if plan.intent is Intent.LOOK_NOW:  # its words are a question, not a description
        plan = replace(plan, remainder=())
    if not event and not (plan.labels or plan.remainder or plan.is_recognised):
        raise refusal(NOT_UNDERSTOOD)
    for pattern, route in _ROUTES:
        if re.search(pattern, clause.text):
            return replace(
                clause.plan,
                intent=Intent.SIMILAR,
                labels=plan.labels,
                event=event,
                route=route,
                ever=bool(route) and not clause.text.startswith("wh"),  # a visit, not a way
            )
    intent = named_intent(text)
    if _means_several(clause.text, context.previous) or intent is Intent.COUNT:
        return read_fragment(replace(clause, text=text), context, "")
    plan = replace(plan, event=event)
    if text.startswith("who"):
        return replace(plan, intent=Intent.FIND, asks_who=True)
    if ACTION.match(text) or re.fullmatch(r"what \w+ do\W*", text):
        return replace(plan, intent=Intent.EVENT, action=True)
    if _DETAILS.match(text):
        return replace(plan, intent=Intent.EVENT)
    own = read_things(replace(clause, text=text))
    if intent is Intent.ANY and own.colours and not own.description and not own.labels:
        return replace(plan, intent=Intent.COLOUR)
    if intent is Intent.ANY and re.search(r"\bstill\b", text) and not own.remainder:
        return replace(plan, intent=intent, present=True)
    is_other = " or " in text or own.searches_text or own.from_us is not None
    if intent is Intent.ANY and (own.labels or own.remainder) and not is_other:
        return replace(
            merge_subject(replace(plan, intent=intent), own, f"{text} ones"), event=event
        )
    if intent is Intent.ANY or own.labels or own.words or own.from_us is not None:
        raise refusal(NOT_UNDERSTOOD)
    intent = Intent.WHEN if text.startswith("when") else intent
    return replace(plan, intent=intent if intent in _ABOUT_EVENT else Intent.EVENT)


def _means_several(text: str, asked: QuestionPlan | None) -> bool:
    is_one = asked and (asked.event or asked.action or asked.intent in (Intent.FIRST, Intent.LAST))
    return not is_one and bool(re.search(r"\b(?:they|them)\b", text))


def read_open_question(clause: Clause, context: QuestionContext) -> QuestionPlan | None:
    """Return the plan of "what kind of truck was it?"; None for other sentences."""
    if not (found := _OPEN.match(clause.text)) or _means_several(clause.text, context.previous):
        return None
    text = " ".join(filter(None, found.groups()))
    own = read_things(replace(clause, text=re.sub(r"\b(?:that|this|it)\b", "", text)))
    event, asked, is_weather = _cited_id(context), context.previous, _WEATHER.search(clause.text)
    is_named = own.cameras or own.from_us or own.words or own.colours
    if asked and event and not is_named and set(own.labels) <= set(asked.labels or own.labels):
        labels = () if is_weather else own.labels or asked.labels
        own = replace(previous_plan(context), event=event, labels=labels, versus=None, per="")
    elif own.searches_text or not (own.labels or (is_weather and own.cameras and own.from_us)):
        return None
    intent = Intent.EVENT if own.event else Intent.SUMMARY
    intent = Intent.COLOUR if named_intent(clause.text) is Intent.COLOUR else intent
    return replace(own, intent=intent, look=clause.original, asks_who=False, present=False)


def _names_other_object(clause: Clause, context: QuestionContext) -> bool:
    """Whether "that car" is not the cited event: it has its own camera, time or class."""
    if context.previous is None and re.search(r"\bth(?:at|is) \w", clause.text):
        is_named = any(kind_of(w) or w in SOUND_WORDS for w in split_words(clause.text))
        return is_named and bool(clause.plan.cameras or clause.plan.from_us)
    found = _POINTER.search(clause.text)
    labels = lexicon.labels_of(found[1]) if found and found[1] else ()
    if not labels or context.previous is None:
        return bool(labels and (clause.plan.cameras or clause.plan.from_us))
    earlier = context.previous.labels
    return bool(earlier) and set(similar_labels(labels[0])).isdisjoint(earlier)


def _without_pointer(text: str) -> str | None:
    """Return a text without its word for the cited event; None if it has none."""
    if _DETAILS.match(text) or _SIMILAR.match(text):
        return text
    found = _POINTER.search(text)
    if not found or _WEATHER.search(text) or SUBSET.search(text) or SHOW.match(text):
        return None
    before, after = text[: found.start()], text[found.end() :]
    is_relative = found[0].startswith("that") and re.search(r"(?:thing|events|clips|~) $", before)
    has_subject = any(kind_of(w) or lexicon.is_thing(w) for w in split_words(before))
    is_speech = found[0] == "they" and TEXT_CLASSES.intersection(map(kind_of, split_words(after)))
    noun = found[1] or ""
    if (
        is_relative
        or is_speech
        or (has_subject and not before.endswith("like "))
        or text.startswith("how does")
        or noun.endswith(("eone", "yone", "body"))
        or noun.startswith("cam")
    ):
        return None
    kept = "" if kind_of(noun) or noun in ("one", "event", "clip") else noun
    return " ".join(f"{before} {kept}{after}".split())
