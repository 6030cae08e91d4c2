"""The masks that a central server sends to its site with a request."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import Redactions

_added_masks = ContextVar[Mapping[CameraKey, Redactions]]("added_masks")
type MaskTimes = Mapping[CameraKey, tuple[int, ...]]
"""When each mask of a camera was saved, which tells the view that it fits."""
_added_times = ContextVar[MaskTimes]("added_mask_times")


@contextmanager
def adding_masks(
    masks: Mapping[CameraKey, Redactions], times: MaskTimes | None = None
) -> Iterator[None]:
    """At a site: let the masks of the central server count as its own during one request."""
    with _added_masks.set(masks), _added_times.set(times or {}):
        yield


def added_masks() -> Mapping[CameraKey, Redactions]:
    """The masks of the surrounding `adding_masks`."""
    return _added_masks.get({})


def added_mask_times() -> MaskTimes:
    """The times of the surrounding `adding_masks`."""
    return _added_times.get({})
