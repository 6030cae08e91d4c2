"""`kilocam restore`: restores a backup."""

from pathlib import Path

import click

from kilocam.cli.backup import read_backup, restore_backup
from kilocam.cli.options import config_option, data_option
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.database import redact_url
from kilocam.installation.installation import Installation


@click.command(epilog="\b\nExample:\n  kilocam restore /mnt/nas/monday --config kilocam.toml")
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@config_option("Settings file of `kilocam up`.")
@data_option()
@click.option(
    "--replace",
    is_flag=True,
    help="Move existing data to a folder in the data directory, and to a schema in the database.",
)
@click.option("--no-database", is_flag=True, help="Leave the database of database.url as it is.")
def restore(
    *, folder: Path, config: Path | None, data: Path, replace: bool, no_database: bool
) -> None:
    """Restore the backup in FOLDER into a data directory. Stop Kilocam first.

    Existing recordings stay. Run this command as the user who runs Kilocam.

    The database of database.url is restored if it is empty, or with --replace. Stop Kilocam on all
    machines for that.
    """
    backup = read_backup(folder)
    installation = Installation(DataDir(data), load_settings(config))
    url = installation.settings.database.url
    if no_database and not url:
        raise click.UsageError("--no-database needs database.url: name the settings with --config")
    done = restore_backup(installation, backup, replace=replace, own_database=not no_database)
    if done.old_folder is not None:
        click.echo(f"the old data is in {done.old_folder}: delete it when all works", err=True)
    for schema in done.old_schemas:
        click.echo(f"the old rows are in schema {schema}: drop it when all works", err=True)
    if config is None and (folder / "kilocam.toml").exists():
        click.echo(f"the settings file of the backup is {folder / 'kilocam.toml'}", err=True)
    if not done.has_database:
        if no_database:
            why = "--no-database leaves it as it is"
        elif backup.dump:
            why = "it has data already; --replace replaces that"
        else:
            why = "this backup does not hold it"
        click.echo(f"the database {redact_url(url)} is not restored: {why}", err=True)
    elif backup.dump:
        click.echo(f"the database {redact_url(url)} is restored ({backup.dump})", err=True)
    part = "" if done.has_database else " without the database"
    click.echo(f"the backup of {backup.made} is restored{part}: start `kilocam up`")
