"""Gives meaning to the words that are left of a sentence: colours, texts and a description.

Sentences, changed chips and plans of language models all pass through here, so equal words get
equal answers.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from kilocam.ask.grammar.description import describe, split_unseen
from kilocam.ask.grammar.noun_phrases import (
    find_subjects,
    is_verb,
    split_phrases,
    split_words,
    trim_links,
)
from kilocam.ask.grammar.refusals import NO_RELATION, refusal
from kilocam.ask.plan import FOOTAGE_INTENTS, MAX_SEARCH_WORDS, Intent, QuestionPlan
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import (
    CYCLIST,
    LINKS,
    UNKNOWN_THING,
    kind_of,
    labels_of,
    singular,
)
from kilocam.events.search.query_parser import similar_labels
from kilocam.events.search.vocabulary import (
    CAMERA_WORDS,
    CLOTHING_WORDS,
    COLOURS,
    MOTION_WORDS,
    PERSON_WORDS,
    SOUND_WORDS,
)

QUOTED = re.compile(r'"([^"]{1,100})"')
TOPIC_MARK = "about"
"""For speech and signs, words before this one describe the speaker or the sign."""
HEARD_MARK = "heard"
"""The other words name a sound."""
_DIRECTION = re.compile(r"\b(?:left to right|right to left)\b")
_RULE = re.compile(
    rf"\b(?:zones?|(?<!on the )lines?|rules?|cross(?:e[sd]|ing)?)\b|{_DIRECTION.pattern}"
)
_NEGATION = re.compile(r"(?<!\S)(?:(?:with |has )?no|not (?:wearing|carrying))(?= )")
_LEAVING = re.compile(r"exit\w*|left|leav\w*")
_NOT_SEARCHED = (LINKS | COLOURS | MOTION_WORDS | CLOTHING_WORDS | lexicon.SHADES).union(
    lexicon.LINGERING_VERBS, lexicon.PARTICLES, lexicon.BODY_STYLES, ("something", "right")
)


def apply_remainder(plan: QuestionPlan, remainder: Sequence[str]) -> QuestionPlan:
    """Return the plan with these words, and with all that follows from them and its classes.

    Raises:
        UnsupportedQuestion: they exclude a colour or a class.
    """
    text = " ".join(remainder).replace("\0", " ")
    words = split_words(QUOTED.sub(" ", text))
    plan = replace(
        plan,
        remainder=tuple(remainder),
        phrases=tuple(QUOTED.findall(text)),
        words=(),
        colours=(),
        any_colour=False,
        looks=(),
        motion=(),
        together=(),
        class_words=(),
        description="",
        body_styles=(),
        unseen="",
        rules=False,
        direction="",
        labels=tuple(sorted(plan.labels)),
    )
    if plan.is_foreign and not plan.labels:  # the words have no English meaning
        searched = tuple(word for word in words if word not in LINKS)
        return replace(plan, description=text, words=searched[:MAX_SEARCH_WORDS])
    if plan.intent in FOOTAGE_INTENTS:
        return replace(plan, words=tuple(word for word in words if word in CAMERA_WORDS))
    if plan.intent is Intent.LOOK_NOW:
        return replace(plan, description=" ".join(words))
    if plan.intent is Intent.ANY:
        plan = replace(plan, together=_needed_together(words, plan.labels))
    if plan.searches_text and not plan.together:
        return _apply_to_text(plan, words)
    if not plan.labels and (HEARD_MARK in words or SOUND_WORDS.intersection(words)):
        return replace(plan, words=tuple(w for w in words if w != HEARD_MARK and w not in LINKS))
    words = _NEGATION.sub("without", " ".join(words)).split()
    if "not" in words:
        raise refusal(NO_RELATION)
    return _apply_to_objects(plan, [lexicon.COLOUR_NAMES.get(word, word) for word in words])


def remove_words(plan: QuestionPlan, words: Collection[str]) -> QuestionPlan:
    """Return the plan without words that turned out to name a rule; its direction stays."""
    rest = trim_links([word for word in plan.remainder if word not in words])
    return replace(apply_remainder(plan, rest), direction=plan.direction)


def _apply_to_text(plan: QuestionPlan, words: list[str]) -> QuestionPlan:
    at = words.index(TOPIC_MARK) if TOPIC_MARK in words else 0
    return replace(
        plan,
        looks=tuple(word for word in words[:at] if word not in MOTION_WORDS),
        motion=tuple(word for word in words[:at] if word in MOTION_WORDS),
        words=tuple(word for word in words[at:] if word not in (TOPIC_MARK, "or")),
    )


def _apply_to_objects(plan: QuestionPlan, words: list[str]) -> QuestionPlan:
    text = " ".join(words)
    direction = _DIRECTION.search(text)
    whole = _with_subject(words, plan)
    seen, unseen, places = split_unseen(whole)
    # A count of all who were there is no count of those who left.
    counts_exits = plan.intent is Intent.COUNT and bool(plan.labels) and len(seen) == 1
    rules = bool(_RULE.search(text) or (counts_exits and any(map(_LEAVING.fullmatch, unseen))))
    colours = tuple(dict.fromkeys(_own_colours(seen))) if plan.labels or _are_colours(seen) else ()
    nouns = [word for word in whole if _is_class_word(word, plan)]
    searched = [
        word
        for word in (whole if rules else [*seen, *places])
        if word in words and word not in nouns and word not in _NOT_SEARCHED
    ]
    is_text = rules or plan.is_name or plan.searches_text or re.search(r"\d\d", text)
    return replace(
        plan,
        class_words=tuple(dict.fromkeys(nouns)),
        colours=colours,
        any_colour=len(colours) > 1 and "or" in words,
        words=tuple(dict.fromkeys(searched)),
        looks=tuple(sorted((PERSON_WORDS | CLOTHING_WORDS).intersection(words))),
        body_styles=tuple(sorted(lexicon.BODY_STYLES.intersection(map(singular, nouns)))),
        motion=tuple(word for word in seen if word in MOTION_WORDS),
        rules=rules,
        direction=direction[0].replace(" ", "_") if direction else "",
        description="" if is_text else describe(seen),
        unseen="" if rules else " ".join([*unseen, *places]),
    )


def _is_class_word(word: str, plan: QuestionPlan) -> bool:
    """Whether the classes say all that a text search could: not for "courier"."""
    labels = (*plan.labels, *(("person", "bicycle") if CYCLIST in plan.labels else ()))
    return not lexicon.is_visible_kind(word) and not set(labels_of(word)).isdisjoint(labels)


def _with_subject(words: list[str], plan: QuestionPlan) -> list[str]:
    """Add the noun of the plan's classes, unless the words have one that fits."""
    is_wild = lexicon.WILD_ANIMALS.intersection(map(singular, words))
    if not plan.labels or (is_wild and plan.class_names == ("animal",)):
        return words
    nouns = " or ".join(UNKNOWN_THING if e == UNKNOWN else e for e in plan.class_names).split()
    if subjects := find_subjects(words):
        at, named = subjects[0], set(labels_of(words[subjects[0]]))
        if named.intersection(plan.labels):
            return words
        if CYCLIST in plan.labels and named == {"person"}:
            return words if len(words) > at + 1 else [*words, "on", "a", "bicycle"]
        if named == {"person"} or named.intersection(similar_labels(plan.labels[0])):
            return [*words[:at], *nouns, *words[at + 1 :]]  # the class was changed
    at = next(
        (
            n
            for n, word in enumerate(words)
            if word in lexicon.PREPOSITIONS or is_verb([nouns[0], *words], n + 1)
        ),
        len(words),
    )
    if at and singular(words[at - 1]) in lexicon.GARMENTS:
        return [*nouns, "wearing", *words]
    if at and words[at - 1] != "delivery" and (subjects or lexicon.is_thing(words[at - 1])):
        return [*nouns, "with", *words]
    return [*words[:at], *nouns, *words[at:]]


