"""Options that several commands have."""

from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

import click

from kilocam.cli.api_client import ApiClient

json_option = click.option("--json", "as_json", is_flag=True, help="Print JSON.")
tenant_option = click.option("--tenant", help="Tenant, for tokens that are valid for all tenants.")
start_option = click.option(
    "--start",
    help='When the video begins, such as "2026-11-23 21:40:14". Default: by its name or metadata.',
)
server_option = click.option(
    "--server",
    envvar="KILOCAM_SERVER",
    help="Server, such as http://127.0.0.1:8000; or set KILOCAM_SERVER.",
)
token_option = click.option(
    "--token", envvar="KILOCAM_TOKEN", help="API token; or set KILOCAM_TOKEN."
)


def default_option[Command: Callable[..., Any]](
    name: str, kind: Any, default: object, text: str
) -> Callable[[Command], Command]:
    """An option whose help shows its default; `kind` is any type that click takes."""
    return click.option(name, type=kind, default=default, show_default=True, help=text)


def data_option[Command: Callable[..., Any]](
    text: str = "Data directory.", *, checks: bool = True
) -> Callable[[Command], Command]:
    """`--data`, the data directory. Without `checks`, the command refuses one of another user."""
    return default_option("--data", click.Path(path_type=Path, readable=checks), Path("data"), text)


def config_option[Command: Callable[..., Any]](
    text: str = "Settings file (TOML).",
) -> Callable[[Command], Command]:
    """`--config`, the settings file."""
    return click.option("--config", type=click.Path(path_type=Path, dir_okay=False), help=text)


def client_options(command: Callable[..., None]) -> Callable[..., None]:
    """The options of a command that needs a running server; it gets them as `client`."""

    @server_option
    @token_option
    @data_option("Data directory of a server on this machine.")
    @wraps(command)
    def run(*, server: str | None, token: str | None, data: Path, **others: object) -> None:
        command(client=ApiClient.from_options(server, token, data), **others)

    return run
