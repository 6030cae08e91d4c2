"""`bench/quirks.toml` stays true as the source changes; `python -m bench.quirks` runs it."""

import pytest
from bench.quirks import ROOT, Tolerance, tolerances


def test_each_quirk_has_a_tolerance() -> None:
    assert {each.quirk for each in tolerances()} == set(range(1, 38))


@pytest.mark.parametrize("tolerance", tolerances(), ids=lambda each: f"{each.quirk}-{each.file}")
def test_code_and_test_of_a_tolerance_exist(tolerance: Tolerance) -> None:
    assert (ROOT / "src/kilocam" / tolerance.file).read_text().count(tolerance.code) == 1
    file, _, name = tolerance.test.partition("::")
    assert name.partition("[")[0] in (ROOT / file).read_text()
