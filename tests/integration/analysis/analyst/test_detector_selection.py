"""Selection of the detector with and without a canary."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from av.video.frame import VideoFrame
from testlib.clock import FakeClock
from testlib.nats import Server
from tests.fakes.candidates import install, install_current, lose_scores
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record
from tests.fakes.yolox import install_yolox

from kilocam.analysis import (
    DETECTOR_MODEL,
    TRIAL_BUCKET,
    AnalysisPool,
    AnalysisSummary,
    BusTrialStore,
    CanaryCounts,
    CanaryLimits,
    CanaryOptions,
    CanaryTrial,
    CanaryVerdict,
    ModelError,
    ModelManifest,
    PoolOptions,
    cache_directory,
    worker_command,
)
from kilocam.analysis.analyst import detector_selection
from kilocam.analysis.analyst.detector_selection import DetectorSelection
from kilocam.analysis.canary.verdict import DetectorAgreement
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, DetectionState
from kilocam.analysis.errors import WorkerError, WorkerStartError
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.models.manifest import YOLOX_MODEL
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, SystemClock, Window, failures
from kilocam.core.bus import Bus, BusUnavailable
from kilocam.core.settings import AnalysisSettings
from kilocam.core.types.accelerators import DEVICES_FILE
from kilocam.fleet.model_report import ModelList

pytestmark = pytest.mark.asyncio
ONE = PoolOptions(workers=1)
PROMOTED = CanaryCounts(
    looks=2000,
    kinds={"person": DetectorAgreement(known=500, found=500)},
    cost_us=10,
    candidate_cost_us=10,
)


@pytest.fixture(autouse=True)
def short_intervals(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(detector_selection, "_STATUS_INTERVAL_S", 0.2)
    options = partial(CanaryOptions, save_interval_s=0.2, core_share=1.0)
    monkeypatch.setattr(detector_selection, "CanaryOptions", options)


@pytest.fixture(scope="module")
def street() -> Recording:
    """Footage of a picture with people."""
    [one] = pictures_of(cache_directory() / "footage" / "vtest.avi", 300, 1)
    frames: list[VideoFrame] = [one] * 20
    return record("street", encode(frames))


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    server.start()
    yield server
    server.close()


@dataclass
class RecordedFootage:
    recording: Recording

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        del key
        return self.recording.between(from_us, to_us)


class SelectionScenario:
    """One start of the detector selection."""

    def __init__(self, server: Server, folder: Path, settings: AnalysisSettings) -> None:
        self.bus = Bus(server.target, [], name="test")
        self.status_file = folder / "analyst-0.models.json"
        command = partial(worker_command, folder / "models", "look")
        self.models = DetectorSelection(
            settings,
            folder / "models",
            self.bus,
            SystemClock(),
            self.status_file,
            detect_command=command,
        )
        self.pool: AnalysisPool | None = None

    def shown(self) -> dict[str, str]:
        """Return the role of each model from the status file."""
        answer = ModelList.model_validate_json(self.status_file.read_text())
        return {f"{item.name}@{item.version}": item.role for item in answer.items}

    def item(self, name: str) -> dict[str, Any]:
        items = json.loads(self.status_file.read_text())["items"]
        return next(item for item in items if item["name"] == name)


@asynccontextmanager
async def _started(
    server: Server, folder: Path, **settings: object
) -> AsyncIterator[SelectionScenario]:
    stage = SelectionScenario(server, folder, AnalysisSettings.model_validate(settings))
    async with stage.bus:
        await stage.bus.wait_connected(20)
        pool = stage.pool = await stage.models.start(ONE)
        try:
            yield stage
        finally:
            await pool.__aexit__()


@asynccontextmanager
async def _running(stage: SelectionScenario) -> AsyncIterator[None]:
    running = asyncio.create_task(stage.models.run())
    try:
        yield
    finally:
        running.cancel()
        await asyncio.wait([running])


async def _until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(90):
        while not condition():
            await asyncio.sleep(0.05)


async def _people(pool: TaskWorkers[AnalysisTask, AnalysisOutcome], street: Recording) -> int:
    """Return how many people the active detector finds."""
    outcome: AnalysisOutcome = await pool.do(
        AnalysisTask(
            key=street.key,
            window=Window(tenant="default", camera="street", start_us=T0, end_us=T0 + 2_000_000),
            previous=None,
            is_complete=False,
            footage=street.between(T0, T0 + 500_000),
            state=DetectionState(),
        )
    )
    return sum(each.label == "person" for each in outcome.findings.objects)


@pytest.fixture
def current(tmp_path: Path) -> ModelManifest:
    (tmp_path / "models").mkdir()
    return install_current(tmp_path / "models")


async def test_cpu_takes_the_place_of_an_accelerator_that_does_not_start(
    server: Server, tmp_path: Path, street: Recording, current: ModelManifest
) -> None:
    settings = {"detector": current.reference, "accelerator": "openvino-gpu"}
    async with _started(server, tmp_path, **settings) as stage, _running(stage):
        assert await _people(stage.pool, street) > 0
        await _until((tmp_path / DEVICES_FILE).exists)
    assert json.loads((tmp_path / DEVICES_FILE).read_text())[0] == "cpu"
    assert "openvino-gpu" in json.loads(stage.status_file.read_text())["problem"]


@pytest.mark.parametrize(("decoders", "after"), [((), "cpu"), ((("h264", "qsv"),), "cuda")])
async def test_crash_ends_the_accelerator_unless_a_decoder_may_be_the_cause(
    server: Server, tmp_path: Path, decoders: tuple, after: str
) -> None:
    models = SelectionScenario(server, tmp_path, AnalysisSettings(accelerator="cuda")).models
    workers = Mock(do=AsyncMock(side_effect=WorkerError("exited during the task")))
    with pytest.raises(WorkerError) as caught:
        await models.guard(workers).do(Mock(decoder_devices=decoders))
    assert models.accelerator == after
    # With this error, the window waits for the next worker.
    assert isinstance(caught.value, WorkerStartError) == ("CPU" in models.problem) == (not decoders)


async def test_bad_canary_is_rolled_back_while_the_detector_runs(
    server: Server, tmp_path: Path, street: Recording, current: ModelManifest
) -> None:
    bad = install(tmp_path / "models", "bad-eye", damage=lose_scores)
    async with _started(server, tmp_path, canary="bad-eye@2", canary_share=1) as stage:
        assert stage.pool is not None
        stage.models.follow(RecordedFootage(street))
        async with _running(stage):
            await _until(stage.status_file.exists)
            assert stage.shown() == {current.reference: "current", bad.reference: "canary"}
            for number in range(12):
                key = CameraKey("default", f"cam{number}")
                window = Window(
                    tenant="default", camera=key.camera, start_us=T0, end_us=T0 + 2_000_000
                )
                stage.models.on_analysed(
                    AnalysisSummary(
                        key=key,
                        window=window,
                        gop_us=T0,
                        changed=None,
                        has_moving_object=True,
                        grey=None,
                        has_audio=False,
                    )
                )
            assert await _people(stage.pool, street) >= 5
            await _until(lambda: "rolled back" in stage.shown().values())
        assert stage.shown() == {current.reference: "current", bad.reference: "rolled back"}
        trial = stage.item("bad-eye")["trial"]
        assert trial["why"].startswith("it misses ")
        assert trial["decided"] is not None
        assert await _people(stage.pool, street) >= 5

    async with _started(server, tmp_path, canary="bad-eye@2", canary_share=1) as again:
        again.models.follow(RecordedFootage(street))
        assert again.models.canary is None  # the trial is decided
        again.status_file.unlink()
        async with _running(again):
            await _until(again.status_file.exists)
        assert again.shown() == {current.reference: "current", bad.reference: "rolled back"}


async def _promote(server: Server, current: ModelManifest, candidate: ModelManifest) -> None:
    bus = Bus(server.target, [], name="another analyst")
    bucket = bus.key_value(TRIAL_BUCKET, CanaryTrial)
    async with bus:
        await bus.wait_connected(20)
        trial = BusTrialStore(
            bucket, current, candidate, limits=CanaryLimits(promoting_us=1), clock=SystemClock()
        )
        await trial.add(CanaryCounts())
        assert (await trial.add(PROMOTED)).verdict is CanaryVerdict.PROMOTED


async def test_promoted_model_is_used_at_once_and_after_a_restart(
    server: Server, tmp_path: Path, street: Recording, current: ModelManifest
) -> None:
    blind = install(
        tmp_path / "models", "blind-eye", damage=lose_scores
    )  # another name than the other one
    async with _started(server, tmp_path, canary="blind-eye@2") as stage:
        assert stage.pool is not None
        stage.models.follow(RecordedFootage(street))
        async with _running(stage):
            before = await _people(stage.pool, street)
            await _promote(server, current, blind)
            await _until(
                lambda: stage.status_file.exists() and "promoted" in stage.shown().values()
            )
        assert stage.shown() == {current.reference: "replaced", blind.reference: "promoted"}
        assert await _people(stage.pool, street) < before

    async with _started(server, tmp_path, canary="blind-eye@2") as again:
        assert again.pool is not None
        assert await _people(again.pool, street) < before

    async with _started(server, tmp_path) as without:  # without the canary in the settings
        assert without.pool is not None
        assert await _people(without.pool, street) == before


@pytest.mark.parametrize(
    ("canary", "problem"),
    [
        ("none@7", "No such file or directory"),
        (DETECTOR_MODEL, "in use"),
        ("crooked-eye@2", "SHA-256 differs"),
        ("strange-eye@2", "'strange'"),
    ],
)
async def test_invalid_canary_is_reported_and_the_detector_runs(
    server: Server,
    tmp_path: Path,
    street: Recording,
    current: ModelManifest,
    canary: str,
    problem: str,
) -> None:
    crooked = install(tmp_path / "models", "crooked-eye")
    (tmp_path / "models" / crooked.file).write_bytes(b"junk")
    install(tmp_path / "models", "strange-eye", runtime="strange")
    async with _started(server, tmp_path, canary=canary) as stage:
        assert stage.pool is not None
        stage.models.follow(RecordedFootage(street))
        assert stage.models.canary is None
        assert problem in stage.models.problem
        assert await _people(stage.pool, street) >= 5


async def test_invalid_detector_is_reported(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    folder = tmp_path / "models"
    wrong = replace(install(folder, "blind-eye"), classes={99999: "person"})
    (folder / "blind-eye@2.json").write_text(wrong.to_json())
    (folder / "bad.json").write_text(wrong.to_json().replace('"2"', "2"))
    stage = SelectionScenario(server, tmp_path, AnalysisSettings(detector="blind-eye@2"))
    async with stage.bus:
        with pytest.raises(ModelError, match=r"blind-eye@2.*'person'"):
            await stage.models.start(ONE)
    assert stage.shown() == {current.reference: "idle", "blind-eye@2": "idle"}
    looks, _, unreadable = json.loads(stage.status_file.read_text())["problem"].partition(
        "model bad"
    )
    assert "blind-eye@2" in looks
    assert "'person'" in looks
    assert "version is 2" in unreadable


async def test_embedding_problem_is_in_the_model_status(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    async with _started(server, tmp_path, detector=DETECTOR_MODEL) as stage:
        running = asyncio.create_task(stage.models.run(lambda: "model glass: it is broken"))
        await _until(stage.status_file.exists)
        running.cancel()
        await asyncio.wait([running])
    answer = ModelList.model_validate_json(stage.status_file.read_text())
    assert (answer.likeness_problem, answer.problem) == ("model glass: it is broken", "")


async def test_start_fails_without_the_bus(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    install(tmp_path / "models", "other-eye")
    stage = SelectionScenario(server, tmp_path, AnalysisSettings(canary="other-eye@2"))
    server.kill()
    async with stage.bus:
        with pytest.raises(BusUnavailable):
            await stage.models.start(ONE)


async def test_missing_detector_error_lists_installed_models(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    with pytest.raises(ModelError, match=f"lost.*{DETECTOR_MODEL}"):
        async with _started(server, tmp_path, detector="lost"):
            raise AssertionError


async def test_default_detector_is_used_whenever_it_is_installed_and_intact(
    server: Server, tmp_path: Path, street: Recording, current: ModelManifest
) -> None:
    folder = tmp_path / "models"
    async with _started(server, tmp_path) as stage, _running(stage):
        assert stage.pool is not None
        models, other = stage.models, AnalysisPool(["unused"], ONE)
        models.add_pool(other, partial(worker_command, folder, "look"))
        await _until(stage.status_file.exists)
        assert models.looking == current.reference
        assert "kilocam models add yolox-nano" in stage.status_file.read_text()

        yolox = install_yolox(folder)
        await _until(lambda: stage.shown().get(yolox.reference) == "current")
        assert (models.looking, models.problem) == (yolox.reference, "")
        try:
            assert await _people(stage.pool, street) == await _people(other, street) == 0
        finally:
            await other.__aexit__()

        (folder / yolox.file).write_bytes(b"junk")
        await _until(lambda: "SHA-256" in models.problem)
        assert models.looking == current.reference
        assert await _people(stage.pool, street) >= 5


async def test_window_waits_for_the_fallback_if_the_model_has_just_gone(
    server: Server, tmp_path: Path, street: Recording, current: ModelManifest
) -> None:
    install_yolox(tmp_path / "models")
    async with _started(server, tmp_path) as stage:
        assert stage.pool is not None
        workers = stage.models.guard(stage.pool)
        await stage.pool.stop_idle()
        (tmp_path / "models" / f"{YOLOX_MODEL}.json").unlink()
        with pytest.raises(WorkerStartError, match=YOLOX_MODEL):
            await _people(workers, street)
        assert await _people(workers, street) >= 5


async def test_named_detector_stays_when_the_default_is_installed(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    async with _started(server, tmp_path, detector=DETECTOR_MODEL) as stage:
        install_yolox(tmp_path / "models")
        await stage.models.check_default()
        assert (stage.models.looking, stage.models.problem) == (current.reference, "")


async def test_workers_of_a_large_detector_get_more_time_and_memory(
    server: Server, tmp_path: Path, current: ModelManifest
) -> None:
    own = replace(install_yolox(tmp_path / "models"), name="mine")
    (tmp_path / "models" / "mine.json").write_text(own.to_json())
    async with _started(server, tmp_path, detector="mine") as stage:
        assert stage.pool is not None
        assert stage.pool.options.task_s > ONE.task_s
        assert stage.pool.options.max_rss_bytes > ONE.max_rss_bytes


async def test_status_that_cannot_be_written_shows_in_health(
    server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock, stage = FakeClock(T0), SelectionScenario(server, tmp_path, AnalysisSettings())
    monkeypatch.setattr(failures, "_episodes", {})
    monkeypatch.setattr(failures, "SystemClock", lambda: clock)
    stage.status_file.mkdir()
    for _ in range(2):
        await stage.models._write_status("")
        clock.advance(61_000_000)
    assert [e.subject for e in failures.current_failures()] == ["writing the status of models"]
    stage.status_file.rmdir()
    await stage.models._write_status("")
    assert failures.current_failures() == []
