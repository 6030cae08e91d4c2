"""Finds what a sentence is about: the classes of its subject, and the words that are left."""

import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.grammar.noun_phrases import find_subjects, split_phrases, split_words, trim_links
from kilocam.ask.grammar.refusals import NO_NUMBER, NO_RELATION, refusal
from kilocam.ask.grammar.remainder import HEARD_MARK, TOPIC_MARK, apply_remainder
from kilocam.ask.plan import TEXT_CLASSES, ImpossibleQuestion, Intent, QuestionPlan, group_labels
from kilocam.core.languages import translatable
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import (
    ARTICLES,
    CLASS_GROUPS,
    CONJUNCTIONS,
    CYCLIST,
    LINKS,
    PREPOSITIONS,
    TEXT_AND_AUDIO_CLASSES,
    kind_of,
    labels_of,
    singular,
)
from kilocam.events.search.named_cameras import CAMERA_MARK
from kilocam.events.search.place_words import is_place
from kilocam.events.search.query_parser import parse_query, topic_words
from kilocam.events.search.time_parser import NUMBERS
from kilocam.events.search.vocabulary import (
    CLOTHING_WORDS,
    COLOURS,
    IGNORED_WORDS,
    MOTION_WORDS,
    PERSON_WORDS,
    SOUND_VERBS,
    SOUND_WORDS,
    STOP_WORDS,
)

_FRAME = (
    IGNORED_WORDS | STOP_WORDS | lexicon.PRESENCE_VERBS | lexicon.FILLERS | LINKS | {CAMERA_MARK}
)
"""Words of the question itself, not of what it looks for."""
_CONTENT_IN_PAIRS = re.compile(
    r"long (?:hair|coat|dress|skirt|beard|sleeves)|first aid|(?:pick|picked) (?:up|the|a)"
    r"|(?:look|looked) (?:in|into|inside|through)|right to"
)
_LETTERING = re.compile(r"\b(?:signs?|plates?|lettering|written)\b")
_MENTIONED = re.compile(r"\b(?:sa(?:id|ys?)|mention\w*|talk\w*|speak\w*|spoken?|signs?|with)\b")
"""Somebody who mentions an alarm did not hear one; a man with a horn is seen, not heard."""
_SPEAKER = re.compile(
    r"\b(?:did|does|do|has) (?:the|an?) ([a-z]+)\b.* (?:sa[iy]|mention|shout|sp[eo]|talk)"
)
_SAID_WORDS = re.compile(
    rf"((?:one|body) sa(?:id|ys?)) (?!(?:{'|'.join(sorted(LINKS))}|about|\w+thing)\b)(?=\w+ \w)"
)
"""In "did somebody say red van stolen", no van is looked for."""
_RIDING = re.compile(
    r"\b(?:(?:rid(?:e|es|ing)|rode)(?: on)?|on) (?:(?:an?|the|his|her|their) )?"
    r"(?:bike|bicycle|cycle)s?\b|\b(?:cycling|cycled|biking)\b"
)
_MIXED_COLOURS = translatable(
    "I can't tell which colour goes with which thing. Ask for one of them."
)
_NAME = re.compile(r"\b(?:did|has|was|is|see|seen|when) ([^\W\d]+)\b")


def is_content(word: str) -> bool:
    """Whether a word can tell what is looked for."""
    return word not in _FRAME


def read_subject(text: str, plan: QuestionPlan) -> QuestionPlan:
    """Return the plan with the classes and the remainder of a text without times.

    Raises:
        UnsupportedQuestion: one plan cannot describe its things.
    """
    phrases = [f'"{each}"' for each in plan.phrases]
    text = re.sub(r"\btalk\w* on\b", "on", text)  # the phone
    every = split_words(text)
    words = _content(every)
    heard = [w for w in words if w not in LINKS and w not in SOUND_VERBS and not kind_of(w)]
    is_heard = re.search(r"\bhear(?:d|s|ing)?\b", text)
    if heard and (is_heard or SOUND_WORDS.intersection(heard)) and not _MENTIONED.search(text):
        mark = [] if SOUND_WORDS.intersection(heard) else [HEARD_MARK]
        return apply_remainder(replace(plan, labels=()), [*heard, *mark, *phrases])
    is_held = re.search(r"\b(?:hold|carr)\w+ an? sign", text)
    if TEXT_AND_AUDIO_CLASSES.intersection(map(kind_of, every)) and not is_held:
        labels, words = _read_text(text, words, plan)
        return apply_remainder(replace(plan, labels=labels), [*words, *phrases])
    labels, words = _read_objects(words, plan)
    name = next((each for each in _NAME.findall(text) if [each] == words[:1]), "")
    is_known = lexicon.is_thing(name) or name in lexicon.BRANDS or name.endswith(("ing", "ed"))
    plan = replace(plan, labels=labels, is_name=bool(name and not labels and not is_known))
    plan = apply_remainder(plan, [*words, *phrases])
    if plan.candidate_labels != plan.labels and set(plan.words) - set(plan.unseen.split()):
        # The further words decide, so the wider choice also suits a search without a model.
        plan = apply_remainder(replace(plan, labels=plan.candidate_labels), plan.remainder)
    shorter = apply_remainder(plan, [*_without_plain_nouns(words, plan), *phrases])
    return shorter if shorter == plan else plan


