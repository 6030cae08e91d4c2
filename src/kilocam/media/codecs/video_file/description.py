"""Describes a video file before it is imported; only its beginning is read."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import BinaryIO

from kilocam.core.types.footage import DEVICE_TAG
from kilocam.media.codecs.media_file import VIDEO_CLOCK
from kilocam.media.codecs.rotation import upright_size
from kilocam.media.codecs.video_file.demuxer import FileDemuxer
from kilocam.media.codecs.video_file.reader import VideoFileReader, check_length, open_video_file

_SAMPLE_BYTES, _SAMPLE_FRAMES, _CONVERTED_FRAMES = 32 << 20, 20_000, 50
_MAX_LENGTH_ERROR = 4
"""A stream whose clock jumps states any length. It counts if the bit rate agrees by this factor."""
_OVERHEAD_BYTES_S = 2000
"""Headers of packets and pieces."""
_CONVERTED_BYTES_PIXEL_S = 0.4
_MAX_TAGS, _MAX_TAG_LENGTH = 32, 100
_TAG_WORDS = ("date", "time", "com.android.")
_MAKER_TAGS = re.compile(r"(.*\.)?(make|model)(-\w+)?|firmware|handler_name|encoder")
_PROGRAMS = re.compile(r"lav[fc]|handbrake|core media|libebml|mkvmerge|iso media file prod", re.I)
"""These write UTC, as ISO 14496-12 demands."""
_PLAIN_NAMES = re.compile(r"(video ?handler?|h\.?26[45]|hevc|)", re.I)


@dataclass(frozen=True, slots=True, kw_only=True)
class VideoFileInfo:
    """What a file holds."""

    container: str
    duration_us: int
    """An estimate: a truncated file has less, and a large file without an index may have more."""
    hidden_us: int
    """The part of the duration before the first picture that players show."""
    width: int
    """Of the upright picture."""
    height: int
    video_codec: str
    audio_codec: str
    """Empty without sound."""
    rotation: int
    is_converted: bool
    """The video is encoded again, as H.264."""
    size_bytes: int
    stored_bytes: int
    """An estimate of the size of its footage."""
    metadata: Mapping[str, str]
    """The tags that may tell when it was taken."""
    notes: tuple[str, ...]
    """Lines for the user."""


def describe_video_file(
    path: Path | BinaryIO, name: str, *, fps: float | None = None
) -> VideoFileInfo:
    """Describe a file; see `open_video_file` for the arguments. Blocks.

    Raises:
        VideoFileError: it has no readable video, or absurd sizes or times.
    """
    with open_video_file(path, name, fps) as reader:
        file, is_converted = reader.file, reader.codec != reader.source_codec
        width, height = upright_size(reader.video.size, reader.rotation)
        length_s = _length_s(reader, _CONVERTED_FRAMES if is_converted else _SAMPLE_FRAMES)
        check_length(name, length_s)
        converted_bytes = width * height * length_s * _CONVERTED_BYTES_PIXEL_S
        overhead_bytes = min(file.size_bytes, length_s * _OVERHEAD_BYTES_S)
        return VideoFileInfo(
            container=file.kind,
            duration_us=round(length_s * 1e6),
            hidden_us=round(reader.hidden_s * 1e6),
            width=width,
            height=height,
            video_codec=reader.source_codec,
            audio_codec=file.audio.codec_context.codec.canonical_name if file.audio else "",
            rotation=reader.rotation,
            is_converted=is_converted,
            size_bytes=file.size_bytes,
            stored_bytes=round(
                overhead_bytes + (converted_bytes if is_converted else file.size_bytes)
            ),
            metadata=_time_tags(file),
            notes=reader.notes,
        )


def _length_s(reader: VideoFileReader, frame_count: int) -> float:
    file, stated_s = reader.file, reader.stated_s
    has_index = stated_s > 0 and file.kind in ("mp4", "mkv")
    if has_index and file.size_bytes > _SAMPLE_BYTES:
        return stated_s + reader.hidden_s
    frames = enumerate(reader.frames())
    if all(number < frame_count and file.read_bytes <= _SAMPLE_BYTES for number, _ in frames):
        return reader.timeline.end / VIDEO_CLOCK
    by_size_s = reader.timeline.end / VIDEO_CLOCK * file.size_bytes / file.read_bytes
    agrees = by_size_s / _MAX_LENGTH_ERROR < stated_s < by_size_s * _MAX_LENGTH_ERROR
    return stated_s + reader.hidden_s if has_index or agrees else by_size_s


def _time_tags(file: FileDemuxer) -> dict[str, str]:
    if (clock := file.dav_clock or file.xiongmai) is not None:
        return {"date": clock.date}
    tags = (
        (_as_text(key), _as_text(value))
        for key, value in (file.video.metadata | file.container.metadata).items()
        if any(word in key.lower() for word in _TAG_WORDS)
    )
    found = dict(islice(tags, _MAX_TAGS))
    if "creation_time" in found and (device := _local_time_device(file)):
        found[DEVICE_TAG] = _as_text(device)
    return found


def _local_time_device(file: FileDemuxer) -> str:
    """Most cameras know no time zone. Empty for phones and programs, which write true UTC."""
    tags = [(k.lower(), v) for e in (file.video, file.container) for k, v in e.metadata.items()]
    if any(key.startswith("com.android.") for key, _ in tags):
        return ""
    names = [value.strip() for key, value in tags if _MAKER_TAGS.fullmatch(key)]
    makers = [e for e in names if not _PROGRAMS.search(e) and not _PLAIN_NAMES.fullmatch(e)]
    if "Apple" in makers or (not makers and any(map(_PROGRAMS.search, names))):
        return ""
    return makers[0] if makers else "unknown"


def _as_text(tag: str) -> str:
    """Bytes that are no UTF-8 come as lone surrogates, which JSON cannot hold."""
    return tag[:_MAX_TAG_LENGTH].encode(errors="surrogateescape").decode(errors="replace")
