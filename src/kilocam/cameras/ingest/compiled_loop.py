"""Loads the compiled modules of this package, if the installation has built them."""

from collections.abc import Callable
from functools import cache
from types import ModuleType
from typing import NamedTuple

from kilocam.core.compiled import CompiledModule, load_compiled


class LoopChoice(NamedTuple):
    """The packet loop that this process uses."""

    scan_piece: Callable[..., tuple[int, int]] | None
    """The compiled function; None for the loop in Python."""
    name: str


@cache
def _load() -> CompiledModule:
    return load_compiled("kilocam.cameras.ingest._packet_loop")


def choose_loop() -> LoopChoice:
    """Choose the compiled loop, unless it is switched off, missing, or built from other source."""
    module, name = _load()
    return LoopChoice(module.scan_piece if module else None, name)


def scanner_name() -> str:
    """`compiled`, or `Python` with the reason."""
    return choose_loop().name


def compiled_packet_loop() -> ModuleType | None:
    """`_packet_loop.c`; None if it is not built."""
    return _load().module


@cache
def compiled_stamps() -> ModuleType | None:
    """`_piece_stamps.c`, which gives the usual pieces their wall time; None if it is not built."""
    return load_compiled("kilocam.cameras.ingest._piece_stamps").module
