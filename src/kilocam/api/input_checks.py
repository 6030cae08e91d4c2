"""Checks of input that all endpoints have: query parameters, characters and lengths.

If a misspelt filter were ignored, the answer would look right and be wrong. Some names that
released programs and pages add are allowed.

A text with its own `max_length` keeps it, and every other one gets a default. OpenAPI and MCP show
the limits. They are checked before any validator sees the text, as validators may be slow.
"""

import difflib
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from pydantic import BaseModel, GetJsonSchemaHandler, ValidationError
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema
from starlette.requests import HTTPConnection, Request

from kilocam.api.catalogue import Endpoint
from kilocam.api.problems import validation_problem
from kilocam.fleet.access import Caller, Problem

MAX_TEXT_LENGTH = 4096
"""The default, in characters; also for the keys of maps."""
MAX_LONG_TEXT_LENGTH = 65_536
"""For lists with commas, and for formats of others, such as WebAuthn's answers."""
Schema = dict[str, Any]
"""`Any`: JSON."""
_Location = tuple[str | int, ...]
_FREE_FORM: Schema = {"maxLength": MAX_LONG_TEXT_LENGTH}


class _Repeatable:
    """Marks a field that holds names separated by commas."""

    def __get_pydantic_json_schema__(
        self, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> Schema:
        return {"maxLength": MAX_LONG_TEXT_LENGTH, **handler(schema)}


REPEATABLE: Final = _Repeatable()
_ALWAYS_ALLOWED = frozenset({"tenant", "token", "again"})
"""Allowed for all endpoints. Authentication reads `tenant`. Some programs also send their token,
which has no effect. The page adds `again` against caches. Names that begin with `_` belong to
libraries: jQuery's against caches, and directives of HLS players (RFC 8216bis section 6.2.5)."""
_ALLOWED_FOR_FILES = frozenset(
    {"t", "ts", "time", "timestamp", "cache", "nocache", "cb", "rand", "random"}
)
"""Dashboards add these to the URL of a picture to load it again."""
_UNSTORABLE = re.compile("[\0\ud800-\udfff]")
"""Postgres stores no NUL, and UTF-8 has no half surrogate pairs."""


def read_query(
    pairs: Iterable[tuple[str, str]], fields: Mapping[str, FieldInfo], *, file: bool = False
) -> dict[str, str]:
    """The values of `fields` by their names in REST; repeated values are joined with commas.

    Args:
        pairs: names and values, in the order of the request.
        fields: the allowed parameters, by attribute.
        file: whether the answer is a picture or another file.

    Raises:
        Problem: 422, a name is unknown, or has two values but is not a list.
    """
    known = {field.alias or name: field for name, field in fields.items()}
    found: dict[str, str] = {}
    for name, value in pairs:
        if name not in known:
            if not (
                name in _ALWAYS_ALLOWED or name[:1] == "_" or (file and name in _ALLOWED_FOR_FILES)
            ):
                raise _refused(name, _unknown(name, [*known, "tenant"]))
        elif name not in found:
            found[name] = value
        elif REPEATABLE in known[name].metadata:
            found[name] += f",{value}"
        elif found[name] != value:
            raise _refused(name, "it is given twice with different values: give it once")
    return found


def _refused(name: str, message: str) -> Problem:
    return validation_problem(
        [{"type": "value_error", "loc": ("query", name[:80]), "msg": message}]
    )


def _unknown(name: str, known: list[str]) -> str:
    near = difflib.get_close_matches(name, known, n=1, cutoff=0.7)
    hint = f"did you mean {near[0]!r}?" if near else f"known here: {', '.join(sorted(known))}"
    return f"there is no such query parameter; {hint}"


def check_storable_text(values: Mapping[str, object]) -> None:
    """Raise 422 for the first value with such a character; `values` are by field."""
    for field, value in values.items():
        for text in value if isinstance(value, tuple) else (value,):
            if isinstance(text, str) and (found := _UNSTORABLE.search(text)):
                raise Problem(
                    422,
                    "invalid",
                    f"{field}: character {found.start() + 1} is U+{ord(found[0]):04X}, which no "
                    "text can hold: leave it out",
                )


async def call_endpoint(
    caller: Caller, endpoint: Endpoint[BaseModel, object], given: Mapping[str, Any]
) -> object:
    """Check the input, which has the form of REST, and call the endpoint.

    Raises:
        Problem: the caller may not call it, or the input is not valid; the same as in REST.
    """
    caller = endpoint.authorise(caller, given)
    taken = parse_input(endpoint.takes, given)
    fields = endpoint.takes.model_fields
    check_storable_text(
        {field.alias or name: getattr(taken, name) for name, field in fields.items()}
    )
    return await endpoint.run(caller, taken)


def parse_input[M: BaseModel](takes: type[M], given: Mapping[str, Any]) -> M:
    """Check input that has the field names of REST.

    Raises:
        Problem: it is not valid.
    """
    check_text_lengths(given, takes.model_json_schema)
    try:
        return takes.model_validate(dict(given), by_alias=True, by_name=False)
    except ValidationError as error:
        raise validation_problem(
            [{**each, "loc": ("arguments", *each["loc"])} for each in error.errors()]
        ) from None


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
