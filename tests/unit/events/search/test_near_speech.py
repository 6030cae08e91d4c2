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
