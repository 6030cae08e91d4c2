"""Read video files as samples, and transcode those with codecs that cameras do not send.

A file with H.264 or H.265 (and AAC, G.711 or Opus) is only demultiplexed; on request also one with
the other codecs of cameras. Other files, and those for which an encoding is requested, are
transcoded once to MP4. With a cache folder, the result is reused as long as file and encoding are
the same.
"""

import io
import tempfile
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import BinaryIO

import av
import numpy as np
from av.audio.frame import AudioFrame
from av.audio.stream import AudioStream
from av.container import InputContainer, OutputContainer
from av.packet import Packet
from av.stream import Stream
from av.video.frame import VideoFrame
from av.video.stream import VideoStream
from blake3 import blake3

from kilocam.core import ConfigError
from kilocam.media.bitstream import (
    BitstreamError,
    H265NalKind,
    h265_nal_kind,
    mpeg4_config,
    opus_samples,
    parse_avc_config,
    parse_h265_config,
    split_annex_b,
    split_avcc,
)
from kilocam.media.codecs.codec_config import h264_parameter_sets
from kilocam.media.codecs.file_transcoder import VideoEncoding, VideoWriter, add_aac, transcode

VIDEO_CLOCK = 90_000
_CACHE_VERSION = 1
_USUAL_CODECS = {
    "h264": "h264", "hevc": "h265", "aac": "aac", "pcm_mulaw": "pcmu", "pcm_alaw": "pcma",
    "opus": "opus",
}  # fmt: skip
"""Our codec names by FFmpeg's names."""
_CODECS = _USUAL_CODECS | {
    "mjpeg": "jpeg",
    "mpeg4": "mp4v-es",
    "adpcm_g722": "g722",
    "g723_1": "g723",
    "pcm_s16be": "l16",
}
_SAMPLE_BYTES = {"pcmu": 1, "pcma": 1, "g722": 1, "l16": 2}
"""Bytes for each tick and channel of codecs that can be cut anywhere."""
_G722_CLOCK = 8000
_PCM_FRAMES_S = 50
"""They are sent in frames of 20 ms (RFC 3551 section 4.2), whatever the file's packet size."""
_MAX_PCM_BYTES = 1400
_ROUNDING_S = 0.005
"""Times in a file may be rounded, to milliseconds in Matroska."""
_H265_PARAMETER_SETS = frozenset({H265NalKind.VPS, H265NalKind.SPS, H265NalKind.PPS})

