"""Scheduler, decoders and analysis together on one camera, at each step of effort."""

import math
from collections import Counter
from collections.abc import Collection
from dataclasses import replace
from functools import cache

import numpy as np
import pytest
from av import VideoFrame
from testlib.stand_in_detector import BrightAreas
from tests.fakes.encoded_footage import RATE, T0, Recording, encode, record
from tests.fakes.scheduler_invariants import check_invariants

from kilocam.analysis import open_decoders
from kilocam.analysis.detection.footage_analyser import FootageAnalyser
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.errors import FootageError
from kilocam.analysis.open_decoders import OpenDecoders
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ActivityBaseline, ScheduledWindow
from kilocam.analysis.window_tasks import plan_task
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import Detection, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.core.ids import parse_timed_id
from kilocam.media.codecs.video_decoder import StreamDecoder

S = 1_000_000
PIECE_US = S // 2
SECONDS = 12


@cache
def film(visit: range, shadow: range = range(0), **encoding: object) -> Recording:
    """A bright visitor walks through some pictures; in others it is too dark for the detector."""
    scene = (
        np.random.default_rng(1).integers(60, 110, (18, 32), np.uint8).repeat(10, 0).repeat(10, 1)
    )
    frames = []
    for number in range(SECONDS * RATE):
        picture = scene.copy()
        if number in visit:
            left = 20 + 4 * (number - visit.start)
            picture[50:140, left : left + 40] = 5 if number in shadow else 255
        frames.append(VideoFrame.from_ndarray(picture, format="gray"))
    units = encode(frames, size=(320, 180), **encoding)
    return record("gate", units, codec=encoding.get("codec", "h264"))


class CountingDetector(BrightAreas):
    def __init__(self) -> None:
        self.times: list[int] = []

    def detect(self, pixels, aspect, at_us):
        self.times.append(at_us)
        return super().detect(pixels, aspect, at_us)


