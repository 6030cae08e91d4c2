"""Checks of input that all endpoints have: query parameters and characters.

If a misspelt filter were ignored, the answer would look right and be wrong. Some names that
clients add for other purposes, such as against caches, are allowed.
"""

import difflib
import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from pydantic import BaseModel, GetJsonSchemaHandler, ValidationError
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema

from kilocam.api.catalogue import Endpoint
from kilocam.api.problems import validation_problem
from kilocam.api.text_limits import MAX_LONG_TEXT_LENGTH, Schema, check_text_lengths
from kilocam.fleet.access import Caller, Problem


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
