"""The compiled codec of records agrees with the reference, or leaves a value to it."""

import json
import math
from dataclasses import asdict, fields, replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.core import GopRef, GopRefs
from kilocam.core.bus.errors import UnencodableMessage, UnreadableMessage
from kilocam.core.bus.message_codec import MessageCodec, Schema, from_json, to_json
from kilocam.core.bus.record_codec import find_record_codec

CODEC = MessageCodec([Schema("gops", 1, GopRefs)])
REF = GopRef(
    tenant="default",
    camera="gate",
    session=1,
    epoch=2,
    start_us=3,
    gop_us=4,
    complexity=5.5,
    bytes_before=6,
    codec="h264",
    durable=False,
)
ODD_JSON = [
    "null", "true", "1", "-0", "1.0", "1e2", "1e999", "NaN", "-Infinity", "9" * 30, "9" * 400,
    "01", '"1"', '"true"', '"\\ud800"', '"\\u0000"', '"\t"', "[]", "{}", '1,"more":1',
]  # fmt: skip

finite = st.floats(allow_nan=False, allow_infinity=False)
refs = st.builds(GopRef, complexity=finite, onset=finite)


@settings(max_examples=40, deadline=None)
@given(st.lists(refs, max_size=3))
def test_both_codecs_have_the_same_json_values(some: list[GopRef]) -> None:
    value = GopRefs(refs=tuple(some))
    (schema, body), reference = CODEC.encode(value), to_json(GopRefs, value)
    assert repr(json.loads(body)) == repr(json.loads(reference))
    assert repr(CODEC.decode(schema, reference)) == repr(value)


def test_usual_windows_need_no_reference() -> None:
    record, value = find_record_codec(GopRefs), GopRefs(refs=(REF,))
    assert record is not None
    assert record.encode(value) == to_json(GopRefs, value)
    assert record.decode(to_json(GopRefs, value)) == value


def test_both_codecs_refuse_the_same_messages() -> None:
    for name in (each.name for each in fields(GopRef)):
        others = json.dumps({key: value for key, value in asdict(REF).items() if key != name})
        for item in (others, *(f'{others[:-1]},"{name}":{odd}}}' for odd in ODD_JSON)):
            body = f'{{"refs":[{item}]}}'.encode()
            try:
                expected = from_json(GopRefs, body)
            except UnreadableMessage:
                with pytest.raises(UnreadableMessage):
                    CODEC.decode("gops/1", body)
            else:
                assert repr(CODEC.decode("gops/1", body)) == repr(expected)


@pytest.mark.parametrize("complexity", [math.nan, math.inf, object()])
def test_invalid_number_is_not_sent(complexity: float) -> None:
    with pytest.raises(UnencodableMessage):
        CODEC.encode(GopRefs(refs=(replace(REF, complexity=complexity),)))


@pytest.mark.parametrize("camera", ["null", "\ud800"])
def test_unusual_name_is_sent(camera: str) -> None:
    value = GopRefs(refs=(replace(REF, camera=camera),))
    assert CODEC.decode(*CODEC.encode(value)) == value