class LiveCamera:
    """Stores a piece every 0.5 s. Its packets stand out only in the window `unusual_s`.

    By default it has just had a visit, so that the step `FULL` checks it each second.
    """

    def __init__(
        self,
        recording: Recording,
        effort: Effort,
        workers: int = 1,
        *,
        had_visit: bool = True,
        unusual_s: int | None = None,
    ) -> None:
        self.unusual_s = unusual_s
        self.recording, self.detector, self.states = (
            recording,
            CountingDetector(),
            DetectionStateStore(),
        )
        self.had_visit = had_visit and effort is Effort.FULL
        options = SchedulerOptions(workers=1, effort=effort, audit_every=1 << 40)
        self.scheduler = Scheduler(
            options, {recording.key: ActivityBaseline(levels=(math.log(100),) * 200)}
        )
        self.analysers = [FootageAnalyser(self.detector) for _ in range(workers)]
        self.outcomes: list[tuple[int, AnalysisTask, AnalysisOutcome]] = []
        self.now_us = T0

    def play(self, seconds: float = SECONDS) -> LiveCamera:
        while self.now_us < T0 + seconds * S:
            self.store_piece()
            while job := self.scheduler.take(self.now_us + 50_000):
                self.analyse(job)
            check_invariants(self.scheduler)
        return self

    def store_piece(self) -> None:
        start_us, self.now_us = self.now_us, self.now_us + PIECE_US
        if (start_us - T0) % (2 * S) == 0:
            ref = GopRef(
                tenant="default",
                camera="gate",
                session=1,
                epoch=1,
                start_us=start_us,
                gop_us=max(each for each in self.recording.keys_us if each <= start_us),
                complexity=300.0 if (start_us - T0) // S - 2 == self.unusual_s else 100.0,
                onset=0.0,
                bytes_before=0,
                codec="h264",
                durable=False,
            )
            queues = self.scheduler._queues
            if self.had_visit and not queues.cameras:
                queues.add_camera(self.recording.key, 0, self.now_us).object_us = T0 - S
            self.scheduler.offer(ref, StreamPosition(1, start_us), self.now_us)

    def task_of(self, job: ScheduledWindow) -> AnalysisTask:
        task = plan_task(job, self.states, self.now_us)
        from_us, to_us = task.footage_range
        stored = self.recording.pieces[: (self.now_us - T0) // PIECE_US]
        footage = replace(self.recording, pieces=stored).between(from_us, to_us)
        return replace(task, footage=footage, use_tiles=False)

    def analyse(self, job: ScheduledWindow) -> None:
        task = self.task_of(job)
        outcome = self.analysers[len(self.outcomes) % len(self.analysers)].analyse(task)
        self.states.save(job.key, outcome)
        self.scheduler.complete(
            job, cost_us=1000, changed=outcome.changed, found=outcome.has_moving_object
        )
        self.outcomes.append((self.now_us, task, outcome))

    @property
    def stored(self) -> list[tuple[int, object]]:
        """The results that the writer stores, with the time."""
        return [
            (now_us, findings)
            for now_us, task, outcome in self.outcomes
            for findings in (outcome.previous_findings, outcome.findings)
            if findings and (outcome.has_news or not task.is_follow_up)
        ]

    @property
    def events(self) -> dict[str, float]:
        """The second in which each one was first stored."""
        seen = [(each.event_id, now_us) for now_us, found in self.stored for each in found.objects]
        return {event: (now_us - T0) / S for event, now_us in reversed(seen)}

    @property
    def pictures(self) -> Collection[int]:
        latest = {found.window.start_us: found for _, found in self.stored}
        return [each.at_us for found in latest.values() for each in found.pictures]


@pytest.mark.parametrize("encoding", [{}, {"gop": 40}, {"b_frames": 2}, {"codec": "h265"}], ids=str)
def test_visit_between_two_key_frames_is_noticed_at_the_highest_step(encoding: dict) -> None:
    recording = film(range(43, 58), **encoding)
    [told_s] = LiveCamera(recording, Effort.FULL).play().events.values()
    assert told_s <= 5.5
    assert not LiveCamera(recording, Effort.HIGH).play().events


def test_visit_that_packets_do_not_show_is_found_while_cores_are_free() -> None:
    recording = film(range(35, 55))
    camera = LiveCamera(recording, Effort.HIGH).play()
    assert len(camera.events) == 1
    counts = camera.scheduler.counts()[recording.key]
    assert (counts.offered, counts.looked, counts.skipped) == (6, 6, {})
    assert not LiveCamera(recording, Effort.LOW).play().events


@pytest.mark.parametrize("effort", [Effort.FULL, Effort.HIGH, Effort.MEDIUM])
def test_motion_without_an_object_is_analysed_again_within_its_window(effort: Effort) -> None:
    recording = film(range(55, 79), range(55, 64))
    [told_s] = LiveCamera(recording, effort).play().events.values()
    assert told_s <= 8
    assert not LiveCamera(recording, Effort.LOW).play().events


@pytest.mark.parametrize("encoding", [{}, {"gop": 40}, {"b_frames": 2}], ids=str)
def test_no_frame_is_decoded_or_analysed_twice(encoding: dict, monkeypatch) -> None:
    decoded, decode = Counter(), StreamDecoder.decode

    def count(decoder, sample, entry):
        decoded[sample.pts] += 1
        return decode(decoder, sample, entry)

    monkeypatch.setattr(StreamDecoder, "decode", count)
    camera = LiveCamera(film(range(25, 85), **encoding), Effort.FULL).play()
    assert set(decoded.values()) == {1}
    assert camera.detector.times == sorted(set(camera.detector.times))
    assert len(camera.pictures) == len(set(camera.pictures)) >= 3 * (SECONDS - 2)
    assert len(camera.events) == 1
    assert sum(outcome.has_news for _, _, outcome in camera.outcomes) <= 2


def test_visits_that_begin_between_key_frames_have_ids_of_their_own() -> None:
    times = [
        parse_timed_id(*LiveCamera(film(range(at, at + 15)), Effort.FULL).play().events)
        for at in (43, 63)
    ]
    assert times == [T0 + 4 * S, T0 + 6 * S]


def test_watched_camera_is_checked_once_between_key_frames() -> None:
    camera = LiveCamera(film(range(0)), Effort.FULL).play()
    assert sum(task.is_follow_up for _, task, _ in camera.outcomes) == SECONDS // 2


def test_only_key_frames_are_decoded_while_they_and_the_packets_are_quiet() -> None:
    camera = LiveCamera(film(range(0)), Effort.FULL, had_visit=False).play()
    assert [outcome.stages["decode"].seen for _, _, outcome in camera.outcomes] == [1] * 6


@pytest.mark.parametrize("encoding", [{}, {"gop": 40}, {"b_frames": 2}, {"codec": "h265"}], ids=str)
def test_unusual_packets_reveal_a_visit_between_two_key_frames(encoding: dict) -> None:
    recording = film(range(43, 58), **encoding)
    camera = LiveCamera(recording, Effort.FULL, had_visit=False, unusual_s=4).play()
    assert list(camera.events.values()) == [6.5]


def test_camera_is_checked_each_second_after_a_visit() -> None:
    camera = LiveCamera(film(range(15, 30)), Effort.FULL, had_visit=False).play()
    checked = {task.window.start_us for _, task, _ in camera.outcomes if task.is_follow_up}
    assert checked == {T0 + second * S for second in range(2, SECONDS, 2)}


def test_parked_car_in_the_first_picture_may_get_a_follow_up(monkeypatch) -> None:
    def detect(_self, _pixels, _aspect, at_us):
        return [Detection(label="car", score=0.8, box=(0.1, 0.1, 0.3, 0.3), at_us=at_us)]

    monkeypatch.setattr(CountingDetector, "detect", detect)
    assert len(LiveCamera(film(range(0)), Effort.HIGH).play(4).events) == 1


def test_result_does_not_depend_on_open_decoders() -> None:
    one, two = (LiveCamera(film(range(25, 85)), Effort.FULL, n).play() for n in (1, 3))
    assert [found.objects for _, found in one.stored] == [found.objects for _, found in two.stored]
    assert one.events


@pytest.mark.parametrize("effort", [Effort.FULL, Effort.LOW])
def test_missing_key_frame_is_noticed_before_any_picture_is_analysed(effort: Effort) -> None:
    camera = LiveCamera(film(range(55, 110)), effort).play(10)
    camera.store_piece()
    job = camera.scheduler.take(camera.now_us)
    task, detected = camera.task_of(job), list(camera.detector.times)
    assert task.previous is not None
    earlier = [each for each in task.footage if each[1].wall_us < task.window.start_us]
    with pytest.raises(FootageError, match="no picture"):
        camera.analysers[0].analyse(replace(task, footage=earlier))
    assert camera.detector.times == detected
    camera.analyse(job)
    assert len(camera.play().events) == 1


def test_analyst_that_restarts_within_a_window_continues_its_event() -> None:
    recording = film(range(43, 100))
    first, second = LiveCamera(recording, Effort.FULL).play(5.5), LiveCamera(recording, Effort.FULL)
    second.states.resume(recording.key, first.stored[-1][1].objects)
    second.now_us = T0 + 6 * S
    assert second.play().events.keys() == first.events.keys() != set()


def test_decoders_beyond_the_limit_are_closed(monkeypatch) -> None:
    monkeypatch.setattr(open_decoders, "MAX_PIXELS", 320 * 180)
    opened, start = [], StreamDecoder.__init__
    monkeypatch.setattr(StreamDecoder, "__init__", lambda *a, **k: opened.append(start(*a, **k)))
    gate, decoders = film(range(25, 85)), OpenDecoders(PictureReader())

    def read(camera: str, second: float) -> list[int]:
        recording = replace(gate, session=replace(gate.session, camera=camera))
        from_us = T0 + int(second * S)
        return [each.at_us for each in decoders(recording.between(T0, from_us + PIECE_US), from_us)]

    for camera in "abc":
        read(camera, 0)
    assert read("c", 0.5) == [T0 + n * 100_000 for n in range(5, 10)]
    assert len(opened) == 3
    assert read("a", 0.5) == [T0 + n * 100_000 for n in range(5, 10)]
    assert len(opened) == 4
