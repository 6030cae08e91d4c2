"""Reads a video file once, in bounded memory; the same file always gives the same frames."""

import math
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import BinaryIO

import av

from kilocam.media.codecs.errors import VideoFileError
from kilocam.media.codecs.media_file import VIDEO_CLOCK
from kilocam.media.codecs.rotation import rotation_of
from kilocam.media.codecs.video_file.demuxer import FileDemuxer, FilePacket, open_demuxer
from kilocam.media.codecs.video_file.pictures import ConvertedPictures, UnchangedPictures
from kilocam.media.codecs.video_file.sound import FileSound, FileSoundFormat, SoundFrames
from kilocam.media.codecs.video_file.timeline import FilePicture, FileTimeline

_MAX_LENGTH_S = 31 * 86_400
_MAX_HOLES_S = {
    **dict.fromkeys(("ts", "ps", "hxvs", "asf", "flv"), 600),
    **dict.fromkeys(("dav", "xiongmai"), 86_400),
}
"""The clocks of these containers can jump; a shorter step is a time without pictures."""
_MIN_FPS, _USUAL_FPS, _MAX_FPS = 0.01, 25, 1000
_MAX_WAITING_PICTURES, _MAX_WAITING_BYTES = 150, 16 << 20
"""Pictures wait for their sound, which a file may have a few seconds later."""
_MAX_WAITING_SOUNDS = 2048
_MISSING_S = 0.5


class VideoFileReader:
    """The formats and frames of an open file; see `open_video_file`."""

    def __init__(self, file: FileDemuxer, fps: float | None) -> None:
        self.file = file
        self.source_codec = file.video.codec_context.codec.canonical_name.replace("hevc", "h265")
        self.codec = "h265" if self.source_codec == "h265" else "h264"
        """The codec of `frames`."""
        self.rotation = 0
        self.hidden_s = 0.0
        """Length of the pictures before the start of an edit list; later ones depend on them."""
        self._fps = rate = _frame_rate(file, fps)
        self._guesses_rate = file.kind == "raw" and fps is None
        max_hole = _MAX_HOLES_S.get(file.kind, math.inf) * VIDEO_CLOCK
        self.timeline = FileTimeline(round(VIDEO_CLOCK / rate), max_hole)
        self.video: UnchangedPictures | ConvertedPictures = (
            UnchangedPictures(file, self.codec, rate)
            if self.codec == self.source_codec
            else ConvertedPictures(file, rate)
        )
        self._sound = SoundFrames(file.audio, self.timeline) if file.audio else None
        self._sound_packets: deque[FilePacket] = deque(maxlen=_MAX_WAITING_SOUNDS)
        self._sound_end_s = 0.0
        self._has_ended = False
        self._frames = self._interleave()
        if (first := next(self._frames, None)) is None:
            problem = "has no readable picture (truncated, damaged, encrypted or larger than 8K)"
            raise VideoFileError.about(file.name, f"{problem}; copy or export it again")
        self._first = first
        if self._sound is not None and not self._sound.has_format:
            self._sound = None

    @property
    def sound(self) -> FileSoundFormat | None:
        """The format of the sound in `frames`."""
        return self._sound.format if self._sound else None

    @property
    def stated_s(self) -> float:
        """The length according to the file's header; 0 without one."""
        video, kind = self.file.video, self.file.kind
        ticks = video.frames if kind == "avi" else self.file.length
        if kind in ("mkv", "flv"):  # they state their end
            start_s = float((video.start_time or 0) * (video.time_base or 0))
            return max(0.0, (self.file.container.duration or 0) / av.time_base - start_s)
        return max(0.0, float((ticks or 0) * (video.time_base or 0))) if kind != "raw" else 0.0

    @property
    def notes(self) -> tuple[str, ...]:
        """Lines for the user about the frames so far."""
        read_s, skipped = self.timeline.end / VIDEO_CLOCK, self.video.skipped_count
        lacks_sound = (
            self._sound.skipped_count if self._sound else self.file.container.streams.audio
        )
        notes = {
            f"the file is truncated; its first {read_s:.1f} s could be read": self.is_truncated,
            f"damaged pictures, or those without a key frame, are left out: {skipped}": skipped,
            "sound that cannot be read is left out": lacks_sound,
            "the file's clock jumps; its parts are joined": self.timeline.jump_count,
            f"the file begins with {self.hidden_s:.1f} s that players hide": self.hidden_s,
            f"the file has no times; {float(self._fps):g} fps are assumed": self._guesses_rate,
        }
        return tuple(note for note, applies in notes.items() if applies)

    def frames(self) -> Iterator[FilePicture | FileSound]:
        """Pictures in decoding order, and between them the sound of their time.

        The first frame is a key frame at time 0.

        Raises:
            VideoFileError: the file has absurd sizes or times.
        """
        return chain([self._first], self._frames)

    @property
    def is_truncated(self) -> bool:
        """Whether the file has turned out to lack its end."""
        if not self._has_ended or self.file.kind in _MAX_HOLES_S:
            return self.file.is_truncated
        read_s = self.timeline.end / VIDEO_CLOCK + float(self.video.skipped_count / self._fps)
        if self.file.kind == "mkv":
            read_s = max(read_s, self._sound_end_s + self.timeline.shift / VIDEO_CLOCK)
        return self.file.is_truncated or read_s < self.stated_s - _MISSING_S

    def _interleave(self) -> Iterator[FilePicture | FileSound]:
        waiting: deque[FilePicture] = deque()
        size = 0
        for picture in self._pictures():
            waiting.append(picture)
            size += sum(map(len, picture.units))
            self._place_sound()
            while waiting and (
                self._has_sound_until(waiting[0].pts)
                or len(waiting) > _MAX_WAITING_PICTURES
                or size > _MAX_WAITING_BYTES
            ):
                size -= sum(map(len, waiting[0].units))
                yield from self._sound_before(waiting[0].pts)
                yield waiting.popleft()
        self._place_sound()
        for picture in waiting:
            yield from self._sound_before(picture.pts)
            yield picture
        yield from self._sound_before(self.timeline.end)
        self._has_ended = True

    def _pictures(self) -> Iterator[FilePicture]:
        try:
            for picture in filter(self.timeline.place, self.video.read(self._video_packets())):
                check_length(self.file.name, self.timeline.end / VIDEO_CLOCK)
                yield picture
        except av.FFmpegError as error:
            problem = f"cannot be converted ({error.strerror}); convert it to H.264 yourself"
            raise VideoFileError.about(self.file.name, problem) from None

    def _video_packets(self) -> Iterator[FilePacket]:
        index, has_key = self.file.video.index, False
        for packet in self.file.packets():
            if packet.stream_index != index:
                self._sound_packets.append(packet)
                continue
            if not has_key and (has_key := packet.is_keyframe):
                self._inspect(packet)
            yield packet
        if self._sound_packets and (last := self._sound_packets[-1]).pts is not None:
            self._sound_end_s = float(last.pts * last.time_base)

    def _inspect(self, key_frame: FilePacket) -> None:
        """PyAV shows the display matrix only on a decoded picture."""
        video = self.file.video
        is_hidden = key_frame.is_discard or self.file.is_before_edit(key_frame.pts)
        if is_hidden and self.codec == self.source_codec:
            start = video.start_time if key_frame.is_discard else self.file.shown_from
            hidden = (start or 0) - (key_frame.pts or 0)
            self.hidden_s = max(0.0, float(hidden * key_frame.time_base))
        if self.file.kind in ("mp4", "mkv"):
            decoder = video.codec_context
            with suppress(av.FFmpegError):
                for frame in (*decoder.decode(av.Packet(bytes(key_frame))), *decoder.decode(None)):
                    self.rotation = rotation_of(frame)
            decoder.flush_buffers()

    def _place_sound(self) -> None:
        sound, packets = self._sound, self._sound_packets
        while sound is not None and packets and len(sound.ready) < _MAX_WAITING_SOUNDS:
            sound.push(packets.popleft())

    def _has_sound_until(self, pts: int) -> bool:
        if (sound := self._sound) is None:
            return True
        until = pts * sound.format.clock_rate / VIDEO_CLOCK
        return bool(sound.ready) and sound.ready[-1].pts >= until

    def _sound_before(self, pts: int) -> Iterator[FileSound]:
        if (sound := self._sound) is not None:
            until, ready = pts * sound.format.clock_rate / VIDEO_CLOCK, sound.ready
            while ready and ready[0].pts < until:
                yield ready.popleft()


