"""Short-term reference picture sets of H.265 (sections 7.3.7 and 7.4.8).

They occur in sequence parameter sets and in slice headers. They have no length field, and one set
may be coded as the difference from another. So they are parsed completely.
"""

from collections.abc import Sequence

from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError

type RefPicSet = tuple[tuple[int, bool], ...]
"""For each picture: its order relative to the current picture, and whether the current picture may
refer to it. Earlier pictures come first, and in each direction the nearest one."""

_MAX_PICTURES = 16
"""Maximum number of pictures in a decoder's buffer (section A.4.2)."""


def read_ref_pic_set(bits: BitReader, known: Sequence[RefPicSet], *, in_slice: bool) -> RefPicSet:
    """Read st_ref_pic_set() after the `known` sets; a set in a slice may refer to any of them.

    Raises:
        BitstreamError: it is truncated or has too many pictures.
    """
    if known and bits.flag():  # inter_ref_pic_set_prediction_flag
        back = bits.ue() + 1 if in_slice else 1
        if back > len(known):
            raise BitstreamError(f"there are fewer than {back} earlier reference picture sets")
        pictures = _predict_pictures(bits, known[-back])
    else:
        earlier, later = bits.ue(), bits.ue()
        if earlier + later > _MAX_PICTURES:
            raise BitstreamError(
                f"{earlier} + {later} reference pictures; {_MAX_PICTURES} is the limit"
            )
        pictures = (*_read_pictures(bits, earlier, -1), *_read_pictures(bits, later, 1))
    if len(pictures) > _MAX_PICTURES:
        raise BitstreamError(f"{len(pictures)} reference pictures; {_MAX_PICTURES} is the limit")
    return pictures


def _read_pictures(bits: BitReader, count: int, sign: int) -> RefPicSet:
    at, pictures = 0, []
    for _ in range(count):
        at += sign * (bits.ue() + 1)
        pictures.append((at, bits.flag()))
    return tuple(pictures)


def _predict_pictures(bits: BitReader, other: RefPicSet) -> RefPicSet:
    """The shifted pictures of another set, and that set's own picture (equations 7-61 and 7-62)."""
    negative = bits.flag()
    shift = (bits.ue() + 1) * (-1 if negative else 1)
    pictures = []
    for at, _ in (*other, (0, True)):
        used = bits.flag()
        if (used or bits.flag()) and at + shift:  # use_delta_flag
            pictures.append((at + shift, used))
    return tuple(sorted(pictures, key=lambda each: (each[0] > 0, abs(each[0]))))