def _are_colours(words: Sequence[str]) -> bool:
    return all(word in COLOURS or word in LINKS for word in words)


def _own_colours(words: Sequence[str]) -> Iterator[str]:
    """Yield the colours of the subject and its clothes, not those of what it carries."""
    for number, phrase in enumerate(split_phrases(words)):
        if phrase[0] == "without":
            return
        others = [w for w in phrase if not _are_colours([w]) and w not in lexicon.SHADES]
        if number == 0 or not others or singular(others[-1]) in lexicon.LARGE_GARMENTS:
            yield from (word for word in phrase if word in COLOURS)
        elif others[-1] not in MOTION_WORDS and any(map(kind_of, others)):
            return  # further colours are those of the other object


def _needed_together(words: Sequence[str], labels: Sequence[str]) -> tuple[tuple[str, ...], ...]:
    """Return the labels of each thing, if there are several that "or" does not join."""
    things: list[set[str]] = []
    end = 0
    for at, word in enumerate(words):
        named = set(labels).intersection(labels_of(word))
        if not named:
            continue
        between = [each for each in words[end:at] if each not in lexicon.ARTICLES | COLOURS]
        end = at + 1
        if things and (between[-1:] == ["or"] or (between == [","] and "or" in words[end:])):
            things[-1] |= named
        elif named not in things:
            things.append(named)
    return tuple(tuple(sorted(each)) for each in things) if len(things) > 1 else ()
