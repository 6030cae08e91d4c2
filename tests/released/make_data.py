"""Writes `RELEASE/data.tar.xz`: a small installation of a release, for `test_released.py`.

    python -m tests.released.make_data RELEASE     # with the code of that release

Two cameras of two tenants record a test pattern twice, encrypted. The first recording is only in an
object store, the folder `store`. There are events, rules, a mask, a saved search with alerts, a
token, a user, a case with links, and settings of the web UI. The first tenant also has an imported
film with an erased part, plates with periods, and a condition. `data.json` has the API's answers.
"""

import asyncio
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from testlib.recorder_harness import wait_until
from tests.released.server import running
from tests.released.stored import (
    FILM_MINUTE,
    PASSWORD,
    SETTINGS_PATH,
    TENANTS,
    describe,
    describe_access,
    describe_additions,
    describe_settings,
)

from kilocam.analysis import Contribution, StageCount, TimedBox, WindowResult, event_id
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.settings import load_settings
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules
from kilocam.run.installation.installation import Installation

HERE = Path(__file__).parent
PORT = 18998
SECONDS = 4
EVENTS = 40
PATIENCE_S = 300
STORE_SETTINGS = "# the object store\n"
"""The line of the packed settings file that a test replaces with its own store."""
_ENDLESS_LINKS = r"""
  update document set data = regexp_replace(
    data::text, '"expires_us": \d+', '"expires_us": 4102444800000000', 'g')::jsonb
  where kind = 'case'
"""
"""The API gives a link a year at most; the test must work longer."""
BOX = [[0.0, 0.0], [0.3, 0.0], [0.3, 0.3], [0.0, 0.3]]
RULES = {
    "lawn": {
        "kind": "zone",
        "polygon": [[0, 0.5], [1, 0.5], [1, 1], [0, 1]],
        "classes": ["person"],
    },
    "path": {"kind": "line", "line": [[0.5, 0.0], [0.5, 1.0]]},
    "window": {"kind": "mask", "polygon": BOX},
}


def main(release):
    with tempfile.TemporaryDirectory(prefix="kilocam-release-") as folder:
        place = Path(folder)
        place.chmod(0o755)
        (place / "store").mkdir()
        config, data = place / "kilocam.toml", place / "data"
        in_store = folder_settings(place / "store")
        config.write_text(
            f'[storage]\nkeep = "36500d"\nencrypt = true\n{in_store}'
            + "".join(
                f'[[camera]]\nid = "gate-{n}"\ntenant = "{tenant}"\n'
                f'url = "rtsp://127.0.0.1:{PORT}/cam/{n}"\n'
                for n, tenant in enumerate(TENANTS)
            )
        )
        start = datetime.now(UTC).isoformat()
        with running(data, config) as server:
            _record(server)
            secrets = fill(server, data, config, start)
        first_files = list((data / "footage").glob("*.kcw"))
        with running(data, config) as server:
            _record(server)
            _add_film(server, data)
            _add_guests(server)
            marks = [file.parent / "copied" / file.name for file in first_files]
            wait_until(lambda: all(map(Path.exists, marks)), PATIENCE_S, "copies in the store")
            _change_settings(server)
        for file in first_files:
            file.unlink()
        config.write_text(config.read_text().replace(f":{PORT}", ":9"))  # nobody listens there
        end = datetime.now(UTC).isoformat()
        with running(data, config) as server:
            answers = {
                "start": start,
                "end": end,
                "tenants": describe(server, start, end),
                "secrets": secrets,
                "access": describe_access(server, secrets),
                "additions": describe_additions(server),
                "settings": describe_settings(server),
            }
        config.write_text(config.read_text().replace(in_store, STORE_SETTINGS))
        (HERE / release).mkdir(exist_ok=True)
        (HERE / release / "data.json").write_text(json.dumps(answers, indent=1) + "\n")
        _pack(place, HERE / release / "data.tar.xz")


def folder_settings(folder):
    """The line of `[storage]` that makes a folder the object store."""
    return f'cold = "{folder.as_uri()}"\n'


def _change_settings(server):
    """Without a host, no e-mail is sent."""
    mail = {"user": "kilocam", "secret": PASSWORD, "at": "06:30"}
    server.send(SETTINGS_PATH, {"mail": mail}, "PATCH")

    def is_applied():
        with suppress(OSError):  # the API restarts
            return not server.get(f"{SETTINGS_PATH}/forms")["is_applying"]

    wait_until(is_applied, PATIENCE_S, "the new settings")


def _record(server):
    """Some seconds of both cameras."""
    cameras = subprocess.Popen(
        [sys.executable, "-m", "kilocam", "simulate", "--cameras", "2", "--port", str(PORT)]
    )
    try:
        paths = [f"/v1/cameras/gate-{n}?tenant={tenant}" for n, tenant in enumerate(TENANTS)]

        def are_recording():
            return all(server.get(path)["status"]["state"] == "recording" for path in paths)

        wait_until(are_recording, PATIENCE_S, "both cameras")
        time.sleep(SECONDS)
    finally:
        cameras.terminate()
        cameras.wait()


