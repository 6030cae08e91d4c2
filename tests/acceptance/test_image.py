"""The images, built and run by Podman with the options of the compose file and of the add-on.

The sizes appear with `pytest -s`.
"""

import json
import os
import shlex
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

import httpx
import psutil
import pytest
import yaml
from testlib.containers import (
    DOCKERFILE,
    build_image,
    compose_options,
    container,
    image_megabytes,
    podman,
)
from testlib.fake_supervisor import PASSWORD, TOKEN, fake_supervisor
from testlib.home_assistant import HomeAssistant, Mosquitto
from testlib.people_scenes import street
from testlib.recorder_harness import simulated_cameras, wait_until
from testlib.released_code import COMMITS
from tests.fakes.whole_api import ok

from kilocam.analysis.models.manifest import REQUIRED_MODELS
from kilocam.cameras.simulate import CameraGroup

pytestmark = [pytest.mark.full, pytest.mark.timeout(3600), pytest.mark.needs("podman", "models")]
MODELS = {*REQUIRED_MODELS, "yolox-nano", "yamnet", "whisper-base"}
INTEL = "--build-arg=GRAPHICS=intel"


def built(name, *options, commit=""):
    image = build_image(name, *options, commit=commit)
    print(f"{image}: {image_megabytes(image)} MB")
    return image


@pytest.fixture(scope="module")
def image():
    yield built("kilocam")
    podman("image", "prune", "--force")


@pytest.fixture(scope="module")
def cameras(tmp_path_factory):
    groups = [CameraGroup(count=2, source=street())]
    with simulated_cameras(groups, tmp_path_factory.mktemp("cameras")) as running:
        yield running


@pytest.fixture
def volume():
    name = podman("volume", "create").stdout.strip()
    yield [*compose_options(), f"--volume={name}:/data"]
    podman("volume", "rm", "--force", name)


@contextmanager
def api_of(kilocam):
    headers = {"Authorization": f"Bearer {kilocam.run('cat', 'data/admin-token').strip()}"}
    with httpx.Client(base_url=kilocam.url, headers=headers, timeout=60, trust_env=False) as api:
        yield api


def people(api, camera):
    return ok(api.get("/v1/events", params={"camera": camera, "class": "person"}))["items"]


def wait_for_new_person(api, camera):
    before = {each["id"] for each in people(api, camera)}
    wait_until(lambda: {e["id"] for e in people(api, camera)} - before, 240, "a person", every_s=1)
    return people(api, camera)[-1]


def assert_footage_of(api, event):
    picture = api.get(f"/v1/cameras/{event['camera']}/snapshot.jpg", params={"at": event["start"]})
    assert picture.content.startswith(b"\xff\xd8"), picture.text


def installed_models(kilocam):
    found = json.loads(kilocam.run("kilocam", "models", "list", "--json"))["items"]
    return {each["name"] for each in found if each["state"] == "installed"}


def assert_clean_stop(kilocam):
    assert kilocam.stop() == 0
    assert not [line for line in kilocam.log().splitlines() if " ERROR " in line.upper()]


def test_image_records_finds_people_and_survives_a_restart(image, cameras, volume):
    with container(image, volume) as kilocam:
        kilocam.wait_ready()
        kilocam.run("kilocam", "camera", "add", "street", cameras.url(0))
        kilocam.run("kilocam", "camera", "add", "gst", f"gst+{cameras.url(1)}")
        with api_of(kilocam) as api:
            assert "<script" in api.get("/").text
            first = [wait_for_new_person(api, each) for each in ("street", "gst")]
        for process in psutil.Process(kilocam.state("Pid")).children(recursive=True):
            assert process.uids().effective == 10001
        assert "CapBnd:\t0000000000000000" in kilocam.run("cat", "/proc/1/status")
        podman("healthcheck", "run", kilocam.name)
        assert "link=" in kilocam.run("kilocam", "link")
        assert installed_models(kilocam) == MODELS
        kilocam.run("kilocam", "models", "remove", "whisper-base")
        assert installed_models(kilocam) == MODELS - {"whisper-base"}
        kilocam.run("kilocam", "models", "add", "whisper-base")
        assert_clean_stop(kilocam)

        podman("start", kilocam.name)
        kilocam.wait_ready(starts=2)
        with api_of(kilocam) as api:
            for event in first:
                assert_footage_of(api, event)
            wait_for_new_person(api, "street")
        podman("kill", kilocam.name)
        podman("wait", kilocam.name)
        podman("start", kilocam.name)
        kilocam.wait_ready(starts=3)
        assert installed_models(kilocam) == MODELS
        assert kilocam.stop() == 0


