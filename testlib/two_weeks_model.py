"""The cameras of `bench.two_weeks`, and what the retention rules promise of their footage.

The model uses no code of retention: it decides for each GOP from its age and the events.
"""

import random
from bisect import bisect_left, bisect_right
from collections.abc import Callable

from testlib.footage import T0, FootageSpec, SimulatedSession, Truth

from kilocam.core import CameraKey, Piece, Span
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.recording.log import EventTimes, RetentionPolicy
from kilocam.recording.log.format import HEADER_MIN
from kilocam.recording.log.gop_tracker import MAX_GOP_US

DAYS = 14
HOUR_US = 20_000_000
DAY_US, MINUTE_US, FILE_US = 24 * HOUR_US, HOUR_US // 60, 4 * HOUR_US
_GOP_US = 2_000_000
_MARGIN_US = 1_000_000
_EVENTS_A_DAY = 4


def _rule(keep: int, events: int = 0, key_frames: int = 0) -> RetentionRule:
    return RetentionRule(
        keep_us=keep * DAY_US,
        events_us=events * DAY_US,
        key_frames_us=key_frames * DAY_US,
        before_us=_MARGIN_US,
        after_us=_MARGIN_US,
    )


RULES = {
    "all 3 days": _rule(3),
    "all 3, events 9 days": _rule(3, events=9),
    "all 1, key frames 10 days": _rule(1, key_frames=10),
    "all 1, events 5, key frames 12 days": _rule(1, events=5, key_frames=12),
}


class Fleet:
    """All cameras send the same video, one piece for each GOP; each has events of its own."""

    def __init__(self, cameras: int) -> None:
        self.keys = [CameraKey("default", f"c{number:03}") for number in range(cameras)]
        self.rule_names = {key: list(RULES)[n % len(RULES)] for n, key in enumerate(self.keys)}
        self.policy = RetentionPolicy({key: RULES[name] for key, name in self.rule_names.items()})
        spec = FootageSpec(width=160, height=90, fps=3, bitrate_kbps=10, piece_s=2, reports=False)
        truth = Truth(spec=spec)
        camera = SimulatedSession(spec, truth, 1, 0, 1)
        self.session = camera.session
        self._pieces = list(camera.pieces(DAYS * DAY_US / 1e6))
        assert all(piece.key_offset == 0 for piece in self._pieces)
        self._starts = [piece.wall_us for piece in self._pieces]
        self._shots, self._shot_times = truth.shots, [shot.wall_us for shot in truth.shots]
        self._header_bytes = HEADER_MIN + len("default") + len("c000")
        self._key_bytes = [_first_frame_bytes(piece.payload) for piece in self._pieces]
        self.recorded_bytes = cameras * sum(
            self._header_bytes + len(piece.payload) for piece in self._pieces
        )
        rng = random.Random(0)
        self.events = {key: EventTimes(events=_events(rng)) for key in self.keys}
        self._event_gops = {key: _gops_of(times) for key, times in self.events.items()}
        self._allowed_gops = {
            key: self._event_gops[key] | _ends_of_files(times) for key, times in self.events.items()
        }

    def pieces_between(self, from_us: int, to_us: int) -> list[Piece]:
        return self._pieces[bisect_left(self._starts, from_us) : bisect_left(self._starts, to_us)]

    def promised_bytes(self, key: CameraKey, now_us: int, late_us: int = 0) -> int:
        """The size of a camera's pieces if each goes `late_us` after its time."""
        size = 0
        for gop, piece in enumerate(self._pieces):
            match self._promise(key, gop, now_us, late_us):
                case "all":
                    size += self._header_bytes + len(piece.payload)
                case "key frame":
                    size += self._header_bytes + self._key_bytes[gop]
        return size

    def shows(
        self,
        key: CameraKey,
        at_us: int,
        now_us: int,
        number: Callable[[CameraKey, int], int | None],
    ) -> bool:
        """Whether a moment has the picture that the rules promise; it may go one file late."""
        gop, allowed = (at_us - T0) // _GOP_US, set[int | None]()
        for late_us in (0, FILE_US):
            promise = self._promise(key, gop, now_us, late_us)
            shown_us = at_us if promise == "all" else self._starts[gop]
            shot = self._shots[bisect_right(self._shot_times, shown_us) - 1]
            allowed.add(shot.number if promise else None)
        return number(key, at_us) in allowed

    def _promise(self, key: CameraKey, gop: int, now_us: int, late_us: int) -> str:
        rule, age_us = self.policy.cameras[key], now_us - late_us - self._starts[gop] - _GOP_US
        of_events = (self._allowed_gops if late_us else self._event_gops)[key]
        if age_us <= rule.keep_us or (age_us <= rule.events_us and gop in of_events):
            return "all"
        return "key frame" if age_us <= rule.key_frames_us else ""


def _events(rng: random.Random) -> list[Span]:
    starts = sorted(rng.randrange(DAYS * DAY_US) for _ in range(DAYS * _EVENTS_A_DAY))
    return [Span(start_us=T0 + at, end_us=T0 + at + rng.randrange(8_000_000)) for at in starts]


def _gops_of(times: EventTimes) -> set[int]:
    return {
        gop
        for event in times.events
        for gop in range(
            (event.start_us - _MARGIN_US - T0) // _GOP_US,
            (event.end_us + _MARGIN_US - T0) // _GOP_US + 1,
        )
    }


def _ends_of_files(times: EventTimes) -> set[int]:
    """The last GOP of a file may stay for an event soon after it: its end is in the next file."""
    return {
        gop
        for event in times.events
        for gop in range(
            (event.start_us - _MARGIN_US - MAX_GOP_US - T0) // _GOP_US,
            (event.start_us - T0) // _GOP_US,
        )
        if (gop + 1) * _GOP_US % FILE_US == 0
    }


def _first_frame_bytes(payload: bytes) -> int:
    """The size of the interleaved RTP packets up to the first one with the marker bit."""
    at = 0
    while True:
        is_last = payload[at + 5] & 0x80
        at += 4 + int.from_bytes(payload[at + 2 : at + 4])
        if is_last:
            return at
