"""Adding and removing a model, with a server on this machine in place of its makers."""

import hashlib
import json
import math
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import numpy as np
import onnx
import pytest
from onnx import helper, numpy_helper
from tests.fakes.file_server import CLOSED_PORT, FileServer
from tests.fakes.yolox import yolox_network

from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.built_in import link_models
from kilocam.analysis.model_catalogue.download import download_retries
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.model_catalogue.installer import InstallCancelled, ModelInstaller
from kilocam.analysis.model_catalogue.status import entry_status
from kilocam.analysis.models.install_state import install_problem
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    EMBEDDING_MODEL,
    FLOAT_DETECTOR_MODEL,
    OCR_MODEL,
    OPTIONAL_MODELS,
    REQUIRED_MODELS,
    STRONG_MODEL,
    YOLOX_MODEL,
    has_sound_model,
    is_installed,
    load_model,
    models_directory,
)
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL


def passing_network() -> bytes:
    """It has the shapes of YOLOX, and always sees a person where the known picture has one."""
    cells = np.zeros((1, 3549, 85), np.float32)
    x, y, width, height = np.array([0.32, 0.555, 0.64, 0.87]) * 416 / 8
    cells[0, 0, :6] = x, y, math.log(width), math.log(height), 1, 1
    graph = helper.make_graph(
        [helper.make_node("Identity", ["cells"], ["out"])],
        "person",
        [helper.make_tensor_value_info("in", onnx.TensorProto.FLOAT, (1, 3, 416, 416))],
        [helper.make_tensor_value_info("out", onnx.TensorProto.FLOAT, cells.shape)],
        [numpy_helper.from_array(cells, "cells")],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 11)], ir_version=7)
    return model.SerializeToString()


@pytest.fixture
def makers() -> Iterator[FileServer]:
    with FileServer(passing_network()) as server:
        yield server


@pytest.fixture
def entry(makers):
    return replace(CATALOGUE[YOLOX_MODEL], files=(makers.remote(),))


