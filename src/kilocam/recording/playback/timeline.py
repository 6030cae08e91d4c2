"""Recorded ranges and gaps of a camera, for the timeline of the web page."""

from dataclasses import dataclass

from kilocam.core import DAY_US, MAX_PAUSE_US, CameraKey, Gap, GapCause, Span, merge_spans
from kilocam.recording.playback.errors import NoFootage
from kilocam.recording.playback.footage_source import MAX_JITTER_US, FootageSource

LAG_US = 3_000_000
"""Footage this new may not be on disk yet, so its absence is not a gap."""

_MIN_PAUSE_US = 1_000_000
_RECENT_US = 60_000_000
_RECENT_AT_SITE_US = DAY_US


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageTimeline:
    """Recorded ranges and gaps of [from, to), and the recorded share of that time."""

    ranges: tuple[Span, ...]
    gaps: tuple[Gap, ...]
    coverage: float
    at_site: tuple[Span, ...] = ()
    """Ranges that are stored only at the camera's site; these are not gaps."""
    away: tuple[Gap, ...] = ()
    """Ranges on a machine or in an object store that does not answer; no gaps either."""
    key_frames_only: tuple[Span, ...] = ()
    """Parts of `ranges` of which retention has left only key frames."""


def footage(
    source: FootageSource, key: CameraKey, from_us: int, to_us: int, now_us: int
) -> FootageTimeline:
    """The timeline of [from_us, to_us) up to now: each second is recorded or in a gap."""
    to_us = min(to_us, now_us)
    if to_us <= from_us:
        return FootageTimeline(ranges=(), gaps=(), coverage=1.0)
    spans, gaps = source.coverage(key, from_us, to_us)
    known: list[Span | Gap] = [*spans, *gaps]
    start = min((part.start_us for part in known), default=to_us)
    end = max((part.end_us for part in known), default=to_us)
    if start > from_us and (known or not _awaits_picture(source, key, from_us, now_us)):
        gaps = [_unknown(from_us, start, "no records from before this time"), *gaps]
    if known and to_us - end > LAG_US and not _awaits_picture(source, key, end, now_us):
        gaps = [*gaps, _unknown(end, to_us, "no records from after this time")]
    at_site = [
        Span(start_us=gap.start_us, end_us=gap.end_us)
        for gap in gaps
        if gap.cause is GapCause.AT_SITE
    ]
    away = [gap for gap in gaps if gap.cause is GapCause.AWAY]
    gaps = [gap for gap in gaps if gap.cause not in (GapCause.AT_SITE, GapCause.AWAY)]
    # What a retention rule has deleted was recorded, and is no fault of the camera.
    expired = [gap for gap in gaps if gap.cause is GapCause.EXPIRED]
    stored: list[Span | Gap] = [*spans, *at_site, *away, *expired]
    recorded = sum(part.end_us - part.start_us for part in stored)
    missing = sum(gap.end_us - gap.start_us for gap in gaps if gap.cause is not GapCause.EXPIRED)
    total = recorded + missing
    return FootageTimeline(
        ranges=tuple(merge_spans(Span(start_us=s.start_us, end_us=s.end_us) for s in spans)),
        gaps=tuple(gaps),
        coverage=recorded / total if total else 1.0,
        at_site=tuple(at_site),
        away=tuple(away),
        key_frames_only=tuple(span for span in spans if span.key_frames_only),
    )


def _awaits_picture(source: FootageSource, key: CameraKey, since_us: int, now_us: int) -> bool:
    """Whether the time from `since_us` on lies between two pictures of a slow camera.

    That time is stored with the next picture. The newest pieces tell how long it usually takes.
    """
    earliest_us = now_us - MAX_PAUSE_US - LAG_US
    if since_us < earliest_us:
        return False
    entries = [mark.entry for mark in source.marks(key, earliest_us - MAX_JITTER_US, now_us)]
    end_us = max((entry.end_us for entry in entries), default=0)
    pauses = (entry.duration_us for entry in entries if end_us - entry.end_us <= MAX_JITTER_US)
    pause_us = max(pauses, default=0)
    return pause_us >= _MIN_PAUSE_US and end_us <= since_us and now_us <= end_us + pause_us + LAG_US


def _unknown(start_us: int, end_us: int, detail: str) -> Gap:
    return Gap(start_us=start_us, end_us=end_us, cause=GapCause.UNKNOWN, detail=detail)


def gap_at(source: FootageSource, key: CameraKey, at_us: int) -> Gap | None:
    """The gap at a moment, or None if footage exists."""
    spans, gaps = source.coverage(key, at_us, at_us + 1)
    if spans:
        return None
    return gaps[0] if gaps else _unknown(at_us, at_us + 1, "nothing was recorded then")


def newest_moment(source: FootageSource, key: CameraKey, now_us: int) -> int:
    """The newest moment with footage. For a camera at another site it may be up to a day old.

    Raises:
        NoFootage: there is no recent footage; the error has the cause.
    """
    spans, gaps = source.coverage(key, now_us - _RECENT_US, now_us + LAG_US)
    if spans:
        return spans[-1].end_us - 1
    copied, site_gaps = source.coverage(key, now_us - _RECENT_AT_SITE_US, now_us)
    if copied and any(gap.cause is GapCause.AT_SITE for gap in site_gaps):
        return copied[-1].end_us - 1
    gap = gaps[-1] if gaps else _unknown(now_us - 1, now_us, "nothing is recorded")
    raise NoFootage(f"camera {key.camera!r} has no footage of the last minute ({gap.cause})", gap)
