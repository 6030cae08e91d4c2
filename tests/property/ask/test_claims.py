"""The figures of a text are read alike, however they are written."""

from datetime import date

from hypothesis import given
from hypothesis import strategies as st

from kilocam.ask.conversation.claims import Claim, find_claims


@given(st.integers(0, 23), st.integers(0, 59))
def test_time_of_day_in_any_spelling(hour, minute):
    half = "am" if hour < 12 else "p.m."
    for text in (
        f"at {hour:02}:{minute:02}.",
        f"à {hour}h{minute:02}",
        f"um {hour}.{minute:02} Uhr",
        f"在{hour}点{minute:02}分",
        f"{hour % 12 or 12}:{minute:02} {half}",
    ):
        assert find_claims(text) == [Claim("time", hour * 60 + minute)], text


@given(st.dates(date(2000, 1, 1), date(2099, 12, 31)))
def test_date_in_any_spelling(day):
    for text in (
        f"on {day}",
        f"{day.day} {day:%B %Y}",
        f"{day:%b} {day.day}, {day.year}",
        f"am {day:%d.%m.%Y}",
        f"{day.year}年{day.month}月{day.day}日",
    ):
        assert find_claims(text) == [
            Claim("date", day.month * 100 + day.day),
            Claim("year", day.year),
        ]


@given(st.integers(0, 10**9))
def test_number_in_any_spelling(number):
    for text in (f"{number} people", f"{number:,} people", f"{number:_} Leute".replace("_", ".")):
        assert find_claims(text) == [Claim("number", number)], text


@given(st.text(), st.characters(categories=["Nd"]), st.text())
def test_no_digit_goes_unread(before, digit, after):
    assert find_claims(before + digit + after)