@contextmanager
def open_video_file(
    path: Path | BinaryIO, name: str, fps: float | None = None
) -> Iterator[VideoFileReader]:
    """Open a file of a user. Its content decides the format. Blocks.

    Args:
        path: the file; an open one must be seekable, and stays open.
        name: what messages call it.
        fps: the frame rate of raw H.264 or H.265; by default that of its SPS, or 25.

    Raises:
        VideoFileError: it has no readable video.
    """
    with open_demuxer(path, name) as file:
        yield VideoFileReader(file, fps)


def check_length(name: str, length_s: float) -> None:
    """Raise `VideoFileError` for a length that only wrong timestamps explain."""
    if length_s > _MAX_LENGTH_S:
        problem = "has timestamps that span more than 31 days; repair them, or split the file"
        raise VideoFileError.about(name, problem)


def _frame_rate(file: FileDemuxer, fps: float | None) -> Fraction:
    if fps is not None and not _MIN_FPS <= fps <= _MAX_FPS:
        problem = f"cannot have {fps:g} fps; give a rate from {_MIN_FPS} to {_MAX_FPS}"
        raise VideoFileError.about(file.name, problem)
    video, is_dav = file.video, file.kind in ("dav", "xiongmai")
    rates = (
        (fps, video.codec_context.framerate)
        if file.kind == "raw"
        else (video.average_rate if is_dav else video.guessed_rate, video.average_rate)
    )
    rate = next((r for r in rates if r and _MIN_FPS <= r <= _MAX_FPS), _USUAL_FPS)
    return Fraction(rate) if isinstance(rate, float) else Fraction(rate.numerator, rate.denominator)
