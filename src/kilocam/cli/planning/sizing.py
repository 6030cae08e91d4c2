"""Turns a workload into machines, disks and network. Each machine runs one `kilocam up`."""

import math
from dataclasses import dataclass
from functools import lru_cache

from kilocam.cli.planning import costs
from kilocam.cli.planning.costs import LOAD
from kilocam.cli.planning.workload import Demand, Workload, enough
from kilocam.core.bus import DIVIDE_ABOVE
from kilocam.core.ids import PARTITIONS, SUBPARTITIONS
from kilocam.core.machine import limits
from kilocam.core.machine.limits import MachineLimits, machine_limits
from kilocam.core.settings import Settings

_GIB = 1 << 30
_AMPLE_GB = 1 << 20
"""Memory with which only the cores limit the processes."""
_MAX_SET_PROCESSES = 64
"""The highest value of `machine.recorders` and of `http.processes`."""
_LINKS_GBIT = (1, 2.5, 10, 25, 40, 100, 200, 400, 800)
_ENGINE_MACHINES = 3
"""NATS and Patroni need a majority."""
_EQUAL_MACHINES = (1, *range(_ENGINE_MACHINES, 9))


@dataclass(frozen=True, slots=True, kw_only=True)
class Hardware:
    """The largest machine, and the prices of storage."""

    cores: int
    network_bits_per_s: float
    disk_slots: int
    disk_tb: float
    disk_price_per_tb: float
    store_price_per_tb_month: float
    database_tb: float = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineGroup:
    """Equal machines; all values but `count` and `spare` are those of one machine."""

    task: str
    count: int
    spare: int
    """Number of these machines that may fail without overloading the others."""
    processes: dict[str, int]
    """The most that `kilocam up` starts."""
    workers: int
    """Of all its analysts together."""
    settings: dict[str, int]
    """Those whose default gives too few processes."""
    database_connections: int
    cores: int
    memory_gb: int
    network_gbit: float
    disks: int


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
    windows_gb: float
    database_gb: float
    """Events and windows together."""
    database_shards: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """The hardware for a demand."""

    machines: tuple[MachineGroup, ...]
    storage: StoragePlan
    cores_used: dict[str, float]
    analysed_share: float
    """Below 1 if all possible analysts together are too few to leave the usual reserve."""
    database_connections: int
    """Of all machines, at most."""
    one_machine_lacks: tuple[str, ...]
    """Which of `cores`, `disks` and `network` are too few for a single machine."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Need:
    """What one machine has to offer."""

    cores: float
    """With the reserve, but without the shares of enrichments."""
    scheduling: float = 0
    """Cores that its analyst processes use themselves; 0 without analysis."""
    recorders: int = 0
    cameras: float = 0
    """That it records."""
    apis: int = 0
    database_gb: float = 0
    bits_per_s: float = 0
    disks: int = 0


def make_plan(demand: Demand, hardware: Hardware) -> Plan:
    """One machine or a few equal ones if that is enough; else machines for each role."""
    disks, limited_by = _count_disks(demand, hardware)
    load, machines, analysed_share = _choose_machines(demand, hardware, disks)
    is_single = machines[0].count == 1
    _, single = _equal_need(demand, hardware, disks, 1)
    return Plan(
        machines=machines,
        storage=_storage(demand, hardware, machines, limited_by),
        cores_used={
            "recorder": load.recorder + (0 if is_single else load.relay),
            "analyst": load.workers + load.scheduling,
            "api": load.api,
            "database_and_queue": load.services,
        },
        analysed_share=analysed_share,
        database_connections=sum(each.count * each.database_connections for each in machines),
        one_machine_lacks=_shortages(single, hardware),
    )


def _storage(
    demand: Demand, hardware: Hardware, machines: tuple[MachineGroup, ...], limited_by: str
) -> StoragePlan:
    disks = sum(group.disks * group.count for group in machines)
    on_disks_tb = demand.terabytes(_days_on_disks(demand))
    disk_tb = hardware.disk_tb
    if disks == 1:  # a shop needs no disk of the largest size
        disk_tb = min(disk_tb, _power_of_two(on_disks_tb / costs.DISK_FILL))
    footage_tb = demand.terabytes(demand.days)
    busy_days = demand.cameras * demand.busy_percent / 100 * demand.days
    events_gb = busy_days * costs.EVENTS_PER_BUSY_DAY * costs.EVENT_BYTES / 1e9
    window_bytes = costs.OPEN_WINDOW_BYTES + demand.days * costs.FOLDED_WINDOW_BYTES_PER_DAY
    windows_gb = demand.cameras * window_bytes / 1e9
    return StoragePlan(
        footage_tb=footage_tb,
        on_disks_tb=on_disks_tb,
        disks=disks,
        disk_tb=disk_tb,
        disks_limited_by=limited_by,
        disks_price=disks * disk_tb * hardware.disk_price_per_tb,
        object_store_price_per_month=footage_tb * hardware.store_price_per_tb_month,
        events_gb=events_gb,
        windows_gb=windows_gb,
        database_gb=events_gb + windows_gb,
        database_shards=enough(events_gb + windows_gb, 1000 * hardware.database_tb),
    )


def _days_on_disks(demand: Demand) -> float:
    return min(demand.days, demand.local_days or demand.days)


def _count_disks(demand: Demand, hardware: Hardware) -> tuple[int, str]:
    """The number of hard disks, and whether their `size` or their `speed` decides it."""
    stored_tb = demand.terabytes(_days_on_disks(demand))
    by_size = enough(stored_tb, hardware.disk_tb * costs.DISK_FILL)
    passes = 1 if demand.local_days is None else 2  # copies read each file again
    moved = passes * demand.written_bytes_per_s + demand.playing * demand.bits_per_s / 8
    seeking = demand.playing * costs.VIEWER_READS_PER_S / costs.DISK_READS_PER_S
    by_speed = enough(moved / costs.DISK_BYTES_PER_S + seeking, LOAD)
    return (by_speed, "speed") if by_speed > by_size else (by_size, "size")


def _choose_machines(
    demand: Demand, hardware: Hardware, disks: int
) -> tuple[Workload, tuple[MachineGroup, ...], float]:
    """The workload on these machines, the machines, and the share of analysis that they do."""
    for count in _EQUAL_MACHINES:
        load, need = _equal_need(demand, hardware, disks, count)
        working = max(1, count - 1)
        is_relayed = count == 1 or _relaying_machines(load) <= working
        if is_relayed and not _shortages(need, hardware):
            return load, (_group("everything", hardware, need, count, count - working),), 1.0
    # With many viewers for each camera, small machines with one API process read it less often.
    most = min(hardware.cores - 1, _MAX_SET_PROCESSES)
    tried = (_viewer_machines(demand, hardware, disks, each) for each in (most, 1))
    load, recorders, apis = min(tried, key=lambda found: found[1].count + found[2].count)
    analysts, share = _analyst_machines(load, hardware)
    database_gb = costs.DATABASE_GB * math.sqrt(max(1, demand.cameras / 1000))
    need = _Need(cores=load.services / LOAD + 1, database_gb=database_gb)
    engines = _group("database, queue", hardware, need, _ENGINE_MACHINES)
    return load, (recorders, analysts, apis, engines), share


def _equal_need(
    demand: Demand, hardware: Hardware, disks: int, count: int
) -> tuple[Workload, _Need]:
    """The workload and each machine's need if `count` machines run all roles.

    Of several machines, one is a standby.
    """
    working = max(1, count - 1)
    load = Workload(demand, lambda _processes: working)
    relay, between = (load.relay, load.sent_bits_per_s) if count > 1 else (0, 0)
    analysis = _largest_share(working, hardware)
    cores = (load.recorder + relay + load.api) / working + load.services
    cores += analysis * (load.workers + load.scheduling)
    sent = 8 * demand.read_bytes_per_s + load.copied_bits_per_s
    return load, _Need(
        cores=max(cores / LOAD, _cores_for_visits(demand) / working),
        scheduling=analysis * load.scheduling,
        recorders=enough(load.recorders, working),
        cameras=demand.cameras / working,
        apis=enough(load.apis, working),
        database_gb=costs.DATABASE_GB * demand.cameras / 1000,
        bits_per_s=(max(8 * demand.written_bytes_per_s, sent) + between) / working,
        disks=enough(disks, count),
    )


def _cores_for_visits(demand: Demand) -> float:
    """The least cores for large cameras, by the measured capacity; it includes their visitors."""
    if not demand.has_large_pictures:
        return 0.0
    return costs.MEASURED_CORES * min(1.0, demand.cameras / costs.CAPACITY)


def _largest_share(machines: int, hardware: Hardware) -> float:
    """The share of all analysis that falls on the busiest machine; partitions are not split."""
    if machines == 1:
        return 1.0
    each = _limits(hardware.cores).analysts
    partitions = SUBPARTITIONS if machines * each > DIVIDE_ABOVE else PARTITIONS
    return each * enough(partitions, machines * each) / partitions


def _shortages(need: _Need, hardware: Hardware) -> tuple[str, ...]:
    """What the largest machine has too little of."""
    is_short = {
        "cores": _core_use(need, hardware.cores) > 1
        or max(need.recorders, need.apis) > _MAX_SET_PROCESSES,
        "disks": need.disks > hardware.disk_slots,
        "network": need.bits_per_s > LOAD * hardware.network_bits_per_s,
    }
    return tuple(name for name, short in is_short.items() if short)


def _core_use(need: _Need, cores: int) -> float:
    """The need as a share of `cores`; above 1 the cores are too few."""
    if not need.scheduling:
        return need.cores / cores
    most = _limits(cores)
    shares = most.shares  # Back-fill has no deadline, so it can use the reserve.
    enrichments = shares.ocr + shares.plates + shares.speech + shares.embeddings
    enrichments += shares.second_detector
    return max(need.cores / (cores - enrichments), need.scheduling / LOAD / most.analysts)


def _analyst_machines(load: Workload, hardware: Hardware) -> tuple[MachineGroup, float]:
    """The fewest that are enough, or else those that do most; and the share that they do."""
    tried = []
    for working in range(1, SUBPARTITIONS + 1):
        share = _largest_share(working, hardware)
        need = _Need(
            cores=share * (load.workers + load.scheduling) / LOAD,
            scheduling=share * load.scheduling,
            bits_per_s=share * load.analysed_bits_per_s,
        )
        network_use = need.bits_per_s / LOAD / hardware.network_bits_per_s
        tried.append((max(1.0, _core_use(need, hardware.cores), network_use), working, need))
    use, working, need = min(tried, key=lambda each: each[:2])
    return _group("analyst", hardware, need, working + 1), 1 / use


def _viewer_machines(
    demand: Demand, hardware: Hardware, disks: int, most_apis: int
) -> tuple[Workload, MachineGroup, MachineGroup]:
    """Plan the recorder machines, and API machines with up to `most_apis` processes each."""
    bits_per_s = 8 * demand.read_bytes_per_s
    by_network = enough(bits_per_s, LOAD * hardware.network_bits_per_s)

    def machines(processes: int) -> int:
        return max(by_network, enough(processes, most_apis))

    load = Workload(demand, machines)
    working = machines(load.apis)
    each = enough(load.apis, working)
    need = _Need(cores=each + 1, apis=each, bits_per_s=bits_per_s / working)
    apis = _group("api", hardware, need, working + 1)
    return load, _recorder_machines(load, hardware, disks), apis


def _relaying_machines(load: Workload) -> int:
    """Each machine has one footage server, which uses one core at most."""
    return max(enough(load.relay, LOAD), enough(load.followers, costs.MAX_RELAYED_FOLLOWERS))


def _recorder_machines(load: Workload, hardware: Hardware, disks: int) -> MachineGroup:
    demand = load.demand
    bits_per_s = max(8 * demand.written_bytes_per_s, load.sent_bits_per_s + load.copied_bits_per_s)
    needed = max(
        _relaying_machines(load),
        enough(load.recorders, min(hardware.cores - 2, _MAX_SET_PROCESSES)),
        enough(bits_per_s, LOAD * hardware.network_bits_per_s),
    )
    # The disks of the spare machine hold footage, too.
    count = max(needed + 1, enough(disks, hardware.disk_slots))
    processes = enough(load.recorders, count - 1)
    need = _Need(
        cores=processes + 2,
        recorders=processes,
        cameras=demand.cameras / (count - 1),
        bits_per_s=bits_per_s / (count - 1),
        disks=enough(disks, count),
    )
    return _group("recorder", hardware, need, count)


def _group(task: str, hardware: Hardware, need: _Need, count: int, spare: int = 1) -> MachineGroup:
    """Round the needs of a machine up to sizes that are sold."""
    cores = 2
    while cores < hardware.cores and _core_use(need, cores) > 1:
        cores = min(2 * cores, hardware.cores)
    most = _limits(cores)
    settings = {}
    if need.recorders > min(most.recorders, enough(need.cameras, limits.CAMERAS_PER_RECORDER)):
        settings["machine.recorders"] = need.recorders
    if need.apis > most.api_processes:
        settings["http.processes"] = need.apis
    recorders = settings.get("machine.recorders", most.recorders if need.recorders else 0)
    apis = settings.get("http.processes", most.api_processes if need.apis else 0)
    analysts, workers = (most.analysts, most.workers) if need.scheduling else (0, 0)
    processes = {"recorder": recorders, "analyst": analysts, "api": apis}
    process_bytes = recorders * limits.RECORDER_BYTES + apis * limits.API_BYTES
    process_bytes += analysts * limits.ANALYST_BYTES + workers * limits.WORKER_BYTES
    buffers_gb = recorders * need.disks * costs.DISK_BUFFER_GB
    # The limit is that of a machine with all roles and default settings.
    further = analysts + apis - most.analysts - most.api_processes
    links = [gbit for gbit in _LINKS_GBIT if gbit * 1e9 * LOAD >= need.bits_per_s]
    return MachineGroup(
        task=task,
        count=count,
        spare=spare,
        processes={role: n for role, n in processes.items() if n} or {"control": 1},
        workers=workers,
        settings=settings,
        database_connections=most.database_connections + further * limits.CONNECTIONS_PER_PROCESS,
        cores=cores,
        memory_gb=_memory_gb(cores, process_bytes / _GIB + buffers_gb + need.database_gb),
        network_gbit=min([*links, hardware.network_bits_per_s / 1e9]),
        disks=need.disks,
    )


def _memory_gb(cores: int, used_gb: float) -> int:
    """The memory that holds `used_gb`, and lets `kilocam up` start all that the cores allow."""

    def counts(most: MachineLimits) -> tuple[int, ...]:
        return most.workers, most.analysts, most.recorders, most.api_processes

    memory_gb = _power_of_two(costs.BASE_GB + used_gb)
    while counts(_limits(cores, memory_gb)) != counts(_limits(cores)):
        memory_gb *= 2
    return memory_gb


@lru_cache(maxsize=64)
def _limits(cores: int, memory_gb: int = _AMPLE_GB) -> MachineLimits:
    """With default settings: the environment of this command is not that of the machine."""
    return machine_limits(cores, memory_gb * _GIB, Settings.model_construct())


def _power_of_two(least: float) -> int:
    return 1 << max(0, math.ceil(math.log2(least)))
