"""`kilocam ping`: the health check of containers."""

import os
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path

import click

from kilocam.cli.options import data_option
from kilocam.core import KilocamError
from kilocam.core.data_dir import DataDir
from kilocam.run.supervisor.status import read_readiness

_TIMEOUT_S = 10.0


@click.command(epilog="\b\nExample:\n  kilocam ping")
@data_option()
def ping(*, data: Path) -> None:
    """Check that Kilocam runs on this machine; the exit status is 1 if not. It needs no token.

    It succeeds while database or queue are away, because recording goes on then.
    """
    directory = DataDir(data)
    if not _runs_without_api(directory):
        _ask_api(_api_address(directory))
    click.echo("ok")


def _runs_without_api(data: DataDir) -> bool:
    with suppress(OSError, ValueError, KeyError):
        return not any(name.startswith("api-") for name in read_readiness(data.run))
    return False


def _api_address(data: DataDir) -> str:
    """Plain HTTP is served also with HTTPS on. The variable serves with another data directory."""
    with suppress(OSError, ValueError):
        return data.api_address.read_text().strip().removeprefix("http://")
    if listen := os.environ.get("KILOCAM_HTTP__LISTEN"):
        return listen
    raise KilocamError(f"no Kilocam runs in {data.root}: start it, or name its folder with --data")


def _ask_api(address: str) -> None:
    from kilocam.core.network.http_clients import (
        REQUEST_ERRORS,
        describe_request_error,
        open_blocking_client,
    )

    try:
        with open_blocking_client(_TIMEOUT_S, proxy="") as client:
            status = client.get(f"http://{address}/healthz", follow_redirects=False).status_code
    except REQUEST_ERRORS as error:
        reason = describe_request_error(error)
        raise KilocamError(
            f"Kilocam does not answer at {address} ({reason}): see its log"
        ) from None
    if status != HTTPStatus.OK:
        raise KilocamError(f"{address} answers /healthz with status {status}: see Kilocam's log")
