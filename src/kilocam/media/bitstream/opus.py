"""Duration of an Opus packet, from its first bytes (RFC 6716 section 3.1)."""

from kilocam.media.bitstream.errors import BitstreamError

_SILK, _HYBRID, _CELT = (480, 960, 1920, 2880), (480, 960), (120, 240, 480, 960)
_FRAME_SAMPLES = (*_SILK * 3, *_HYBRID * 2, *_CELT * 4)
"""Samples per frame at 48 kHz, by configuration number."""
_FRAME_COUNTS = (1, 2, 2)
_MAX_SAMPLES = 5760
"""Maximum duration: 120 ms, rule R5 of section 3.4."""


def opus_samples(packet: bytes) -> int:
    """Duration of a packet in samples at 48 kHz.

    Raises:
        BitstreamError: it is not an Opus packet.
    """
    if not packet:
        raise BitstreamError("Opus packet is empty")
    code = packet[0] & 3
    if code == 3 and len(packet) < 2:
        raise BitstreamError("Opus packet ends before its count of frames")
    if code == 1 and len(packet) % 2 == 0:
        raise BitstreamError("Opus packet of two equal frames has an odd byte")
    frames = packet[1] & 63 if code == 3 else _FRAME_COUNTS[code]
    samples = frames * _FRAME_SAMPLES[packet[0] >> 3]
    if not 0 < samples <= _MAX_SAMPLES:
        raise BitstreamError(f"Opus packet of {samples / 48:g} ms; 120 ms is the limit")
    return samples
