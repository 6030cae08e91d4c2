"""The same environment on each machine, and the files that share a worker."""

import gc
import os
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, settings
from testlib.requirements import cache_of_tests, search_path

if TYPE_CHECKING:
    from testlib.s3 import S3Server

pytest_plugins = ["tests.cpu_shares", "tests.cpu_times", "tests.missing_requirements"]

# Machines are shared, and no test asserts on time.
UNTIMED = settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("kilocam", UNTIMED, derandomize=True, database=None)
settings.register_profile("explore", UNTIMED, derandomize=False, max_examples=2000)
settings.load_profile("kilocam")

SHARED_WORKER = {
    "tests/acceptance/page/test_first_day.py": "first day",  # it has a Kilocam of its own
    "tests/acceptance/page/test_walks.py": "walks",
    "tests/acceptance/page/test_import_and_erase.py": "import",
    # One worker for all of them would still run when the others have ended.
    **{f"tests/acceptance/page/test_{letter}": "page, second half" for letter in "rstuvw"},
    "tests/acceptance/page/": "page",
    "tests/integration/recording/object_store/": "store",
    "tests/integration/recording/evidence/test_clip_": "store",
    "tests/integration/recording/playback/test_encrypted_footage.py": "store",
}
"""Files that run in one worker, by the start of their paths: they share a slow server."""
LONGEST = (
    "tests/acceptance/test_image.py",
    "tests/integration/test_arm_modules.py",
    "page",
    "page, second half",
    "tests/chaos/test_analysis.py",
    "first day",
    "walks",
    "tests/acceptance/test_enrichment_search.py",
    "tests/released/test_region_releases.py",
    "tests/released/test_machine_releases.py",
    "tests/acceptance/test_large_machine.py",
    "import",
    "tests/acceptance/test_site_link.py",
    "tests/released/test_released.py",
    "tests/acceptance/test_recording_bad_input.py",
    "tests/chaos/test_engines_killed.py",
    "tests/chaos/test_recorder_killed.py",
)
"""Files and groups that start first; at the end, they would leave the other workers idle."""


def pytest_configure() -> None:
    """Tests and their processes take no clock, language, umask, settings or cache from the user.

    A proxy stays for downloads, but gets no requests for the tests' own servers.
    """
    for name in list(os.environ):
        is_setting = name.startswith("KILOCAM_") and "__" in name
        if is_setting or name.startswith("LC_") or name == "LANGUAGE":
            del os.environ[name]
    os.environ.update(TZ="UTC", LANG="C.UTF-8", PATH=search_path())
    # Some tests change HOME.
    os.environ["KILOCAM_CACHE"] = os.environ["KILOCAM_TEST_CACHE"] = str(cache_of_tests())
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # its idle threads spin in each process with NumPy
    paths = [*os.environ.get("PYTHONPATH", "").split(":"), str(Path(__file__).parent / "startup")]
    os.environ["PYTHONPATH"] = ":".join(dict.fromkeys(filter(None, paths)))
    time.tzset()
    os.umask(0o022)
    gc.set_threshold(20_000, 20, 20)  # as in the roles: an application has 100,000 objects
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
    """Distribute whole files among the workers, and those of `SHARED_WORKER` in groups.

    The last worker begins at the end, where most tests wait. So they run beside those that compute.
    """
    from xdist.scheduler import LoadFileScheduling

    class Scheduler(LoadFileScheduling):
        def _split_scope(self, nodeid: str) -> str:
            groups = (group for start, group in SHARED_WORKER.items() if nodeid.startswith(start))
            return next(groups, None) or super()._split_scope(nodeid)

        def _assign_work_unit(self, node: Any) -> None:
            if longest := next((each for each in LONGEST if each in self.workqueue), None):
                self.workqueue.move_to_end(longest, last=False)
            elif node is self.nodes[-1]:
                self.workqueue.move_to_end(next(reversed(self.workqueue)), last=False)
            super()._assign_work_unit(node)

    return Scheduler(config, log)


@pytest.fixture(scope="session")
def s3_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Server]:
    """One object store for all tests of a worker; each test uses a prefix of its own."""
    from testlib.s3 import S3Server

    with closing(S3Server(tmp_path_factory.mktemp("s3"))) as server:
        server.start()
        yield server
