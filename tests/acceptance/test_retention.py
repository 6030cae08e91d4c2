"""A rule that is set in the page thins stored footage, which then plays in a browser."""

import asyncio
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from bench.harness.cluster import running_cluster
from bench.harness.footage import GATE, FootageSpec, store_footage
from bench.harness.page_user import REFUSED, KilocamProcess
from bench.harness.postgres import open_directory
from bench.harness.sample_windows import T0, VERSION, S, make_contribution, make_result
from playwright.sync_api import Browser, Page, expect

from kilocam.core import format_time
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.database import TenantDatabase
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules
from kilocam.installation.installation import Installation

pytestmark = pytest.mark.full


def wait_until(page: Page, holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline, what
        page.wait_for_timeout(200)


def analyse(data: Path, first: int) -> None:
    """Store windows up to well after the footage, with an event from 16 s to 19 s."""
    installation = Installation(DataDir(data), Settings())

    async def write() -> None:
        async with TenantDatabase(installation.shards, installation.database_secrets) as database:
            writer = WindowWriter(database, VERSION, rules_of=load_camera_rules)
            for n in range(first, first + 70):
                seen = [make_contribution(first + 8, n)] if n - first in (8, 9) else []
                await writer.write(make_result(n, *seen))

    with ThreadPoolExecutor(1) as apart:  # this thread's loop is the browser's
        apart.submit(asyncio.run, write()).result()


def retention_processes(data: Path) -> list[Path]:
    """Those of this installation, which watch its footage."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if b"kilocam.roles.retention" in (process / "cmdline").read_bytes():
                parent = (process / "stat").read_text().rpartition(")")[2].split()[1]
                files = [str(each.readlink()) for each in Path(f"/proc/{parent}/fd").iterdir()]
                found += [process] * any(str(data) in each for each in files)
        except OSError:
            continue
    return found


def set_rule(page: Page, url: str) -> None:
    page.goto(f"{url}/#/settings/storage")
    page.get_by_role("button", name="Add a rule").click()
    page.get_by_label("Group or camera").select_option(label="Group Front")
    page.get_by_label("Days to store everything").fill("1m")
    page.get_by_label("Days to store events").fill("30")
    page.get_by_label("Seconds before an event").fill("2")
    page.get_by_label("Seconds after an event").fill("2")
    page.get_by_label("Days to store key frames").fill("90")
    with page.expect_event("dialog") as asked:
        page.once("dialog", lambda dialog: dialog.accept())
        page.get_by_role("button", name="Save").click()
    assert "only key frames of 40 s" in asked.value.message
    expect(page.get_by_test_id("retention-rules")).to_contain_text("Key frames: 90 days")


def test_rule_from_the_page_thins_footage_that_still_plays(chromium: Browser) -> None:
    first = (time.time_ns() // 1000 - 200 * S - T0) // (2 * S)
    start_us = T0 + first * 2 * S
    with open_directory() as folder:
        data = folder / "data"
        (data / "footage").mkdir(parents=True)
        data.chmod(0o755)
        store_footage(data / "footage", FootageSpec(start_us=start_us, seconds=40, sound=True))
        arguments = [
            "--data",
            str(data),
            "--http",
            "127.0.0.1:0",
            "--roles",
            "recorder,control,api",
        ]
        kilocam = KilocamProcess(["up", *arguments], folder / "up.log")
        context = chromium.new_context(viewport={"width": 1280, "height": 800})
        try:
            url, page = kilocam.wait_line(r"^ready (\S+)"), context.new_page()
            token = (data / "admin-token").read_text().strip()
            headers = {"Authorization": f"Bearer {token}"}
            assert context.request.post(f"{url}/v1/session", data={"token": token}).ok
            camera = {"id": GATE.camera, "url": REFUSED, "groups": ["Front"]}
            assert context.request.post(f"{url}/v1/cameras", data=camera, headers=headers).ok
            span = {"from": format_time(start_us), "to": format_time(start_us + 40 * S)}

            def get(path: str) -> dict:
                params = span if "footage" in path else {}
                return context.request.get(f"{url}{path}", params=params, headers=headers).json()

            assert not retention_processes(data)
            set_rule(page, url)
            wait_until(page, lambda: get("/v1/retention")["problems"], "thinning did not wait")
            assert not get("/v1/cameras/gate/footage")["key_frames_only"]

            analyse(data, first)
            wait_until(page, lambda: get("/v1/cameras/gate/footage")["key_frames_only"], "whole")
            assert len(get("/v1/cameras/gate/footage")["key_frames_only"]) == 2
            page.goto(f"{url}/#/camera/gate?at={format_time(start_us + 5 * S)}")
            shown: set[int] = set()

            def has_played() -> bool:
                now_ms = page.get_by_test_id("past").first.get_attribute("data-now")
                shown.add(round(float(now_ms or 0) * 1000) - start_us)
                return max(shown) > 29 * S

            wait_until(page, has_played, "playback stopped")
            assert any(5 * S < each < 12 * S for each in shown)
            assert any(15 * S < each < 21 * S for each in shown)
            expect(page.get_by_test_id("gaps")).to_contain_text("only key frames")

            command = [sys.executable, "-m", "kilocam"]
            subprocess.run([*command, "verify", "--data", data], check=True)
            clear = ["retention", "clear", "--group", "Front", "--data", data]
            subprocess.run([*command, "retention", "show", "--data", data], check=True)
            subprocess.run([*command, *clear], check=True)
            wait_until(page, lambda: not retention_processes(data), "the process stayed")
        finally:
            context.close()
            kilocam.stop()
            lines = (folder / "up.log").read_text().splitlines()
            print(*(each for each in lines if " GET " not in each), sep="\n")


def test_recorder_only_machine_follows_the_rules_of_control(chromium: Browser) -> None:
    with running_cluster(namespaces=False) as cluster:
        rule = '[storage]\nkeep = "5s"\nkeep_key_frames = "30d"\n'
        main = cluster.add("a", roles="control,api", settings=rule + cluster.simulate(2).declared())
        recorder = cluster.add("b", settings='[storage]\nmax_size = "1GB"\n')
        cluster.wait_settled(2, machines=1)
        camera, start_us = min(recorder.recorded()), time.time_ns() // 1000
        page = chromium.new_page(viewport={"width": 1280, "height": 800})

        def footage() -> dict:
            span = {"from": format_time(start_us), "to": format_time(start_us + 60 * S)}
            return main.call("GET", f"/v1/cameras/{camera}/footage", query=span)

        wait_until(page, main.installation.data.api_address.exists, "no API")
        wait_until(page, lambda: main.call("GET", "/v1/retention")["days_that_fit"], "no report")
        space = main.call("GET", "/v1/retention")
        assert [each["machine"] for each in space["machines"]] == ["b"]
        assert space["days_that_fit"] < space["promised_days"] == 30

        recorder.kill("recorder-0")  # its successor seals the file
        wait_until(page, lambda: footage()["key_frames_only"], "nothing was thinned")
        assert len(retention_processes(recorder.data)) == 1
        assert page.request.post(f"{main.url}/v1/session", data={"token": cluster.token}).ok
        page.goto(f"{main.url}/#/settings/storage")
        expect(page.get_by_test_id("forecast")).to_contain_text("for up to 30 days")
        expect(page.get_by_test_id("retention-rules")).to_contain_text("Key frames: 30 days")
        page.close()
