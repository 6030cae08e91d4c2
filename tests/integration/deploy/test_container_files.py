"""Image, compose file and workflow, as files. `tests/acceptance/test_image.py` runs the image."""

import json
import re
import subprocess
from pathlib import Path

import pytest
import yaml
from testlib.conda import install_from_conda
from testlib.containers import instructions

from kilocam.analysis import cache_directory
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.models.manifest import SPEECH_MODEL
from kilocam.cli.main import COMMANDS
from kilocam.core.settings import LlmSettings
from kilocam.media.codecs.gstreamer_process import INSTALL_COMMAND

ROOT = Path(__file__).parents[3]
RECIPE = ROOT / "deploy/Dockerfile"


@pytest.fixture(scope="module")
def programs() -> Path:
    prefix, names = cache_directory() / "container-tools", ["docker-compose", "actionlint"]
    if not all((prefix / "bin" / name).exists() for name in names):
        install_from_conda(prefix, "shellcheck", *names)
    return prefix / "bin"


def test_image_insists_on_the_default_models():
    [step] = [text for _, text in instructions(RECIPE) if "kilocam setup" in text]
    required = step.partition("for model in")[2].partition(";")[0].split()
    assert {*required} >= {SPEECH_MODEL, *(e.name for e in CATALOGUE.values() if e.is_default)}


def test_image_and_compose_file_have_the_same_health_check():
    command = json.loads(dict(instructions(RECIPE))["HEALTHCHECK"].partition("CMD ")[2])
    service = yaml.safe_load((RECIPE.parent / "compose.yaml").read_text())["services"]["kilocam"]
    assert service["healthcheck"]["test"] == ["CMD", *command]
    assert command[1] in COMMANDS


def test_image_has_the_gstreamer_packages_that_kilocam_asks_for():
    [step] = [text for _, text in instructions(RECIPE) if "useradd" in text]
    assert set(INSTALL_COMMAND.split()) <= set(step.split())


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("volume", "kind"), [("", "volume"), ("/srv/kilocam", "bind")])
def test_compose_file_is_valid_and_fits_the_image(programs, volume, kind):
    command = [programs / "docker-compose", "config", "--format", "json"]
    text = subprocess.check_output(command, cwd=RECIPE.parent, env={"KILOCAM_VOLUME": volume})
    service, image = json.loads(text)["services"]["kilocam"], dict(instructions(RECIPE))
    assert Path(service["build"]["context"], service["build"]["dockerfile"]) == RECIPE
    assert [(e["type"], e["target"]) for e in service["volumes"]] == [(kind, image["VOLUME"])]
    http = service["ports"][0]
    assert (http["host_ip"], http["target"]) == ("127.0.0.1", int(image["EXPOSE"]))
    # Without the profile, nothing starts beside Kilocam or overrides its settings file.
    assert list(json.loads(text)["services"]) == ["kilocam"]
    assert all(each is None for each in service.get("environment", {}).values())


@pytest.mark.full
@pytest.mark.timeout(900)
def test_lines_of_the_manual_connect_kilocam_to_ollama(programs, tmp_path):
    page = (ROOT / "docs/how-to/language-models.md").read_text()
    (tmp_path / "env").write_text(re.search("COMPOSE_PROFILES=[^`]+", page)[0])
    command = [programs / "docker-compose", "--env-file", tmp_path / "env", "config"]
    services = yaml.safe_load(subprocess.check_output(command, cwd=RECIPE.parent, env={}))[
        "services"
    ]
    given = services["kilocam"]["environment"]
    llm = LlmSettings(base_url=given["KILOCAM_LLM__BASE_URL"], model=given["KILOCAM_LLM__MODEL"])
    pull = services["ollama-pull"]["environment"]
    assert (llm.base_url, llm.model) == (f"http://{pull['OLLAMA_HOST']}/v1", pull["MODEL"])
    assert "ports" not in services[pull["OLLAMA_HOST"].partition(":")[0]]


@pytest.mark.full
@pytest.mark.timeout(900)
def test_workflow_is_valid(programs):
    command = [programs / "actionlint", "-shellcheck", programs / "shellcheck"]
    subprocess.run([*command, *(ROOT / ".github/workflows").iterdir()], check=True)
