"""Home Assistant from PyPI and mosquitto, both on loopback.

The first use installs them into the cache. Mosquitto and the Python that Home Assistant needs come
from conda-forge.
"""

import json
import shutil
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

import httpx
from testlib.conda import install_from_conda
from testlib.ports import free_port
from testlib.recorder_harness import wait_until
from testlib.s3 import DIE_WITH_PARENT

from kilocam.analysis import cache_directory

_LOCK = Path(__file__).parents[1] / "requirements/home-assistant.txt"
_MAIN = Path(__file__).with_name("home_assistant_main.py")


def installed_programs() -> Path:
    """The environment with both programs."""
    prefix = cache_directory() / "home-assistant"
    stamp = prefix / _LOCK.name
    if not stamp.exists() or stamp.read_text() != _LOCK.read_text():
        shutil.rmtree(prefix, ignore_errors=True)
        install_from_conda(prefix, "python=3.14", "python-gil", "pip", "mosquitto")
        subprocess.run(
            [
                prefix / "bin/python",
                "-I",
                "-m",
                "pip",
                "install",
                "-qq",
                "--no-compile",
                "--no-deps",
                "--require-hashes",
                "--requirement",
                _LOCK,
            ],
            check=True,
        )
        shutil.copy(_LOCK, stamp)
    return prefix


class _Server:
    """A program that runs during a `with` block, which can be entered again."""

    def __init__(self, log: Path, *command: str | Path) -> None:
        self.port = free_port()
        self.log = log
        self._command = [sys.executable, "-c", DIE_WITH_PARENT, *command]

    def __enter__(self) -> Self:
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(self._command, stdout=log, stderr=log)
        try:
            wait_until(self._listens, 180, f"the port of {self.log.stem}")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(30)
        self._process.kill()
        self._process.wait()

    def restart(self) -> None:
        """Stop the program, and start it again."""
        self.__exit__()
        self.__enter__()

    def _listens(self) -> bool:
        assert self._process.poll() is None, self.log.read_text()[-4000:]
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0


class Mosquitto(_Server):
    """A broker that loses its retained messages at a restart."""

    def __init__(self, folder: Path) -> None:
        program, config = installed_programs() / "sbin/mosquitto", folder / "mosquitto.conf"
        super().__init__(folder / "mosquitto.log", program, "-c", config)
        # A change to another user would clear the signal of `DIE_WITH_PARENT`.
        config.write_text(f"listener {self.port} 127.0.0.1\nallow_anonymous true\nuser root\n")


class HomeAssistant(_Server):
    """Home Assistant, used through its REST API."""

    def __init__(self, folder: Path) -> None:
        python = installed_programs() / "bin/python"
        super().__init__(folder / "hass.log", python, "-I", _MAIN, folder)
        self._folder = folder
        config = {"http": {"server_host": "127.0.0.1", "server_port": self.port}, "api": {}}
        (folder / "configuration.yaml").write_text(json.dumps(config | {"config": {}}))

    def request(self, path: str, body: dict[str, Any] | None = None) -> httpx.Response:
        """GET, or POST a body."""
        return httpx.request(
            "GET" if body is None else "POST",
            f"http://127.0.0.1:{self.port}/api/{path}",
            headers={"Authorization": f"Bearer {(self._folder / 'token').read_text()}"},
            json=body,
            timeout=90,
            trust_env=False,
        )

    def add_broker(self, port: int) -> None:
        """Fill in the form of the MQTT integration."""
        flow = self.request("config/config_entries/flow", {"handler": "mqtt"})
        assert flow.is_success, self.log.read_text()[-4000:]
        other = {"set_client_cert": False, "set_ca_cert": "off"}
        form = {"broker": "127.0.0.1", "port": port, "other_settings": other}
        answer = self.request(f"config/config_entries/flow/{flow.json()['flow_id']}", form)
        assert answer.json().get("type") == "create_entry", answer.text

    def states(self) -> dict[str, str]:
        """The states of all entities by id."""
        found = self.request("states").raise_for_status().json()
        return {each["entity_id"]: each["state"] for each in found}

    def wait_for_moving_picture(self, entity: str) -> None:
        """Wait until a camera has shown three different JPEGs."""
        seen: set[bytes] = set()

        def has_moved() -> bool:
            if (content := self.request(f"camera_proxy/{entity}").content).startswith(b"\xff\xd8"):
                seen.add(content)
            return len(seen) >= 3

        wait_until(has_moved, 180, f"live pictures of {entity}")

    def switch(self, entity: str, state: str) -> None:
        """Turn a switch `on` or `off`."""
        self.request(f"services/switch/turn_{state}", {"entity_id": entity}).raise_for_status()
