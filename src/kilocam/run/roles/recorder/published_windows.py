"""Begins the traces of windows when the queue has them."""

from collections.abc import Iterable, Sequence

from kilocam.core import GopRef
from kilocam.core.tracing import begin_window_trace, is_tracing


def trace_published(messages: Iterable[Sequence[GopRef]], *, replayed: bool) -> None:
    """Trace windows that the queue has; `replayed` ones were read from stored footage."""
    for refs in messages if is_tracing() else ():
        for ref in refs:
            begin_window_trace(ref, {"kilocam.codec": ref.codec, "kilocam.replayed": replayed})
