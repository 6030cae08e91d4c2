"""Camera lists survive export and import, and any name gives an id."""

import csv
import io
from contextlib import suppress

from hypothesis import given
from hypothesis import strategies as st

from kilocam.core import check_id, parse_duration
from kilocam.fleet import InvalidFleetRequest, id_from_name, read_camera_csv, write_camera_csv
from kilocam.fleet.csv_values import read_keep

NAMES = st.text(st.sampled_from("'=+-@\",; ") | st.characters(exclude_categories=["Cc", "Cs"])).map(
    str.strip
)


@given(st.lists(NAMES, max_size=5))
def test_names_come_back_and_are_no_formulas(names):
    data = write_camera_csv({"id": "gate", "name": name} for name in names)
    assert [row["name"] for row in read_camera_csv(data).values()] == names
    cells = [row["name"] for row in csv.DictReader(io.StringIO(data.decode("utf-8-sig")))]
    assert not any(cell.startswith(tuple("=+-@")) for cell in cells)


@given(NAMES)
def test_every_name_gives_a_valid_id(name):
    assert check_id("camera", id_from_name(name))
    assert id_from_name(f"{name}北") != id_from_name(f"{name}南")


@given(st.text("0123456789.,+-eE mMhHdDwWsy", max_size=12) | st.text(max_size=5))
def test_retention_is_refused_or_comes_back_from_an_export(cell):
    with suppress(InvalidFleetRequest):
        keep = read_keep(cell)
        assert parse_duration(keep) >= 1_000_000
        assert read_keep(keep) == keep
