"""The state of operations by polling, server-sent events and WebSocket, and their cancelling."""

import asyncio
from collections.abc import AsyncGenerator
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.backfill import BackfillEndpoints, OperationOut
from kilocam.api.endpoints.system.models import ADD_MODEL
from kilocam.api.sse import KEEPALIVE_S, ListenerLimit
from kilocam.core.operations import OperationNotFound, OperationRecord, OperationsUnavailable
from kilocam.core.operations.store import missing_operation
from kilocam.core.types.api_model import ApiModel, WholeList
from kilocam.events.backfill.requests import BACKFILL_KIND
from kilocam.fleet import SYSTEM, Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.long_calls import (
    KINDS,
    LongCalls,
    OperationStatus,
    may_see,
    operation_status,
)

_MAX_FOLLOWERS = 50
"""Each of them queries the database twice a second."""


class OneOperation(ApiModel):
    """An operation."""

    id: Annotated[str, Field(max_length=100)]


class ListOperations(ApiModel):
    """Which operations."""

    kind: Annotated[
        str, Field(max_length=40, description="`all`, or one kind. Default: back-fills.")
    ] = ""


class OperationList(WholeList[OperationOut]):
    """The newest 100 back-fills."""


class OperationStatusList(WholeList[OperationStatus], RegionalAnswer):
    """The open and the newest operations, about 100."""


class OperationStateEndpoints(EndpointSet):
    """Callers see their own operations and the back-fills; administrators see all of a tenant."""

    def __init__(self, long: LongCalls, backfills: BackfillEndpoints) -> None:
        self._store, self._worker = long.store, long.worker
        self._backfills = backfills
        self._followers = ListenerLimit(
            "operations", _MAX_FOLLOWERS, hint="get the state without a stream"
        )

    @endpoint(
        name="list_operations",
        summary="List long operations with their state.",
        method="GET",
        path="/v1/operations",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation_list",
        gives=OperationList,
        gives_status=OperationStatusList,
    )
    async def list(self, caller: Caller, given: ListOperations) -> ApiModel:
        """With `kind`, all items have the same fields; without, those of a back-fill."""
        if not given.kind:
            caller.need(Role.VIEWER, "list_operations")
            found = await self._store.newest(caller.tenant, kind=BACKFILL_KIND)
            return OperationList(
                items=[await self._backfills.describe(e.tenant, e.id) for e in found]
            )
        if given.kind not in ("all", *KINDS):
            detail = f"kind {given.kind!r} does not exist: use all, {', '.join(KINDS)}"
            raise Problem(422, "invalid", detail)
        kind = None if given.kind == "all" else given.kind
        actor = None if caller.principal.role is Role.ADMIN else caller.actor
        found = await self._store.newest(caller.tenant, kind=kind, actor=actor)
        if caller.manages_installation:
            found += await self._store.newest(SYSTEM, kind=kind)
        found.sort(key=lambda each: -each.created_us)
        return OperationStatusList(items=[operation_status(e) for e in found if _sees(caller, e)])

    @endpoint(
        name="get_operation",
        summary="Get the state of an operation.",
        method="GET",
        path="/v1/operations/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation",
        gives=OperationOut,
        gives_status=OperationStatus,
    )
    @endpoint(
        name="follow_operation",
        summary="Follow the state of an operation until it ends (server-sent events).",
        method="GET",
        path="/v1/operations/{id}/stream",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation",
        gives=OperationOut,
        gives_status=OperationStatus,
        stream=lambda self: self.follow,
    )
    async def get(self, caller: Caller, given: OneOperation) -> ApiModel:
        """The state of an operation."""
        return await self._describe(await self._find(caller, given.id))

    @endpoint(
        name="cancel_operation",
        summary="Cancel an operation; its files are deleted, and events that it found stay.",
        method="DELETE",
        path="/v1/operations/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation",
        gives=OperationOut,
        gives_status=OperationStatus,
    )
    async def cancel(self, caller: Caller, given: OneOperation) -> ApiModel:
        """Cancel an operation; one that has ended stays unchanged."""
        record = await self._find(caller, given.id)
        if record.kind == BACKFILL_KIND:
            caller.need(Role.OPERATOR, "cancel_operation")
        record = await self._store.cancel(record.tenant, record.id)
        self._worker.wake()
        return await self._describe(record)

    async def follow(self, caller: Caller, given: OneOperation) -> AsyncGenerator[tuple[str, str]]:
        """Each new state, as the event `operation`."""
        record = await self._find(caller, given.id)
        clock = asyncio.get_running_loop().time
        sent, sent_s = "", 0.0
        with self._followers.count():
            async for state in self._store.follow(record.tenant, record.id):
                now = (await self._describe(state)).model_dump_json(by_alias=True)
                if now != sent or clock() - sent_s >= KEEPALIVE_S:
                    sent, sent_s = now, clock()
                    yield "operation", now

    async def _find(self, caller: Caller, id_: str) -> OperationRecord:
        try:
            record = await self._store.get(caller.tenant, id_)
        except (OperationNotFound, OperationsUnavailable) as error:
            if not caller.manages_installation:
                raise
            try:  # a move can be cancelled while the shard of the caller's tenant is dead
                record = await self._store.get(SYSTEM, id_)
            except OperationNotFound:
                raise error from None
        if not _sees(caller, record):
            raise missing_operation(id_)
        return record

    async def _describe(self, record: OperationRecord) -> ApiModel:
        if record.kind == BACKFILL_KIND:
            return await self._backfills.describe(record.tenant, record.id)
        return operation_status(record)


def _sees(caller: Caller, record: OperationRecord) -> bool:
    if record.tenant == SYSTEM and caller.principal.tenant != SYSTEM and record.kind != ADD_MODEL:
        return False  # the first administrator does not see or cancel the moves of tenants
    if record.kind == BACKFILL_KIND:
        return caller.principal.cameras is None
    return may_see(caller, record)
