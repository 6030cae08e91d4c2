"""Cameras and starts of the files of `kilocam import`."""

import io
from datetime import UTC

import av
import pytest

from kilocam.cli.video_import.plan import ImportPlan
from kilocam.core import ConfigError, KilocamError, format_time


def write_videos(folder, *names):
    """Each lasts two seconds."""
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        with av.open(folder / name, "w") as file:
            stream = file.add_stream("libx264", rate=5, width=64, height=48)
            for frame in [*(av.VideoFrame(64, 48, "yuv420p") for _ in range(10)), None]:
                file.mux(stream.encode(frame))


def plan_of(path, **options):
    plan = ImportPlan(UTC)
    plan.read(path, **options)
    plan.ask_for_starts()
    return plan


def starts(plan):
    return [(each.camera, format_time(each.start_us)[:19]) for each in plan.files]


def test_files_follow_each_other_from_the_start(tmp_path):
    write_videos(tmp_path, "My Yard/10.mp4", "My Yard/9.mkv")
    (tmp_path / "My Yard/8.mp4").write_text("no video")
    plan = plan_of(tmp_path / "My Yard", start="2024-05-21 10:00")
    assert starts(plan) == [("my-yard", "2024-05-21T10:00:00"), ("my-yard", "2024-05-21T10:00:02")]
    assert ["8.mp4" in each for each in plan.problems] == [True]
    with pytest.raises(KilocamError, match=r"8\.mp4"):
        plan_of(tmp_path / "My Yard/8.mp4")


def test_frigate_keeps_cameras_and_times(tmp_path):
    write_videos(tmp_path, "2024-05-21/11/Back_Yard/05.09.mp4", "2024-05-21/12/gate/00.00.mp4")
    both = [("back_yard", "2024-05-21T11:05:09"), ("gate", "2024-05-21T12:00:00")]
    assert starts(plan_of(tmp_path)) == both
    assert starts(plan_of(tmp_path, camera="gate")) == both[1:]
    assert starts(plan_of(tmp_path / "2024-05-21/12/gate", camera="old")) == [("old", both[1][1])]
    with pytest.raises(ConfigError, match="back_yard, gate"):
        plan_of(tmp_path, camera="door")
    with pytest.raises(ConfigError, match="--start"):
        plan_of(tmp_path, start="2024-05-21 10:00")


def test_ambiguous_dates_are_asked_for_once(tmp_path, monkeypatch):
    write_videos(tmp_path, "03-04-2024 10.00.00.mp4", "03-05-2024 10.00.00.mp4", "clip.mp4")
    with pytest.raises(ConfigError, match=r"2024-04-03.*2024-03-04.*--start"):
        plan_of(tmp_path)
    terminal = io.StringIO("7\n2\n2024-06-01 08:00\n")
    terminal.isatty = lambda: True
    monkeypatch.setattr("sys.stdin", terminal)
    days = [start[:10] for _, start in starts(plan_of(tmp_path))]
    assert days == ["2024-03-04", "2024-03-05", "2024-06-01"]


def test_overlapping_files_are_named(tmp_path):
    write_videos(tmp_path, "ch1_20240521100000.mp4", "ch2_20240521100000.mp4")
    assert "overlap" in list(plan_of(tmp_path, camera="nvr").lines())[-1]


def test_start_in_the_future_is_refused(tmp_path):
    write_videos(tmp_path, "clip.mp4")
    with pytest.raises(ConfigError, match=r"clip.*future"):
        plan_of(tmp_path, start="2200-01-01T00:00:00Z")
