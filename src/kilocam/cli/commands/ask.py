"""`kilocam ask "…"`: answers a question about events, with links to the footage."""

import json
import shlex

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import client_options, json_option, tenant_option

_WAIT_S = 90.0
"""The server needs a minute at most."""


@click.command(epilog='\b\nExample:\n  kilocam ask "how many cars were at the gate yesterday?"')
@click.argument("question")
@json_option
@click.option("--steps", is_flag=True, help="Show the steps that led to the answer.")
@tenant_option
@client_options
def ask(
    question: str,
    *,
    as_json: bool,
    steps: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Answer QUESTION about events, with links to the footage."""
    answer = client.call(
        "POST", "/v1/ask", query={"tenant": tenant}, body={"question": question}, wait_s=_WAIT_S
    )
    if as_json:
        click.echo(json.dumps(answer))
        return
    if steps:
        for step in answer["steps"]:
            given = json.dumps(step["given"]) if step["given"] else ""
            click.echo(f"{step['did']:16} {one_line(step['came'])}  {given}".rstrip(), err=True)
    if read_as := answer.get("read_as"):
        click.echo(f"I read this as: {one_line(read_as)}")
    click.echo("\n".join(map(one_line, answer["answer"].splitlines())))
    for suggestion in answer.get("suggestions", ()):
        click.echo(f"  try: kilocam ask {shlex.quote(one_line(suggestion['question']))}")
    for cited in answer["citations"]:
        click.echo(f"  {cited['start']}  {cited['camera']:24} {client.address(cited['clip_url'])}")
    for picture in answer.get("pictures", ()):
        click.echo(f"  {picture['camera']:24} {client.address(picture['snapshot_url'])}")
    click.echo(f"coverage: {answer['coverage']}")
    if model := answer.get("missing_model"):
        click.echo(f"add the model with: kilocam models add {one_line(model)}", err=True)
    elif (answer.get("plan") or {}).get("intent") == "alert" and not answer["refused"]:
        click.echo("to confirm the alert, ask the same in the web UI", err=True)
