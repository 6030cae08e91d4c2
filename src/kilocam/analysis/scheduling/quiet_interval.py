"""Sets how often a quiet camera is analysed, by how well its packets have announced objects.

Each moving object that comes into a quiet scene is an audit. If the packets stood out by then, they
alone would have been enough. If the regular analysis found it, they have failed. A camera in which
nothing has happened yet has proved nothing, and keeps the usual interval.
"""

from dataclasses import dataclass

MORE_OFTEN_US = 2_000_000
"""The interval is so much shorter after a failure."""
STEP_US, MAX_STEPS = 6_000_000, 2
ANNOUNCED_PER_STEP = 6
"""Objects in a row that make the interval one step longer. One quiet window in seven stands out, so
a single object may be announced by chance."""


@dataclass(slots=True)
class PacketReliability:
    """The audit of one camera's packets."""

    _announced: int = 0
    """Objects in a row that were announced; after a failure it begins below 0."""

    @property
    def extra_wait_us(self) -> int:
        """What is added to the usual interval."""
        if self._announced < 0:
            return -MORE_OFTEN_US
        return min(self._announced // ANNOUNCED_PER_STEP, MAX_STEPS) * STEP_US

    def record_object(self, *, was_announced: bool) -> None:
        """Record that a moving object has come into a quiet scene."""
        self._announced = self._announced + 1 if was_announced else -ANNOUNCED_PER_STEP
