"""Counts the windows of each camera; analysed + skipped + pending = offered at any time."""

from collections import defaultdict

from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.types import PendingWindow, WindowCounts, to_window
from kilocam.analysis.types import PIPELINE_VERSION
from kilocam.events.kinds.analysis_results import SkippedWindow, SkipReason

_SKIPPED_NAMES = {reason: f"skipped_{reason}" for reason in SkipReason}


class WindowCounters:
    """Counters of all cameras of a scheduler."""

    def __init__(self) -> None:
        self.totals: defaultdict[str, int] = defaultdict(int)
        """Sums over all cameras: `offered`, `looked` (analysed), `pending`, `skipped_...`."""
        self.skipped: list[SkippedWindow] = []
        """Skipped windows that are not stored yet."""

    def record_offered(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        """Count a new window."""
        camera.unsettled.add(pending.start_us)
        camera.latest_us = max(camera.latest_us, pending.start_us)
        camera.counts.offered += 1
        camera.counts.pending += 1
        self.totals["offered"] += 1
        self.totals["pending"] += 1

    def record_analysed(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        """Count an analysed window."""
        self._close(camera, pending)
        camera.counts.looked += 1
        self.totals["looked"] += 1

    def record_skipped(
        self, camera: CameraQueueState, pending: PendingWindow, reason: SkipReason
    ) -> None:
        """Count a skipped window."""
        self._close(camera, pending)
        camera.counts.skipped[reason] = camera.counts.skipped.get(reason, 0) + 1
        self.totals[_SKIPPED_NAMES[reason]] += 1
        self.skipped.append(
            SkippedWindow(
                window=to_window(camera.key, pending),
                version=PIPELINE_VERSION,
                partition=camera.partition,
                position=pending.position,
                reason=reason,
            )
        )

    def drain_skipped(self) -> list[SkippedWindow]:
        """Return and remove the windows skipped since the last call."""
        skipped, self.skipped = self.skipped, []
        return skipped

    def remove_camera(self, camera: CameraQueueState) -> None:
        """Subtract the counts of a camera from the totals, after its lease has ended."""
        for name, count in named_counts(camera.counts).items():
            self.totals[name] -= count

    def _close(self, camera: CameraQueueState, pending: PendingWindow) -> None:
        camera.settle(pending.start_us)
        camera.counts.pending -= 1
        self.totals["pending"] -= 1


def named_counts(counts: WindowCounts) -> dict[str, int]:
    """The counts of a camera by their names in `WindowCounters.totals`."""
    skipped = {_SKIPPED_NAMES[reason]: count for reason, count in counts.skipped.items()}
    return dict(skipped, offered=counts.offered, looked=counts.looked, pending=counts.pending)
