"""Cache of the offset between sound and pictures, which `rtsp/av_sync.py` measures.

The footage for a measurement depends on the moment alone, so all readers get the same offset.
The clocks of sound and pictures drift apart, and players drop pictures where sound jumps. So the
offset changes evenly from one measurement to the next.
"""

from dataclasses import replace

from kilocam.core import CameraKey, CameraSession, GapCause
from kilocam.core.cache import Cache
from kilocam.media.rtsp import SYNC_PERIOD_US, SYNC_WINDOW_US, AvSync, measure_av_sync
from kilocam.recording.playback.footage_source import FootageSource
from kilocam.recording.playback.playable_tracks import playable_tracks

_MAX_CACHED = 4096
_LEAP_S = 0.5
"""A larger change between measurements is a new time line, not clock drift."""


class AvSyncCache:
    """Measures the offset once per camera, session and period; safe for several threads."""

    def __init__(self, source: FootageSource) -> None:
        self._source = source
        self._known = Cache[tuple[CameraSession, int, int], AvSync | None](_MAX_CACHED)

    def offset_at(self, session: CameraSession, at_us: int, end_us: int) -> AvSync | None:
        """The offset at `at_us`, measured from footage up to `end_us`.

        None if the session has no playable sound, or none arrived.
        """
        if playable_tracks(session).sound is None:
            return None
        newest = self._measured_at(session, at_us, end_us)
        if newest is None:
            return None
        period = at_us // SYNC_PERIOD_US
        # Use the measurements at the start of this period and of the two before it.
        earlier: list[AvSync] = []
        for number in (period - 1, period - 2):
            begin_us = max(number * SYNC_PERIOD_US, session.started_us)
            # A session's first measurement may reach into the next period. If it were cut off
            # there, it would differ from itself, which would look like drift.
            has_begun = begin_us < (number + 1) * SYNC_PERIOD_US
            found = self._measured_at(session, begin_us, end_us) if has_begun else None
            earlier.append(found or (earlier or [newest])[-1])
        return _interpolate(newest, *earlier, share=at_us % SYNC_PERIOD_US / SYNC_PERIOD_US)

    def _measured_at(self, session: CameraSession, at_us: int, end_us: int) -> AvSync | None:
        found = (self._measured(session, *window) for window in _windows(session, at_us, end_us))
        return next((each for each in found if each is not None), None)

    def _measured(self, session: CameraSession, from_us: int, to_us: int) -> AvSync | None:
        def is_final(found: AvSync | None) -> bool:
            key = CameraKey(session.tenant, session.camera)
            gaps = () if found else self._source.coverage(key, from_us, to_us)[1]
            return all(gap.cause is not GapCause.AWAY for gap in gaps)

        name = session, from_us, to_us
        return self._known.get_or_make(name, lambda: self._measure(*name), keep=is_final)

    def _measure(self, session: CameraSession, from_us: int, to_us: int) -> AvSync | None:
        tracks = playable_tracks(session)
        if tracks.sound is None:
            return None
        key = CameraKey(session.tenant, session.camera)
        pieces = self._source.pieces(key, from_us, to_us, exact=True)
        payloads = ((p.payload, p.media_ts) for s, p in pieces if s.session == session.session)
        return measure_av_sync(tracks.video, tracks.sound, payloads)


def _windows(session: CameraSession, at_us: int, end_us: int) -> list[tuple[int, int]]:
    """Time ranges to measure in, the best one first."""
    period = at_us // SYNC_PERIOD_US * SYNC_PERIOD_US
    if period - SYNC_WINDOW_US >= session.started_us:
        best = (period - SYNC_WINDOW_US, period)
    else:
        start = session.started_us - 1_000_000
        best = (start, min(start + SYNC_WINDOW_US, end_us))
    near_us = at_us - at_us % SYNC_WINDOW_US
    return [best, (near_us, min(end_us, near_us + 2 * SYNC_WINDOW_US))]


def _interpolate(newest: AvSync, *earlier: AvSync, share: float) -> AvSync:
    """Interpolate the offset at a share of the period that began with the newest measurement.

    A period begins at the offset that the earlier measurements predict, and ends at the one that
    the newest predict. After a large jump, as when a camera restarts its timestamps, the newest
    measurement is used as it is.
    """
    rate = newest.sound_rate
    differences = [
        known.audio_ticks(newest.sound_ts) - newest.audio_ticks(newest.sound_ts)
        for known in earlier
    ]
    if any(abs(each) > _LEAP_S * rate for each in differences):
        return newest
    begin = 2 * differences[0] - differences[1]
    end = -differences[0]
    moved = begin + (end - begin) * share
    return replace(newest, video_ts=newest.video_ts + round(moved * newest.video_rate / rate))
