"""A gate that opens and closes, with encoded footage, SigLIP2 and the database."""

from dataclasses import replace
from functools import cache

import numpy as np
import pytest
import pytest_asyncio
from av.video.frame import VideoFrame
from bench.drawn_doors import HEIGHT, WIDTH, draw_door
from testlib.clock import FakeClock
from testlib.footage import open_log
from tests.fakes.database_templates import create_footage_days, filled_installation
from tests.fakes.encoded_footage import RATE, T0, encode, pictures_of, record
from tests.fakes.enrichments import runner_of
from tests.fakes.siglip import MemoisedSiglip

from kilocam.analysis import PIPELINE_VERSION, WindowResult, cache_directory
from kilocam.analysis.analyst.archive_footage import ArchiveFootage
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.state_history import StateHistory
from kilocam.analysis.enrichments.lasting_changes.stored_pictures import (
    GreyPictureTask,
    reduce_key_frame,
)
from kilocam.analysis.enrichments.states.engine import BoxViewer, BoxViewTask
from kilocam.analysis.enrichments.states.service import StateService
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.failures import current_failures, task_failure
from kilocam.core.ids import make_timed_id
from kilocam.core.operations import NewOperation, OperationKind, OperationStore, OperationWorker
from kilocam.core.types.operation_kinds import HISTORY_KIND
from kilocam.events import CameraFaultStore, EventFilter, EventQueries, WindowWriter
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.events.kinds.state_boxes import BoxState, StateExample, StateWords
from kilocam.events.visual_search.states.encrypted_examples import EncryptedStateBoxStore
from kilocam.events.visual_search.states.period_store import StatePeriodStore
from kilocam.events.visual_search.states.periods import is_state_change, is_state_history
from kilocam.fleet import Keyring
from kilocam.recording.log import Archive
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("siglip2-base")]
S, KEY, SIZE = 1_000_000, CameraKey("default", "yard"), (480, 272)
BOX = (140 / SIZE[0], 100 / SIZE[1], WIDTH / SIZE[0], HEIGHT / SIZE[1])
SCENES = (("closed", 30), ("open", 60), ("closed", 30), ("lorry", 30), ("closed", 10))
AGAIN_S = 190
"""After a gap, the first 20 s come again."""


@cache
def recording():
    [frame] = pictures_of(cache_directory() / "footage" / "vtest.avi", 0, 1)
    frames = []
    for scene, seconds in SCENES:
        pixels = frame.reformat(*SIZE, "rgb24").to_ndarray().copy()
        gate, dice = pixels[100 : 100 + HEIGHT, 140 : 140 + WIDTH], np.random.default_rng(0)
        gate[:] = draw_door("gate", gate.astype(np.float32), is_open=scene == "open", dice=dice)
        if scene == "lorry":
            gate[:] = (230, 230, 240)
        frames += [VideoFrame.from_ndarray(pixels).reformat(format="yuv420p")] * seconds * RATE
    return record(KEY.camera, encode(frames, size=SIZE))


class Workers:
    """The worker's code in this process; each picture is embedded once for all tests."""

    def __init__(self):
        embedder = MemoisedSiglip()
        self.model, self._views = embedder.model, {}
        self._viewer = BoxViewer(embedder, PictureReader())

    async def do(self, task):
        if task.jpeg:
            return self._viewer.view(task)
        if (name := (task.footage[0][1].wall_us, task.embeds)) not in self._views:
            self._views[name] = self._viewer.view(task)
        return self._views[name]


def window_at(second):
    at_us = T0 + second * S
    return Window(tenant=KEY.tenant, camera=KEY.camera, start_us=at_us, end_us=at_us + 2 * S)


def footage_at(second):
    second %= AGAIN_S
    return recording().between(T0 + second * S, T0 + (second + 1) * S)


def person_at(second, *, still=False):
    boxes = [TimedBox(at_us=T0 + second * S, box=(0.4, 0.3, 0.2, 0.6), score=0.9)]
    id_ = make_timed_id(T0, b"person")
    return Contribution(event_id=id_, opens=False, label="person", still=still, boxes=boxes)


