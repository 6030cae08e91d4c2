"""Loads the scanner's compiled packet loop, `_packet_loop.c`, if the installation has built it."""

import os
import zlib
from collections.abc import Callable
from functools import cache, lru_cache
from pathlib import Path
from typing import NamedTuple

from kilocam.ingest.frame_complexity import SkippablePackets

SCANNER_VARIABLE = "KILOCAM_SCANNER"
"""With the value `python`, this environment variable switches the compiled loop off."""
_SOURCE = "_packet_loop.c"


class LoopChoice(NamedTuple):
    """The packet loop that this process uses."""

    scan_piece: Callable[..., tuple[int, int]] | None
    """The compiled function; None for the loop in Python."""
    name: str


@cache
def choose_loop() -> LoopChoice:
    """Choose the compiled loop, unless it is switched off, missing, or built from other source."""
    if os.environ.get(SCANNER_VARIABLE) == "python":
        return LoopChoice(None, f"Python ({SCANNER_VARIABLE} is set)")
    try:
        from kilocam.ingest._packet_loop import SOURCE_CRC, scan_piece

        source = Path(__file__).with_name(_SOURCE).read_bytes()
    except (ImportError, OSError):
        return LoopChoice(None, "Python (the compiled one is not built)")
    if zlib.crc32(source) != SOURCE_CRC:
        return LoopChoice(None, "Python (the compiled one is out of date)")
    return LoopChoice(scan_piece, "compiled")


def scanner_name() -> str:
    """`compiled`, or `Python` with the reason."""
    return choose_loop().name


@lru_cache(maxsize=64)
def byte_kinds(channels: frozenset[int], skippable: SkippablePackets) -> bytes:
    """For each value of a byte, the sets that contain it, as the bits `IS_...` of the C source."""
    sets = (channels, skippable.slices, skippable.fragments, skippable.parts, skippable.silent)
    return bytes(
        sum(1 << bit for bit, values in enumerate(sets) if byte in values) for byte in range(256)
    )