def test_files_that_are_left_out_are_not_missed(image):
    script = """if 1:
        import confluent_kafka, pyarrow, pyarrow.parquet, subprocess
        pyarrow.parquet.write_table(pyarrow.table({"a": [1]}), "/tmp/a", compression="zstd")
        scan = "import ctypes; ctypes.CDLL('libgstreamer-1.0.so.0').gst_init(None, None)"
        subprocess.run(["/usr/bin/python3", "-c", scan], check=True)  # it warns of broken plug-ins
    """
    with container(image, [*compose_options(), "--entrypoint=python"], "-c", script) as python:
        assert (podman("wait", python.name).stdout.strip(), python.log()) == ("0", "")


def test_volume_of_the_last_release_opens(image, cameras, volume):
    with container(built("kilocam-0.4.0", commit=COMMITS["0.4.0"]), volume) as old:
        old.wait_ready()
        old.run("kilocam", "camera", "add", "street", cameras.url(0))
        with api_of(old) as api:
            event = wait_for_new_person(api, "street")
        assert old.stop() == 0
    with container(image, volume) as kilocam:
        kilocam.wait_ready()
        with api_of(kilocam) as api:
            assert event["id"] in {each["id"] for each in people(api, "street")}
            assert_footage_of(api, event)
            wait_for_new_person(api, "street")
        assert installed_models(kilocam) == MODELS
        assert_clean_stop(kilocam)


def test_key_file_may_be_mounted_as_in_a_pod(image, volume, tmp_path):
    subprocess.run(["kilocam", "keys", "create", keys := tmp_path / "keys.json"], check=True)
    os.chown(keys, 0, 10001)
    keys.chmod(0o440)
    options = [f"--volume={keys}:/keys.json:ro", "--env=KILOCAM_SECURITY__KEY_FILE=/keys.json"]
    with container(image, [*volume, *options]) as kilocam:
        kilocam.wait_ready()
        assert_clean_stop(kilocam)


def test_folder_of_another_owner_gets_a_clear_line_and_works_with_that_user(image, tmp_path):
    os.chown(tmp_path, 1026, 100)
    options = [*compose_options(), f"--volume={tmp_path}:/data"]
    with container(image, options) as kilocam:
        assert podman("wait", kilocam.name).stdout.strip() == "2"
        [line] = kilocam.log().splitlines()
        assert "chown -R 10001:10001" in line
    # Unlike Podman, Docker adds no name for the user.
    with container(image, [*options, "--user=1026:100", "--passwd=false"]) as kilocam:
        kilocam.wait_ready()
        assert_clean_stop(kilocam)


