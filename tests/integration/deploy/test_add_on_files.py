"""The add-on's files, against the rules in `apps/validate.py` of the Supervisor of 2026.11.

The Supervisor drops a key that it does not know in silence, so each key needs a rule here.
"""

import json
import os
import re
import runpy
import shlex
import shutil
import subprocess
import sys
from contextlib import contextmanager
from functools import partial

import pytest
import yaml
from testlib.containers import instructions
from testlib.fake_supervisor import TOKEN, fake_supervisor
from testlib.postgres import open_directory
from testlib.recorder_harness import wait_until
from testlib.requirements import CHECKOUT

from kilocam.client import Client
from kilocam.core.settings import load_settings

FOLDER = CHECKOUT / "deploy/home-assistant"
CONFIG = yaml.safe_load((FOLDER / "kilocam/config.yaml").read_text())
MAPS = {"data", "ssl", "backup", "share", "media", "app_config", "homeassistant_config"}
OPTION_TYPE = r"(bool|email|url|port|(str|password|int|float)(\(.*\))?|(match|list)\(.+\))\??"


def text(pattern=".+"):
    return lambda value: isinstance(value, str) and re.fullmatch(pattern, value)


def number(low, high):
    return lambda value: type(value) is int and low <= value <= high


def switch(value):
    return type(value) is bool


def list_of(rule):
    return lambda value: isinstance(value, list) and all(map(rule, value))


def table(key_rule, rule):
    return lambda value: all(key_rule(key) and rule(each) for key, each in value.items())


def mapping(value):
    return value.keys() <= {"type", "read_only", "path"} and value["type"] in MAPS


RULES = {
    "name": text(),
    "slug": text(r"[-_.A-Za-z0-9]+"),
    "description": text(),
    "version": text(r"\w[\w.-]{0,127}"),
    "image": text(r"[a-z0-9.-]+(/[a-z0-9._-]+)+"),  # without a tag
    "arch": list_of(text("aarch64|amd64")),
    "init": switch,
    "timeout": number(10, 300),
    "ingress": switch,
    "ingress_port": number(1, 65535),
    "ingress_stream": switch,
    "panel_admin": switch,
    "panel_icon": text(r"mdi:[a-z-]+"),
    "panel_title": text(),
    "services": list_of(text("(mqtt|mysql):(provide|want|need)")),
    "map": list_of(mapping),
    "video": switch,
    "tmpfs": switch,
    "ulimits": table(text(), number(1, 1 << 20)),
    "ports": table(text(r"\d+/(tcp|udp)"), lambda port: port is None or number(1, 65535)(port)),
    "backup": text("hot|cold"),
    "backup_pre": text(),
    "backup_exclude": list_of(text()),
    "options": table(text(), switch),
    "schema": table(text(), text(OPTION_TYPE)),
}


@pytest.mark.parametrize("key", sorted({*CONFIG, "name", "version", "slug", "description", "arch"}))
def test_key_follows_the_schema(key):
    assert RULES[key](CONFIG[key])


def test_options_and_ports_have_defaults_and_texts():
    texts = yaml.safe_load((FOLDER / "kilocam/translations/en.yaml").read_text())
    required = {key for key, kind in CONFIG["schema"].items() if not kind.endswith("?")}
    assert CONFIG["options"].keys() == required
    assert texts.keys() == {"configuration", "network"}
    assert texts["configuration"].keys() == CONFIG["schema"].keys()
    assert all(each.keys() == {"name", "description"} for each in texts["configuration"].values())
    assert texts["network"].keys() == CONFIG["ports"].keys()
    assert yaml.safe_load((FOLDER / "repository.yaml").read_text()).keys() == {"name"}


def test_add_on_fits_the_image_and_does_not_publish_its_ingress_port():
    recipe = list(instructions())
    assert ("EXPOSE", str(CONFIG["ingress_port"])) in recipe
    assert f"{CONFIG['ingress_port']}/tcp" not in CONFIG["ports"]
    program = shlex.split(CONFIG["backup_pre"])[1]
    assert ("COPY", f"deploy/home-assistant/start.py {program}") in recipe


@pytest.fixture
def variables(tmp_path, monkeypatch):
    """The function of the add-on's program, with folders of this test."""
    function = runpy.run_path(str(FOLDER / "start.py"))["variables"]
    folders = {"FOOTAGE": "", "LAST_BROKER": "broker.json", "SETTINGS": "kilocam.toml"}
    function.__globals__.update({name: tmp_path / file for name, file in folders.items()})
    monkeypatch.setenv("SUPERVISOR_SOCKET", str(tmp_path / "socket"))
    return function


def test_broker_joins_the_outputs_of_the_file_and_outlasts_its_absence(
    variables, tmp_path, monkeypatch
):
    file = tmp_path / "kilocam.toml"
    file.write_text('[[stream]]\nname = "own"\nkind = "parquet"\npath = "/x"\nevery = "5m"\n')
    refusing = partial(fake_supervisor, tmp_path / "socket", "", 0, needs_token=True)
    with refusing():
        assert "KILOCAM_STREAM" not in variables(CONFIG["options"])
    with fake_supervisor(tmp_path / "socket", "core-mosquitto", 1883):
        assert "KILOCAM_STREAM" not in variables(CONFIG["options"] | {"mqtt": False})
        variables(CONFIG["options"])
    with refusing():
        for name, value in variables(CONFIG["options"] | {"max_size": "20 GB"}).items():
            monkeypatch.setenv(name, value)
    settings = load_settings(file)
    own, found = settings.stream
    assert (own.name, found.url, found.user) == ("own", "mqtt://core-mosquitto:1883", "addons")
    assert (found.live, found.switches, settings.storage.max_size) == (True, False, 20 * 10**9)
    assert (tmp_path / "broker.json").stat().st_mode & 0o077 == 0


