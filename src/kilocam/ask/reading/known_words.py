"""Tells whether the grammar has understood every word of a sentence."""

import calendar
import re
from collections.abc import Sequence

from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.plan import FOOTAGE_INTENTS, Intent, QuestionPlan
from kilocam.ask.reading.word_lists import CHATTY, is_word
from kilocam.core.languages import ENGLISH
from kilocam.events.search import lexicon, vocabulary
from kilocam.events.search.place_words import PLACE_WORDS, is_place
from kilocam.events.search.time_parser import NUMBERS, WEEKDAYS
from kilocam.events.search.vocabulary import COLOURS, word_set

TIME_WORDS = word_set("""
    today yesterday tonight tomorrow morning afternoon evening night overnight midnight noon midday
    week weekend weekends weekday weekdays month year hour hours minute minutes seconds ago christmas
""").union(WEEKDAYS, (name.lower() for name in calendar.month_name[1:]))
CORE_WORDS = TIME_WORDS | COLOURS | word_set("""
    how many much long when what which where who was were did has there the this last first any
    anyone anybody anything someone somebody show find me alert notify tell know summary happened
    person people car cars truck trucks van lorry gate dock please vehicle vehicles dog cat animal animals bike bicycle
    camera door yard front back with without since between after before around from come came time
    times open at in on man woman package
""")  # fmt: skip
"""Most questions consist of these, so a typo is most likely one of them."""
_CONTENT_WORDS = lexicon.ALL_WORDS.union(
    vocabulary.SOUND_WORDS, vocabulary.SOUND_VERBS, vocabulary.EVENT_WORDS, PLACE_WORDS, word_set("""
        big small little large huge tiny tall short old young elderly bald blond blonde thin fat
        heavy dirty wet naked armed masked hooded gold golden tan beige cream wild electric school
        sports food ice tow security service emergency loud broken glass barefoot asleep shutter
    """),
)  # fmt: skip
KNOWN_WORDS = _CONTENT_WORDS.union(CORE_WORDS, NUMBERS, vocabulary.STOP_WORDS, word_set("""
    busiest busier busy quietest quieter compare compared versus than more fewer less least except
    excluding not nobody nothing until during while again once same only unusual suspicious important
    notification message warn send let want need recap motion movement licence license registration
    line zone cross crossed crosses crowd delete similar next neighbour neighbours glass theres whats didnt
    wasnt isnt hasnt werent dont doesnt mon tue tues wed weds thu thur thurs fri sat sun jan feb apr
    jun jul aug sep sept oct nov dec min mins sec secs hrs xmas ish approx arvo lol ugh omg hmm btw
    idk fyi asap cctv wifi app reg mum why eve easter halloween boxing thanksgiving whereabouts inform vis viz ping dm but per longer recognise tyre kerb centre
"""))  # fmt: skip
"""The words of questions in English."""
_LEADS = (
    lexicon.LINKS - {"to", ","}
    | COLOURS
    | lexicon.SHADES
    | {*lexicon.VISIBLE_VERBS, *lexicon.COLOUR_NAMES}
)
_WEAK_LEADS = word_set("and or of for")
_HAS_THINGS = word_set("with without wearing carrying holding")
_NO_DESCRIPTION = word_set("""
    i me my we us you your it is was be been do did not why so sure sorry lol ugh idea chance way
    true mind please thanks quick bit exact ballpark figure question favour favor sec good whatever missing lost
    status live pull
""") - lexicon.LINKS  # fmt: skip
_LIKE_TIME = re.compile(r"\d{1,2}(?:[a-z]{0,4}|h\d\d)(?:-\d{1,2}[a-z]{0,2})?")
_EXACT_FRAME = re.compile(r"\bhow (?:many|long|often)\b|\bfirst\b(?! (?:floor|aid|door|gate)\b)")
_PERSONAL = re.compile(r"\b\w+ing (?:to |about )?(?:me|us)\b|\bwith the \w+ of\b")
_MAX_LONE_WORDS = 3


def is_known(word: str) -> bool:
    """Whether a word in lower case is one of questions in English."""
    return word in KNOWN_WORDS or lexicon.singular(word) in KNOWN_WORDS


