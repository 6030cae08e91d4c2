"""Every plan has room for its demand, within the limits of its hardware."""

import json

from hypothesis import given
from hypothesis import strategies as st

from kilocam.cli.planning import costs, quantities
from kilocam.cli.planning.report import plan_json, plan_text
from kilocam.cli.planning.sizing import Hardware, make_plan
from kilocam.cli.planning.workload import Demand
from kilocam.core.machine.limits import machine_limits
from kilocam.core.settings import Settings


def values(quantity):
    if quantity.whole:
        return st.integers(int(quantity.least), int(quantity.most))
    return st.floats(quantity.least, quantity.most)


DEMANDS = st.builds(
    Demand,
    cameras=values(quantities.CAMERAS),
    bits_per_s=values(quantities.BIT_RATE),
    codec=st.sampled_from(list(costs.DECODING)),
    size=st.none() | st.tuples(st.integers(90, 16_384), st.integers(90, 16_384)),
    sub_stream=st.booleans(),
    days=values(quantities.DAYS),
    viewers=values(quantities.VIEWERS),
    busy_percent=values(quantities.PERCENT),
    playback_percent=values(quantities.PERCENT),
    local_days=st.none() | values(quantities.DAYS),
)
HARDWARE = st.builds(
    Hardware,
    cores=values(quantities.CORES),
    network_bits_per_s=values(quantities.LINK),
    disk_slots=values(quantities.SLOTS),
    disk_tb=values(quantities.TERABYTES),
    disk_price_per_tb=values(quantities.PRICE),
    store_price_per_tb_month=values(quantities.PRICE),
)


@given(DEMANDS, HARDWARE)
def test_plan_fits_without_its_spare_machines(demand, hardware):
    plan = make_plan(demand, hardware)
    assert plan.storage.disks * plan.storage.disk_tb >= plan.storage.on_disks_tb
    for group in plan.machines:
        working = group.count - group.spare
        assert group.cores <= hardware.cores
        assert group.disks <= hardware.disk_slots
        assert group.network_gbit <= hardware.network_bits_per_s / 1e9
        network = working * group.network_gbit * 1e9 / 8
        if processes := working * group.processes.get("recorder", 0):
            assert network >= demand.written_bytes_per_s
            assert processes >= demand.cameras * costs.RECORDING.at(demand.mbits)
        if processes := working * group.processes.get("api", 0):
            assert network >= demand.read_bytes_per_s
            assert processes >= max(plan.cores_used["api"], demand.viewers / costs.MAX_API_VIEWERS)
    json.dumps(plan_json(demand, hardware, plan), allow_nan=False)
    assert "e+" not in plan_text(demand, hardware, plan).partition("object store")[0]


@given(DEMANDS, HARDWARE)
def test_one_kilocam_up_starts_the_planned_processes(demand, hardware):
    for group in make_plan(demand, hardware).machines:
        given_settings = Settings(
            machine={"recorders": group.settings.get("machine.recorders")},
            http={"processes": group.settings.get("http.processes")},
        )
        most = machine_limits(group.cores, group.memory_gb << 30, given_settings)
        started = {"recorder": most.recorders, "analyst": most.analysts, "api": most.api_processes}
        assert group.processes.items() <= {**started, "control": 1}.items()
        assert group.workers == (most.workers if "analyst" in group.processes else 0)
        if group.task == "everything":
            assert group.database_connections == most.database_connections


@given(st.integers(16, 100_000), st.sampled_from(["k", " kbit/s", "Kbps"]))
def test_kilobits_are_read_exactly(kilobits, unit):
    assert quantities.BIT_RATE.parse(f"{kilobits}{unit}") == kilobits * 1000


@given(st.integers(0, 2_000_000), st.sampled_from([",", ".", " ", "'", ""]))
def test_grouped_digits_are_read_exactly(number, separator):
    assert quantities.VIEWERS.parse(f"{number:,}".replace(",", separator)) == number
