"""`kilocam camera discover [NETWORK]`: lists the ONVIF cameras of a network."""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import data_option, json_option, server_option, tenant_option, token_option
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir


@click.command(epilog="\b\nExample:\n  kilocam camera discover 192.168.1.0/24")
@click.argument("network", required=False)
@click.option("--site", default="", help="Let this site search its network.")
@json_option
@tenant_option
@server_option
@token_option
@data_option("Data directory of a server on this machine.")
def discover(
    network: str | None,
    *,
    site: str,
    as_json: bool,
    tenant: str | None,
    server: str | None,
    token: str | None,
    data: Path,
) -> None:
    """List the ONVIF cameras in NETWORK, such as 192.168.1.0/24. No other network is addressed.

    NETWORK has at most 1024 addresses, or is a whole network of the machine. Without it, the
    command asks you to choose one of these. The server searches, and marks the cameras that it
    has already. Without a server, this machine searches.
    """
    has_server = bool(server or site) or DataDir(data).api_address.exists()
    client = ApiClient.from_options(server, token, data) if has_server else None

    def search(wanted: str) -> Any:
        if client is None:
            return _search_here(wanted)
        body = {"network": wanted} | ({"site": site} if site else {})
        return client.call("POST", "/v1/cameras/discover", query={"tenant": tenant}, body=body)

    network = (network or "").strip() or _choose(search("")["networks"])
    cameras = search(network)["items"]
    if as_json:
        click.echo(json.dumps(cameras))
        return
    for each in cameras:
        words = dict.fromkeys((each["brand"] or each["name"], each["model"]))
        added = f" (added as {', '.join(each['added_as'])})" if each["added_as"] else ""
        click.echo(one_line(f"{each['onvif_url']:52} {' '.join(words).strip()}{added}"))
    if not cameras:
        click.echo(
            f"no camera answers in {network}: switch ONVIF on in the camera, or try its host with "
            "`kilocam probe`",
            err=True,
        )


def _choose(networks: list[str]) -> str:
    if networks and sys.stdin.isatty():
        return str(click.prompt("Network to search", type=click.Choice(networks), err=True))
    offer = f"; the machine is in {', '.join(networks)}" if networks else ""
    raise ConfigError(f"name the network to search, such as 192.168.1.0/24{offer}")


def _search_here(network: str) -> dict[str, Any]:
    # Imported late, so that the other commands of `kilocam camera` start quickly.
    from kilocam.cameras.onvif.networks import own_networks
    from kilocam.cameras.setup.discovery import discover_cameras
    from kilocam.fleet import InvalidField

    if not network:
        return {"networks": own_networks()}
    try:
        return {"items": [{**e, "added_as": []} for e in asyncio.run(discover_cameras(network))]}
    except InvalidField as error:
        raise (error.__cause__ or error) from None  # its type decides the exit status
