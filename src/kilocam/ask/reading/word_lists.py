"""Tells whether a language has a word, and how frequent it is in speech."""

from functools import cache

CHATTY, USUAL, RARE = _MIN_COUNTS = 10_000, 500, 0
"""Counts in the lists of pyspellchecker, as those of "whatever", "forklift" and "tody"."""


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
        lists[next(each for each in _MIN_COUNTS if count >= each)].append(word)
    return {each: "\n".join([*words, ""]) for each, words in lists.items()}
