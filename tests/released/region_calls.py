"""The messages between a central server and its sites or regions, as a checkout has them.

    python -m tests.released.region_calls           # adds what is new to region_calls.json
    python -m tests.released.region_calls RELEASE   # writes RELEASE/region_calls.json

The central server is upgraded first. So it must read what a site of the last release writes, and
that site what the server writes. A region ignores a new field of a request, unless it refuses
unknown fields. So a field that narrows an answer needs a new call, which the region refuses.
"""

import asyncio
import json
import sys
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter
from pydantic.json_schema import GenerateJsonSchema
from testlib.postgres import running_postgres
from tests.fakes.whole_api import WholeApi, whole_api
from tests.released.surface import Json, includes, kinds_of

from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer
from kilocam.sites.calls.admission import CALLER_HEADER, CentralCaller
from kilocam.sites.tunnel import PROTOCOL, TUNNEL_PATH

FILE = Path(__file__).with_name("region_calls.json")
RECORDS = (*sorted(FILE.parent.glob(f"*/{FILE.name}")), FILE)
_LIMITS = (
    "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "minLength", "maxLength",
    "minItems", "maxItems", "pattern", "format",
)  # fmt: skip


class _WithBodies(GenerateJsonSchema):
    def callable_schema(self, schema):
        """The bytes of an upload."""
        return {}


async def describe() -> dict[str, dict[str, Any]]:
    """All messages, by the way they travel and their name."""
    with tempfile.TemporaryDirectory(prefix="kilocam-calls-") as folder:
        (footage := Path(folder, "footage")).mkdir()
        async with (
            running_postgres(in_memory=True) as postgres,
            whole_api(postgres, Path(folder, "data"), footage) as api,
        ):
            return _describe_api(api)


def _describe_api(api: WholeApi) -> dict[str, dict[str, Any]]:
    calls, uplink, forwarded = {}, {}, {}
    for name, call in api.stores.regions.calls.items():
        # The central server ignores unknown fields of all answers.
        calls[f"{name} request"] = describe_message(call.takes) | {"needs": call.needs.value}
        calls[f"{name} answer"] = describe_message(call.gives) | {"closed": []}
    for each in api.application.catalogue:
        name = f"{each.method} {each.path}"
        if each.needs is Role.SITE:
            uplink[f"{name} request"] = describe_message(each.takes)
            uplink[f"{name} answer"] = describe_message(each.gives)
        elif each.gives is not BinaryAnswer and each.runs != "here":
            # Requests have only what the user has sent; `surface.py` guards them.
            forwarded[f"{name} answer"] = describe_message(each.gives) | {"closed": []}
    tunnel = {f"{PROTOCOL} {TUNNEL_PATH} {CALLER_HEADER}": describe_message(CentralCaller)}
    return {"calls": calls, "uplink": uplink, "forwarded": forwarded, "tunnel": tunnel}


def describe_message(type_: Any) -> dict[str, Any]:
    """Types and limits of each field by its path; `closed` objects refuse unknown fields."""
    types: dict[str, set[str]] = {}
    limits: dict[str, dict[str, object]] = {}
    required, closed = set(), set()
    schema = partial(TypeAdapter(type_).json_schema, schema_generator=_WithBodies)
    for path, node in _nodes(schema()):
        types.setdefault(path, set()).update(kinds_of(node))
        if found := {name: node[name] for name in _LIMITS if name in node}:
            limits.setdefault(path, {}).update(found)
        required |= {f"{path}.{name}" for name in node.get("required", ())}
        if node.get("additionalProperties") is False:
            closed.add(path)
    written = {path for path, _ in _nodes(schema(mode="serialization"))}
    return {
        "types": {path: sorted(kinds) for path, kinds in types.items()},
        "limits": limits,
        "required": sorted(required),
        "closed": sorted(closed),
        "unwritten": sorted(types.keys() - written),
        "unread": sorted(written - types.keys()),
    }


