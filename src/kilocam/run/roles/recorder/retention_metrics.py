"""Metrics of the retention in a recorder process."""

from collections.abc import Callable

from kilocam.cameras.recorders.retention import RecorderRetention
from kilocam.core.metrics import ReadLabelled
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.recording.log import LogWriter
from kilocam.run.supervisor.role_process import RoleProcess


def show_retention_metrics(
    child: RoleProcess, retention: RecorderRetention, writer: LogWriter
) -> None:
    """Register the metrics; only the recorder that deletes has values."""

    def of_report(read: Callable[[StorageReport], float | None]) -> ReadLabelled:
        def samples() -> list[tuple[tuple[()], float]]:
            value = read(retention.report) if retention.report else None
            return [] if value is None else [((), value)]

        return samples

    metrics = child.metrics("retention")
    metrics.watch_gauges(
        "short",
        "1 if footage goes, or will go, earlier than its rule says.",
        (),
        of_report(lambda report: bool(report.warning)),
    )
    metrics.watch_gauges(
        "fits_seconds",
        "Age that footage can reach on the disks of the machine.",
        (),
        of_report(lambda report: report.fits_us and report.fits_us / 1e6),
    )
    metrics.watch_gauges(
        "promised_seconds",
        "Longest retention of the recorded cameras.",
        (),
        of_report(lambda report: report.promised_us / 1e6),
    )
    metrics.watch_gauges(
        "used_bytes", "Footage on the disks.", (), of_report(lambda report: report.used_bytes)
    )
    metrics.watch_gauges(
        "capacity_bytes",
        "Space that footage may take on the disks.",
        (),
        of_report(lambda report: report.capacity_bytes),
    )
    metrics.watch_gauges(
        "waiting_files",
        "Files that are not thinned because their events are not known.",
        (),
        of_report(lambda _: retention.thinning.waiting_files),
    )
    metrics.watch_counter(
        "deleted_early_bytes",
        "Footage that was deleted for space before its time.",
        lambda: usage.early.bytes if (usage := writer.retention.usage) else 0,
    )
