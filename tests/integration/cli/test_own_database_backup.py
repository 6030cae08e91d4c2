"""Backup and restore of the database of `database.url`, with a login that is no superuser."""

import asyncio
import json
import secrets
import shutil
import stat
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

import asyncpg
import pytest
import pytest_asyncio
from click.testing import CliRunner
from testlib.postgres import PostgresServer, running_postgres

from kilocam.cli.main import cli
from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import (
    ADMIN,
    ControlDatabase,
    DatabaseUnavailable,
    SchemaLocation,
    TenantDatabase,
    bootstrap,
    socket_url,
)
from kilocam.core.database.errors import DatabaseAccessDenied
from kilocam.core.settings import load_settings
from kilocam.fleet import CameraInput, Fleet
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

pytestmark = pytest.mark.asyncio(loop_scope="module")
ROWS = r"""
  insert into window_state (tenant, camera, start, ends, version, outcome, partition, queue_epoch,
                            queue_sequence, looked, stages)
  select tenant, 'gate', at, at, 'v', 'analysed', 1, 1, 1, at, '{"detector": [1, 1, 1]}'
  from unnest(array['default', 'acme']) tenant, (select '2020-01-02 12:00Z'::timestamptz) t(at);
  insert into clip_part values ('acme', 'clip', 0, '\x000a5c2e0aff');
  insert into state_box values ('acme', 'b', 'gate', 'Tür', '[0, 0, 1, 1]', '[{"name": "auf"}]');
  insert into state_example values ('acme', 'b', now(), 'auf', 'm', '\x00', '\xffd8');
  insert into audit_log values ('acme', gen_random_uuid(), now(), E'\\.\n\tü', '', '', '', '', '');
"""


async def run(*words):
    """Run a command; its `output` ends with the error, if there is one."""
    done = await asyncio.to_thread(CliRunner().invoke, cli, [*map(str, words)])
    return SimpleNamespace(exit_code=done.exit_code, output=f"{done.output}{done.exception or ''}")


@dataclass
class Site:
    """A data directory, and a settings file that names a database."""

    server: PostgresServer
    folder: Path
    database: str

    @property
    def installation(self) -> Installation:
        return Installation(DataDir(self.folder / "data"), load_settings(self.folder / "k.toml"))

    async def run(self, *words):
        place = ["--data", self.folder / "data", "--config", self.folder / "k.toml"]
        return await run(*words, *place)

    def control(self) -> ControlDatabase:
        installation = self.installation
        return ControlDatabase(
            installation.shards, installation.database_secrets, MIGRATION_PACKAGES
        )

    async def bootstrap(self) -> None:
        await bootstrap(self.installation.database_url, self.installation.database_secrets)

    @asynccontextmanager
    async def superuser(self):
        connection = await asyncpg.connect(self.server.url(ADMIN, self.database))
        try:
            await connection.execute("set search_path = kilocam, public")
            yield connection
        finally:
            await connection.close()

    async def execute(self, sql: str) -> None:
        async with self.superuser() as connection:
            await connection.execute(sql)

    async def rows(self, schema: str = "kilocam") -> dict[str, list[str]]:
        """All rows by table, as a superuser sees them."""
        async with self.superuser() as connection:
            names = "select tablename from pg_tables where schemaname = $1"
            query = "select array(select t::text from only {}.{} t order by 1)"
            return {
                name: await connection.fetchval(query.format(schema, name))
                for (name,) in await connection.fetch(names, schema)
                if name != "migration"
            }


async def new_site(server: PostgresServer, folder: Path, database: str = "") -> Site:
    """By default with an empty database, prepared as the manual says."""
    site = Site(server, folder, database or f"site_{secrets.token_hex(4)}")
    if not database:
        await Site(server, folder, "postgres").execute(
            f"create database {site.database} owner operator"
        )
        await site.execute("create extension vector schema public")
    folder.mkdir(exist_ok=True)
    url = socket_url(str(server.engine.socket_directory), "operator", "secret", site.database)
    (folder / "k.toml").write_text(f'[database]\nurl = "{url}"\n')
    return site


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def old(tmp_path_factory):
    """An installation with rows of two tenants, and its backup in `folder / "backup"`."""
    async with running_postgres(in_memory=True) as server:
        folder = tmp_path_factory.mktemp("old")
        await Site(server, folder, "postgres").execute(
            "create role operator login createrole password 'secret'"
        )
        site = await new_site(server, folder)
        installation = site.installation
        installation.data.open()
        await site.bootstrap()
        async with (
            site.control() as control,
            TenantDatabase(installation.shards, installation.database_secrets) as database,
        ):
            await control.migrate()
            for table in ("window_state", "stage_count"):
                await control.make_partition(SchemaLocation(), table, "2020-01-02")
            for tenant in ("default", "acme"):
                camera = CameraInput(id="gate", url="rtsp://user:secret@camera.invalid/1")
                await Fleet(database, installation.keyring).add_camera(tenant, camera, actor="t")
        await site.execute(ROWS)
        await site.execute(  # as after earlier restores
            "create or replace function changes_ahead() returns bigint language sql immutable"
            " as 'select 7000000000::bigint'"
        )
        made = await site.run("backup", folder / "backup")
        assert made.exit_code == 0, made.output
        assert "cameras: 2" in made.output
        yield site


