"""`kilocam camera …`: manages cameras."""

import json
from collections.abc import Callable
from http import HTTPStatus
from typing import Any
from urllib.parse import unquote

import click

from kilocam.cli.api_client import ApiClient, ServerError, one_line
from kilocam.cli.camera_options import CAMERA_OPTIONS
from kilocam.cli.commands.camera_import import import_, same_camera_option
from kilocam.cli.discover_command import discover
from kilocam.cli.login_prompt import brand_option, prompt_password, prompt_url, user_option
from kilocam.cli.options import client_options, default_option, json_option, tenant_option
from kilocam.cli.stream_table import stream_lines
from kilocam.cli.sub_stream_offer import sub_stream
from kilocam.core.types.camera_address import is_onvif_address, parse_camera_host
from kilocam.core.types.camera_url import url_login

_SEARCH_S = 90.0


@click.group()
def camera() -> None:
    """Manage the cameras of a running server."""


camera.add_command(discover)
camera.add_command(import_)
camera.add_command(sub_stream)


def _other_camera_options(command: Callable[..., None]) -> Callable[..., None]:
    """All but `--record`, which stands beside the address of the sub stream."""
    for name, option in reversed(CAMERA_OPTIONS.items()):
        if name != "record":
            command = option(command)
    return command


@camera.command(epilog="\b\nExample:\n  kilocam camera add yard 192.168.1.11 --user admin")
@click.argument("id")
@click.argument("url")
@user_option
@brand_option
@click.option("--site", default="", help="Add it at this site; its id here is then SITE-ID.")
@click.option("--name", default="", help="Name for people; default: the id.")
@same_camera_option
@click.option(
    "--detect-url", default="", help="Address of the sub stream, which is analysed in place of URL."
)
@CAMERA_OPTIONS["record"]
@default_option(
    "--transport",
    click.Choice(["auto", "tcp", "udp", "http", "websocket"]),
    "auto",
    "Transport of RTSP.",
)
@_other_camera_options
@click.option("--keep", help="How long footage is stored, such as 30d; default: storage.keep.")
@default_option(
    "--weight",
    float,
    1.0,
    "How often to analyse the camera if the machine is overloaded: 2 is twice as often.",
)
@tenant_option
@client_options
def add(
    url: str,
    *,
    user: str,
    brand: str,
    site: str,
    same_camera: bool,
    detect_url: str,
    tenant: str | None,
    client: ApiClient,
    **fields: object,
) -> None:
    """Add the camera ID with the address URL and record it.

    URL is the address of a stream, an ONVIF address or only a host. With the last two, the server
    finds and tests main stream, sub stream and ONVIF address; options replace what it finds.

    Other users of this machine can read the arguments of a command. To hide the password, use
    --user, or write '-' as URL: the command asks for the address, or reads it from standard input.
    """
    url = prompt_url(url, "URL")
    fields["detect_url"] = prompt_url(detect_url, "detect URL")
    body: dict[str, object] = {"url": url, "user": user, "password": prompt_password(user)}
    if site:
        body["site"] = site
    if brand or is_onvif_address(url) or ("://" not in url and parse_camera_host(url)):
        body |= _find_streams(client, {**body, "brand": brand}, tenant)
    body |= {name: value for name, value in fields.items() if value not in (None, "")}
    if same_camera:
        body["same_camera"] = True
    added = client.call("POST", "/v1/cameras", query={"tenant": tenant}, body=body)
    click.echo(f"camera {added['id']} is added: {added['url']}")


def _find_streams(client: ApiClient, body: dict[str, object], tenant: str | None) -> dict[str, str]:
    """The fields of a new camera, from the server's search."""
    query = {"tenant": tenant}
    found = client.call("POST", "/v1/cameras/probe", query=query, body=body, wait_s=_SEARCH_S)
    if found["same_as"]:
        raise ServerError(f"this camera is added already, as {one_line(found['same_as'][0])}")
    for advice in (*(each["advice"] for each in found["tracks"]), *found["advice"]):
        if advice:
            click.echo(f"advice: {one_line(advice)}", err=True)
    if not found["searched"]:
        return {}
    fields = {name: found[name] for name in ("url", "detect_url", "onvif_url")}
    given = str(body["url"])
    if login := url_login(given if "://" in given else f"rtsp://{given}"):
        user, _, password = login.partition(":")
        fields |= {"user": unquote(user), "password": unquote(password)}
    return fields


@camera.command(name="list", epilog="\b\nExample:\n  kilocam camera list")
@json_option
@tenant_option
@client_options
def list_(*, as_json: bool, tenant: str | None, client: ApiClient) -> None:
    """List all cameras with their state; without the database, those that are recorded."""
    try:
        cameras = list(client.pages("/v1/cameras", tenant=tenant))
    except ServerError as error:
        if error.status != HTTPStatus.SERVICE_UNAVAILABLE:
            raise
        cameras = list(client.pages("/v1/status", tenant=tenant))
        click.echo(f"only the states of recorded cameras are listed: {error}", err=True)
    if as_json:
        click.echo(json.dumps(cameras))
        return
    for item in cameras:
        click.echo(_line(item))


@camera.command(epilog="\b\nExample:\n  kilocam camera show yard")
@click.argument("id")
@json_option
@tenant_option
@client_options
def show(
    id: str,  # noqa: A002
    *,
    as_json: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Show the settings and the state of the camera ID."""
    found = client.call("GET", f"/v1/cameras/{id}", query={"tenant": tenant})
    streams = client.call("GET", f"/v1/cameras/{id}/streams", query={"tenant": tenant})
    if as_json:
        click.echo(json.dumps(found | {"streams": streams}))
        return
    status = found.pop("status")
    for name, value in {**found, **status}.items():
        if value not in (None, "", {}):
            click.echo(f"{name:15} {one_line(value)}")
    click.echo("\n".join(["", *stream_lines(streams)]))


@camera.command(epilog="\b\nExample:\n  kilocam camera remove yard")
@click.argument("id")
@tenant_option
@client_options
def remove(
    id: str,  # noqa: A002
    *,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Remove the camera ID. Its footage stays until its retention ends."""
    client.call("DELETE", f"/v1/cameras/{id}", query={"tenant": tenant})
    click.echo(f"camera {id} is removed; its footage stays until its retention ends")


def _line(item: dict[str, Any]) -> str:
    status = item["status"]
    what = f"{status['bitrate_bps'] / 1000:.0f} kbit/s, {status['fps']:g} frames/s"
    if status["state"] != "recording":
        what = status["reason"]
    elif status["reason"]:
        what += f"; {status['reason']}"
    return f"{item['id']:24} {status['state']:11} {one_line(what)}"
