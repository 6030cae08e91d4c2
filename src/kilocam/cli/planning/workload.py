"""Turns cameras and viewers into CPU time and traffic."""

import math
from collections.abc import Callable
from dataclasses import dataclass

from kilocam.cli.planning import costs
from kilocam.cli.planning.costs import LOAD
from kilocam.core.units import DAY_S


@dataclass(frozen=True, slots=True, kw_only=True)
class Demand:
    """What the installation has to do; see `kilocam plan --help`."""

    cameras: int
    bits_per_s: float
    """Of one main stream, like `codec` and `size`."""
    codec: str
    size: tuple[int, int] | None
    """Width and height; None if they are not known."""
    sub_stream: bool
    days: float
    viewers: int
    busy_percent: float
    playback_percent: float
    local_days: float | None
    """Days on the disks if an object store has all days; None without an object store."""

    @property
    def mbits(self) -> float:
        """The bit rate of one main stream in Mbit/s."""
        return self.bits_per_s / 1e6

    @property
    def picture_size(self) -> tuple[int, int]:
        """`size`, or else a usual one for the bit rate."""
        usual = [size for mbits, size in costs.SIZE_BY_MBITS.items() if mbits <= self.mbits]
        return self.size or usual[-1]

    @property
    def has_large_pictures(self) -> bool:
        """Whether the main streams have at least `costs.LARGE_PIXELS`."""
        return math.prod(self.picture_size) >= costs.LARGE_PIXELS

    @property
    def has_large_analysis(self) -> bool:
        """Whether large pictures are analysed, so that predicted frames check quiet cameras."""
        return not self.sub_stream and self.has_large_pictures

    @property
    def sub_bits_per_s(self) -> float:
        """The bit rate of one sub stream; 0 without them."""
        return costs.SUB_STREAM_MBITS * 1e6 if self.sub_stream else 0

    @property
    def written_bytes_per_s(self) -> float:
        """Footage of all cameras, with sub streams."""
        return self.cameras * (self.bits_per_s + self.sub_bits_per_s) / 8

    @property
    def read_bytes_per_s(self) -> float:
        """Footage for all viewers."""
        return self.viewers * self.bits_per_s / 8

    @property
    def playing(self) -> float:
        """Viewers of stored footage."""
        return self.viewers * self.playback_percent / 100

    def terabytes(self, days: float) -> float:
        """The terabytes that the footage of this number of days takes."""
        bit_days = self.bits_per_s * days + self.sub_bits_per_s * min(days, costs.SUB_STREAM_DAYS)
        return self.cameras * bit_days / 8 * DAY_S * costs.STORAGE_OVERHEAD / 1e12


