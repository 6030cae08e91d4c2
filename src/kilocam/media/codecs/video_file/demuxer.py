"""Opens an untrusted file with FFmpeg's demuxers, and reads its packets.

FFmpeg gets an open file without a name, a short list of demuxers, and no protocol. So a playlist or
a reference in the file leads nowhere.
"""

import io
import stat
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from fractions import Fraction
from heapq import merge
from pathlib import Path
from typing import BinaryIO

import av
from av.audio.stream import AudioStream
from av.container import InputContainer
from av.packet import Packet
from av.stream import Disposition, Stream
from av.video.stream import VideoStream

from kilocam.media.codecs.errors import VideoFileError
from kilocam.media.codecs.video_file.dav_clock import DavClock
from kilocam.media.codecs.video_file.mp4_index import Mp4Index
from kilocam.media.codecs.video_file.nameless_file import BUFFER_BYTES, NamelessFile
from kilocam.media.codecs.video_file.xiongmai import XiongmaiFile, is_xiongmai

type FilePacket = "Packet[Stream]"
MAX_PIXELS = 8192 * 4352
"""The limit of the highest level of H.264 and H.265."""
_CONTAINERS = {
    "mov": "mp4", "matroska": "mkv", "avi": "avi", "mpegts": "ts", "mpeg": "ps", "dhav": "dav",
    "h264": "raw", "hevc": "raw", "hxvs": "hxvs", "asf": "asf", "flv": "flv", "live_flv": "flv",
}  # fmt: skip
"""Our names by FFmpeg's demuxers. Hikvision's recorders write program streams named `.mp4`."""
_OPTIONS = {
    "format_whitelist": ",".join(_CONTAINERS),
    "protocol_whitelist": "none",
    "enable_drefs": "0",
    "max_streams": "64",
}
_WRAP = 1 << 33
_MAX_SAMPLE_BYTES = 64 << 20
_TS_PACKET_BYTES = (188, 192, 204)
_HXVS_HEADER_BYTES, _HXVS_LAST_BLOCKS = 16, 1000


