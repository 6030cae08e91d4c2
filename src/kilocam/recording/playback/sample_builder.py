"""Build MP4 samples from access units: decoding times, durations and bytes.

`VideoSampleBuilder` and `AudioSampleBuilder` each handle one track of one run. A run is a part of
one session in which media time continues without a break.
"""

from bisect import insort
from collections import deque

from kilocam.core import Track
from kilocam.media.bitstream import H264NalKind, h264_nal_kind, join_avcc, player_sps
from kilocam.media.codecs import (
    AacFormat,
    H264Format,
    OpusFormat,
    PictureFormat,
    Sample,
    silent_frame,
)
from kilocam.media.rtsp import AccessUnit, UnitKind
from kilocam.recording.playback.audio_formats import AudioUse, audio_format_for, frame_ticks
from kilocam.recording.playback.playable_tracks import (
    AUDIO_TRACK_ID,
    MAX_REORDER_DEPTH,
    VIDEO_TRACK_ID,
    parameter_sets_of,
    reorder_depth,
)

_MAX_SILENT_FRAMES = 4096
"""Longest gap that is filled with silence: 87 s at 48 kHz. A longer gap stays."""
_OPUS_SILENCE = b"\xf8\xff\xfe"
"""A CELT frame of 20 ms with the flag for silence (RFC 6716 sections 3.1 and 4.3)."""


class VideoSampleBuilder:
    """Builds the samples of one video track in decoding order.

    RTP carries no decoding times, so the n-th picture to decode gets the n-th timestamp in sorted
    order. These times are even, and each GOP begins at its key frame's timestamp. They depend on
    one GOP only, so GOPs that were read separately fit together.

    A picture may then have a negative composition offset, which CMAF (ISO 23000-19) and browsers
    allow. For other players, files add `delay` to presentation times, and an edit list removes it.

    Args:
        entry: the pictures' format.
        clock_rate: clock rate of their timestamps.
        shift: added to all times. A file begins at 0; segments keep the session's times.
        format_index: index of `entry` among the file's formats.
        delay: ticks added to presentation times.
        in_band: add the parameter sets to each key frame of H.264 that has none.
        low_delay: change the SPS so that players show the first picture without delay. For
            H.265: leave out the parameter sets of `entry`, as players of `hvc1` expect.
        live: the SPS also tells players to expect gaps.
        hold: hold each picture until the next one, for exact durations; else each picture gets the
            duration of the one before.
    """

    def __init__(
        self,
        entry: PictureFormat,
        clock_rate: int,
        *,
        shift: int = 0,
        format_index: int = 0,
        delay: int = 0,
        in_band: bool = False,
        low_delay: bool = True,
        live: bool = False,
        hold: bool = True,
    ) -> None:
        self._format = format_index
        self._sets = parameter_sets_of(entry) if in_band and isinstance(entry, H264Format) else ()
        self._known_sets = parameter_sets_of(entry)
        self._depth = min(reorder_depth(entry), MAX_REORDER_DEPTH)
        self._low_delay = low_delay
        self._live = live
        self._shift = shift
        self._delay = delay
        self._hold = hold
        self._waiting: deque[AccessUnit] = deque()
        self._times: list[int] = []
        self._held: tuple[AccessUnit, int] | None = None
        self._last = -(1 << 62)
        self._interval = clock_rate // 25

    def push(self, unit: AccessUnit) -> list[Sample]:
        """Take the next access unit, and give the samples that are ready."""
        out = self._release(0) if unit.key else []
        self._waiting.append(unit)
        insort(self._times, unit.ts)
        return out + self._release(self._depth)

    def finish(self, end_ts: int | None = None) -> list[Sample]:
        """The remaining samples. The last one ends at `end_ts`, else it gets the usual duration."""
        out = self._release(0)
        if self._held is not None:
            unit, time = self._held
            duration = self._interval if end_ts is None else max(0, end_ts - time)
            out.append(self._sample(unit, time, duration))
            self._held = None
        return out

    def _release(self, keep: int) -> list[Sample]:
        out: list[Sample] = []
        while len(self._waiting) > keep:
            # Decoding time must grow, also if frames are reordered more than the SPS says, or if
            # the camera's clock stepped back a little (quirk 21).
            time = max(self._times.pop(0), self._last + 1)
            unit = self._waiting.popleft()
            if self._last >= 0 and time > self._last + 1:
                self._interval = time - self._last
            self._last = time
            if not self._hold:
                out.append(self._sample(unit, time, self._interval))
                continue
            if self._held is not None:
                before, start = self._held
                out.append(self._sample(before, start, time - start))
            self._held = (unit, time)
        return out

    def _data(self, unit: AccessUnit) -> bytes:
        units = unit.units
        if unit.kind is UnitKind.H265 and self._low_delay and unit.key:
            return join_avcc(nal for nal in units if nal not in self._known_sets)
        if unit.kind is not UnitKind.H264:
            return unit.data
        if self._sets and unit.key and not any(h264_nal_kind(n) == H264NalKind.SPS for n in units):
            units = (*self._sets, *units)
        if self._low_delay and unit.key:
            units = tuple(
                player_sps(n, live=self._live) if h264_nal_kind(n) == H264NalKind.SPS else n
                for n in units
            )
        return join_avcc(units)

    def _sample(self, unit: AccessUnit, time: int, duration: int) -> Sample:
        return Sample(
            track=VIDEO_TRACK_ID,
            pts=unit.ts + self._shift + self._delay,
            dts=time + self._shift,
            duration=duration,
            key=unit.key,
            data=self._data(unit),
            format=self._format,
        )


