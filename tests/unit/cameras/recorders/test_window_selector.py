"""Which stream's windows are published."""

from dataclasses import replace
from itertools import pairwise

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.unit.analysis.scheduling.test_scheduler import T0, S, _ref

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.cameras.recorders.window_selector import WindowSelector
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.recording.types.sub_streams import sub_stream_key, to_camera_window

GATE = CameraKey("default", "gate")


def select(main, sub, selector=None, **changes) -> list[GopRef]:
    refs = [_ref("gate", at) for at in main] + [
        replace(_ref("gate.sub", at), **changes) for at in sub
    ]
    selector = selector or WindowSelector()
    return [each for ref in sorted(refs, key=lambda r: r.start_us) for each in selector.select(ref)]


def starts(refs: list[GopRef], codec: str) -> list[float]:
    assert {ref.camera for ref in refs} == {"gate"}
    return [(ref.start_us - T0) / S for ref in refs if ref.codec == codec]


def test_camera_with_one_stream_has_all_its_windows() -> None:
    assert select(range(0, 20, 2), []) == [_ref("gate", at) for at in range(0, 20, 2)]


def test_main_stream_takes_over_while_the_sub_stream_is_down() -> None:
    found = select(range(0, 30, 2), [1, 3, 5, 7, 21, 23, 25, 27, 29])
    assert starts(found, "h264/sub") == [1, 3, 5, 7, 21, 23, 25, 27, 29]
    assert starts(found, "h264") == [0, 8, 10, 12, 14, 16, 18, 20]


def test_sub_stream_takes_over_if_both_have_their_key_frames_in_step() -> None:
    found = select(range(0, 10, 2), range(0, 10, 2))
    assert starts(found, "h264") == [0]
    assert starts(found, "h264/sub") == [2, 4, 6, 8]


def test_sub_stream_is_not_analysed_without_footage_of_the_main_stream() -> None:
    assert max(starts(select(range(0, 10, 2), range(1, 60, 2)), "h264/sub")) <= 12


def test_sub_stream_that_cannot_be_decoded_is_reported() -> None:
    for changes, word in (({"codec": "vp9"}, "vp9"), ({"gop_us": 0}, "key frames")):
        selector = WindowSelector()
        found = select(range(0, 20, 2), range(1, 20, 2), selector, **changes)
        assert found == select(range(0, 20, 2), [])
        assert word in selector.problem(GATE)


@settings(max_examples=40)
@given(st.lists(st.booleans(), min_size=30, max_size=30), st.floats(0, 1.99))
def test_no_time_is_left_out_however_the_sub_stream_fails(sends: list[bool], phase: float) -> None:
    sub = [2 * n + phase for n, does in enumerate(sends) if does]
    times = sorted(ref.start_us for ref in select(range(0, 70, 2), sub))
    assert len(set(times)) == len(times)
    assert max(later - earlier for earlier, later in pairwise(times)) <= 2 * S + 1


def test_window_of_the_main_stream_that_arrives_late_fills_the_break() -> None:
    selector = WindowSelector()
    refs = _ref("gate", 0), _ref("gate.sub", 2.5), _ref("gate", 2), _ref("gate", 4)
    found = [each for ref in refs for each in selector.select(ref)]
    assert (starts(found, "h264"), starts(found, "h264/sub")) == ([0, 2], [2.5])


def test_each_stream_has_its_own_activity_baseline() -> None:
    main, sub = ActivityBaseline(levels=(9.0,) * 30), ActivityBaseline(levels=(5.0,) * 30)
    scheduler = Scheduler(SchedulerOptions(workers=1), {GATE: main, sub_stream_key(GATE): sub})
    complexity = 1000.0  # between the two levels, which are logarithms
    refs = to_camera_window(_ref("gate.sub", 0, complexity)), _ref("gate", 8, complexity)
    seen = []
    for number, ref in enumerate(refs):
        scheduler.offer(ref, StreamPosition(1, number), ref.start_us)
        job = scheduler.take(ref.start_us)
        seen.append((job.key, job.pending.of_sub_stream, job.pending.busy))
        scheduler.complete(job, cost_us=1, changed=False, found=False)
    assert seen == [(GATE, True, True), (GATE, False, False)]
    assert scheduler.cameras == 1
    assert scheduler.baselines()[sub_stream_key(GATE)].levels[0] == 5.0
