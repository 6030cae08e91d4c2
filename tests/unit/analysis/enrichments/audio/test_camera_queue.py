from kilocam.analysis.enrichments.audio.camera_queue import (
    AudioQueue,
    AudioQueueOptions,
    AudioRequest,
)
from kilocam.analysis.enrichments.audio.service import SOUND_OPTIONS
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import AudioProgress

S = 1_000_000
GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
OPTIONS = AudioQueueOptions()
NOW = 10_000


def _range(start_us: int, until_us: int, ends_us: int | None = None) -> AudioProgress:
    return AudioProgress(start_us=start_us, until_us=until_us, ends_us=ends_us)


def _live(until_s: float) -> AudioProgress:
    return _range(int(until_s * S), int(until_s * S))


class QueueInSeconds:
    """An audio queue with times in seconds."""

    def __init__(self, *keys: CameraKey) -> None:
        self.queue = AudioQueue(OPTIONS)
        for key in keys:
            self.queue.set_ranges(key, [_live(NOW - 2)])

    def take(self, now_s: float) -> tuple[str, float, float] | None:
        request = self.queue.next_request(int(now_s * S))
        self.request = request
        if request is None:
            return None
        return request.audio_range.key.camera, request.from_us / S, request.to_us / S

    def heard(self, *, until_s: float | None = None, loud: bool = False) -> None:
        assert isinstance(self.request, AudioRequest)
        until_us = self.request.to_us if until_s is None else int(until_s * S)
        self.queue.complete(self.request, until_us, loud=loud, floor_db=-50.0)


def test_live_range_ends_at_the_arrival_delay() -> None:
    timed = QueueInSeconds(GATE)
    assert timed.take(NOW) == ("gate", NOW - 2, NOW - 1)


def test_quiet_camera_has_longer_intervals() -> None:
    for loud, turn_s in ((True, 2), (False, 6)):
        timed = QueueInSeconds(GATE)
        timed.take(NOW)
        timed.heard(loud=loud)
        assert timed.take(NOW + turn_s - 0.1) is None
        assert timed.take(NOW + turn_s) == ("gate", NOW - 1, NOW + turn_s - 1)


def test_unfinished_speech_is_requested_again() -> None:
    timed = QueueInSeconds(GATE)
    timed.take(NOW)
    timed.heard(until_s=NOW - 1.5, loud=True)
    assert timed.take(NOW + 2) == ("gate", NOW - 1.5, NOW + 1)


def test_most_overdue_camera_comes_first() -> None:
    timed = QueueInSeconds(GATE, YARD)
    order = []
    for second in range(6):
        taken = timed.take(NOW + second)
        assert taken is not None
        order.append(taken[0])
        timed.heard(loud=True)
    assert order == ["gate", "yard"] * 3


def test_request_length_is_limited() -> None:
    timed = QueueInSeconds()
    timed.queue.set_ranges(GATE, [_live(NOW - 50)])
    assert timed.take(NOW) == ("gate", NOW - 50, NOW - 30)


def test_live_range_is_misplaced_if_too_far_behind_or_ahead() -> None:
    for until_s, misplaced in (
        (NOW - 61, True),
        (NOW - 59, False),
        (NOW + 9, False),
        (NOW + 11, True),
    ):
        queue = AudioQueue(OPTIONS)
        queue.set_ranges(GATE, [_live(until_s)])
        assert (queue.find_misplaced(NOW * S) is not None) == misplaced, until_s


def _forget_finished(timed: QueueInSeconds) -> list[int]:
    finished = timed.queue.finished()
    for each in finished:
        timed.queue.forget(each)
    return [each.start_us for each in finished]


def test_newest_backlog_comes_first_when_no_live_range_is_due() -> None:
    timed = QueueInSeconds()
    old, newer = _range(0, 9000 * S, 9030 * S), _range(9500 * S, 9510 * S, 9520 * S)
    timed.queue.set_ranges(GATE, [old, newer, _live(NOW - 2)])
    assert timed.take(NOW) == ("gate", NOW - 2, NOW - 1)
    timed.heard()
    assert timed.take(NOW) == ("gate", 9510, 9520)
    assert timed.request is not None
    assert timed.request.last
    timed.heard()
    assert _forget_finished(timed) == [newer.start_us]
    assert timed.take(NOW) == ("gate", 9000, 9020)
    assert not timed.request.last
    assert timed.queue.finished() == []


