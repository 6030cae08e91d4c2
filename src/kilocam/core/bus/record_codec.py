"""Converts records of plain values, such as windows, to and from JSON in compiled code.

It is four times as fast as `message_codec.py`, which remains the reference. So it handles only
values that are complete and valid, and returns None for all others.
"""

import dataclasses
import typing

from pydantic_core import (
    CoreSchema,
    PydanticSerializationError,
    SchemaSerializer,
    SchemaValidator,
    ValidationError,
    core_schema,
)

_PLAIN: dict[object, CoreSchema] = {
    str: core_schema.str_schema(strict=True),
    int: core_schema.int_schema(strict=True),
    bool: core_schema.bool_schema(strict=True),
    float: core_schema.float_schema(strict=True, allow_inf_nan=False),
}


class RecordCodec:
    """Converts one dataclass to and from JSON; create it with `find_record_codec`."""

    def __init__(self, schema: CoreSchema) -> None:
        self._serializer = SchemaSerializer(schema, {"ser_json_inf_nan": "null"})
        self._validator = SchemaValidator(schema)

    def encode(self, value: object) -> bytes | None:
        """The JSON text of a value; None if it may be invalid."""
        try:
            body = self._serializer.to_json(value, warnings="error")
        except PydanticSerializationError:
            return None
        return None if b"null" in body else body  # it may stand for a number that is not finite

    def decode(self, body: bytes) -> object | None:
        """The value of a JSON text; None if it may be invalid or leaves out a field."""
        try:
            value: object = self._validator.validate_json(body)
        except ValidationError:
            return None
        return value


def find_record_codec(kind: object) -> RecordCodec | None:
    """The codec of a dataclass of plain values, tuples and such dataclasses; else None."""
    schema = _schema_of(kind)
    return None if schema is None else RecordCodec(schema)


def _schema_of(kind: object) -> CoreSchema | None:
    if kind in _PLAIN:
        return _PLAIN[kind]
    if isinstance(kind, type) and dataclasses.is_dataclass(kind):
        return _dataclass_schema(kind)
    if typing.get_origin(kind) is tuple and typing.get_args(kind)[1:] == (...,):
        item = _schema_of(typing.get_args(kind)[0])
        return None if item is None else core_schema.tuple_schema([item], variadic_item_index=0)
    return None


def _dataclass_schema(kind: type) -> CoreSchema | None:
    if "__slots__" not in vars(kind) or hasattr(kind, "__post_init__"):
        return None  # the constructor is not called, so it must only fill the slots
    hints = typing.get_type_hints(kind)
    names = [field.name for field in dataclasses.fields(kind)]
    fields = []
    for name in names:
        if (schema := _schema_of(hints[name])) is None:
            return None
        fields.append(core_schema.dataclass_field(name, schema))
    arguments = core_schema.dataclass_args_schema(kind.__name__, fields, extra_behavior="forbid")
    return core_schema.dataclass_schema(kind, arguments, names, slots=True, frozen=True)
