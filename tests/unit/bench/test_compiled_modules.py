"""The table of the compiled modules."""

from pathlib import Path

from bench.compiled_modules import MODULES, format_table
from testlib.compiled_workloads import ALL_ON, CONTROL

import kilocam


def test_each_module_is_measured() -> None:
    sources = Path(kilocam.__file__).parent.rglob("_*.c")
    names = [each.stem[1:] for each in sources if "node_modules" not in each.parts]
    assert sorted(names) == sorted(name for some in MODULES.values() for name in some)


def test_gain_compares_the_times_of_one_round() -> None:
    rounds = {ALL_ON: [1.0, 2.0, 9.0], CONTROL: [1.0, 4.0, 9.0], "luma": [2.0, 4.0, 10.0]}
    row = format_table(["640x360"], {"worker": [rounds]}).splitlines()[-1]
    assert row == "| worker | `luma` | 3 / 4 | 25.0 % (10.0 to 50.0) |"
