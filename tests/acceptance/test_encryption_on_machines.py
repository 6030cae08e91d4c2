"""Keys of footage between machines, and an erasure while the recording machine is away."""

import subprocess
import sys
import urllib.request
from contextlib import suppress

import pytest
from testlib.cluster import Machine, running_cluster
from testlib.http_calls import urlopen
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import between

from kilocam.core import CameraKey, now_us
from kilocam.fleet import KeyFolder
from kilocam.recording.log import Archive

pytestmark = pytest.mark.full
ENCRYPT = "[storage]\nencrypt = true\n"


def plays(api: Machine, token: str) -> bool:
    url = f"{api.url}/v1/cameras/door/clip.mp4?tenant=acme&{between(60, 0)}"
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {token}"})
    with suppress(OSError), urlopen(request, timeout=30) as answer:
        return b"mdat" in answer.read()
    return False


def test_key_reaches_the_reader_and_erasure_reaches_the_recorder() -> None:
    with running_cluster(namespaces=False) as cluster:
        cameras = cluster.simulate(1)
        api = cluster.add("a", roles="control,api", settings=ENCRYPT)
        recorder = cluster.add("b", roles="recorder", settings=ENCRYPT)
        wait_until(cluster.states, 240, "the API")
        api.call(
            "POST",
            "/v1/cameras",
            query={"tenant": "acme"},
            body={"id": "door", "url": cameras.url(0)},
        )
        wait_until(lambda: plays(api, cluster.token), 180, "a clip from the other machine")
        keys = [KeyFolder(each.installation.data.footage_keys) for each in (api, recorder)]
        assert keys[0].key_ids("acme") == keys[1].key_ids("acme") != []

        recorder.kill()
        erased_us = now_us()
        place = ["--data", str(api.data), "--config", str(api.config)]
        command = [sys.executable, "-m", "kilocam", "tenant", "erase", "acme", "--yes", *place]
        subprocess.run(command, check=True, timeout=120)
        assert keys[0].key_ids("acme") == []
        assert keys[1].key_ids("acme")
        recorder.start()
        wait_until(lambda: keys[1].is_erased("acme"), 120, "the erasure on the other machine")
        wait_until(lambda: not keys[1].key_ids("acme"), 60, "destroyed keys")
        wait_until(lambda: not recorder.recorded(), 60, "a stopped camera")
        archive = Archive(recorder.installation.footage)
        key = CameraKey("acme", "door")
        wait_until(lambda: not archive.spans(key, 0, erased_us), 180, "deleted footage")
        for machine in (api, recorder):
            assert "Traceback" not in machine.log.read_text()
