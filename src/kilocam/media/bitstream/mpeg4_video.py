"""Headers of MPEG-4 part 2 video (ISO/IEC 14496-2 section 6.2): the layer, and its pictures."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError

START_CODE = b"\x00\x00\x01"
VOP_START = START_CODE + b"\xb6"
"""Begins a picture (video object plane)."""
_GROUP_START = START_CODE + b"\xb3"
_LAYER_START = re.compile(rb"\x00\x00\x01[\x20-\x2f]")
_SIMPLE_OBJECT = 1
_EXTENDED_ASPECT = 15
_ASPECTS = {2: (12, 11), 3: (10, 11), 4: (16, 11), 5: (40, 33)}
_VBV_BITS = 79
_PREDICTED, _BIDIRECTIONAL = 1, 2
_HEADER_BYTES = 32


@dataclass(frozen=True, slots=True, kw_only=True)
class Mpeg4Layer:
    """The first fields of a video object layer."""

    width: int
    height: int
    sar: tuple[int, int]
    low_delay: bool
    """There are no B-frames."""
    clock_rate: int
    """Ticks a second of the times in the pictures' headers."""
    interlaced: bool

    def read_time(self, bits: BitReader) -> tuple[int, int, int]:
        """Read the start of a picture's header: its type, and its time in seconds and ticks.

        The seconds count from the picture before. Raises `BitstreamError` if it is truncated.
        """
        kind, seconds = bits.u(2), 0
        while bits.flag():  # modulo_time_base
            seconds += 1
        return kind, seconds, _marked(bits, _time_bits(self.clock_rate))

    def offsets(self, pictures: Sequence[bytes], clock_rate: int) -> list[int]:
        """Times of consecutive pictures after the first one, in ticks of `clock_rate`.

        Raises:
            BitstreamError: a header is truncated.
        """
        times: list[int] = []
        reference = 0
        for picture in pictures:
            at = picture.find(VOP_START) + 4
            kind, seconds, ticks = self.read_time(BitReader(picture[at : at + _HEADER_BYTES]))
            if not times:
                reference = ticks
            elif kind == _BIDIRECTIONAL:  # shown shortly before the last reference picture
                times.append(reference - (reference - ticks) % self.clock_rate)
                continue
            else:
                step = seconds * self.clock_rate + ticks - reference % self.clock_rate
                reference += step if step > 0 else step % self.clock_rate
            times.append(reference)
        return [round((time - times[0]) * clock_rate / self.clock_rate) for time in times]

    def quantiser(self, head: bytes) -> int:
        """The quantiser (1 to 31) of a P-frame, from the bytes after its start code; else 0."""
        bits = BitReader(head)
        try:
            if self.read_time(bits)[0] != _PREDICTED or not _marked(bits, 1):  # vop_coded
                return 0
            bits.u(6 if self.interlaced else 4)  # rounding, intra_dc_vlc_thr, field order
            return bits.u(5)
        except BitstreamError:
            return 0


def parse_mpeg4_layer(config: bytes) -> Mpeg4Layer:
    """Parse the video object layer in a configuration (section 6.2.3).

    Raises:
        BitstreamError: there is none, it is truncated, or its pictures are not rectangles.
    """
    start = _LAYER_START.search(config)
    if start is None:
        raise BitstreamError("the MPEG-4 configuration has no video object layer")
    bits = BitReader(config[start.end() : start.end() + _HEADER_BYTES])
    bits.u(1)  # random_accessible_vol
    low_delay = bits.u(8) == _SIMPLE_OBJECT
    if bits.flag():  # is_object_layer_identifier
        bits.u(7)
    aspect = bits.u(4)
    sar = (bits.u(8), bits.u(8)) if aspect == _EXTENDED_ASPECT else _ASPECTS.get(aspect, (1, 1))
    if bits.flag():  # vol_control_parameters
        bits.u(2)
        low_delay = bits.flag()
        if bits.flag():
            bits.u(_VBV_BITS)
    if bits.u(2):
        raise BitstreamError("MPEG-4 video with shapes is not supported")
    clock_rate = max(1, _marked(bits, 16))
    if _marked(bits, 1):  # fixed_vop_rate
        bits.u(_time_bits(clock_rate))
    width, height, interlaced = _marked(bits, 13), _marked(bits, 13), _marked(bits, 1)
    if not width or not height:
        raise BitstreamError("the MPEG-4 picture size is 0")
    return Mpeg4Layer(
        width=width,
        height=height,
        sar=sar if all(sar) else (1, 1),
        low_delay=low_delay,
        clock_rate=clock_rate,
        interlaced=bool(interlaced),
    )


def _time_bits(clock_rate: int) -> int:
    return max(1, (clock_rate - 1).bit_length())


def _marked(bits: BitReader, size: int) -> int:
    """Read a field that follows a marker bit."""
    bits.u(1)
    return bits.u(size)


def mpeg4_config(data: bytes) -> bytes:
    """The configuration headers with which `data` begins; empty if it has no layer header."""
    ends = [at for code in (_GROUP_START, VOP_START) if (at := data.find(code)) >= 0]
    headers = data[: min(ends, default=len(data))]
    return headers if headers.startswith(START_CODE) and _LAYER_START.search(headers) else b""


def is_mpeg4_key(data: bytes) -> bool:
    """Whether the first picture in `data` is an I-frame."""
    at = data.find(VOP_START)
    return 0 <= at < len(data) - 4 and data[at + 4] < 0x40


def split_mpeg4_pictures(data: bytes, max_count: int) -> list[bytes]:
    """Cut data after each picture; headers stay with the picture that follows them."""
    pictures: list[bytes] = []
    start, at = 0, data.find(VOP_START)
    while len(pictures) < max_count - 1 and (following := data.find(VOP_START, at + 4)) >= 0:
        end = data.find(START_CODE, at + 4)
        pictures.append(data[start:end])
        start, at = end, following
    return [*pictures, data[start:]]