def test_backlog_older_than_an_hour_is_skipped_and_counted() -> None:
    timed = QueueInSeconds()
    older, old = _range(0, 1000 * S, 2000 * S), _range(5990 * S, 6000 * S, 6500 * S)
    timed.queue.set_ranges(GATE, [older, old, _live(NOW)])
    timed.queue.expire(NOW * S)
    assert _forget_finished(timed) == [older.start_us]
    assert timed.queue.skipped_us == 1400 * S
    assert timed.take(NOW) == ("gate", 6400, 6420)
    timed.queue.expire(NOW * S)
    assert timed.queue.skipped_us == 1400 * S


def test_backlog_per_camera_is_limited() -> None:
    timed = QueueInSeconds()
    backlog = [
        _range((9000 + 60 * n) * S, (9000 + 60 * n) * S, (9060 + 60 * n) * S) for n in range(12)
    ]
    timed.queue.set_ranges(GATE, [*backlog, _live(NOW)])
    timed.queue.expire(NOW * S)
    assert _forget_finished(timed) == [each.start_us for each in backlog[:4]]
    assert timed.queue.skipped_us == 240 * S


def test_failing_request_is_repeated_and_then_skipped() -> None:
    timed = QueueInSeconds(GATE)
    requests, now = [], float(NOW)
    while timed.queue.skipped_us == 0:
        if (taken := timed.take(now)) is not None:
            requests.append((now - NOW, taken[1]))
            assert timed.request is not None
            timed.queue.failed(timed.request, int(now * S))
        now += 1
    assert requests == [(0, NOW - 2), (10, NOW - 2), (30, NOW - 2)]
    assert timed.queue.skipped_us == 20 * S
    assert timed.take(now + 40) == ("gate", NOW + 18, NOW + 38)


def test_postponed_request_is_repeated() -> None:
    timed = QueueInSeconds(GATE)
    timed.take(NOW)
    assert timed.request is not None
    timed.queue.postpone(timed.request, NOW * S)
    assert timed.take(NOW + 9) is None
    assert timed.take(NOW + 10) == ("gate", NOW - 2, NOW + 9)
    assert timed.queue.skipped_us == 0


def test_full_length_request_always_advances() -> None:
    timed = QueueInSeconds()
    timed.queue.set_ranges(GATE, [_live(NOW - 50)])
    timed.take(NOW)
    timed.heard(until_s=NOW - 50)
    assert timed.take(NOW + 6) == ("gate", NOW - 30, NOW - 10)


def test_unsaved_returns_ranges_with_new_progress() -> None:
    timed = QueueInSeconds(GATE)
    assert timed.queue.unsaved() == []
    timed.take(NOW)
    timed.heard()
    [unsaved] = timed.queue.unsaved()
    unsaved.saved_us = unsaved.until_us
    assert timed.queue.unsaved() == []


def test_camera_dropped_during_a_request_stays_dropped() -> None:
    timed = QueueInSeconds(GATE)
    timed.take(NOW)
    timed.queue.drop(GATE)
    timed.heard()
    assert timed.take(NOW + 10) is None
    assert GATE not in timed.queue


def test_camera_that_talks_does_not_leave_a_silent_one_behind() -> None:
    queue, now_us = AudioQueue(AudioQueueOptions()), 30 * S
    for name in ("talks", "silent"):
        queue.set_ranges(
            CameraKey("t", name), [AudioProgress(start_us=0, until_us=0, ends_us=None)]
        )
    lags_us = []
    for _ in range(30):
        request = queue.next_request(now_us)
        queue.complete(request, request.to_us, loud=True, floor_db=None)
        if request.audio_range.key.camera == "talks":
            now_us += 30 * S
        else:
            queue.repeat_turn(request)
            lags_us.append(now_us - request.to_us)
    assert len(lags_us) < 25
    assert max(lags_us) < 45 * S


def test_many_cameras_get_fewer_turns_for_sounds() -> None:
    for cameras, interval_s in (100, 1.5), (1000, 10), (5000, 20):
        queue = AudioQueue(SOUND_OPTIONS.queue)
        for number in range(cameras):
            queue.set_ranges(CameraKey("default", f"c{number}"), [_live(NOW - 2)])
        request = queue.next_request(NOW * S)
        assert request is not None
        assert request.audio_range.due_us == (NOW + interval_s) * S
