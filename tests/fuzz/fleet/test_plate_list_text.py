"""Lists of plates give the same entries in each form, and damaged ones a refusal at worst."""

import random
from contextlib import suppress

import pytest
from tests.fakes.plate_lists import read_plate_list

from kilocam.core.types.plates import KnownPlate, KnownPlates, is_near, near_keys
from kilocam.fleet import InvalidField

TEXT = 'Cars\r\nHalter;Kennzeichen\r\n"Jörg; A";m-ab 12\r\n;;\r\nBo;K XY 77\r\n'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize(
    "text", [TEXT, "m-ab 12\tJörg; A\nK XY 77\tBo", '"Jörg; A",M AB 12\nBo,K XY 77']
)
def test_forms_of_a_list_give_the_same_entries(text, encoding):
    assert read_plate_list(text.encode(encoding)) == [("M AB 12", "Jörg; A"), ("K XY 77", "Bo")]


def test_damaged_lists_are_read_or_refused():
    chance = random.Random(1)
    for _ in range(1000):
        data = bytearray(TEXT.encode(chance.choice(["utf-8", "utf-8-sig"])))
        for _ in range(chance.randint(1, 4)):
            at = chance.randrange(len(data))
            data[at : at + chance.randrange(4)] = chance.randbytes(chance.randrange(4))
        with suppress(InvalidField):
            assert all(plate.isascii() for plate, _ in read_plate_list(bytes(data)))


def test_any_cells_under_any_titles_are_read_or_refused():
    titles = [
        "Notes",
        "Name",
        "Until",
        "From",
        "Validity",
        "Blocked",
        "Group(0 black, 1 white)",
        "",
    ]
    cells = [
        "XX12 ABC", "XX34DEF", "", "0", "1", "x", '"', "blocked", "-", "²", "٣", "31.12.9999",
        "0001-01-01", "9999-12-31 24:00 -23:59", "2031-01-01T00:00+99", "1/2/3", "1 1 " + "9" * 90,
        "20310101-20300101", "2958465", "12:00", "1 May 31", "\0", '="', "a / b", "0000-00-00",
    ]  # fmt: skip
    chance, accepted = random.Random(3), 0
    for _ in range(1500):
        width = chance.randint(1, 3)
        rows = [["Plate", *chance.choices(titles, k=width)]] * chance.randrange(2)
        rows += [[chance.choice(cells[:2]), *chance.choices(cells, k=width)] for _ in range(2)]
        with suppress(InvalidField):
            found = read_plate_list("\n".join(map(";".join, rows)))
            assert {plate for plate, _ in found} <= {"XX12 ABC", "XX34DEF"}
            accepted += 1
    assert accepted > 30


def test_all_ways_to_find_near_plates_agree():
    chance = random.Random(2)
    keys = sorted({"".join(chance.choices("AB1", k=chance.randint(4, 7))) for _ in range(300)})
    listed = keys[::2]
    known = KnownPlates([KnownPlate(plate=e, name="", list_id="a", list_name="A") for e in listed])
    for key in keys[1::2]:
        near = {each for each in listed if is_near(key, each)}
        assert near == near_keys(key) & {*listed} == {each.plate for each in known.find(key)}
