"""Metrics of a recorder process. They read counters in memory, and never touch a disk."""

from collections.abc import Callable, Iterable

from kilocam.cameras.recorders.recorded_cameras import RecordedCameras
from kilocam.recording.log import DiskStatus, LogWriter
from kilocam.run.supervisor.role_process import RoleProcess


def show_recorder_metrics(child: RoleProcess, cameras: RecordedCameras, writer: LogWriter) -> None:
    """Register the metrics of cameras and disks."""

    def by_disk(read: Callable[[DiskStatus], float]) -> Iterable[tuple[tuple[str], float]]:
        # Numbers instead of paths, because the tokens of all tenants can read metrics.
        return [((str(n),), read(disk)) for n, disk in enumerate(writer.status().disks)]

    metrics = child.metrics("recorder")
    metrics.watch_gauge(
        "cameras", "Cameras that this process has to record.", lambda: cameras.cameras
    )
    metrics.watch_gauge(
        "cameras_recording", "Cameras that send footage.", lambda: cameras.recording
    )
    metrics.watch_gauge(
        "sub_streams_failed",
        "Cameras whose sub stream is down or cannot be analysed.",
        lambda: cameras.failed_sub_streams,
    )
    metrics.watch_gauge(
        "lag_seconds",
        "Delay in reading the cameras' sockets.",
        lambda: max(0, cameras.ingest.lag_us) / 1e6,
    )
    metrics.watch_counter(
        "lost_packets", "Packets of cameras that UDP has lost.", lambda: cameras.ingest.lost_packets
    )
    metrics.watch_counters(
        "stored_bytes",
        "Bytes written; `disk` is the position in `storage.path`, from 0.",
        ("disk",),
        lambda: by_disk(lambda disk: disk.stored_bytes),
    )
    metrics.watch_counters(
        "dropped_pieces",
        "Pieces of footage that were lost because the disk did not take them in time.",
        ("disk",),
        lambda: by_disk(lambda disk: disk.dropped),
    )
    metrics.watch_gauges(
        "buffer_bytes",
        "Footage that waits in memory for the disk.",
        ("disk",),
        lambda: by_disk(lambda disk: disk.ring_bytes),
    )
    metrics.watch_gauges(
        "disk_failed",
        "1 while the disk cannot be written.",
        ("disk",),
        lambda: by_disk(lambda disk: bool(disk.error)),
    )
