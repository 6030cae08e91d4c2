"""Compares all windows of the log with the database, including its counts.

Each window must be there once. The hourly counts and the sums of the stages must match the windows,
so that none was counted twice. Each event must match its windows, and exist once.
"""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from itertools import pairwise

from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam

from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.settings import load_settings
from kilocam.recording.log import LogPosition, replay
from kilocam.run.installation.installation import Installation

_SETTLED_S = 1800.0
"""Waiting windows are analysed one by one and completely, which takes time."""
_STALLED_S = 300.0
"""If no window is processed for this time, the missing ones are lost, however slow the machine."""
_WINDOWS = "select camera, start as start_us, outcome, looked as looked_us from window_state"
_COUNTS = "select camera, outcome, sum(windows)::bigint as many from window_count group by 1, 2"
_STAGES = """
  with summed as (
    select camera, date_trunc('hour', start, 'UTC') as hour, stage.key as stage,
      sum((stage.value->>0)::bigint)::bigint as seen,
      sum((stage.value->>1)::bigint)::bigint as passed,
      sum((stage.value->>2)::bigint)::bigint as cost_us
    from window_state, jsonb_each(stages) stage group by 1, 2, 3
  ), counted as (
    select camera, hour, stage, seen, passed, cost_us from stage_count
    where (seen, passed, cost_us) <> (0, 0, 0)
  )
  (select 'summed' as source, * from (table summed except all table counted) one) union all
  (select 'counted' as source, * from (table counted except all table summed) other)
"""
"""Stages whose sums differ from those of the windows, with both values."""
_EVENTS = """
  with folded as (
    select event, camera, min(first), max(last), max(score) from contribution group by 1, 2
  ), stored as (
    select id, camera, start, ends, score from event
  )
  (table folded except all table stored) union all (table stored except all table folded)
"""
"""Events that differ from their contributions or exist twice, with both values."""


@dataclass(frozen=True, slots=True)
class StoredWindow:
    """A window's row in the database."""

    camera: str
    start_us: int
    outcome: str
    analysed_us: int | None


@dataclass(slots=True)
class ConsistencyReport:
    """Result of the comparison of log and database."""

    windows: frozenset[tuple[str, int]] = frozenset()
    """Camera and start time of each window in the log."""
    analysed: int = 0
    skipped: dict[str, int] = field(default_factory=dict)
    stored: list[StoredWindow] = field(default_factory=list)
    """The rows of the database."""
    events: int = 0
    faults: list[str] = field(default_factory=list)


def check_consistency(
    it: RunningKilocam, *, recorder: str = "recorder-0", settle_s: float = _SETTLED_S
) -> ConsistencyReport:
    """Stop the cameras, wait until all windows are processed, then compare."""
    it.end_cameras()
    replayed = replay([it.data / "footage"], LogPosition(recorder=recorder, sequence=0))
    recorded = Counter((ref.camera, ref.start_us) for ref, _ in replayed)
    report = ConsistencyReport(windows=frozenset(recorded))

    processed, grown_s = 0, time.monotonic()

    def all_processed() -> bool:
        nonlocal processed, grown_s
        if (offered := int(it.get_json("/v1/analysis")["offered"])) > processed:
            processed, grown_s = offered, time.monotonic()
        elif time.monotonic() - grown_s > _STALLED_S:
            raise TimeoutError(f"the analysis stands at {processed} of {len(recorded)} windows")
        return processed >= len(recorded)

    try:
        # The API has priority over the workers that this waits for.
        wait_until(all_processed, settle_s, "all windows processed", every_s=0.5)
    except TimeoutError as error:
        report.faults.append(str(error))
    asyncio.run(_compare(it, report, recorded))
    return report


def stored_windows(it: RunningKilocam) -> list[StoredWindow]:
    """The windows that are in the database now."""

    async def read() -> list[StoredWindow]:
        async with open_transaction(it) as transaction:
            return await _read_windows(transaction)

    return asyncio.run(read())


@asynccontextmanager
async def open_transaction(it: RunningKilocam) -> AsyncIterator[Transaction]:
    """A transaction in the database of a running Kilocam, for the tenant `default`."""
    installation = Installation(DataDir(it.data), load_settings(it.config))
    async with (
        TenantDatabase(installation.shards, installation.database_secrets) as database,
        database.for_tenant("default") as transaction,
    ):
        yield transaction


async def _read_windows(transaction: Transaction) -> list[StoredWindow]:
    rows = await transaction.fetch(_WINDOWS)
    return [StoredWindow(r["camera"], r["start_us"], r["outcome"], r["looked_us"]) for r in rows]


async def _compare(
    it: RunningKilocam, report: ConsistencyReport, recorded: Counter[tuple[str, int]]
) -> None:
    async with open_transaction(it) as transaction:
        report.stored = await _read_windows(transaction)
        counts = await transaction.fetch(_COUNTS)
        stages = await transaction.fetch(_STAGES)
        events = await transaction.fetch(_EVENTS)
        report.events = await transaction.fetchval("select count(*) from event")
    outcomes = Counter(row.outcome for row in report.stored)
    report.analysed = outcomes.pop("looked", 0)
    report.skipped = dict(outcomes)
    stored = Counter((row.camera, row.start_us) for row in report.stored)
    for place, windows in (("log", recorded - stored), ("database", stored - recorded)):
        if windows:
            some = sorted(windows)[:3]
            report.faults.append(f"{windows.total()} windows are only in the {place}: {some}")
    counted = Counter({(r["camera"], r["outcome"]): r["many"] for r in counts})
    if counted != Counter((row.camera, row.outcome) for row in report.stored):
        report.faults.append("the hourly counts do not match the windows")
    for name, differing in (("sums of stages", stages), ("events", events)):
        if differing:
            first = dict(differing[0])
            report.faults.append(f"{len(differing)} {name} do not match the windows: {first}")


def longest_pauses_s(
    windows: Sequence[StoredWindow], cameras: int, from_us: int, to_us: int
) -> list[float]:
    """Longest time between two analyses of each camera within [from, to)."""
    times: dict[str, list[int]] = defaultdict(list)
    for row in windows:
        if row.analysed_us is not None:
            times[row.camera].append(row.analysed_us)
    pauses = []
    for n in range(cameras):
        at = sorted(each for each in times[f"cam{n}"] if each < to_us)
        before = max((each for each in at if each <= from_us), default=from_us)
        within = [before, *(each for each in at if each > from_us), to_us]
        pauses.append(max(b - a for a, b in pairwise(within)) / 1e6)
    return pauses


def analyses_per_camera(
    windows: Sequence[StoredWindow], cameras: int, from_us: int, to_us: int
) -> list[int]:
    """Number of windows of each camera that began and were analysed in [from, to)."""
    analysed = Counter(
        row.camera
        for row in windows
        if row.analysed_us is not None and from_us <= row.start_us <= row.analysed_us < to_us
    )
    return [analysed[f"cam{n}"] for n in range(cameras)]
