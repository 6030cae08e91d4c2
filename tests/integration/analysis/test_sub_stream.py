"""A sub stream is analysed, and its boxes hold for the main stream."""

from collections.abc import Callable
from dataclasses import replace

import pytest
from tests.fakes.encoded_footage import T0, Recording
from tests.fakes.pieces import track
from tests.fakes.two_streams import stream

from kilocam.analysis import models_directory
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, DetectionState
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.streams.alignment import StreamAlignment
from kilocam.analysis.streams.comparison import FootageLookup, StreamComparison, compare_streams
from kilocam.analysis.streams.measurement import MEASURE_EVERY_US, StreamMeasurement
from kilocam.analysis.sub_stream_analysis import analyse_sub_stream
from kilocam.analysis.workers.worker import load_analyser
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Window
from kilocam.core.types.geometry import iou

S = 1_000_000
KEY = CameraKey("default", "street")
Analyse = Callable[[AnalysisTask], AnalysisOutcome]


def lookup(*streams: Recording) -> FootageLookup:
    by_key = {each.key: each for each in streams}
    return lambda key, start, end: by_key[key].between(start, end) if key in by_key else ()


def compare(view: str, later_us: int = 0) -> StreamComparison:
    read = lookup(stream("main"), stream(view, later_us=later_us))
    return compare_streams(read, PictureReader(), KEY, T0 + S)


@pytest.fixture(scope="module")
def analyse() -> Analyse:
    return load_analyser(models_directory()).analyse


def task_at(start_us: int, known: StreamMeasurement | None = None) -> AnalysisTask:
    window = Window(tenant=KEY.tenant, camera=KEY.camera, start_us=start_us, end_us=start_us + S)
    return AnalysisTask(
        key=KEY,
        window=window,
        previous=None,
        is_complete=False,
        state=DetectionState(),
        footage_range=(start_us, start_us + 600_000),
        sub_stream=known or StreamMeasurement(),
    )


def check_boxes_fit_the_main_stream(outcome: AnalysisOutcome, analyse: Analyse) -> None:
    """The best people are where the detector finds them in the main picture of their time."""
    found = sorted((each.best for each in outcome.findings.objects), key=lambda box: -box.score)[:2]
    assert found
    at_us = found[0].at_us
    footage = stream("main").between(at_us, at_us + S)
    truth = analyse(replace(task_at(at_us), sub_stream=None, footage=footage)).findings.objects
    for each in found:
        assert max(iou(each.box, other.best.box) for other in truth) > 0.6


@pytest.mark.parametrize(
    ("view", "fit", "area"),
    [
        ("same", "same", (0, 0, 1, 1)),
        ("squeezed", "squeezed", (0, 0, 1, 1)),
        ("cropped", "cropped", (0.125, 0, 0.75, 1)),
        ("cropped at the left", "cropped", (0.25, 0, 0.75, 1)),
        ("letterboxed", "letterboxed", (0, -1 / 6, 1, 4 / 3)),
    ],
)
def test_area_of_the_sub_stream_is_found(view: str, fit: str, area: tuple[float, ...]) -> None:
    found = compare(view)
    assert found.area == pytest.approx(area, abs=0.01)
    assert found.offset_us == 0
    alignment = StreamAlignment(main_aspect=found.main.aspect, area=found.area)
    assert alignment.fit(found.sub.aspect) == fit


@pytest.mark.parametrize("view", ["other scene", "dark"])
def test_pictures_that_do_not_match_leave_the_default(view: str) -> None:
    found = compare(view)
    assert (found.area, found.offset_us) == (None, None)
    known = StreamMeasurement().after(found, 1, T0)
    assert known.alignment == StreamAlignment(main_aspect=16 / 9)


@pytest.mark.parametrize("view", ["squeezed", "cropped", "letterboxed"])
def test_quirk_34_boxes_of_a_sub_stream_fit_the_main_stream(view: str, analyse: Analyse) -> None:
    read = lookup(stream("main"), stream(view))
    outcome = analyse_sub_stream(task_at(T0 + 1_500_000), read, PictureReader(), analyse)
    check_boxes_fit_the_main_stream(outcome, analyse)
    pictures = outcome.sub_stream.alignment.apply(PictureReader())
    picture = next(pictures(stream(view).between(T0, T0 + S), T0))
    assert picture.width / picture.height == pytest.approx(16 / 9, abs=0.01)


