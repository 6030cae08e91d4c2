"""What holds for a scheduler after each call."""

from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import WindowQueue
from kilocam.analysis.scheduling.window_counters import named_counts


def check_invariants(scheduler: Scheduler) -> None:
    """Check that every window is counted once and stored in exactly one place."""
    rest = scheduler.totals
    for camera in scheduler._queues.cameras.values():
        pending_starts = [p.start_us for p in camera.backlog]
        assert pending_starts == sorted(pending_starts)
        pending_starts += [p.start_us for p in (*camera.unchecked, camera.newest) if p]
        if (job := camera.in_flight) and job.queue is not WindowQueue.FOLLOW_UP:
            pending_starts.append(job.pending.start_us)
        starts, counts = set(pending_starts), camera.counts
        assert starts == camera.unsettled
        assert len(starts) == len(pending_starts) == counts.pending
        starts.update(camera.settled)
        assert len(starts) == len(pending_starts) + len(camera.settled)
        assert counts.looked + sum(counts.skipped.values()) + counts.pending == counts.offered
        for name, count in named_counts(counts).items():
            rest[name] -= count
    assert not any(rest.values())