def find_unread_words(plan: QuestionPlan, sentence: str) -> list[str]:
    """The words that the grammar has neither known, nor found in the place of a description.

    "Surfboard" is read in "a man with a surfboard". "Swears" is not in "he swears a truck came".
    """
    is_text = plan.searches_text or plan.is_foreign or plan.rules
    if is_text or plan.intent in (*FOOTAGE_INTENTS, Intent.LOOK_NOW):
        return []
    words = split_words(QUOTED.sub(" ", sentence.lower()))
    left = [each for each in plan.remainder if each in words and each not in lexicon.LINKS]
    has_lost_subject = not plan.labels and any(map(lexicon.kind_of, left))
    if has_lost_subject and plan.unseen and left[0] in lexicon.UNSEEN_VERBS:
        return left[:1]
    if lost := _find_lost_frame(plan, " ".join(words)):
        return [lost]
    if plan.remainder and plan.remainder[-1].endswith("'s"):
        return [plan.remainder[-1]]
    if "," in plan.remainder and plan.unseen and not plan.labels:
        return plan.unseen.split()
    if not plan.labels and len(left) <= _MAX_LONE_WORDS and _NO_DESCRIPTION.isdisjoint(left):
        is_thing = " ".join(left) in " ".join(words) and not re.fullmatch(
            rf"{_LIKE_TIME.pattern}|\w+iest", "".join(left)
        )
        left = [] if is_thing else left
    return [
        word for word in left
        if word in _NO_DESCRIPTION or not _describes(words, words.index(word), left)
    ]  # fmt: skip


def _find_lost_frame(plan: QuestionPlan, text: str) -> str:
    """A word such as "who" or "first", which the grammar knows, but has not applied."""
    is_heard = vocabulary.SOUND_WORDS.intersection(plan.words)
    is_list = plan.intent in (Intent.FIND, Intent.ANY, Intent.SUMMARY) and not plan.related
    lost = (
        (not (plan.labels or is_heard or plan.event) and re.search(r"\bwho\b", text))
        or (is_list and _EXACT_FRAME.search(text))
        or (plan.description and _PERSONAL.search(text))
    )
    return lost[0] if lost else ""


def has_doubtful_subject(plan: QuestionPlan) -> bool:
    """Whether it looks for "an account" or "the story", which may be words of the request."""
    if plan.labels or plan.phrases or plan.is_name or plan.intent is Intent.LOOK_NOW:
        return False
    return bool(plan.description) and not any(map(is_known, plan.words))


def _describes(words: Sequence[str], at: int, left: Sequence[str]) -> bool:
    word, before = words[at], words[at - 1] if at else ""
    if is_place(word) and (lexicon.kind_of(before) or before in ("and", "or")):
        return lexicon.is_thing(word)
    if lexicon.singular(word) in _CONTENT_WORDS or lexicon.kind_of(word) or word.endswith("'s"):
        return True
    if re.search(r"\d", word):  # a plate, or a number on a sign
        return not _LIKE_TIME.fullmatch(word)
    after = next((e for e in words[at + 1 :] if e not in left or _is_noun(e)), "")
    is_attribute = _is_noun(after) and not re.search(r"(?:one|body)$", after)
    if is_attribute and (
        before in _LEADS
        or lexicon.singular(after) in lexicon.GARMENTS
        or not is_word(word, ENGLISH, CHATTY)
    ):
        return not word.endswith("ly")
    has_subject = any(map(_is_noun, words[:at])) or "who" in words[:at]
    if not has_subject and any(map(lexicon.kind_of, words[at:])):
        return False  # it stands before the subject, and is no part of it
    if before in _WEAK_LEADS or (before in lexicon.ARTICLES and words[at - 2] in _WEAK_LEADS):
        return not has_subject or not _HAS_THINGS.isdisjoint(words[:at])  # "with a mop and bucket"
    if word.endswith("ed") and before not in _LEADS:
        return False
    if (
        before in _LEADS
        or before in PLACE_WORDS
        or word.endswith("ing")
        or re.search(r"\d", before)
    ):
        return True
    follows_subject = lexicon.kind_of(before) and lexicon.PREPOSITIONS.isdisjoint(
        words[max(at - 4, 0) : at]
    )
    if follows_subject:
        return any(re.search(r"\d", each) for each in words[at + 1 : at + 2])  # a plate
    return before in left and _describes(words, at - 1, left)


def _is_noun(word: str) -> bool:
    return bool(word) and (bool(lexicon.kind_of(word)) or lexicon.is_thing(word))
