"""`kilocam ask "…"`: answers a question about events, with links to the footage."""

import json
import math
import secrets
import shlex
from collections.abc import Iterator
from typing import Any

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import client_options, json_option, tenant_option

_WAIT_S = 90.0
"""The longest silence: a server that works sends keepalives."""
_MAX_BAR_LENGTH = 30
_Json = dict[str, Any]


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
            click.echo(one_line(f"{step['did']:16} {step['came']}  {given}".rstrip()), err=True)
    for line in _format_answer(answer, client):
        click.echo(one_line(line))
    proposes_alert = (answer.get("plan") or {}).get("intent") == "alert" and not answer["refused"]
    if model := answer.get("missing_model"):
        click.echo(f"add the model with: kilocam models add {one_line(model)}", err=True)
    elif proposes_alert and not answer.get("results"):
        click.echo("to confirm the alert, ask the same in the web UI", err=True)


def _format_answer(answer: _Json, client: ApiClient) -> Iterator[str]:
    if read_as := answer.get("read_as"):
        yield f"I read this as: {read_as}"
    if answer.get("results"):
        yield from _format_statements(answer)
        for result in answer["results"]:
            yield from _format_result(result, client)
    else:
        yield from answer["answer"].splitlines()
        for cited in answer["citations"]:
            yield f"  {cited['start']}  {cited['camera']:24} {client.address(cited['clip_url'])}"
    for suggestion in answer.get("suggestions", ()):
        yield f"  try: kilocam ask {shlex.quote(suggestion['question'])}"
    for picture in answer.get("pictures", ()):
        yield f"  {picture['camera']:24} {client.address(picture['snapshot_url'])}"
    yield f"coverage: {answer['coverage']}"


def _format_statements(answer: _Json) -> Iterator[str]:
    for statement in answer["statements"]:
        handles = "".join(f" [{handle}]" for handle in statement["handles"])
        yield f"{statement['text']}{handles}{_name_reader(statement)}"
    yield from filter(None, ["" if answer["statements"] else answer["headline"], answer["doubt"]])


def _name_reader(reading: _Json) -> str:
    return f" (as {reading['read_by']} saw it; it may be wrong)" if reading["read_by"] else ""


def _format_result(result: _Json, client: ApiClient) -> Iterator[str]:
    yield ""
    chips = "; ".join(chip["text"] for chip in result["chips"])
    yield f"[{result['handle']}] {result['tool']}{chips and ': '}{chips}"
    yield from (f"  {line}" for line in f"{result['text']}{_name_reader(result)}".splitlines())
    yield from _format_counts(result["counts"])
    for row in result["footage"]:
        yield f"  [{row['handle']}] {row['start']}  {row['camera']}  {row['text']}"
        yield f"    {client.address(row['clip_url'])}"
    if result["proposal"]:
        yield from _format_proposal(result["proposal"])


def _format_counts(rows: list[_Json]) -> Iterator[str]:
    width = max((len(row["label"]) for row in rows), default=0)
    highest = max([_MAX_BAR_LENGTH, *(row["count"] or 0 for row in rows)])
    for row in rows:
        count = row["count"]
        bar = "#" * math.ceil(_MAX_BAR_LENGTH * (count or 0) / highest)
        shown = "not recorded" if count is None else f"{count:{len(str(highest))}} {bar}"
        yield f"  {row['label']:{width}}  {shown}".rstrip()


def _format_proposal(proposal: _Json) -> Iterator[str]:
    yield "  Nothing is saved yet. To save it, ask the same in the web UI, or run:"
    if condition := proposal["condition"]:
        fields = {name: value for name, value in condition.items() if value}
        trigger = "health" if condition.get("problems") else "event"
        rule = {"id": secrets.token_hex(6), "name": proposal["name"], "trigger": trigger}
        yield _format_call("put_notification_rule", rule | fields | {"user": "USER"})
        yield "  USER is your id in `kilocam api list_users`."
    for number, clip in enumerate(proposal["clips"]):
        case = {"id": "CASE"} if number else {"name": proposal["name"]}
        footage = {"cameras": [clip["camera"]], "from": clip["start"], "to": clip["end"]}
        yield _format_call("keep_footage", case | footage)
    if len(proposal["clips"]) > 1:
        yield "  CASE is the id that the first command prints."


def _format_call(operation: str, fields: _Json) -> str:
    words = (  # a text that begins with @ would name a file
        f"{name}={value.lstrip('@') if isinstance(value, str) else json.dumps(value)}"
        for name, value in fields.items()
    )
    return f"    kilocam api {operation} {shlex.join(words)}"
