"""Sub streams for cameras without one: `kilocam camera sub-stream`, and the offer in `doctor`."""

from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kilocam.cli.api_client import ApiClient, ServerError, one_line
from kilocam.cli.check_result import CheckResult
from kilocam.cli.options import client_options, tenant_option
from kilocam.core import ConfigError, url_scheme

if TYPE_CHECKING:
    from kilocam.core.settings import Settings

_SEARCH_S = 90.0
_MAX_NAMED = 5


@click.command(name="sub-stream", epilog="\b\nExample:\n  kilocam camera sub-stream --use")
@click.argument("ids", metavar="[ID]...", nargs=-1)
@click.option("--use", is_flag=True, help="Analyse the sub streams that are found.")
@tenant_option
@client_options
def sub_stream(ids: tuple[str, ...], *, use: bool, tenant: str | None, client: ApiClient) -> None:
    """Find the sub streams of cameras, and check that they show the same scene.

    Without ID, all RTSP cameras without a sub stream are searched. Then --use leaves out sub
    streams that are cropped or very small. The command ends with status 1 if a request is refused.
    """
    query, refused_count = {"tenant": tenant}, 0
    named = [client.call("GET", f"/v1/cameras/{each}", query=query) for each in ids]
    cameras = named or list(_cameras_without_sub_stream(client, tenant))
    if not cameras:
        click.echo("no RTSP camera lacks a sub stream")
    wanted = "always" if ids else "without_advice"
    for camera in cameras:
        path = f"/v1/cameras/{camera['id']}/sub-stream"
        body = {"use": wanted if use and not camera["declared"] else "never"}
        try:
            text = _describe(
                camera, client.call("POST", path, query=query, body=body, wait_s=_SEARCH_S)
            )
        except ServerError as error:
            if error.status in (0, HTTPStatus.FORBIDDEN):  # the same for all cameras
                raise
            text, refused_count = str(error), refused_count + 1
        click.echo(f"{camera['id']}: {one_line(text)}")
    if refused_count:
        click.get_current_context().exit(1)


def _describe(camera: dict[str, Any], result: dict[str, Any]) -> str:
    if not result["found"]:
        return f"no sub stream found: {result['reason']}"
    facts = "{detect_url} shows the same scene in {width}x{height}".format(**result)
    if result["used"]:
        step = "it is used now"
    elif camera["declared"]:
        step = "to use it, add it with the login as detect_url in the settings file"
    else:
        step = f"to use it: kilocam camera sub-stream {camera['id']} --use"
    return "; ".join(filter(None, (facts, result["advice"], step)))


def _lacks_sub_stream(url: str, detect_url: str) -> bool:
    return url_scheme(url) in ("rtsp", "rtsps") and not detect_url


def _cameras_without_sub_stream(client: ApiClient, tenant: str | None) -> Iterator[dict[str, Any]]:
    return (
        camera
        for camera in client.pages("/v1/cameras", tenant=tenant)
        if camera["enabled"] and _lacks_sub_stream(camera["url"], camera["detect_url"])
    )


def examine_sub_streams(settings: Settings, data: Path) -> Iterator[CheckResult]:
    """Name the cameras whose main stream is analysed, without connecting to one."""
    # Only `doctor` needs these; they would slow down each camera command.
    from kilocam.core.data_dir import DataDir
    from kilocam.run.supervisor.status import running_supervisor

    ids = [each.id for each in settings.camera if _lacks_sub_stream(each.url, each.detect_url)]
    if running_supervisor(DataDir(data).run) is not None:
        # Without its API, only the cameras of the file are known.
        with suppress(ConfigError, ServerError):
            client = ApiClient.from_options(None, None, data)
            ids = [each["id"] for each in _cameras_without_sub_stream(client, None)]
    if ids:
        more = f" and {len(ids) - _MAX_NAMED} more" if len(ids) > _MAX_NAMED else ""
        text = (
            f"none for {', '.join(ids[:_MAX_NAMED])}{more}; analysing a sub stream takes less CPU "
            "time. While Kilocam runs, find and use them: kilocam camera sub-stream --use"
        )
        yield CheckResult(name="sub streams", ok=True, text=text)
