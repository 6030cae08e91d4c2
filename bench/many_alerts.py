"""Measures the time from a stored event to its message, with 1000 alerts on 1000 cameras.

    python -m bench.many_alerts [--cameras 1000] [--seconds 50]

A whole Kilocam records tiny cameras. In place of its analyst, this program stores one visit at each
camera, evenly over `--seconds`: a person in red walks through a zone and over a line, with a dog.
Each camera has one alert with a webhook, of six kinds in turn. A further alert for every tenth
camera watches all cameras, and never fits.

The delay runs from the commit of the window that completes the condition to the webhook's call.
The exit status is 1 unless each alert has exactly one message, within 1 s at p95.
"""

import asyncio
import json
import sys
import tempfile
import time
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

import httpx
from testlib.recorder_harness import wait_until
from testlib.report import (
    at_most,
    load_average,
    parse_options,
    percentile,
    print_result,
    within,
)
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.sample_windows import T0, VERSION, S, make_contribution, make_result, window_at
from testlib.tiny_cameras import tiny_cameras

from kilocam.analysis import TimedBox
from kilocam.core import CameraKey, now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import load_settings
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules
from kilocam.fleet.accounts import user_id
from kilocam.run.installation.installation import Installation

_PLACES = (0.1, 0.35, 0.65)
"""Of the visitor, in each window."""
_DRAWN = {
    "hall": {"kind": "zone", "polygon": [[0.25, 0.5], [0.75, 0.5], [0.75, 1], [0.25, 1]]},
    "door": {"kind": "line", "line": [[0.5, 1], [0.5, 0]]},
}
_KINDS = (
    ({}, 0), ({"words": ["red"]}, 0), ({"with_classes": ["dog"]}, 0), ({"zones": ["hall"]}, 1),
    ({"min_seconds": 3}, 2), ({"rules": ["door"]}, 2),
)  # fmt: skip
"""The fields of an alert, and the window of a visit that completes them."""


def add_alerts(it: RunningKilocam, webhook: str) -> None:
    it.post_json("/v1/users", {"name": "Ann", "role": "admin"})
    headers = {"Authorization": f"Bearer {it.token}"}
    common = {"user": user_id("Ann"), "webhook": webhook, "classes": ["person"], "quiet_s": 0}
    with httpx.Client(base_url=f"{it.url}/v1", headers=headers, timeout=90) as client:

        def put(path: str, body: dict[str, object]) -> None:
            while (answer := client.put(path, json=body)).status_code == 429:
                time.sleep(float(answer.headers["Retry-After"]))
            answer.raise_for_status()

        for number, camera in enumerate(it.names):
            fields, _ = _KINDS[number % len(_KINDS)]
            for name in (*fields.get("zones", ()), *fields.get("rules", ())):
                put(f"/cameras/{camera}/rules/{name}", _DRAWN[name])
            rule = {**common, **fields, "name": camera, "cameras": [camera]}
            put(f"/notification-rules/{camera}", rule)
            if number % 10 == 0:
                rule = {**common, "name": f"all-{camera}", "colours": ["green"]}
                put(f"/notification-rules/all-{camera}", rule)


async def store_visit(writer: WindowWriter, camera: str) -> list[float]:
    """Return when each of its windows was committed."""
    key, first, stored = CameraKey("default", camera), (now_us() - T0) // (2 * S), []
    for window, x in enumerate(_PLACES, first):
        box = TimedBox(at_us=window_at(window).start_us, box=(x - 0.05, 0.4, 0.1, 0.4), score=0.8)
        objects = (
            make_contribution(first, window, key=key, colours=("red",)),
            make_contribution(first, window, key=key, ordinal=1, label="dog"),
        )
        await asyncio.sleep(2)
        await writer.write(
            make_result(window, *(replace(e, boxes=(box,)) for e in objects), key=key)
        )
        stored.append(time.monotonic())
    return stored


async def measure(it: RunningKilocam, seconds: float) -> dict[str, float]:
    called: dict[str, list[float]] = defaultdict(list)

    async def receive(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        body = await reader.readexactly(int(head.partition(b"content-length:")[2].split()[0]))
        called[json.loads(body)["rule"]].append(time.monotonic())
        writer.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        writer.close()

    installation = Installation(DataDir(it.data), load_settings(it.config))
    async with (
        await asyncio.start_server(receive, "127.0.0.1", 0) as server,
        TenantDatabase(installation.shards, installation.database_secrets) as database,
    ):
        began = time.monotonic()
        webhook = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"
        await asyncio.to_thread(add_alerts, it, webhook)
        saving_s = time.monotonic() - began
        writer, visits = WindowWriter(database, VERSION, rules_of=load_camera_rules), []
        async with asyncio.TaskGroup() as tasks:
            for camera in it.names:
                visits.append(tasks.create_task(store_visit(writer, camera)))
                await asyncio.sleep(seconds / len(it.names))
        await asyncio.sleep(20)  # for late and repeated messages
    delays = [
        called[camera][0] - visit.result()[_KINDS[number % len(_KINDS)][1]]
        for number, (camera, visit) in enumerate(zip(it.names, visits, strict=True))
        if camera in called
    ]
    return {
        "saving_alerts_s": round(saving_s),
        "messages": len(delays),
        "missing": len(it.names) - len(delays),
        "surplus": sum(map(len, called.values())) - len(delays),
        **{f"p{each}_s": percentile(delays, each / 100) for each in (50, 95, 100)},
    }


def main() -> int:
    options = parse_options(__doc__, cameras=1000, seconds=50.0)
    with tempfile.TemporaryDirectory(prefix="kilocam-alerts-") as folder:
        groups = tiny_cameras(Path(folder), people=0, moving=0, quiet=options.cameras)
        with running_kilocam(groups=groups, roles="recorder,control,api") as it:
            it.wait_ready()
            wait_until(lambda: it.total("recorder", "recording") >= options.cameras, 180, "cameras")
            result = asyncio.run(measure(it, options.seconds))
    checks = [
        within("p95 from event to message, s", result["p95_s"], 1),
        at_most("missing messages", result["missing"], 0),
        at_most("surplus messages", result["surplus"], 0),
    ]
    return print_result(result, checks, load=load_average())


if __name__ == "__main__":
    sys.exit(main())
