"""Join runs on the time line of one file, for clips, exports and live video.

Within a run, the file's times follow the camera's timestamps exactly. Between runs they follow wall
time, so gaps keep their length and the last picture before a gap stays on screen.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import islice, takewhile

from kilocam.core import CameraSession
from kilocam.media.codecs import AnyAudioFormat, PictureFormat, Sample
from kilocam.media.rtsp import AvSync
from kilocam.recording.playback.access_units import TimedAccessUnit
from kilocam.recording.playback.audio_formats import AudioUse, audio_format_for
from kilocam.recording.playback.av_sync_cache import AvSyncCache
from kilocam.recording.playback.playable_tracks import (
    MAX_REORDER_DEPTH,
    VIDEO_TRACK_ID,
    keyframe_format,
    playable_tracks,
    reorder_depth,
)
from kilocam.recording.playback.sample_builder import (
    AudioSampleBuilder,
    VideoSampleBuilder,
    audio_sample_builder,
)

_MAX_WAITING_AUDIO = 256
"""Audio frames that may wait for their run's first picture: 5 s."""


class TimelineMuxer:
    """Turns the access units of one camera into the samples of one file.

    Args:
        sync: offsets between sound and pictures.
        end_us: end of the footage that may be read to measure an offset.
        delay: ticks added to presentation times; the file's edit list removes them.
        sound: the file's audio format; sound in another format is left out. None: no sound.
        add_format: gives the file's index of a picture format. None: the file has one format, and
            key frames carry their parameter sets.
        origin_us: wall time of the file's time 0; by default that of the first picture.
        hold: hold each sample until the next one, for exact durations; else they are estimated.
        use: purpose of the sound, which decides the format of its units.
    """

    def __init__(
        self,
        sync: AvSyncCache,
        *,
        end_us: int,
        delay: int,
        sound: AnyAudioFormat | None,
        add_format: Callable[[PictureFormat], int] | None = None,
        origin_us: int | None = None,
        hold: bool = True,
        use: AudioUse = AudioUse.PLAYED,
    ) -> None:
        self._sync = sync
        self._end_us = end_us
        self._delay = delay
        self._sound_format = sound
        self._add_format = add_format
        self._held: dict[int, Sample] = {}
        self._run = 0
        self._first_ts: int | None = None
        self._entry: PictureFormat | None = None
        self._video: VideoSampleBuilder | None = None
        self._sound: AudioSampleBuilder | None = None
        self._shift = 0
        self._waiting_audio: list[TimedAccessUnit] = []
        self._synced: tuple[tuple[int, int], AvSync | None] | None = None
        """The newest audio offset, with the run and moment that it is for."""
        self._use = use
        self._hold = hold
        self.origin_us = origin_us
        """Wall time of the file's time 0; None until the first picture."""
        self.before_key = 0
        """Pictures left out because no key frame came before them."""

    def push(self, unit: TimedAccessUnit) -> list[Sample]:
        """Take the next unit, and give the samples that are ready."""
        if unit.video:
            return self._complete(self._picture(unit))
        return self._complete(self._place_audio(unit))

    def finish(self) -> list[Sample]:
        """The remaining samples."""
        out = self._complete(self._end_run())
        if self._hold:
            out += self._held.values()
        self._held = {}
        return out

    def _picture(self, unit: TimedAccessUnit) -> Iterator[Sample]:
        entry = self._entry
        if unit.unit.key:
            entry = keyframe_format(unit.session, unit.unit) or entry
        if unit.run != self._run or self._video is None:
            if entry is None:
                self.before_key += 1
                return
            yield from self._begin_run(unit, entry)
        elif self._is_leading(unit):
            return
        elif entry is not None and entry != self._entry:
            yield from self._video.finish()
            self._video = self._pictures(unit.session, entry)
        assert self._video is not None
        yield from self._video.push(unit.unit)

    def _is_leading(self, unit: TimedAccessUnit) -> bool:
        """Whether it is a B-frame of an open GOP that needs pictures from before the run."""
        if self._first_ts is not None and (unit.unit.key or unit.unit.ts >= self._first_ts):
            self._first_ts = None
        return self._first_ts is not None

    def _begin_run(self, unit: TimedAccessUnit, entry: PictureFormat) -> Iterator[Sample]:
        yield from self._end_run()
        self._run = unit.run
        self._first_ts = unit.unit.ts if unit.unit.key and reorder_depth(entry) else None
        if self.origin_us is None:
            self.origin_us = unit.wall_us
        tracks = playable_tracks(unit.session)
        rate = tracks.video.clock_rate
        start = (unit.wall_us - self.origin_us) * rate // 1_000_000
        before = self._held.get(VIDEO_TRACK_ID)
        if before is not None:
            # Camera clocks drift, but a run must not begin inside the one before it.
            start = max(start, before.dts + 1)
        self._shift = start - unit.unit.ts
        self._video = self._pictures(unit.session, entry)
        if tracks.sound and audio_format_for(tracks.sound, self._use) == self._sound_format:
            self._sound = audio_sample_builder(tracks.sound, self._use, hold=False)
        early, self._waiting_audio = self._waiting_audio, []
        for audio_unit in early:
            yield from self._place_audio(audio_unit)

    def _pictures(self, session: CameraSession, entry: PictureFormat) -> VideoSampleBuilder:
        self._entry = entry
        return VideoSampleBuilder(
            entry,
            playable_tracks(session).video.clock_rate,
            shift=self._shift,
            format_index=self._add_format(entry) if self._add_format else 0,
            delay=self._delay,
            in_band=self._add_format is None,
            low_delay=self._use is not AudioUse.EXPORTED,
            live=self._use is AudioUse.LIVE,
            hold=False,
        )

    def _end_run(self) -> list[Sample]:
        out = self._video.finish() if self._video is not None else []
        self._video = self._sound = None
        return out

    def _place_audio(self, unit: TimedAccessUnit) -> Iterator[Sample]:
        if unit.run != self._run:
            # A picture is complete only when the next one begins, so sound may arrive before it.
            self._waiting_audio = [
                e for e in self._waiting_audio[1 - _MAX_WAITING_AUDIO :] if e.run == unit.run
            ] + [unit]
            return
        sync = self._sync_of(unit) if self._sound is not None else None
        if sync is None or self._sound is None:
            return
        time = sync.audio_ticks(unit.unit.ts) + sync.audio_ticks_at(self._shift)
        if time >= 0:
            yield from self._sound.push(unit.unit, time)

    def _sync_of(self, unit: TimedAccessUnit) -> AvSync | None:
        name = unit.run, unit.wall_us
        if self._synced is None or self._synced[0] != name:
            before = self._synced[1] if self._synced and self._synced[0][0] == unit.run else None
            found = self._sync.offset_at(unit.session, unit.wall_us, self._end_us)
            self._synced = name, found or before
        return self._synced[1]

    def _complete(self, samples: Iterable[Sample]) -> list[Sample]:
        """Set durations so that each sample lasts until the next one of its track."""
        out = []
        for following in samples:
            sample = following
            before = self._held.get(sample.track)
            if before is not None:
                if sample.dts < before.dts:
                    sample = replace(sample, dts=before.dts)
                if self._hold:
                    out.append(replace(before, duration=sample.dts - before.dts))
            if not self._hold:
                out.append(sample)
            self._held[sample.track] = sample
        return out


def units_until(units: Iterable[TimedAccessUnit], to_us: int) -> Iterator[TimedAccessUnit]:
    """Units up to the last one that is needed to decode all pictures before `to_us`."""
    later = depth = run = 0
    units = iter(units)
    for unit in units:
        if unit.video:
            if unit.unit.key:
                entry = keyframe_format(unit.session, unit.unit)
                depth = reorder_depth(entry) if entry else depth
            if unit.wall_us >= to_us:
                if unit.run != run or later >= depth:
                    return
                if unit.unit.key:
                    yield from _open_end(unit, units, to_us)
                    return
                later += 1
            run = unit.run
        yield unit


def _open_end(
    key: TimedAccessUnit, units: Iterable[TimedAccessUnit], to_us: int
) -> list[TimedAccessUnit]:
    """A key frame and the B-frames that are shown before it, if one of them is before `to_us`."""
    pictures = islice((unit for unit in units if unit.video), MAX_REORDER_DEPTH)
    leading = list(takewhile(lambda u: u.run == key.run and u.unit.ts < key.unit.ts, pictures))
    return [key, *leading] if any(unit.wall_us < to_us for unit in leading) else []
