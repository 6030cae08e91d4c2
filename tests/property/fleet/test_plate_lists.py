"""However a sheet is laid out, exactly its allowed and current plates get on the list."""

import csv
import io
from datetime import date

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.plate_lists import DATES, import_plates

from kilocam.fleet import InvalidField
from kilocam.fleet.plates.importing.dates import format_limit

TODAY = date(2026, 6, 15)
ROWS = st.dictionaries(
    st.from_regex(r"[A-H]{2}[2-9]{2} [J-N]{3}", fullmatch=True),
    st.tuples(st.booleans(), st.dates(date(2020, 1, 1), date(2035, 1, 1))),
    min_size=1,
    max_size=5,
)
STATES = st.sampled_from(
    [
        ("Status", "allowed", "blocked"),
        ("Gesperrt", "", "ja"),
        ("Enabled", "1", "0"),
        ("Group(0 white list, 1 black list)", "0", "1"),
        ("Type", "1", "2"),
        ("Tila", "sallittu", "estetty"),
    ]
)
ENDS = st.sampled_from(["Expiry date", "Gültig bis", "Fecha de fin", "Päättyy"])
FORMATS = st.sampled_from(["%Y-%m-%d", "%d.%m.%Y", "%m/%d/%Y", "%d/%m/%y", "%y-%m-%d", "%d %b %Y"])


@settings(max_examples=300, deadline=None)
@given(
    ROWS, STATES, ENDS, FORMATS, st.permutations(range(4)), st.sampled_from(",;\t"), st.booleans()
)
def test_sheet_is_read_as_meant_or_refused(rows, states, end, form, order, delimiter, has_header):
    title, allowed, blocked = states
    lines = [["Plate", "Name", title, end]] if has_header else []
    for plate, (is_allowed, last_day) in rows.items():
        lines.append([plate, "Al", allowed if is_allowed else blocked, last_day.strftime(form)])
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows([line[n] for n in order] for line in lines)
    try:
        entries = import_plates(text.getvalue()).entries
    except InvalidField as error:
        if "column" not in str(error):
            raise
        return
    found = {each.plate: format_limit(each.until_us, DATES.zone, is_end=True) for each in entries}
    assert found == {
        plate: str(day) for plate, (is_allowed, day) in rows.items() if is_allowed and day >= TODAY
    }


@given(st.integers(86_400, 10**10), st.booleans())
def test_limit_is_read_as_it_is_shown(seconds, is_end):
    for limit_us in (seconds * 10**6, (seconds // 86_400 * 86_400 + 23 * 3600) * 10**6):
        text = format_limit(limit_us, DATES.zone, is_end=is_end)
        assert DATES.read_limit(text, is_end=is_end) == limit_us
