"""`kilocam move-database`: copies the embedded database to a server of your own."""

import asyncio
import tempfile
from pathlib import Path

import click

from kilocam.cli.options import config_option, data_option
from kilocam.core import ConfigError
from kilocam.core.database import ADMIN, redact_url
from kilocam.core.database.dump_export import export_dump, read_directory
from kilocam.core.database.dump_import import import_dump
from kilocam.core.settings import load_settings
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.engines.postgres_backup import running_database
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.status import DataLock


@click.command(
    name="move-database", epilog="\b\nExample:\n  kilocam move-database --config kilocam.toml"
)
@config_option("Settings file with the new database.url.")
@data_option()
def move_database(*, config: Path | None, data: Path) -> None:
    """Copy the embedded database to the empty one of database.url. Stop Kilocam first.

    The embedded database stays as it is. Without database.url, Kilocam uses it again.
    Further shards stay where they are.
    """
    installation = Installation.load(data, load_settings(config))
    url, folders = installation.settings.database.url, installation.data
    if not url:
        raise ConfigError("database.url is not set: name the new server in the settings file")
    if not (folders.postgres / "cluster").exists() or not installation.key_file.exists():
        raise ConfigError(
            f"data directory {folders.root} has no embedded database with its key file: name "
            "another with --data"
        )
    secrets = installation.database_secrets
    embedded = EmbeddedPostgres(folders.postgres, secrets.password(ADMIN))
    folders.open()
    with DataLock(folders.run), tempfile.TemporaryDirectory(dir=folders.run) as temporary:
        dump = Path(temporary) / "dump"
        with running_database(embedded, folders.run / "postgres.log"):
            if moving := asyncio.run(read_directory(embedded.url, secrets)).moving:
                raise ConfigError(
                    f"tenant {moving!r} is moving: run Kilocam without database.url to finish"
                )
            contents = asyncio.run(export_dump(embedded.url, secrets, dump))
        asyncio.run(import_dump(url, secrets, dump, contents, MIGRATION_PACKAGES))
        embedded.moved_marker.touch()
        folders.restore_marker.touch()  # numbers of changes must go on from the old ones
    click.echo(f"the database is copied to {redact_url(url)}; start Kilocam with these settings")
