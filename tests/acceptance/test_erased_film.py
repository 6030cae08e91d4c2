"""What the models have read in an imported film goes with its erasure, and does not come back."""

import asyncio
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from bench.erasure import retention_pids, rows_with
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.video_import import import_video
from tests.acceptance.test_imported_enrichments import START, connect, ok
from tests.fakes.eventful_film import PLATE, SIGN, WORDS, eventful_film

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey
from kilocam.recording.log import Archive, list_names

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
TEXTS = SIGN, PLATE, WORDS
WHOLE = {"from": START, "to": "2021-06-01T12:00:20Z"}


@pytest.fixture
def it() -> Iterator[RunningKilocam]:
    with running_kilocam(1, own_cpu_share=True) as it:
        it.wait_ready()
        yield it


def places_of(it: RunningKilocam, *texts: str) -> list[str]:
    """Tables, and files other than those of Postgres."""
    patterns = [f"-e{each}" for each in texts]
    skipped = "--exclude-dir=postgres", "--exclude-dir=replaced-*"
    search = ["grep", "-rilsF", *skipped, *patterns, it.data, it.log]
    files = subprocess.run(search, capture_output=True, text=True, check=False).stdout.split()
    return [*asyncio.run(rows_with(it, "|".join(texts).replace(" ", " ?"))), *files]


def pieces(it: RunningKilocam) -> int:
    return len(Archive([it.data / "footage"]).marks(CameraKey("default", "yard"), 0, 1 << 60))


def ages(it: RunningKilocam) -> list[int]:
    return [e.age_from_us // 10**6 for e in list_names(it.data / "footage") if e.is_from_video]


def erase(http: httpx.Client, times: dict[str, str]) -> list[dict[str, str]]:
    return ok(http.delete("/v1/cameras/yard/footage", params=times | {"reason": "7"}))["pending"]


def command(it: RunningKilocam, *arguments: str | Path) -> None:
    place = "--data", it.data, "--config", it.config
    subprocess.run([sys.executable, "-m", "kilocam", *arguments, *place], check=True)


def test_film_stays_erased_after_import_and_restore(it: RunningKilocam, tmp_path: Path) -> None:
    film, backup = eventful_film(tmp_path), it.folder / "backup"
    with connect(it) as http:
        import_video(http, film, "yard", START)
        assert all(places_of(it, each) for each in TEXTS)
        command(it, "backup", backup, "--footage")
        before = ages(it)
        assert not erase(http, {"from": "2021-06-01T12:00:03.5Z", "to": "2021-06-01T12:00:09Z"})
        left = pieces(it)
        assert not places_of(it, PLATE, WORDS)
        import_video(http, film, "yard", START)
        assert (places_of(it, PLATE, WORDS), pieces(it), ages(it)) == ([], left, before)
        assert http.get("/v1/cameras/yard/clip.mp4", params=WHOLE).is_success
        assert not erase(http, WHOLE)
        assert "stays erased" in str(import_video(http, film, "yard", START)["notes"])
        assert (places_of(it, *TEXTS), pieces(it)) == ([], 0)
        gaps = ok(http.get("/v1/cameras/yard/footage", params=WHOLE))["gaps"]
        assert "erased" in str(gaps)
    wait_until(lambda: not retention_pids(it), 120, "the end of the process that erases")

    it.stop()
    command(it, "restore", backup, "--replace")
    it.start()
    it.wait_ready()
    wait_until(lambda: not pieces(it), 120, "the erasure of restored footage")
    with connect(it) as http:

        def repeated() -> bool:
            time.sleep(0.3)
            listed = ok(http.get("/v1/operations", params={"kind": "all"}))["items"]
            states = [each["state"] for each in listed if each["exact_kind"] == "erase_footage"]
            return states == ["succeeded"] * 2

        wait_until(repeated, 120, "the repetition of both erasures")
    assert not places_of(it, *TEXTS)


def test_open_event_goes_and_a_failing_disk_shows_in_health(tmp_path: Path) -> None:
    with running_kilocam(groups=[CameraGroup(source=eventful_film(tmp_path), phase_s=0)]) as it:
        it.wait_ready()

        def read(path: str) -> dict:
            time.sleep(0.3)
            return it.get_json(path)

        def cars() -> list[dict]:
            return read("/v1/events?class=car")["items"]

        (obstacle := it.data / "footage" / ".erased").mkdir()
        event = wait_until(cars, 300, "the first sight of a car")[0]
        with connect(it) as http:
            result = ok(http.delete(f"/v1/events/{event['id']}?reason=7"))
        assert "cannot be rewritten" in str(result["pending"])
        wait_until(lambda: "cannot be rewritten" in str(read("/v1/health")), 300, "the problem")
        obstacle.rmdir()
        wait_until(lambda: "cannot be rewritten" not in str(read("/v1/health")), 300, "its end")
        wait_until(lambda: [e for e in cars() if e["start"] > result["end"]], 300, "the next car")
        assert not [each for each in cars() if result["start"] <= each["start"] < result["end"]]
        assert "Traceback" not in it.log.read_text()
