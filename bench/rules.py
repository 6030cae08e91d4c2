"""Measures the cost of rules: for each written window, and for an evaluation of the past.

    python -m bench.rules [--windows 300] [--objects 5] [--json]

The test writes consecutive synthetic windows of one camera. Each has `--objects` walking people
with four boxes each, and a person is visible for 40 s. The output is milliseconds per window, in a
separate Postgres server, and seconds for evaluating each rule over all windows.
"""

import asyncio
import json
import random
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from testlib.postgres import Installation, running_postgres
from testlib.report import parse_options, percentile
from testlib.sample_windows import (
    NOW_US,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    window_at,
)

from kilocam.analysis import Contribution, TimedBox, WindowResult
from kilocam.core import CameraKey
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.types.camera_rules import Rule, parse_rule
from kilocam.events import RuleHitStore, WindowWriter, create_partitions
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

HALL = {"kind": "zone", "polygon": [[0.25, 0.5], [0.75, 0.5], [0.75, 1], [0.25, 1]]}
SINGLE_OBJECT_RULES: Mapping[str, Mapping[str, Any]] = {
    "hall": HALL,
    "door": {"kind": "line", "line": [[0.5, 1], [0.5, 0]]},
    "stay": {"kind": "loitering", "zone": "hall", "seconds": 5},
    "fast": {"kind": "speed", "image": [[0.2, 0.4], [0.8, 0.4], [1, 1], [0, 1]],
             "ground": [[0, 30], [6, 30], [6, 0], [0, 0]], "above_kmh": 10},
}  # fmt: skip
GROUP_RULES: Mapping[str, Mapping[str, Any]] = {
    "hall": HALL,
    "many": {"kind": "crowd", "zone": "hall", "count": 3},
    "bag": {"kind": "left_object", "zone": "hall", "seconds": 60},
}
RULE_SETS: Mapping[str, Mapping[str, Mapping[str, Any]]] = {
    "no rules": {},
    "zone, line, loitering, speed": SINGLE_OBJECT_RULES,
    "zone, crowd, left object": GROUP_RULES,
}
VISIBLE = 20
"""Number of windows in which an object is visible."""


class FixedRules:
    """Rules in memory. Reading them from the database would add a statement of about 0.3 ms."""

    def __init__(self, definitions: Mapping[str, Mapping[str, Any]]) -> None:
        self._rules = [parse_rule(name, each, 1) for name, each in definitions.items()]

    async def of(self, _: Transaction, _tenant: str, _camera: str) -> Sequence[Rule]:
        return self._rules


def windows(key: CameraKey, count: int, objects: int) -> list[WindowResult]:
    places = random.Random(1)

    def walker(number: int, ordinal: int) -> Contribution:
        there = make_contribution(number // VISIBLE * VISIBLE, number, ordinal=ordinal, key=key)
        x, start = places.uniform(0, 0.85), window_at(number).start_us
        boxes = tuple(
            TimedBox(at_us=start + n * S // 2, box=(x + n / 100, 0.4, 0.1, 0.4), score=0.8)
            for n in range(4)
        )
        return replace(there, boxes=boxes)

    return [make_result(n, *(walker(n, o) for o in range(objects)), key=key) for n in range(count)]


async def write(
    database: TenantDatabase, results: Sequence[WindowResult], rules: FixedRules
) -> list[float]:
    sink, times_ms = WindowWriter(database, VERSION, rules_of=rules.of), []
    for result in results:
        begun = time.perf_counter()
        await sink.write(result)
        times_ms.append((time.perf_counter() - begun) * 1e3)
    return times_ms


async def measure(count: int, objects: int) -> dict[str, dict[str, float]]:
    found: dict[str, dict[str, float]] = {}
    async with running_postgres() as server:
        installation = Installation(server, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
        await installation.prepare()
        async with installation.database() as database, installation.control() as control:
            await create_partitions(control, NOW_US)
            for number, (name, definitions) in enumerate(RULE_SETS.items()):
                key, rules = CameraKey("default", f"cam-{number}"), FixedRules(definitions)
                times_ms = await write(database, windows(key, count, objects), rules)
                row = {
                    "median_ms": percentile(times_ms, 0.5),
                    "p95_ms": percentile(times_ms, 0.95),
                }
                hits = RuleHitStore(database, rules.of)
                for rule in definitions:
                    begun = time.perf_counter()
                    await hits.evaluate(
                        "default", key.camera, rule, from_us=T0, to_us=T0 + count * 2 * S
                    )
                    row[f"evaluate_{rule}_s"] = time.perf_counter() - begun
                found[name] = {what: round(value, 3) for what, value in row.items()}
    return found


def main() -> None:
    options = parse_options(__doc__, windows=300, objects=(5, "people in each"), json=False)
    found = asyncio.run(measure(options.windows, options.objects))
    if options.json:
        print(json.dumps(found))
        return
    for name, row in found.items():
        print(f"{name}: " + ", ".join(f"{what} {value:g}" for what, value in row.items()))


if __name__ == "__main__":
    main()
