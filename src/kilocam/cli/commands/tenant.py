"""`kilocam tenant …`: lists and erases tenants. It uses the database, so no token can erase."""

import asyncio
from collections.abc import Sequence
from pathlib import Path

import click

from kilocam.cli.options import config_option, data_option
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.database import ControlDatabase, TenantDatabase
from kilocam.fleet import Fleet, KeyFolder
from kilocam.fleet.erasure import TenantErasure
from kilocam.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.supervisor.status import running_supervisor


@click.group()
def tenant() -> None:
    """List and erase tenants, on a machine of a running installation."""


@tenant.command(name="list", epilog="\b\nExample:\n  kilocam tenant list")
@config_option()
@data_option()
def list_(*, config: Path | None, data: Path) -> None:
    """List the tenants, also the erased ones."""
    for line in asyncio.run(_list(_open(data, config))):
        click.echo(line)


@tenant.command(epilog="\b\nExample:\n  kilocam tenant erase acme")
@click.argument("name")
@click.option("--yes", is_flag=True, help="Do not ask.")
@config_option()
@data_option()
def erase(name: str, *, yes: bool, config: Path | None, data: Path) -> None:
    """Erase the tenant NAME with its keys, footage, events, users and kept clips.

    This cannot be undone, and the name cannot be used again.
    """
    installation = _open(data, config)
    if not yes:
        question = f"All footage and data of {name} will be lost. Type its name to erase it"
        if click.prompt(question) != name:
            raise ConfigError(f"tenant {name} is not erased: the name was another")
    asyncio.run(_erase(installation, name))
    if installation.uses_footage_keys:
        KeyFolder(installation.data.footage_keys).erase(name)
    click.echo(
        f"tenant {name} is erased. Kilocam now deletes its keys, footage and other data on all "
        "machines; one that is away follows when it returns. Older backups still hold its data."
    )


def _open(data: Path, config: Path | None) -> Installation:
    installation = Installation(DataDir(data), load_settings(config))
    if not installation.key_file.exists():
        raise ConfigError(
            f"key file {installation.key_file} is missing: name the installation with --data and "
            "--config"
        )
    if installation.postgres is not None and running_supervisor(installation.data.run) is None:
        raise ConfigError(f"Kilocam does not run in {data}: start it with `kilocam up`")
    return installation


def _control(installation: Installation) -> ControlDatabase:
    return ControlDatabase(installation.shards, installation.database_secrets, MIGRATION_PACKAGES)


async def _erase(installation: Installation, name: str) -> None:
    async with _control(installation) as control:
        await TenantErasure(control).erase(name)


async def _list(installation: Installation) -> Sequence[str]:
    async with (
        _control(installation) as control,
        TenantDatabase(installation.shards, installation.database_secrets) as database,
    ):
        names = await Fleet(database, installation.keyring).tenant_ids()
        erased = await TenantErasure(control).erased_tenants()
    return [*names, *(f"{name} (erased)" for name in erased)]
