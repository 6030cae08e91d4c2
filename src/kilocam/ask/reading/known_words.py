"""Tells whether the grammar has understood every word of a sentence."""

import calendar
import re
from collections.abc import Sequence

from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.plan import FOOTAGE_INTENTS, Intent, QuestionPlan
from kilocam.events.search import lexicon, vocabulary
from kilocam.events.search.place_words import PLACE_WORDS
from kilocam.events.search.time_parser import NUMBERS, WEEKDAYS
from kilocam.events.search.vocabulary import COLOURS, word_set

TIME_WORDS = word_set("""
    today yesterday tonight tomorrow morning afternoon evening night overnight midnight noon midday
    week weekend weekends weekday weekdays month year hour hours minute minutes seconds ago christmas
""").union(WEEKDAYS, (name.lower() for name in calendar.month_name[1:]))
CORE_WORDS = TIME_WORDS | COLOURS | word_set("""
    how many much long when what which where who was were did has there the this last first any
    anyone anybody anything someone somebody show find me alert notify tell know summary happened
    person people car cars truck trucks van vehicle vehicles dog cat animal animals bike bicycle
    camera door yard front back with without since between after before around from come came time
    times open at in on man woman package
""")  # fmt: skip
"""Most questions consist of these, so a typo is most likely one of them."""
_CONTENT_WORDS = lexicon.ALL_WORDS.union(
    vocabulary.SOUND_WORDS, vocabulary.SOUND_VERBS, vocabulary.EVENT_WORDS, PLACE_WORDS
)
KNOWN_WORDS = _CONTENT_WORDS.union(CORE_WORDS, NUMBERS, vocabulary.STOP_WORDS, word_set("""
    busiest busier busy quietest quieter compare compared versus than more fewer less least except
    excluding not nobody nothing until during while again once same only unusual suspicious important
    notification message warn send let want need recap motion movement licence license registration
    line zone cross crossed crosses crowd delete similar next neighbour neighbours glass whats didnt
    wasnt isnt hasnt werent dont doesnt mon tue tues wed weds thu thur thurs fri sat sun jan feb apr
    jun jul aug sep sept oct nov dec min mins sec secs hrs xmas ish approx arvo lol ugh omg hmm btw
    idk fyi asap cctv wifi app reg mum vis viz but per longer recognise tyre kerb centre
"""))  # fmt: skip
"""The words of questions in English."""
_LEADS = lexicon.LINKS - {"to", ","} | COLOURS | lexicon.SHADES | {*lexicon.VISIBLE_VERBS}
_NO_DESCRIPTION = word_set("""
    i me my we us you your it is was be been do did not why so sure sorry lol ugh idea chance way
    true mind please thanks quick bit exact ballpark figure question favour favor sec
""") - lexicon.LINKS  # fmt: skip
_MAX_LONE_WORDS = 3


def is_known(word: str) -> bool:
    """Whether a word in lower case is one of questions in English."""
    return word in KNOWN_WORDS or lexicon.singular(word) in KNOWN_WORDS


def find_unread_words(plan: QuestionPlan, sentence: str) -> list[str]:
    """The words that the grammar has neither known, nor found in the place of a description.

    "Surfboard" is read in "a man with a surfboard". "Swears" is not in "he swears a truck came".
    """
    is_text = plan.searches_text or plan.is_name or plan.is_foreign or plan.rules
    if is_text or plan.intent in (*FOOTAGE_INTENTS, Intent.LOOK_NOW):
        return []
    words = split_words(QUOTED.sub(" ", sentence.lower()))
    left = [each for each in plan.remainder if each in words and each not in lexicon.LINKS]
    if not plan.labels and len(left) <= _MAX_LONE_WORDS and _NO_DESCRIPTION.isdisjoint(left):
        left = [] if " ".join(left) in " ".join(words) else left  # the name of a thing
    is_terse = vocabulary.STOP_WORDS.isdisjoint(words)
    return [
        word for word in left
        if word in _NO_DESCRIPTION or not (is_terse or _describes(words, words.index(word), left))
    ]  # fmt: skip


def _describes(words: Sequence[str], at: int, left: Sequence[str]) -> bool:
    word, before = words[at], words[at - 1] if at else ""
    if lexicon.singular(word) in _CONTENT_WORDS or lexicon.kind_of(word) or not word.isalpha():
        return True
    after = next((e for e in words[at + 1 :] if e not in left or _is_noun(e)), "")
    if _is_noun(after) and not re.search(r"(?:one|body)$", after):
        return True
    has_subject = any(map(lexicon.kind_of, words[:at]))
    if not has_subject and any(map(lexicon.kind_of, words[at:])):
        return False  # it stands before the subject, and is no part of it
    if before in _LEADS or word.endswith("ing") or re.search(r"\d", before):
        return True
    return before in left and not lexicon.kind_of(before) and _describes(words, at - 1, left)


def _is_noun(word: str) -> bool:
    return bool(word) and (bool(lexicon.kind_of(word)) or lexicon.is_thing(word))
