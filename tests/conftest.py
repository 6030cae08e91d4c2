"""The same environment on each machine, and the order in which several workers run the files."""

import gc
import os
import time
from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, settings

if TYPE_CHECKING:
    from bench.harness.s3 import S3Server

# Machines are shared, and no test asserts on time.
settings.register_profile("kilocam", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("kilocam")

HEAVY = ("tests/acceptance/", "tests/chaos/")
WHOLE_SYSTEM = (*HEAVY, "tests/released/")
NEVER_WAITING = ("tests/property/", "tests/unit/")
SHARED_SYSTEM = {
    f"tests/acceptance/{name}.py" for name in ("test_mcp_client", "test_page", "test_page_rules")
}
"""These files run one after the other in one worker, on one Kilocam."""
SHARED_STORE = (
    "tests/integration/object_store/",
    "tests/integration/evidence/test_clip_",
    "tests/integration/playback/test_encrypted_footage.py",
)
"""These share a worker too, because each worker waits for an object store of its own to start."""


def pytest_configure() -> None:
    """Tests and their processes take no clock, language, umask or settings from the machine.

    A proxy stays for downloads, but gets no requests for the tests' own servers.
    """
    for name in list(os.environ):
        is_setting = name.startswith("KILOCAM_") and "__" in name
        if is_setting or name.startswith("LC_") or name == "LANGUAGE":
            del os.environ[name]
    os.environ.update(TZ="UTC", LANG="C.UTF-8")
    time.tzset()
    os.umask(0o022)
    direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")
    if direct != "*":
        own = ["localhost", "::1", ".test", *(f"127.0.0.{last}" for last in range(1, 10))]
        direct = ",".join(dict.fromkeys(filter(None, [*direct.split(","), *own])))
    os.environ.update(no_proxy=direct, NO_PROXY=direct)


def pytest_collection_finish() -> None:
    """Modules and tests stay to the end, so garbage collection need not search them."""
    gc.collect()
    gc.freeze()


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> object:
    """Distribute files, so that both cores are used, but not by more than two whole Kilocams.

    Two workers take the files in order. The third leaves out tests that start a whole Kilocam: they
    wait a lot, and the small tests use that time. The fourth begins when the heavy tests are over.
    It runs the tests that never wait, beside the integration tests, which mostly do.
    """
    from xdist.scheduler import LoadFileScheduling

    class Scheduler(LoadFileScheduling):
        is_heavy = True

        def mark_test_complete(self, node: Any, item_index: int, duration: float = 0) -> None:
            super().mark_test_complete(node, item_index, duration)
            self.is_heavy = self.is_heavy and any(
                scope.startswith(HEAVY) and not all(done.values())
                for work in (self.workqueue, *self.assigned_work.values())
                for scope, done in work.items()
            )
            for late in self.nodes[3:]:
                if late in self.registered_collections:
                    self._reschedule(late)

        def _split_scope(self, nodeid: str) -> str:
            file = super()._split_scope(nodeid)
            if file.startswith(SHARED_STORE):
                return SHARED_STORE[0]
            return "tests/acceptance/" if file in SHARED_SYSTEM else file

        def _assign_work_unit(self, node: Any) -> None:
            number, first = self.nodes.index(node), None
            if number == 2:
                first = next((s for s in self.workqueue if not s.startswith(WHOLE_SYSTEM)), None)
            elif number > 2:
                if self.is_heavy:
                    return
                first = next((s for s in self.workqueue if s.startswith(NEVER_WAITING)), None)
            if first:
                self.workqueue.move_to_end(first, last=False)
            super()._assign_work_unit(node)

    return Scheduler(config, log)


@pytest.fixture(scope="session")
def s3_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator["S3Server"]:
    """One object store for all tests of a worker; each test uses a prefix of its own."""
    from bench.harness.s3 import S3Server

    with closing(S3Server(tmp_path_factory.mktemp("s3"))) as server:
        server.start()
        yield server
