"""Plan how footage is cut into media segments, the same for every viewer, so that caches work.

A segment begins at the first intact key frame of each four seconds of wall time, at the start of a
run, and at a change of format. So cuts do not depend on the requested range. A segment's name
(session, start, end, sound) is enough to make the same bytes again.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice

from kilocam.core import CameraKey
from kilocam.media.codecs import UNALTERED_VIEW, Mp4AudioFormat, PictureFormat, ViewOptions
from kilocam.recording.log.gop_tracker import MAX_PLAYED_GOP_US
from kilocam.recording.log.read.archive import LISTED_US
from kilocam.recording.playback.audio_formats import AudioUse, becomes_aac
from kilocam.recording.playback.errors import NoSuchSegment
from kilocam.recording.playback.footage_source import FootageSource
from kilocam.recording.playback.keyframe_index import (
    GOP_SEARCH_US,
    SLOT_US,
    ContinuousFootage,
    Keyframe,
    KeyframeIndex,
    has_audio,
    played_format,
)
from kilocam.recording.playback.playable_tracks import playable_tracks, session_audio_format
from kilocam.recording.types.late_footage import IMPORT_EPOCH

CLOSED_US = 15_000_000
"""A run has ended if no piece came for this time."""
_LONG_GOP_US = 15_000_000
_MAX_SEGMENT_US = MAX_PLAYED_GOP_US + SLOT_US
_UNSETTLED = 3
"""The newest pieces of a run, which may still change."""
_SOUND_NEAR_US = 1_000_000
_NAME = re.compile(r"(\d{1,19})-(\d{1,17})-(\d{1,17})-(aac|av|v)(?:-([a-z0-9_.,]{1,80}))?\.m4s")


@dataclass(frozen=True, slots=True, kw_only=True)
class SegmentName:
    """Identity of a segment; with the footage it determines every byte."""

    session: int
    start_us: int
    end_us: int
    sound: bool
    transcoded_audio: bool = False
    """Its sound was transcoded to AAC."""
    view: str = ""
    """Name of the view."""

    def __str__(self) -> str:
        kind = ("aac" if self.transcoded_audio else "av") if self.sound else "v"
        view = f"-{self.view}" if self.view else ""
        return f"{self.session}-{self.start_us}-{self.end_us}-{kind}{view}.m4s"

    @classmethod
    def parse(cls, text: str) -> SegmentName:
        """Parse a name.

        Raises:
            NoSuchSegment: the text is not a segment's name, or its times are out of range.
        """
        match = _NAME.fullmatch(text)
        if match is None:
            raise NoSuchSegment(f"{text[:80]!r} is not the name of a media segment")
        session, start, end = (int(part) for part in match.groups()[:3])
        if not start < end <= start + _MAX_SEGMENT_US:
            raise NoSuchSegment(f"segment {text!r} ends before it starts or is too long")
        return cls(
            session=session,
            start_us=start,
            end_us=end,
            sound=match[4] != "v",
            transcoded_audio=match[4] == "aac",
            view=match[5] or "",
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Segment:
    """A planned segment with its formats."""

    name: SegmentName
    video: PictureFormat
    sound: Mp4AudioFormat | None
    video_rate: int
    sound_rate: int
    follows: bool
    """It continues the segment before it without a discontinuity."""

    @property
    def seconds(self) -> float:
        """Duration in seconds."""
        return (self.name.end_us - self.name.start_us) / 1_000_000

    def same_init(self, other: Segment) -> bool:
        """Whether both segments have the same init segment."""
        return (self.video, self.sound, self.video_rate, self.sound_rate) == (
            other.video,
            other.sound,
            other.video_rate,
            other.sound_rate,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class SegmentPlan:
    """The segments of a range; `complete` if no more will follow."""

    segments: tuple[Segment, ...]
    complete: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class _SegmentBounds:
    """Part of a run between two cuts; `end_us` is None until the next key frame arrives."""

    key: Keyframe
    end_us: int | None


class Segmenter:
    """Plans segments; safe for several threads."""

    def __init__(self, source: FootageSource, keys: KeyframeIndex) -> None:
        self._source = source
        self._keys = keys

    def plan(
        self,
        key: CameraKey,
        from_us: int,
        to_us: int,
        now_us: int,
        view: ViewOptions = UNALTERED_VIEW,
        *,
        grows: bool = False,
    ) -> SegmentPlan:
        """The recorded segments of [from_us, to_us).

        A segment ends at the next key frame. Some cameras send one only every few minutes. Until
        it arrives, the last segment ends with the footage recorded so far, and so does the plan.

        Args:
            key: the camera.
            from_us: start of playback.
            to_us: end of playback.
            now_us: current wall time.
            view: how the pictures are altered.
            grows: the playlist will be loaded again for later footage. Then the plan ends early
                only if it would otherwise be empty.
        """
        segments: list[Segment] = []
        end_us, seam_us = min(to_us, now_us), from_us
        sampled = end_us - from_us > LISTED_US
        while True:
            is_last = end_us - seam_us < 1.5 * LISTED_US  # it has all that may still grow
            # Each part begins with the last segment of the one before, which decides `follows`.
            times = max(from_us, seam_us - 1), to_us if is_last else seam_us + LISTED_US
            part = self._plan_part(
                key, *times, now_us, view, grows=grows and is_last, sampled=sampled
            )
            segments += [e for e in part.segments if not segments or e.name.start_us >= seam_us]
            if is_last:
                return replace(part, segments=tuple(segments))
            seam_us += LISTED_US

    def _plan_part(
        self,
        key: CameraKey,
        from_us: int,
        to_us: int,
        now_us: int,
        view: ViewOptions,
        *,
        grows: bool,
        sampled: bool,
    ) -> SegmentPlan:
        segments: list[Segment] = []
        runs, searched_us = self._runs(key, from_us, to_us)
        high_us = min(searched_us, now_us)
        complete = to_us <= now_us
        if runs and now_us <= searched_us and runs[-1].marks[-1].epoch == IMPORT_EPOCH:
            # A file that ended a moment ago is whole: no camera will send its next key frame.
            runs[-1], complete = replace(runs[-1], ends=True), True
        for run in runs:
            before: Segment | None = None
            for cut in self._cuts(self._near(run, from_us), high_us, sampled=sampled):
                if cut.key.at_us >= to_us:
                    break
                if cut.end_us is None:
                    open_end = min(_recorded_end(run), cut.key.at_us + _MAX_SEGMENT_US)
                    waits = now_us - cut.key.at_us > _LONG_GOP_US and not (grows and segments)
                    if waits and open_end > max(from_us, cut.key.at_us):
                        segments.append(self._segment(key, cut.key, open_end, view, before))
                        return SegmentPlan(segments=tuple(segments), complete=True)
                    complete = complete and searched_us <= now_us
                    break
                end_us = min(cut.end_us, cut.key.at_us + _MAX_SEGMENT_US)
                if end_us <= from_us:
                    before = None
                    continue
                segments.append(self._segment(key, cut.key, end_us, view, before))
                before = segments[-1] if end_us == cut.end_us else None
        return SegmentPlan(segments=tuple(segments), complete=complete)

    def _runs(
        self, key: CameraKey, from_us: int, to_us: int
    ) -> tuple[list[ContinuousFootage], int]:
        """The runs of a range up to the key frame after it, and the end of the searched time."""
        for high_us in (to_us + GOP_SEARCH_US, to_us + _MAX_SEGMENT_US + CLOSED_US):
            runs = self._keys.runs_from_key(key, from_us, high_us)
            if not runs or runs[-1].end_us + CLOSED_US < high_us:
                break
            if any(mark.entry.key_us >= to_us for mark in runs[-1].marks[:-_UNSETTLED]):
                break
        return runs, high_us

    def _near(self, run: ContinuousFootage, from_us: int) -> ContinuousFootage:
        """The run without the start that does not affect its cuts from `from_us` on.

        That saves reading up to 90 s of key frames after a seek. One intact IDR picture before the
        slot of the first cut is enough.
        """
        keyed = [
            (n, at_us) for n, m in enumerate(run.marks) if 0 < (at_us := m.entry.key_us) <= from_us
        ]
        slot = [n for n, at_us in keyed if at_us // SLOT_US == keyed[-1][1] // SLOT_US]
        if len(slot) == len(keyed):
            return run
        needed = keyed[-len(slot) - 1 :]
        near = replace(run, marks=run.marks[needed[0][0] :], begins=False)
        found = islice(self._keys.keys(near, settled=True), len(needed))
        is_enough = [each.at_us for each in found if each.idr] == [at_us for _, at_us in needed]
        return near if is_enough else run

    def _cuts(
        self, run: ContinuousFootage, high_us: int, *, sampled: bool
    ) -> Iterator[_SegmentBounds]:
        """The cuts of a run; footage before the first certain cut is left out."""
        start: Keyframe | None = None
        before: Keyframe | None = None
        closed = run.ends or run.end_us + CLOSED_US < high_us
        for current in self._keys.keys(run, settled=not closed, sampled=sampled):
            certain = before is not None or run.begins
            if certain and (before is None or _cut_between(before, current)):
                if start is not None:
                    yield _SegmentBounds(key=start, end_us=current.at_us)
                start = current
            before = current
        if start is not None:
            end_us = max(run.end_us, start.at_us + 1)
            yield _SegmentBounds(key=start, end_us=end_us if closed else None)

    def _segment(
        self,
        key: CameraKey,
        start: Keyframe,
        end_us: int,
        view: ViewOptions,
        before: Segment | None,
    ) -> Segment:
        """`before` is the segment that ends at `start`, if any."""
        session = start.session
        tracks = playable_tracks(session)
        audible = tracks.sound and (start.sound or self._has_audio(key, start, end_us))
        sound = session_audio_format(session) if audible else None
        played = tracks.sound if sound else None
        segment = Segment(
            name=SegmentName(
                session=session.session,
                start_us=start.at_us,
                end_us=end_us,
                sound=sound is not None,
                transcoded_audio=played is not None and becomes_aac(played, AudioUse.PLAYED),
                view=str(
                    view if tracks.video.codec in view.codecs else replace(view, codecs=frozenset())
                ),
            ),
            video=played_format(start, view),
            sound=sound,
            video_rate=tracks.video.clock_rate,
            sound_rate=played.clock_rate if played else 0,
            follows=False,
        )
        return replace(segment, follows=before is not None and segment.same_init(before))

    def _has_audio(self, key: CameraKey, start: Keyframe, end_us: int) -> bool:
        """Whether sound arrived within a second after the segment's key frame."""
        until_us = min(start.at_us + _SOUND_NEAR_US, end_us)
        pieces = self._source.pieces(key, start.at_us, until_us, exact=True)
        return any(has_audio(s, piece) for s, piece in pieces if s.session == start.session.session)


def _recorded_end(run: ContinuousFootage) -> int:
    """End of the settled footage of a run that still grows; 0 if there is too little."""
    return run.marks[-_UNSETTLED].entry.wall_us if len(run.marks) > _UNSETTLED else 0


def _cut_between(before: Keyframe, current: Keyframe) -> bool:
    slots = before.at_us // SLOT_US, current.at_us // SLOT_US
    return slots[0] != slots[1] or (before.format, before.idr) != (current.format, current.idr)
