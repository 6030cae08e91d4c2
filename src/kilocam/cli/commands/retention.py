"""`kilocam retention …`: shows and changes how long footage stays."""

import json
from typing import Any

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import client_options, json_option, tenant_option

_INHERITED = "default"
_VALUES = ("keep", "keep_events", "keep_key_frames", "before_event", "after_event")


@click.group()
def retention() -> None:
    """Show and change how long the footage of a running server stays."""


@retention.command(epilog="\b\nExample:\n  kilocam retention show")
@json_option
@tenant_option
@client_options
def show(*, as_json: bool, tenant: str | None, client: ApiClient) -> None:
    """Show the retention rules, and how many days of footage fit."""
    rules = client.call("GET", "/v1/retention/rules", query={"tenant": tenant})
    space = client.call("GET", "/v1/retention", query={"tenant": tenant})
    if as_json:
        click.echo(json.dumps({"default": rules["default"], "rules": rules["items"], **space}))
        return
    click.echo(f"{'default':24} {_describe(rules['default'])}")
    for item in rules["items"]:
        click.echo(_rule_line(item))
    click.echo(f"\n{_space_line(space)}")
    for machine in space["machines"]:
        click.echo(f"machine {machine['machine']}: {_space_line(machine)}")
    kinds = "warnings", "problems", "object_store_problems", "missing_footage"
    lines = [f"warning: {text}" for kind in kinds for text in space.get(kind, ())]
    store = _store_line(space.get("object_store_space"))
    for line in filter(None, (space["object_store"], store, *lines)):
        click.echo(one_line(line))


@retention.command(name="accept-loss", epilog="\b\nExample:\n  kilocam retention accept-loss")
@client_options
def accept_loss(*, client: ApiClient) -> None:
    """Stop reporting the footage that is missing from the disks now, in Health and in `verify`."""
    missing = client.call("GET", "/v1/retention")["missing_footage"]
    if missing:
        client.call("POST", "/v1/retention/missing-footage/accept", body={})
    for line in [f"accepted: {text}" for text in missing] or ["no footage is missing"]:
        click.echo(one_line(line))


@retention.command(
    name="set",
    epilog="\b\nExample:\n  kilocam retention set --camera yard --keep 3d --keep-events 30d",
)
@click.option("--camera", help="Id of the camera.")
@click.option("--group", help="Name of the group.")
@click.option("--keep", help="How long all footage is stored, such as 7d.")
@click.option("--keep-events", help="How long the footage of events is stored; 0s: no longer.")
@click.option("--keep-key-frames", help="How long key frames are stored; 0s: no longer.")
@click.option("--before-event", help="Footage before an event that stays with it, such as 10s.")
@click.option("--after-event", help="Footage after an event that stays with it.")
@tenant_option
@client_options
def set_(
    *,
    camera: str | None,
    group: str | None,
    tenant: str | None,
    client: ApiClient,
    **values: str | None,
) -> None:
    """Change the retention of a camera or a group, also for stored footage.

    Values that you leave out stay as they are. The value 'default' removes one, so that the rule of
    the camera's groups or of the settings file applies.
    """
    given = {name: text for name, text in values.items() if text is not None}
    if not given:
        raise click.UsageError("nothing would change: give --keep or another value")
    changes = {name: None if text == _INHERITED else text for name, text in given.items()}
    _change(client, camera, group, tenant, changes)


@retention.command(epilog="\b\nExample:\n  kilocam retention clear --camera yard")
@click.option("--camera", help="Id of the camera.")
@click.option("--group", help="Name of the group.")
@tenant_option
@client_options
def clear(*, camera: str | None, group: str | None, tenant: str | None, client: ApiClient) -> None:
    """Remove the rule of a camera or a group. Footage that only this rule kept is deleted."""
    _change(client, camera, group, tenant, dict.fromkeys(_VALUES))


def _change(
    client: ApiClient,
    camera: str | None,
    group: str | None,
    tenant: str | None,
    changes: dict[str, str | None],
) -> None:
    if bool(camera) == bool(group):
        raise click.UsageError("give either --camera or --group")
    body = {"camera": camera or "", "group": group or "", **changes}
    changed = client.call("PATCH", "/v1/retention/rules", query={"tenant": tenant}, body=body)
    click.echo(_rule_line(changed))


def _rule_line(item: dict[str, Any]) -> str:
    name = f"camera {item['camera']}" if item["camera"] else f"group {one_line(item['group'])}"
    return f"{name:24} {_describe(item['rule'])}"


def _describe(rule: dict[str, str]) -> str:
    parts = [f"everything for {rule['keep']}"]
    if rule["keep_events"] != "0s":
        margins = f"{rule['before_event']} before, {rule['after_event']} after"
        parts.append(f"events for {rule['keep_events']} ({margins})")
    if rule["keep_key_frames"] != "0s":
        parts.append(f"key frames for {rule['keep_key_frames']}")
    return ", ".join(parts)


def _store_line(space: dict[str, Any] | None) -> str:
    if not space:
        return ""
    free = f"{space['name']} has {space['free_bytes'] / 1e9:,.1f} GB free"
    days = space["days_that_fit"]
    return free if days is None else f"{free}; about {days:,.1f} days fit there"


def _space_line(space: dict[str, Any]) -> str:
    if not space["capacity_bytes"] and space["days_that_fit"] is not None:  # a further tenant
        return f"about {space['days_that_fit']:,.1f} days fit on the disks"
    if not space["capacity_bytes"]:
        return "no recorder has reported its disks yet"
    used = f"{space['used_bytes'] / 1e9:,.1f} of {space['capacity_bytes'] / 1e9:,.1f} GB are used"
    if space["days_that_fit"] is None:
        return f"{used}; nothing is being recorded"
    return (
        f"{used}, {space['bytes_per_day'] / 1e9:,.1f} GB a day; "
        f"about {space['days_that_fit']:,.1f} days fit on the disks"
    )
