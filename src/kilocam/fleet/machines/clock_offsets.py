"""Finds the machines whose clock is wrong."""

from kilocam.fleet.machines.view import MachinesView


def clock_offsets(view: MachinesView) -> dict[str, int]:
    """How far the clock of each machine is ahead of the installation's time.

    That time is the median of all clocks, with that of the queue as one of them. So one wrong clock
    is outvoted, wherever it is. Machines that are away count, too: a failure must not shift the
    time. A machine that is alone is right.
    """
    offsets = {
        name: report.clock_offset_us
        for name, report in view.reports.items()
        if report.clock_offset_us is not None
    }
    if not offsets:
        return {}
    votes = sorted([*offsets.values(), 0] if len(view.reports) > 1 else offsets.values())
    median = min(votes[(len(votes) - 1) // 2], votes[len(votes) // 2], key=abs)
    return {name: offset_us - median for name, offset_us in offsets.items()}