def test_supervisor_without_a_socket_gets_the_token(variables, tmp_path, monkeypatch):
    library = variables.__globals__["httpx2"]
    transport = library.HTTPTransport(uds=str(tmp_path / "socket"))
    monkeypatch.setattr(library, "HTTPTransport", lambda uds: transport)
    monkeypatch.delenv("SUPERVISOR_SOCKET")
    monkeypatch.setenv("SUPERVISOR_TOKEN", TOKEN)
    with fake_supervisor(tmp_path / "socket", "broker", 1883, needs_token=True):
        assert json.loads(variables(CONFIG["options"])["KILOCAM_STREAM"])[0]["secret"]


_KILOCAM = """#!/bin/sh
echo "$1" >> "$CALLS"
[ "$1" = up ] || exit 0
trap 'exit 0' TERM
mkdir -p "$3/run"; touch "$3/run/address"
until [ -e "$CALLS.crash" ]; do sleep 0.05; done; exit 7
"""
_START = """
import pathlib, runpy, sys
main, private = runpy.run_path(sys.argv.pop(1))["main"], pathlib.Path(sys.argv.pop(1))
names = dict(PRIVATE="", DATA="data", BACKUP="backup", STARTED="data/started", FOOTAGE="media")
main.__globals__.update({name: private / each for name, each in names.items()})
main()
"""


@pytest.mark.parametrize("crashes", [False, True])
def test_copy_for_backups_is_renewed_at_the_start_and_at_the_end(tmp_path, crashes):
    """The Supervisor runs no `backup_pre` then. A script stands for Kilocam."""
    calls, program = tmp_path / "calls", tmp_path / "kilocam"
    program.write_text(_KILOCAM)
    program.chmod(0o700)
    calls.touch()
    (tmp_path / "options.json").write_text(json.dumps(CONFIG["options"] | {"mqtt": False}))
    (tmp_path / "backup/kilocam-20270101T000000Z").mkdir(parents=True)
    env = os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}", "CALLS": str(calls)}
    argv = sys.executable, "-c", _START, FOLDER / "start.py", tmp_path, "up"
    with subprocess.Popen(argv, env=env) as add_on:
        try:
            wait_until(lambda: "backup" in calls.read_text(), 60, "the first copy")
        finally:
            (tmp_path / "calls.crash").touch() if crashes else add_on.terminate()
    assert calls.read_text().split() == ["restore", "up", "backup", "backup"]
    assert add_on.returncode == 7 * crashes
    assert "backup_post" not in CONFIG


@contextmanager
def running_add_on(private):
    """With the real Kilocam, until the Supervisor stops it."""
    address = private / "data/run/address"
    argv = sys.executable, "-c", _START, FOLDER / "start.py", private
    options = "up", "--http=127.0.0.1:0", "--roles=control,api"
    with subprocess.Popen([*argv, *options]) as add_on:
        try:
            wait_until(address.exists, 240, "the start")
            token = (private / "data/admin-token").read_text().strip()
            with Client(address.read_text().strip(), token) as client:
                yield client
        finally:
            add_on.terminate()
    assert add_on.returncode == 0


@pytest.mark.full
@pytest.mark.timeout(900)
def test_backup_of_the_stopped_add_on_has_its_last_change():
    with open_directory() as private:
        (private / "options.json").write_text(json.dumps(CONFIG["options"] | {"mqtt": False}))
        with running_add_on(private) as client:
            wait_until(lambda: [*private.glob("backup/kilocam-*")], 240, "the first copy")
            client.invite_user(name="Vera", role="viewer")
        shutil.rmtree(private / "data")  # the Supervisor leaves it out
        with running_add_on(private) as client:
            assert [each["name"] for each in client.list_users()["items"]] == ["Vera"]


@pytest.mark.needs("git")
def test_workflow_publishes_a_repository_with_the_address_of_the_image(tmp_path):
    workflow = yaml.safe_load((CHECKOUT / ".github/workflows/image.yml").read_text())
    script = f"""
        git init -q --bare origin; git init -q work; cd work; git remote add origin ../origin
        mkdir deploy; cp -r {shlex.quote(str(FOLDER))} deploy; git add .
        git -c user.name=a -c user.email=none commit -qm first
        export IMAGE=example.org/Owner/Kilocam GITHUB_REF_NAME=v1.2.3 GITHUB_ACTOR=owner
        ({workflow["jobs"]["publish"]["steps"][-1]["run"]})
        git clone -q --branch home-assistant ../origin ../published"""
    subprocess.run(["bash", "-ec", script], cwd=tmp_path, check=True)
    published = yaml.safe_load((tmp_path / "published/kilocam/config.yaml").read_text())
    changed = {"image": "example.org/owner/kilocam", "version": "1.2.3-home-assistant"}
    assert published == CONFIG | changed
    assert (tmp_path / "published/repository.yaml").exists()
