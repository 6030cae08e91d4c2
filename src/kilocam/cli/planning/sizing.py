"""Turns cameras and viewers into processes, machines, disks and network."""

import math
from dataclasses import dataclass

from kilocam.cli.planning import costs
from kilocam.cli.planning.costs import LOAD
from kilocam.core.ids import PARTITIONS
from kilocam.core.units import DAY_S

_LINKS_GBIT = (1, 2.5, 10, 25, 40, 100, 200, 400, 800)
_ENGINE_MACHINES = 3
"""NATS and Patroni need a majority."""
_EQUAL_MACHINES = (1, *range(_ENGINE_MACHINES, 9))


@dataclass(frozen=True, slots=True, kw_only=True)
class Demand:
    """What the installation has to do; see `kilocam plan --help`."""

    cameras: int
    bits_per_s: float
    days: float
    viewers: int
    busy_percent: float
    playback_percent: float
    local_days: float | None
    """Days on the disks if an object store has all days; None without an object store."""

    @property
    def mbits(self) -> float:
        """The bit rate of one camera in Mbit/s."""
        return self.bits_per_s / 1e6

    @property
    def written_bytes_per_s(self) -> float:
        """Footage of all cameras."""
        return self.cameras * self.bits_per_s / 8

    @property
    def read_bytes_per_s(self) -> float:
        """Footage for all viewers."""
        return self.viewers * self.bits_per_s / 8

    @property
    def playing(self) -> float:
        """Viewers of stored footage."""
        return self.viewers * self.playback_percent / 100

    def terabytes(self, days: float) -> float:
        """Stored footage of so many days."""
        return self.written_bytes_per_s * DAY_S * days * costs.STORAGE_OVERHEAD / 1e12


@dataclass(frozen=True, slots=True, kw_only=True)
class Hardware:
    """The largest machine, and the prices of storage."""

    cores: int
    network_bits_per_s: float
    disk_slots: int
    disk_tb: float
    disk_price_per_tb: float
    store_price_per_tb_month: float


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineGroup:
    """Equal machines; all values but `count` and `spare` are those of one machine."""

    task: str
    count: int
    spare: int
    """So many of them may fail without overloading the others."""
    processes: dict[str, int]
    cores: int
    memory_gb: int
    network_gbit: float
    disks: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class StoragePlan:
    """Footage, disks and prices."""

    footage_tb: float
    on_disks_tb: float
    disks: int
    disk_tb: float
    disks_limited_by: str
    disks_price: float
    object_store_price_per_month: float
    """For all footage, whether the plan uses an object store or not."""
    events_gb: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """The hardware for a demand."""

    machines: tuple[MachineGroup, ...]
    storage: StoragePlan
    cores_used: dict[str, float]
    analysed_share: float
    """Below 1 if all possible analyst processes together are too few."""


def make_plan(demand: Demand, hardware: Hardware) -> Plan:
    """One machine or a few equal ones if that is enough; else machines for each role."""
    load = _Load(demand)
    disks, limited_by = _count_disks(demand, hardware)
    tried = (_equal_machines(load, hardware, disks, count) for count in _EQUAL_MACHINES)
    equal = next(filter(None, tried), None)
    machines = (equal,) if equal else _several_machines(load, hardware, disks)
    disks = sum(group.disks * group.count for group in machines)
    on_disks_tb = demand.terabytes(_days_on_disks(demand))
    disk_tb = hardware.disk_tb
    if disks == 1:  # a shop needs no disk of the largest size
        disk_tb = min(disk_tb, _power_of_two(on_disks_tb / costs.DISK_FILL))
    footage_tb = demand.terabytes(demand.days)
    busy_days = demand.cameras * demand.busy_percent / 100 * demand.days
    storage = StoragePlan(
        footage_tb=footage_tb,
        on_disks_tb=on_disks_tb,
        disks=disks,
        disk_tb=disk_tb,
        disks_limited_by=limited_by,
        disks_price=disks * disk_tb * hardware.disk_price_per_tb,
        object_store_price_per_month=footage_tb * hardware.store_price_per_tb_month,
        events_gb=busy_days * costs.EVENTS_PER_BUSY_DAY * costs.EVENT_BYTES / 1e9,
    )
    cores_used = {
        "recorder": load.recorder + (0 if equal and equal.count == 1 else load.relay),
        "analyst": load.analysis,
        "api": load.api,
        "database_and_queue": load.services,
    }
    return Plan(
        machines=machines,
        storage=storage,
        cores_used=cores_used,
        analysed_share=min(1.0, PARTITIONS * costs.ANALYST_CORES / load.analysis),
    )


