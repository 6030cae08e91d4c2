"""The public surface of a checkout: all names that users' programs, settings and habits depend on.

    python -m tests.released.surface             # adds what is new to surface.json; refuses a loss
    python -m tests.released.surface --removed   # also accepts losses, which the changelog names

`test_released.py` compares a running Kilocam with that file. What users send may become
wider, what they get may not lose a field or change its type.
"""

import ast
import importlib
import inspect
import json
import re
import sys
import tempfile
import time
import typing
from collections.abc import Collection, Iterator, Mapping
from enum import EnumType
from pathlib import Path
from typing import Any

import click
from tests.released.server import Server, running

from kilocam.cli.main import cli
from kilocam.core.settings import Settings

FILE = Path(__file__).with_name("surface.json")
_EXAMPLES = Path(__file__).parents[2] / "examples"
_METRICS_S = 60
_ANY = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
_TOOLS = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
Json = Mapping[str, Any]
Flat = dict[str, list[str]]


def describe(server: Server, metrics: Collection[str]) -> dict[str, dict[str, Any]]:
    """Everything public, each thing under a name of its own."""
    return describe_code(server) | describe_processes(server, metrics)


def describe_code(server: Server) -> dict[str, dict[str, Any]]:
    """The part that is the same with any stored data."""
    return {
        "commands": dict(_commands(cli, "kilocam")),
        "settings": {"sent": flatten(Settings.model_json_schema(), "")},
        "http": dict(_operations(server.get("/v1/openapi.json"))),
        "imports": dict(_imports()),
        "client": dict(_client()),
    }


def describe_processes(server: Server, metrics: Collection[str]) -> dict[str, dict[str, Any]]:
    """The tools that the stored token gets, and all metrics once the named ones are there."""
    tools = {tool["name"]: {"sent": flatten(tool["inputSchema"], "")} for tool in _tools(server)}
    return {"tools": tools, "metrics": _wait_for_metrics(server, metrics)}


def _wait_for_metrics(server: Server, names: Collection[str]) -> dict[str, dict[str, Any]]:
    """Processes write their metrics at intervals. The comparison names those that stay missing."""
    deadline = time.monotonic() + _METRICS_S
    while True:
        found = _metrics(server.request("/metrics").decode())
        if set(names) <= found.keys() or time.monotonic() > deadline:
            return found
        time.sleep(0.5)


def losses(old: Json, new: Json) -> Iterator[str]:
    """What of `old` is gone or has another type in `new`."""
    for group, things in old.items():
        for name, before in things.items():
            now = new[group].get(name)
            if now is None:
                yield f"{group}: {name} is gone"
                continue
            for field, kinds in before.get("sent", {}).items():
                if not includes(now["sent"].get(field, ()), kinds):
                    yield f"{group}: {name} no longer takes {field or 'this'} as {kinds}"
            for field in set(now.get("required", ())) - set(before.get("required", ())):
                yield f"{group}: {name} requires {field}"
            for field, kinds in before.get("given", {}).items():
                found = now.get("given", {}).get(field)
                if not found or not includes(kinds, found):
                    yield f"{group}: {name} gives {field} as {found}, not {kinds}"


def includes(wide: Collection[str], narrow: Collection[str]) -> bool:
    """Whether every value of the types `narrow` is one of the types `wide`."""
    wider = {"integer": "number", "=": "string"}
    return bool(wide) and all(
        kind in wide or wider.get(kind[:1] if kind[:1] == "=" else kind) in wide or "any" in wide
        for kind in narrow
    )


def flatten(
    schema: Json, path: str, document: Json | None = None, seen: tuple[str, ...] = ()
) -> Flat:
    """The types of each field of a JSON schema, by its path; `a[].b` lies in a list."""
    document = document or schema
    if name := schema.get("$ref"):
        if name in seen:
            return {path: ["recursive"]}
        found: Any = document
        for part in name.removeprefix("#/").split("/"):
            found = found[part]
        return flatten(found, path, document, (*seen, name))
    merged: Flat = {}
    choices = [c for key in ("anyOf", "oneOf", "allOf") for c in schema.get(key, ())]
    if not choices:
        merged[path] = sorted(kinds_of(schema))
    inner = [(path, choice) for choice in choices]
    inner += [(f"{path}.{k}".strip("."), v) for k, v in schema.get("properties", {}).items()]
    for key, mark in (("items", "[]"), ("additionalProperties", "{}")):
        if isinstance(schema.get(key), Mapping):
            inner.append((path + mark, schema[key]))
    for where, each in inner:
        for field, kinds in flatten(each, where, document, seen).items():
            merged[field] = sorted({*merged.get(field, ()), *kinds})
    return merged


def kinds_of(schema: Json) -> set[str]:
    """The types of one schema; `=a` stands for the value `a` of an enumeration."""
    if "const" in schema or "enum" in schema:
        return {f"={value}" for value in schema.get("enum", [schema.get("const")])}
    kind = schema.get("type", "any")
    return set(kind) if isinstance(kind, list) else {kind}