def fill(server, data, config, start):
    """Add all but footage, which the cameras have since `start`; returns secrets by tenant."""
    secrets = {}
    for n, tenant in enumerate(TENANTS):
        for name, rule in RULES.items():
            server.send(f"/v1/cameras/gate-{n}/rules/{name}?tenant={tenant}", rule, "PUT")
        server.send(f"/v1/searches?tenant={tenant}", {"name": "walkers", "query": "person"})
        token = server.send(f"/v1/tokens?tenant={tenant}", {"name": "kept", "role": "viewer"})
        _add_user(server, tenant, f"gate-{n}")
        secrets[tenant] = {"token": token["token"], **_add_case(server, tenant, f"gate-{n}", start)}
    asyncio.run(add_walkers(data, config))
    asyncio.run(_extend_links(data, config))
    paths = [f"/v1/alerts?tenant={tenant}&after=0&limit=100" for tenant in TENANTS]

    def have_alerts():
        return all(len(server.get(path)["items"]) >= EVENTS for path in paths)

    wait_until(have_alerts, PATIENCE_S, "an alert for each event", every_s=0.5)
    return secrets


def _add_film(server, data):
    film = data.parent / "film.mp4"
    pattern = "-f", "lavfi", "-i", "testsrc=size=160x90:rate=5:duration=12"
    encoding = "-pix_fmt", "yuv420p", "-g", "5", "-bf", "0"
    subprocess.run(["ffmpeg", "-v", "error", *pattern, *encoding, film], check=True)
    options = "--camera", "film", "--start", f"{FILM_MINUTE}:00Z", "--yes", "--data", data
    subprocess.run([sys.executable, "-m", "kilocam", "import", film, *options], check=True)
    span = f"from={FILM_MINUTE}:04Z&to={FILM_MINUTE}:08Z"
    server.request(f"/v1/cameras/film/footage?{span}&reason=7", method="DELETE")


def _add_guests(server):
    entries = [
        {"plate": "B AB 123", "valid_from": "2020-01-01", "valid_until": "2099-12-31"},
        {"plate": "B CD 456", "valid_from": "2020-01-01", "valid_until": "2020-12-31"},
    ]
    server.send("/v1/plate-lists/guests", {"name": "Guests", "entries": entries}, "PUT")
    condition = {"classes": ["person"], "with_classes": ["dog"], "min_seconds": 5}
    server.send("/v1/searches", {"name": "guests", "condition": condition})


def _add_user(server, tenant, camera):
    user = {"name": "anna", "grants": [{"role": "operator", "cameras": [camera]}]}
    invitation = server.send(f"/v1/users?tenant={tenant}", user)["link"].rpartition("/")[2]
    accepted = {"invitation": invitation, "password": PASSWORD}
    server.visitor().send("/v1/session/invitation", accepted, "PUT")


def _add_case(server, tenant, camera, start):
    span = {"from": start, "to": datetime.now(UTC).isoformat()}
    given = {"cameras": [camera], "name": "Break-in", "note": "Tür offen", **span}
    case = server.send(f"/v1/cases?tenant={tenant}", given)
    path = f"/v1/cases/{case['id']}/links?tenant={tenant}"
    links = {
        "link": {"name": "police"},
        "link_with_password": {"name": "insurer", "password": PASSWORD},
    }
    return {
        name: server.send(path, each)["link"].rpartition("/")[2] for name, each in links.items()
    }


async def _extend_links(data, config):
    installation = Installation(DataDir(data), load_settings(config))
    async with (
        ControlDatabase(installation.shards, installation.database_secrets, ()) as control,
        control.all_tenants() as transaction,
    ):
        await transaction.execute(_ENDLESS_LINKS)


async def add_walkers(data, config):
    """People who walk from left to right, as analysis would write them."""
    installation = Installation(DataDir(data), load_settings(config))
    now_us = time.time_ns() // 1000 - SECONDS * 500_000
    async with TenantDatabase(installation.shards, installation.database_secrets) as database:
        windows = WindowWriter(database, "made", rules_of=load_camera_rules)
        for n, tenant in enumerate(TENANTS):
            key = CameraKey(tenant, f"gate-{n}")
            for number in range(EVENTS):
                at_us = now_us + number * 10_000
                boxes = tuple(
                    TimedBox(
                        at_us=at_us + step * 200_000, box=(step / 10, 0.4, 0.1, 0.3), score=0.8
                    )
                    for step in range(10)
                )
                seen = Contribution(
                    event_id=event_id(key, at_us, 0),
                    opens=True,
                    label="person",
                    still=False,
                    boxes=boxes,
                    colours=("red",),
                )
                window = Window(
                    tenant=tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
                )
                await windows.write(
                    WindowResult(
                        window=window,
                        version="made",
                        partition=key.partition,
                        position=StreamPosition(1, 1),
                        looked_us=at_us,
                        objects=(seen,),
                        stages={"detector": StageCount(seen=1, passed=1)},
                    )
                )


def _pack(place, file):
    """The directory without what is worthless after a stop."""
    for each in (
        "run",
        "nats/nats.log",
        "postgres/postgres.log",
        "postgres/cluster/postmaster.opts",
    ):
        path = place / "data" / each
        shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)
    with tarfile.open(file, "w:xz", preset=9) as archive:
        for name in ("data", "store", "kilocam.toml"):
            archive.add(place / name, name)


if __name__ == "__main__":
    main(sys.argv[1])