type PictureArray = np.ndarray[tuple[int, ...], np.dtype[np.uint8]]
"""Height x width x 3 (RGB) or height x width (grey)."""
type PcmArray = np.ndarray[tuple[int, ...], np.dtype[np.int16]]
"""Mono samples."""
type _Packet = "Packet[Stream]"
type _Write = Callable[[OutputContainer], None]
type _Timed = Iterable[tuple[int, bytes]]
"""Audio frames, each with its time in ticks of its clock."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FileSample:
    """The NAL units of a picture, or a whole frame; times in ticks of the track's clock."""

    pts: int
    dts: int
    key: bool
    units: tuple[bytes, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class FileTrack:
    """One track of a file; samples in decoding order, with times from the file's start."""

    codec: str
    """RTP encoding name in lower case, or `aac`."""
    clock_rate: int
    duration: int
    """Ticks from time 0 to the end of the last sample shown."""
    samples: tuple[FileSample, ...]
    parameter_sets: tuple[bytes, ...] = ()
    """SPS and PPS (and VPS) from the file's header, else from the first sample; or the
    configuration of MPEG-4 part 2."""
    width: int = 0
    height: int = 0
    config: bytes = b""
    """AAC: the AudioSpecificConfig (ISO 14496-3 section 1.6.2.1)."""
    channels: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class MediaFile:
    """The tracks of a file, in codecs that cameras send."""

    name: str
    video: FileTrack | None
    audio: FileTrack | None


class _Unsendable(Exception):
    """The file must be transcoded before a camera could send it."""


def open_media(
    path: Path,
    *,
    cache: Path | None = None,
    encoding: VideoEncoding | None = None,
    unchanged: bool = False,
) -> MediaFile:
    """Read a file's video and sound, transcoded if cameras do not send its codecs.

    Args:
        path: any file that FFmpeg can read.
        cache: folder for transcoded files; without it, they are kept in memory only.
        encoding: transcode the video to this encoding in any case.
        unchanged: also keep Motion JPEG, MPEG-4 part 2, G.722, G.723.1 and L16.

    Raises:
        ConfigError: the file cannot be read, or holds neither video nor audio.
    """
    if encoding is None:
        try:
            return _demultiplex(path, path.name, _CODECS if unchanged else _USUAL_CODECS)
        except _Unsendable:
            encoding = VideoEncoding()
    chosen = encoding

    def write(out: OutputContainer) -> None:
        with _open(path, path.name) as source:
            try:
                transcode(source, out, chosen)
            except av.FFmpegError as error:
                raise _unreadable(path.name, error.strerror or str(error)) from None

    return _built(path.name, cache, f"{_identity(path)} {encoding}", write)


def open_raw_video(path: Path, fps: Fraction) -> FileTrack:
    """Read a raw H.264 or H.265 stream unchanged; it has no times, so `fps` gives them.

    Raises:
        ConfigError: the file cannot be read, is no such stream, or has reordered pictures.
    """
    with _open(path, path.name) as container:
        if container.format.name not in ("h264", "hevc"):
            raise _unreadable(path.name, "it is no raw H.264 or H.265")
        stream = container.streams.video[0]
        if stream.codec_context.has_b_frames:
            raise ConfigError(f"video file {path.name}: has B-frames; put it into an MP4 file")
        try:
            packets = [p for p in container.demux() if p.size]
            for number, packet in enumerate(packets):
                packet.pts, packet.dts, packet.time_base = number, number, 1 / fps
            return _video_track(stream, packets, Fraction(0))
        except (av.FFmpegError, BitstreamError) as error:
            raise _unreadable(path.name, str(error)) from None


def encode_media(
    name: str,
    pictures: Iterable[PictureArray],
    *,
    encoding: VideoEncoding,
    sound: PcmArray | None = None,
    sound_rate: int = 48_000,
    cache: Path | None = None,
    cache_key: str = "",
) -> MediaFile:
    """Encode pictures (and mono sound) to a media file; `pictures` is not read if it is cached.

    `encoding` must have a size and a frame rate. `cache_key` identifies the content.
    """

    def write(out: OutputContainer) -> None:
        video = VideoWriter(out, encoding, encoding.fps or Fraction(25))
        audio = None if sound is None else add_aac(out, sound_rate, "mono")
        for picture in pictures:
            form = "rgb24" if picture.ndim == 3 else "gray"
            video.write(VideoFrame.from_ndarray(picture, format=form))
        video.close()
        if audio is not None and sound is not None:
            frame = AudioFrame.from_ndarray(sound.reshape(1, -1), format="s16", layout="mono")
            frame.sample_rate = sound_rate
            frame.pts = 0
            frame.time_base = Fraction(1, sound_rate)
            out.mux(audio.encode(frame))
            out.mux(audio.encode(None))

    return _built(name, cache, f"{cache_key} {encoding}", write)


def decode_pictures(path: Path) -> Iterator[PictureArray]:
    """Decode every picture of a file's first video track as RGB, in display order."""
    with _open(path, path.name) as container:
        for frame in container.decode(video=0):
            yield np.asarray(frame.to_ndarray(format="rgb24"), dtype=np.uint8)


def _built(name: str, cache: Path | None, key: str, write: _Write) -> MediaFile:
    if cache is None:
        memory = io.BytesIO()
        with av.open(memory, "w", format="mp4") as out:
            write(out)
        memory.seek(0)
        return _demultiplex(memory, name)
    cached = cache / f"{blake3(f'{_CACHE_VERSION} {key}'.encode()).hexdigest(16)}.mp4"
    if not cached.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as folder:
            fresh = Path(folder) / "fresh.mp4"
            with fresh.open("wb") as file, av.open(file, "w", format="mp4") as out:
                write(out)
            fresh.rename(cached)
    return _demultiplex(cached, name)


def _identity(path: Path) -> str:
    try:
        status = path.stat()
    except OSError as error:
        raise _unreadable(path.name, error.strerror or str(error)) from None
    return f"{path.resolve()} {status.st_size} {status.st_mtime_ns}"


def _open(source: Path | BinaryIO, name: str) -> InputContainer:
    try:
        return av.open(str(source) if isinstance(source, Path) else source, "r")
    except (av.FFmpegError, OSError) as error:
        raise _unreadable(name, error.strerror or str(error)) from None


def _unreadable(name: str, reason: str) -> ConfigError:
    return ConfigError(
        f"video file {name}: cannot be read ({reason}); choose a file that ffprobe can read"
    )


# -- reading -----------------------------------------------------------------------------------


def _demultiplex(
    source: Path | BinaryIO, name: str, codecs: Container[str] = _USUAL_CODECS
) -> MediaFile:
    with _open(source, name) as container:
        video = container.streams.video[0] if container.streams.video else None
        audio = container.streams.audio[0] if container.streams.audio else None
        if video is None and audio is None:
            raise ConfigError(
                f"video file {name}: has neither video nor audio; choose another file"
            )
        if not all(_is_sendable(each, codecs) for each in (video, audio) if each is not None):
            raise _Unsendable
        packets = _packets(container, name)
        origin = min(
            (packet.pts * packet.time_base for packet in packets if packet.pts is not None),
            default=Fraction(0),
        )
        try:
            return MediaFile(
                name=name,
                video=None if video is None else _video_track(video, packets, origin),
                audio=None if audio is None else _audio_track(audio, packets, origin),
            )
        except BitstreamError as error:
            raise _unreadable(name, str(error)) from None


def _is_sendable(stream: Stream, codecs: Container[str]) -> bool:
    if (context := stream.codec_context) is None:
        return False
    # Use the codec's canonical name, because decoders may have other names.
    name = context.codec.canonical_name
    return name in codecs and (name != "aac" or bool(context.extradata))


def _packets(container: InputContainer, name: str) -> list[_Packet]:
    try:
        packets = [p for p in container.demux() if p.size]
    except av.FFmpegError as error:
        raise _unreadable(name, error.strerror or str(error)) from None
    sent = [p for p in packets if p.stream and p.stream.type in ("video", "audio")]
    for index in {p.stream_index for p in sent}:
        _fill_decoding_times([p for p in sent if p.stream_index == index])
    if any(p.pts is None or p.dts is None for p in sent):
        raise _Unsendable
    return packets


def _fill_decoding_times(packets: list[_Packet]) -> None:
    """Add decoding times to the first packets; Matroska has none, and FFmpeg cannot find these."""
    known = next((n for n, p in enumerate(packets) if p.dts is not None), len(packets))
    times = [p.dts for p in packets[known:] if p.dts is not None]
    if len(times) < 2:
        return
    step = round(median(after - before for before, after in pairwise(times)))
    for number, packet in enumerate(packets[:known]):
        packet.dts = times[0] - (known - number) * step


def _ticks(value: int | None, base: av.AVRational, origin: Fraction, rate: int) -> int:
    assert value is not None  # `_packets` refuses such files
    return round((value * base - origin) * rate)


def _video_track(stream: VideoStream, packets: list[_Packet], origin: Fraction) -> FileTrack:
    codec = _CODECS[stream.codec_context.codec.canonical_name]
    has_nal_units = codec in ("h264", "h265")
    sets = {"h264": h264_parameter_sets, "h265": _h265_parameter_sets}.get(codec, _mpeg4_sets)
    split = split_annex_b if has_nal_units else lambda data: [data]
    parse = parse_avc_config if codec == "h264" else parse_h265_config
    extra = bytes(stream.codec_context.extradata or b"")
    if has_nal_units and extra[:1] == b"\x01":  # transport streams and AVI have start codes instead
        length_size, outside = parse(extra)
    else:
        length_size, outside = 0, sets(split(extra))
    samples = tuple(
        FileSample(
            pts=_ticks(p.pts, p.time_base, origin, VIDEO_CLOCK),
            dts=_ticks(p.dts, p.time_base, origin, VIDEO_CLOCK),
            key=p.is_keyframe,
            units=tuple(split_avcc(bytes(p), length_size) if length_size else split(bytes(p))),
        )
        for p in packets
        if p.stream_index == stream.index
    )
    return FileTrack(
        codec=codec,
        clock_rate=VIDEO_CLOCK,
        duration=_duration(samples),
        samples=samples,
        parameter_sets=outside or sets(unit for sample in samples[:1] for unit in sample.units),
        width=stream.codec_context.width,
        height=stream.codec_context.height,
    )


def _audio_track(stream: AudioStream, packets: list[_Packet], origin: Fraction) -> FileTrack:
    codec = _CODECS[stream.codec_context.codec.canonical_name]
    rate, channels = stream.codec_context.sample_rate, stream.codec_context.layout.nb_channels
    rate = _G722_CLOCK if codec == "g722" else rate
    timed: _Timed = (
        (_ticks(p.pts, p.time_base, origin, rate), bytes(p))
        for p in packets
        if p.stream_index == stream.index
    )
    if codec == "opus":
        timed = _align_frames(timed, opus_samples, rate)
    elif codec in _SAMPLE_BYTES:
        width = _SAMPLE_BYTES[codec] * channels
        timed = _split_pcm(_align_frames(timed, lambda data: len(data) // width, rate), rate, width)
    samples = tuple(FileSample(pts=at, dts=at, key=True, units=(data,)) for at, data in timed)
    return FileTrack(
        codec=codec,
        clock_rate=rate,
        duration=_duration(samples),
        samples=samples,
        config=bytes(stream.codec_context.extradata or b""),
        channels=channels,
    )


def _align_frames(timed: _Timed, length: Callable[[bytes], int], rate: int) -> _Timed:
    """Place each frame at the end of the one before, unless the file's time clearly differs."""
    due: int | None = None
    for at, data in timed:
        if due is None or abs(at - due) > _ROUNDING_S * rate:
            due = at
        yield due, data
        due += length(data)


def _split_pcm(timed: _Timed, rate: int, width: int) -> _Timed:
    """Cut sound of `width` bytes a tick into frames; the last one before a gap may be shorter."""
    size = min(rate // _PCM_FRAMES_S, _MAX_PCM_BYTES // width)
    start, rest = 0, b""
    for at, data in timed:
        if at != start + len(rest) // width:
            if rest:
                yield start, rest
            start, rest = at, b""
        rest += data
        while len(rest) >= size * width:
            yield start, rest[: size * width]
            start, rest = start + size, rest[size * width :]
    if rest:
        yield start, rest


def _duration(samples: tuple[FileSample, ...]) -> int:
    shown = sorted(sample.pts for sample in samples)
    steps = [after - before for before, after in pairwise(shown)]
    return shown[-1] + round(median(steps)) if steps else 0


def _h265_parameter_sets(units: Iterable[bytes]) -> tuple[bytes, ...]:
    return tuple(unit for unit in units if h265_nal_kind(unit) in _H265_PARAMETER_SETS)


def _mpeg4_sets(units: Iterable[bytes]) -> tuple[bytes, ...]:
    return tuple(filter(None, map(mpeg4_config, units)))
