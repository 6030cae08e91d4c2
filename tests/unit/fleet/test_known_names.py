"""Names as people type them."""

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from kilocam.fleet.names.known_names import KnownNames, KnownPeople, name_key

NAMES = {
    "a": "Anna Müller", "b": "Anna-Lena de la Cruz", "c": "Søren O\u2019Neil", "d": "李明",
    "e": "Łukasz Weiß", "f": "",
}  # fmt: skip


@pytest.mark.parametrize(("typed", "ids"), {
    "anna": "ab", "ANNA  MULLER's": "a", "mueller": "a", "Mu\u0308ller": "a", "anna lena": "b",
    "de la cruz": "b", "de": "", "soren": "c", "Soeren O'Neil": "c", "李明": "d",
    "lukasz weiss": "e", "ann": "", "anna weiss": "", "": "", "?": "",
}.items())  # fmt: skip
def test_typed_name_finds_its_people(typed, ids):
    match = KnownNames(KnownPeople(names=NAMES)).find(typed)
    assert "".join(match.person_ids if match else ()) == ids


@given(st.text(max_size=100))
def test_each_name_that_can_be_enrolled_finds_itself(name):
    assume(name_key(name))
    assert KnownNames(KnownPeople(names={"a": name})).find(name).names == (name,)
