"""Quotes words of a question in the language of the answer. A plan has them in English."""

from collections.abc import Sequence
from typing import Literal

from kilocam.ask.text_format import join_words
from kilocam.core.languages import ENGLISH, current_language, translate
from kilocam.core.languages.formats import quote
from kilocam.events.search.back_translation import translate_back


def quote_words(words: Sequence[str], last: Literal["and", "or"] = "or") -> str:
    """Quote each word: `"a", "b" or "c"`."""
    return join_words([quote(each) for each in translate_back(words)], last)


def quote_description(description: str) -> str:
    """Quote it in English. Word by word, it would be no sentence of another language."""
    return english_or(quote(description), translate("the description"))


def english_or(english: str, translated: str) -> str:
    """Choose between a text that exists only in English, and one that says less."""
    return english if current_language() == ENGLISH else translated
