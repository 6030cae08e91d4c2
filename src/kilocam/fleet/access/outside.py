"""Marks work whose result leaves Kilocam. Masks then apply to every caller, whatever its role."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_is_for_outside = ContextVar("is_for_outside", default=False)


@contextmanager
def marking_outside() -> Iterator[None]:
    """Mark the work in this block as leaving Kilocam.

    Use `for_outside` of `events.visibility`, which also hides stored events.
    """
    with _is_for_outside.set(True):
        yield


def is_for_outside() -> bool:
    """Whether the result goes to a language model, an output, a mail or a message."""
    return _is_for_outside.get()
