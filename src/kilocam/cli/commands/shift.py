"""`kilocam shift`: gives imported footage another time."""

import secrets

import click

from kilocam.cli.api_client import ApiClient, call_patiently
from kilocam.cli.options import client_options, json_option, tenant_option
from kilocam.core import check_id, find_timezone, format_time, parse_duration


@click.command(epilog="\b\nExample:\n  kilocam shift garden --by -7h")
@click.argument("camera")
@click.option("--by", help="How far, such as 1h30m; -7h is earlier.")
@click.option("--start", help='Or the right time of its first picture: "2026-11-23 21:40:14".')
@click.option("--from", "first", help="Only the parts that end after this time.")
@click.option("--to", "last", help="Only the parts that begin before this time.")
@json_option
@tenant_option
@client_options
def shift(
    camera: str,
    *,
    by: str | None,
    start: str | None,
    first: str | None,
    last: str | None,
    as_json: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Move the imported footage of CAMERA, with its events, to another time.

    Corrections, names and saved clips move too. If other footage or an erasure has the new time,
    the footage gets a new camera.
    """
    from kilocam.cameras.importing.start_times import parse_start
    from kilocam.cli.operation_progress import wait_for_operation
    from kilocam.cli.video_import.transfer import CameraImport

    if (by is None) == (start is None):
        raise click.UsageError("give either --by or --start")
    query, path = {"tenant": tenant}, f"/v1/cameras/{check_id('camera', camera)}/imports/shift"
    zone = find_timezone(client.call("GET", "/v1/timezone", query=query)["timezone"])
    times = {"start": start, "from": first, "to": last}
    body: dict[str, object] = {n: format_time(parse_start(e, zone)) for n, e in times.items() if e}
    if by:
        body["by_s"] = parse_duration(by.lstrip("+-")) / (-1e6 if by[0] == "-" else 1e6)
    headers = {"Prefer": "respond-async", "Idempotency-Key": secrets.token_hex(16)}
    status = call_patiently(
        lambda: client.call("POST", path, query=query, body=body, headers=headers)
    )
    answer = wait_for_operation(client, camera, status, tenant)
    (result := CameraImport(answer["camera"])).add(answer)
    click.echo(result.format_output(client, as_json=as_json))
