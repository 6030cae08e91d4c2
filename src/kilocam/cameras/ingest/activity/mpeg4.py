"""Recognises key frames of MPEG-4 part 2 (RFC 6416 section 5), and samples its activity."""

from contextlib import suppress
from dataclasses import dataclass
from math import log2

from kilocam.cameras.ingest.activity.frame_complexity import (
    BEGIN,
    OTHER,
    UNDECIDED,
    ActivityMeter,
)
from kilocam.media.bitstream import BitstreamError
from kilocam.media.bitstream.mpeg4_video import (
    START_CODE,
    VOP_START,
    Mpeg4Layer,
    mpeg4_config,
    parse_mpeg4_layer,
)

_HEAD_BYTES = 12


@dataclass(frozen=True, slots=True)
class _QpReader:
    """Gives the quantiser on the scale of H.264, where six steps double it."""

    layer: Mpeg4Layer

    def qp(self, head: bytes) -> int | None:
        quantiser = self.layer.quantiser(head)
        return round(6 * log2(quantiser)) if quantiser else None


class Mpeg4ActivityMeter(ActivityMeter):
    """The `ActivityMeter` of MPEG-4 part 2."""

    __slots__ = ()

    def continues(self, head: bytes) -> bool:
        """See `ActivityMeter`."""
        return not head.startswith(START_CODE)

    def classify(self, data: bytes, body: int, end: int) -> int:
        """See `ActivityMeter`."""
        if not data.startswith(START_CODE, body, end):
            return OTHER  # the start of the picture is missing
        at = data.find(VOP_START, body, end - 1)
        config = mpeg4_config(data[body:end]) if at != body else b""
        if config:
            with suppress(BitstreamError):
                self._reader = _QpReader(parse_mpeg4_layer(config))
        if at < 0:
            return BEGIN if config else UNDECIDED
        head = data[at + 4 : min(end, at + 4 + _HEAD_BYTES)]
        return self._key() if head[0] < 0x40 else self._slice(head)
