"""`kilocam tenant …`: manages tenants. It uses the database, so no token can move or erase."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

import click

from kilocam.cli.operation_progress import watch_operation
from kilocam.cli.options import config_option, data_option
from kilocam.core import ConfigError, format_size
from kilocam.core.database import SYSTEM, ControlDatabase, DatabaseError, TenantDatabase
from kilocam.core.database.moves.tenant_rows import estimate_sizes
from kilocam.core.database.shard_survey import choose_shard
from kilocam.core.operations import OperationRecord, OperationStore
from kilocam.core.settings import load_settings
from kilocam.fleet import Fleet, KeyFolder
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.tenant_moves import TenantMoves
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.status import running_supervisor


@click.group()
def tenant() -> None:
    """Add, list, move and erase tenants, on a machine of a running installation."""


@tenant.command(epilog="\b\nExample:\n  kilocam tenant add acme --shard second")
@click.argument("name")
@click.option("--shard", help="Its database, also a closed one; default: the emptiest open shard.")
@config_option()
@data_option()
def add(name: str, *, shard: str | None, config: Path | None, data: Path) -> None:
    """Add the tenant NAME."""
    click.echo(f"tenant {name} is on shard {asyncio.run(_add(_open(data, config), name, shard))}")


@tenant.command(name="list", epilog="\b\nExample:\n  kilocam tenant list --long")
@click.option("--long", "-l", is_flag=True, help="Also show the shard and the estimated size.")
@config_option()
@data_option()
def list_(*, long: bool, config: Path | None, data: Path) -> None:
    """List the tenants, also the erased ones."""
    for line in asyncio.run(_list(_open(data, config), long=long)):
        click.echo(line)


@tenant.command(epilog="\b\nExample:\n  kilocam tenant move acme --to second")
@click.argument("name")
@click.option("--to", metavar="SHARD", help="Its new shard; the first database is `home`.")
@click.option("--cancel", is_flag=True, help="Undo the running move.")
@config_option()
@data_option()
def move(name: str, *, to: str | None, cancel: bool, config: Path | None, data: Path) -> None:
    """Move the tenant NAME to another database, while it records and searches.

    The move goes on after Ctrl-C. Run the command again to see its progress.
    """
    if bool(to) == cancel:
        raise ConfigError(f"tenant {name}: give either --to SHARD or --cancel")
    installation = _open(data, config)
    click.echo(asyncio.run(_move(installation, name, to) if to else _cancel(installation, name)))


@tenant.command(epilog="\b\nExample:\n  kilocam tenant erase acme")
@click.argument("name")
@click.option("--yes", is_flag=True, help="Do not ask.")
@click.option("--wait", is_flag=True, help="Show the progress until its rows are deleted.")
@config_option()
@data_option()
def erase(name: str, *, yes: bool, wait: bool, config: Path | None, data: Path) -> None:
    """Erase the tenant NAME with its keys, footage, events, users and kept clips.

    This cannot be undone, and the name cannot be used again.
    """
    installation = _open(data, config)
    if not yes:
        question = f"All footage and data of {name} will be lost. Type its name to erase it"
        if click.prompt(question) != name:
            raise ConfigError(f"tenant {name} is not erased: the name was another")
    operation = asyncio.run(_erase(installation, name))
    if installation.uses_footage_keys:
        KeyFolder(installation.data.footage_keys).erase(name)
    click.echo(
        f"tenant {name} is erased. Kilocam now deletes its keys, footage and other data on all "
        "machines; one that is away follows when it returns. Older backups still hold its data."
    )
    if wait:
        asyncio.run(_wait(installation, operation))
        click.echo(f"tenant {name}: its events, users and clips are deleted")


def _open(data: Path, config: Path | None) -> Installation:
    installation = Installation.load(data, load_settings(config))
    if not installation.key_file.exists():
        raise ConfigError(
            f"key file {installation.key_file} is missing: name the installation with --data and "
            "--config"
        )
    if installation.postgres is not None and running_supervisor(installation.data.run) is None:
        raise ConfigError(f"Kilocam does not run in {data}: start it with `kilocam up`")
    return installation


@asynccontextmanager
async def _connect(
    installation: Installation,
) -> AsyncIterator[tuple[ControlDatabase, TenantDatabase]]:
    login = installation.shards, installation.database_secrets
    async with (
        ControlDatabase(*login, MIGRATION_PACKAGES) as control,
        TenantDatabase(*login) as database,
    ):
        yield control, database


async def _add(installation: Installation, name: str, shard: str | None) -> str:
    async with _connect(installation) as (_, database):
        if shard is not None:  # `Fleet` would hide the reason, as it does from API clients
            choose_shard(await database.survey(), shard)
        await Fleet(database, installation.keyring).add_tenant(name, actor="command", shard=shard)
        return (await database.placement(name)).shard


async def _move(installation: Installation, name: str, target: str) -> str:
    async with _connect(installation) as (control, database):
        store = OperationStore(database)
        record = await store.get(SYSTEM, await TenantMoves(control).order(name, target))
        click.echo(f"tenant {name} moves to shard {target}. This goes on after Ctrl-C.", err=True)
        result = (await watch_operation(store, record, f"moving {name}")).result
    pause = f"; it paused for {result['pause_s']} s" if "pause_s" in result else ""
    return f"tenant {name} is on shard {target}{pause}"


async def _cancel(installation: Installation, name: str) -> str:
    async with _connect(installation) as (control, database):
        if (running := (await TenantMoves(control).running()).get(name)) is None:
            raise ConfigError(f"tenant {name} is not moving: see `kilocam tenant list --long`")
        await OperationStore(database).cancel(SYSTEM, running["id"])
        shard = (await database.placement(name)).shard
    return f"tenant {name} stays on shard {shard}. Kilocam now deletes the copy."


async def _erase(installation: Installation, name: str) -> OperationRecord:
    async with _connect(installation) as (control, _):
        return await TenantErasure(control).erase(name)


async def _wait(installation: Installation, erasure: OperationRecord) -> None:
    async with _connect(installation) as (_, database):
        await watch_operation(OperationStore(database), erasure, f"erasing {erasure.title}")


async def _list(installation: Installation, *, long: bool) -> Sequence[str]:
    async with _connect(installation) as (control, database):
        lines = await Fleet(database, installation.keyring).tenant_ids()
        if long:
            shards = {name: (await database.placement(name)).shard for name in lines}
            lines = await _describe(control, shards)
        erased = await TenantErasure(control).erased_tenants()
    return [*lines, *(f"{name} (erased)" for name in erased)]


async def _describe(control: ControlDatabase, shards: dict[str, str]) -> list[str]:
    moves, sizes = await TenantMoves(control).running(), {}
    for shard in sorted(set(shards.values())):
        try:
            _, sizes[shard] = await estimate_sizes(control, shard)
        except DatabaseError as error:
            click.echo(f"shard {shard}: {error}", err=True)
    width = max(map(len, ["TENANT", *shards, *shards.values()]))
    lines = [f"{'TENANT':{width}}  {'SHARD':{width}}  SIZE"]
    for name, shard in shards.items():
        size = format_size(sizes[shard][name]) if shard in sizes else "unknown"
        moving = f"  (moving to {moves[name]['target']})" if name in moves else ""
        lines.append(f"{name:{width}}  {shard:{width}}  {size}{moving}")
    return lines
