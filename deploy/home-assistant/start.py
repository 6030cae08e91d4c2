"""The program of the add-on: it turns Home Assistant's folders and options into Kilocam's.

`up` runs Kilocam. `backup` renews the copy for the Supervisor, which leaves the live data out. The
Supervisor calls it only while the add-on runs, so `up` keeps a recent copy too.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
import tomllib
from pathlib import Path
from typing import Any

import httpx2

PRIVATE = Path("/data")
DATA, BACKUP, LAST_BROKER = PRIVATE / "data", PRIVATE / "backup", PRIVATE / "broker.json"
STARTED = DATA / "started"
READY = "run/address"
"""Kilocam writes this file of its data directory when it has started."""
RENEW_S = 6 * 3600
FOOTAGE = Path("/media/kilocam")
SETTINGS = Path("/config/kilocam.toml")


def kilocam(*argv: str | Path) -> list[str]:
    """A command with the add-on's data, and with the user's settings file if there is one."""
    settings = ["--config", str(SETTINGS)] if SETTINGS.exists() else []
    return ["kilocam", *map(str, argv), "--data", str(DATA), *settings]


def ask_for_broker() -> dict[str, Any]:
    """Newer Supervisors give each add-on a socket, and older ones a token."""
    socket, token = os.environ.get("SUPERVISOR_SOCKET"), os.environ.get("SUPERVISOR_TOKEN")
    headers = {"Authorization": f"Bearer {token}"} if token and not socket else {}
    with httpx2.Client(transport=httpx2.HTTPTransport(uds=socket), trust_env=False) as client:
        answer = client.get("http://supervisor/services/mqtt", headers=headers, timeout=10)
    return dict(answer.raise_for_status().json()["data"])


def find_broker() -> dict[str, Any] | None:
    """The last one counts while Mosquitto is away: without its output, Kilocam removes entities."""
    try:
        broker = json.dumps(ask_for_broker())
    except httpx2.HTTPError, KeyError, TypeError, ValueError:
        sys.stderr.write("Home Assistant names no MQTT broker; start Mosquitto, then this add-on\n")
    else:
        LAST_BROKER.touch(mode=0o600)
        LAST_BROKER.write_text(broker)
    try:
        return dict(json.loads(LAST_BROKER.read_text()))
    except OSError, ValueError:
        return None


def own_outputs() -> list[object]:
    """Those of the settings file, which the variable for outputs would replace."""
    try:
        return list(tomllib.loads(SETTINGS.read_text("utf-8-sig")).get("stream", []))
    except OSError, TypeError, ValueError:
        return []  # Kilocam says what is wrong with the file


def broker_output(broker: dict[str, Any], options: dict[str, Any]) -> dict[str, object]:
    """A `[[stream]]`."""
    return {
        "name": "home-assistant",
        "kind": "mqtt",
        "url": f"{'mqtts' if broker.get('ssl') else 'mqtt'}://{broker['host']}:{broker['port']}",
        "user": broker.get("username", ""),
        "secret": broker.get("password", ""),
        "pictures": options["pictures"],
        "live": options["pictures"],
        "switches": options["switches"],
    }


def half_of_the_space() -> str:
    """Home Assistant shares the disk, and refuses updates and backups when it is nearly full."""
    used = sum(each.stat().st_size for each in FOOTAGE.rglob("*") if each.is_file())
    return f"{max(1, (used + shutil.disk_usage(FOOTAGE).free) // 2_000_000_000)}GB"


def variables(options: dict[str, Any]) -> dict[str, str]:
    """The settings that follow from the add-on's options."""
    found = {"KILOCAM_STORAGE__MAX_SIZE": options.get("max_size") or half_of_the_space()}
    if options["mqtt"] and (broker := find_broker()):
        streams = [*own_outputs(), broker_output(broker, options)]
        found["KILOCAM_STREAM"] = json.dumps(streams, default=str)
    return found


def prepare_data() -> None:
    """After a restore by the Supervisor, there is a backup and no data."""
    DATA.mkdir(exist_ok=True)
    FOOTAGE.mkdir(mode=0o700, exist_ok=True)
    if not os.path.lexists(link := DATA / "footage"):
        link.symlink_to(FOOTAGE)  # unlike a setting, it leaves the form for folders unlocked
    has_backup = any(BACKUP.glob("kilocam-*")) or (BACKUP / "backup.json").exists()
    if has_backup and not STARTED.exists():
        subprocess.run(kilocam("restore", BACKUP, "--replace"), check=True)
    STARTED.touch()


def renew_backup() -> int:
    """The old copy stays until the new one is verified; returns the exit status."""
    status = subprocess.run(kilocam("backup", BACKUP, "--keep", "1"), check=False).returncode
    is_outside_series = (BACKUP / "backup.json").exists()  # as a restored one may be
    if status == 0 and is_outside_series:
        for path in BACKUP.iterdir():
            if not path.name.startswith(("kilocam-", "erasures-")):
                shutil.rmtree(path) if path.is_dir() else path.unlink()
    return status


def run_with_backups(argv: list[str]) -> int:
    """Renew the copy after the start, regularly, and after a stop or a crash."""
    (DATA / READY).unlink(missing_ok=True)
    server, due_s = subprocess.Popen(argv), 0.0
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda number, _: server.send_signal(number))
    while server.poll() is None:
        # Before the start, the command would take the data directory away from Kilocam.
        if (DATA / READY).exists() and time.monotonic() >= due_s:
            renew_backup()
            due_s = time.monotonic() + RENEW_S
        time.sleep(0.5)
    if due_s or (DATA / READY).exists():  # else nothing has changed, or the data is of no use
        renew_backup()
    return server.returncode if server.returncode >= 0 else 128 - server.returncode


def main() -> None:
    """Run the command."""
    if sys.argv[1:] != ["backup"]:
        prepare_data()
        os.environ |= variables(json.loads((PRIVATE / "options.json").read_text()))
    for token in ("SUPERVISOR_TOKEN", "HASSIO_TOKEN"):
        os.environ.pop(token, None)
    if sys.argv[1:] == ["backup"]:
        sys.exit(renew_backup())
    argv = kilocam(*sys.argv[1:])
    if sys.argv[1:2] == ["up"]:
        sys.exit(run_with_backups(argv))
    os.execvp(argv[0], argv)  # noqa: S606 - the image's own program


if __name__ == "__main__":
    main()
