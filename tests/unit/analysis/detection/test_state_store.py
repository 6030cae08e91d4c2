from dataclasses import replace

from kilocam.analysis.detection.pipeline import AnalysisOutcome, DetectionState, WindowFindings
from kilocam.analysis.detection.state_store import MAX_STATES, DetectionStateStore
from kilocam.core import CameraKey, Window
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

GATE = CameraKey("default", "gate")
S = 1_000_000


def _outcome(second: int) -> AnalysisOutcome:
    window = Window(tenant="default", camera="gate", start_us=second * S, end_us=(second + 2) * S)
    findings = WindowFindings(window=window, objects=(), changed=None, stages={})
    return AnalysisOutcome(
        previous_findings=None,
        findings=findings,
        state=DetectionState(detected_us=second, tracker=b"t%d" % second, last_findings=findings),
        stages={},
        changed=False,
        has_moving_object=False,
    )


def test_new_camera_has_no_state() -> None:
    assert DetectionStateStore().load(GATE, 0) == DetectionState()


def test_state_of_the_previous_window_is_loaded() -> None:
    memories = DetectionStateStore()
    memories.save(GATE, _outcome(2))
    assert memories.load(GATE, 4 * S).tracker == b"t2"


def test_backlog_window_gets_its_neighbours_tracker_and_the_newest_background() -> None:
    memories = DetectionStateStore()
    for second in (2, 10, 4):
        memories.save(GATE, _outcome(second))
    past = memories.load(GATE, 6 * S)
    assert (past.tracker, past.detected_us) == (b"t4", 10)
    assert memories.load(GATE, 12 * S).tracker == b"t10"
    assert memories.load(GATE, 1 * S).tracker == b""


def test_background_keeps_the_area_of_its_sub_stream() -> None:
    memories, outcome, area = DetectionStateStore(), _outcome(2), (0.0, 0.0, 1.0, 1.0)
    memories.save(GATE, replace(outcome, state=replace(outcome.state, sub_stream_area=area)))
    assert memories.load(GATE, 4 * S).sub_stream_area == area


def test_state_from_the_future_is_dropped() -> None:
    memories = DetectionStateStore()
    memories.save(GATE, _outcome(90_000))
    assert memories.load(GATE, 4 * S, newest=True) == DetectionState()
    memories.save(GATE, _outcome(4))
    past = memories.load(GATE, 6 * S, newest=True)
    assert (past.tracker, past.detected_us) == (b"t4", 4)


def test_number_of_states_is_limited() -> None:
    memories = DetectionStateStore()
    for second in range(2, 40, 2):
        memories.save(GATE, _outcome(second))
    assert memories.load(GATE, (38 - 2 * MAX_STATES) * S + 1).tracker == b""
    assert memories.load(GATE, 99 * S).tracker == b"t38"


def test_cameras_are_removed_with_their_partition() -> None:
    memories = DetectionStateStore()
    memories.save(GATE, _outcome(2))
    memories.drop_partition(GATE.partition)
    assert memories.load(GATE, 4 * S) == DetectionState()


def _person(second: int) -> Contribution:
    box = TimedBox(at_us=second * S, box=(0.1, 0.1, 0.1, 0.1), score=0.9)
    return Contribution(event_id="a", opens=False, label="person", still=False, boxes=(box,))


def test_late_window_asks_for_the_events_that_have_left_memory() -> None:
    memories, seen = DetectionStateStore(), _outcome(100)
    findings = replace(seen.findings, objects=(_person(100),))
    memories.save(GATE, replace(seen, state=replace(seen.state, last_findings=findings)))
    assert memories.lacks(GATE, 102 * S) is None
    for second in range(110, 400, 10):
        memories.save(GATE, _outcome(second))
    assert memories.lacks(GATE, 200 * S) is None
    assert memories.lacks(GATE, 102 * S) == (42 * S, 162 * S)
    (known,) = memories.load(GATE, 102 * S, nearby=[_person(50), _person(100)]).known
    assert (known.event_id, known.first_us) == ("a", 100 * S)


def test_class_of_a_second_opinion_reaches_a_tracker_that_has_gone_on() -> None:
    def seen(second: int, label: str) -> Contribution:
        box = TimedBox(at_us=second * S, box=(0.1, 0.1, 0.2, 0.2), score=0.4)
        return Contribution(event_id="deer", opens=False, label=label, still=False, boxes=[box])

    def analyse(second: int, label: str) -> None:
        outcome = _outcome(second)
        findings = replace(outcome.findings, objects=(seen(second, label),))
        state = replace(outcome.state, last_findings=findings)
        memories.save(GATE, replace(outcome, findings=findings, state=state))

    memories = DetectionStateStore()
    analyse(4, "unknown")
    memories.add_objects(GATE, [seen(2, "animal")])
    assert [each.label for each in memories.load(GATE, 6 * S).known] == ["animal"]
    analyse(6, "animal")
    assert memories.load(GATE, 8 * S).known == ()
