"""A plan as text and as JSON, with what was measured, derived, extrapolated and assumed."""

from dataclasses import asdict

from kilocam.cli.api_client import table_lines
from kilocam.cli.planning import costs
from kilocam.cli.planning.sizing import Hardware, MachineGroup, Plan
from kilocam.cli.planning.workload import Demand
from kilocam.core.ids import SUBPARTITIONS

_LIMITING_OPTIONS = {
    "cores": "cores (--cores)",
    "disks": "disks (--disk-slots)",
    "network": "network (--network)",
}


def plan_json(demand: Demand, hardware: Hardware, plan: Plan) -> dict[str, object]:
    """Everything that the text says, for programs."""
    return {
        "demand": {**asdict(demand), "size": demand.picture_size},
        "hardware": asdict(hardware),
        "written_bytes_per_s": demand.written_bytes_per_s,
        "read_bytes_per_s": demand.read_bytes_per_s,
        **asdict(plan),
        "warnings": _warnings(demand, plan),
        "measured": _measured(),
        "derived": _derived(demand),
        "extrapolated": _extrapolated(demand, plan),
        "assumed": _assumed(demand),
    }


def plan_text(demand: Demand, hardware: Hardware, plan: Plan) -> str:
    """The plan for people."""
    lines = [
        f"{_count(demand.cameras, 'camera')} of {_scaled(demand.bits_per_s, 'bit/s')}, "
        f"{_count(demand.days, 'day')}, {_count(demand.viewers, 'viewer')} at once",
        f"{costs.DECODING[demand.codec].name}, {_size(demand.picture_size)}, "
        f"{'with' if demand.sub_stream else 'without'} sub streams",
        "",
        *_machine_table(plan.machines),
        "",
        *(f"{name:14}{text}" for name, text in _totals(demand, hardware, plan)),
    ]
    for heading, notes in (
        ("Mind", _warnings(demand, plan)),
        ("Measured", _measured()),
        ("Derived", _derived(demand)),
        ("Extrapolated", _extrapolated(demand, plan)),
        ("Assumed", _assumed(demand)),
    ):
        lines += ["", f"{heading}:", *(f"- {note}" for note in notes)] if notes else []
    return "\n".join(lines)


def _machine_table(groups: tuple[MachineGroup, ...]) -> list[str]:
    rows = [("machines", "for", "each: cores", "memory", "network", "disks", "processes, at most")]
    rows += [
        (
            f"{group.count}",
            group.task,
            f"{group.cores}",
            f"{group.memory_gb} GB",
            f"{group.network_gbit:g} Gbit/s",
            f"{group.disks or '-'}",
            _processes(group),
        )
        for group in groups
    ]
    return table_lines(rows)


def _processes(group: MachineGroup) -> str:
    return ", ".join(
        f"{count} {role}" + (f" with {group.workers} workers" if role == "analyst" else "")
        for role, count in group.processes.items()
    )


def _totals(demand: Demand, hardware: Hardware, plan: Plan) -> list[tuple[str, str]]:
    storage = plan.storage
    written, read = demand.written_bytes_per_s, demand.read_bytes_per_s
    footage = _scaled(storage.footage_tb * 1e12, "B")
    if demand.local_days is not None:
        footage += f", of which {_scaled(storage.on_disks_tb * 1e12, 'B')} are on the disks too"
    store = f"{storage.object_store_price_per_month:,.0f} a month"
    store += f" at {hardware.store_price_per_tb_month:,.10g} for each TB"
    cores = [f"{role.replace('_', ' ')} {_short(used)}" for role, used in plan.cores_used.items()]
    return [
        ("written", f"{_scaled(written, 'B/s')} ({_scaled(8 * written, 'bit/s')} from cameras)"),
        ("read", f"{_scaled(read, 'B/s')} ({_scaled(8 * read, 'bit/s')} to viewers)"),
        ("cores in use", ", ".join(cores)),
        ("footage", footage),
        (
            "database",
            f"{_scaled(storage.database_gb * 1e9, 'B')}: events "
            f"{_scaled(storage.events_gb * 1e9, 'B')}, windows "
            f"{_scaled(storage.windows_gb * 1e9, 'B')}",
        ),
        ("connections", f"{plan.database_connections:,} to the database, at most"),
        (
            "disks",
            f"{storage.disks:,} of {storage.disk_tb:g} TB; {storage.disks_price:,.0f} once at "
            f"{hardware.disk_price_per_tb:,.10g} for each TB",
        ),
        ("object store", store + (", if you want a copy" if demand.local_days is None else "")),
    ]