class Yard:
    def __init__(self, database, archive, workers, keyring):
        self.database, self.archive, self.workers = database, archive, workers
        self.store, self.clock = EncryptedStateBoxStore(database, keyring), FakeClock(T0)
        self.model, self.masks = workers.model, ()
        self.restart()

    def restart(self):
        async def masks_of(_key):
            return self.masks

        self.rules = CorrectionCache(self.database, self.clock)
        self.service = StateService(
            ArchiveFootage(self.archive),
            self.clock,
            self.workers,
            self.store,
            StatePeriodStore(self.database),
            masks_of,
            lambda: self.model,
            self.rules.state_boxes,
            self.archive.gaps,
        )

    async def teach(self, second, state):
        task = BoxViewTask(key=KEY, at_us=0, box=BOX, footage=footage_at(second))
        view = await self.workers.do(task)
        example = StateExample(
            at_us=view.at_us, state=state, model=view.model, appearance=view.appearance.to_bytes()
        )
        await self.store.put_example(KEY.tenant, self.box.id, example, view.jpeg)

    async def play(self, from_s, to_s, step_s=2, *, has_person=False):
        self.service.is_available()
        for second in range(from_s, to_s, step_s):
            window, task = window_at(second), GreyPictureTask(key=KEY, footage=footage_at(second))
            self.clock.now = window.end_us
            await self.rules.of_camera(KEY)
            self.service.on_analysed(
                AnalysisSummary(
                    key=KEY,
                    window=window,
                    gop_us=window.start_us,
                    changed=None,
                    has_audio=False,
                    has_moving_object=has_person,
                    objects=(person_at(second),) * has_person,
                    grey=reduce_key_frame(PictureReader(), task).grey,
                )
            )
            while request := self.service.take_urgent():
                await self.service.run(request)

    async def execute(self, query, *values):
        async with self.database.for_tenant(KEY.tenant) as transaction:
            await transaction.execute(query, *values)

    async def store_standing_person(self, second):
        await WindowWriter(self.database, PIPELINE_VERSION).write_all(
            [
                WindowResult(
                    window=window_at(second),
                    version=PIPELINE_VERSION,
                    partition=KEY.partition,
                    position=StreamPosition(1, second),
                    looked_us=T0,
                    changed=BOX,
                    objects=[person_at(second, still=True)],
                )
            ]
        )

    async def work_out(self, from_s=-7200, to_s=160):
        store = OperationStore(self.database)
        self.clock.now, worker = T0 + max(160, to_s) * S, OperationWorker(store, "analyst")
        history = StateHistory(self.database, self.archive, runner_of(self.service).loops["one"])
        worker.add(OperationKind(HISTORY_KIND, history.step))
        times = {"from_us": T0 + from_s * S, "to_us": T0 + to_s * S}
        given = {"camera": KEY.camera, "box_id": self.box.id, **times}
        order = await store.create(KEY.tenant, NewOperation(HISTORY_KIND, given, max_failures=1))
        return (await worker.finish(KEY.tenant, order.id)).error

    async def events(self):
        page = await EventQueries(self.database).events(KEY.tenant, EventFilter(labels=("state",)))
        return page.items[::-1]

    async def story(self):
        """State, start, and whether it is a change."""
        events = await self.events()
        return [(e.state, round((e.start_us - T0) / S), is_state_change(e.id)) for e in events]

    async def present(self):
        present = (await self.store.box(KEY, self.box.id)).present(self.clock.now)
        return present.state or present.reason

    async def moving_s(self):
        """The time that retention keeps for the events."""
        async with self.database.for_tenant(KEY.tenant) as transaction:
            rows = await transaction.fetch("select first, last from contribution where not still")
        return sum(row["last"] - row["first"] for row in rows) / S


@pytest.fixture(scope="module")
def workers():
    return Workers()


@pytest_asyncio.fixture
async def yard(postgres, tmp_path, workers):
    writer = open_log(tmp_path)
    writer.open_session(replace(recording().session, epoch=writer.epoch))
    for piece in recording().pieces:
        writer.append(piece)
    writer.open_session(replace(recording().session, epoch=writer.epoch, session=2))
    for piece in recording().pieces[:40]:
        wall_us, key_us = (each and each + AGAIN_S * S for each in (piece.wall_us, piece.key_us))
        writer.append(piece._replace(session=2, wall_us=wall_us, key_us=key_us))
    writer.close()
    installation = await filled_installation(
        postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS), create_footage_days
    )
    async with installation.database() as database:
        yard = Yard(database, Archive([tmp_path]), workers, Keyring.open(tmp_path / "keys.json"))
        states = [BoxState(name="open"), BoxState(name="closed")]
        yard.box = await yard.store.add(KEY, "gate", BOX, states)
        await yard.teach(10, "closed")
        await yard.teach(40, "open")
        yield yard


STORY = [("closed", 4, False), ("open", 30, True), ("closed", 90, True)]


