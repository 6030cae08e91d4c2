"""Adapts the interval at which a quiet camera is checked to how well its packets show objects."""

from dataclasses import dataclass

MORE_OFTEN_US = 2_000_000
"""After its packets have missed an object, a quiet camera's check interval is shorter by this."""
STEP_US = 6_000_000
"""Each step of reliability makes a quiet camera's check interval longer by this."""
MAX_STEPS = 2
"""The most steps by which the check interval grows."""
ANNOUNCED_PER_STEP = 6
"""Objects in a row that a camera's packets must announce to earn one step. One quiet window in
seven counts as busy, so a single object may be announced by chance."""


@dataclass(slots=True)
class PacketReliability:
    """Sets how often a quiet camera is checked, by how well its packets have announced objects.

    An object is announced if the packet sizes showed activity when it came into a quiet scene. A
    camera whose objects are announced needs fewer checks. If only the regular check found an
    object, the camera is checked more often. A camera without any object so far keeps the usual
    interval.
    """

    _announced: int = 0
    """Number of objects announced in a row; a missed object sets it to a negative value."""

    @property
    def extra_wait_us(self) -> int:
        """The time to add to the usual check interval; negative after a missed object."""
        if self._announced < 0:
            return -MORE_OFTEN_US
        return min(self._announced // ANNOUNCED_PER_STEP, MAX_STEPS) * STEP_US

    def record_object(self, *, was_announced: bool) -> None:
        """Record that a moving object has come into a quiet scene."""
        self._announced = self._announced + 1 if was_announced else -ANNOUNCED_PER_STEP
