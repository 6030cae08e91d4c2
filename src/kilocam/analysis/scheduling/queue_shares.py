"""Divides the workers' time between live queue and backlog; an empty one saves up no time."""

from kilocam.analysis.scheduling.types import WindowQueue


class QueueShares:
    """The backlog earns time while the live queue works, at the share of that moment."""

    def __init__(self) -> None:
        self._earned_us = 0.0

    @property
    def backlog_is_due(self) -> bool:
        """Whether the backlog has used less than its share."""
        return self._earned_us > 0

    def spend(self, queue: WindowQueue, cost_us: float, share: float) -> None:
        """Add to the time of a queue; a negative value corrects an estimate."""
        self._earned_us += (
            -cost_us if queue is WindowQueue.BACKLOG else cost_us * share / (1 - share)
        )

    def even_out(self, busy: WindowQueue) -> None:
        """Forget what the other queue has left unused, because that queue is empty."""
        self._earned_us = (min if busy is WindowQueue.LIVE else max)(self._earned_us, 0.0)
