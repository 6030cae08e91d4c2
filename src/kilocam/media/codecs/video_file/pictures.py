"""Turns the video packets of a file into pictures: unchanged H.264 and H.265, or new H.264."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from functools import partial
from itertools import chain

import av
from av.video.frame import VideoFrame

from kilocam.media.bitstream import (
    BitReader,
    BitstreamError,
    h264_nal_kind,
    h265_nal_kind,
    is_h265_base,
    is_h265_key,
    is_key,
    parse_avc_config,
    parse_h265_config,
    split_annex_b,
    split_avcc,
)
from kilocam.media.codecs.codec_config import rtp_picture_format
from kilocam.media.codecs.deinterlace import deinterlace
from kilocam.media.codecs.errors import VideoFileError
from kilocam.media.codecs.h264_transcoder import H264Encoder
from kilocam.media.codecs.media_file import VIDEO_CLOCK
from kilocam.media.codecs.video_file.demuxer import FileDemuxer, FilePacket, check_picture_size
from kilocam.media.codecs.video_file.timeline import FilePicture, with_display_times

_KEY_INTERVAL = 2 * VIDEO_CLOCK
_MAX_PICTURE_BYTES = 8_000_000
"""The depacketizer takes no larger ones."""
_MAX_SET_BYTES = 4096
_MAX_PPS_ID = 255
_MAX_HIDDEN = 600
_MAX_STRETCH = 4
_WITHOUT_DISPLAY_TIMES = frozenset({"avi", "raw", "dav", "xiongmai", "asf"})


@dataclass(frozen=True, slots=True, kw_only=True)
class _Syntax:
    """The NAL units of a codec."""

    kind: Callable[[bytes], int]
    header_bytes: int
    ordinary: range
    """Slices that are no key frame."""
    slices: range
    sets: range
    """Parameter sets; the PPS is the last one."""
    delimiter: int
    is_sendable: Callable[[bytes], bool]
    """RTP uses some types for itself, and readers know only the base layer."""
    is_key: Callable[[Sequence[bytes]], bool]
    parse_config: Callable[[bytes], tuple[int, tuple[bytes, ...]]]


_SYNTAXES = {
    "h264": _Syntax(
        kind=h264_nal_kind,
        header_bytes=1,
        ordinary=range(1, 5),
        slices=range(1, 6),
        sets=range(7, 9),
        delimiter=9,
        is_sendable=lambda nal: 0 < h264_nal_kind(nal) < 14,
        is_key=partial(is_key, recovery_points=True),
        parse_config=parse_avc_config,
    ),
    "h265": _Syntax(
        kind=h265_nal_kind,
        header_bytes=2,
        ordinary=range(16),
        slices=range(32),
        sets=range(32, 35),
        delimiter=35,
        is_key=is_h265_key,
        parse_config=parse_h265_config,
        is_sendable=lambda nal: is_h265_base(nal) and h265_nal_kind(nal) < 48,
    ),
}


class _PacketClock:
    """Converts the file's times to ticks, and counts on where it has none."""

    def __init__(self, file: FileDemuxer, fps: Fraction) -> None:
        self._scale = float((file.video.time_base or 0) * VIDEO_CLOCK)
        self._has_times, self._has_durations = file.kind != "raw", file.kind == "mp4"
        self.step = float(VIDEO_CLOCK / fps)
        self._last = 0.0

    def ticks(self, time: int | None) -> int:
        if time is None or not self._has_times:
            self._last += self.step
        else:
            self._last = time * self._scale
        return round(self._last)

    def duration(self, duration: int | None) -> int:
        return max(0, round(duration * self._scale)) if duration and self._has_durations else 0


