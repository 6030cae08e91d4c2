"""Chooses the stream whose windows are analysed: the sub stream while it works, else the main one.

The choice depends only on the order of the windows, so it is the same when they are read from
stored footage again.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field

from kilocam.core import CameraKey, GopRef
from kilocam.recording.log.gop_tracker import WINDOW_US
from kilocam.recording.types.sub_streams import (
    ANALYSED_CODECS,
    MAX_KEY_FRAME_DISTANCE_US,
    SUB_STREAM_SUFFIX,
    camera_of,
    to_camera_window,
)

SILENT_US = 4_000_000
"""A stream is down if its newest window is this much older than that of the other stream."""
_CLOCK_STEP_US = 10_000_000
_MAX_HELD = 16
_MAX_STEP_US = 3_000_000
"""The longest time between the starts of two windows of a stream that has no gap."""


@dataclass(slots=True)
class _Streams:
    """The selector's state for one camera that has a sub stream; times are starts of windows."""

    main_us: int = 0
    sub_us: int = 0
    published_main_us: int = 0
    held: deque[GopRef] = field(default_factory=lambda: deque(maxlen=_MAX_HELD))
    """The newest windows of the main stream, not published. They are published if the sub stream
    turns out to have stopped."""
    last_sub: GopRef | None = None
    """The newest published window; None if that came from the main stream."""
    break_us: tuple[int, int] = (0, 0)
    """Starts of the windows before and after the sub stream's last gap. Windows of the main stream
    between the two are published."""
    problem: str = ""


class WindowSelector:
    """Picks the windows to analyse from those of all streams, given in the order of recording."""

    def __init__(self) -> None:
        self._cameras: dict[tuple[str, str], _Streams] = {}
        self._alone_us: dict[tuple[str, str], int] = {}
        """Start of the newest window of each camera that has shown no sub stream yet."""

    def select(self, ref: GopRef) -> Sequence[GopRef]:
        """Take a new window, and return the windows to publish now: none, this one, or held ones.

        Windows of a sub stream are returned with the id of their camera.
        """
        if ref.camera.endswith(SUB_STREAM_SUFFIX):
            key = camera_of(CameraKey(ref.tenant, ref.camera))
            if (streams := self._cameras.get(key)) is None:
                main_us = self._alone_us.pop(key, 0)
                streams = self._cameras[key] = _Streams(main_us, published_main_us=main_us)
            return _select_sub(streams, ref)
        if (streams := self._cameras.get((ref.tenant, ref.camera))) is None:
            self._alone_us[ref.tenant, ref.camera] = ref.start_us
            return (ref,)
        return _select_main(streams, ref)

    def problem(self, key: CameraKey) -> str:
        """Why a camera's sub stream cannot be analysed although it arrives; empty if it can."""
        streams = self._cameras.get(key)
        return streams.problem if streams else ""


def _select_sub(streams: _Streams, ref: GopRef) -> Sequence[GopRef]:
    streams.problem = _find_problem(ref)
    # Events need footage to show, so nothing is analysed while the main stream is down.
    has_main = abs(ref.start_us - streams.main_us) <= SILENT_US
    if streams.problem or not has_main:
        return ()
    # Also for a window that is left out: with key frames in step, each of them would be.
    streams.sub_us = ref.start_us
    is_covered = 0 <= streams.published_main_us - ref.start_us < _CLOCK_STEP_US
    if is_covered:
        return ()
    last, streams.last_sub = streams.last_sub, ref
    last_us = last.start_us if last else streams.published_main_us
    longest_us = _MAX_STEP_US if last and last.session == ref.session else WINDOW_US
    if ref.start_us - last_us <= longest_us:
        return (to_camera_window(ref),)
    streams.break_us = last_us, ref.start_us
    missed = [each for each in streams.held if last_us < each.start_us < ref.start_us]
    return (*missed, to_camera_window(ref))


def _select_main(streams: _Streams, ref: GopRef) -> Sequence[GopRef]:
    streams.main_us = ref.start_us
    if streams.break_us[0] < ref.start_us < streams.break_us[1]:  # it arrives after the sub stream
        return (ref,)
    if abs(ref.start_us - streams.sub_us) <= SILENT_US:
        streams.held.append(ref)
        return ()
    missed = [each for each in streams.held if each.start_us > streams.sub_us]
    streams.held.clear()
    streams.published_main_us, streams.last_sub = ref.start_us, None
    return (*missed, ref)


def _find_problem(ref: GopRef) -> str:
    if ref.codec not in ANALYSED_CODECS:
        return f"its codec {ref.codec[:30]!r} cannot be analysed: choose H.264 in the camera"
    if ref.start_us - ref.gop_us > MAX_KEY_FRAME_DISTANCE_US:
        return "its key frames are too rare: set an interval of 2 s in the camera"
    return ""
