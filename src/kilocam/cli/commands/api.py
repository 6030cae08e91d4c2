"""`kilocam api`: calls any operation of the API."""

import inspect
import json
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Literal, get_args, get_origin

import click

from kilocam.cli.api_client import ApiClient
from kilocam.cli.operation_progress import wait_for_operation
from kilocam.cli.options import client_options
from kilocam.client import Client
from kilocam.client.operations import ClientOperations
from kilocam.client.schemas import OperationStatus
from kilocam.core.files import decode_text

_EXAMPLES = """\b
Examples:
  kilocam api invite_user name=Anna role=operator
  kilocam api change_camera id=gate 'groups=["Harbour"]'
  kilocam api import_cameras body=@cameras.csv --progress"""


@click.command(epilog=_EXAMPLES)
@click.argument("operation", required=False)
@click.argument("fields", nargs=-1)
@click.option("--tenant", default="", help="Tenant, for tokens that are valid for all tenants.")
@click.option("--progress", is_flag=True, help="Wait for a long operation with a progress bar.")
@client_options
def api(
    operation: str | None,
    fields: tuple[str, ...],
    *,
    tenant: str,
    progress: bool,
    client: ApiClient,
) -> None:
    """Call OPERATION with FIELDS such as name=Anna, and print the answer. Alone: list operations.

    Values other than texts are JSON. @FILE takes a value from a file, and @- from standard input,
    which keeps passwords out of the list of processes.
    """
    names = sorted(name for name in vars(ClientOperations) if not name.startswith("_"))
    if operation is None:
        click.echo("\n".join(f"{name:27}{getattr(Client, name).__doc__}" for name in names))
        return
    if operation not in names:
        raise click.UsageError(f"there is no operation {operation!r}: `kilocam api` lists them")
    with Client(client.address(""), client.token, tenant=tenant) as server:
        method = getattr(server, operation)
        if progress:
            method = getattr(server, f"start_{operation}", method)
            if inspect.signature(method).return_annotation is not OperationStatus:
                raise click.UsageError(f"{operation} has no progress: leave out --progress")
        answer = method(**_arguments(method, fields))
    if progress:
        answer = wait_for_operation(client, operation, answer, tenant or None)
    if isinstance(answer, bytes):
        click.echo(answer, nl=False)
    elif answer is not None:
        click.echo(json.dumps(answer, indent=2))


def _arguments(method: Callable[..., object], fields: Iterable[str]) -> dict[str, object]:
    known = {name.rstrip("_"): each for name, each in inspect.signature(method).parameters.items()}
    given = {name: text for name, _, text in (field.partition("=") for field in fields)}
    required = [name for name, each in known.items() if each.default is each.empty]
    if not set(required) <= given.keys() <= known.keys():
        listed = " ".join(f"{n}=…" if n in required else f"[{n}=…]" for n in known)
        raise click.UsageError(f"this operation takes {listed or 'no fields'}")
    arguments = {}
    for name, text in given.items():
        try:
            arguments[known[name].name] = _value(text, known[name].annotation)
        except OSError as error:
            raise click.UsageError(f"{name}: the file cannot be read: {error.strerror}") from None
        except ValueError as error:
            raise click.UsageError(
                f'{name}: write JSON such as 5, true or ["a"]: {error}'
            ) from None
    return arguments


def _value(text: str, kind: Any) -> object:
    """The value for a parameter with the annotation `kind`."""
    data = text.encode()
    if text.startswith("@"):
        data = sys.stdin.buffer.read() if text == "@-" else Path(text[1:]).read_bytes()
    if kind is bytes:
        return data
    text = decode_text(data).removesuffix("\n")
    if type(None) in get_args(kind):
        if text == "null":
            return None
        kind = get_args(kind)[0]
    return text if kind is str or get_origin(kind) is Literal else json.loads(text)