class UnchangedPictures:
    """Splits packets into NAL units, and gives each key frame its parameter sets."""

    def __init__(self, file: FileDemuxer, codec: str, fps: Fraction) -> None:
        self._file, self._codec, self._syntax = file, codec, _SYNTAXES[codec]
        self._clock = _PacketClock(file, fps)
        self._has_display_times = file.kind not in _WITHOUT_DISPLAY_TIMES
        self._length_size = 0
        self._sets: dict[tuple[int, int], bytes] = {}
        """By type, and for a PPS by its id."""
        self.size = (0, 0)
        """Of the newest key frame, for square pixels."""
        self.skipped_count = 0
        self._configure(bytes(file.video.codec_context.extradata or b""))

    @property
    def parameter_sets(self) -> tuple[bytes, ...]:
        """Those in force."""
        return tuple(nal for _, nal in sorted(self._sets.items()))

    def read(self, packets: Iterable[FilePacket]) -> Iterator[FilePicture]:
        """The pictures in decoding order, from the first key frame on."""
        pictures = self._decodable(_without_hidden_end(packets))
        if self._has_display_times or not self._file.video.codec_context.has_b_frames:
            return pictures
        return with_display_times(pictures, self._codec)

    def _decodable(self, packets: Iterable[FilePacket]) -> Iterator[FilePicture]:
        has_key = False
        for packet in packets:
            try:
                picture = self._picture(packet)
            except BitstreamError:
                has_key, picture = False, None
                self.skipped_count += 1
            if picture is None:
                continue
            if has_key := has_key or picture.key:
                yield picture
            else:
                self.skipped_count += 1

    def _picture(self, packet: FilePacket) -> FilePicture | None:
        if packet.size > _MAX_PICTURE_BYTES:
            problem = "has a picture of more than 8 MB; encode it with a lower bit rate"
            raise VideoFileError.about(self._file.name, problem)
        syntax, data, key = self._syntax, bytes(packet), packet.is_keyframe
        if key and packet.has_sidedata("new_extradata"):
            self._configure(bytes(packet.get_sidedata("new_extradata")))
        units = split_avcc(data, self._length_size) if self._length_size else split_annex_b(data)
        if key or len(units) != 1 or syntax.kind(units[0]) not in syntax.ordinary:
            units, key = self._complete(units, is_marked=key)
        if not units:
            return None
        pts = self._clock.ticks(packet.pts if self._has_display_times else packet.dts)
        return FilePicture(pts, self._clock.duration(packet.duration), key, units)

    def _complete(self, units: list[bytes], *, is_marked: bool) -> tuple[list[bytes], bool]:
        """The units to store, and whether they are a key frame."""
        syntax = self._syntax
        units = [nal for nal in units if syntax.is_sendable(nal)]
        rest = [nal for nal in units if syntax.kind(nal) not in syntax.sets]
        if len(rest) < len(units):
            self._remember(units)
        if not any(syntax.kind(nal) in syntax.slices for nal in rest):
            return [], False
        if not is_marked and not syntax.is_key(units):
            return units, False
        at = int(syntax.kind(rest[0]) == syntax.delimiter)
        whole = [*rest[:at], *self.parameter_sets, *rest[at:]]
        if not syntax.is_key(whole):
            return units, False
        if (entry := rtp_picture_format(self._codec, self.parameter_sets)) is None:
            raise BitstreamError("a key frame has no readable parameter sets")
        self.size = entry.display_size
        check_picture_size(self._file.name, max(entry.width, self.size[0]), entry.height)
        return whole, True

    def _configure(self, config: bytes) -> None:
        with suppress(BitstreamError):  # key frames may have their own parameter sets
            if config[:1] == b"\x01":
                self._length_size, sets = self._syntax.parse_config(config)
                self._remember(sets)
            else:
                self._remember(split_annex_b(config))

    def _remember(self, units: Iterable[bytes]) -> None:
        syntax = self._syntax
        for nal in filter(syntax.is_sendable, filter(None, units)):
            if (kind := syntax.kind(nal)) in syntax.sets and len(nal) <= _MAX_SET_BYTES:
                is_pps = kind == syntax.sets[-1]
                number = BitReader(nal[syntax.header_bytes :]).ue() if is_pps else 0
                self._sets[kind, min(number, _MAX_PPS_ID)] = nal


def _without_hidden_end(packets: Iterable[FilePacket]) -> Iterator[FilePacket]:
    """Leave out the packets after the end of an edit list, unless shown pictures need them."""
    hidden: list[FilePacket] = []
    has_begun = False
    for packet in packets:
        if not packet.is_discard:
            has_begun = True
            yield from hidden
            hidden.clear()
        elif has_begun:
            hidden = [packet] if packet.is_keyframe else [*hidden, packet][:_MAX_HIDDEN]
            continue
        yield packet


class ConvertedPictures:
    """Encodes pictures as H.264 with their own times, square pixels and a key frame every 2 s."""

    def __init__(self, file: FileDemuxer, fps: Fraction) -> None:
        self._file, self._clock = file, _PacketClock(file, fps)
        self.parameter_sets: tuple[bytes, ...] = ()
        self.size = (0, 0)
        self.skipped_count = 0

    def read(self, packets: Iterable[FilePacket]) -> Iterator[FilePicture]:
        """The pictures, all in the size of the first one."""
        encoder, key_pts = None, None
        for number, frame in enumerate(self._decode(packets)):
            encoder = encoder or self._open_encoder(frame)
            pts = self._time_of(frame)
            if key := key_pts is None or not 0 <= pts - key_pts < _KEY_INTERVAL:
                key_pts = pts
            duration = self._clock.duration(frame.duration)
            for made in encoder.encode(deinterlace(frame), number, key=key):
                self.parameter_sets = made.parameter_sets or self.parameter_sets
                yield FilePicture(pts, duration, made.key, [*made.parameter_sets, *made.units])

    def _time_of(self, frame: VideoFrame) -> int:
        if self._file.kind != "avi":
            return self._clock.ticks(frame.pts)
        # It has the time of the packet that made it leave the decoder.
        delay = round(self._file.video.codec_context.has_b_frames * self._clock.step)
        return self._clock.ticks(frame.dts) - delay

    def _decode(self, packets: Iterable[FilePacket]) -> Iterator[VideoFrame]:
        for packet in chain(packets, [None]):
            try:
                frames = self._file.video.codec_context.decode(packet)
                yield from (each for each in frames if not self._file.is_before_edit(each.pts))
            except av.FFmpegError:
                self.skipped_count += 1

    def _open_encoder(self, frame: VideoFrame) -> H264Encoder:
        width = round(frame.width * min(self._file.video.sample_aspect_ratio or 1, _MAX_STRETCH))
        self.size = max(2, width // 2 * 2), max(2, frame.height // 2 * 2)
        check_picture_size(self._file.name, *self.size)
        return H264Encoder(self.size, VIDEO_CLOCK)
