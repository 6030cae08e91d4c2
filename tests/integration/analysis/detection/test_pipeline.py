"""The analysis pipeline with real footage and the real model."""

import dataclasses
from pathlib import Path

import numpy as np
import pytest
from av import VideoFrame
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record

from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.detection.pipeline import (
    COARSE_SAMPLE_INTERVAL_US,
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowAnalyser,
)
from kilocam.analysis.errors import FootageError
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import Window
from kilocam.events.kinds.analysis_results import Contribution, StageCount
from kilocam.media.codecs import PictureArray

S = 1_000_000


def _window(camera: Recording, second: int) -> Window:
    start = T0 + second * S
    return Window(
        tenant=camera.key.tenant, camera=camera.key.camera, start_us=start, end_us=start + 2 * S
    )


def _task(
    camera: Recording,
    second: int,
    memory: DetectionState | None = None,
    *,
    before: bool = False,
    whole: bool = False,
) -> AnalysisTask:
    window = _window(camera, second)
    from_us = window.start_us - 2 * S if before else window.start_us
    to_us = window.end_us if whole else window.start_us + 600_000
    return AnalysisTask(
        key=camera.key,
        window=window,
        previous=_window(camera, second - 2) if before else None,
        is_complete=whole,
        footage=camera.between(from_us, to_us),
        state=memory or DetectionState(),
    )


@pytest.fixture
def analyser(detector: SsdliteDetector) -> WindowAnalyser:
    return WindowAnalyser(detector, PictureReader())


def _people(objects: tuple[Contribution, ...]) -> dict[str, Contribution]:
    return {each.event_id: each for each in objects if each.label == "person"}


def test_people_are_detected_in_the_first_key_frame(
    analyser: WindowAnalyser, busy: Recording
) -> None:
    outcome = analyser.analyse(_task(busy, 0))

    people = _people(outcome.findings.objects)
    assert len(people) >= 3
    assert all(each.opens and each.first_us == T0 for each in people.values())
    assert outcome.has_moving_object
    assert not outcome.changed  # there is no background yet
    assert outcome.stages["detector"].seen == 1
    assert "whole" not in outcome.stages


def test_rest_of_the_previous_window_is_analysed(analyser: WindowAnalyser, busy: Recording) -> None:
    first = analyser.analyse(_task(busy, 0))
    second = analyser.analyse(_task(busy, 2, first.state, before=True))

    assert second.previous_findings is not None
    assert second.previous_findings.window == _window(busy, 0)
    assert second.previous_findings.changed == first.findings.changed
    again = _people(second.previous_findings.objects)
    assert set(_people(first.findings.objects)) <= set(again)
    times = sorted({b.at_us - T0 for each in again.values() for b in each.boxes})
    assert times == [0, 500_000, 1_000_000, 1_500_000]
    assert second.stages["whole"].seen == 3
    assert second.previous_findings.stages["detector"].seen == 1
    carried_on = set(again) & set(_people(second.findings.objects))
    assert len(carried_on) >= 3
    assert not any(o.opens for o in second.findings.objects if o.event_id in carried_on)


@pytest.mark.parametrize("effort", [Effort.LOW, Effort.FULL])
def test_rest_ends_before_a_window_that_waits_in_the_backlog(
    analyser: WindowAnalyser, busy: Recording, effort: Effort
) -> None:
    first = analyser.analyse(_task(busy, 0))
    task = dataclasses.replace(
        _task(busy, 4, first.state),
        previous=_window(busy, 0),
        footage=busy.between(T0, T0 + 5 * S),
        effort=effort,
    )
    outcome = analyser.analyse(task)

    times = {b.at_us - T0 for each in outcome.previous_findings.objects for b in each.boxes}
    assert times == {0, 500_000, 1_000_000, 1_500_000}
    assert min(each.first_us for each in outcome.findings.objects) == T0 + 4 * S


def test_people_keep_their_events_across_windows(analyser: WindowAnalyser, busy: Recording) -> None:
    memory, windows = DetectionState(), []
    for second in range(0, 20, 2):
        outcome = analyser.analyse(_task(busy, second, memory, before=second > 0))
        memory = outcome.state
        windows.append(set(_people(outcome.findings.objects)))
    everyone = set.union(*windows)
    assert 5 <= len(everyone) <= 20
    assert max(sum(one in window for window in windows) for one in everyone) >= 7


def test_window_that_is_left_to_the_camera_is_decoded_without_detection(
    analyser: WindowAnalyser, busy: Recording
) -> None:
    first = analyser.analyse(_task(busy, 0))
    task = dataclasses.replace(_task(busy, 2, first.state, whole=True), detects_objects=False)
    outcome = analyser.analyse(task)
    assert outcome.grey is not None
    assert not {"detector", "whole", "tiles"} & set(outcome.stages)
    assert not outcome.findings.objects


def test_backlog_window_is_analysed_whole(analyser: WindowAnalyser, busy: Recording) -> None:
    outcome = analyser.analyse(_task(busy, 4, whole=True))
    times = {b.at_us - T0 for each in outcome.findings.objects for b in each.boxes}
    assert times == {4_000_000, 4_500_000, 5_000_000, 5_500_000}
    assert outcome.previous_findings is None


