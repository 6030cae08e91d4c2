"""Build formats of pictures and sound from parameter sets, AAC configurations and RTP names."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import lru_cache

from kilocam.media.bitstream import (
    AudioSpecificConfig,
    BitstreamError,
    H264NalKind,
    H265NalKind,
    build_avc_config,
    build_h265_config,
    h264_nal_kind,
    h265_nal_kind,
    jpeg_size,
    parse_audio_config,
    parse_h264_sps,
    parse_h265_sps,
    parse_mpeg4_layer,
)
from kilocam.media.codecs.samples import (
    PCM_CODECS,
    AacFormat,
    AnyAudioFormat,
    H264Format,
    H265Format,
    JpegFormat,
    Mp4AudioFormat,
    Mpeg4Format,
    OpusFormat,
    PcmFormat,
    PictureFormat,
)

_H264_PARAMETER_SETS = frozenset({H264NalKind.SPS, H264NalKind.PPS})
MAX_JPEG_PIXELS = 1 << 26
"""A few bytes can claim a picture that would need gigabytes to decode."""
_FIXED_RATES = {"g722": 16_000, "g723": 8_000}
"""Sample rates of codecs with one channel. G.722 has a clock of 8 kHz (RFC 3551 section 4.5.2)."""


def h264_parameter_sets(units: Iterable[bytes]) -> tuple[bytes, ...]:
    """The SPS and PPS among NAL units."""
    return tuple(unit for unit in units if h264_nal_kind(unit) in _H264_PARAMETER_SETS)


@lru_cache(maxsize=1024)  # cameras repeat the parameter sets with each key frame
def h264_format(parameter_sets: tuple[bytes, ...]) -> H264Format | None:
    """The format of pictures with these parameter sets; None when they cannot be read."""
    try:
        config = build_avc_config(parameter_sets)
        sps = parse_h264_sps(
            next(nal for nal in parameter_sets if h264_nal_kind(nal) == H264NalKind.SPS)
        )
    except BitstreamError:
        return None
    return H264Format(
        config=config,
        width=sps.width,
        height=sps.height,
        sar=sps.vui.sar or (1, 1),
    )


@lru_cache(maxsize=1024)
def h265_format(parameter_sets: tuple[bytes, ...]) -> H265Format | None:
    """The format of H.265 pictures with these parameter sets; None when they cannot be read."""
    try:
        config = build_h265_config(parameter_sets, complete=True)
        sps = parse_h265_sps(
            next(nal for nal in parameter_sets if h265_nal_kind(nal) == H265NalKind.SPS)
        )
    except BitstreamError:
        return None
    return H265Format(config=config, width=sps.width, height=sps.height)


@lru_cache(maxsize=1024)
def _mpeg4_format(parameter_sets: tuple[bytes, ...]) -> Mpeg4Format | None:
    config = b"".join(parameter_sets)
    try:
        layer = parse_mpeg4_layer(config)
    except BitstreamError:
        return None
    return Mpeg4Format(config=config, width=layer.width, height=layer.height, sar=layer.sar)


def _jpeg_format(parameter_sets: tuple[bytes, ...]) -> JpegFormat | None:
    width, height = jpeg_size(parameter_sets)
    return JpegFormat(width=width, height=height) if 0 < width * height <= MAX_JPEG_PIXELS else None


_PICTURE_FORMATS: dict[str, Callable[[tuple[bytes, ...]], PictureFormat | None]] = {
    "h264": h264_format, "h265": h265_format, "mp4v-es": _mpeg4_format, "jpeg": _jpeg_format,
}  # fmt: skip


def rtp_picture_format(
    codec: str, parameter_sets: tuple[bytes, ...], rotation: int = 0
) -> PictureFormat | None:
    """The format of pictures sent by RTP; None if it is not supported or cannot be read.

    Args:
        codec: codec name as in `core.Track`.
        parameter_sets: those of a key frame, see `rtsp.AccessUnit`.
        rotation: that of the session.
    """
    read = _PICTURE_FORMATS.get(codec)
    entry = read(parameter_sets) if read else None
    return replace(entry, rotation=rotation) if entry and rotation else entry


@lru_cache(maxsize=256)
def aac_format(config: bytes) -> AacFormat | None:
    """The format of AAC with this AudioSpecificConfig; None when it cannot be read."""
    try:
        parsed = parse_audio_config(config)
    except BitstreamError:
        return None
    return AacFormat(
        config=config,
        codec=parsed.codec_string,
        sample_rate=parsed.sample_rate,
        channels=parsed.channels,
    )


def mp4_audio_format(config: bytes) -> Mp4AudioFormat | None:
    """The format of sound with this `config`; None when it cannot be read."""
    opus = OpusFormat()
    return opus if config == opus.config else aac_format(config)


_MAX_RATE = 192_000
"""Highest accepted sample rate."""


def rtp_audio_format(
    codec: str, *, rate: int, channels: int, config: bytes
) -> AnyAudioFormat | None:
    """The format of sound sent by RTP; None if it is not supported or cannot be read.

    Args:
        codec: codec name as in `core.Track`.
        rate: clock rate.
        channels: number of channels, at least 1.
        config: for AAC, the AudioSpecificConfig if the SDP has one.
    """
    match codec:
        case "mpeg4-generic" | "mp4a-latm" if rate > 0:
            return aac_format(config or _default_aac_config(rate, channels))
        case "opus":
            return OpusFormat()
        case _ if codec in _FIXED_RATES and 0 < rate <= _MAX_RATE:
            return PcmFormat(codec=codec, sample_rate=_FIXED_RATES[codec], channels=1)
        case _ if codec in PCM_CODECS and 0 < rate <= _MAX_RATE and channels in (1, 2):
            return PcmFormat(codec=codec, sample_rate=rate, channels=channels)
        case _:
            return None


def _default_aac_config(rate: int, channels: int) -> bytes:
    """The AudioSpecificConfig to assume if the SDP has none: AAC-LC."""
    config = AudioSpecificConfig(
        object_type=2, sample_rate=min(rate, _MAX_RATE), channel_configuration=min(channels, 2)
    )
    return config.to_bytes()
