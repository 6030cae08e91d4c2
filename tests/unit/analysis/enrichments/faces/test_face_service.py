"""Matching, the vote and the service, with vectors in a plane."""

import asyncio
import math
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, make_contribution, window_at
from tests.fakes.enrichments import runner_of

from kilocam.analysis import PoolOptions, WorkerPool
from kilocam.analysis.enrichments.faces.matching import NOT_SEEN, STRANGER, FaceGallery, FaceVerdict
from kilocam.analysis.enrichments.faces.person_pictures import with_neighbours
from kilocam.analysis.enrichments.faces.service import FaceService
from kilocam.analysis.enrichments.faces.types import FaceOutcome, FaceReading
from kilocam.analysis.enrichments.faces.vote import FaceVote
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.errors import FootageError, ModelError
from kilocam.core.background import in_background
from kilocam.core.failures import current_failures
from kilocam.events.kinds.stored_analysis import StoredAnalysis, StoredEvent

S = 1_000_000
ANNA, BEN = FaceVerdict("known", "anna"), FaceVerdict("known", "ben")
VERDICTS = {"a": ANNA, "b": BEN, "s": STRANGER, "?": NOT_SEEN, "-": None}


def reading(angle: float, at_us: int = 0, *, is_clear: bool = True) -> FaceReading:
    return FaceReading(at_us=at_us, vector=(math.cos(angle), math.sin(angle)), is_clear=is_clear)


GALLERY = FaceGallery({"anna": [reading(0).vector], "ben": [reading(-0.5).vector], "none": []})


def test_only_a_clear_face_far_from_everybody_is_a_stranger():
    verdicts = [GALLERY.judge(reading(angle)) for angle in (0.3, -0.4, -0.25, 0.36, 0.5)]
    assert verdicts == [ANNA, BEN, NOT_SEEN, NOT_SEEN, STRANGER]
    assert GALLERY.judge(reading(0.5, is_clear=False)) is None
    assert FaceGallery({}).judge(reading(0)) == STRANGER


@pytest.mark.parametrize(
    ("pictures", "result"),
    [("a", "-"), ("a?-a", "a"), ("abab", "-"), ("ss--", "-"), ("sss", "s"), ("asssss", "-"),
     ("??sss", "-"), ("sssaaaa", "a")],
)  # fmt: skip
def test_verdict_needs_agreement(pictures, result):
    vote = FaceVote(key=GATE, event_id="e", opened_us=0)
    for number, each in enumerate(pictures):
        vote.add(number * S, VERDICTS[each])
        vote.add(number * S + 100_000, VERDICTS[each])  # too close to count
    assert vote.news(0) == VERDICTS[result]


def test_neighbours_include_those_who_stand_but_not_those_who_left():
    own, left = make_contribution(5, 5), make_contribution(0, 0)
    standing = replace(make_contribution(0, 0, ordinal=1), still=True)
    car = make_contribution(5, 5, ordinal=1, label="car")
    picture = with_neighbours(own.event_id, own.boxes[0], [own, left, standing, car])
    assert picture.neighbours == [standing.boxes[-1].box]


class Scene:
    """One person, whose face has an `angle` or is hidden."""

    def __init__(self, angle=None, size=(1920, 1080)):
        self.angle, self.size, self.clock, self.parts = angle, size, FakeClock(), AsyncMock()
        self.parts.load_face.return_value = ""
        self.parts.load_gallery.return_value = GALLERY
        self.parts.do.side_effect = self.do
        self.service = FaceService(self.parts, self.clock, self.parts, self.parts)
        self._window = 0

    def do(self, task):
        pictures = task.pictures if self.angle is not None else ()
        readings = [replace(reading(self.angle, e.at_us), box=e.box) for e in pictures]
        return FaceOutcome(readings=readings, picture_size=self.size)

    async def play(self, seconds, *, is_present=True, meets=False):
        """Returns all that was stored."""
        for _ in range(seconds // 2):
            self._window += 1
            self.clock.advance(2 * S)
            objects = [make_contribution(1, self._window)] * is_present
            if meets:
                objects.append(make_contribution(1, self._window, ordinal=1))
            self.service.add_objects(window_at(self._window), objects)
            while request := await self.service.take():
                try:
                    await self.service.run(request)
                except FootageError, ModelError:
                    self.service.fail(request, "failed")
        return [FaceVerdict(*each.args[2:]) for each in self.parts.save_face.await_args_list]


@pytest.mark.asyncio
@pytest.mark.parametrize(("angle", "verdict"), [(0, ANNA), (1, STRANGER)])
async def test_person_who_turns_round_late_is_first_not_seen(angle, verdict):
    scene = Scene()
    assert await scene.play(18) == []
    assert await scene.play(280) == [NOT_SEEN]
    assert scene.parts.do.await_count < 30
    scene.angle = angle
    assert await scene.play(60) == [NOT_SEEN, verdict]
    unseen, seen = (each.kwargs["boxes"] for each in scene.parts.save_face.await_args_list)
    assert (unseen, len(seen) >= 2) == ([], True)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("before", "after", "withdrawn"),
    [(0, 0, []), (0, -0.5, ["not_seen"]), (0, 1, ["stranger"]), (1, 0, [])],
)
async def test_person_who_may_have_been_swapped_gets_no_wrong_name(before, after, withdrawn):
    scene, own = Scene(before), make_contribution(1, 1).event_id
    await scene.play(10)
    scene.angle = None
    await scene.play(2, meets=True)
    scene.angle = after
    await scene.play(120)
    saved = [each.args[2] for each in scene.parts.save_face.await_args_list if each.args[1] == own]
    assert saved == ["stranger" if before else "known"]
    assert [each.args[2] for each in scene.parts.withdraw_name.await_args_list] == withdrawn