class _Load:
    """Cores that each role uses, and the processes for them."""

    def __init__(self, demand: Demand) -> None:
        self.demand = demand
        mbits, busy = demand.mbits, demand.busy_percent / 100
        self.analysis = demand.cameras * (
            busy * costs.BUSY_ANALYSIS.at(mbits) + (1 - busy) * costs.QUIET_ANALYSIS.at(mbits)
        )
        self.analysts = min(PARTITIONS, _enough(self.analysis, LOAD * costs.ANALYST_CORES))
        self.services = demand.cameras * costs.SERVICES_PER_CAMERA

        self.apis = self._count_api_processes()
        self.api = self.apis * self._api_cores(self.apis)
        self.followers = self.apis * self._cameras_shown(self.apis)
        """Connections that bring live packets from recorders to API processes."""

        copying = 1 if demand.local_days is None else costs.COPY_OVERHEAD
        self.recorder = demand.cameras * costs.RECORDING.at(mbits) * copying
        self.recorder += self.followers * costs.LIVE_SENDING.at(mbits)
        self.recorders = max(
            _enough(self.recorder, LOAD), _enough(self.followers, costs.MAX_RECORDER_FOLLOWERS)
        )
        self.relay = self.followers * costs.LIVE_RELAY.at(mbits)
        self.relay += demand.playing * costs.PLAYBACK_SENDING.at(mbits)

        # Analysis reads the footage of busy cameras, and a third of that of quiet ones.
        self.analysed = demand.cameras * (1 + 2 * busy) / 3
        self.streams_sent = self.followers + demand.playing + self.analysed
        """Traffic from recorders to other roles, as a multiple of one camera's bit rate."""
        self.copies = 0 if demand.local_days is None else demand.cameras

    def _cameras_shown(self, processes: int) -> float:
        """Cameras that one API process shows live, if the viewers of a camera get the same one."""
        demand = self.demand
        live = (demand.viewers - demand.playing) / processes
        return min(live, max(1, demand.cameras / processes))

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
        processes = _enough(self.demand.viewers, costs.MAX_API_VIEWERS)
        while self._api_cores(processes) > LOAD:
            processes += 1 + processes // 200
        return processes


def _days_on_disks(demand: Demand) -> float:
    return min(demand.days, demand.local_days or demand.days)


def _count_disks(demand: Demand, hardware: Hardware) -> tuple[int, str]:
    """The number of hard disks, and whether their `size` or their `speed` decides it."""
    stored_tb = demand.terabytes(_days_on_disks(demand))
    by_size = _enough(stored_tb, hardware.disk_tb * costs.DISK_FILL)
    passes = 1 if demand.local_days is None else 2  # copies read each file again
    moved = passes * demand.written_bytes_per_s + demand.playing * demand.bits_per_s / 8
    seeking = demand.playing * costs.VIEWER_READS_PER_S / costs.DISK_READS_PER_S
    by_speed = _enough(moved / costs.DISK_BYTES_PER_S + seeking, LOAD)
    return (by_speed, "speed") if by_speed > by_size else (by_size, "size")


def _equal_machines(load: _Load, hardware: Hardware, disks: int, count: int) -> MachineGroup | None:
    """So many machines that each run all roles; None if they are not enough."""
    demand, working = load.demand, max(1, count - 1)
    processes = {
        "recorder": _enough(load.recorders, working),
        "analyst": _enough(load.analysts, working),
        "api": _enough(load.apis, working),
    }
    relay, followers = (load.relay, load.followers) if count > 1 else (0, 0)
    cores = (load.recorder + relay + load.analysis + load.api) / working + load.services
    cores = cores / LOAD + costs.ENRICHMENT_CORES * processes["analyst"]
    between = load.streams_sent if count > 1 else 0
    streams = max(demand.cameras, demand.viewers + load.copies) + between
    bits_per_s, own_disks = streams * demand.bits_per_s / working, _enough(disks, count)
    if (
        max(processes["analyst"], processes["api"]) > 1
        or processes["recorder"] > costs.MAX_RECORDERS
        or relay > LOAD * working
        or followers > costs.MAX_RELAYED_FOLLOWERS * working
        or cores > hardware.cores
        or own_disks > hardware.disk_slots
        or bits_per_s > LOAD * hardware.network_bits_per_s
    ):
        return None
    memory_gb = processes["recorder"] * (costs.RECORDER_GB + own_disks * costs.DISK_BUFFER_GB)
    memory_gb += costs.ANALYST_GB + costs.API_GB + costs.DATABASE_GB * demand.cameras / 1000
    return _group(
        "everything", hardware, count=count, spare=count - working, processes=processes,
        cores=cores, memory_gb=memory_gb, bits_per_s=bits_per_s, disks=own_disks,
    )  # fmt: skip


