"""Relates audio timestamps to the video's timeline.

RTP clocks of two tracks start at random values and drift apart. So the relation is measured again
every five minutes, from at most 15 s of packets. Sender reports (RFC 3550 section 6.4.1) are used
if both tracks have them and they agree with the arrival times within 0.5 s. Otherwise arrival times
are used.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from statistics import median

from kilocam.media.rtsp.access_unit_reader import sound_reader
from kilocam.media.rtsp.rtp import signed_step
from kilocam.media.rtsp.sdp import TrackLike

SYNC_PERIOD_US = 300_000_000
SYNC_WINDOW_US = 15_000_000
_AFTER_PICTURE_S = 0.5
"""Audio that comes more seconds than this after the newest picture is not measured: the video is
slow or has stopped, so the two were not captured together."""
_MAX_DIFFERENCE_S = 0.5
COMMON_ORIGIN = "x-kilocam-common-origin=1"
"""The SDP format parameter that marks audio from a video file. Its timestamps and the video's count
from the same moment, so nothing has to be measured."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AvSync:
    """Relates the audio clock to the video clock: `sound_ts` and `video_ts` are the same moment."""

    sound_ts: int
    video_ts: int
    sound_rate: int
    video_rate: int

    def audio_ticks(self, ts: int) -> int:
        """Convert an audio timestamp to the video's timeline, in ticks of the audio clock.

        Audio timestamps are only known modulo 2^32, because readers can start anywhere.
        """
        return self.audio_ticks_at(self.video_ts) + signed_step(self.sound_ts, ts)

    def audio_ticks_at(self, video_ts: int) -> int:
        """Convert a video timestamp to ticks of the audio clock."""
        return round(video_ts * self.sound_rate / self.video_rate)


def measure_av_sync(
    video: TrackLike, sound: TrackLike, payloads: Iterable[tuple[bytes, int]]
) -> AvSync | None:
    """Measure how a session's audio timestamps relate to its video's; None without such audio.

    Args:
        video: the session's reference track.
        sound: the audio track.
        payloads: in order, each with its `media_ts` (see `AccessUnitReader.feed`).
    """
    reader = sound_reader(video, sound)
    offsets_s: list[float] = []
    newest: int | None = None
    reference: tuple[int, int] | None = None
    first_ts: int | None = None  # of the sound after the newest picture
    for payload, media_ts in payloads:
        for unit in reader.feed(payload, media_ts):
            if unit.track == video.index:
                newest, first_ts = unit.ts, None
            elif newest is not None:
                if COMMON_ORIGIN in sound.fmtp:
                    return _at_second(newest // video.clock_rate, video, sound)
                first_ts = unit.ts if first_ts is None else first_ts
                if unit.ts - first_ts > _AFTER_PICTURE_S * sound.clock_rate:
                    continue
                reference = reference or (unit.ts, newest)
                since_s = (unit.ts - reference[0]) / sound.clock_rate
                offsets_s.append(newest / video.clock_rate - since_s)
    if reference is None:
        return None
    by_arrival = AvSync(
        sound_ts=reference[0],
        video_ts=round(median(offsets_s) * video.clock_rate),
        sound_rate=sound.clock_rate,
        video_rate=video.clock_rate,
    )
    video_clock, audio_clock = reader.sender_clock(video.index), reader.sender_clock(sound.index)
    if video_clock is None or audio_clock is None:
        return by_arrival
    video_ts = video_clock.ts_of(audio_clock.ntp_us)
    by_reports = replace(by_arrival, sound_ts=audio_clock.ts, video_ts=video_ts)
    difference = by_reports.audio_ticks(reference[0]) - by_arrival.audio_ticks(reference[0])
    is_plausible = abs(difference) <= _MAX_DIFFERENCE_S * sound.clock_rate
    return by_reports if is_plausible else by_arrival


def _at_second(second: int, video: TrackLike, sound: TrackLike) -> AvSync:
    return AvSync(
        sound_ts=second * sound.clock_rate,
        video_ts=second * video.clock_rate,
        sound_rate=sound.clock_rate,
        video_rate=video.clock_rate,
    )
