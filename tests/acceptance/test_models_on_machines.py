"""An analyst that joins later, or was away, follows the orders for models."""

import shutil

import pytest
from testlib.cluster import Machine, running_cluster
from testlib.recorder_harness import wait_until
from tests.fakes.file_server import FileServer

from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    FLOAT_DETECTOR_MODEL,
    OCR_MODEL,
    STRONG_MODEL,
    is_installed,
    models_directory,
)

pytestmark = pytest.mark.full


def start(machine: Machine, mirror: FileServer) -> None:
    """Its only model is the one of which the built-in detector is made."""
    (machine.folder / "models").mkdir()
    for file in models_directory().glob(f"{FLOAT_DETECTOR_MODEL}.*"):
        shutil.copy(file, machine.folder / "models")
    machine.environment |= {"KILOCAM_CACHE": str(machine.folder), "HF_ENDPOINT": mirror.url}
    machine.start()


def has(machine: Machine, name: str) -> bool:
    return is_installed(name, machine.folder / "models")


def test_models_reach_a_machine_that_joins_and_a_removal_one_that_returns():
    with running_cluster(namespaces=False) as cluster, FileServer(b"") as mirror:
        mirror.status = 403
        first = cluster.add("first", roles="control,api", start=False)
        start(first, mirror)
        wait_until(cluster.states, 120, "the API")
        for name in (DETECTOR_MODEL, OCR_MODEL, STRONG_MODEL):
            first.call("PUT", f"/v1/model-catalogue/{name}")
        wait_until(lambda: has(first, DETECTOR_MODEL) and has(first, OCR_MODEL), 120, "models")

        second = cluster.add("second", roles="analyst", start=False)
        start(second, mirror)

        def detects() -> bool:
            items = first.call("GET", "/v1/models")["items"]
            return DETECTOR_MODEL in [each["name"] for each in items if each["role"] == "current"]

        wait_until(lambda: has(second, OCR_MODEL) and detects(), 120, "analysis on the second")
        health = lambda: str(first.call("GET", "/v1/health"))  # noqa: E731
        wait_until(lambda: f"{STRONG_MODEL}, second" in health(), 120, "its failure")

        second.stop()
        for name in (OCR_MODEL, STRONG_MODEL):
            first.call("DELETE", f"/v1/model-catalogue/{name}")
        assert has(second, OCR_MODEL)
        second.start()
        wait_until(lambda: not has(second, OCR_MODEL), 120, "the removal")
        wait_until(lambda: "model_not_added" not in health(), 120, "the end of the failure")
        assert has(second, DETECTOR_MODEL)
