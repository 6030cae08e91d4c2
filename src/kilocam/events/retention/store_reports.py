"""What each machine reports about its copies in the object store.

With it the page can name a problem of the store without asking the store.
"""

from kilocam.core.units import format_size
from kilocam.fleet.reports import Report


class StoreReport(Report):
    """The id is the name of the machine."""

    KIND = "object store report"
    FILE = "object-store.json"

    stored_bytes: int | None = None
    """Footage of all machines in the store; None before the store has answered."""
    waiting_bytes: int = 0
    """Footage of this machine that has no copy yet, also in open files."""
    problem: str = ""
    store: str = ""
    """Its folder or address."""
    free_bytes: int | None = None
    """None if the store does not tell, or does not answer."""


def store_problems(reports: list[StoreReport]) -> list[str]:
    """One line for each machine that has a problem; it names the machine if there are several."""
    return [
        f"machine {report.id}: {report.problem}" if len(reports) > 1 else report.problem
        for report in reports
        if report.problem
    ]


def store_summary(reports: list[StoreReport]) -> str:
    """How much footage the store has, and how much waits; empty while that is unknown."""
    known = [report for report in reports if report.stored_bytes is not None]
    if not known:
        return ""
    stored = max(known, key=lambda report: report.at_us).stored_bytes or 0
    waiting = sum(report.waiting_bytes for report in reports)
    text = f"The object store has {format_size(stored)} of footage"
    return f"{text}; {format_size(waiting)} wait for their copy." if waiting else f"{text}."
