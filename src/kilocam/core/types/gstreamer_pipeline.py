"""Describes a GStreamer pipeline for a camera without RTSP."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from kilocam.core.network.network_rule import NetworkRule

URL_PLACEHOLDER = "{address}"
"""Placeholder for the camera's address in a property; the address may contain a password."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GStreamerElement:
    """One element: its factory and its properties in the syntax of `gst-launch-1.0`."""

    factory: str
    properties: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class GStreamerPipeline:
    """Elements in order; the last one detects the media and has a pad for each."""

    address: str = field(repr=False)
    shown: str
    """The address without credentials."""
    elements: tuple[GStreamerElement, ...]
    rule: NetworkRule | None = None
    """Limits all its connections, for a further tenant."""

    @property
    def launch(self) -> str:
        """The pipeline in the syntax of `gst-launch-1.0`, without credentials."""
        return " ! ".join(
            " ".join((each.factory, *(f"{n}={self._shown(v)}" for n, v in each.properties.items())))
            for each in self.elements
        )

    def _shown(self, value: str) -> str:
        value = value.replace(URL_PLACEHOLDER, self.shown)
        return value if value.replace("-", "").isalnum() else f'"{value}"'
