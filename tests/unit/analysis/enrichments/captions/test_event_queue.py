"""Selection of events for captions."""

from collections import Counter
from dataclasses import replace

from kilocam.analysis.enrichments.captions.event_queue import CaptionQueue, CaptionQueueOptions
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey, Window
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

S = 1_000_000
GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
OTHERS = CameraKey("other", "gate")


def contribution(
    event: str,
    at: int,
    *places: float,
    opens: bool = False,
    still: bool = False,
    score: float = 0.6,
) -> Contribution:
    """Return a contribution with boxes from left to right."""
    boxes = tuple(
        TimedBox(at_us=at * S + n, box=(x, 0.2, 0.1, 0.3), score=score)
        for n, x in enumerate(places)
    )
    return Contribution(event_id=event, opens=opens, label="person", still=still, boxes=boxes)


class CaptionQueueInSeconds:
    """A caption queue with times in seconds."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self.queue = CaptionQueue(CaptionQueueOptions(), self.counts)

    def looked(self, second: int, *objects: Contribution, key: CameraKey = GATE) -> None:
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=second * S, end_us=(second + 2) * S
        )
        summary = AnalysisSummary(
            key=key,
            window=window,
            gop_us=second * S,
            changed=None,
            has_moving_object=True,
            grey=None,
            has_audio=False,
            objects=objects,
        )
        self.queue.add_summary(summary, second * S)

    def walker(self, second: int, event: str, key: CameraKey = GATE) -> None:
        """Open an event with movement."""
        self.looked(second, contribution(event, second, 0.1, 0.3, opens=True), key=key)

    def takes(self, second: int) -> str:
        request = self.queue.choose(second * S)
        if request is None:
            return ""
        self.queue.take(request, second * S)
        return request.event_id

    def all_taken(self, until: int, since: int = 0) -> list[tuple[int, str]]:
        return [(at, event) for at in range(since, until) if (event := self.takes(at))]


def test_event_is_taken_once_after_the_delay() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "a")
    timed.looked(4, contribution("a", 4, 0.5))
    assert timed.all_taken(400) == [(15, "a")]
    timed.looked(400, contribution("a", 400, 0.9))  # the event continues
    assert timed.all_taken(800, 400) == []
    assert timed.queue.idle


def test_best_picture_before_the_decision_is_used() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "a")
    timed.looked(4, contribution("a", 4, 0.5, score=0.9))
    timed.looked(8, contribution("a", 8, 0.7, score=0.7))
    chosen = timed.queue.choose(15 * S)
    assert chosen is not None
    assert (chosen.best.at_us, chosen.best.box[0]) == (4 * S, 0.5)


def test_event_without_movement_is_dropped() -> None:
    timed = CaptionQueueInSeconds()
    timed.looked(
        0, contribution("parked", 0, 0.1, opens=True)
    )  # a parked car that is detected for the first time
    timed.looked(2, contribution("parked", 2, 0.11))
    timed.looked(4, contribution("once", 4, 0.5, opens=True))
    timed.looked(6, contribution("stops", 6, 0.1, 0.3, opens=True))
    timed.looked(17, contribution("stops", 17, 0.3, still=True))
    assert timed.all_taken(100) == []
    assert timed.counts == Counter({"met": 3, "unmoved": 3})
    timed.looked(100, contribution("parked", 100, 0.5, 0.7))
    assert timed.all_taken(200, 100) == []


def test_event_that_opened_earlier_is_ignored() -> None:
    timed = CaptionQueueInSeconds()
    timed.looked(0, contribution("old", 0, 0.1, 0.3))
    assert timed.all_taken(100) == []
    assert timed.counts == Counter()


def test_newest_event_of_a_camera_is_taken_once_a_minute() -> None:
    timed = CaptionQueueInSeconds()
    for second in range(0, 121, 10):
        timed.walker(second, f"e{second:03}")
    assert timed.all_taken(61) == [(15, "e000")]
    assert timed.all_taken(200, 75) == [(75, "e060"), (135, "e120")]
    assert timed.counts["replaced"] == 10
    assert timed.counts["met"] == timed.counts["replaced"] + timed.counts["taken"]


def test_tenants_take_turns() -> None:
    timed = CaptionQueueInSeconds()
    for number in range(5):
        timed.walker(number, f"ours{number}", CameraKey("default", f"cam{number}"))
    timed.walker(0, "theirs", OTHERS)
    order = [timed.takes(60) for _ in range(6)]
    assert order[:2] in (["ours4", "theirs"], ["theirs", "ours4"])
    assert order[2:] == ["ours3", "ours2", "ours1", "ours0"]


def test_newest_event_of_a_tenant_comes_first() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "gate")
    timed.takes(14)
    timed.walker(2, "yard", YARD)
    timed.queue.choose(15 * S)
    assert [timed.takes(17), timed.takes(17)] == ["yard", "gate"]


def test_waiting_event_expires() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "a")
    timed.queue.choose(20 * S)
    assert timed.takes(621) == ""
    assert timed.counts == Counter({"met": 1, "stale": 1})
    assert timed.queue.idle


def test_undecided_events_per_camera_are_limited() -> None:
    timed = CaptionQueueInSeconds()
    timed.looked(0, *(contribution(f"e{n}", 0, 0.1, 0.3, opens=True) for n in range(20)))
    assert timed.counts == Counter({"met": 20, "crowded": 4})


def test_put_back_event_waits_unless_a_newer_one_does() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "a")
    chosen = timed.queue.choose(15 * S)
    assert chosen is not None
    timed.queue.take(chosen, 15 * S)
    timed.queue.put_back(chosen)
    assert timed.takes(16) == "a"
    timed.walker(16, "b")
    timed.queue.choose(31 * S)
    timed.queue.put_back(chosen)
    assert timed.all_taken(200, 31) == [(76, "b")]
    assert timed.counts == Counter({"met": 2, "taken": 3, "again": 1})


def test_drop_removes_the_cameras_of_a_partition() -> None:
    timed = CaptionQueueInSeconds()
    timed.walker(0, "a")
    chosen = timed.queue.choose(15 * S)
    assert chosen is not None
    timed.queue.drop(GATE.partition)
    assert timed.queue.idle
    timed.queue.put_back(chosen)
    assert timed.queue.idle


def test_unknown_thing_is_met_once_when_it_gets_a_class() -> None:
    captions = CaptionQueueInSeconds()
    captions.looked(0, replace(contribution("a", 0, 0.1, 0.3, opens=True), label="unknown"))
    assert captions.queue.idle
    captions.looked(2, contribution("a", 2, 0.5, 0.7))
    chosen = captions.queue.choose(20 * S)
    assert chosen is not None
    assert chosen.label == "person"
    captions.looked(20, contribution("a", 20, 0.5, 0.7))
    assert captions.counts["met"] == 1
