"""A dump: all rows of a database as files in a folder, for any version of Postgres.

    contents.json           written last: `DumpContents`
    SCHEMA.TABLE.tsv.gz     the rows of a table or partition that has some, in COPY's text format

A dump has no statements. The migrations that it names create the tables again. `pg_dump` is no
choice: the embedded one has no TLS and refuses newer servers, and its dumps need a superuser.
"""

import hashlib
from pathlib import Path
from typing import Annotated

from pydantic import BaseModel, StringConstraints, ValidationError

from kilocam.core.database.errors import DatabaseError
from kilocam.core.database.pool import PoolLimits

CONTENTS = "contents.json"
DUMP_LIMITS = PoolLimits(connect_s=30.0, statement_s=6 * 3600.0)
"""One statement copies a whole table."""
SESSION_SETTINGS = (
    "set search_path = pg_catalog; set datestyle = 'ISO'; set intervalstyle = 'postgres';"
    "set extra_float_digits = 3; set row_security = on; set lock_timeout = '60s'"
)
"""The text of a value must not depend on the server's settings."""

_Name = Annotated[str, StringConstraints(pattern=r"^[a-z_][a-z0-9_]*$")]


class DumpedTable(BaseModel, frozen=True):
    """A table, or one day's partition of the table `parent`."""

    schema_name: _Name
    name: _Name
    parent: _Name | None
    columns: tuple[str, ...]
    row_count: int
    sha256: str
    """Of the file; empty if there are no rows."""

    def __str__(self) -> str:
        return f'"{self.schema_name}"."{self.name}"'


class DumpedMigration(BaseModel, frozen=True):
    """A migration that was applied to a schema."""

    schema_name: _Name
    room: str
    number: int
    checksum: str


class DumpContents(BaseModel, frozen=True):
    """What a dump holds."""

    key_ids: tuple[str, ...]
    migrations: tuple[DumpedMigration, ...]
    tables: tuple[DumpedTable, ...]
    sequences: dict[str, int]
    next_changes: dict[_Name, int]
    """By schema: a number above those of all changes of events, and of their readers' cursors."""

    def row_count(self, table: str) -> int:
        """The rows of a table in all schemas and partitions."""
        return sum(each.row_count for each in self.tables if (each.parent or each.name) == table)


def rows_file(folder: Path, schema: str, table: str) -> Path:
    """The file with the rows of a table."""
    return folder / f"{schema}.{table}.tsv.gz"


def file_checksum(path: Path) -> str:
    """SHA-256 in hex digits."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def read_dump(folder: Path) -> DumpContents:
    """Read the contents of a dump, and check all its files.

    Raises:
        DatabaseError: a file is missing or damaged.
    """
    path = folder / CONTENTS
    try:
        contents = DumpContents.model_validate_json(path.read_bytes())
        for table in contents.tables:
            path = rows_file(folder, table.schema_name, table.name)
            if table.row_count and file_checksum(path) != table.sha256:
                raise DatabaseError(f"{path} is damaged: copy it again, or use another backup")
    except OSError, ValidationError:
        raise DatabaseError(
            f"{path} is missing or cannot be read: copy it again, or use another backup"
        ) from None
    return contents
