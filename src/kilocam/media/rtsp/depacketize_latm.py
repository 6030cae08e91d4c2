"""Depacketizer for AAC in LATM (RFC 6416), which older ONVIF cameras send."""

import binascii

from kilocam.media.bitstream import BitstreamError, StreamMuxConfig, parse_stream_mux, read_latm
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind, format_parameters

_MAX_ELEMENT_BYTES = 1 << 16


def latm_config(fmtp: str) -> bytes:
    """The AudioSpecificConfig from `config=` in the SDP; empty if missing or invalid."""
    config = _stream_mux(fmtp)
    return config.audio.to_bytes() if config else b""


def _stream_mux(fmtp: str) -> StreamMuxConfig | None:
    text = format_parameters(fmtp).get("config", "").strip("\"' ;")
    try:
        return parse_stream_mux(binascii.unhexlify(text))
    except BitstreamError, ValueError:
        return None


class LatmDepacketizer:
    """Creates one access unit per AAC frame.

    Args:
        track: index of the track.
        fmtp: SDP parameters.
        clock_rate: clock rate of the track's timestamps.
    """

    __slots__ = (
        "_clock_rate",
        "_config",
        "_element",
        "_in_band",
        "_is_complete",
        "_sent_config",
        "_track",
        "_ts",
    )

    def __init__(self, track: int, fmtp: str, clock_rate: int) -> None:
        self._track = track
        self._clock_rate = clock_rate
        self._config = _stream_mux(fmtp)
        self._in_band = format_parameters(fmtp).get("cpresent", "1") != "0"
        self._sent_config: StreamMuxConfig | None = None
        self._element = b""
        self._ts = 0
        self._is_complete = True

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet. A LATM element may span packets, and ends at the marker bit."""
        out = self.flush() if self._element and ts != self._ts else []
        self._is_complete = self._is_complete and (not lost or not self._element)
        self._element += payload
        self._ts = ts
        return out + self.flush() if marker or len(self._element) > _MAX_ELEMENT_BYTES else out

    def settle(self) -> list[AccessUnit]:
        """Return nothing, because `push` holds no complete frame back."""
        return []

    def flush(self) -> list[AccessUnit]:
        """Return the frames of the collected LATM element.

        An unreadable one is dropped as noise.
        """
        element, is_complete = self._element, self._is_complete
        self._element, self._is_complete = b"", True
        if not element or not is_complete:
            return []
        try:
            self._config, frames = read_latm(element, self._config, in_band=self._in_band)
        except BitstreamError:
            return []
        audio = self._config.audio
        step = audio.frame_samples * self._clock_rate // audio.sample_rate
        units = []
        for number, frame in enumerate(frames):
            is_config_sent, self._sent_config = self._sent_config == self._config, self._config
            units.append(
                AccessUnit(
                    track=self._track,
                    kind=UnitKind.AAC,
                    ts=self._ts + number * step,
                    units=(frame,),
                    key=True,
                    parameter_sets=() if is_config_sent else (audio.to_bytes(),),
                )
            )
        return units
