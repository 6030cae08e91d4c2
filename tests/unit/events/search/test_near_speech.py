"""Which transcripts differ from searched words by one misheard word."""

import pytest

from kilocam.events.search.near_speech import SpokenWords

HEARD = "Please leave the par sell with our neighbours, they don't mind."


@pytest.mark.parametrize(("words", "phrase", "is_near"), [
    ("leave parcel neighbour", "", True), ("leave parcel garage", "", False),
    ("leave garage", "", False), ("leave neighbor", "", True),
    ("", "leave the parcel with", True), ("", "police leave the", True),
    ("", "they don't mine", True), ("", "with all our neighbours", True),
    ("", "neighbours leave please", False), ("", "please call neighbours", False),
    ("garage", "leave the parcel", False),
])  # fmt: skip
def test_one_word_may_differ(words, phrase, is_near):
    assert SpokenWords(words.split(), [phrase] if phrase else []).is_near(HEARD) is is_near


@pytest.mark.parametrize(("sentence", "words", "needed", "is_near"), [
    ("suitcase with our neighbours", "suitcase neighbours", "", True),
    ("suitcase neighbours", "suitcase neighbours", "", False),
    ("neighbours with a suitcase", "suitcase neighbours", "", False),
    ("suitcase with our neighbours", "suitcase neighbours", "suitcase", False),
    ("parcel with our neighbours", "parcel neighbours", "parcel", True),
    ("leave the parcel", "leave parcel", "leave parcel", True),
    ("leave neighbours at gate", "leave neighbours gate", "gate", False),
])  # fmt: skip
def test_small_words_of_the_sentence_count(sentence, words, needed, is_near):
    assert SpokenWords(words.split(), (), sentence, needed.split()).is_near(HEARD) is is_near