def _commands(command: click.Command, name: str) -> Iterator[tuple[str, dict[str, Any]]]:
    """A command and those below it; choices are sent values like those of the API."""
    sent, required = {}, []
    for parameter in command.params:
        kind = parameter.type
        kinds = [f"={c}" for c in kind.choices] if isinstance(kind, click.Choice) else [kind.name]
        options = parameter.opts + parameter.secondary_opts
        for option in options if isinstance(parameter, click.Option) else [parameter.name or ""]:
            sent[option] = sorted(kinds)
            if parameter.required:
                required.append(option)
    yield name, {"sent": sent, "required": sorted(required)}
    if isinstance(command, click.Group):
        context = click.Context(command)
        for inner in command.list_commands(context):
            found = command.get_command(context, inner)
            assert found is not None
            yield from _commands(found, f"{name} {inner}")


def _operations(document: Json) -> Iterator[tuple[str, dict[str, Any]]]:
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            sent: Flat = {}
            required = []
            for each in operation.get("parameters", ()):
                where = f"{each['in']} {each['name']}"
                sent |= flatten(each["schema"], where, document)
                required += [where] if each.get("required") else []
            for kind, body in operation.get("requestBody", {}).get("content", {}).items():
                schema = body.get("schema", {})
                sent |= flatten(schema, f"body {kind}", document)
                if name := schema.get("$ref", "").rpartition("/")[2]:
                    schema = document["components"]["schemas"][name]
                required += [f"body {kind}.{field}" for field in schema.get("required", ())]
            given: Flat = {}
            for status, answer in operation["responses"].items():
                for kind, content in answer.get("content", {}).items() if status[0] == "2" else ():
                    given |= flatten(content.get("schema", {}), kind, document)
            yield (
                f"{method.upper()} {path}",
                {"sent": sent, "required": sorted(required), "given": given},
            )


def _imports() -> Iterator[tuple[str, dict[str, Any]]]:
    """The names that the examples import, with their arguments."""
    for path in sorted(example_imports()):
        module, _, name = path.rpartition(".")
        yield path, arguments(getattr(importlib.import_module(module), name))


def example_imports() -> set[str]:
    """What the examples import of Kilocam; users copy them."""
    return {
        f"{node.module}.{each.name}"
        for file in _EXAMPLES.glob("*/src/**/*.py")
        for node in ast.walk(ast.parse(file.read_text()))
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("kilocam")
        for each in node.names
    }


def _client() -> Iterator[tuple[str, dict[str, Any]]]:
    """The classes of `kilocam.client` with their methods, and the keys of its objects."""
    client = importlib.import_module("kilocam.client")
    for name in client.__all__:
        found = getattr(client, name)
        yield name, arguments(found)
        for method in dir(found):
            is_public = not method.startswith("_") or method.endswith(("enter__", "exit__"))
            if is_public and not hasattr(Exception, method):
                yield f"{name}.{method}", arguments(getattr(found, method))
    for name, found in vars(importlib.import_module("kilocam.client.schemas")).items():
        if typing.is_typeddict(found):
            yield f"schemas.{name}", {"given": {key: ["key"] for key in found.__annotations__}}


def arguments(found: object) -> dict[str, Any]:
    """The parameters of a function or class, and those that must be given."""
    if isinstance(found, EnumType):  # its own signature hides the call that earlier Pythons showed
        found = EnumType.__call__.__get__(found)
    try:
        parameters = inspect.signature(found).parameters.values() if callable(found) else ()
    except ValueError:
        parameters = ()
    return {
        "sent": {each.name: ["argument"] for each in parameters if each.kind not in _ANY},
        "required": sorted(
            each.name for each in parameters if each.default is each.empty and each.kind not in _ANY
        ),
    }


def _tools(server: Server) -> list[Json]:
    answer = server.request(
        "/mcp", method="POST", body=_TOOLS, Accept="application/json, text/event-stream"
    ).decode()
    lines = [line.removeprefix("data:") for line in answer.splitlines() if '"tools"' in line]
    tools: list[Json] = json.loads(lines[0])["result"]["tools"]
    return tools


def _metrics(page: str) -> dict[str, dict[str, Any]]:
    """Names and types of a page of Prometheus."""
    return {
        name: {"given": {"": [kind]}}
        for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", page, re.MULTILINE)
    }


def main(option: str = "") -> None:
    """Write down what there is."""
    recorded = json.loads(FILE.read_text())
    with tempfile.TemporaryDirectory(prefix="kilocam-surface-") as folder:
        place = Path(folder)
        place.chmod(0o755)
        (place / "kilocam.toml").touch()
        with running(place / "data", place / "kilocam.toml") as server:
            found = describe(server, recorded["metrics"])
    if lost := "\n".join(losses(recorded, found)):
        if option != "--removed":
            raise SystemExit(lost)
        print(lost)
    FILE.write_text(json.dumps(found, indent=1, sort_keys=True) + "\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
