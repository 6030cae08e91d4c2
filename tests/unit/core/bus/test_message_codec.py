import json
from dataclasses import dataclass, replace

import pytest

from kilocam.core import GapCause, GopRef
from kilocam.core.bus.errors import UnencodableMessage, UnreadableMessage
from kilocam.core.bus.message_codec import MessageCodec, Schema, from_json, to_json


@dataclass(frozen=True, slots=True, kw_only=True)
class Inner:
    box: tuple[float, float]
    labels: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Outer:
    number: int
    cause: GapCause
    inner: Inner
    raw: bytes = b""
    maybe: Inner | None = None
    counts: dict[str, int] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Untyped:
    anything: object


REF = GopRef(
    tenant="default",
    camera="gate",
    session=1,
    epoch=2,
    start_us=3,
    gop_us=4,
    complexity=5.5,
    onset=0.0,
    bytes_before=6,
    codec="h264",
    durable=True,
)
OUTER = Outer(
    number=1,
    cause=GapCause.REFUSED,
    inner=Inner(box=(0.5, 1.0), labels=("a", "b")),
    raw=b"\x00\xff",
    counts={"x": 1},
)


def test_encode_decode_round_trip() -> None:
    codec = MessageCodec([Schema("gop", 1, GopRef), Schema("outer", 3, Outer)])
    for value, schema in ((REF, "gop/1"), (OUTER, "outer/3")):
        header, body = codec.encode(value)
        assert header == schema
        assert codec.decode(header, body) == value


def test_decode_accepts_any_field_order_and_int_as_float() -> None:
    body = json.loads(to_json(GopRef, REF)) | {"complexity": 7}
    turned = json.dumps(dict(reversed(body.items()))).encode()
    for one in (json.dumps(body).encode(), turned):
        read = from_json(GopRef, one)
        assert read == replace(REF, complexity=7.0)
        assert type(read.complexity) is float


def test_body_is_plain_json() -> None:
    assert to_json(Inner, Inner(box=(0.5, 1), labels=("a",))) == b'{"box":[0.5,1],"labels":["a"]}'


def test_missing_field_gets_its_default() -> None:
    assert from_json(Inner, b'{"box":[1,2]}') == Inner(box=(1.0, 2.0))


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        (b"", "not JSON"),
        (b"\xff", "not JSON"),
        (b"[" * 100_000, "not JSON"),
        (b"[]", "Inner"),
        (b"{}", r"Inner.*\bbox"),
        (b'{"box":[1,2],"size":3}', r"Inner.*\bsize"),
        (b'{"box":[1]}', r"Inner\.box"),
        (b'{"box":[1,true]}', r"Inner\.box.*true"),
        (b'{"box":[1,"2"]}', r'Inner\.box.*"2"'),
        (b'{"box":[1,NaN]}', "NaN"),
        (b'{"box":[1,2],"labels":"ab"}', r"Inner\.labels"),
        (b'{"box":[1,2],"labels":[1]}', r"Inner\.labels.*1"),
    ],
)
def test_invalid_value_error_names_the_field(body: bytes, reason: str) -> None:
    with pytest.raises(UnreadableMessage, match=reason):
        from_json(Inner, body)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("number", "1.0"),
        ("number", "true"),
        ("number", "null"),
        ("cause", '"nonsense"'),
        ("cause", "1"),
        ("raw", '"!"'),
        ("raw", "1"),
        ("maybe", "1"),
        ("counts", '{"a":"b"}'),
    ],
)
def test_each_kind_of_field_is_checked(field: str, value: str) -> None:
    good = to_json(Outer, OUTER)
    body = b'{"number":1,"cause":"refused","inner":{"box":[1,2]}'
    assert from_json(Outer, good) == OUTER
    if field in ("number", "cause"):
        body = body.replace(b'"number":1,' if field == "number" else b'"cause":"refused",', b"")
    with pytest.raises(UnreadableMessage, match=f"Outer.{field}"):
        from_json(Outer, body + f',"{field}":{value}}}'.encode())


def test_unknown_schema_and_version_are_unreadable() -> None:
    codec = MessageCodec([Schema("gop", 1, GopRef)])
    _, body = codec.encode(REF)
    with pytest.raises(UnreadableMessage, match="gop/2"):
        codec.decode("gop/2", body)
    with pytest.raises(UnreadableMessage, match="Kilocam-Schema"):
        codec.decode(None, body)


def test_unsupported_type_is_refused_on_registration() -> None:
    with pytest.raises(TypeError, match="carried"):
        MessageCodec([Schema("untyped", 1, Untyped)])


def test_infinite_number_cannot_be_encoded() -> None:
    with pytest.raises(UnencodableMessage, match="Inner"):
        to_json(Inner, Inner(box=(0.0, float("inf"))))