def test_late_window_is_sampled_once_a_second(analyser: WindowAnalyser, busy: Recording) -> None:
    task = dataclasses.replace(
        _task(busy, 4, whole=True), sample_interval_us=COARSE_SAMPLE_INTERVAL_US
    )
    outcome = analyser.analyse(task)
    times = {b.at_us - T0 for each in outcome.findings.objects for b in each.boxes}
    assert times == {4_000_000, 5_000_000}
    assert outcome.stages["decode"].seen < 20


def test_analysis_is_deterministic(analyser: WindowAnalyser, busy: Recording) -> None:
    def objects(outcome: AnalysisOutcome) -> tuple[Contribution, ...]:
        return outcome.findings.objects

    memory = analyser.analyse(_task(busy, 0)).state
    task = _task(busy, 2, memory, before=True)
    assert objects(analyser.analyse(task)) == objects(analyser.analyse(task))


def test_still_scene_skips_object_detection(analyser: WindowAnalyser, still: Recording) -> None:
    memory = analyser.analyse(_task(still, 0)).state
    outcome = analyser.analyse(_task(still, 2, memory))

    assert not outcome.changed
    assert not outcome.has_moving_object
    assert outcome.findings.objects == ()
    assert outcome.stages["difference"].seen == 1
    assert outcome.stages["difference"].passed == 0
    assert "detector" not in outcome.stages


@pytest.mark.parametrize("scene", ["still", "busy"])
def test_audit_runs_object_detection_on_the_whole_window(
    analyser: WindowAnalyser, scene: str, request: pytest.FixtureRequest
) -> None:
    camera: Recording = request.getfixturevalue(scene)
    memory = analyser.analyse(_task(camera, 0)).state
    task = dataclasses.replace(_task(camera, 2, memory, whole=True), audit=True)
    outcome = analyser.analyse(task)

    assert outcome.stages["detector"].seen == 1
    assert outcome.stages["whole"].seen == 3
    found = StageCount(seen=1, passed=int(scene == "busy"))
    assert outcome.stages["audit"] == outcome.findings.stages["audit"] == found


def test_object_detection_runs_periodically_without_changes(
    analyser: WindowAnalyser, still: Recording
) -> None:
    memory = analyser.analyse(_task(still, 0)).state
    long_ago = dataclasses.replace(memory, detected_us=T0 - 60 * S)
    task = _task(still, 2, long_ago)
    assert analyser.analyse(task).stages["detector"].seen == 1
    outcome = analyser.analyse(dataclasses.replace(task, detect_unchanged=False))
    assert "detector" not in outcome.stages
    assert outcome.state.detected_us == long_ago.detected_us


def test_footage_without_a_key_frame_gives_a_one_line_error(
    analyser: WindowAnalyser, busy: Recording
) -> None:
    task = dataclasses.replace(_task(busy, 2), footage=())
    with pytest.raises(FootageError, match=r"default/street.*decoded"):
        analyser.analyse(task)


def test_later_picture_does_not_replace_the_key_frame(
    analyser: WindowAnalyser, busy: Recording
) -> None:
    later = busy.between(T0 + 10 * S, T0 + 12 * S)
    with pytest.raises(FootageError):
        analyser.analyse(dataclasses.replace(_task(busy, 2), footage=later))


def test_previous_window_without_state_is_left_out(
    analyser: WindowAnalyser, busy: Recording
) -> None:
    outcome = analyser.analyse(_task(busy, 2, DetectionState(), before=True))
    assert outcome.previous_findings is None
    assert outcome.has_moving_object


@pytest.fixture(scope="module")
def far_away(street: Path) -> Recording:
    """A wall of 1280x720 for 2 s, then people in front of it with a sixteenth of its height."""
    wall: PictureArray = np.full((720, 1280, 3), 110, np.uint8)
    shown = [wall] * 20
    for each in pictures_of(street, 540, 20):
        shown.append(wall.copy())
        shown[-1][340:556, 700:988] = each.reformat(288, 216).to_ndarray(format="rgb24")
    frames = [VideoFrame.from_ndarray(each, format="rgb24") for each in shown]
    return record("far-away", encode(frames, size=(1280, 720)))


def test_small_people_in_a_large_picture_are_detected_in_tiles(
    analyser: WindowAnalyser, far_away: Recording
) -> None:
    memory = analyser.analyse(_task(far_away, 0)).state
    task = _task(far_away, 2, memory, whole=True)
    parts, whole = (
        analyser.analyse(task),
        analyser.analyse(dataclasses.replace(task, use_tiles=False)),
    )
    assert 4 <= parts.stages["tiles"].seen <= 8
    assert parts.stages["whole"].seen == whole.stages["whole"].seen == 3
    assert "tiles" not in whole.stages
    few, many = (_people(each.findings.objects) for each in (whole, parts))
    assert len(few) <= 2
    assert len(many) >= 4


def test_small_pictures_have_no_tiles(analyser: WindowAnalyser, busy: Recording) -> None:
    first = analyser.analyse(_task(busy, 0))
    second = analyser.analyse(_task(busy, 2, first.state, whole=True))
    assert second.changed
    assert "tiles" not in second.stages
