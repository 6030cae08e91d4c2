"""Follows docs/how-to/machines.md: its settings and commands are read from the page."""

import re
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

from testlib.cluster import Cameras, Cluster, Machine
from testlib.recorder_harness import wait_until
from testlib.report import Check

PAGE = Path(__file__).parents[1] / "docs/how-to/machines.md"
_LOGIN = "create role admin login createrole password 'secret'"


def follow_manual(cluster: Cluster, cameras: Cameras) -> list[Check]:
    first = cluster.add("first", roles="recorder,control,api", start=False)
    (first.data / "keys.json").unlink()
    first.config.write_text(cameras.declared())
    first.start()
    cluster.wait_settled(cameras.count, machines=1)
    wait_until((first.data / "run" / "address").exists, 120, "the single machine")
    token = first.call("POST", "/v1/tokens", body={"role": "viewer", "name": "of the first day"})
    first.stop()

    servers = _servers(cluster)
    first.config.write_text(servers + cameras.declared())
    _type(first, "move-database")
    first.start()
    for name in ("second", "third"):
        other = cluster.add(name, roles=_words("up .*second")[-1], start=False)
        other.config.write_text(servers)
        shutil.copy2(first.data / "keys.json", other.data / "keys.json")
        other.start()
    _, second, third = cluster.machines
    cluster.wait_settled(cameras.count, machines=3)
    wait_until(lambda: first.lines("ready http")[1:], 120, "the API")
    time.sleep(2)  # for the list, which is a second behind
    _type(first, "machine list")
    tokens = [each["name"] for each in first.call("GET", "/v1/tokens")["items"]]

    third.kill()
    cluster.wait_settled(cameras.count, machines=2)
    third.start()
    cluster.wait_settled(cameras.count, machines=3)
    _type(first, "machine drain")
    cluster.wait_settled(cameras.count, machines=2)
    _type(first, "machine resume")
    cluster.wait_settled(cameras.count, machines=3)
    second.stop()
    wait_until(lambda: cluster.states()["second"]["state"] == "away", 60, "the stop")
    is_refused = _type(first, "machine remove", check=False) != 0
    _type(first, "machine remove", "--force")
    names = sorted(cluster.states())
    second.start()
    cluster.wait_settled(cameras.count, machines=3)
    shutil.copy2(first.data / "keys.json", cluster.key_file)
    return [
        Check("tokens of the single machine", tokens, "kept", token["name"] in tokens),
        Check("removal with footage and no store", is_refused, "refused", is_refused),
        Check("machines after the removal", names, "two", names == ["first", "third"]),
    ]


def _servers(cluster: Cluster) -> str:
    """The settings of the page, for a login that is no superuser."""
    address = cluster.database_url.rpartition("@")[2].partition("/")[0]
    for database, statement in (
        ("postgres", _LOGIN),
        ("postgres", "create database kilocam owner admin"),
        ("kilocam", "create extension vector"),
    ):
        url = f"{cluster.database_url.rpartition('/')[0]}/{database}"
        subprocess.run(["psql", "--quiet", url, "--command", statement], check=True)
    settings = re.search(r"```toml\n(.*?)```", PAGE.read_text(), re.DOTALL)
    assert settings is not None
    text = settings[1].replace("10.0.0.10:5432", address)
    return re.sub(r'nats://[^"]+', cluster.bus_url, text)


def _words(start: str) -> list[str]:
    line = re.search(rf"^kilocam ({start}.*)$", PAGE.read_text(), re.MULTILINE)
    assert line is not None, start
    return shlex.split(line[1])


def _type(machine: Machine, start: str, *options: str, check: bool = True) -> int:
    argv = [*machine.enter, sys.executable, "-m", "kilocam", *_words(start), *options]
    print("$ kilocam", *_words(start), *options, file=sys.stderr)
    streams = {"stdin": subprocess.DEVNULL, "stdout": sys.stderr}
    return subprocess.run(argv, cwd=machine.folder, check=check, **streams).returncode
