"""Each field of `CameraOptions` is in the command, the CSV file and the page's form."""

import re
import subprocess
import sys
from pathlib import Path
from typing import get_args

import pytest
from click.testing import CliRunner

import kilocam
from kilocam.api.input_checks import parse_input
from kilocam.cameras.setup.csv_import import _request
from kilocam.cli.api_client import ApiClient
from kilocam.cli.commands.camera import camera
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.object_classes import OBJECT_GROUPS
from kilocam.fleet import read_camera_csv, write_camera_csv

FORM = Path(kilocam.__file__).parent / "api/web/page/src/settings/CameraFields.tsx"
ADDRESSES = {"url": "rtsp://gate/main", "detect_url": "rtsp://gate/sub"}
FIELDS = CameraOptions.model_fields
LIMITS = [name for name, field in FIELDS.items() if field.default == {}]
each_option = pytest.mark.parametrize("name", FIELDS)


def other_value(name: str) -> object:
    default, choices = FIELDS[name].default, get_args(FIELDS[name].annotation)
    if isinstance(default, bool):
        return not default
    if name in LIMITS:
        return "dog=0.5"
    return next((each for each in choices if each != default), "http://gate/onvif")


@each_option
def test_command_sends_only_the_given_option(name, monkeypatch):
    sent = {}

    def call(*_, body, **__):
        sent.update(body)
        return body

    monkeypatch.setattr(ApiClient, "call", call)
    value, flag = other_value(name), name.replace("_", "-")
    given = {False: f"--no-{flag}", True: f"--{flag}"}.get(value, f"--{flag}={value}")
    server = ["--server", "http://127.0.0.1:1", "--token", "t"]
    result = CliRunner().invoke(camera, ["add", "gate", ADDRESSES["url"], given, *server])
    assert result.exit_code == 0, result.output
    assert {key: sent[key] for key in sent if key in FIELDS} == {name: value}


@each_option
def test_csv_file_carries_the_option(name):
    value = other_value(name)
    cell = {False: "no", True: "yes"}.get(value, value)
    cell = str(cell).upper() if get_args(FIELDS[name].annotation) else cell
    [row] = read_camera_csv(write_camera_csv([{"id": "gate", **ADDRESSES, name: cell}])).values()
    stored = {"dog": 0.5} if name in LIMITS else value
    assert _request(parse_input, "gate", row, None).as_json() == {name: stored}


def test_form_of_the_page_has_the_limits_of_all_classes():
    form = FORM.with_name("FilterFields.tsx").read_text()
    names, *classes = re.findall(r"const (?:NAMES|USUAL|OTHERS) =([^;]*?)(?: as const)?;", form)
    assert re.findall(r"\w+", names) == LIMITS
    assert set(re.findall(r"\w+", "".join(classes))) == set(OBJECT_GROUPS)


def test_options_with_limits_can_be_keys():
    assert CameraOptions(min_score="dog=0.5") not in {CameraOptions()}


@pytest.mark.parametrize("name", [name for name in FIELDS if name not in LIMITS])
def test_form_of_the_page_shows_and_sends_the_option(name):
    form = FORM.read_text()
    shown = re.search(rf'name="{name}"|choice\("{name}", (\w+)\)', form)
    assert shown
    assert f'"{name}"' in "".join(re.findall(r"const (?:SWITCHES|TEXTS|NAMES) = \[[^]]*", form))
    if choices := get_args(FIELDS[name].annotation):
        [offered] = re.findall(rf"const {shown[1]}\b.*?\n\];", form, re.DOTALL)
        assert set(re.findall(r'\["(\w+)",', offered)) == set(map(str, choices))


def test_command_starts_without_slow_imports():
    code = "import sys, kilocam.cli.commands.camera; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert not {"pydantic", "httpx2"} & {*modules}
