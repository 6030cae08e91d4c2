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
    answer(monkeypatch, "7\n2\n2024-06-01 08:00\n")
    days = [start[:10] for _, start in starts(plan_of(tmp_path))]
    assert days == ["2024-03-04", "2024-03-05", "2024-06-01"]


def answer(monkeypatch, text):
    terminal = io.StringIO(text)
    terminal.isatty = lambda: True
    monkeypatch.setattr("sys.stdin", terminal)


@pytest.mark.parametrize(
    ("names", "typed", "wanted"),
    [
        (["240503_100000", "240521_100000"], "1", ["2024-05-03T10:00:00", "2024-05-21T10:00:00"]),
        (
            ["240503_100000", "240504_103000"],
            "2024-05-03 12:00",
            ["2024-05-03T12:00:00", "2024-05-04T12:30:00"],
        ),
        (["MOVI9", "MOVI10"], "2024-05-03 12:00", ["2024-05-03T12:00:00", "2024-05-03T12:00:02"]),
    ],
)
def test_card_needs_one_answer(tmp_path, monkeypatch, names, typed, wanted):
    write_videos(tmp_path, *(f"{each}.mp4" for each in names))
    answer(monkeypatch, f"{typed}\n")
    assert [start for _, start in starts(plan_of(tmp_path))] == wanted


def test_start_keeps_the_gaps_of_a_card(tmp_path):
    write_videos(tmp_path, "20240521/13/05.mp4", "20240521/13/40.mp4")
    plan = plan_of(tmp_path, start="2024-05-21 20:05")
    assert [start[11:] for _, start in starts(plan)] == ["20:05:00", "20:40:00"]


def test_folder_of_several_cameras_gives_several(tmp_path):
    names = [f"{each}/2024-05-21_10-00-00.mp4" for each in ("drive", "garden")]
    write_videos(tmp_path / "nas", *names, "2024-05-21_10-00-00-back.mp4")
    (tmp_path / "nas/event.json").touch()

    def cameras(path, **options):
        plan = plan_of(tmp_path / path, **options)
        return list(plan.by_camera()), plan.left_out.total()

    assert cameras("nas") == (["drive", "garden", "nas-back"], 1)
    assert cameras("nas", camera="garden") == (["garden"], 3)
    assert cameras("nas", camera="all") == (["all"], 1)
    assert cameras("nas/drive") == (["drive"], 0)
    assert "1 .json" in next(plan_of(tmp_path / "nas").lines())


def test_overlapping_files_are_named(tmp_path):
    write_videos(tmp_path, "ch1_20240521100000.mp4", "ch2_20240521100000.mp4")
    assert "overlap" in list(plan_of(tmp_path, camera="nvr").lines())[-1]


def test_start_in_the_future_is_refused(tmp_path):
    write_videos(tmp_path, "clip.mp4")
    with pytest.raises(ConfigError, match=r"clip.*future"):
        plan_of(tmp_path, start="2200-01-01T00:00:00Z")
