"""Named queries and migration files."""

import pytest

from kilocam.core.database import MigrationPackage
from kilocam.core.database.errors import MigrationError
from kilocam.core.database.migration_runner import Migration, sort_migrations
from kilocam.core.database.named_queries import insert_fragments, load_queries, parse_queries

GOOD = """-- name: one
-- Gives one.
select 1;

-- name: two
-- Gives two,
-- in two lines.
select
  2;
"""


def test_queries_are_found_by_name() -> None:
    assert parse_queries(GOOD, "x.sql") == {"one": "select 1", "two": "select\n  2"}


def test_a_query_without_a_description_is_refused() -> None:
    with pytest.raises(ValueError, match=r"x\.sql.*'one'.*description"):
        parse_queries("-- name: one\nselect 1", "x.sql")


def test_a_duplicate_query_name_is_refused() -> None:
    with pytest.raises(ValueError, match=r"x\.sql.*'one'.*twice"):
        parse_queries(GOOD + GOOD, "x.sql")


def test_fragments_are_inserted_and_arrays_stay() -> None:
    fragments = {"all": "id, {{more}}", "more": "name"}
    assert insert_fragments("select {{all}}, '{a}'", fragments) == "select id, name, '{a}'"


def test_an_unknown_fragment_is_refused() -> None:
    with pytest.raises(ValueError, match="'colums'"):
        insert_fragments("select {{colums}}", {"columns": "id"})


@pytest.mark.parametrize("room", ["core.database", "fleet"])
def test_migrations_and_queries_of_all_packages_are_valid(room: str) -> None:
    migrations = MigrationPackage(room).migrations()
    assert [migration.number for migration in migrations] == list(range(1, len(migrations) + 1))
    assert all(migration.sql.startswith("-- ") for migration in migrations)
    assert load_queries(f"kilocam.{room}")


@pytest.mark.parametrize("numbers", [(2,), (1, 3), (1, 1), (0, 1)])
def test_missing_or_duplicate_migration_number_is_refused(numbers: tuple[int, ...]) -> None:
    found = [Migration(room="x", number=n, name="y", sql="") for n in numbers]
    with pytest.raises(MigrationError, match="missing"):
        sort_migrations(found)
