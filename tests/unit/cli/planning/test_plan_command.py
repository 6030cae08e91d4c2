"""`kilocam plan`, from a shop to a very large site."""

import json

import pytest
from click.testing import CliRunner

from kilocam.analysis.detection.motion.residual_check import MIN_PIXELS
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.cli.commands.plan import plan
from kilocam.cli.planning import costs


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
    assert found["extrapolated"] == found["derived"] == []


def test_1200_small_cameras_fit_on_one_machine():
    found = planned("--cameras 1200 --bitrate 256k --busy 3 --viewers 0")
    assert found["machines"][0]["count"] == 1


def test_plan_agrees_with_the_measured_2000_cameras():
    found = planned("--cameras 2000 --bitrate 256k --busy 3 --viewers 0")
    assert not any("cameras" in note for note in found["extrapolated"])
    # The run took 1.6 cores, with a quiet camera analysed every 8 s. A plan allows for every 6 s.
    assert sum(found["cores_used"].values()) == pytest.approx(1.6 * 8 / 6, rel=0.15)


def test_plan_agrees_with_the_measured_400_large_cameras():
    found = planned("--cameras 400 --bitrate 4M --size 1080p --busy 3 --viewers 0")
    used = found["cores_used"]
    assert used["analyst"] == pytest.approx(4 * (0.284 + 0.023), rel=0.05)
    assert used["recorder"] == pytest.approx(4 * 0.092, rel=0.1)
    assert sum(used.values()) == pytest.approx(4 * 0.43, rel=0.05)
    assert found["derived"] == []


@pytest.mark.parametrize(
    ("kind", "recorder", "whole"),
    [
        ("--bitrate 3.4M --size 2560x1440 --codec h265", 0.079, 0.867),
        ("--bitrate 3.7M --size 1080p --sub-stream", 0.127, 0.340),
    ],
)
def test_plan_agrees_with_measured_h265_and_sub_streams(kind, recorder, whole):
    found = planned(f"--cameras 100 {kind} --busy 3 --viewers 0")
    assert found["cores_used"]["recorder"] == pytest.approx(recorder, rel=0.1)
    assert sum(found["cores_used"].values()) == pytest.approx(whole, rel=0.05)
    assert found["derived"] == []


@pytest.mark.parametrize("streams", ["", "--sub-stream"])
def test_plan_names_the_capacity_and_stays_below_it(streams):
    cameras, mbits = costs.CAPACITY, costs.CAPACITY_MBITS
    found = planned(f"--cameras {cameras} --bitrate {mbits}M --size 1080p --busy 0 {streams}")
    assert f"among {cameras} mostly quiet" in found["measured"][0]
    assert found["machines"][0]["cores"] > costs.MEASURED_CORES


def test_rules_of_analysis_are_those_of_the_program():
    assert costs.LARGE_PIXELS == MIN_PIXELS
    assert SchedulerOptions(workers=1).quiet_interval_us == costs.QUIET_INTERVAL_S * 1e6


@pytest.mark.parametrize("codec", ["h264", "h265"])
def test_1000_cameras_with_sub_streams_fit_on_one_machine_of_16_cores(codec):
    options = f"--cameras 1000 --bitrate 4M --codec {codec} --cores 16 --disk-slots 24"
    [machine] = planned(f"{options} --sub-stream")["machines"]
    assert machine["count"] == 1
    assert machine["cores"] <= 16
    assert planned(options)["one_machine_lacks"] == ["cores"]


def test_plan_says_that_disks_need_the_further_machines():
    found = planned("--cameras 1000 --bitrate 4M --sub-stream")
    assert found["one_machine_lacks"] == ["disks"]
    assert any("--disk-slots" in each for each in found["warnings"])


@pytest.mark.parametrize("cameras", [130, 1000])
def test_one_kilocam_up_uses_a_large_machine(cameras):
    [machine] = planned(f"--cameras {cameras} --bitrate 4M --cores 32 --days 3")["machines"]
    assert machine["count"] == 1
    assert machine["workers"] == machine["cores"] > 2


def test_codec_size_and_sub_stream_decide_the_cost_of_analysis():
    kinds = ["--size 4MP --codec h265 --sub-stream", "--size 1080p", "--size 4MP"]
    kinds += ["--size 4MP --codec h265", "--size 4K --codec h265"]
    used = [planned(f"--cameras 100 {kind}")["cores_used"]["analyst"] for kind in kinds]
    assert used == sorted(set(used))


@pytest.mark.parametrize("kind", ["--codec h265", "--size 4K --sub-stream", "--size 4MP"])
def test_cameras_that_were_not_measured_are_marked_as_derived(kind):
    [note] = planned(f"--cameras 4 {kind}")["derived"]
    assert "not measured" in note


def test_plan_says_which_frames_are_analysed():
    large, small = (" ".join(planned(f"--cameras 4 {k}")["assumed"]) for k in ("", "--sub-stream"))
    assert "key frames only" in large
    assert "predicted frame" in large
    assert "predicted frame" not in small


