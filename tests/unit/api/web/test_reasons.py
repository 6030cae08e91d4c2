"""The player has words for everything that can become of a box or a window."""

import re

import pytest
from tests.unit.api.web.test_locales import SOURCE

from kilocam.api.endpoints.player.analysis_details import REMOVED
from kilocam.events.kinds.analysed_pictures import Verdict
from kilocam.events.kinds.analysis_results import SkipReason


@pytest.mark.parametrize(
    ("table", "values"), [("VERDICTS", [*Verdict, REMOVED]), ("SKIP_REASONS", SkipReason)]
)
def test_each_value_has_a_text(table, values):
    code = (SOURCE / "player/objects/reasons.ts").read_text()
    entries = code.partition(f"const {table}:")[2].partition("\n};")[0]
    assert set(re.findall(r"^  (\w+): t\(", entries, re.MULTILINE)) == set(values)