@pytest.mark.parametrize("later_us", [400_000, -300_000])
def test_boxes_have_the_time_of_the_main_stream(later_us: int, analyse: Analyse) -> None:
    read, start_us = (
        lookup(stream("main"), stream("squeezed", later_us=later_us)),
        T0 + 1_500_000 + later_us,
    )
    known = StreamMeasurement().after(compare("squeezed", later_us), 1, start_us)
    assert known.alignment.offset_us == -later_us
    outcome = analyse_sub_stream(task_at(start_us, known), read, PictureReader(), analyse)
    assert "alignment" not in outcome.stages
    assert all(each.first_us >= start_us for each in outcome.findings.objects)
    check_boxes_fit_the_main_stream(outcome, analyse)


def test_without_spare_time_streams_are_compared_at_the_first_change(analyse: Analyse) -> None:
    read = lookup(stream("main"), stream("cropped"))
    task = replace(task_at(T0 + 500_000), compare_unchanged=False)
    first = analyse_sub_stream(task, read, PictureReader(), analyse)
    assert ("alignment" in first.stages, first.findings.objects) == (False, ())

    task = replace(task_at(T0 + 1_500_000), compare_unchanged=False, state=first.state)
    outcome = analyse_sub_stream(task, read, PictureReader(), analyse)
    assert outcome.sub_stream.has_area
    check_boxes_fit_the_main_stream(outcome, analyse)


@pytest.mark.parametrize("has_budget", [False, True])
def test_full_machine_compares_again_only_within_the_budget(has_budget, analyse: Analyse) -> None:
    read = lookup(stream("main"), stream("cropped"))
    known = StreamMeasurement().after(compare("cropped"), 1, T0 - MEASURE_EVERY_US)
    task = replace(
        task_at(T0 + 1_500_000, known), compare_unchanged=has_budget, effort=Effort.MINIMAL
    )
    outcome = analyse_sub_stream(task, read, PictureReader(), analyse)
    assert ("alignment" in outcome.stages) is has_budget
    check_boxes_fit_the_main_stream(outcome, analyse)


def test_old_window_without_its_sub_stream_is_analysed_in_the_main_stream(analyse: Analyse) -> None:
    task = replace(task_at(T0 + 1_500_000), is_complete=True)
    outcome = analyse_sub_stream(task, lookup(stream("main")), PictureReader(), analyse)
    assert outcome.findings.objects
    assert outcome.sub_stream is None


def test_camera_has_sound_if_only_its_main_stream_has(analyse: Analyse) -> None:
    main = stream("main")
    sound = replace(track("pcmu", "audio"), index=1, rtp_channel=2, rtcp_channel=3)
    main = replace(main, session=replace(main.session, tracks=(*main.session.tracks, sound)))
    task, read = task_at(T0 + 1_500_000), lookup(main, stream("same"))
    assert analyse_sub_stream(task, read, PictureReader(), analyse).audible


def test_streams_are_compared_seldom() -> None:
    def comparisons(found: StreamComparison, *, moves: bool) -> int:
        known, count = StreamMeasurement(), 0
        for now_us in range(T0, T0 + 4 * MEASURE_EVERY_US, 2 * S):
            if known.is_due(1, now_us, moves=moves):
                known, count = known.after(found, 1, now_us), count + 1
        assert known.is_due(2, now_us, moves=False), "a new session may have another size"
        return count

    whole = 0.0, 0.0, 1.0, 1.0
    assert comparisons(StreamComparison(area=whole, offset_us=0), moves=True) == 4
    assert comparisons(StreamComparison(area=whole), moves=False) == 4
    assert 4 < comparisons(StreamComparison(area=whole), moves=True) < 15
    assert 4 < comparisons(StreamComparison(), moves=False) < 15


def test_change_of_the_stream_is_no_motion(analyse: Analyse) -> None:
    footage = stream("main").between(T0, T0 + S)
    before = analyse(replace(task_at(T0), sub_stream=None, footage=footage))
    task = replace(task_at(T0 + 1_500_000), state=before.state)
    read = lookup(stream("main"), stream("cropped"))
    outcome = analyse_sub_stream(task, read, PictureReader(), analyse)
    assert not outcome.changed
    assert outcome.findings.objects, "the detector runs all the same"
