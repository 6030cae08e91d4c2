"""Whichever ranges a text lists, its schedule has exactly their hours."""

from contextlib import suppress
from datetime import UTC

from hypothesis import given
from hypothesis import strategies as st

from kilocam.ask.grammar.schedules.reader import SeparateTimes, UnreadTime, read_schedule
from kilocam.core import parse_time
from kilocam.core.units import HOUR_US
from kilocam.events.search.time_parser import WEEKDAYS

MONDAY_US = parse_time("2026-11-16T00:00:00Z")
_DAY, _HOUR = st.integers(0, 6), st.integers(0, 23)
WORDS = (
    "on|monday|fridays|weekends|from|to|and|or|,|except|between|after|before|around|9|25|19:00"
    "|7 am|midnight|sunset|dawn|at night|mornings|all day|a person|at ~|-"
)


@st.composite
def ranges(draw):
    """The words for a range or a span, and its hours of the week."""
    day, last_day, start, end = draw(st.tuples(_DAY, _DAY, _HOUR, _HOUR))
    name, first, last = WEEKDAYS[day], f"{start:02}:00", f"{end:02}:00"
    if draw(st.booleans()):
        text = f"from {name} {first} until {WEEKDAYS[last_day]} {last}"
        length = (24 * (last_day - day) + end - start - 1) % 168 + 1
    else:
        forms = [f"on {name} from {first} to {last}", f"between {first} and {last} on {name}s"]
        text, length = draw(st.sampled_from(forms)), (end - start - 1) % 24 + 1
    if start == end and start >= 10:  # "from 10:00 to 10:00" may be twelve hours
        return "on sunday all day", set(range(144, 168))
    is_clear = "until" in text or min(start, end) < 10 or max(start, end) > 12
    hours = {(24 * day + start + each) % 168 for each in range(length)}
    return (text, hours) if is_clear else ("on monday all day", set(range(24)))


@given(st.lists(ranges(), min_size=1, max_size=3))
def test_schedule_is_the_sum_of_its_ranges(parts):
    reading = read_schedule(f"a person {' and '.join(text for text, _ in parts)}")
    moments = {hour: MONDAY_US + hour * HOUR_US for hour in range(168)}
    found = {h for h, at in moments.items() if not reading.times or reading.times.include(at, UTC)}
    assert reading.rest.split() == ["a", "person"]
    assert found == set().union(*(hours for _, hours in parts))


@given(st.lists(st.sampled_from(WORDS.split("|")), max_size=12))
def test_any_words_are_read_or_refused(words):
    with suppress(UnreadTime, SeparateTimes):
        rest = read_schedule(" ".join(words)).rest
        assert not {"monday", "fridays", "weekends", "night", "mornings"} & {*rest.split()}
