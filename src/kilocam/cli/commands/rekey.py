"""`kilocam rekey`: makes the database accept a new key file after the old one was lost."""

from pathlib import Path

import click

from kilocam.cli.options import config_option, data_option
from kilocam.core import ConfigError
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import running_supervisor


@click.command(epilog="\b\nExample:\n  kilocam rekey --data data")
@config_option()
@data_option()
def rekey(*, config: Path | None, data: Path) -> None:
    """Continue with a new key file after the old one was lost. Kilocam can keep running.

    The embedded database accepts the present key file. Events, rules and API tokens stay. Enter the
    addresses of cameras that are not in the settings file again. Further shards accept the key file
    at the next start.
    """
    installation = Installation.load(data, load_settings(config))
    if installation.settings.database.url:
        raise ConfigError(
            "database.url names an external server, which needs no rekey: restart Kilocam"
        )
    if not (data / "postgres" / "cluster").exists():
        raise ConfigError(f"there is no database in {data}: name the data directory with --data")
    if installation.postgres is not None:
        installation.postgres.ask_rekey()
    if running_supervisor(installation.data.run) is None:
        click.echo("the database accepts the new keys when Kilocam starts")
    else:
        click.echo("the database restarts now and accepts the new keys; recording continues")
