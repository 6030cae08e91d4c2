"""`kilocam restore`: restores a backup."""

import sys
from functools import partial
from pathlib import Path

import click

from kilocam.cli.backup import restore_backup
from kilocam.cli.backup.erasure_lists import LaterErasures
from kilocam.cli.backup.restoring import hold_back_until_repeated
from kilocam.cli.backup.series import choose_backup
from kilocam.cli.database_restore import restore_shard
from kilocam.cli.options import config_option, data_option
from kilocam.core.database import HOME, redact_url
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation


@click.command(epilog="\b\nExample:\n  kilocam restore /mnt/nas/kilocam --config kilocam.toml")
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@config_option("Settings file of `kilocam up`.")
@data_option()
@click.option(
    "--replace",
    is_flag=True,
    help="Move existing data to a folder in the data directory, and to a schema in the database.",
)
@click.option("--no-database", is_flag=True, help="Leave database.url and all shards as they are.")
@click.option(
    "--shard", metavar="NAME", help="Restore only this further shard, while Kilocam runs."
)
def restore(
    *,
    folder: Path,
    config: Path | None,
    data: Path,
    replace: bool,
    no_database: bool,
    shard: str | None,
) -> None:
    """Restore the backup in FOLDER into a data directory. Stop Kilocam first.

    Of a folder of `backup --keep`, the newest one is restored. What was erased or removed after the
    backup stays so. Existing recordings stay. Run this command as the user who runs Kilocam.

    The database of database.url is restored if it is empty, or with --replace. Stop Kilocam on all
    machines for that. The same holds for each shard.
    """
    backup = choose_backup(folder)
    folder = backup.folder
    installation = Installation.load(data, load_settings(config))
    url = installation.settings.database.url
    if shard is not None:
        if no_database:
            raise click.UsageError("--shard restores a database: leave out --no-database")
        _name_old_schemas(restore_shard(installation, folder, shard, replace=replace))
        hold_back_until_repeated(installation.data)
        click.echo(f"the shard {shard} is restored ({backup.shards[shard]}): restart Kilocam")
        return
    if no_database and not (url or backup.shards):
        raise click.UsageError("--no-database needs database.url: name the settings with --config")
    announce = partial(_announce, asks=sys.stdin.isatty())
    done = restore_backup(
        installation, backup, replace=replace, own_database=not no_database, announce=announce
    )
    if done.old_folder is not None:
        click.echo(f"the old data is in {done.old_folder}: delete it when all works", err=True)
    _name_old_schemas(done.old_schemas)
    if config is None and (folder / "kilocam.toml").exists():
        click.echo(f"the settings file of the backup is {folder / 'kilocam.toml'}", err=True)
    names = {HOME: f"database {redact_url(url)}"} if url else {}
    names |= {each.name: f"shard {each.name}" for each in installation.settings.database.shard}
    for name, shown in names.items():
        summary = backup.dump if name == HOME else backup.shards.get(name)
        if name in done.restored:
            state = f"restored ({summary})"
        elif no_database:
            state = "not restored: --no-database leaves it as it is"
        elif summary:
            state = "not restored: it has data already; --replace replaces that"
        else:
            state = "not restored: this backup does not hold it"
        click.echo(f"the {shown} is {state}", err=True)
    part = "" if HOME in done.restored else " without the database"
    click.echo(f"the backup of {backup.made} is restored{part}: start `kilocam up`")


def _announce(later: LaterErasures, *, asks: bool) -> None:
    for line in later.describe():
        click.echo(line, err=True)
    if asks and not later.is_found:
        click.confirm("Restore without that list?", abort=True, err=True)


def _name_old_schemas(schemas: list[str]) -> None:
    for schema in schemas:
        click.echo(f"the old rows are in schema {schema}: drop it when all works", err=True)