def test_recording_follows_the_bytes():
    found = planned("--cameras 290 --bitrate 16M --viewers 0")
    assert found["written_bytes_per_s"] == 580e6
    assert found["cores_used"]["recorder"] == pytest.approx(1)


def test_sub_streams_are_written_but_hardly_stored():
    main, both = planned("--cameras 100"), planned("--cameras 100 --sub-stream")
    assert both["written_bytes_per_s"] == pytest.approx(1.2 * main["written_bytes_per_s"])
    assert 1 < both["storage"]["footage_tb"] / main["storage"]["footage_tb"] < 1.01


def test_database_has_the_windows_of_quiet_cameras():
    storage = planned("--cameras 100 --days 10 --busy 0")["storage"]
    assert storage["events_gb"] == 0
    assert storage["database_gb"] == pytest.approx(100 * (25 + 10) / 1000)


def test_connections_of_all_machines_are_added():
    found = planned("--cameras 300 --days 30")
    assert found["database_connections"] == 3 * 60
    assert any("`max_connections` of Postgres to 180" in each for each in found["warnings"])


def test_many_viewers_get_a_setting_instead_of_further_machines():
    found = planned("--cameras 30 --viewers 100")
    [machine] = found["machines"]
    assert (machine["count"], machine["settings"]) == (1, {"http.processes": 4})
    assert "Set `http.processes = 4`." in found["warnings"]


def test_settings_of_this_computer_do_not_change_the_plan(monkeypatch):
    monkeypatch.setenv("KILOCAM_ANALYSIS__WORKERS", "1")
    [machine] = planned("--cameras 1000 --bitrate 4M --days 3 --cores 21")["machines"]
    assert machine["workers"] == 21


def test_released_json_fields_stay():
    found = planned("--cameras 4")
    released = {
        "": "demand hardware written_bytes_per_s read_bytes_per_s machines storage cores_used "
        "analysed_share warnings extrapolated assumed",
        "demand": "cameras bits_per_s days viewers busy_percent playback_percent local_days",
        "machine": "task count spare processes cores memory_gb network_gbit disks",
        "storage": "footage_tb on_disks_tb disks disk_tb disks_limited_by disks_price "
        "object_store_price_per_month events_gb",
        "cores_used": "recorder analyst api database_and_queue",
    }
    parts = {**found, "": found, "machine": found["machines"][0]}
    for part, names in released.items():
        assert set(names.split()) <= parts[part].keys()
    assert found["machines"][0]["processes"] == {"recorder": 1, "analyst": 1, "api": 1}


def test_medium_site_gets_three_equal_machines():
    [machines] = planned("--cameras 300 --days 30 --viewers 20")["machines"]
    assert (machines["count"], machines["spare"]) == (3, 1)


def test_very_large_site_is_marked_as_extrapolated():
    found = planned("--cameras 8000 --bitrate 2M --days 30 --viewers 200k")
    assert (found["written_bytes_per_s"], found["read_bytes_per_s"]) == (2e9, 50e9)
    tasks = [group["task"] for group in found["machines"]]
    assert tasks == ["recorder", "analyst", "api", "database, queue"]
    assert len(found["extrapolated"]) == 4
    assert any("so many connections" in each for each in found["warnings"])


def test_object_store_saves_disks():
    options = "--cameras 200 --days 90 --disk-price 10 --store-price 5"
    without, cold = planned(options)["storage"], planned(f"{options} --local-days 2")["storage"]
    assert cold["disks"] < without["disks"] / 10
    assert cold["object_store_price_per_month"] == pytest.approx(5 * without["footage_tb"])
    assert without["disks_price"] == without["disks"] * 16 * 10


def test_more_analysis_than_all_partitions_can_do_is_a_warning():
    found = planned("--cameras 50000 --busy 50")
    assert any("256 analysts" in each for each in found["warnings"])


def test_unit_may_be_a_word_of_its_own():
    done = CliRunner().invoke(plan, "--cameras 1 000 --bitrate 2,5 Mbit/s --days 2 weeks")
    assert done.output.startswith("1,000 cameras of 2.5 Mbit/s, 14 days")


def test_plan_repeats_the_kind_of_camera():
    done = CliRunner().invoke(plan, "--cameras 4 --codec H.265 --size 2560 x 1440 --sub-stream")
    assert done.output.splitlines()[1] == "H.265, 2560x1440, with sub streams"


@pytest.mark.parametrize("wrong", ["--bitrate 2MB/s", "--codec mjpeg", "--size 1080"])
def test_wrong_value_names_the_option(wrong):
    done = CliRunner().invoke(plan, f"--cameras 4 {wrong}")
    assert done.exit_code == 2
    assert wrong.split()[0] in done.output


def test_large_database_needs_shards():
    line = "--cameras 8000 --days 30"
    storage = planned(f"{line} --database-size 500GB")["storage"]
    shards = storage["database_shards"]
    assert 500 <= (shards - 1) * 500 < storage["database_gb"] <= shards * 500
    assert f"{shards} shards" in CliRunner().invoke(plan, f"{line} --database-size 500GB").output
    assert "shard" not in CliRunner().invoke(plan, "--cameras 100").output
