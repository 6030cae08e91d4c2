"""`kilocam up`: runs Kilocam."""

from pathlib import Path

import click

from kilocam.cli.options import config_option, data_option
from kilocam.cli.settings_check import check_settings
from kilocam.cli.startup import EDGE_ROLES, ROLES, Startup, choose_address, listen_address
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings, load_settings
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.largest_size import with_largest_size
from kilocam.run.installation.local_machine import is_machine_name
from kilocam.run.supervisor.logging_setup import use_json_log


def parse_roles(text: str, *, is_site: bool = False) -> tuple[str, ...]:
    """The roles in a comma-separated list.

    With `is_site` a central server is configured, and the role `edge` adds the roles it needs.
    """
    roles = tuple(part.strip() for part in text.split(",") if part.strip())
    for role in roles:
        if role not in ROLES:
            raise ConfigError(f"role {role!r} is not one of {', '.join(ROLES)}")
    if not roles:
        raise ConfigError(f"--roles is empty; name some of {', '.join(ROLES)}")
    if roles == ("edge",) and not is_site:
        raise ConfigError("role edge needs a central server: set edge.centre and edge.token")
    return (*roles, *EDGE_ROLES) if "edge" in roles and is_site else roles


def _with_name(settings: Settings, name: str | None) -> Settings:
    if name is None:
        return settings
    if not is_machine_name(name):
        raise ConfigError(
            f"--name {name[:80]!r} is no name: use up to 63 small letters, digits and hyphens"
        )
    machine = settings.machine.model_copy(update={"name": name})
    return settings.model_copy(update={"machine": machine})


@click.command(epilog="\b\nExample:\n  kilocam up --config kilocam.toml --data data")
@config_option()
@data_option("Data directory; created if it does not exist.", checks=False)
@click.option("--http", help="HOST:PORT of the web UI and the API, in place of http.listen.")
@click.option(
    "--roles",
    default=",".join(ROLES),
    show_default=True,
    help="Processes to run, separated by commas.",
)
@click.option("--name", help="Name of this machine among several, in place of machine.name.")
def up(*, config: Path | None, data: Path, http: str | None, roles: str, name: str | None) -> None:
    """Run Kilocam until Ctrl-C.

    It prints `ready http://HOST:PORT` when the web UI can be opened.
    """
    settings = _with_name(load_settings(config), name)
    if settings.log.format == "json":
        use_json_log()
    chosen = parse_roles(roles, is_site=bool(settings.edge.centre))
    if "edge" in chosen and settings.edge.has_tunnel:
        chosen = (*chosen, "api")  # it answers the central server
    check_settings(settings)
    address = listen_address(http or settings.http.listen)
    if "api" in chosen:
        address = choose_address(*address)
    settings = with_largest_size(settings, DataDir(data))
    Startup(Installation.load(data, settings), address, chosen, click.echo, config=config).run()