def _nodes(
    schema: Json, path: str = "", document: Json | None = None, seen: tuple[str, ...] = ()
) -> Iterator[tuple[str, Json]]:
    """Each part of a JSON schema with its path; `.a[].b` lies in a list."""
    document = document or schema
    if name := schema.get("$ref"):
        if name not in seen:
            found = document["$defs"][name.rpartition("/")[2]]
            yield from _nodes(found, path, document, (*seen, name))
        return
    inner = [(path, each) for key in ("anyOf", "oneOf", "allOf") for each in schema.get(key, ())]
    if not inner:
        yield path, schema
    inner += [(f"{path}.{name}", each) for name, each in schema.get("properties", {}).items()]
    inner += [(f"{path}[{at}]", each) for at, each in enumerate(schema.get("prefixItems", ()))]
    for key, mark in (("items", "[]"), ("additionalProperties", "{}")):
        if isinstance(schema.get(key), dict):
            inner.append((path + mark, schema[key]))
    for where, each in inner:
        yield from _nodes(each, where, document, seen)


def breaks(old: Json, new: Json) -> Iterator[str]:
    """What goes wrong between a site with the messages `old` and a central server with `new`."""
    for group, messages in old.items():
        for name, before in messages.items():
            now = new[group].get(name)
            if now is None:
                texts = [] if group == "calls" else ["is gone"]  # only the server begins a call
            elif name.endswith(" request" if group == "uplink" else " answer"):
                texts = [*_refusals(writer=before, reader=now), *_ignored(before, now)]
            else:
                texts = [*_refusals(writer=now, reader=before), *_losses(before, now)]
            yield from (f"{group}: {name} {text}" for text in texts)


def _refusals(*, writer: Json, reader: Json) -> Iterator[str]:
    if writer.get("needs") != reader.get("needs"):
        yield "needs another role"
    for path in sorted(writer["types"].keys() & reader["types"].keys()):
        written, read = writer["types"][path], reader["types"][path]
        if not includes(read, written):
            yield f"has other values of {path}: {sorted({*written} - {*read})}"
        if writer["limits"].get(path) != reader["limits"].get(path):
            yield f"has other limits of {path}"
    for path in sorted({*reader["required"]} - {*writer["required"]} - _written(writer)):
        if _parent(path) in writer["types"]:
            yield f"requires {path}, which the other side does not send"
    for path in sorted(_written(writer) - reader["types"].keys() - {*reader["unread"]}):
        if _parent(path) in reader["closed"]:
            yield f"has {path}, which the other side refuses"


def _ignored(old: Json, new: Json) -> Iterator[str]:
    for path in sorted(_written(old) - new["types"].keys() - {*new["unread"]}):
        if _parent(path) in new["types"] and _parent(path) not in new["closed"]:
            yield f"has {path}, which the server no longer reads"


def _losses(old: Json, new: Json) -> Iterator[str]:
    for path in sorted(_written(old) - _written(new)):
        if _parent(path) in new["types"]:
            yield f"has lost {path}"


def unrecorded_fields(recorded: Json, new: Json) -> Iterator[str]:
    """New fields of requests. Record them only if an older region may ignore them."""
    for name, before in recorded["calls"].items():
        if name.endswith(" request") and name in new["calls"]:
            for path in sorted(_written(new["calls"][name]) - _written(before)):
                yield f"calls: {name} has {path}, which an older region ignores"


def _written(message: Json) -> set[str]:
    return {*message["types"], *message["unread"]} - {*message["unwritten"]}


def _parent(path: str) -> str:
    return path[: max(map(path.rfind, ".[{"))]


def format_lines(messages: Json) -> str:
    """JSON with one line for each message."""
    groups = (
        f'"{group}": {{\n'
        + ",\n".join(
            f"{json.dumps(name)}: {json.dumps(message, sort_keys=True)}"
            for name, message in sorted(of_group.items())
        )
        + "\n}"
        for group, of_group in sorted(messages.items())
    )
    return "{\n" + ",\n".join(groups) + "\n}\n"


def main(release: str = "") -> None:
    """Write down what there is, unless it breaks a release."""
    file, found = FILE.parent / release / FILE.name, asyncio.run(describe())
    released = [json.loads(each.read_text()) for each in RECORDS if each != FILE]
    if broken := [text for each in released for text in breaks(each, found)]:
        raise SystemExit("\n".join(broken))
    file.parent.mkdir(exist_ok=True)
    file.write_text(format_lines(found))


if __name__ == "__main__":
    main(*sys.argv[1:])
