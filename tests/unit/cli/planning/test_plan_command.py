"""`kilocam plan`, from a shop to a very large site."""

import json

import pytest
from click.testing import CliRunner

from kilocam.cli.commands.plan import plan


def planned(line: str) -> dict:
    done = CliRunner().invoke(plan, [*line.split(), "--json"])
    assert done.exit_code == 0, done.output
    return json.loads(done.output)


def test_shop_needs_one_small_machine():
    found = planned("--cameras 4 --bitrate 2M --days 14 --viewers 2")
    [machine] = found["machines"]
    assert (machine["count"], machine["cores"], machine["disks"]) == (1, 2, 1)
    assert found["storage"]["footage_tb"] == pytest.approx(4 * 0.310, rel=0.02)  # storage.md
    assert found["storage"]["disk_tb"] == 2
    assert found["extrapolated"] == []


def test_1200_small_cameras_fit_on_one_machine():
    found = planned("--cameras 1200 --bitrate 256k --busy 3 --viewers 0")
    assert found["machines"][0]["count"] == 1


def test_plan_agrees_with_the_measured_2000_cameras():
    found = planned("--cameras 2000 --bitrate 256k --busy 3 --viewers 0")
    assert not any("cameras" in note for note in found["extrapolated"])
    # The run took 1.6 cores, with a quiet camera analysed every 8 s. A plan allows for every 6 s.
    assert sum(found["cores_used"].values()) == pytest.approx(1.6 * 8 / 6, rel=0.15)


def test_medium_site_gets_three_equal_machines():
    [machines] = planned("--cameras 300 --days 30 --viewers 20")["machines"]
    assert (machines["count"], machines["spare"]) == (3, 1)


def test_very_large_site_is_marked_as_extrapolated():
    found = planned("--cameras 8000 --bitrate 2M --days 30 --viewers 200k")
    assert (found["written_bytes_per_s"], found["read_bytes_per_s"]) == (2e9, 50e9)
    tasks = [group["task"] for group in found["machines"]]
    assert tasks == ["recorder", "analyst", "api", "database, queue"]
    assert len(found["extrapolated"]) == 3


def test_object_store_saves_disks():
    options = "--cameras 200 --days 90 --disk-price 10 --store-price 5"
    without, cold = planned(options)["storage"], planned(f"{options} --local-days 2")["storage"]
    assert cold["disks"] < without["disks"] / 10
    assert cold["object_store_price_per_month"] == pytest.approx(5 * without["footage_tb"])
    assert without["disks_price"] == without["disks"] * 16 * 10


def test_more_analysis_than_all_partitions_can_do_is_a_warning():
    found = planned("--cameras 50000 --busy 50")
    assert any("several installations" in each for each in found["warnings"])


def test_unit_may_be_a_word_of_its_own():
    done = CliRunner().invoke(plan, "--cameras 1 000 --bitrate 2,5 Mbit/s --days 2 weeks")
    assert done.output.startswith("1,000 cameras of 2.5 Mbit/s, 14 days")


def test_wrong_value_names_the_option():
    done = CliRunner().invoke(plan, "--cameras 4 --bitrate 2MB/s")
    assert done.exit_code == 2
    assert "--bitrate" in done.output