class Workload:
    """Cores that each role uses in the whole installation, and the traffic between them.

    Args:
        demand: the cameras and viewers.
        api_machines: gives the number of machines for a number of API processes.
    """

    def __init__(self, demand: Demand, api_machines: Callable[[int], int]) -> None:
        self.demand = demand
        self._api_machines = api_machines
        mbits, busy = demand.mbits, demand.busy_percent / 100
        self.workers = demand.cameras * _worker_cores(demand)
        analyses = _analyses_per_s(busy) / _analyses_per_s(costs.MEASURED_BUSY)
        self.scheduling = demand.cameras * costs.SCHEDULING.at(mbits) * analyses
        self.services = demand.cameras * costs.SERVICES.at(mbits)

        self.apis = self._count_api_processes()
        self.api = self.apis * self._api_cores(self.apis)
        self.followers = self.apis * self._cameras_shown(self.apis)
        """Connections that bring live packets from recorders to API processes."""

        self.recorder = demand.cameras * _recorder_cores(demand)
        self.recorder += self.followers * costs.LIVE_SENDING.at(mbits)
        self.recorders = max(
            enough(self.recorder, LOAD), enough(self.followers, costs.MAX_RECORDER_FOLLOWERS)
        )
        self.relay = self.followers * costs.LIVE_RELAY.at(mbits)
        self.relay += demand.playing * costs.PLAYBACK_SENDING.at(mbits)

        # Analysis reads the footage of busy cameras, and a third of that of quiet ones.
        analysed = demand.cameras * (1 + 2 * busy) / 3
        self.analysed_bits_per_s = analysed * (demand.sub_bits_per_s or demand.bits_per_s)
        shown_bits_per_s = (self.followers + demand.playing) * demand.bits_per_s
        self.sent_bits_per_s = shown_bits_per_s + self.analysed_bits_per_s
        """From recorders to other roles."""
        copies = 0 if demand.local_days is None else demand.cameras
        self.copied_bits_per_s = copies * demand.bits_per_s

    def _cameras_shown(self, processes: int) -> float:
        """Cameras that one API process shows live.

        The viewers of a camera get the same machine, but any of its processes: they share a port.
        """
        demand = self.demand
        live = (demand.viewers - demand.playing) / processes
        return min(live, max(1, demand.cameras / min(processes, self._api_machines(processes))))

    def _api_cores(self, processes: int) -> float:
        demand, cameras = self.demand, self._cameras_shown(processes)
        sharing = (demand.viewers - demand.playing) / processes - cameras
        return (
            cameras * costs.LIVE_CAMERA.at(demand.mbits)
            + sharing * costs.LIVE_VIEWER.at(demand.mbits)
            + demand.playing / processes * costs.PLAYBACK.at(demand.mbits)
        )

    def _count_api_processes(self) -> int:
        """An API process uses one core at most."""
        processes = enough(self.demand.viewers, costs.MAX_API_VIEWERS)
        while self._api_cores(processes) > LOAD:
            processes += 1 + processes // 200
        return processes


def enough(amount: float, capacity: float) -> int:
    """How many of a capacity hold an amount; one at least."""
    return max(1, math.ceil(amount / capacity - 1e-9))


def _recorder_cores(demand: Demand) -> float:
    """For one camera."""
    by_bytes = demand.bits_per_s / 8 / costs.RECORDER_BYTES_PER_S
    cores = max(by_bytes, costs.RECORDING.at(demand.mbits))
    cores *= 1 if demand.local_days is None else costs.COPY_OVERHEAD
    return cores + (costs.SUB_STREAM_RECORDING if demand.sub_stream else 0)


def _worker_cores(demand: Demand) -> float:
    """For one camera."""
    key_s, predicted_s = _decoding_s(demand.codec, demand.picture_size)
    comparing = 0.0
    if demand.sub_stream:
        comparing = key_s / costs.SUB_STREAM_COMPARISON_INTERVAL_S
        key_s, _ = _decoding_s(costs.SUB_STREAM_CODEC, costs.SUB_STREAM_SIZE)
    if demand.has_large_analysis:
        quiet = predicted_s / costs.QUIET_INTERVAL_S + key_s / costs.QUIET_KEY_FRAME_INTERVAL_S
        busy = (key_s + costs.LARGE_DETECTION_S) / costs.BUSY_INTERVAL_S
    else:
        quiet = key_s / costs.QUIET_INTERVAL_S
        busy = (key_s + costs.SMALL_DETECTION_S) / costs.BUSY_INTERVAL_S
    share = demand.busy_percent / 100
    overhead = costs.SUB_STREAM_OVERHEAD if demand.sub_stream else costs.WORKER_OVERHEAD
    return overhead * (share * busy + (1 - share) * quiet + comparing)


def _decoding_s(codec: str, size: tuple[int, int]) -> tuple[float, float]:
    """CPU time of a key frame and of a predicted frame."""
    measured = costs.DECODING[codec]
    factor = math.prod(size) / math.prod(measured.size)
    return factor * measured.key_frame_s, factor * measured.predicted_frame_s


def _analyses_per_s(busy: float) -> float:
    return busy / costs.BUSY_INTERVAL_S + (1 - busy) / costs.QUIET_INTERVAL_S
