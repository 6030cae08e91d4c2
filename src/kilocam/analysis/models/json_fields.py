"""Checks hand-written JSON against a dataclass, with error messages for its author.

It supports only the types that model manifests use. Pydantic would do more, but worker processes
load it for nothing else.
"""

import dataclasses
import difflib
import json
from collections.abc import Callable, Mapping
from typing import Any, get_type_hints

MAX_SHOWN_LENGTH = 40
"""Characters of a wrong value that an error message quotes."""


def parse_fields(cls: type[Any], given: object, nested: Mapping[str, type[Any]]) -> dict[str, Any]:
    """The arguments for a dataclass from JSON, hence `Any`.

    Args:
        cls: the dataclass; its fields have types from `_KINDS`.
        given: the parsed JSON.
        nested: keys whose value is null or has the fields of another dataclass.

    Raises:
        ValueError: a key is missing or unknown, or its value has the wrong type.
    """
    if not isinstance(given, dict):
        raise ValueError(f"{_shown(given)} is no object: write keys and values in {{}}")  # noqa: TRY004
    fields = {field.name: field for field in dataclasses.fields(cls)}
    for key in given:
        if key not in fields:
            near = difflib.get_close_matches(key, fields, n=1)
            hint = f"did you mean {near[0]!r}?" if near else f"known keys: {', '.join(fields)}"
            raise ValueError(f"unknown key {key[:MAX_SHOWN_LENGTH]!r}: {hint}")
    for name, field in fields.items():
        needed = field.default is field.default_factory is dataclasses.MISSING
        if needed and name not in given:
            raise ValueError(f"{name} is missing: add it")
    kinds = get_type_hints(cls)
    return {key: _value(key, value, kinds[key], nested) for key, value in given.items()}


def _value(key: str, value: object, kind: object, nested: Mapping[str, type[Any]]) -> object:
    if key in nested:
        try:
            return None if value is None else nested[key](**parse_fields(nested[key], value, {}))
        except ValueError as error:
            raise ValueError(f"in {key}, {error}") from None
    how, read = _KINDS[kind]
    try:
        return read(value)
    except TypeError, ValueError, OverflowError:
        raise ValueError(f"{key} is {_shown(value)}: write it as {how}") from None


def _is(value: Any, *kinds: type) -> Any:
    """The value if it has one of these types; it is JSON, hence `Any`."""
    if not isinstance(value, kinds) or isinstance(value, bool):
        raise TypeError
    return value


def _text(value: Any) -> str:
    text = str(_is(value, str))
    text.encode()  # refuses half a surrogate pair, as other JSON parsers do
    return text


def _whole(value: Any) -> int:
    return int(_is(value, int))


def _number(value: Any) -> float:
    return float(_is(value, int, float))


def _truth(value: Any) -> bool:
    if not isinstance(value, bool):
        raise TypeError
    return value


_KINDS: Mapping[object, tuple[str, Callable[[Any], object]]] = {
    str: ("text, in quotes", _text),
    int: ("a whole number, without quotes", _whole),
    float: ("a number, without quotes", _number),
    bool: ("true or false, without quotes", _truth),
    tuple[int, ...]: (
        "whole numbers in brackets, such as [1, 300, 300, 3]",
        lambda value: tuple(map(_whole, _is(value, list))),
    ),
    tuple[float, ...]: (
        "numbers in brackets, such as [0.5, 0.5, 0.5]",
        lambda value: tuple(map(_number, _is(value, list))),
    ),
    dict[int, str]: (
        'a label for each column, such as {"1": "person"}',
        lambda value: {int(column): _text(each) for column, each in _is(value, dict).items()},
    ),
    dict[str, str]: (
        'a SHA-256 for each file, such as {"words.json": "0f3a…"}',
        lambda value: {file: _text(each) for file, each in _is(value, dict).items()},
    ),
}
"""For each type of field: how to write it, and its parser."""


def _shown(value: object) -> str:
    text = json.dumps(value)
    return text if len(text) <= MAX_SHOWN_LENGTH else text[: MAX_SHOWN_LENGTH - 1] + "…"
