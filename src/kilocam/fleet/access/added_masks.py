"""The masks that a central server sends to its site with a request."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import Redactions

_added_masks = ContextVar[Mapping[CameraKey, Redactions]]("added_masks")


@contextmanager
def adding_masks(masks: Mapping[CameraKey, Redactions]) -> Iterator[None]:
    """At a site: let the masks of the central server count as its own during one request."""
    with _added_masks.set(masks):
        yield


def added_masks() -> Mapping[CameraKey, Redactions]:
    """The masks of the surrounding `adding_masks`."""
    return _added_masks.get({})
