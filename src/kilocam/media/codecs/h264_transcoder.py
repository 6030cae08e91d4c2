"""Transcode pictures to H.264, for browsers that cannot play them and for altered views.

Times and key frames stay as in the original. There are no B-frames, so each picture is encoded as
soon as it is decoded.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache

import av
import numpy as np
from av.codec.context import Flags
from av.packet import Packet
from av.video.codeccontext import VideoCodecContext
from av.video.frame import PictureType, VideoFrame
from av.video.reformatter import ColorRange, VideoReformatter

from kilocam.core.types.camera_rules import REDACT_ALL
from kilocam.core.types.turned_away import drawn_masks, is_turned_away, turned_away_times
from kilocam.media.bitstream import H264NalKind, h264_nal_kind, split_annex_b
from kilocam.media.codecs.codec_config import h264_format, h264_parameter_sets
from kilocam.media.codecs.deinterlace import deinterlace
from kilocam.media.codecs.fisheye import dewarp, dewarped_size
from kilocam.media.codecs.rotation import rotate, upright_size
from kilocam.media.codecs.samples import H264Format, H265Format, PictureFormat
from kilocam.media.codecs.tone_mapping import tone_map
from kilocam.media.codecs.video_decoder import (
    DecoderFactory,
    create_video_encoder,
    open_video_decoder,
)
from kilocam.media.codecs.video_redaction import ObjectFinder, VideoRedactor
from kilocam.media.codecs.view_options import UNALTERED_VIEW, ViewOptions

LARGEST = (1920, 1080)
"""Larger pictures, landscape or portrait, are scaled down, as one core cannot encode 4K live."""
LARGEST_LOW = (640, 640)

_NEVER = -(1 << 62)
_SLICES = (H264NalKind.SLICE, H264NalKind.IDR)
# Key frames only where the camera has one.
_PARAMS = "keyint=infinite:scenecut=0:sliced-threads=0"
_OPTIONS = {
    "preset": "superfast",
    "tune": "zerolatency",
    "crf": "23",
    "x264-params": _PARAMS,
    "forced-idr": "1",
}
_LOW = _OPTIONS | {
    "crf": "26",
    "maxrate": "400k",
    # One second's worth. With half of that, key frames cost the following pictures 1 dB.
    "bufsize": "400k",
    # Rate control by the pictures' times instead of a constant frame rate.
    "x264-params": f"{_PARAMS}:force-cfr=0",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class EncodedPicture:
    """An encoded H.264 picture."""

    pts: int
    key: bool
    units: tuple[bytes, ...]
    """NAL units of its slices."""
    parameter_sets: tuple[bytes, ...]
    """SPS and PPS of a key frame; else empty."""


class H264Transcoder:
    """Transcodes pictures of one format. Takes them in decoding order, gives them in display order.

    Args:
        entry: format of the pictures.
        clock_rate: clock rate of their timestamps.
        view: how they are altered.
        decoder: opens their decoder.
        find: finds the people and vehicles that a redaction hides.
        wall_us: gives the time of a timestamp. Without it, a view with `TurnedAway` hides all.
    """

    def __init__(
        self,
        entry: PictureFormat,
        clock_rate: int,
        view: ViewOptions = UNALTERED_VIEW,
        decoder: DecoderFactory = open_video_decoder,
        find: ObjectFinder | None = None,
        *,
        wall_us: Callable[[int], int] | None = None,
    ) -> None:
        self._wall_us = wall_us if turned_away_times(view.hidden) else None
        hidden = drawn_masks(view.hidden) if self._wall_us else view.hidden
        self._view, self._size, self._rotation = view, picture_size(entry), entry.rotation
        self._redactor = VideoRedactor(hidden, find, clock_rate, self._size)
        self._entry = entry
        self._open(decoder)
        self._encoder = H264Encoder(shown_size(entry, view), clock_rate, low=view.low)
        is_only_scaled = not (view.hidden or view.flat)
        shown = upright_size(shown_size(entry, view), entry.rotation)
        self._needed_size = shown if is_only_scaled else None
        self._keys: set[int] = set()
        self._last = _NEVER

    def _open(self, decoder: DecoderFactory) -> None:
        self._decoder = decoder(self._entry)
        self._decoder.flags |= Flags.output_corrupt  # callers filter damaged pictures themselves

    def push(self, data: bytes, pts: int, *, key: bool) -> Iterator[EncodedPicture]:
        """Take the next picture in the form of an MP4 sample; undecodable ones are skipped."""
        if key:
            self._keys.add(pts)
            if self._last == _NEVER:  # earlier pictures of an open GOP lack their references
                self._last = pts - 1
        packet: Packet[av.stream.Stream] = Packet(data)
        packet.pts = packet.dts = pts
        try:
            frames = self._decoder.decode(packet)
        except av.FFmpegError:
            # Quick Sync opens its device only now. Software can take over at a key frame.
            if key and (self._decoder.is_hwaccel or self._decoder.name != self._entry.decoder):
                self._open(open_video_decoder)
                yield from self.push(data, pts, key=True)
            return
        yield from self._encode(frames)

    def finish(self) -> Iterator[EncodedPicture]:
        """The remaining pictures."""
        try:
            frames = self._decoder.decode(None)
        except av.FFmpegError:
            frames = []
        yield from self._encode(frames)
        yield from self._made(self._redactor.finish())
        yield from self._encoder.finish()

    def _encode(self, frames: Sequence[VideoFrame]) -> Iterator[EncodedPicture]:
        for frame in frames:
            pts = frame.pts
            if pts is None or pts <= self._last:
                continue
            self._last = pts
            picture = rotate(tone_map(deinterlace(frame), self._needed_size), self._rotation)
            if self._wall_us and is_turned_away(self._view.hidden, self._wall_us(pts)):
                (picture,) = VideoRedactor(REDACT_ALL).push(picture)
            yield from self._made(self._redactor.push(picture))

    def _made(self, frames: Iterable[VideoFrame]) -> Iterator[EncodedPicture]:
        for frame in frames:
            pts = frame.pts or 0
            flat = self._view.flat
            seen = dewarp(frame, flat, self._size) if flat else frame
            key = pts in self._keys
            self._keys.discard(pts)
            yield from self._encoder.encode(seen, pts, key=key)


class H264Encoder:
    """Encodes pictures in one size, each at once; equal pictures give equal bytes."""

    def __init__(self, size: tuple[int, int], clock_rate: int, *, low: bool = False) -> None:
        self._size, self._encoder = size, _encoder(size, clock_rate, low=low)
        self._scaler = VideoReformatter()  # reused, because it caches its tables
        self._time_base = Fraction(1, clock_rate)

    def encode(self, frame: VideoFrame, pts: int, *, key: bool) -> Iterator[EncodedPicture]:
        """Scale and encode the next picture."""
        picture = _sized(tone_map(frame, self._size), self._size, self._scaler)
        picture.pts, picture.time_base = pts, self._time_base
        picture.pict_type = PictureType.I if key else PictureType.NONE
        return map(self._encoded, self._encoder.encode(picture))

    def finish(self) -> Iterator[EncodedPicture]:
        """The remaining pictures."""
        return map(self._encoded, self._encoder.encode(None))

    @staticmethod
    def _encoded(packet: Packet[av.stream.Stream]) -> EncodedPicture:
        units = split_annex_b(bytes(packet))
        assert packet.pts is not None
        return EncodedPicture(
            pts=packet.pts,
            key=packet.is_keyframe,
            units=tuple(unit for unit in units if h264_nal_kind(unit) in _SLICES),
            parameter_sets=h264_parameter_sets(units),
        )


def transcoded_format(entry: PictureFormat, clock_rate: int, view: ViewOptions) -> H264Format:
    """The H.264 format of transcoded pictures."""
    return _encoded_format(shown_size(entry, view), clock_rate, low=view.low)


@lru_cache(maxsize=256)
def _encoded_format(size: tuple[int, int], clock_rate: int, *, low: bool) -> H264Format:
    """The format for a picture size, found by encoding one picture."""
    width, height = size
    encoder = _encoder(size, clock_rate, low=low)
    grey = VideoFrame.from_ndarray(np.full((height, width), 128, np.uint8), format="gray")
    picture = _sized(grey, size, VideoReformatter())
    picture.pts = 0
    packets = [*encoder.encode(picture), *encoder.encode(None)]
    found = h264_format(h264_parameter_sets(split_annex_b(b"".join(map(bytes, packets)))))
    assert found is not None  # the encoder is ours
    return found


@lru_cache(maxsize=256)
def picture_size(entry: PictureFormat) -> tuple[int, int]:
    """Width and height for square pixels."""
    if not isinstance(entry, H265Format):
        return entry.display_size
    decoder = open_video_decoder(entry)
    decoder.open()  # reads the parameter sets
    ratio = decoder.sample_aspect_ratio or Fraction(1)
    return upright_size((round(decoder.width * ratio), decoder.height), entry.rotation)


def shown_size(entry: PictureFormat, view: ViewOptions) -> tuple[int, int]:
    """Width and height to encode at, both even."""
    size = dewarped_size(picture_size(entry)) if view.flat else picture_size(entry)
    most = LARGEST_LOW if view.low else LARGEST
    scale = min(1.0, max(most) / max(size), min(most) / min(size))
    scale = 1.0 if view.full_size and not view.low else scale
    width, height = (max(2, round(side * scale) // 2 * 2) for side in size)
    return width, height


def _sized(frame: VideoFrame, size: tuple[int, int], scaler: VideoReformatter) -> VideoFrame:
    """Scale a picture, and limit its brightness to the range that players expect."""
    whole = frame.color_range == ColorRange.JPEG
    return scaler.reformat(
        frame,
        *size,
        "yuv420p",
        src_color_range=ColorRange.JPEG if whole else ColorRange.MPEG,
        dst_color_range=ColorRange.MPEG,
    )


def _encoder(size: tuple[int, int], clock_rate: int, *, low: bool) -> VideoCodecContext:
    encoder = create_video_encoder("libx264", size, 25)
    encoder.time_base = Fraction(1, clock_rate)
    encoder.options = dict(_LOW if low else _OPTIONS)
    encoder.thread_count = 1  # gives the same bytes each time, and no delay
    return encoder