class FileDemuxer:
    """The packets of a file's video and sound."""

    def __init__(
        self,
        container: InputContainer,
        file: NamelessFile,
        name: str,
        xiongmai: XiongmaiFile | None = None,
    ) -> None:
        self.container, self.name, self._file, self.xiongmai = container, name, file, xiongmai
        self.kind = "xiongmai" if xiongmai else _CONTAINERS[container.format.name.partition(",")[0]]
        self.size_bytes = file.size_bytes
        self.video = _choose_video(container, name)
        self.audio = _choose_audio(container)
        self.dav_clock = DavClock(file.peek) if self.kind == "dav" else None
        self.is_truncated = file.is_shortened
        """The file ends inside a packet, or cannot be read to its end."""
        self.read_bytes = self._last_pts = self._last_position = 0
        self.length: float = 0 if xiongmai else self.video.duration or 0
        """In ticks of the video, as the file states it."""
        self.shown_from: int | None = None
        """The start of an edit list, if hidden packets are not marked by FFmpeg."""
        if index := file.index:
            if len(index.tracks) <= max(each.index for each in (self.video, self.audio) if each):
                raise VideoFileError.about(name, "has a damaged index; copy or export it again")
            self.length = index.length(self.video.index, self.video.duration or 0)
            self.shown_from = index.tracks[self.video.index].start

    def is_before_edit(self, pts: int | None) -> bool:
        """Whether a picture is before `shown_from`."""
        return self.shown_from is not None and pts is not None and pts < self.shown_from

    def packets(self) -> Iterator[FilePacket]:
        """The packets in the order of the file, without an incomplete last one."""
        last: dict[int, FilePacket] = {}
        for packet in self._demux():
            if (before := last.get(packet.stream_index)) is not None:
                yield before
            last[packet.stream_index] = packet
        if self._ends_inside_packet():
            self.is_truncated = True
            return
        self.is_truncated |= any(packet.is_corrupt for packet in last.values())
        yield from (packet for packet in last.values() if not packet.is_corrupt)

    def _demux(self) -> Iterator[FilePacket]:
        streams: list[Stream] = [self.video, self.audio] if self.audio else [self.video]
        try:
            for packet in self._read(streams):
                if size := packet.size:
                    self.read_bytes += size
                    self._last_position = max(self._last_position, packet.pos or 0)
                    if self.dav_clock is not None:
                        packet.pts = packet.dts = self.dav_clock.time_ms(packet.pos, packet.pts)
                    elif self.kind in ("ts", "ps") and packet.pts is not None:
                        packet.pts = self._unwrap(packet.pts)
                    yield packet
        except av.FFmpegError:
            self.is_truncated |= self.kind != "hxvs"  # its closing index may give an error
        except IndexError:  # PyAV, at the end of a file in which a further stream has appeared
            return

    def _read(self, streams: list[Stream]) -> Iterator[FilePacket]:
        if self.xiongmai:
            return self._framed(self.xiongmai)
        index = self._file.index
        return self._indexed(index, streams) if index else self.container.demux(*streams)

    def _has_whole_blocks(self) -> bool:
        """Whether the last blocks of an HXVS file lead to its index or its end."""
        position = self._last_position
        for _ in range(_HXVS_LAST_BLOCKS):
            header = self._file.peek(position, 8)
            if header[:4] not in (b"HXVF", b"HXAF"):
                return header[:4] == b"HXFI" or position == self.size_bytes
            position += _HXVS_HEADER_BYTES + int.from_bytes(header[4:], "little")
        return False

    def _framed(self, file: XiongmaiFile) -> Iterator[FilePacket]:
        for frame in file.frames():
            if stream := self.audio if frame.is_sound else self.video:
                packet = _new_packet(frame.data, stream)
                packet.pts = packet.dts = round(frame.time_s / packet.time_base)
                packet.is_keyframe = frame.is_key
                yield packet
        self.is_truncated |= file.is_truncated

    def _indexed(self, index: Mp4Index, streams: list[Stream]) -> Iterator[FilePacket]:
        by_track = {stream.index: stream for stream in streams}
        for sample in merge(*map(index.samples, by_track)):
            data = self._file.peek(sample.position, min(sample.size, _MAX_SAMPLE_BYTES))
            if len(data) < sample.size:
                self.is_truncated = True
                if sample.track == self.video.index:
                    return
                continue
            packet = _new_packet(data, by_track[sample.track])
            packet.pts, packet.duration = sample.pts, sample.duration
            packet.is_keyframe = sample.key
            yield packet

    def _unwrap(self, pts: int) -> int:
        """FFmpeg corrects only one wrap, and none after a jump."""
        self._last_pts += (pts - self._last_pts + _WRAP // 2) % _WRAP - _WRAP // 2
        return self._last_pts

    def _ends_inside_packet(self) -> bool:
        if self.kind == "hxvs":
            return not self._has_whole_blocks()
        return self.kind == "ts" and all(self.size_bytes % size for size in _TS_PACKET_BYTES)


def _new_packet(data: bytes, stream: Stream) -> FilePacket:
    packet: FilePacket = Packet(len(data))  # with the padding that decoders read
    packet.update(data)
    packet.stream, packet.time_base = stream, stream.time_base or Fraction(1)
    return packet


@contextmanager
def open_demuxer(path: Path | BinaryIO, name: str) -> Iterator[FileDemuxer]:
    """Open a file; `name` is for messages.

    Raises:
        VideoFileError: it cannot be read, or has no video.
    """
    with _open_file(path, name) if isinstance(path, Path) else nullcontext(path) as source:
        file = NamelessFile(source)
        xiongmai = XiongmaiFile(file) if is_xiongmai(file) else None
        probed = NamelessFile(io.BytesIO(xiongmai.beginning_as_dav())) if xiongmai else file
        with _open_container(probed, name) as container:
            yield FileDemuxer(container, file, name, xiongmai)


def _open_file(path: Path, name: str) -> BinaryIO:
    try:
        if not stat.S_ISREG(path.stat().st_mode):
            raise VideoFileError.about(name, "is no regular file; choose a video file")
        return path.open("rb", buffering=0)
    except OSError as error:
        problem = f"cannot be opened ({error.strerror}); check its path and permissions"
        raise VideoFileError.about(name, problem) from None


def _open_container(file: NamelessFile, name: str) -> InputContainer:
    try:
        with warnings.catch_warnings():  # PyAV warns of options that only other demuxers have
            warnings.filterwarnings("ignore", ".*did not use these options")
            container: InputContainer = av.open(
                file,
                "r",
                container_options=dict(_OPTIONS),
                buffer_size=BUFFER_BYTES,
                options={"max_pixels": str(MAX_PIXELS)},
            )
            return container
    except av.FFmpegError, ValueError:
        problem = "is no video in a known format; choose another file, or convert it to MP4"
        if file.peek(4, 4) == b"ftyp":
            if file.drop_torn_fragment():
                return _open_container(file, name)
            problem = (
                "is a truncated or damaged MP4 without its index (moov), so no picture can be "
                "read; copy it again, or repair it with untrunc"
            )
        raise VideoFileError.about(name, problem) from None


def _choose_video(container: InputContainer, name: str) -> VideoStream:
    for stream in container.streams.video:
        if stream.disposition & Disposition.attached_pic:
            continue
        if not stream.codec_context:
            raise VideoFileError.about(name, "has video in an unknown codec; convert it to H.264")
        check_picture_size(name, stream.codec_context.width, stream.codec_context.height)
        stream.codec_context.options = {"max_pixels": str(MAX_PIXELS)}
        stream.codec_context.thread_count = 1
        return stream
    raise VideoFileError.about(name, "has no video; choose a file with pictures")


def _choose_audio(container: InputContainer) -> AudioStream | None:
    known = (stream for stream in container.streams.audio if stream.codec_context)
    return next((stream for stream in known if stream.codec_context.sample_rate > 0), None)


def check_picture_size(name: str, width: int, height: int) -> None:
    """Raise `VideoFileError` for pictures that would need too much memory."""
    if width * height > MAX_PIXELS:
        problem = f"has pictures of {width}x{height}, which is more than 8K; scale it down"
        raise VideoFileError.about(name, problem)