async def test_empty_database_gets_all_rows_and_continues_their_numbers(old, tmp_path):
    for path in (old.folder / "backup").rglob("*"):
        assert stat.S_IMODE(path.stat().st_mode) & 0o077 == 0, path
    new = await new_site(old.server, tmp_path)
    restored = await new.run("restore", old.folder / "backup")
    assert restored.exit_code == 0, restored.output
    rows = await new.rows()
    assert rows == await old.rows()
    assert len(rows["stage_count_20200102"]) == len(rows["window_state_20200102"]) == 2
    await new.bootstrap()
    installation = new.installation
    async with (
        new.control() as control,
        TenantDatabase(installation.shards, installation.database_secrets) as database,
    ):
        assert await control.migrate() == []  # checks row security, too
        fleet = Fleet(database, installation.keyring)
        await fleet.add_camera("acme", CameraInput(id="new", url="rtsp://a.invalid/"), actor="t")
        async with control.all_tenants() as transaction:
            newest = "select aggregate from fleet_event order by id desc limit 1"
            assert await transaction.fetchval(newest) == "camera/new"
            assert await transaction.fetchval("select changes_ahead()") > 7_000_000_000
            assert await transaction.execute("delete from audit_log where at < $1", now_us()) == 0


async def test_database_with_data_changes_only_with_replace_and_while_unused(old, tmp_path):
    backup, before = old.folder / "backup", await old.rows()
    await old.execute("insert into clip_part values ('acme', 'later', 0, '')")
    later = await old.rows()
    machine = await new_site(old.server, tmp_path, old.database)
    kept = await machine.run("restore", backup)
    assert (kept.exit_code, "is not restored" in kept.output) == (0, True)
    async with old.control() as control:
        await control.sizes()
        assert "in use" in (await machine.run("restore", backup, "--replace")).output
    assert await old.rows() == later
    async with old.superuser() as connection:
        await connection.execute(
            "select pg_terminate_backend(pid, 60000) from pg_stat_activity"
            " where usename ~ '^kilocam'"
        )
    replaced = await machine.run("restore", backup, "--replace")
    assert replaced.exit_code == 0, replaced.output
    assert await old.rows() == before
    assert await old.rows(replaced.output.split("in schema ")[1].split(":")[0]) == later


async def test_interrupted_restore_is_not_used_and_can_be_repeated(old, tmp_path):
    new = await new_site(old.server, tmp_path / "new")
    backup = Path(shutil.copytree(old.folder / "backup", tmp_path / "backup"))
    contents = json.loads((backup / "dump" / "contents.json").read_text())
    next(each for each in contents["tables"] if each["name"] == "fleet_event")["row_count"] += 1
    (backup / "dump" / "contents.json").write_text(json.dumps(contents))
    assert "is not restored" in (await new.run("restore", backup)).output
    with pytest.raises(DatabaseUnavailable, match="partly restored"):
        await new.bootstrap()
    assert "partly restored" in (await new.run("backup", tmp_path / "again")).output
    assert (await new.run("restore", old.folder / "backup", "--replace")).exit_code == 0
    assert await new.rows() == await old.rows()


@pytest.mark.parametrize(
    ("file", "text", "replacement", "problem"),
    [
        ("kilocam.camera.tsv.gz", b"\x1f\x8b", b"\x1f\x8c", "damaged"),
        ("contents.json", b'"camera"', b'"camera; --"', "cannot be read"),
        ("contents.json", b'"number": 1,', b'"number": 999,', "newer Kilocam"),
    ],
)
async def test_unusable_dump_changes_nothing(old, tmp_path, file, text, replacement, problem):
    new = await new_site(old.server, tmp_path / "new")
    backup = Path(shutil.copytree(old.folder / "backup", tmp_path / "backup"))
    path = backup / "dump" / file
    path.write_bytes(path.read_bytes().replace(text, replacement))
    refused = await new.run("restore", backup)
    assert (refused.exit_code > 0, problem in refused.output) == (True, True), refused.output
    assert await new.rows() == {}
    assert not new.installation.key_file.exists()


async def test_backup_fails_rather_than_lack_rows(old, tmp_path):
    await old.execute("alter policy control on camera using (tenant = 'acme')")
    hidden = await old.run("backup", tmp_path / "backup")
    await old.execute("alter policy control on camera using (true)")
    assert (hidden.exit_code > 0, "hides rows" in hidden.output) == (True, True)
    empty = await new_site(old.server, tmp_path / "empty")
    shutil.copytree(old.folder / "data", empty.folder / "data")
    assert "no tables" in (await empty.run("backup", tmp_path / "backup")).output
    assert not any((tmp_path / "backup").iterdir())
    assert (await empty.run("backup", tmp_path / "files", "--no-database")).exit_code == 0

    empty.installation.data.admin_token.touch()
    without_settings = await run("backup", tmp_path / "backup", "--data", empty.folder / "data")
    assert "--config" in without_settings.output


async def test_refusal_names_what_is_really_missing(old, tmp_path):
    site = await new_site(old.server, tmp_path)
    await site.execute("create role other login createrole password 'secret'")
    await site.execute(f"alter database {site.database} owner to other")
    url, keys = site.installation.database_url, old.installation.database_secrets
    with pytest.raises(DatabaseAccessDenied, match="give it the ownership"):
        await bootstrap(url, keys)
    with pytest.raises(DatabaseAccessDenied, match="with admin option"):
        await bootstrap(url.replace("operator:", "other:"), keys)
    await site.execute("create schema kilocam; create table kilocam.migration ()")
    with pytest.raises(DatabaseAccessDenied, match="pg_restore"):
        await bootstrap(url, keys)