def _content(words: Sequence[str]) -> list[str]:
    """Keep the words with content, and the links that lead to them."""
    kept, links = list[str](), list[str]()
    for at, word in enumerate(words):
        before = words[at - 1] if at else ""
        if is_content(word) or kind_of(word) or (kept and _is_content_here(words, at)):
            kept += [*_last_links(links), word]
            links = []
        elif word in LINKS:
            links.append(word)
        elif word in (CAMERA_MARK, "here", "it", "them", "camera", "cameras") or not kept:
            links = []
        elif word == "past":
            links.append("near")
        elif word in ("one", "ones") and before in COLOURS and "and" in kept:
            raise refusal(_MIXED_COLOURS)
    return _subject_first(kept)


def _is_content_here(words: Sequence[str], at: int) -> bool:
    """Whether a word of the frame has content in this place: "long hair", "pick up"."""
    before, word = words[at - 1], words[at]
    is_object = word in ("something", "anything")
    if before in lexicon.HANDLING_VERBS and (is_object or word in lexicon.PARTICLES):
        return True
    if before in lexicon.VISIBLE_VERBS:
        return is_object or (word == "down" and "the" not in words[at:])
    return (
        (before in ("a", "an") and word.endswith("ing") and word != "recording")
        or (before, word) in (("to", "right"), ("the", "back"))
        or bool(_CONTENT_IN_PAIRS.fullmatch(" ".join(words[at : at + 2])))
    )


def _last_links(links: Sequence[str]) -> list[str]:
    """Of "by with a", which is left of "came by with a", only "with a" belongs to the noun."""
    starts = [at for at, word in enumerate(links) if word in PREPOSITIONS or word == "wearing"]
    joints = [at for at, word in enumerate(links) if word in CONJUNCTIONS]
    return list(links[max([*starts, *joints], default=0) :])


def _subject_first(words: list[str]) -> list[str]:
    """Remove links before the subject; a place before it goes to the end."""
    start = next((at for at, word in enumerate(words) if word not in LINKS), 0)
    links, rest = words[:start], words[start:]
    noun = next((at for at, word in enumerate(rest) if kind_of(word)), None)
    if noun is None:
        is_attribute = {"with", "without", "wearing"}.intersection(links) or any(
            map(is_place, rest[:2])
        )
        return (
            words if is_attribute and PREPOSITIONS.union({"wearing"}).intersection(links) else rest
        )
    if (
        noun
        and rest[0] in lexicon.UNSEEN_VERBS
        and ARTICLES.issuperset(rest[1:noun])
        and (kind_of(rest[noun]) == "person" or rest[0] == "entered")
    ):
        return [rest[noun], rest[0], *rest[noun + 1 :]]  # the order of words in other languages
    return words if "without" in links else rest


def _read_objects(words: list[str], plan: QuestionPlan) -> tuple[tuple[str, ...], list[str]]:
    if "," in words and lexicon.GARMENTS.intersection(words[words.index(",") :]):
        at = words.index(",")  # "male, grey hoodie"
        if kind_of(words[at - 1]) == "person":
            words = [*words[:at], "with", *words[at + 1 :]]
    subjects = find_subjects(words)
    nouns = [at for at, word in enumerate(words) if kind_of(word)]
    before = set(words[: subjects[0]] if subjects else ())
    if plan.intent is Intent.FIND:  # a list may have more than was asked for, a "yes" may not
        before -= lexicon.UNSEEN_QUALITIES
    if any(word in NUMBERS or re.fullmatch(r"\d\d?", word) for word in before):
        raise refusal(NO_NUMBER)
    if not subjects:
        first = split_phrases(words)[0] if words else [""]
        return ("person",) if singular(first[-1]) in lexicon.GARMENTS else (), words
    labels = _labels(words, subjects)
    parts = split_phrases(words)
    listed = [each for each in parts[1:] if each[0] in CONJUNCTIONS]
    is_repeated = any(kind_of(each[-1]) == kind_of(words[subjects[0]]) for each in listed)
    has_colour = COLOURS.intersection(words)
    if has_colour and (len(group_labels(labels)) > 1 or (is_repeated and "and" in words)):
        raise refusal(_MIXED_COLOURS)
    is_list = 0 < len(listed) == len(parts) - 1 and not plan.phrases
    if is_list and any(lexicon.is_thing(each[-1]) for each in parts):
        raise refusal(NO_RELATION)  # "people or packages"
    after = words[subjects[-1] + 1 :]
    if labels == ("person",) and (other := _read_rider(words, subjects[0]) or _read_left(after)):
        return other
    if plan.intent is Intent.ANY and not has_colour and "without" not in words:
        ends = {each[-1] for each in parts}
        others = [at for at in nouns if at > subjects[-1] and words[at] in ends]
        is_carried = any(kind_of(words[at]) in ("bag", "backpack", "handbag") for at in others)
        if not is_carried or after[0] in lexicon.HANDLING_VERBS:  # detectors miss carried bags
            return _labels(words, [*subjects, *others]), words
    return labels, words