@pytest.mark.parametrize(("chosen", "used"), [("openvino-cpu",) * 2, ("openvino-gpu", "cpu")])
def test_image_for_intel_detects_with_openvino_or_falls_back(cameras, volume, chosen, used):
    options = [*volume, f"--env=KILOCAM_ANALYSIS__ACCELERATOR={chosen}"]
    with container(built("kilocam-intel", INTEL), options) as kilocam:
        kilocam.wait_ready()
        kilocam.run("kilocam", "camera", "add", "street", cameras.url(0))
        with api_of(kilocam) as api:
            wait_for_new_person(api, "street")

            def is_reported():
                health = ok(api.get("/v1/health"))
                is_problem = any(chosen in each["detail"] for each in health["problems"])
                usage = health["usage"]["accelerator"], "/dev/dri" in health["usage"]["decoding"]
                return (*usage, is_problem) == (used, True, chosen != used)

            wait_until(is_reported, 90, "the devices in Health", every_s=1)
        assert "/dev/dri" in podman("exec", kilocam.name, "kilocam", "doctor", check=False).stdout
        drivers = "libmfx-gen.so.1.2 dri/iHD_drv_video.so intel-opencl/libigdrcl.so libigc.so.1"
        libraries = kilocam.run("sh", "-ec", f"cd /usr/lib/x86_64-linux-gnu; ldd {drivers}")
        assert "not found" not in libraries
        assert kilocam.stop() == 0


def test_add_on_gives_home_assistant_live_pictures_and_survives_its_restore(cameras, tmp_path):
    config = yaml.safe_load((DOCKERFILE.parent / "home-assistant/kilocam/config.yaml").read_text())
    image = built("kilocam-home-assistant", INTEL, "--target=home-assistant")
    private, media, api_folder = folders = [tmp_path / e for e in ("local_kilocam", "media", "api")]
    for folder in (*folders, tmp_path / "home"):
        folder.mkdir()
    (private / "options.json").write_text(json.dumps(config["options"]))
    options = [
        *(f"--volume={private}:/data", f"--volume={media}:/media", "--tmpfs=/tmp"),
        f"--volume={api_folder}:/run/supervisor/api:ro",
        "--env=SUPERVISOR_SOCKET=/run/supervisor/api/supervisor.sock",
        f"--env=SUPERVISOR_TOKEN={TOKEN}",
        "--env=KILOCAM_HTTP__INGRESS_PROXY=127.0.0.2",
    ]
    with (
        Mosquitto(tmp_path) as broker,
        HomeAssistant(tmp_path / "home") as home,
        fake_supervisor(api_folder / "supervisor.sock", "127.0.0.1", broker.port),
    ):
        home.add_broker(broker.port)
        with container(image, options) as kilocam:
            kilocam.wait_ready()
            with ingress(kilocam) as page:
                ok(page.post("/v1/cameras", json={"id": "gate", "url": cameras.url(0)}))
                event = wait_for_new_person(page, "gate")
            home.wait_for_moving_picture("camera.gate_live")
            podman("healthcheck", "run", kilocam.name)
            kilocam.run(*shlex.split(config["backup_pre"]))
            archive(private, tmp_path / "archive", config["backup_exclude"])
            assert_clean_stop(kilocam)
            assert PASSWORD not in kilocam.log()
        assert list(media.rglob("*.kcw"))

        shutil.rmtree(private)
        (tmp_path / "archive").rename(private)
        with container(image, options) as kilocam:
            kilocam.wait_ready()
            with ingress(kilocam) as page:
                assert event["id"] in {each["id"] for each in people(page, "gate")}
                assert_footage_of(page, event)
            home.wait_for_moving_picture("camera.gate_live")
            assert kilocam.stop() == 0


def ingress(kilocam):
    """A client that calls as the Supervisor does."""
    headers = {"X-Ingress-Path": "/api/hassio_ingress/abc", "X-Remote-User-Id": "0123456789abcdef"}
    headers["X-Remote-User-Groups"] = "system-admin"
    transport = httpx.HTTPTransport(local_address="127.0.0.2")
    return httpx.Client(base_url=kilocam.url, headers=headers, transport=transport, timeout=60)


def archive(private, target, excluded):
    def ignored(folder, names):
        return [name for name in names if any(map(Path(folder, name).match, excluded))]

    shutil.copytree(private, target, symlinks=True, ignore=ignored)
    assert {each.name for each in target.iterdir()} == {"backup", "broker.json", "options.json"}