def _several_machines(load: _Load, hardware: Hardware, disks: int) -> tuple[MachineGroup, ...]:
    demand = load.demand
    analysts = _spread(
        "analyst", hardware, processes=load.analysts, memory_gb=costs.ANALYST_GB,
        cores=costs.ANALYST_CORES + costs.ENRICHMENT_CORES,
        bits_per_s=load.analysed * demand.bits_per_s,
    )  # fmt: skip
    apis = _spread(
        "api", hardware, processes=load.apis, memory_gb=costs.API_GB, cores=1,
        bits_per_s=demand.viewers * demand.bits_per_s,
    )  # fmt: skip
    engines = _group(
        "database, queue", hardware, count=_ENGINE_MACHINES, spare=1, processes={"control": 1},
        cores=load.services / LOAD + 1, bits_per_s=0,
        memory_gb=costs.DATABASE_GB * math.sqrt(max(1, demand.cameras / 1000)),
    )  # fmt: skip
    return _recorder_machines(load, hardware, disks), analysts, apis, engines


def _recorder_machines(load: _Load, hardware: Hardware, disks: int) -> MachineGroup:
    demand = load.demand
    bits_per_s = max(demand.cameras, load.streams_sent + load.copies) * demand.bits_per_s
    needed = max(
        # Each machine has one footage server, which uses one core at most.
        _enough(load.relay, LOAD),
        _enough(load.followers, costs.MAX_RELAYED_FOLLOWERS),
        _enough(load.recorders, min(hardware.cores - 2, costs.MAX_RECORDERS)),
        _enough(bits_per_s, LOAD * hardware.network_bits_per_s),
    )
    # The disks of the spare machine hold footage, too.
    count = max(needed + 1, _enough(disks, hardware.disk_slots))
    processes, own_disks = _enough(load.recorders, count - 1), _enough(disks, count)
    return _group(
        "recorder", hardware, count=count, spare=1, processes={"recorder": processes},
        cores=processes + 2, bits_per_s=bits_per_s / (count - 1), disks=own_disks,
        memory_gb=processes * (costs.RECORDER_GB + own_disks * costs.DISK_BUFFER_GB),
    )  # fmt: skip


def _spread(
    role: str, hardware: Hardware, *, processes: int, cores: int, memory_gb: float,
    bits_per_s: float,
) -> MachineGroup:  # fmt: skip
    """Machines for equal processes, each with these cores and this memory, and one spare."""
    needed = max(
        _enough(processes, (hardware.cores - 1) // cores),
        _enough(bits_per_s, LOAD * hardware.network_bits_per_s),
    )
    each = _enough(processes, needed)
    return _group(
        role, hardware, count=needed + 1, spare=1, processes={role: each}, cores=each * cores + 1,
        memory_gb=each * memory_gb, bits_per_s=bits_per_s / needed,
    )  # fmt: skip


def _group(
    task: str, hardware: Hardware, *, count: int, spare: int, processes: dict[str, int],
    cores: float, memory_gb: float, bits_per_s: float, disks: int = 0,
) -> MachineGroup:  # fmt: skip
    """Round the needs of a machine up to sizes that are sold."""
    largest_gbit = hardware.network_bits_per_s / 1e9
    links = [gbit for gbit in _LINKS_GBIT if gbit * 1e9 * LOAD >= bits_per_s]
    return MachineGroup(
        task=task,
        count=count,
        spare=spare,
        processes=processes,
        cores=min(hardware.cores, max(2, _power_of_two(cores))),
        memory_gb=_power_of_two(costs.BASE_GB + memory_gb),
        network_gbit=min([*links, largest_gbit]),
        disks=disks,
    )


def _enough(amount: float, capacity: float) -> int:
    """How many of a capacity hold an amount; one at least."""
    return max(1, math.ceil(amount / capacity - 1e-9))


def _power_of_two(least: float) -> int:
    return 1 << max(0, math.ceil(math.log2(least)))
