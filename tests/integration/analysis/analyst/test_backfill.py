"""Back-fill of people in real footage with a real database."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.footage import open_log
from testlib.postgres import PostgresServer
from tests.fakes.database_templates import create_footage_days, filled_installation
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record
from tests.fakes.memoised_worker import memoised_command

from kilocam.analysis import (
    PIPELINE_VERSION,
    AnalysisPool,
    BackfillService,
    PoolOptions,
    WindowResult,
    cache_directory,
    models_directory,
)
from kilocam.analysis.analyst.live_results import LiveResultStorage
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, DetectionState
from kilocam.analysis.models.manifest import DETECTOR_MODEL, load_manifest
from kilocam.core import Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.operations import OperationState
from kilocam.events import (
    OBJECT_LABELS,
    BackfillQueue,
    BackfillRequestStore,
    BackfillScope,
    DisabledClassLog,
    EventFilter,
    EventQueries,
)
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS
from kilocam.run.roles.analyst.worker import analysis_worker_command

pytestmark = pytest.mark.asyncio
S = 1_000_000
PEOPLE = BackfillScope(labels=("person",), from_us=T0, to_us=T0 + 60 * S)


@dataclass(frozen=True)
class BackfillFixture:
    database: TenantDatabase
    street: Recording
    pool: AnalysisPool
    control: ControlDatabase

    async def look_live(self, labels=OBJECT_LABELS - {"person"}, first=0) -> None:
        """Store the result of live analysis, by default without people."""
        disabled = DisabledClassLog(self.database, lambda _: OBJECT_LABELS - labels)
        storage = LiveResultStorage(self.database, disabled)
        key, memory = self.street.key, DetectionState()
        for number, start_us in enumerate(self.street.keys_us[first:]):
            window = Window(
                tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=start_us + 2 * S
            )
            stretch = (window.start_us, window.end_us)
            outcome = await self.pool.do(
                AnalysisTask(
                    key=key,
                    window=window,
                    previous=None,
                    is_complete=True,
                    footage_range=stretch,
                    labels=labels,
                    state=memory,
                )
            )
            memory = outcome.state
            await storage.write_all(
                [
                    WindowResult(
                        window=window,
                        version=PIPELINE_VERSION,
                        partition=key.partition,
                        position=StreamPosition(1, number),
                        looked_us=window.end_us,
                        objects=outcome.findings.objects,
                        changed=outcome.findings.changed,
                        stages=outcome.findings.stages,
                    )
                ]
            )


@pytest_asyncio.fixture
async def env(postgres: PostgresServer, tmp_path: Path) -> AsyncIterator[BackfillFixture]:
    """16 s of walkers and parked cars in a log."""
    file = cache_directory() / "footage" / "vtest.avi"
    street = record("street", encode(list(pictures_of(file, 200, 160))))
    writer = open_log(tmp_path)
    writer.open_session(replace(street.session, epoch=writer.epoch))
    for piece in street.pieces:
        writer.append(piece)
    writer.close()
    installation = await filled_installation(
        postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS), create_footage_days, partitions=True
    )
    models = models_directory()
    detector = load_manifest(DETECTOR_MODEL, models).reference
    command = analysis_worker_command(models, [tmp_path], [tmp_path / "no-recorder"], detector)
    async with (
        installation.control() as control,
        installation.database() as database,
        AnalysisPool(memoised_command(command), PoolOptions(workers=1, task_s=60)) as pool,
    ):
        yield BackfillFixture(database, street, pool, control)


class Dying:
    """Workers whose process is killed in the middle of a range."""

    def __init__(self, pool: AnalysisPool, looks: int) -> None:
        self._pool = pool
        self._left = looks
        self.dead = asyncio.Event()

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        if not self._left:
            self.dead.set()
            await asyncio.Event().wait()
        self._left -= 1
        return await self._pool.do(task)


async def test_backfill_finds_disabled_classes_despite_crashes(
    env: BackfillFixture,
) -> None:
    await env.look_live()
    insight, backfills = (
        EventQueries(env.database),
        BackfillRequestStore(env.database, share=0.5),
    )
    people = EventFilter(labels=("person",))
    assert not (await insight.events("default", people)).items
    before = (await insight.events("default", EventFilter())).items

    asked = await backfills.create("default", PEOPLE)
    assert asked.plan.windows == len(env.street.keys_us)
    assert asked.plan.core_s > 0
    work = BackfillQueue(env.database, FakeClock(T0 + 3600 * S))
    dying = Dying(env.pool, 3)
    killed = asyncio.create_task(_seek(dying, work))
    await asyncio.wait_for(dying.dead.wait(), 120)
    killed.cancel()
    with suppress(asyncio.CancelledError):
        await killed
    assert not (await insight.events("default", people)).items  # a range is stored as a whole

    seeking = asyncio.create_task(_seek(env.pool, work))
    while (done := await backfills.get("default", asked.id)).state is not OperationState.SUCCEEDED:
        assert not seeking.done(), seeking.result()
        await asyncio.sleep(0.05)
    seeking.cancel()
    found = (await insight.events("default", people)).items
    assert len(found) == done.events >= 3
    assert done.looked == asked.plan.looks
    assert done.unreadable == 0
    assert (await backfills.estimate("default", PEOPLE)).stretches == 0
    others = (await insight.events("default", EventFilter())).items
    assert [each for each in others if each.label != "person"] == list(before)


async def _seek(workers: AnalysisPool | Dying, sink: BackfillQueue) -> None:
    await BackfillService(workers=workers, sink=sink, partitions=lambda: range(64)).run()