async def test_changes_are_events_and_people_or_strange_looks_are_unknown(yard):
    await yard.play(0, 44)
    await yard.play(44, 48, has_person=True)
    assert await yard.present() == "open"
    await yard.play(48, 56)
    assert yard.service.counts["viewed"] == 2
    await yard.play(56, 72, has_person=True)
    assert await yard.present() == "covered"
    await yard.play(72, 140)
    assert await yard.present() == "unfamiliar"
    assert len(await yard.store.doubts(KEY.tenant, yard.box.id)) == 1
    assert await yard.story() == STORY
    assert [(e.end_us - T0) // S for e in await yard.events()] == [28, 88, 118]
    assert yard.service.counts["embedded"] == 1
    assert await yard.moving_s() == 40

    await yard.teach(130, "open")
    await yard.play(140, 146)
    assert await yard.present() == "open"
    assert not is_state_change((await yard.events())[-1].id)


async def test_a_new_analyst_neither_loses_nor_doubles_a_change(yard):
    for from_s, to_s in (0, 20), (100, 110), (20, 100), (106, 118):
        yard.restart()
        await yard.play(from_s, to_s)
    assert await yard.story() == STORY
    assert not any(is_state_history(each.id) for each in await yard.events())
    assert await yard.present() == "closed"


@pytest.mark.parametrize("way", ["live", "restart", "past"])
async def test_no_event_covers_a_gap_in_the_recordings(yard, way):
    if way == "past":
        await yard.work_out(150, AGAIN_S + 18)
    else:
        await yard.play(150, 160)
        if way == "restart":
            yard.restart()
        await yard.play(AGAIN_S, AGAIN_S + 18, 4)
        await yard.teach(12, "closed")  # the next look stores what it has
        await yard.play(AGAIN_S + 18, AGAIN_S + 20)
    before, after = await yard.events()
    assert before.end_us <= T0 + 161 * S
    assert after.start_us >= T0 + AGAIN_S * S
    assert (before.state, after.state, is_state_change(after.id)) == ("closed", "closed", False)


async def test_a_camera_that_is_seldom_analysed_has_its_states_since_the_teaching(yard):
    await yard.execute("update state_box set changed = $1", T0 + 4 * S)
    for second, state in (44, "open"), (110, "closed"):
        await yard.play(second, second + 1)
        assert await yard.present() == state
    assert await yard.story() == STORY
    assert not any(is_state_history(each.id) for each in await yard.events())


async def test_examples_of_another_model_are_embedded_again(yard):
    await yard.execute("update state_example set model = 'old'")
    words = StateWords(state="open", model="old", vector=[1])
    await yard.store.put_words(KEY.tenant, yard.box.id, [words])
    await yard.play(40, 48)
    assert await yard.present() == "open"
    taught = await yard.store.taught_box(KEY, yard.box.id)
    assert {each.model for each in taught.examples} == {yard.model}
    assert any("words" in each.detail for each in current_failures())
    task_failure("states", tenant=KEY.tenant).clear()

    await yard.store.remove(KEY.tenant, yard.box.id)
    await yard.play(48, 50)
    assert not yard.service.needs_pictures(KEY)


async def test_lost_key_gives_no_state_and_shows_in_health(yard, tmp_path):
    yard.store = EncryptedStateBoxStore(yard.database, Keyring.open(tmp_path / "other.json"))
    yard.restart()
    await yard.play(40, 48)
    assert not await yard.events()
    assert any("key file" in each.detail for each in current_failures())
    task_failure("states", tenant=KEY.tenant).clear()


async def test_no_state_without_a_model_or_with_a_mask_or_a_fault(yard):
    yard.model = ""
    await yard.play(0, 8)
    assert await yard.present() == "no_model"
    assert any("models add" in each.detail for each in current_failures())
    task_failure("states", tenant=KEY.tenant).clear()
    assert "models add" in (await yard.work_out())["detail"]

    yard.model, yard.masks = yard.workers.model, [((0, 0), (0.5, 0), (0.5, 0.5))]
    await yard.play(8, 40)
    assert await yard.present() == "masked"
    assert "mask" in (await yard.work_out())["detail"]
    assert not await yard.events()

    yard.masks, faults = (), CameraFaultStore(yard.database)
    await yard.play(40, 86)
    fault = FaultVerdict(
        key=KEY, label="frozen", is_present=True, since_us=T0 + 70 * S, at_us=T0 + 86 * S
    )
    await faults.apply(KEY.tenant, [fault])
    await yard.play(86, 100)
    assert await yard.present() == "camera_fault"
    assert [(e.state, e.end_us) for e in await yard.events()] == [("open", fault.since_us)]
    await faults.apply(KEY.tenant, [replace(fault, is_present=False, since_us=T0 + 100 * S)])
    await yard.play(100, 118)
    assert await yard.present() == "closed"


async def test_the_past_is_worked_out_and_corrected_beside_live_events(yard):
    await yard.play(152, 160)
    [live], past = await yard.events(), [("closed", 0, False), *STORY[1:]]
    assert await yard.work_out() is None
    first = await yard.events()
    assert await yard.story() == [*past, ("closed", 156, False)]
    assert [is_state_history(each.id) for each in first] == [True, True, True, False]
    assert await yard.moving_s() == 0
    for span_s in (-7200, 160), (50, 100):
        assert await yard.work_out(*span_s) is None
        assert [each.id for each in await yard.events()] == [each.id for each in first]

    await yard.teach(130, "open")
    await yard.work_out(110, 152)
    assert (await yard.story())[:-1] == [*past, ("open", 120, True), ("closed", 152, True)]
    assert (await yard.events())[-1] == live


async def test_a_stored_person_hides_the_box_from_a_new_analyst_and_in_the_past(yard):
    await yard.store_standing_person(28)
    await yard.play(40, 50)
    assert await yard.present() == "covered"
    await yard.work_out(0, 88)
    assert await yard.story() == [("closed", 0, False), ("open", 74, True)]
