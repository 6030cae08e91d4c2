"""The public interface of enrichment plug-ins; `examples/enrichment-plugin` is a complete one.

A plug-in is a `Tagger` under an entry point of the group `kilocam.enrichments`. Only a worker
process imports it, so nothing else stops if it crashes or hangs.
"""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

__all__ = ["ENTRY_POINT_GROUP", "MAX_TAGS", "ModelFiles", "TagFunction", "Tagger"]

ENTRY_POINT_GROUP = "kilocam.enrichments"
MAX_TAGS = 8
"""For one picture."""

TagFunction = Callable[[NDArray[np.uint8], str], Iterable[str]]
"""Gets an object's RGB pixels (height x width x 3) and its class. Returns its tags: words of up to
40 letters, digits and hyphens."""


class ModelFiles(Protocol):
    """An installed model, whose files were checked against its manifest."""

    @property
    def network(self) -> bytes:
        """The content of its main file, such as an ONNX network."""

    def path(self, name: str) -> Path:
        """The path of one of its files."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Tagger:
    """Gives tags to objects, from the best pictures of each event."""

    classes: Collection[str]
    """The classes of the objects that it sees, such as `person`."""
    load: Callable[[ModelFiles | None], TagFunction]
    """Called once in each worker, with the files of `model`."""
    model: str = ""
    """Name of a model in the models directory. The plug-in runs only while that is installed."""
    core_share: float = 0.1
    """Share of one core in each analyst process, over 0 and up to 1."""
