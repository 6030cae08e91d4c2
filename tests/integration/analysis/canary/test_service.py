"""Canary trials with real models, workers and a real queue."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.nats import Server
from tests.fakes.candidates import (
    Damage,
    install,
    install_current,
    install_plugin,
    lose_scores,
    shift_boxes,
    shuffle_classes,
)
from tests.fakes.encoded_footage import T0, Recording

from kilocam.analysis import (
    TRIAL_BUCKET,
    AnalysisSummary,
    BusTrialStore,
    CanaryCounts,
    CanaryLimits,
    CanaryOptions,
    CanaryService,
    CanaryTrial,
    CanaryVerdict,
    ComparisonPool,
    ModelManifest,
    PoolOptions,
    worker_command,
)
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, SystemClock, Window
from kilocam.core.bus import Bus

pytestmark = pytest.mark.asyncio
SHORT = CanaryLimits(promoting_looks=30, promoting_us=1, failed=0.3)
"""A thousand pictures would take a minute; thirty are too few to prove a failure rate below
this."""
SOON = CanaryOptions(camera_share=1.0, core_share=1.0, save_interval_s=0.05, retry_delay_s=0.05)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    server.start()
    yield server
    server.close()


@pytest.fixture
def models(tmp_path: Path) -> Path:
    folder = tmp_path / "models"
    folder.mkdir()
    return folder


class RecordedFootage:
    """One recording for all cameras."""

    def __init__(self, recording: Recording) -> None:
        self._recording = recording

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        del key
        return self._recording.between(from_us, to_us)


@asynccontextmanager
async def _trial(
    server: Server,
    current: ModelManifest,
    candidate: ModelManifest,
    limits: CanaryLimits | None = None,
) -> AsyncIterator[BusTrialStore]:
    bus = Bus(server.target, [], name="test")
    bucket = bus.key_value(TRIAL_BUCKET, CanaryTrial)
    async with bus:
        await bus.wait_connected(20)
        yield BusTrialStore(
            bucket, current, candidate, limits=limits or CanaryLimits(), clock=SystemClock()
        )


async def _tried(
    trial: BusTrialStore,
    command: tuple[str, ...],
    busy: Recording,
    options: PoolOptions | None = None,
) -> CanaryTrial:
    """Reports windows of many cameras until the trial is decided."""
    verdicts: list[CanaryTrial] = []
    pool = ComparisonPool(command, options or PoolOptions(workers=1))
    comparing = CanaryService(
        footage=RecordedFootage(busy),
        workers=pool,
        trials=trial,
        clock=SystemClock(),
        options=SOON,
        on_decision=verdicts.append,
    )
    running = asyncio.create_task(comparing.run())
    try:
        for number in range(200):
            key = CameraKey("default", f"cam{number}")
            at = T0 + number % 10 * 2_000_000
            window = Window(tenant="default", camera=key.camera, start_us=at, end_us=at + 2_000_000)
            comparing.on_analysed(
                AnalysisSummary(
                    key=key,
                    window=window,
                    gop_us=at,
                    changed=None,
                    has_moving_object=True,
                    grey=None,
                    has_audio=False,
                )
            )
        await running
    finally:
        running.cancel()
        await asyncio.wait([running])
        await pool.__aexit__()
    [verdict] = verdicts
    return verdict


async def test_same_model_with_another_name_is_promoted(
    server: Server, models: Path, busy: Recording
) -> None:
    current, candidate = install_current(models), install(models, "other-eye")
    command = worker_command(models, "compare", current.reference, candidate.reference)
    async with _trial(server, current, candidate, SHORT) as trial:
        verdict = await _tried(trial, command, busy)
    assert verdict.verdict is CanaryVerdict.PROMOTED
    of = verdict.tally.all_kinds
    assert (of.missed, of.extra) == (0, 0)
    assert of.known == of.found > 100
    assert verdict.tally.looks >= 30


@pytest.mark.parametrize(
    ("damage", "misses"),
    [
        (shift_boxes, True),
        (shuffle_classes, False),  # its first reason is a kind that is not there
        (lose_scores, True),
    ],
)
async def test_bad_model_is_rolled_back_and_not_tried_again(
    server: Server, models: Path, busy: Recording, damage: Damage, misses: bool
) -> None:
    current, candidate = install_current(models), install(models, "bad-eye", damage=damage)
    command = worker_command(models, "compare", current.reference, candidate.reference)
    async with _trial(server, current, candidate) as trial:
        verdict = await _tried(trial, command, busy)
        assert verdict.verdict is CanaryVerdict.ROLLED_BACK
        assert ("miss" in verdict.why) is misses
        assert verdict.tally.looks < 30

    async with _trial(server, current, candidate) as trial:  # after a restart of everything
        again = await trial.add(CanaryCounts(looks=10_000))
        assert again == verdict


async def test_model_that_fails_is_rolled_back_with_the_reason(
    server: Server, models: Path, busy: Recording
) -> None:
    current, candidate = install_current(models), install(models, "bad-eye")
    wrong = replace(candidate, classes={99999: "person"})
    (models / "bad-eye@2.json").write_text(wrong.to_json())
    command = worker_command(models, "compare", current.reference, wrong.reference)
    async with _trial(server, current, wrong) as trial:
        verdict = await _tried(trial, command, busy)
    assert verdict.verdict is CanaryVerdict.ROLLED_BACK
    assert (verdict.tally.looks, verdict.tally.failed) == (0, 3)
    assert "bad-eye@2" in verdict.why
    assert "'person'" in verdict.why


@pytest.mark.parametrize(
    ("body", "failures", "task_s"),
    [("os.abort()", 3, 30.0), ("time.sleep(600)", 1, 1.0)],
    ids=["crashes", "hangs"],
)
async def test_model_that_crashes_or_hangs_is_rolled_back(
    server: Server,
    models: Path,
    busy: Recording,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    body: str,
    failures: int,
    task_s: float,
) -> None:
    # Made well and looked at once, as workers do before they are ready; then it goes wrong.
    asked = "self.asked = getattr(self, 'asked', 0) + 1"
    install_plugin(
        tmp_path / "site",
        monkeypatch,
        f"{asked}\n        if self.asked > 1: {body}\n        return []",
    )
    current, candidate = install_current(models), install(models, "bad-eye", runtime="bad")
    command = worker_command(models, "compare", current.reference, candidate.reference)
    limits = CanaryLimits(least_failures=failures)
    async with _trial(server, current, candidate, limits) as trial:
        verdict = await _tried(trial, command, busy, PoolOptions(workers=1, task_s=task_s))
    assert verdict.verdict is CanaryVerdict.ROLLED_BACK
    assert (verdict.tally.looks, verdict.tally.failed) == (0, failures)
    assert "worker" in verdict.why


async def test_counts_of_several_processes_are_added(server: Server, models: Path) -> None:
    current, candidate = install_current(models), install(models, "other-eye")
    async with (
        _trial(server, current, candidate) as one,
        _trial(server, current, candidate) as other,
    ):
        await asyncio.gather(
            *(each.add(CanaryCounts(looks=1)) for each in (one, other) for _ in range(20))
        )
        assert (await one.add(CanaryCounts())).tally.looks == 40


async def test_another_version_gets_a_new_trial(server: Server, models: Path) -> None:
    current, bad = install_current(models), install(models, "bad-eye", damage=lose_scores)
    async with _trial(server, current, bad) as trial:
        assert (await trial.add(CanaryCounts(failed=3))).verdict is CanaryVerdict.ROLLED_BACK
    mended = install(models, "bad-eye")
    assert mended.reference == bad.reference  # only the content differs
    async with _trial(server, current, mended) as trial:
        assert (await trial.add(CanaryCounts())).verdict is CanaryVerdict.UNDECIDED