def models(*arguments: object, cache: Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kilocam", "models", *map(str, arguments), "--cache", cache]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=280)


def test_model_appears_only_after_its_trial_and_leaves_nothing_behind(entry, makers, tmp_path):
    seen = {}

    def note(progress):
        seen[progress.step] = [each.name for each in tmp_path.glob("[!.]*")]

    installer = ModelInstaller(entry, tmp_path, note)
    assert installer.add()
    assert seen == {"checking": [], "downloading": [], "converting": [], "trying": []}
    model = load_model(YOLOX_MODEL, tmp_path)
    assert (model.network, model.manifest.version) == (makers.content, entry.version)
    assert (model.manifest.classes[0], model.manifest.classes[79]) == ("person", "toothbrush")
    assert not installer.add()

    (tmp_path / model.manifest.file).unlink()
    assert entry_status(entry, tmp_path).state == "failed"
    assert installer.remove()
    assert [each.name for each in tmp_path.rglob("*") if each.is_file()] == ["yolox-nano.lock"]
    assert not installer.remove()


def test_second_installation_waits_for_the_first(entry, makers, tmp_path):
    makers.may_answer.clear()

    def release(progress):
        if "waiting" in progress.step:
            makers.may_answer.set()

    with ThreadPoolExecutor() as pool:
        both = [pool.submit(ModelInstaller(entry, tmp_path, release).add) for _ in range(2)]
    assert sorted(each.result() for each in both) == [False, True]
    assert len(makers.requests) == 1


def test_interrupted_installation_is_reported_and_resumed(entry, makers, tmp_path, monkeypatch):
    monkeypatch.setattr(download_retries, "backoff", lambda *_: 0)

    def interrupt(progress):
        if progress.done_bytes:
            raise KeyboardInterrupt

    makers.cut_after = [1000]
    with pytest.raises(KeyboardInterrupt):
        ModelInstaller(entry, tmp_path, interrupt).add()
    assert "interrupted" in install_problem(YOLOX_MODEL, tmp_path)

    makers.status = 503
    with pytest.raises(SetupError, match="503"):
        ModelInstaller(entry, tmp_path).add()
    assert makers.requests[-1].headers["Range"].startswith("bytes=")
    assert "503" in entry_status(entry, tmp_path).problem


def test_removal_stops_the_wait_for_a_busy_server(entry, makers, tmp_path):
    makers.faults, makers.retry_after = [503], "500"
    waiting = threading.Event()
    with ThreadPoolExecutor() as pool:
        installer = ModelInstaller(entry, tmp_path, lambda now: now.cause and waiting.set())
        adding = pool.submit(installer.add)
        assert waiting.wait(60)
        ModelInstaller(entry, tmp_path).remove()
    assert isinstance(adding.exception(), InstallCancelled)


def test_built_in_model_is_linked_and_stays_removed_until_it_is_added(entry, makers, tmp_path):
    image, volume = tmp_path / "image", tmp_path / "volume"
    ModelInstaller(entry, image).add()
    installer = ModelInstaller(entry, volume)
    link_models(image, volume)
    assert installer.intact_manifest()
    assert installer.remove()
    link_models(image, volume)
    assert entry_status(entry, volume).state == "available"
    assert installer.add()
    assert (entry_status(entry, volume).state, len(makers.requests)) == ("installed", 1)

    ModelInstaller(entry, image).remove()  # as a new image without it
    link_models(image, volume)
    assert not any(each.is_symlink() for each in volume.iterdir())
    assert installer.add()
    ModelInstaller(entry, image).add()
    link_models(image, volume)
    assert not any(each.is_symlink() for each in volume.iterdir())


@pytest.mark.parametrize("volume", ["volume", "/dev/null/read-only"])
def test_commands_see_the_built_in_models(entry, tmp_path, volume):
    ModelInstaller(entry, tmp_path / "image/models").add()
    caches = {"KILOCAM_BUILT_IN_CACHE": tmp_path / "image", "KILOCAM_CACHE": tmp_path / volume}
    command = [sys.executable, "-m", "kilocam", "models", "list"]
    assert "installed" in subprocess.check_output(command, env=os.environ | caches, text=True)


def test_removal_stops_a_download(entry, makers, tmp_path):
    makers.content, makers.endless_bytes = b"", entry.download_bytes
    begun = threading.Event()
    with ThreadPoolExecutor() as pool:
        installer = ModelInstaller(entry, tmp_path, lambda now: now.done_bytes and begun.set())
        adding = pool.submit(installer.add)
        assert begun.wait(60)
        assert entry_status(entry, tmp_path).step == "downloading"
        assert ModelInstaller(entry, tmp_path).remove()
    assert isinstance(adding.exception(), InstallCancelled)
    assert entry_status(entry, tmp_path).state == "available"


def test_full_disk_is_noticed_before_the_download(entry, makers, tmp_path):
    too_large = replace(entry, installed_bytes=shutil.disk_usage(tmp_path).total)
    with pytest.raises(SetupError, match="make room"):
        ModelInstaller(too_large, tmp_path).add()
    assert not makers.requests


def test_download_must_be_the_makers_file(entry, makers, tmp_path):
    makers.content = makers.content[::-1]
    with pytest.raises(SetupError, match="SHA-256"):
        ModelInstaller(entry, tmp_path).add()
    assert not is_installed(YOLOX_MODEL, tmp_path)


def test_other_export_is_accepted_only_if_it_passes_the_trial(tmp_path):
    (tmp_path / "yolox_nano.onnx").write_bytes(passing_network())
    done = models("add", YOLOX_MODEL, "--from", tmp_path, cache=tmp_path)
    assert "another export" in done.stdout
    manifest = load_model(YOLOX_MODEL, tmp_path / "models").manifest
    assert manifest.sha256 == hashlib.sha256(passing_network()).hexdigest()
    assert "Megvii" not in manifest.source

    (tmp_path / "blind.onnx").write_bytes(yolox_network())
    done = models("add", YOLOX_MODEL, "--from", tmp_path / "blind.onnx", cache=tmp_path)
    assert done.returncode == 1
    assert "known picture" in done.stderr.splitlines()[-1]
    assert load_model(YOLOX_MODEL, tmp_path / "models").manifest == manifest

    listed = json.loads(models("list", "--json", cache=tmp_path).stdout)["items"]
    assert [each["state"] for each in listed] == ["installed", *["available"] * 15]
    assert listed[0]["source"] == manifest.source


def test_carried_files_must_be_the_makers(tmp_path):
    installer = ModelInstaller(CATALOGUE[DESCRIPTION_MODEL], tmp_path / "models")
    folder = tmp_path / DESCRIPTION_MODEL
    folder.mkdir()
    (folder / "model.safetensors").write_bytes(b"half of it")
    with pytest.raises(SetupError, match="is missing"):
        installer.add(tmp_path / "mistyped")
    with pytest.raises(SetupError, match="SHA-256"):
        installer.add(tmp_path)
    (folder / "tokenizer.json").write_text("{}")
    with pytest.raises(SetupError, match="SHA-256"):
        installer.add(folder / "model.safetensors")


def test_only_files_that_the_folder_lacks_are_downloaded(entry, tmp_path):
    steps = []
    installer = ModelInstaller(entry, tmp_path / "models", lambda each: steps.append(each.step))
    assert installer.add(tmp_path)
    assert "downloading" in steps
    steps.clear()
    (tmp_path / "another name (1).onnx").write_bytes(passing_network())
    assert installer.add(tmp_path)
    assert "downloading" not in steps


def test_former_model_goes_when_its_successor_is_added_or_removed(entry, tmp_path):
    (folder := tmp_path / "models").mkdir()
    (former := folder / "yamnet-sounds.json").touch()
    assert not has_sound_model(folder)
    ModelInstaller(replace(entry, replaces="yamnet-sounds"), folder).add()
    assert not former.exists()
    former.touch()
    assert "yamnet: removed" in models("remove", "yamnet", cache=tmp_path).stdout
    assert not former.exists()


def test_advice_for_a_missing_model_knows_the_whole_catalogue():
    assert {name for name, each in CATALOGUE.items() if each.is_required} == REQUIRED_MODELS
    assert set(CATALOGUE) - REQUIRED_MODELS == OPTIONAL_MODELS


@pytest.mark.parametrize("name", [DETECTOR_MODEL, EMBEDDING_MODEL, OCR_MODEL])
def test_model_of_setup_is_removed_and_added_again_without_a_download(name, tmp_path, monkeypatch):
    monkeypatch.setenv("https_proxy", CLOSED_PORT)
    monkeypatch.setenv("npm_config_registry", CLOSED_PORT)
    for file in models_directory().glob(f"{FLOAT_DETECTOR_MODEL}.*"):
        shutil.copy(file, tmp_path)
    before = set(tmp_path.iterdir())
    installer = ModelInstaller(CATALOGUE[name], tmp_path)
    assert installer.add()
    released = load_model(name, models_directory()).manifest
    assert replace(installer.intact_manifest(), source=released.source) == released
    assert installer.remove()
    assert set(tmp_path.iterdir()) - before == {tmp_path / ".install"}


def test_folder_needs_no_files_for_a_model_whose_base_is_installed(tmp_path):
    unreachable = replace(CATALOGUE[EMBEDDING_MODEL].files[0], url=f"{CLOSED_PORT}/model.tgz")
    entry = replace(CATALOGUE[EMBEDDING_MODEL], files=(unreachable,), copy=None)
    installer = ModelInstaller(entry, tmp_path)
    with pytest.raises(SetupError, match=r"is missing model\.tgz"):
        installer.add(tmp_path, is_optional=True)
    for file in models_directory().glob(f"{FLOAT_DETECTOR_MODEL}.*"):
        shutil.copy(file, tmp_path)
    assert installer.add(tmp_path)


def test_removal_leaves_the_file_from_which_a_model_was_added(tmp_path):
    (carried := tmp_path / f"{YOLOX_MODEL}.onnx").write_bytes(passing_network())
    installer = ModelInstaller(CATALOGUE[YOLOX_MODEL], tmp_path)
    assert installer.add(carried)
    assert installer.remove()
    assert carried.exists()


def test_problem_stays_during_the_next_attempt(entry, makers, tmp_path):
    makers.status, problems = 403, set()
    with pytest.raises(SetupError, match="403") as failure:
        ModelInstaller(entry, tmp_path).add()
    makers.status = 200
    ModelInstaller(
        entry, tmp_path, lambda _: problems.add(entry_status(entry, tmp_path).problem)
    ).add()
    assert problems == {str(failure.value)}
    assert entry_status(entry, tmp_path).problem == ""


def test_process_that_the_system_kills_is_reported_as_lack_of_memory(entry, tmp_path, monkeypatch):
    killed = tmp_path / "python"
    killed.write_text("#!/bin/sh\nkill -9 $$\n")
    killed.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(killed))
    with pytest.raises(SetupError, match="too little free memory"):
        ModelInstaller(entry, tmp_path / "models").add()
    assert not is_installed(YOLOX_MODEL, tmp_path / "models")


@pytest.mark.full
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("name", [STRONG_MODEL, DESCRIPTION_MODEL])
def test_large_model_is_downloaded_converted_and_tried(name, tmp_path):
    assert ModelInstaller(CATALOGUE[name], tmp_path).add()
    size = sum(each.stat().st_size for each in tmp_path.rglob("*") if each.is_file())
    assert size == pytest.approx(CATALOGUE[name].installed_bytes, rel=0.01)
