"""Two disks, of which one cannot be used: `kilocam up` records on the other."""

from pathlib import Path

from testlib.recorder_harness import EVER, recorder, simulated_cameras, wait_until

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import Archive


def test_recording_continues_with_one_of_two_storage_paths(tmp_path: Path) -> None:
    bad, good = tmp_path / "bad", tmp_path / "good"
    bad.touch()  # a file where a directory should be
    extra = f"[storage]\npath = ['{bad}', '{good}']\n"
    source = PatternSpec(width=160, height=96, seconds=2)
    with (
        simulated_cameras([CameraGroup(count=1, source=source)], tmp_path) as playing,
        recorder(tmp_path, [playing.url(0)], extra=extra) as recording,
    ):
        recording.wait_recording(1)
        archive, key = Archive([bad, good]), CameraKey("default", "cam0")
        wait_until(lambda: archive.spans(key, *EVER), 30, "footage on the other disk")
    assert "is a file" in (tmp_path / "recorder.log").read_text()
