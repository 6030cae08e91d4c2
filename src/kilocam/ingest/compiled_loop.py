"""Loads the scanner's compiled packet loop, `_packet_loop.c`, if the installation has built it."""

from collections.abc import Callable
from functools import cache
from typing import NamedTuple, TypeVar

from kilocam.core.compiled import CompiledModule, load_compiled

_State = TypeVar("_State", bound=type)


class LoopChoice(NamedTuple):
    """The packet loop that this process uses."""

    scan_piece: Callable[..., tuple[int, int]] | None
    """The compiled function; None for the loop in Python."""
    name: str


@cache
def _load() -> CompiledModule:
    return load_compiled("kilocam.ingest._packet_loop")


def choose_loop() -> LoopChoice:
    """Choose the compiled loop, unless it is switched off, missing, or built from other source."""
    module, name = _load()
    return LoopChoice(module.scan_piece if module else None, name)


def scanner_name() -> str:
    """`compiled`, or `Python` with the reason."""
    return choose_loop().name


def shared_with_compiled_loop(state: _State) -> _State:
    """Replace a class that has only slots for numbers by its namesake of the compiled module.

    That type has the same attributes, but the loop reads them as C numbers, without a lookup.
    """
    module = _load().module
    return getattr(module, state.__name__) if module else state
