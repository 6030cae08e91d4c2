"""Length limits for all text in requests.

A field with its own `max_length` keeps it, and every other one gets a default. OpenAPI and MCP show
the limits. They are checked before any validator sees the text, as validators may be slow.
"""

from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import Any

from starlette.requests import HTTPConnection, Request

from kilocam.api.problems import validation_problem

MAX_TEXT_LENGTH = 4096
"""The default, in characters; also for the keys of maps."""
MAX_LONG_TEXT_LENGTH = 65_536
"""For lists with commas, and for formats of others, such as WebAuthn's answers."""
Schema = dict[str, Any]
"""`Any`: JSON."""
_Location = tuple[str | int, ...]
_FREE_FORM: Schema = {"maxLength": MAX_LONG_TEXT_LENGTH}


def add_text_limits(schema: Schema, root: Schema | None = None) -> Schema:
    """Give each text in a schema of input a limit, in place; `root` resolves references."""
    waiting, seen = [schema], set[int]()
    while waiting:
        for each in _choices(waiting.pop(), root or schema):
            if id(each) in seen:
                continue
            seen.add(id(each))
            if each.get("type") == "string" and not _is_fixed_or_file(each):
                each.setdefault("maxLength", MAX_TEXT_LENGTH)
            if each.get("additionalProperties") is True:
                each["additionalProperties"] = dict(_FREE_FORM)
            if each.get("additionalProperties") or each.get("patternProperties"):
                each.setdefault("propertyNames", {}).setdefault("maxLength", MAX_TEXT_LENGTH)
            if not each.keys() & {"type", "enum", "const"}:
                each.setdefault("maxLength", MAX_LONG_TEXT_LENGTH)
            waiting += [*each.get("properties", {}).values(), *_members(each)]
    return schema


def check_text_lengths(given: Mapping[str, object], describe: Callable[[], Schema]) -> None:
    """Raise 422 if a text in the arguments of an endpoint is longer than their schema allows."""
    if long := list(_long_texts(given, ("arguments",))):
        schema = add_text_limits(describe())
        _refuse_too_long(long, {"properties": {"arguments": schema}}, schema)


class RequestTextLimits:
    """A dependency of all routes; `document` gives OpenAPI, and only long texts need it."""

    def __init__(self, document: Callable[[], Awaitable[Schema]]) -> None:
        self._document = document

    async def __call__(self, connection: HTTPConnection) -> None:
        """Raise 422 if a text in the request is too long."""
        if not isinstance(connection, Request):
            return  # a WebSocket reports problems itself, and its address is short
        route = connection.scope["route"]
        long = [
            found
            for place, pairs in (
                ("path", connection.path_params.items()),
                ("query", connection.query_params.multi_items()),
                ("header", connection.headers.items()),
            )
            for name, value in pairs
            for found in _long_texts({name: value}, (place,))
        ]
        if route.body_field is not None:
            long += _long_texts(await _json_body(connection), ("body",))
        if long:
            document = await self._document()
            methods = document["paths"].get(route.path_format, {})
            schema = _request_schema(methods.get(connection.method.lower(), {}))
            _refuse_too_long(long, schema, document)


async def _json_body(request: Request) -> object:
    """The body as the framework has parsed it; it refuses others by itself."""
    try:
        return await request.json()
    except ValueError, RecursionError:
        return None


def _request_schema(operation: Schema) -> Schema:
    """Parameters and body of an operation as one object."""
    places: Schema = {
        place: {"type": "object", "properties": {}, "additionalProperties": _FREE_FORM}
        for place in ("path", "query", "header")
    }
    for each in operation.get("parameters", ()):
        name = each["name"].lower() if each["in"] == "header" else each["name"]
        places[each["in"]]["properties"][name] = each["schema"]
    content = operation.get("requestBody", {}).get("content", {})
    places["body"] = content.get("application/json", {}).get("schema", _FREE_FORM)
    return {"properties": places}


def _long_texts(value: object, start: _Location) -> Iterator[tuple[_Location, int]]:
    """Place and length of the texts above the default limit; raises 422 for such a key."""
    # Each entry links to its parent, so that deep nesting costs no more than flat data.
    waiting: list[tuple[object, Any]] = [(value, None)]
    while waiting:
        value, trail = waiting.pop()
        if isinstance(value, str):
            if len(value) > MAX_TEXT_LENGTH:
                yield _location(start, trail), len(value)
        elif isinstance(value, Mapping):
            if any(len(key) > MAX_TEXT_LENGTH for key in value):
                raise _too_long(_location(start, trail), "a key", MAX_TEXT_LENGTH)
            waiting += [(each, (trail, key)) for key, each in value.items()]
        elif isinstance(value, list | tuple):
            waiting += [
                (each, (trail, number))
                for number, each in enumerate(value)
                if each and not isinstance(each, int | float)
            ]


def _location(start: _Location, trail: Any) -> _Location:
    parts = []
    while trail is not None:
        trail, part = trail
        parts.append(part)
    return (*start, *reversed(parts))


def _refuse_too_long(long: list[tuple[_Location, int]], schema: Schema, root: Schema) -> None:
    for location, length in long:
        found = _choices(schema, root)
        for part in location:
            found = [
                choice
                for each in found
                for inner in _schemas_at(each, part)
                for choice in _choices(inner, root)
            ]
        limits = [each["maxLength"] for each in found if "maxLength" in each]
        if length > (limit := max(limits, default=MAX_TEXT_LENGTH)):
            raise _too_long(location, "it", limit)


def _too_long(location: _Location, subject: str, limit: int) -> Exception:
    message = f"{subject} should have at most {limit} characters"
    shown = tuple(str(part)[:80] for part in location[:10])
    return validation_problem([{"type": "string_too_long", "loc": shown, "msg": message}])


def _schemas_at(schema: Schema, part: str | int) -> list[Schema]:
    if part in schema.get("properties", {}):
        return [schema["properties"][part]]
    return [schema] if schema == _FREE_FORM else _members(schema)


def _members(schema: Schema) -> list[Schema]:
    """The schemas of the items of a list, and of the values of a map."""
    inner = [schema.get("items"), schema.get("additionalProperties")]
    inner += [*schema.get("prefixItems", ()), *schema.get("patternProperties", {}).values()]
    return [each for each in inner if isinstance(each, dict)]


def _choices(schema: Schema, root: Schema) -> list[Schema]:
    """The schema with its reference resolved, or its alternatives."""
    if "$ref" in schema:
        target = root
        for name in schema["$ref"].split("/")[1:]:
            target = target[name]
        return _choices(target, root)
    inner = [each for key in ("anyOf", "oneOf", "allOf") for each in schema.get(key, ())]
    return [choice for each in inner for choice in _choices(each, root)] or [schema]


def _is_fixed_or_file(schema: Schema) -> bool:
    return "enum" in schema or "const" in schema or schema.get("format") == "binary"