def _warnings(demand: Demand, plan: Plan) -> list[str]:
    notes = []
    if plan.one_machine_lacks:
        lacking = ", more ".join(_LIMITING_OPTIONS[each] for each in plan.one_machine_lacks)
        notes.append(f"A single machine would need more {lacking}.")
    if len(plan.machines) > 1:
        notes.append("Each line includes one spare machine. Small roles can share machines.")
        notes.append("A recorder machine has one footage server, which uses one core at most.")
    elif plan.machines[0].spare:
        notes.append("One of the machines is spare. Three of them also run Postgres and NATS.")
    if plan.database_connections > costs.MAX_DATABASE_CONNECTIONS:
        notes.append("One Postgres may not take so many connections: use several installations.")
    elif plan.machines[0].spare:
        notes.append(f"Set `max_connections` of Postgres to {plan.database_connections} or more.")
    if (shards := plan.storage.database_shards) > 1:
        notes.append(
            f"The database needs {shards:,} shards (--database-size): add a Postgres server with "
            "as many connections for each further one. Each tenant must fit on one shard."
        )
    for group in plan.machines:
        where = f" on the {group.task} machines" if len(plan.machines) > 1 else ""
        notes += [f"Set `{name} = {value}`{where}." for name, value in group.settings.items()]
    if plan.analysed_share < 1:
        notes.append(
            f"An installation uses {SUBPARTITIONS} analysts at most. With the usual reserve they "
            f"do {int(100 * plan.analysed_share)} % of this analysis: use several installations."
        )
    if plan.storage.disks_limited_by == "speed":
        notes.append("The speed of hard disks decides their number. With SSDs you need fewer.")
    if demand.viewers > demand.cameras and plan.machines[0].spare:
        notes.append("The load balancer has to send the viewers of a camera to one machine.")
    return notes


def _measured() -> list[str]:
    """The capacity, and why a plan has more cores than it suggests."""
    return [
        f"{costs.MEASURED_CORES} full cores still find visits among {costs.CAPACITY} mostly quiet "
        f"cameras of H.264, 1920x1080 and {costs.CAPACITY_MBITS:g} Mbit/s. The plan adds cores for "
        "busy cameras, text, speech and peaks."
    ]


def _derived(demand: Demand) -> list[str]:
    """Costs that no run with such cameras has confirmed."""
    if (demand.codec, demand.picture_size) in costs.MEASURED_CAMERAS:
        return []
    measured = costs.DECODING[demand.codec]
    return [
        f"Analysis of {measured.name} at {_size(demand.picture_size)}: not measured with running "
        f"cameras. It follows from the time to decode single frames of {_size(measured.size)}."
    ]


def _extrapolated(demand: Demand, plan: Plan) -> list[str]:
    notes = []
    sizes = {
        size: n for (codec, size), n in costs.MEASURED_CAMERAS.items() if codec == demand.codec
    }
    size = min(sizes) if demand.picture_size <= min(sizes) else max(sizes)
    if demand.cameras > sizes[size]:
        notes.append(f"All costs of cameras: measured with up to {sizes[size]} of {_size(size)}.")
    if demand.viewers > costs.MAX_MEASURED_VIEWERS:
        notes.append(f"All costs of viewers: measured with up to {costs.MAX_MEASURED_VIEWERS}.")
    if demand.mbits > costs.LARGE_MBITS:
        notes.append(f"Cameras and viewers: measured up to {costs.LARGE_MBITS:g} Mbit/s.")
    if (cores := max(group.cores for group in plan.machines)) > costs.MEASURED_CORES:
        notes.append(f"Machines of {cores} cores: all was measured on {costs.MEASURED_CORES}.")
    if (count := sum(group.count for group in plan.machines)) > 1:
        notes.append(f"{count:,} machines: measured with a few, as processes of one computer.")
    return notes


def _assumed(demand: Demand) -> list[str]:
    return [
        *_assumed_of_cameras(demand),
        f"{demand.playback_percent:g} % of the viewers play stored footage (--playback). "
        "No picture is converted or blurred.",
        f"Cores of 2 GHz; cores, network and disks {100 * costs.LOAD:g} % busy; all memory.",
        f"Hard disks of {_scaled(costs.DISK_BYTES_PER_S, 'B/s')} and {costs.DISK_READS_PER_S} "
        f"reads a second, {100 * costs.DISK_FILL:g} % full, without RAID.",
        "Prices are examples in your currency, without fees for requests and downloads.",
    ]


def _assumed_of_cameras(demand: Demand) -> list[str]:
    notes = []
    if demand.size is None:
        notes.append(
            f"Pictures of {_size(demand.picture_size)}, as the bit rate suggests (--size)."
        )
    if demand.sub_stream:
        notes.append(
            f"Sub streams of {costs.DECODING[costs.SUB_STREAM_CODEC].name}, "
            f"{_size(costs.SUB_STREAM_SIZE)} and {_scaled(demand.sub_bits_per_s, 'bit/s')}."
        )
    quiet = f"a key frame each {costs.QUIET_INTERVAL_S} s"
    if demand.has_large_analysis:
        quiet = (
            f"a predicted frame each {costs.QUIET_INTERVAL_S} s "
            f"and a key frame each {costs.QUIET_KEY_FRAME_INTERVAL_S} s"
        )
    return [
        *notes,
        f"{demand.busy_percent:g} % of the cameras show people or vehicles at any time (--busy).",
        f"Of these, key frames only are analysed, one each {costs.BUSY_INTERVAL_S} s. One person "
        "can then become several events. Spare CPU time goes into more pictures.",
        f"Of the other cameras, {quiet}.",
    ]


def _size(size: tuple[int, int]) -> str:
    return f"{size[0]}x{size[1]}"


def _count(number: float, noun: str) -> str:
    return f"{round(number, 2):,.10g} {noun}{'' if number == 1 else 's'}"


def _short(number: float) -> str:
    return f"{number:,.0f}" if number >= 10 else f"{number:.2f}"


def _scaled(value: float, unit: str) -> str:
    """Three digits with a decimal prefix: `1.25 GB/s`."""
    for prefix in ("", "k", "M", "G", "T", "P"):
        if value < 999.5:
            return f"{value:.3g} {prefix}{unit}"
        value /= 1000
    return f"{value:,.2f} E{unit}"
