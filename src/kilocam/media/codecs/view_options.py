"""Options of a view: redactions, low bit rate and dewarping."""

import re
from dataclasses import dataclass, replace
from typing import Self

from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.rotation import masks_for_rotation
from kilocam.media.codecs.fisheye import DewarpedArea

_NAME = re.compile(r"([a-z0-9]*)(_low)?(_h265)?(?:_([0-9.,]+))?")


@dataclass(frozen=True, slots=True, kw_only=True)
class ViewOptions:
    """How pictures are altered for a viewer; the recording stays as it is."""

    hidden: Redactions = ()
    """Redactions (`video_redaction.py`). They are applied before dewarping, so that no choice of
    direction can prevent people from being detected."""
    masks: str = ""
    """Short name for the value of `hidden`."""
    low: bool = False
    """Smaller pictures with a limited bit rate."""
    flat: DewarpedArea | None = None
    """Area of a fisheye picture to show as a flat picture."""
    full_size: bool = False
    """Keep the camera's picture size when transcoding, even if that is slow. This is for exported
    files, so it is not part of the view's name."""
    codecs: frozenset[str] = frozenset()
    """Video codecs besides H.264 that the viewer takes unchanged, named as in `core.Track`. Only
    `h265` is part of the view's name, as the others are for exported files."""
    rotation: int = 0
    """The rotation that the header of the viewer's file states. Pictures with another one are
    transcoded upright. Streams have none, so it is not part of the view's name."""

    def __str__(self) -> str:
        """The view's name in segment names; it has `masks` instead of `hidden`."""
        options = "_low" * self.low + "_h265" * ("h265" in self.codecs)
        return self.masks + options + (f"_{self.flat}" if self.flat else "")

    @classmethod
    def named(cls, name: str) -> Self:
        """The view with this name, without `hidden`.

        Raises:
            ValueError: the name is not valid.
        """
        match = _NAME.fullmatch(name)
        if match is None:
            raise ValueError
        flat = DewarpedArea.parse(match[4]) if match[4] else None
        codecs = frozenset({"h265"} if match[3] else ())
        return cls(masks=match[1], low=bool(match[2]), flat=flat, codecs=codecs)

    @property
    def alters(self) -> bool:
        """Whether pictures must be transcoded for this view."""
        return bool(self.hidden or self.low or self.flat)

    def for_footage(self, camera_rotation: int | None) -> Self:
        """The view whose masks fit footage with this `CameraSession.camera_rotation`."""
        return replace(self, hidden=masks_for_rotation(self.hidden, camera_rotation))

    def keeps(self, codec: str, rotation: int) -> bool:
        """Whether the viewer can get pictures of a codec as they were recorded."""
        takes_codec = codec == "h264" or codec in self.codecs
        return not self.alters and takes_codec and rotation == self.rotation


UNALTERED_VIEW = ViewOptions()
"""Pictures as recorded."""
