"""Analysis worker that reads footage from the log itself."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.footage import open_log
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record
from tests.fakes.other_machine import OtherMachine

from kilocam.analysis import (
    AnalysisPool,
    FootageError,
    PoolOptions,
    cache_directory,
    models_directory,
)
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, DetectionState
from kilocam.analysis.errors import FootageAwayError
from kilocam.analysis.models.manifest import DETECTOR_MODEL, load_manifest
from kilocam.analysis.retry import Retry
from kilocam.core import CameraKey, CameraSession, Piece, Window
from kilocam.recording.footage_server.errors import FootageServerError
from kilocam.recording.log import Archive
from kilocam.recording.log.read.batch_reader import BatchReader
from kilocam.run.roles.analyst.worker import (
    analysis_worker_command,
    read_ahead,
    read_batch,
    with_footage,
)

pytestmark = pytest.mark.asyncio
S = 1_000_000


@pytest.fixture(scope="module")
def street() -> Recording:
    """4 s of walking people with a key frame every 2 s."""
    file = cache_directory() / "footage" / "vtest.avi"
    return record("street", encode(list(pictures_of(file, 200, 40))))


@pytest.fixture(scope="module")
def log(street: Recording, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("log")
    writer = open_log(path)
    writer.open_session(replace(street.session, epoch=writer.epoch))
    for piece in street.pieces:
        writer.append(piece)
    writer.close()
    return path


def _task(key: CameraKey, second: int) -> AnalysisTask:
    start = T0 + second * S
    return AnalysisTask(
        key=key,
        window=Window(tenant=key.tenant, camera=key.camera, start_us=start, end_us=start + 2 * S),
        previous=None,
        is_complete=False,
        footage_range=(start, start + 600_000),
        state=DetectionState(),
    )


async def test_result_equals_that_of_a_worker_that_gets_the_footage(
    street: Recording, log: Path
) -> None:
    models = models_directory()
    detector = load_manifest(DETECTOR_MODEL, models).reference
    command = analysis_worker_command(models, [log], [log / "no-recorder"], detector)
    task = _task(street.key, 2)
    assert task.footage_range is not None
    handed = replace(task, footage_range=None, footage=street.between(*task.footage_range))
    async with AnalysisPool(command, PoolOptions(workers=1)) as pool:
        with pytest.raises(FootageError, match="missing"):
            await pool.do(_task(street.key, 60))
        with pytest.raises(FootageError, match="missing"):
            await pool.do(_task(CameraKey("default", "yard"), 2))
        read, given = await pool.do(task), await pool.do(handed)
        assert pool.counts.started == 1
    assert read.findings.objects
    assert [each.boxes for each in read.findings.objects] == [
        each.boxes for each in given.findings.objects
    ]


class Away(Archive):
    """An archive whose recorder fails."""

    def __init__(self, error: Exception) -> None:
        super().__init__([])
        self._error = error

    def pieces(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool = False
    ) -> Iterator[tuple[CameraSession, Piece]]:
        del key, from_us, to_us, exact
        raise self._error


@pytest.mark.parametrize("error", [OSError("the disk is gone"), FootageServerError("it broke off")])
async def test_unreadable_footage_error_has_the_reason(street: Recording, error: Exception) -> None:
    look = with_footage(Away(error), lambda _: pytest.fail("nothing to look at"))
    with pytest.raises(FootageError, match=f"default/street.*{error}"):
        look(read_ahead(Away(error), _task(street.key, 2)))


async def test_footage_that_was_read_ahead_is_not_read_again(street: Recording, log: Path) -> None:
    task = read_ahead(Archive([log]), _task(street.key, 2))
    look = with_footage(Away(AssertionError()), lambda each: each.footage)

    assert look(task) == task.footage != ()


async def test_batch_gets_its_usual_footage(street: Recording, log: Path) -> None:
    usual, missing = _task(street.key, 2), _task(street.key, 60)
    handed = replace(usual, footage_range=None)

    tasks = read_batch(BatchReader([log], lambda _: {}), [handed, missing, usual])

    assert tasks == [handed, missing, read_ahead(Archive([log]), usual)]
    assert tasks[2].footage


async def test_footage_that_is_away_is_tried_again(street: Recording, log: Path) -> None:
    def analyse(task: AnalysisTask) -> AnalysisOutcome:
        raise LookupError if task.footage else FootageError("no picture")

    other = OtherMachine(log)
    look = with_footage(Archive([], sources=[other]), analyse)

    async def look_and_return() -> AnalysisOutcome:
        try:
            return look(_task(street.key, 2))
        finally:
            other.is_away = False

    other.is_away = True
    with pytest.raises(FootageAwayError, match="away"):
        await Retry(1).attempt_while_footage_is_away(look_and_return, grace_s=0)
    other.is_away = True
    with pytest.raises(LookupError):
        await Retry(1).attempt_while_footage_is_away(look_and_return, every_s=0, grace_s=60)
