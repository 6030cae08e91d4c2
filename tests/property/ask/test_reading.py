"""Properties of typed dates and of corrections."""

from datetime import date, timedelta

from hypothesis import given
from hypothesis import strategies as st

from kilocam.ask.grammar.dates import write_dates
from kilocam.ask.reading.spelling import correct_typos


@given(st.dates(date(2021, 1, 1), date(2090, 1, 1)), st.integers(0, 360))
def test_date_with_dots_is_the_last_such_day(today, days):
    day = today - timedelta(days=days)
    assert write_dates(f"cars {day.day}.{day.month}. here", today) == f"cars {day} here"


@given(st.sampled_from(["yesterday", "driveway", "wednesday", "somebody"]), st.integers(1, 6))
def test_swapped_or_missing_letter_is_corrected(word, at):
    for typed in (word[:at] + word[at + 1 :], word[:at] + word[at + 1] + word[at] + word[at + 2 :]):
        assert correct_typos(typed, "en", ["driveway"]).text == word


@given(st.text(st.characters(exclude_characters='"'), max_size=40), st.sampled_from(["en", "es"]))
def test_quoted_text_is_never_corrected(text, language):
    assert correct_typos(f'"{text} truks"', language, ["a b"]).text == f'"{text} truks"'
