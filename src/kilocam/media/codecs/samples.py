"""Types for media: tracks, formats and samples."""

import struct
from dataclasses import dataclass
from typing import ClassVar

from kilocam.media.codecs.rotation import upright_size


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureFormat:
    """Format of video samples, with all fields of an MP4 sample entry; one subclass per codec."""

    decoder: ClassVar[str]
    """FFmpeg's name of the decoder."""
    config: bytes = b""
    """What the decoder needs before the first sample."""
    width: int = 0
    """Pixels, after cropping."""
    height: int = 0
    sar: tuple[int, int] = (1, 1)
    """Width and height of a pixel; not square in anamorphic sub-streams (quirk 34)."""
    rotation: int = 0
    """Degrees clockwise. Decoded pictures are turned by it, and MP4 states it as a matrix."""

    @property
    def codec(self) -> str:
        """RFC 6381 name."""
        raise NotImplementedError

    @property
    def display_size(self) -> tuple[int, int]:
        """Width and height of the upright picture, for square pixels."""
        width = round(self.width * self.sar[0] / self.sar[1])
        return upright_size((width, self.height), self.rotation)


@dataclass(frozen=True, slots=True, kw_only=True)
class H264Format(PictureFormat):
    """H.264; `config` is the payload of `avcC` (ISO 14496-15 section 5.3.3.1)."""

    decoder = "h264"

    @property
    def codec(self) -> str:
        """RFC 6381 name: `avc1.64001f`."""
        return f"avc1.{self.config[1:4].hex()}"


@dataclass(frozen=True, slots=True, kw_only=True)
class H265Format(PictureFormat):
    """H.265; `config` is the payload of `hvcC` (ISO 14496-15 section 8.3.3.1).

    Only the decoder reads the shape of its pixels.
    """

    decoder = "hevc"

    @property
    def codec(self) -> str:
        """RFC 6381 name: `hvc1.1.6.L93.B0` (ISO 14496-15 annex E.3)."""
        profile, compatible, constraints, level = struct.unpack_from(">xBI6sB", self.config)
        return ".".join(
            (
                "hvc1",
                f"{('', 'A', 'B', 'C')[profile >> 6]}{profile & 31}",
                f"{int(f'{compatible:032b}'[::-1], 2):X}",
                f"{'H' if profile & 0x20 else 'L'}{level}",
                *(f"{byte:02X}" for byte in constraints.rstrip(b"\0")),
            )
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Mpeg4Format(PictureFormat):
    """MPEG-4 part 2; `config` has the headers up to the video object layer."""

    decoder = "mpeg4"

    @property
    def codec(self) -> str:
        """RFC 6381 name, without the profile."""
        return "mp4v.20"


@dataclass(frozen=True, slots=True, kw_only=True)
class JpegFormat(PictureFormat):
    """Motion JPEG; each sample is a whole file, so there is no `config`."""

    decoder = "mjpeg"

    @property
    def codec(self) -> str:
        """RFC 6381 name."""
        return "mp4v.6C"


@dataclass(frozen=True, slots=True, kw_only=True)
class AacFormat:
    """Format of AAC samples."""

    config: bytes
    """The AudioSpecificConfig (ISO 14496-3 section 1.6.2.1)."""
    codec: str
    """RFC 6381 name: `mp4a.40.2`."""
    sample_rate: int
    channels: int


@dataclass(frozen=True, slots=True, kw_only=True)
class OpusFormat:
    """Format of Opus samples. Packets describe themselves, and their clock is always 48 kHz."""

    @property
    def config(self) -> bytes:
        """Payload of `dOps` (Encapsulation of Opus in ISO BMFF, section 4.3.2).

        It has two channels, as always in RTP, and no pre-skip, because it begins within a stream.
        """
        return struct.pack(">BBHIhB", 0, 2, 0, 48_000, 0, 0)

    @property
    def codec(self) -> str:
        """The name registered for MP4; Safari accepts no other spelling."""
        return "Opus"


PCM_CODECS = {
    "pcmu": ("pcm_mulaw", 8), "pcma": ("pcm_alaw", 8),
    "g726-16": ("g726le", 2), "g726-24": ("g726le", 3), "g726-32": ("g726le", 4),
    "g726-40": ("g726le", 5), "l16": ("pcm_s16be", 16), "g722": ("g722", 8), "g723": ("g723_1", 0),
    "pcm": ("pcm_s16le", 16),  # Hikvision, quirk 25
}  # fmt: skip
"""G.711, G.726, L16, G.722 and G.723.1 (RFC 3551 section 4.5): FFmpeg's name, and the bits per code
word."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PcmFormat:
    """Format of samples that need no configuration, and that MP4 cannot hold."""

    codec: str
    """RTP name, a key of `PCM_CODECS`."""
    sample_rate: int
    channels: int


type AnyAudioFormat = AacFormat | OpusFormat | PcmFormat
"""Audio formats that can be decoded."""
type Mp4AudioFormat = AacFormat | OpusFormat
"""Audio formats that can be written to MP4."""
type Mp4Format = PictureFormat | Mp4AudioFormat
"""Formats that can be written to MP4."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MediaTrack:
    """One track of an MP4. A fragmented file uses only the first format."""

    id: int
    """1, 2, ...; not 0 (ISO 14496-12 section 8.3.2.3)."""
    timescale: int
    formats: tuple[Mp4Format, ...]

    @property
    def video(self) -> bool:
        """Whether it holds pictures."""
        return isinstance(self.formats[0], PictureFormat)


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """One picture or one audio frame; times in the track's timescale.

    `data` is in the form of MP4: NAL units with four-byte length prefixes, or a plain audio frame.
    `pts` may be before `dts` (a negative composition offset). Browsers read such times correctly;
    FFmpeg shifts all presentation times of a fragmented file by that offset.
    """

    track: int
    pts: int
    dts: int
    duration: int
    key: bool
    data: bytes
    format: int = 0
    """Index into the track's formats."""


def mime_type(formats: tuple[Mp4Format, ...]) -> str:
    """The MIME type of an MP4 with these formats, for Media Source Extensions."""
    return f'video/mp4; codecs="{",".join(f.codec for f in formats)}"'
