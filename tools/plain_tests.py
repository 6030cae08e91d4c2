"""Prints the test files of plain `./test`.

These are all small tests, the cheap files of integration tests, and the tests of the main job.
`pytest --plain` then leaves out the tests in them that need more than `./start` does.
"""

from collections.abc import Iterable, Mapping

from tools.test_costs import RECORDED, ROOT, read_costs

MAIN_JOB = (
    "tests/acceptance/test_camera_to_answer.py",
    "tests/integration/analysis/detection/test_pipeline.py",
    "tests/integration/core/bus/test_leases.py",
    "tests/integration/events/store/test_window_writer.py",
    "tests/integration/core/database/test_tenant_isolation.py",
    "tests/integration/alerts/notifications/test_service.py",
    "tests/integration/recording/playback/test_service.py",
    "tests/integration/api/test_ask.py",
)
"""The way from a camera to an answer, whole and in steps. These files run whatever they cost."""
MAX_SHARE = 1 / 1500
"""An integration file is cheap if it takes at most this share of the CPU time of `./test --all`."""
_WHOLE_PRODUCT = ("tests/acceptance/", "tests/chaos/", "tests/released/")


def choose_files(files: Iterable[str], costs: Mapping[str, float]) -> list[str]:
    """Choose by the recorded CPU seconds in `costs`. A file without a record counts as cheap."""
    max_s = sum(costs.values()) * MAX_SHARE

    def is_slow(file: str) -> bool:
        if file.startswith("tests/integration/"):
            return costs.get(file, 0.0) > max_s
        return file.startswith(_WHOLE_PRODUCT)

    return sorted(file for file in files if file in MAIN_JOB or not is_slow(file))


def list_test_files() -> list[str]:
    """The paths of all test files, from the root of the checkout."""
    return [str(each.relative_to(ROOT)) for each in ROOT.glob("tests/**/test_*.py")]


if __name__ == "__main__":
    print(*choose_files(list_test_files(), read_costs(RECORDED)), sep="\n")
