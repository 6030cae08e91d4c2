"""The usual view of a camera, and the form in which it outlasts a restart."""

import struct
from dataclasses import dataclass
from functools import cache

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH
from kilocam.analysis.health.features import Edges, SceneFeatures, blend_edges, measure_scene
from kilocam.core.units import SECOND_US

ALIKE = 0.5
"""Likeness of the edges of one view in different pictures."""
SETTLED_US, _LEARN_US = 60 * SECOND_US, 300 * SECOND_US
_SAME_LIGHT = 1.6
"""Greatest ratio of brightness. With other light, another view is learnt without a report."""
_VERSION = 1
"""Raise it if a measure changes its meaning: views of other versions are learnt anew."""
_HEADER = struct.Struct("<B2q5d2I")


@dataclass(slots=True)
class SceneView:
    """What a camera shows, averaged over some minutes."""

    edges: Edges
    brightness: float
    spread: float
    detail: float
    since_us: int
    likeness: float = 1.0
    """Mean likeness of new pictures to the view. It stays low for a camera that patrols."""
    sharpness: float = 0.0
    size: tuple[int, ...] = ()

    @classmethod
    def of(cls, scene: SceneFeatures, at_us: int) -> SceneView:
        """The view of a single picture."""
        return cls(scene.edges, scene.brightness, scene.spread, scene.detail, at_us)

    def rate(self, at_us: int, elapsed_us: int) -> float:
        """The weight of a new picture; a young view is the mean of its pictures."""
        return min(1.0, elapsed_us / min(_LEARN_US, at_us - self.since_us + elapsed_us))

    def learn(self, scene: SceneFeatures, likeness: float, rate: float) -> None:
        """Add a picture with a weight."""
        self.edges = blend_edges(self.edges, scene.edges, rate)
        self.brightness += rate * (scene.brightness - self.brightness)
        self.spread += rate * (scene.spread - self.spread)
        self.detail += rate * (scene.detail - self.detail)
        self.likeness += rate * (likeness - self.likeness)

    def has_light_of(self, scene: SceneFeatures) -> bool:
        """Whether a picture is about as bright."""
        return 1 / _SAME_LIGHT < (scene.brightness + 1) / (self.brightness + 1) < _SAME_LIGHT

    def is_settled(self, at_us: int) -> bool:
        """Whether it has been seen long enough, and stands still."""
        return at_us - self.since_us >= SETTLED_US and self.likeness >= ALIKE


def pack_view(view: SceneView, blurred_since_us: int) -> bytes:
    """A view in 7 kB, with the start of a lasting `out_of_focus`, or 0."""
    measures = view.brightness, view.spread, view.detail, view.likeness, view.sharpness
    size = view.size or (0, 0)
    header = _HEADER.pack(_VERSION, view.since_us, blurred_since_us, *measures, *size)
    return header + view.edges.astype("<f2").tobytes()


def unpack_view(packed: bytes) -> tuple[SceneView, int] | None:
    """The arguments of `pack_view`; None for other bytes."""
    if len(packed) != _HEADER.size + 2 * _edge_count() or packed[0] != _VERSION:
        return None
    _, since_us, blurred_since_us, *measures, rows, columns = _HEADER.unpack_from(packed)
    brightness, spread, detail, likeness, sharpness = measures
    edges = np.frombuffer(packed, "<f2", offset=_HEADER.size).astype(np.float32)
    size = (rows, columns) if rows else ()
    view = SceneView(edges, brightness, spread, detail, since_us, likeness, sharpness, size)
    return view, blurred_since_us


@cache
def _edge_count() -> int:
    return len(measure_scene(np.zeros((HEIGHT, WIDTH), np.uint8)).edges)