def _read_rider(words: Sequence[str], subject: int) -> tuple[tuple[str, ...], list[str]] | None:
    """A person on a bicycle is a cyclist."""
    text, noun = " ".join(words), words[subject]
    if not _RIDING.search(text):
        return None
    if singular(noun) in lexicon.VISIBLE_KINDS:
        return (CYCLIST,), _RIDING.sub("riding a bike", text).split()
    return (CYCLIST,), [CYCLIST if word == noun else word for word in _RIDING.sub("", text).split()]


def _read_left(words: Sequence[str]) -> tuple[tuple[str, ...], list[str]] | None:
    """If somebody "left a bike", the bicycle is what cameras see."""
    if not words or not (words[0] in lexicon.PLACING_VERBS or words[0] == "parked"):
        return None
    thing = _subject_first([word for word in words[1:] if word not in lexicon.PARTICLES])
    found = find_subjects(thing)
    if not found or words[1] in PREPOSITIONS:
        return None
    thing.insert(found[-1] + 1, "parked" if words[0] == "parked" else "left")
    return _labels(thing, found), thing


def _labels(words: Sequence[str], positions: Sequence[int]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(label for at in positions for label in labels_of(words[at])))


def _without_plain_nouns(words: Sequence[str], plan: QuestionPlan) -> list[str]:
    """Remove the nouns that only repeat the classes; a text search needs them as they are typed."""
    plain = [
        at
        for at in find_subjects(words)
        if singular(words[at]) not in lexicon.BODY_STYLES
        and (not plan.words or words[at] in CLASS_GROUPS or kind_of(words[at]) == "person")
    ]
    if not plain:
        return list(words)
    return trim_links([*words[: plain[0]], *words[plain[-1] + 1 :]])


def _read_text(
    text: str, content: list[str], plan: QuestionPlan
) -> tuple[tuple[str, ...], list[str]]:
    """Read a question about speech, signs or sounds."""
    text = _SAID_WORDS.sub(r"\1 about ", text)
    query = parse_query(text, cameras=(), now_us=0)
    labels = query.labels
    if set(labels) >= TEXT_CLASSES and _LETTERING.search(text):  # a sign "says" something
        labels = tuple(label for label in labels if label != "speech")
    if re.search(r"\bplates?\b", text) and "text" in labels and set(labels) - TEXT_CLASSES:
        if not plan.phrases and not re.search(r"\d", " ".join(query.words)):
            raise refusal(translatable("I read number plates, but I can't tell whose they are."))
        labels = ("text",)  # the plate is searched, not the car
    if set(labels) - TEXT_AND_AUDIO_CLASSES:
        if plan.intent is Intent.ANY and "or" not in content:
            return labels, content
        if not CONJUNCTIONS.intersection(content):
            raise refusal(NO_RELATION)
    topics = topic_words(text)
    used = set(split_words(text)) - topics
    looks = [
        *sorted((PERSON_WORDS | CLOTHING_WORDS) & used),
        *(word for word in query.words if word in (COLOURS | MOTION_WORDS) & used),
    ]
    words = [
        word
        for word in query.words
        if word not in looks and word not in IGNORED_WORDS and (word in topics or is_content(word))
    ]
    if "speech" in labels and (speaker := _SPEAKER.search(text)) and speaker[1] in words:
        reason = translatable("I can't tell who somebody is, so not who spoke.")
        raise refusal(reason, ImpossibleQuestion)
    if plan.intent is Intent.ALERT:  # only alerts have alternatives
        words = trim_links([word for word in split_words(text) if word in (*words, "or")])
        words = words[words[:1] == ["or"] :]
    return labels, [*looks, TOPIC_MARK, *words] if looks else words
