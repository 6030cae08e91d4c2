"""The model as teaching needs it; the API's worker processes run it."""

from collections.abc import Sequence
from typing import Protocol

from kilocam.core import CameraKey
from kilocam.core.types.geometry import Box
from kilocam.events.visual_search.states.appearance import BoxAppearance


class BoxPicture(Protocol):
    """A box in one picture of the footage."""

    @property
    def jpeg(self) -> bytes:
        """The box alone, without masks."""

    @property
    def appearance(self) -> BoxAppearance | None:
        """None unless the model has run."""


class BoxModel(Protocol):
    """Methods raise `EventsUnavailable` if the model is missing or does not work."""

    def state_model(self) -> str:
        """Its reference; empty if it is not installed."""

    async def view_box(self, key: CameraKey, at_us: int, box: Box) -> BoxPicture | None:
        """Embed a box at a moment; None without footage."""

    async def embed_jpeg(self, model: str, jpeg: bytes) -> Sequence[float]:
        """Embed a stored picture of a box."""

    async def encode(self, model: str, text: str) -> Sequence[float]:
        """Embed a text."""
