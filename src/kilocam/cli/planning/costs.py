"""What Kilocam uses for one camera and one viewer.

Each measured value names its benchmark. CPU time is in cores of the machine that
docs/explanation/performance.md describes.
"""

from dataclasses import dataclass

SMALL_MBITS, LARGE_MBITS = 0.256, 4.0
"""The bit rates of the measurements."""


@dataclass(frozen=True, slots=True)
class Cost:
    """Cores at two bit rates; a straight line gives those at all others."""

    small: float
    large: float

    def at(self, mbits: float) -> float:
        """Cores at this bit rate. Less than the small bit rate saves nothing."""
        slope = max(0.0, self.large - self.small) / (LARGE_MBITS - SMALL_MBITS)
        return self.small + slope * max(0.0, mbits - SMALL_MBITS)


@dataclass(frozen=True, slots=True, kw_only=True)
class DecodingCost:
    """CPU time for one frame of a size. At other sizes it follows the number of pixels."""

    name: str
    size: tuple[int, int]
    key_frame_s: float
    predicted_frame_s: float


# Measured on single frames.
DECODING = {
    "h264": DecodingCost(
        name="H.264", size=(1920, 1080), key_frame_s=0.0177, predicted_frame_s=0.005
    ),
    "h265": DecodingCost(
        name="H.265", size=(2560, 1440), key_frame_s=0.070, predicted_frame_s=0.012
    ),
}
SMALL_DETECTION_S, LARGE_DETECTION_S = 0.011, 0.035
"""What a key frame with people costs beside its decoding. One core analyses 77 such windows a
second at 640x360 (`kilocam bench analyse`), and 19 at 1920x1080 (`bench.analysis_cost`)."""

# Measured by `python -m bench.curve`.
CAPACITY, CAPACITY_MBITS = 98, 1.5
"""Mostly quiet cameras of H.264 and 1920x1080 among which `MEASURED_CORES` still find visits."""

# Measured with running cameras on a full machine: `python -m bench.capacity` has the small ones and
# `bench.real_cameras` the large ones, both with 3 % busy.
MEASURED_CAMERAS = {
    ("h264", (640, 360)): 2000,
    ("h264", (1920, 1080)): 400,
    ("h265", (2560, 1440)): 200,
}
"""By codec and size. The large ones also ran with sub streams."""
MEASURED_BUSY = 0.03
MEASURED_CORES = 2
WORKER_OVERHEAD, SUB_STREAM_OVERHEAD = 1.3, 2.8
"""The workers' measured time over that of the frames above. The rest is reading, and further
analyses of quiet cameras. A sub stream has more bits than a small camera, and is aligned."""
SCHEDULING = Cost(0.00015, 0.00023)
"""In the analyst process."""
SERVICES = Cost(0.19 / 2000, 0.0005)
"""Queue, database, control and all other processes."""
RECORDER_BYTES_PER_S = 580e6
"""For each core of CPU time."""
RECORDING = Cost(0.00014, LARGE_MBITS * 1e6 / 8 / RECORDER_BYTES_PER_S)
"""Below 4 Mbit/s a byte costs more, because each camera has a cost of its own."""
SUB_STREAM_RECORDING = 0.0004
"""What a sub stream adds in the recorder."""

# Measured by `python -m bench.sizing`.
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
MAX_MEASURED_VIEWERS = 72

# Measured in the database.
EVENT_BYTES = 2300
OPEN_WINDOW_BYTES, FOLDED_WINDOW_BYTES_PER_DAY = 25e6, 1e6
"""Of one camera, at most: the windows that are not folded yet, and those of a closed day."""

# Rules of the program. Those for the number of processes are in `core/machine/limits.py`.
BUSY_INTERVAL_S, QUIET_INTERVAL_S = 2, 6
"""Between two analyses of a camera."""
LARGE_PIXELS = 1280 * 720
"""From this size on, a quiet camera is checked by a predicted frame, and detection costs more."""
QUIET_KEY_FRAME_INTERVAL_S = 30
"""Such a camera's key frames are decoded each 30 to 60 s."""
SUB_STREAM_COMPARISON_INTERVAL_S = 900
SUB_STREAM_DAYS = 75 / 60 / 24
MAX_API_VIEWERS = 500
MAX_RECORDER_FOLLOWERS = 256
MAX_RELAYED_FOLLOWERS = 4096

# Assumed.
SIZE_BY_MBITS = {
    0: (640, 360),
    0.6: (1280, 720),
    1.5: (1920, 1080),
    5: (2560, 1440),
    8: (3840, 2160),
}
"""The size of cameras from each bit rate on, if none is given."""
SUB_STREAM_CODEC, SUB_STREAM_SIZE, SUB_STREAM_MBITS = "h264", (640, 360), 0.4
LOAD = 0.6
"""Share of a core, a network link or a disk's speed that a plan uses. The rest is for peaks."""
MAX_DATABASE_CONNECTIONS = 5000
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
BASE_GB, DATABASE_GB = 1.0, 4.0
"""Memory of a system, and of the database of 1000 cameras."""
DISK_BUFFER_GB = 0.067
