"""A central server and a site of the last release can read each other's messages."""

import json
from typing import Annotated, Literal

import pytest
from pydantic import BaseModel, Field, create_model
from tests.released.region_calls import (
    FILE,
    RECORDS,
    breaks,
    describe,
    describe_message,
    unrecorded_fields,
)

from kilocam.core.types.api_model import ApiModel

FIELDS = {
    "kind": (Literal["a", "b"], "a"),
    "count": (int, ...),
    "names": (Annotated[list[str], Field(max_length=5)], []),
}


@pytest.mark.asyncio
async def test_messages_stay_readable_in_both_directions():
    present = await describe()
    assert len(RECORDS) > 1
    assert [e for file in RECORDS for e in breaks(json.loads(file.read_text()), present)] == []
    assert [*unrecorded_fields(json.loads(FILE.read_text()), present)] == []


def record(base=BaseModel, group="calls", **changes):
    fields = {name: each for name, each in (FIELDS | changes).items() if each}
    message = list[create_model("Message", __base__=base, **fields)]
    return {"calls": {}, group: {"call request": describe_message(message)}}


@pytest.mark.parametrize(
    ("changes", "keyword"),
    [
        ({"names": None}, "lost [].names"),
        ({"count": (str, ...)}, "other values of [].count"),
        ({"count": (int | None, None)}, "null"),
        ({"kind": (Literal["a", "b", "c"], "a")}, "=c"),
        ({"names": (list[str], [])}, "other limits of [].names"),
    ],
)
def test_breaks_are_noticed(changes, keyword):
    [text] = breaks(record(), record(**changes))
    assert keyword in text


@pytest.mark.parametrize(
    ("changes", "keyword"),
    [
        ({"kind": (Literal["a"], "a")}, "=b"),
        ({"size": (int, ...)}, "requires [].size"),
        ({"names": None}, "refuses"),
    ],
)
def test_message_of_a_site_must_stay_readable(changes, keyword):
    [text] = breaks(record(ApiModel, "uplink"), record(ApiModel, "uplink", **changes))
    assert keyword in text


def test_field_that_a_site_sends_must_still_be_read():
    [text] = breaks(record(group="uplink"), record(group="uplink", names=None))
    assert "no longer reads" in text


def test_new_field_with_a_default_breaks_only_a_closed_message():
    assert [*breaks(record(), record(size=(int, 0)))] == []
    assert len([*unrecorded_fields(record(), record(size=(int, 0)))]) == 1
    [text] = breaks(record(ApiModel), record(ApiModel, size=(int, 0)))
    assert "refuses" in text


def test_call_may_be_removed_but_no_request_of_a_site():
    assert [*breaks({"calls": {}}, record()), *breaks(record(), {"calls": {}})] == []
    assert [*breaks(record(group="uplink"), {"uplink": {}})] == ["uplink: call request is gone"]