class AudioSampleBuilder:
    """Builds the samples of one audio track; each lasts until the next one.

    At a gap in the sound, players stop and drop pictures up to the next key frame (Media Source
    Extensions, coded frame processing). So gaps are filled with silent frames.

    Args:
        ticks: duration of a frame.
        silence: a silent frame; if empty, gaps stay.
        hold: hold each frame until the next one, for exact durations.
    """

    def __init__(self, ticks: int, silence: bytes = b"", *, hold: bool = True) -> None:
        self._ticks = ticks
        self._silence = silence
        self._hold = hold
        self._held: tuple[bytes, int] | None = None
        self._before = -(1 << 62)
        self._end: int | None = None
        """End of the sound so far."""

    def begin(self, time: int) -> None:
        """Set the time at which the sound begins; a gap after it is filled."""
        self._end = time

    def push(self, unit: AccessUnit, time: int) -> list[Sample]:
        """Take the next frame, which begins at `time`; a frame out of order is dropped."""
        if time <= self._before:
            return []
        return [*self._filled(time), *self._take(unit.units[0], time)]

    def finish(self, end: int = 0) -> list[Sample]:
        """The last frame, and silence up to `end` if that is later."""
        out = self._filled(end) if self._end is not None else []
        if self._held is not None:
            data, start = self._held
            self._held = None
            out.append(self._sample(data, start, max(self._ticks, end - start)))
        return out

    def _filled(self, until: int) -> list[Sample]:
        """Silent frames up to a time; less than half a frame is not a gap."""
        if self._end is None or not self._silence or not self._ticks:
            return []
        start, count = self._end, round((until - self._end) / self._ticks)
        if not 0 < count <= _MAX_SILENT_FRAMES:
            return []
        return [
            sample
            for number in range(count)
            for sample in self._take(self._silence, start + number * self._ticks)
        ]

    def _take(self, data: bytes, time: int) -> list[Sample]:
        self._before, self._end = time, time + self._ticks
        if not self._hold:
            return [self._sample(data, time, self._ticks)]
        held, self._held = self._held, (data, time)
        return [] if held is None else [self._sample(held[0], held[1], time - held[1])]

    def _sample(self, data: bytes, time: int, duration: int) -> Sample:
        return Sample(
            track=AUDIO_TRACK_ID, pts=time, dts=time, duration=duration, key=True, data=data
        )


def audio_sample_builder(
    track: Track, use: AudioUse = AudioUse.PLAYED, *, hold: bool = True, fills_opus: bool = False
) -> AudioSampleBuilder:
    """A builder for a playable audio track whose frames have the format for `use`.

    Gaps in Opus stay, unless `fills_opus`: its frames differ in length, and may only look missing.
    """
    entry = audio_format_for(track, use)
    silence = silent_frame(entry) if isinstance(entry, AacFormat) else b""
    if fills_opus and isinstance(entry, OpusFormat):
        silence = _OPUS_SILENCE
    return AudioSampleBuilder(frame_ticks(track, use), silence, hold=hold)
