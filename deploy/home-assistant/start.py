"""The program of the add-on: it turns Home Assistant's folders and options into Kilocam's.

`up` runs Kilocam. `backup` writes a backup for the Supervisor, which leaves the live data out.
"""

import json
import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import httpx2

PRIVATE = Path("/data")
DATA, BACKUP, LAST_BROKER = PRIVATE / "data", PRIVATE / "backup", PRIVATE / "broker.json"
STARTED = DATA / "started"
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
    if (BACKUP / "backup.json").exists() and not STARTED.exists():
        subprocess.run(kilocam("restore", BACKUP, "--replace"), check=True)
    STARTED.touch()


def main() -> None:
    """Become Kilocam."""
    if sys.argv[1:] == ["backup"]:
        shutil.rmtree(BACKUP, ignore_errors=True)
        argv = kilocam("backup", BACKUP)
    else:
        prepare_data()
        os.environ |= variables(json.loads((PRIVATE / "options.json").read_text()))
        argv = kilocam(*sys.argv[1:])
    for token in ("SUPERVISOR_TOKEN", "HASSIO_TOKEN"):
        os.environ.pop(token, None)
    os.execvp(argv[0], argv)  # noqa: S606 - the image's own program


if __name__ == "__main__":
    main()
