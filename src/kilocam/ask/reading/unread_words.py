"""Tells whether the grammar has understood every word of a sentence.

An unknown word is understood where a description stands: "surfboard" in "a man with a surfboard",
but not "swears" in "he swears a truck came".
"""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise

from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.grammar.times import USUALLY
from kilocam.ask.plan import FOOTAGE_INTENTS, Intent, QuestionPlan
from kilocam.ask.question_language import TranslatedQuestion
from kilocam.ask.reading.word_lists import CHATTY, CONTENT_WORDS, is_known, is_word
from kilocam.core.languages import ENGLISH
from kilocam.events.search import lexicon
from kilocam.events.search.lexicon import ARTICLES, LINKS, kind_of, singular
from kilocam.events.search.named_cameras import CAMERA_MARK
from kilocam.events.search.place_words import PLACE_WORDS, is_place
from kilocam.events.search.query_parser import correct_spelling
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS, STOP_WORDS, word_set

_LEADS = (LINKS - {"to", ","}).union(
    COLOURS, lexicon.SHADES, lexicon.VISIBLE_VERBS, lexicon.COLOUR_NAMES
)
"""A description follows these."""
_WEAK_LEADS = word_set("and or of for")
_HAS_THINGS = word_set("with without wearing carrying holding")
_NO_DESCRIPTION = word_set("""
    i me we us you it is was be been do did not why so sure sorry lol ugh idea chance way true mind
    please thanks quick bit exact ballpark figure question favour favor sec good whatever missing
    lost hour minute check status live pull dear
""")
_PLAIN_WORDS = (STOP_WORDS | LINKS | {CAMERA_MARK}) - {"every", "can", "could"} | word_set("""
    how many number count long often first last latest recent time times colour color busiest
    quietest hour per each most more fewer than vs versus compare summary happened anything
    tell list give about only just here come came visit visited arrive arrived stay stayed
    he she him them one ones offline online recording working status said say says heard
""")
"""The plan or its answer has all that these say."""
_QUESTION_WORDS = word_set("how what when where which who")
_LIKE_TIME = re.compile(r"\d{1,2}(?:[a-z]{0,4}|h\d\d)(?:-\d{1,2}[a-z]{0,2})?")
_MAX_LONE_WORDS = 3


def find_unread_words(plan: QuestionPlan, sentence: TranslatedQuestion) -> list[str]:
    """The words of a sentence, in English, that its plan has not applied as they were meant."""
    is_text = plan.searches_text or plan.is_foreign or plan.rules
    if is_text or plan.further.state_box or plan.intent in (*FOOTAGE_INTENTS, Intent.LOOK_NOW):
        return []
    words = split_words(correct_spelling(QUOTED.sub(" ", sentence.english.lower())))
    left = [each for each in plan.remainder if each in words and each not in LINKS]
    for pattern in _unapplied_patterns(plan):
        if found := re.search(pattern, " ".join(words)):
            return [found[0]]
    if left and _has_false_subject(plan, left):
        return left[:1]
    unread = (
        []
        if _is_lone_thing(plan, words, left)
        else [
            word
            for word in left
            if word in _NO_DESCRIPTION or not _describes(words, words.index(word), left)
        ]
    )
    return unread or _find_foreign_subject(plan, sentence, words)


def has_applied_all(plan: QuestionPlan, words: Sequence[str]) -> bool:
    """Whether a plan has surely applied each word; `words` lack the cameras and the time."""
    if plan.motion or plan.unseen or plan.is_foreign or plan.is_name or plan.guesses_hours:
        return False
    own = [*plan.phrases, plan.plate_words, *plan.further.names, *plan.further.states]
    own += [each for each in plan.remainder if plan.searches_text or is_known(each)]
    known = _PLAIN_WORDS.union(split_words(" ".join([*own, plan.further.state_box]).lower()))
    # The rules for alerts and topics leave no word out.
    return bool(plan.intent is Intent.ALERT or plan.topic) or (
        sum(each in _QUESTION_WORDS for each in words) <= 1
        and all(each in known or (kind_of(each) and each != "traffic") for each in words)
    )


def has_doubtful_subject(plan: QuestionPlan) -> bool:
    """Whether it looks for "an account" or "the story", which may be words of the request."""
    return bool(plan.description) and not (
        plan.is_recognised
        or plan.labels
        or plan.phrases
        or plan.is_name
        or plan.intent is Intent.LOOK_NOW
        or any(map(is_known, plan.words))
    )