@pytest.mark.asyncio
async def test_named_person_who_stays_alone_costs_nothing_more():
    scene = Scene(0)
    await scene.play(10)
    count = scene.parts.do.await_count
    assert (await scene.play(120), scene.parts.do.await_count) == ([ANNA], count)


@pytest.mark.asyncio
async def test_small_person_is_not_decoded_once_the_size_is_known():
    scene = Scene(size=(160, 120))
    await scene.play(6)
    assert await scene.play(12, is_present=False) == [NOT_SEEN]
    assert (scene.parts.do.await_count, len(scene.service.queues[0])) == (1, 0)


@pytest.mark.asyncio
@pytest.mark.parametrize(("error", "verdict"), [(ModelError, ANNA), (FootageError, NOT_SEEN)])
async def test_pictures_wait_for_the_model_but_not_if_they_are_damaged(error, verdict):
    scene = Scene(0)
    scene.parts.do.side_effect = error
    await scene.play(2)
    await scene.play(60, is_present=False)
    scene.parts.do.side_effect = scene.do
    assert await scene.play(6, is_present=False) == [verdict]


@pytest.mark.asyncio
async def test_name_of_a_removed_person_is_not_offered_again():
    scene = Scene(0)
    scene.parts.save_face.side_effect = lambda *values, boxes: not values[-1]
    await scene.play(2)
    assert await scene.play(60, is_present=False) == [ANNA, NOT_SEEN]


@pytest.mark.asyncio
@pytest.mark.parametrize(("face", "stored"), [("", [ANNA]), ("known", []), (None, [])])
async def test_missed_event_is_made_up(face, stored):
    scene = Scene(0)
    scene.parts.load_face.return_value = face
    event = StoredEvent(window=window_at(0), looked_us=0, contribution=make_contribution(0, 0))
    assert len(list(scene.service.catch_up(StoredAnalysis(GATE, events=[event])))) == 1
    assert await scene.play(2, is_present=False) == stored
    assert not scene.service.queues[0]


@pytest.mark.asyncio
async def test_missing_model_is_reported_and_gives_no_verdict(tmp_path):
    scene, pool = Scene(), WorkerPool(enrichment_command(tmp_path, "faces"), PoolOptions(workers=1))
    scene.service.workers = pool
    scene.parts.read.return_value = scene.parts.load_masks.return_value = ()
    runner = runner_of(scene.service)
    async with in_background(runner.run()), asyncio.timeout(60):
        runner.add_objects(window_at(0), [make_contribution(0, 0)])
        while not runner.problem:
            await asyncio.sleep(0.02)
    await pool.__aexit__()
    assert "kilocam models add faces" in runner.problem
    scene.parts.save_face.assert_not_awaited()


@pytest.mark.asyncio
async def test_missing_model_shows_in_health_before_anybody_passes():
    scene = Scene(0)

    async def failures(*, is_on, has_model):
        scene.service.switch = AsyncMock(return_value=is_on)
        scene.service.is_installed = lambda: has_model
        scene.service.is_available()
        scene.service.on_analysed(Mock(key=GATE))
        await scene.play(12, is_present=False)
        return [each.tenant for each in current_failures() if each.subject == "recognising faces"]

    assert await failures(is_on=False, has_model=False) == []
    assert await failures(is_on=True, has_model=False) == [GATE.tenant]
    assert await scene.play(30) == []
    assert await failures(is_on=True, has_model=True) == []
    assert await scene.play(0) == [ANNA]


@pytest.mark.asyncio
async def test_pictures_wait_for_a_main_stream_that_is_later_than_the_sub_stream():
    scene = Scene(0)
    scene.clock.now = window_at(1).start_us
    scene.parts.do.side_effect = FootageError
    await scene.play(2)
    scene.parts.do.side_effect = scene.do
    assert await scene.play(2, is_present=False) == [ANNA]
