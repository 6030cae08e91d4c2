"""Data read on behalf of a user passes the checks of a request."""

from collections.abc import Mapping
from typing import Annotated, Any
from unittest.mock import Mock

import pytest
from bench.harness.clock import FakeClock
from pydantic import Field

from kilocam.api.app import PROBLEMS
from kilocam.api.catalogue import BinaryAnswer, Caller, Catalogue, Operation
from kilocam.api.operations.caller_data import AnswerSources, PermittedData
from kilocam.api.problems import ProblemTranslator
from kilocam.api.rate_limit import RateLimit
from kilocam.core.types.api_model import ApiModel
from kilocam.events.ask import ToolRefused, TooManyCalls
from kilocam.fleet import FleetNotFound, Principal, Role

pytestmark = pytest.mark.asyncio


class Look(ApiModel):
    where: Annotated[str, Field(alias="at", max_length=10)]


class Seen(ApiModel):
    tenant: str
    where: Annotated[str, Field(alias="at")]


async def take(caller: Caller, given: Look) -> BinaryAnswer:
    return BinaryAnswer(content_type="image/jpeg", body=f"{caller.tenant} {given.where}".encode())


async def look(caller: Caller, given: Look) -> Seen:
    if given.where == "nowhere":
        raise FleetNotFound("there is no such place")
    return Seen(tenant=caller.tenant, where=given.where)


def bound(limit: RateLimit | None = None, max_reads: int = 80) -> PermittedData:
    catalogue = Catalogue()
    for name, role in (("look", Role.VIEWER), ("mend", Role.OPERATOR), ("hidden", Role.VIEWER)):
        catalogue.add(
            Operation(
                name=name, summary="", method="GET", path=f"/{name}", needs=role,
                takes=Look, gives=Seen, call=look,
            )
        )  # fmt: skip
    catalogue.add(
        Operation(
            name="get_snapshot", summary="", method="GET", path="/take", needs=Role.VIEWER,
            takes=Look, gives=BinaryAnswer, call=take, media_type="image/jpeg",
        )
    )  # fmt: skip
    who = Principal(tenant="default", role=Role.VIEWER, subject="user/test")
    return PermittedData(
        lambda _: None,
        max_reads,
        sources=Mock(spec=AnswerSources),
        catalogue=catalogue,
        tools={"look", "mend"},
        caller=Caller(tenant="default", principal=who),
        translator=ProblemTranslator(PROBLEMS),
        limit=limit or RateLimit(),
    )


async def test_operation_is_called_as_the_caller() -> None:
    assert await bound().call("look", {"at": "gate"}) == {"tenant": "default", "at": "gate"}
    assert {each.name for each in bound().specs} == {"look", "mend"}


async def test_picture_operation_is_not_offered_to_models() -> None:
    assert await bound().picture({"at": "gate"}) == b"default gate"
    for given in ({}, {"at": "a\0b"}):
        with pytest.raises(ToolRefused):
            await bound().picture(given)


@pytest.mark.parametrize(
    ("name", "given", "status", "text"),
    [
        ("hidden", {"at": "gate"}, 404, "'hidden'"),
        ("made-up", {}, 404, "'made-up'"),
        ("get_snapshot", {"at": "gate"}, 404, "'get_snapshot'"),
        ("mend", {"at": "gate"}, 403, "operator"),
        ("look", {}, 422, "at: "),
        ("look", {"at": "x" * 11}, 422, "at: "),
        ("look", {"at": "gate", "tenant": "other"}, 422, "tenant: "),
        ("look", {"at": "a\0b"}, 422, "U\\+0000"),
        ("look", {"at": "nowhere"}, 404, "no such place"),
    ],
)
async def test_invalid_call_is_refused(
    name: str, given: Mapping[str, Any], status: int, text: str
) -> None:
    with pytest.raises(ToolRefused, match=text) as told:
        await bound().call(name, given)
    assert told.value.status == status


async def test_each_call_counts_towards_the_rate_limit() -> None:
    data = bound(RateLimit(per_s=1, burst=2, clock=FakeClock()))
    for _ in range(2):
        await data.call("look", {"at": "gate"})
    with pytest.raises(ToolRefused) as told:
        await data.call("look", {"at": "gate"})
    assert told.value.status == 429
    with pytest.raises(ToolRefused) as told:
        await data.cameras()
    assert told.value.status == 429


async def test_number_of_reads_is_limited() -> None:
    data = bound(max_reads=1)
    await data.call("look", {"at": "gate"})
    with pytest.raises(TooManyCalls):
        await data.call("look", {"at": "gate"})
