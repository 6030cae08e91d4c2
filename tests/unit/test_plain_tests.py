"""Plain `./test` runs all small tests, the cheap integration tests and the main job."""

from tools.plain_tests import MAIN_JOB, choose_files, list_test_files
from tools.test_costs import RECORDED, read_costs


def test_cost_decides_only_for_integration_tests_outside_the_main_job():
    costs = {
        "tests/acceptance/test_cheap.py": 1.0,
        "tests/integration/test_cheap.py": 1.0,
        "tests/integration/test_slow.py": 1000.0,
        "tests/unit/test_slow.py": 1000.0,
        MAIN_JOB[0]: 1000.0,
    }
    files = [*costs, "tests/chaos/test_new.py", "tests/integration/test_new.py"]
    chosen = choose_files(files, costs)
    assert chosen == [
        MAIN_JOB[0],
        "tests/integration/test_cheap.py",
        "tests/integration/test_new.py",
        "tests/unit/test_slow.py",
    ]
    slower_machine = {file: 50 * seconds for file, seconds in costs.items()}
    assert choose_files(files, slower_machine) == chosen


def test_main_job_and_each_package_have_integration_tests():
    files = list_test_files()
    chosen = choose_files(files, read_costs(RECORDED))
    assert set(MAIN_JOB) <= set(chosen)

    def list_packages(paths: list[str]) -> set[str]:
        parts = (each.split("/") for each in paths if each.startswith("tests/integration/"))
        return {each[2] for each in parts if len(each) > 3}

    assert list_packages(files) - list_packages(chosen) <= {"bench"}
