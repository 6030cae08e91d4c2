"""The words of questions in English, and those of whole languages with their frequencies."""

import calendar
from functools import cache

from kilocam.events.search import lexicon, vocabulary
from kilocam.events.search.place_words import PLACE_WORDS
from kilocam.events.search.time_parser import NUMBERS, WEEKDAYS
from kilocam.events.search.vocabulary import COLOURS, word_set

TIME_WORDS = word_set("""
    today yesterday tonight tomorrow morning afternoon evening night overnight midnight noon midday
    week weekend weekends weekday weekdays month year hour hours minute minutes seconds ago
    christmas
""").union(
    WEEKDAYS, (f"{each}s" for each in WEEKDAYS), (name.lower() for name in calendar.month_name[1:])
)
CORE_WORDS = (
    TIME_WORDS
    | COLOURS
    | word_set("""
    how many much long when what which where who was were did has there the this last first any
    anyone anybody anything someone somebody show find me alert notify tell know summary happened
    person people car cars truck trucks compare busiest notification van lorry gate dock please
    vehicle vehicles dog cat animal animals bike bicycle camera door yard front back with without
    since between after before around from come came time times open at in on man woman package
""")
)
"""Most questions consist of these, so a typo is most likely one of them."""
CONTENT_WORDS = lexicon.ALL_WORDS.union(
    vocabulary.SOUND_WORDS,
    vocabulary.SOUND_VERBS,
    vocabulary.EVENT_WORDS,
    PLACE_WORDS,
    word_set("""
        big small little large huge tiny tall short old young elderly bald blond blonde thin fat
        heavy dirty wet naked armed masked hooded gold golden tan beige cream wild electric school
        sports food ice tow security service emergency loud broken glass barefoot asleep shutter
        known familiar barrier detector smash shatter occupied
    """),
)
KNOWN_WORDS = CONTENT_WORDS.union(
    CORE_WORDS,
    NUMBERS,
    vocabulary.STOP_WORDS,
    word_set("""
    busiest busier busy quietest quieter compare compared versus than more fewer less least except
    excluding not nobody nothing until during while again once same only unusual suspicious
    important notification message warn send let want need recap motion movement licence license
    registration line zone cross crossed crosses crowd delete similar next neighbour neighbours
    glass theres whats didnt wasnt isnt hasnt werent dont doesnt mon tue tues wed weds thu thur
    thurs fri sat sun jan feb apr jun jul aug sep sept oct nov dec min mins sec secs hrs xmas ish
    approx arvo lol ugh omg hmm btw idk fyi asap cctv wifi app reg mum why eve easter halloween
    boxing thanksgiving whereabouts inform vis viz ping dm but per longer recognise tyre kerb centre
"""),
)
"""The words of questions in English."""
CHATTY, USUAL, RARE = _MIN_COUNTS = 10_000, 500, 0
"""Counts in the lists of pyspellchecker, as those of "whatever", "forklift" and "tody"."""


def is_known(word: str) -> bool:
    """Whether a word in lower case is one of questions in English."""
    return word in KNOWN_WORDS or lexicon.singular(word) in KNOWN_WORDS


def is_word(word: str, language: str, min_count: int = RARE) -> bool:
    """Whether a word is at least so frequent. A language without a list has all words."""
    lists = _load_lists(language)
    return not lists or any(f"\n{word}\n" in lists[each] for each in lists if each >= min_count)


@cache
def _load_lists(language: str) -> dict[int, str]:
    """The words by their least count, one on each line: sets would take ten times the memory."""
    from spellchecker import SpellChecker  # only a sentence with an unknown word needs it

    if language not in SpellChecker.languages():
        return {}
    lists: dict[int, list[str]] = {each: [""] for each in _MIN_COUNTS}
    for word, count in SpellChecker(language=language).word_frequency.items():
        lists[CHATTY if count >= CHATTY else USUAL if count >= USUAL else RARE].append(word)
    return {each: "\n".join([*words, ""]) for each, words in lists.items()}
