"""Decode pictures: single key frames, all pictures, or the exact picture of a moment.

Any thread or process may decode, with one call at a time per decoder. After an error, a decoder is
replaced.
"""

import math
import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from fractions import Fraction
from functools import partial

import av
import numpy as np
from av.packet import Packet
from av.stream import Stream
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange, Colorspace, VideoReformatter
from numpy.typing import NDArray

from kilocam.media.codecs.codec_config import MAX_JPEG_PIXELS
from kilocam.media.codecs.deinterlace import deinterlace
from kilocam.media.codecs.errors import DecodeError
from kilocam.media.codecs.fisheye import dewarp
from kilocam.media.codecs.grey import shrink_plane
from kilocam.media.codecs.rotation import YUV420_FORMATS, plane_pixels, rotate, upright_size
from kilocam.media.codecs.samples import H265Format, JpegFormat, PictureFormat, Sample
from kilocam.media.codecs.tone_mapping import is_hdr, tone_map
from kilocam.media.codecs.video_redaction import ObjectFinder, VideoRedactor
from kilocam.media.codecs.view_options import ViewOptions

type Pixels = NDArray[np.uint8]
type PictureRegion = tuple[float, float, float, float]
"""x, y, width and height as fractions of a picture; width and height above 0, x and y below 1."""
type DecoderFactory = Callable[[PictureFormat], VideoCodecContext]
"""Opens a decoder for a picture format."""
type _Packet = "Packet[Stream]"
_BEST, _WORST = 2, 31
"""Range of quantiser scales of FFmpeg's MJPEG encoder."""
_DECODERS = 4
"""Decoders to keep for key frames; a fleet has few formats, because a model's cameras share one."""


class _Scalers(threading.local):
    """The scalers of one thread, by source and target format; setting one up takes time."""

    def __init__(self) -> None:
        self.by_formats = defaultdict[tuple[str, str], VideoReformatter](VideoReformatter)


_scalers = _Scalers()


class DecodedPicture:
    """A decoded picture, which can be converted to RGB, grey or JPEG."""

    __slots__ = ("_rotation", "_sar", "_source", "_turned")

    def __init__(self, frame: VideoFrame, sar: tuple[int, int], rotation: int = 0) -> None:
        self._source, self._sar, self._rotation = frame, sar, rotation
        self._turned: VideoFrame | None = None

    @property
    def pts(self) -> int:
        """The sample's presentation time."""
        return self._source.pts or 0

    @property
    def display_size(self) -> tuple[int, int]:
        """Width and height for square pixels."""
        across, down = self._sar
        frame = self._source
        return upright_size((round(frame.width * across / down), frame.height), self._rotation)

    @property
    def _frame(self) -> VideoFrame:
        """The upright picture. Most pictures are decoded only for later ones, and never turned."""
        if self._turned is None:
            self._turned = rotate(deinterlace(self._source), self._rotation)
        return self._turned

    def _in_colour(self, size: tuple[int, int] | None = None) -> VideoFrame:
        """The same with HDR converted, for use at this size. Motion detection does without."""
        if not is_hdr(self._source):
            return self._frame
        size = size and upright_size(size, self._rotation)
        return rotate(tone_map(deinterlace(self._source), size), self._rotation)

    def rgb(self, width: int | None = None, height: int | None = None) -> Pixels:
        """Height x width x 3, in display size or scaled to the given size."""
        size = width or self.display_size[0], height or self.display_size[1]
        return _pixels(self._in_colour(size), "rgb24", *size)

    def grey(self, width: int, height: int) -> Pixels:
        """Height x width means of the brightness, from 0 for black to 255 for white."""
        frame = self._frame
        if frame.format.name not in YUV420_FORMATS:
            return _pixels(frame, "gray", width, height)
        full_range = frame.color_range == ColorRange.JPEG or frame.format.name == "yuvj420p"
        return shrink_plane(self.luma(), width, height, full_range=full_range)

    def luma(self) -> Pixels:
        """The brightness of each coded pixel; for the usual formats without a copy."""
        frame = self._frame
        form = frame.format
        if form.name not in YUV420_FORMATS and (not form.is_planar or form.components[0].bits != 8):
            frame = _scalers.by_formats[form.name, "luma"].reformat(frame, format="gray")
        return plane_pixels(frame.planes[0])

    def jpeg(
        self, *, quality: int = 85, max_width: int | None = None, part: PictureRegion | None = None
    ) -> bytes:
        """A JPEG in display aspect ratio, of the picture or a region; `quality` is 1 to 100."""
        if part is not None:
            return encode_jpeg(self._part(part, max_width), quality=quality)
        width, height = self.display_size
        if max_width is not None and width > max_width:
            width, height = max_width, max(2, round(height * max_width / width))
        return _encode_jpeg(self._in_colour((width, height)), width, height, quality)

    def seen(self, view: ViewOptions, find: ObjectFinder | None = None) -> DecodedPicture:
        """The picture altered by a view; `find` finds people and vehicles to hide."""
        (frame,) = VideoRedactor(view.hidden, find, size=self.display_size).push(self._in_colour())
        if not view.flat:
            return DecodedPicture(frame, upright_size(self._sar, self._rotation))
        return DecodedPicture(dewarp(frame, view.flat, self.display_size), (1, 1))

    def _part(self, part: PictureRegion, max_width: int | None) -> Pixels:
        x, y, across, down = part
        width, height = self.display_size
        scale = min(1.0, max_width / (width * across)) if max_width else 1.0
        wide, high = max(2, round(width * scale)), max(2, round(height * scale))
        rows = slice(int(y * high), math.ceil((y + down) * high))
        return self.rgb(wide, high)[rows, int(x * wide) : math.ceil((x + across) * wide)]