def _unapplied_patterns(plan: QuestionPlan) -> Iterator[str]:
    """Words such as "who" and "first" that the grammar knows, but this plan has no part for."""
    yield r"^how(?= (?:\w+ )?(?:do|should|can) i\b(?! (?:have|get|see)))"
    if not (
        plan.labels or plan.event or plan.is_recognised or SOUND_WORDS.intersection(plan.words)
    ):
        yield r"\bwho\b"
    if plan.intent in (Intent.FIND, Intent.ANY, Intent.SUMMARY) and not plan.related:
        yield r"\bhow (?:many|long|often)\b|\bfirst\b(?! (?:floor|aid|door|gate)\b)"
    if plan.intent not in (Intent.BUSIEST, Intent.ALERT) and not plan.per:
        yield USUALLY
    if plan.intent is Intent.WHEN:  # "when a car comes" is half an alert
        yield r"^when(?= (?:an?|the|some\w+) (?!.*(?:ed|was|came)\b))"
    if has_doubtful_subject(plan):  # nobody is given what pictures show
        yield r"(?<=\bgive me the )\w+"
    if plan.description:
        yield r"\b\w{2,}ing (?:to |about )?(?:me|us)\b|\bwith the \w+ of\b"
        if "without" not in plan.remainder and not plan.further.excluded_classes:
            yield "without"


def _has_false_subject(plan: QuestionPlan, left: Sequence[str]) -> bool:
    """Whether a verb, an owner or another clause stands where the subject should."""
    if plan.labels:  # "the fence is broken, cars yesterday"
        return "," in plan.remainder and singular(left[0]) in lexicon.THINGS
    is_verb = left[0] in lexicon.UNSEEN_VERBS and any(map(kind_of, left))
    return left[-1].endswith("'s") or bool(plan.unseen and (is_verb or "," in plan.remainder))


def _is_lone_thing(plan: QuestionPlan, words: Sequence[str], left: Sequence[str]) -> bool:
    """Whether a few adjacent words are all that is looked for: "garden gnome yesterday"."""
    text = " ".join(left)
    is_name = len(left) <= _MAX_LONE_WORDS and text in " ".join(words)
    is_other = _LIKE_TIME.fullmatch(text) or text.endswith("iest") or _NO_DESCRIPTION & {*left}
    return is_name and not (plan.labels or is_other)


def _find_foreign_subject(
    plan: QuestionPlan, sentence: TranslatedQuestion, words: Sequence[str]
) -> list[str]:
    """An untranslated first word without an article may as well be a command or a name."""
    if sentence.language == ENGLISH and len(words) > 2:
        return [each for each in words[:1] if not each.isascii() and each in plan.description]
    if plan.labels or len(sentence.words) < 2 or not plan.description:
        return []
    return [
        word
        for before, word in pairwise(["", *words])
        if word in sentence.unknown_words
        and word == plan.remainder[0]
        and before not in ARTICLES | {"me", "many"}
    ]


def _describes(words: Sequence[str], at: int, left: Sequence[str]) -> bool:
    word, before = words[at], words[at - 1] if at else ""
    if is_place(word) and (kind_of(before) or before in ("and", "or")):
        return lexicon.is_thing(word)
    if singular(word) in CONTENT_WORDS or kind_of(word) or word.endswith("'s"):
        return True
    if _has_digit(word):  # a plate, or a number on a sign
        return not _LIKE_TIME.fullmatch(word)
    noun = next((e for e in words[at + 1 :] if e not in left or _is_noun(e)), "")
    if _is_noun(noun) and not noun.endswith(("one", "body")):
        is_attribute = before in _LEADS or singular(noun) in lexicon.GARMENTS
        if is_attribute or not is_word(word, ENGLISH, CHATTY):
            return not word.endswith("ly")
    return _continues_description(words, at, left)


def _continues_description(words: Sequence[str], at: int, left: Sequence[str]) -> bool:
    word, before = words[at], words[at - 1] if at else ""
    has_subject = any(map(_is_noun, words[:at])) or "who" in words[:at]
    if not has_subject and any(map(kind_of, words[at:])):
        return False  # it stands before the subject, and is no part of it
    if before in _WEAK_LEADS or (before in ARTICLES and words[at - 2] in _WEAK_LEADS):
        return not has_subject or not _HAS_THINGS.isdisjoint(words[:at])  # "with a mop and bucket"
    if before in _LEADS or word.endswith(("ing", "ed")):
        return before in _LEADS or word.endswith("ing")
    if _has_digit(before) or (before in PLACE_WORDS and before in left):
        return True
    if kind_of(before) and lexicon.PREPOSITIONS.isdisjoint(words[max(at - 4, 0) : at]):
        return any(map(_has_digit, words[at + 1 : at + 2]))  # only a plate follows the subject
    return before in left and _describes(words, at - 1, left)


def _is_noun(word: str) -> bool:
    return bool(word) and (bool(kind_of(word)) or lexicon.is_thing(word))


def _has_digit(word: str) -> bool:
    return any(map(str.isdigit, word))
