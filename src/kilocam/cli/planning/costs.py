"""What Kilocam uses for one camera and one viewer.

Measured values are those of docs/explanation/performance.md: change them together. CPU time
is in cores of the machine that is described there.
"""

from dataclasses import dataclass

SMALL_MBITS, FULL_HD_MBITS = 0.256, 2.0
"""The bit rates that stand for 640x360 and 1920x1080 in the measurements of analysis."""


@dataclass(frozen=True, slots=True)
class Cost:
    """Cores at two bit rates; a straight line gives those at all others."""

    small: float
    large: float
    large_mbits: float = 4.0

    def at(self, mbits: float) -> float:
        """Cores at this bit rate. Less than the small bit rate saves nothing."""
        slope = max(0.0, self.large - self.small) / (self.large_mbits - SMALL_MBITS)
        return self.small + slope * max(0.0, mbits - SMALL_MBITS)


# Measured by `python -m bench.sizing`; the first one by `kilocam bench record`.
RECORDING = Cost(0.00014, 0.0017)
LIVE_CAMERA = Cost(0.017, 0.025)
"""In the API process, for the first viewer of a camera."""
LIVE_VIEWER = Cost(0.0013, 0.0015)
"""In the API process, for each further viewer of that camera."""
LIVE_SENDING = Cost(0.0038, 0.0052)
"""In the recorder, for each API process that shows a camera."""
LIVE_RELAY = Cost(0.0056, 0.0089)
"""The same in the footage server, which passes the packets to another machine."""
PLAYBACK = Cost(0.0045, 0.013)
"""In the API process, for a viewer of stored footage."""
PLAYBACK_SENDING = Cost(0.0024, 0.0058)
"""The same in footage server and recorder."""
MAX_MEASURED_MBITS = 4.0
MAX_MEASURED_VIEWERS = 72

# Measured by `kilocam bench analyse` and `python -m bench.analysis_cost`, as windows a second.
# A quiet camera is analysed every 6 s, a busy one every 2 s. `python -m bench.capacity` used 1.5
# times that, for reading, scheduling and storing; the figures of 1920x1080 need a quarter more.
QUIET_ANALYSIS = Cost(1.5 / 6 / 539, 1.25 / 6 / 71, FULL_HD_MBITS)
BUSY_ANALYSIS = Cost(1.5 / 2 / 77, 1.25 / 2 / 26, FULL_HD_MBITS)
"""With key frames only. Spare time goes into more pictures."""

# Measured by `python -m bench.capacity` and `kilocam bench search`.
SERVICES_PER_CAMERA = 0.19 / 2000
"""Queue, database and control."""
MAX_MEASURED_CAMERAS = 2000
EVENT_BYTES = 2300

# Limits of the program.
ANALYST_CORES = 2
"""Object detection of one analyst process uses no more."""
ENRICHMENT_CORES = 1
"""OCR, speech, embeddings and captions of one analyst process, at most."""
MAX_RECORDERS = 64
MAX_API_VIEWERS = 500
MAX_RECORDER_FOLLOWERS = 256
MAX_RELAYED_FOLLOWERS = 4096

# Assumed.
LOAD = 0.6
"""Share of a core, a network link or a disk's speed that a plan uses. The rest is for peaks."""
DISK_FILL = 0.9
STORAGE_OVERHEAD = 1.02
"""Headers of packets and records, and indexes."""
COPY_OVERHEAD = 4 / 3
"""Copies to the object store may add a third to the cost of recording."""
DISK_BYTES_PER_S = 150e6
DISK_READS_PER_S = 150
VIEWER_READS_PER_S = 2
"""The cameras of a disk share one file, so each half second of a camera is a read of its own."""
EVENTS_PER_BUSY_DAY = 20_000
"""Events of a camera that shows people or vehicles all day."""
BASE_GB, RECORDER_GB, ANALYST_GB, API_GB, DATABASE_GB = 1.0, 0.25, 2.0, 0.5, 4.0
"""Memory of a system, and of one process of each kind."""
DISK_BUFFER_GB = 0.067
