"""What the analysis of states needs of the database; `kilocam.run.roles` passes in the stores."""

from collections.abc import Sequence
from typing import Protocol

from kilocam.core import CameraKey, Gap, Span
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.state_boxes import (
    PresentState,
    StateBox,
    StateDoubt,
    StateExample,
    TaughtBox,
)
from kilocam.events.visual_search.states.periods import StatePeriod, StateSpan


class StateBoxStorage(Protocol):
    """Implemented by `events.state_boxes.store.StateBoxStore`."""

    async def picture(self, tenant: str, box_id: str, at_us: int) -> bytes | None:
        """The JPEG of an example."""

    async def renew_example(self, tenant: str, box_id: str, example: StateExample) -> None:
        """Replace the embedding of an example."""

    async def taught_box(self, key: CameraKey, box_id: str) -> TaughtBox:
        """One box with its examples and words."""

    async def add_doubt(self, tenant: str, box_id: str, doubt: StateDoubt) -> None:
        """Ask users about a picture."""


class StatePeriodStorage(Protocol):
    """Implemented by `visual_search.states.period_store.StatePeriodStore`."""

    async def periods(
        self, key: CameraKey, box: StateBox, from_us: int, to_us: int
    ) -> list[StatePeriod]:
        """Those that begin in a range, and the one before; the oldest first."""

    async def record(
        self,
        key: CameraKey,
        box: StateBox,
        spans: Sequence[StateSpan],
        present: PresentState,
        gaps: Sequence[Gap],
    ) -> bool:
        """Store what live analysis has seen; False if the camera has a fault, so nothing counts."""

    async def faults(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """The times in which a camera's pictures say nothing about its boxes."""

    async def quiet_steps(self, key: CameraKey, from_us: int, to_us: int, step_us: int) -> set[int]:
        """The starts of the steps in which analysis has seen no change."""

    async def objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections in order of time."""
