"""`kilocam search "…"`: searches events."""

import json
from collections.abc import Mapping
from typing import Any

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import client_options, default_option, json_option, tenant_option


@click.command(epilog='\b\nExample:\n  kilocam search "person in red at gate yesterday evening"')
@click.argument("query")
@click.option("--camera", "cameras", multiple=True, help="Only this camera; may be repeated.")
@click.option("--from", "start", help="First moment, such as 2026-11-23T21:40:14Z.")
@click.option("--to", "end", help="Last moment.")
@default_option("--limit", click.IntRange(1, 1000), 20, "Number of events at most.")
@json_option
@tenant_option
@client_options
def search(
    query: str,
    *,
    cameras: tuple[str, ...],
    start: str | None,
    end: str | None,
    limit: int,
    as_json: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Search events for QUERY.

    The best matches come first. If QUERY names a time, the events are in order of time.
    """
    wanted = {"query": query, "from": start, "to": end, "cameras": list(cameras), "limit": limit}
    body = {name: value for name, value in wanted.items() if value not in (None, [])}
    answer = client.call("POST", "/v1/search", query={"tenant": tenant}, body=body)
    found = answer["items"]
    unmatched = answer["unmatched"]
    if answer.get("from") or answer.get("to"):
        click.echo(
            f"searched from {answer['from'] or 'the first'} to {answer['to'] or 'now'}", err=True
        )
    silent = answer.get("silent_regions")
    if (found or silent or answer.get("pictures")) and (
        answer.get("note") or (found and unmatched)
    ):
        note = answer.get("note") or f"not found: {', '.join(unmatched)}"
        click.echo(one_line(note), err=True)
    if as_json:
        click.echo(json.dumps(found))
        return
    for item in found:
        title = one_line(item["title"] + _describe_plate(item) + _describe_face(item))
        click.echo(f"{item['score']:.2f}  {item['start']}  {item['camera']:24} {title}")
    if not found:
        click.echo("the search is incomplete: try again later" if silent else "nothing was found")


def _describe_face(item: Mapping[str, Any]) -> str:
    """`Any`: JSON."""
    who = item.get("name") or ("stranger" if item.get("face") == "stranger" else "")
    return f" ({who})" if who else ""


def _describe_plate(item: Mapping[str, Any]) -> str:
    """`Any`: JSON."""
    names = [each["name"] or each["list_name"] for each in item["known_plates"]]
    remarks = ", ".join([*names, *(["near match"] if item.get("plate_match") == "near" else [])])
    plate = f", plate {item['plate']}" if item.get("plate") else ""
    return f"{plate} ({remarks})" if remarks else plate
