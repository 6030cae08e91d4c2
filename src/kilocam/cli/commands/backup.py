"""`kilocam backup`: makes a backup while Kilocam runs."""

from functools import partial
from pathlib import Path

import click

from kilocam.cli.backup import make_backup
from kilocam.cli.backup.series import add_place, extend_series
from kilocam.cli.options import config_option, data_option
from kilocam.core.database import HOME, redact_url
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation


@click.command(
    epilog="\b\nExample:\n  kilocam backup /mnt/nas/kilocam --keep 7 --config kilocam.toml"
)
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@config_option("Settings file of `kilocam up`; it is part of the backup.")
@data_option()
@click.option(
    "--keep",
    type=click.IntRange(min=1),
    metavar="N",
    help="Make the backup below FOLDER, and then keep only the newest N there.",
)
@click.option("--footage", is_flag=True, help="Add all recordings.")
@click.option(
    "--no-database", is_flag=True, help="Leave out the database of database.url, and all shards."
)
@click.option(
    "--without-shard", metavar="NAME", multiple=True, help="Leave out this further shard."
)
def backup(
    *,
    folder: Path,
    config: Path | None,
    data: Path,
    keep: int | None,
    footage: bool,
    no_database: bool,
    without_shard: tuple[str, ...],
) -> None:
    """Write a backup into FOLDER, and verify it. Kilocam can keep running.

    Without --keep, FOLDER must be new or empty. With it, old backups are deleted only after the new
    one is verified, and Health shows a failure.

    A backup holds cameras, events, rules, searches, tokens and keys. Keep it as safe as a password:
    with it anybody can read the passwords of the cameras. `kilocam restore` restores it.
    The database is part of it, be it the embedded one or that of database.url, with all shards.

    Recordings are part of it only with --footage. On the disk of the recordings they take hardly
    any space, because complete files become hard links.
    """
    settings = load_settings(config)
    installation = Installation.load(data, settings)
    if no_database and not settings.database.url:
        raise click.UsageError("--no-database needs database.url: name the settings with --config")
    if HOME in without_shard:
        raise click.UsageError("the other shards are of no use without home: use --no-database")
    say = partial(click.echo, err=True)
    make = partial(
        make_backup,
        installation,
        config=config,
        footage=footage,
        own_database=not no_database,
        without_shards=without_shard,
        say=say,
    )
    if keep:
        made = extend_series(installation, folder, keep, make, say)
    else:
        made = make(folder)
        add_place(installation, folder.resolve().parent, say)
    for name in sorted({*without_shard, *(each.name for each in settings.database.shard)}):
        summary = made.shards.get(name)
        state = f"in this backup ({summary})" if summary else "not in this backup"
        click.echo(f"the shard {name} is {state}", err=True)
    if made.dump:
        where = redact_url(settings.database.url)
        click.echo(f"the database {where} is in this backup ({made.dump})", err=True)
    elif not made.database:
        click.echo(
            f"the database {redact_url(settings.database.url)} is not in this backup: "
            "back it up on another machine, or with the tools of its provider",
            err=True,
        )
    if made.footage_bytes is None:
        click.echo("recordings are not in this backup: --footage adds them", err=True)
    click.echo(f"backup {made.folder} is complete")
