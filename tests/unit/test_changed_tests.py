"""`./test --changed` chooses the tests that a change can affect, and `./test` names costly ones."""

import pytest
from tools.changed_tests import Dependencies
from tools.test_costs import RECORDED, ROOT, describe_growth, read_costs

PROJECT = Dependencies(
    {
        "src/kilocam/pets/__init__.py": "from kilocam.pets.cat import Cat\n"
        "from kilocam.pets.dog import (\n    Dog,\n)",
        "src/kilocam/pets/cat.py": "",
        "src/kilocam/pets/dog.py": "",
        "src/kilocam/api/dogs.py": 'from kilocam.pets import Dog\nPATH = "/v1/dogs/{id}/walks"',
        "src/kilocam/api/app.py": "from kilocam.api import dogs",
        "tests/fakes/kennel.py": "import kilocam.pets.dog",
        "tests/unit/test_cat.py": "from kilocam.pets import Cat",
        "tests/unit/test_manual.py": 'PAGES = "*.md"',
        "tests/unit/dogs/conftest.py": "from tests.fakes import kennel",
        "tests/unit/dogs/test_fixture.py": "",
        "tests/integration/test_app.py": "from kilocam.api.app import make_app",
        "tests/acceptance/test_walks.py": 'get(f"/v1/dogs/{rex}/walks?limit=1")',
        "tests/acceptance/test_page.py": "import playwright",
    }
)


@pytest.mark.parametrize(
    ("changed", "names"),
    [
        ("src/kilocam/pets/cat.py", "cat"),
        ("src/kilocam/pets/dog.py", "fixture walks"),
        ("src/kilocam/pets/queries.sql", "cat fixture walks"),
        ("src/kilocam/api/app.py", "app page walks"),
        ("src/kilocam/api/web/page/src/main.tsx", "page"),
        ("src/kilocam/pets/migrations/0001_pets.sql", "app cat fixture manual page walks"),
        ("tests/unit/test_cat.py", "cat"),
        ("docs/tutorial.md", "manual"),
    ],
)
def test_change_chooses_its_tests(changed, names):
    found = PROJECT.find_tests([changed])
    assert sorted(each.rpartition("test_")[2][:-3] for each in found) == names.split()


def test_deleted_module_chooses_those_that_import_it():
    project = Dependencies({"tests/test_a.py": "import kilocam.gone", "tests/test_b.py": ""})
    assert project.find_tests(["src/kilocam/gone.py"]) == {"tests/test_a.py"}


def test_grown_and_new_files_are_named_on_a_machine_of_any_speed():
    recorded = {"a": 100, "b": 100, "c": 100, "d": 10, "skipped": 500}
    slower = {"a": 300, "b": 330, "c": 280, "d": 30, "tiny": 1}
    assert "No file has outgrown" in describe_growth(recorded, slower)
    rows = describe_growth(recorded, slower | {"d": 90, "new": 20}).splitlines()[1:-1]
    assert [row.split()[-1] for row in rows] == ["d", "new"]


def test_recorded_costs_are_of_existing_files():
    costs = read_costs(RECORDED)
    assert costs
    assert [file for file in costs if not (ROOT / file).exists()] == []