def _pixels(frame: VideoFrame, form: str, width: int, height: int) -> Pixels:
    # More threads would have to be woken for each picture, and started for each size.
    scaler = _scalers.by_formats[frame.format.name, form]
    scaled = scaler.reformat(frame, width, height, form, interpolation="AREA", threads=1)
    return np.asarray(scaled.to_ndarray(), dtype=np.uint8)


def create_video_encoder(
    codec: str, size: tuple[int, int], fps: int, pixel_format: str = "yuv420p"
) -> VideoCodecContext:
    """An encoder that is not open yet."""
    encoder = av.CodecContext.create(codec, "w")
    assert isinstance(encoder, VideoCodecContext)
    encoder.width, encoder.height = size
    encoder.pix_fmt, encoder.framerate = pixel_format, Fraction(fps)
    return encoder


def encode_jpeg(rgb: Pixels, *, quality: int = 85) -> bytes:
    """A height x width x 3 picture as JPEG."""
    frame = VideoFrame.from_ndarray(np.ascontiguousarray(rgb), format="rgb24")
    return _encode_jpeg(frame, frame.width, frame.height, quality)


def _encode_jpeg(frame: VideoFrame, width: int, height: int, quality: int) -> bytes:
    # 4:2:0 needs an even width and height.
    wide, high = max(2, width // 2 * 2), max(2, height // 2 * 2)
    # JPEG always has the matrix of BT.601; most HD video has that of BT.709.
    matrix = Colorspace.ITU601
    picture = frame.reformat(wide, high, "yuvj420p", dst_colorspace=matrix, interpolation="BICUBIC")
    picture.pts = None
    scale = round(_BEST + (_WORST - _BEST) * (100 - min(100, max(1, quality))) / 99)
    encoder = create_video_encoder("mjpeg", (wide, high), 1, "yuvj420p")
    encoder.options = {"qmin": str(scale), "qmax": str(scale)}
    packets = [*encoder.encode(picture), *encoder.encode(None)]
    return b"".join(bytes(packet) for packet in packets)


class KeyFrameDecoder:
    """Decodes single key frames; reusing decoders takes a fifth less time than opening new ones.

    Args:
        deblocking: without it, decoding takes an eighth less time, but block edges are visible.
        opener: opens decoders of another kind.
    """

    def __init__(self, *, deblocking: bool = True, opener: DecoderFactory | None = None) -> None:
        self._open = opener or partial(open_video_decoder, deblocking=deblocking)
        self._contexts: dict[PictureFormat, VideoCodecContext] = {}

    def decode(self, sample: Sample, entry: PictureFormat) -> DecodedPicture:
        """Decode a key frame.

        Raises:
            DecodeError: it cannot be decoded; the next call uses a new decoder.
        """
        context = self._contexts.pop(entry, None) or self._open(entry)
        try:
            frames = _decode_alone(context, [sample])
            if not frames and sample.key:
                # Camcorders code each field as a picture. FFmpeg waits for the second one, and
                # gives a first field alone only after it has missed two others.
                frames = _decode_alone(context, [sample] * 3)
        except av.FFmpegError as error:
            raise _undecodable(sample, error.strerror or str(error)) from None
        if not frames:
            raise _undecodable(sample, "no picture came out")
        self._contexts[entry] = context  # re-inserted as the most recently used
        if len(self._contexts) > _DECODERS:
            del self._contexts[next(iter(self._contexts))]
        return DecodedPicture(frames[0], _sar(context, entry), entry.rotation)


def _decode_alone(context: VideoCodecContext, samples: list[Sample]) -> list[VideoFrame]:
    frames = [frame for each in (*map(_packet, samples), None) for frame in context.decode(each)]
    context.flush_buffers()
    return frames


class StreamDecoder:
    """Decodes the samples of a stream one by one, from a key frame on."""

    def __init__(self, *, deblocking: bool = True) -> None:
        self._deblocking = deblocking
        self._open: tuple[VideoCodecContext, PictureFormat] | None = None

    def decode(self, sample: Sample, entry: PictureFormat) -> list[DecodedPicture]:
        """The pictures that a sample completes, in display order; a damaged one is skipped."""
        pictures = self.drain() if self._open is not None and self._open[1] != entry else []
        if self._open is None:
            self._open = open_video_decoder(entry, deblocking=self._deblocking), entry
        return pictures + _pictures(*self._open, _packet(sample))

    def drain(self) -> list[DecodedPicture]:
        """The pictures that are held back for reordering; the next sample must be a key frame."""
        last, self._open = self._open, None
        return _pictures(*last, None) if last is not None else []

    def reset(self) -> None:
        """Forget those pictures; the next sample must be a key frame."""
        if self._open is not None:
            self._open[0].flush_buffers()


def decode_all(
    samples: Iterable[Sample], formats: tuple[PictureFormat, ...], *, deblocking: bool = True
) -> Iterator[DecodedPicture]:
    """Decode all pictures of samples that start with a key frame, in display order.

    A sample that cannot be decoded is skipped.
    """
    decoder = StreamDecoder(deblocking=deblocking)
    for sample in samples:
        yield from decoder.decode(sample, formats[sample.format])
    yield from decoder.drain()


def decode_until(
    samples: Iterable[Sample],
    formats: tuple[PictureFormat, ...],
    at: int,
    *,
    deblocking: bool = True,
) -> DecodedPicture:
    """The picture shown at `at`: the last one whose presentation time is not after it.

    Args:
        samples: samples in decoding order, from a key frame up to the last one that may be shown at
            or before `at`.
        formats: formats of their track.
        at: time in the track's timescale.
        deblocking: see `KeyFrameDecoder`.

    Raises:
        DecodeError: no picture up to `at` could be decoded.
    """
    best: DecodedPicture | None = None
    for picture in decode_all(samples, formats, deblocking=deblocking):
        if picture.pts > at:
            break
        best = picture
    if best is None:
        raise DecodeError(f"no picture up to media time {at} can be decoded")
    return best


def _pictures(
    context: VideoCodecContext, entry: PictureFormat, packet: _Packet | None
) -> list[DecodedPicture]:
    try:
        frames = context.decode(packet)
    except av.FFmpegError:
        return []
    return [DecodedPicture(frame, _sar(context, entry), entry.rotation) for frame in frames]


def _sar(context: VideoCodecContext, entry: PictureFormat) -> tuple[int, int]:
    """Width and height of a pixel; for H.265 the decoder reads them."""
    if not isinstance(entry, H265Format):
        return entry.sar
    ratio = context.sample_aspect_ratio
    return (ratio.numerator, ratio.denominator) if ratio else (1, 1)


def open_video_decoder(entry: PictureFormat, *, deblocking: bool = True) -> VideoCodecContext:
    """Open a software decoder for a picture format."""
    context = av.CodecContext.create(entry.decoder, "r")
    assert isinstance(context, VideoCodecContext)
    if isinstance(entry, JpegFormat):
        context.options = {"max_pixels": str(MAX_JPEG_PIXELS)}
    else:
        context.extradata = entry.config
    if not deblocking:
        context.options |= {"skip_loop_filter": "all"}
    context.thread_count = 1  # many decoders run in parallel; more threads would only add latency
    return context


def open_residual_decoder(entry: PictureFormat) -> VideoCodecContext:
    """Open a decoder for single predicted frames of H.264 or H.265.

    FFmpeg puts flat grey in place of the pictures that such a frame refers to.
    """
    context = open_video_decoder(entry, deblocking=False)
    context.options |= {"flags": "output_corrupt", "flags2": "showall"}
    return context


def _packet(sample: Sample) -> _Packet:
    packet: _Packet = Packet(sample.data)
    packet.pts, packet.dts = sample.pts, sample.dts
    return packet


def _undecodable(sample: Sample, reason: str) -> DecodeError:
    return DecodeError(f"key frame at media time {sample.pts} cannot be decoded: {reason}")
