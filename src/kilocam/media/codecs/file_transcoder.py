"""Transcode video files to H.264 or H.265 with AAC, as cameras send them."""

from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from math import ceil
from typing import Literal

from av.audio.frame import AudioFrame
from av.audio.stream import AudioStream
from av.container import InputContainer, OutputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from kilocam.core import ConfigError
from kilocam.media.codecs.tone_mapping import tone_map

_AAC_RATES = {8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}


@dataclass(frozen=True, slots=True, kw_only=True)
class VideoEncoding:
    """Settings for encoding H.264; `None` keeps the file's value."""

    width: int | None = None
    height: int | None = None
    fps: Fraction | None = None
    bitrate_kbps: int | None = None
    """Mean bit rate; `None` means constant quality."""
    key_interval_s: float = 2.0
    b_frames: int = 0
    strict_cbr: bool = False
    """Constant bit rate with filler data, as many cameras send it; needs `bitrate_kbps`."""

    def __post_init__(self) -> None:
        if self.strict_cbr and self.bitrate_kbps is None:
            raise ConfigError("video encoding: strict_cbr needs bitrate_kbps; give both")

    @property
    def encoder(self) -> Literal["libx264", "libx265"]:
        """FFmpeg's name of the encoder."""
        return "libx264"

    def options(self, fps: Fraction) -> dict[str, str]:
        """Options for the encoder."""
        interval = str(self._key_interval(fps))
        options = {
            "preset": "veryfast",
            "threads": "2",
            "g": interval,
            "keyint_min": interval,
            "sc_threshold": "0",
            "bf": str(self.b_frames),
        }
        if self.bitrate_kbps is not None:
            rate = self.bitrate_kbps * 1000
            peak, buffer = (rate, rate) if self.strict_cbr else (2 * rate, 2 * rate)
            options |= {"b": str(rate), "maxrate": str(peak), "bufsize": str(buffer)}
        if self.strict_cbr:
            options["nal-hrd"] = "cbr"
        return options

    def _key_interval(self, fps: Fraction) -> int:
        return max(1, round(self.key_interval_s * float(fps)))


@dataclass(frozen=True, slots=True, kw_only=True)
class H265Encoding(VideoEncoding):
    """Settings for encoding H.265.

    Width and height must be at least 64 pixels, because x265 corrupts memory with smaller pictures.
    """

    @property
    def encoder(self) -> Literal["libx264", "libx265"]:
        """FFmpeg's name of the encoder."""
        return "libx265"

    def options(self, fps: Fraction) -> dict[str, str]:
        """Options for the encoder, most of them in x265's own syntax."""
        interval = self._key_interval(fps)
        settings = {
            "keyint": interval,
            "min-keyint": interval,
            "scenecut": 0,
            "open-gop": 0,
            "bframes": self.b_frames,
            "pools": 2,
            "frame-threads": 1,
        }
        if self.bitrate_kbps is not None:
            peak = self.bitrate_kbps if self.strict_cbr else 2 * self.bitrate_kbps
            settings |= {"bitrate": self.bitrate_kbps, "vbv-maxrate": peak, "vbv-bufsize": peak}
        if self.strict_cbr:
            settings |= {"strict-cbr": 1}
        params = [f"{name}={value}" for name, value in settings.items()]
        return {"preset": "veryfast", "x265-params": ":".join(["log-level=none", *params])}


@dataclass(frozen=True, slots=True, kw_only=True)
class InterlacedEncoding(VideoEncoding):
    """Settings for interlaced H.264, as recorders of analogue cameras send it."""

    def options(self, fps: Fraction) -> dict[str, str]:
        """Options for the encoder."""
        return VideoEncoding.options(self, fps) | {"x264-params": "tff=1"}


ENCODINGS = {"h264": VideoEncoding, "h265": H265Encoding, "interlaced": InterlacedEncoding}
"""By the names of `kilocam simulate --encoding`."""


class VideoWriter:
    """Encodes pictures at a constant frame rate."""

    def __init__(self, out: OutputContainer, encoding: VideoEncoding, fps: Fraction) -> None:
        self._out = out
        self._fps = fps
        self._encoding = encoding
        self._written = 0
        self._stream: VideoStream = out.add_stream(
            encoding.encoder, rate=fps, options=encoding.options(fps)
        )
        self._stream.cctx.pix_fmt = "yuv420p"
        self._stream.cctx.thread_type = "FRAME"  # else each thread encodes its own slice
        self._sized = False

    def write(self, frame: VideoFrame) -> None:
        """Encode the next picture, scaled to the encoding's size or that of the first picture."""
        if not self._sized:
            # 4:2:0 needs an even width and height.
            self._stream.cctx.width = (self._encoding.width or frame.width) // 2 * 2
            self._stream.cctx.height = (self._encoding.height or frame.height) // 2 * 2
            self._sized = True
        picture = tone_map(frame).reformat(
            self._stream.cctx.width, self._stream.cctx.height, "yuv420p"
        )
        picture.pts = self._written
        picture.time_base = 1 / self._fps
        self._written += 1
        self._out.mux(self._stream.encode(picture))

    def close(self) -> None:
        """Write the remaining pictures."""
        if self._written:
            self._out.mux(self._stream.encode(None))


def add_aac(out: OutputContainer, rate: int, layout: str) -> AudioStream:
    """Add an AAC stream of 64 kbit/s to `out`."""
    # FFmpeg 9's other coders can loop forever at 8 and 16 kHz, as on the beeps of an alarm.
    stream: AudioStream = out.add_stream("aac", rate=rate, options={"aac_coder": "fast"})
    stream.codec_context.layout = layout
    stream.codec_context.bit_rate = 64_000
    return stream


def transcode(source: InputContainer, out: OutputContainer, encoding: VideoEncoding) -> None:
    """Write the first video and audio track of `source` as H.264 and AAC."""
    video = source.streams.video[0] if source.streams.video else None
    audio = source.streams.audio[0] if source.streams.audio else None
    writer, timeline, sound = None, None, None
    if video is not None:
        rate = encoding.fps or video.average_rate or 25
        fps = Fraction(rate.numerator, rate.denominator)
        writer, timeline = VideoWriter(out, encoding, fps), _Timeline(fps)
    if audio is not None:
        rate = audio.codec_context.sample_rate
        layout = "mono" if audio.codec_context.layout.nb_channels == 1 else "stereo"
        sound = add_aac(out, rate if rate in _AAC_RATES else 48_000, layout)
    for packet in source.demux([s for s in (video, audio) if s is not None]):
        for frame in packet.decode():
            if isinstance(frame, VideoFrame) and writer and timeline:
                for picture in timeline.place(frame):
                    writer.write(picture)
            elif isinstance(frame, AudioFrame) and sound is not None:
                out.mux(sound.encode(frame))
    if writer is not None:
        writer.close()
    if sound is not None:
        out.mux(sound.encode(None))


class _Timeline:
    """Repeats or drops pictures for a constant frame rate."""

    def __init__(self, fps: Fraction) -> None:
        self._fps = fps
        self._start: Fraction | None = None
        self._placed = 0

    def place(self, frame: VideoFrame) -> Iterator[VideoFrame]:
        if frame.pts is None or not frame.time_base:
            until = self._placed + 1
        else:
            at = frame.pts * frame.time_base
            self._start = at if self._start is None else self._start
            until = ceil((at - self._start) * self._fps - Fraction(1, 2)) + 1
        while self._placed < until:
            yield frame
            self._placed += 1
