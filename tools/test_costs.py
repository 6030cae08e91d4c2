"""Names the test files that have outgrown their recorded share of the CPU time.

Shares are compared, not seconds, because machines differ. `record` accepts those of the last
`./test --all`. Plain `./test` chooses its integration tests by the record (`tools/plain_tests.py`).
"""

import argparse
import shutil
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

ROOT = Path(__file__).parents[1]
RECORDED = ROOT / "tests/cpu_seconds.txt"
_LAST_RUN = ROOT / ".pytest_cache/cpu_seconds.txt"
_GROWTH = 1.5
_NOISE = 0.004
"""The first file of a worker also pays for the servers and models that later files share."""


def read_costs(file: Path) -> Counter[str]:
    """CPU seconds by test file, from lines such as `1.5 tests/unit/test_links.py`."""
    costs: Counter[str] = Counter()
    for line in file.read_text().splitlines():
        seconds, path = line.split(maxsplit=1)
        costs[path] += float(seconds)
    return costs


def describe_growth(recorded: Mapping[str, float], measured: Mapping[str, float]) -> str:
    """Compare a run with the record. Files that did not run do not raise the others' shares."""
    known = [file for file in measured if recorded.get(file) and measured[file]]
    total_s = sum(measured.values())
    # Seconds on this machine for each recorded second; the median ignores files that have grown.
    ratios = sorted(measured[file] / recorded[file] for file in known)
    speed = ratios[len(ratios) // 2] if ratios else 1.0
    expected = {file: recorded.get(file, 0.0) * speed for file in measured}
    rows = [
        f"  {seconds / total_s:5.1%} instead of {expected[file] / total_s:5.1%}  {file}"
        for file, seconds in Counter(measured).most_common()
        if seconds > expected[file] * _GROWTH + total_s * _NOISE
    ]
    summary = f"The tests took {total_s:.0f} CPU seconds."
    if not rows:
        return f"{summary} No file has outgrown its share."
    remedy = "Make them or others cheaper, then run `python -m tools.test_costs record`."
    return "\n".join([f"{summary} These files have outgrown their share:", *rows, remedy])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    steps = parser.add_subparsers(dest="step", required=True)
    steps.add_parser("compare").add_argument("file", type=Path, help="from `pytest --cpu-file`")
    steps.add_parser("record")
    given = parser.parse_args()
    if given.step == "compare":
        _LAST_RUN.parent.mkdir(exist_ok=True)
        shutil.copyfile(given.file, _LAST_RUN)
        print(describe_growth(read_costs(RECORDED), read_costs(_LAST_RUN)))
    elif _LAST_RUN.exists():
        costs = sorted(read_costs(_LAST_RUN).items())
        RECORDED.write_text("".join(f"{s:5.1f} {file}\n" for file, s in costs if s >= 1))
    else:
        raise SystemExit("there is no run to record: run ./test --all first")


if __name__ == "__main__":
    main()
