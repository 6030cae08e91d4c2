"""AAC in LATM (ISO/IEC 14496-3 section 1.7.3): StreamMuxConfig and the frames of an element.

Only one program with one layer is supported, because RTP carries nothing else (RFC 6416 section
6.1).
"""

from dataclasses import dataclass

from kilocam.media.bitstream.aac import AudioSpecificConfig, read_audio_config
from kilocam.media.bitstream.bit_reader import BitReader, BitWriter
from kilocam.media.bitstream.errors import BitstreamError


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamMuxConfig:
    """Configuration for reading the elements."""

    audio: AudioSpecificConfig
    frame_count: int
    """Number of frames in each element."""


def parse_stream_mux(data: bytes) -> StreamMuxConfig:
    """Parse a StreamMuxConfig from SDP (`config=`).

    Raises:
        BitstreamError: it is truncated, or has a form that no known camera sends.
    """
    try:
        return _stream_mux(BitReader(data[:64]))
    except BitstreamError:
        # GStreamer ends it after the AudioSpecificConfig, which may have an extension (quirk 33).
        return _first_fields(BitReader(data[:64]))


def build_stream_mux(audio: AudioSpecificConfig) -> bytes:
    """Build a StreamMuxConfig for elements with one frame of plain AAC."""
    config, bits = audio.to_bytes(), BitWriter()
    bits.u(15, 1 << 13)  # version 0, allStreamsSameTimeFraming, one frame, programme and layer
    bits.u(8 * len(config), int.from_bytes(config, "big"))
    bits.u(13, 0xFF << 2)  # frames of any length, latmBufferFullness, no other data, no checksum
    return bits.to_bytes()


def _first_fields(bits: BitReader) -> StreamMuxConfig:
    if bits.flag():
        raise BitstreamError("audioMuxVersion 1 is not supported")
    bits.u(1)  # allStreamsSameTimeFraming
    frames = bits.u(6) + 1
    if bits.u(4) or bits.u(3):
        raise BitstreamError("LATM with several programmes or layers is not supported")
    return StreamMuxConfig(audio=read_audio_config(bits), frame_count=frames)


def _stream_mux(bits: BitReader) -> StreamMuxConfig:
    config = _first_fields(bits)
    if bits.flag():  # dependsOnCoreCoder
        bits.u(14)
    if bits.flag():  # extensionFlag
        raise BitstreamError("LATM with an extended GASpecificConfig is not supported")
    if bits.u(3):  # frameLengthType
        raise BitstreamError("LATM with frames of a fixed length is not supported")
    bits.u(8)  # latmBufferFullness
    if bits.flag():  # otherDataPresent
        while bits.flag():
            bits.u(8)
        bits.u(8)
    if bits.flag():  # crcCheckPresent
        bits.u(8)
    return config


def read_latm(
    element: bytes, config: StreamMuxConfig | None, *, in_band: bool
) -> tuple[StreamMuxConfig, list[bytes]]:
    """Read an AudioMuxElement: its AAC frames, and the configuration that applies from now on.

    Args:
        element: the element's bytes.
        config: the previous configuration.
        in_band: whether elements start with a configuration or a flag that repeats the previous one
            (muxConfigPresent).

    Raises:
        BitstreamError: the element is truncated, or there is no configuration yet.
    """
    bits = BitReader(element)
    if in_band and not bits.flag():  # useSameStreamMux
        config = _stream_mux(bits)
    if config is None:
        raise BitstreamError("the LATM configuration is missing")
    frames = []
    for _ in range(config.frame_count):
        size = part = bits.u(8)
        while part == 255:
            part = bits.u(8)
            size += part
        frames.append(bits.u(8 * size).to_bytes(size, "big"))
    return config, frames
