"""Begins the operation that works out the past states of a box, on request and after teaching."""

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import Field

from kilocam.core import DAY_US, CameraKey, now_us
from kilocam.core.operations import NewOperation, OperationConflict, OperationRecord, OperationState
from kilocam.core.types.api_model import ApiModel, CameraId
from kilocam.core.types.operation_kinds import HISTORY_KIND
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls

PAST_DAYS = 2
"""Number of past days that are worked out again after teaching; two include all of yesterday."""
_SORTING_S = 20
"""The operation starts this long after a new example, so that one serves all examples of this
time."""


class OneStateBox(ApiModel):
    """A state box of a camera."""

    id: CameraId
    box_id: Annotated[str, Field(max_length=100, description="From `list_state_boxes`.")]


class StatePastOut(ApiModel):
    """The work on the past states of a box."""

    progress: Annotated[float | None, Field(description="From 0 to 1. Null: nothing runs.")]
    problem: Annotated[str, Field(description="Why the last attempt failed; mostly empty.")]


@dataclass(frozen=True, slots=True)
class PastStates:
    """Starts the operation that computes a box's past states, and reports its progress.

    The progress is reported for the box, because operators and sites cannot see each other's
    operations.
    """

    store: StateBoxStore
    long: LongCalls

    async def evaluate(
        self, caller: Caller, given: OneStateBox, from_us: int, to_us: int
    ) -> StatePastOut:
        """Begin the work on a range, and return at once."""
        if from_us >= (to_us := min(to_us, now_us())):
            raise InvalidField(
                "from", "the range is empty or in the future: choose an earlier time"
            )
        box = await self.store.box(CameraKey(caller.tenant, given.id), given.box_id)
        if not box.is_taught:
            raise Problem(409, "conflict", f"{box.name} is not taught: sort pictures of two states")
        await self._begin(caller, given, _order(box, from_us, to_us))
        return await self.status(caller.tenant, box)

    async def follow_examples(self, caller: Caller, given: OneStateBox) -> None:
        """Work out the last days after a change of the examples, unless that waits already."""
        box = await self.store.box(CameraKey(caller.tenant, given.id), given.box_id)
        records = await self._records(caller.tenant, box)
        if box.is_taught and not any(each.state is OperationState.QUEUED for each in records):
            to_us = now_us() + _SORTING_S * 1_000_000
            order = replace(_order(box, to_us - PAST_DAYS * DAY_US, to_us), delay_s=_SORTING_S)
            with suppress(OperationConflict):  # too many operations; the example is stored
                await self._begin(replace(caller, key=None), given, order)

    async def status(self, tenant: str, box: StateBox) -> StatePastOut:
        """The progress and the last error of the operations for a box."""
        records = await self._records(tenant, box)
        error = records[0].error if records else None
        return StatePastOut(
            progress=min((each.progress for each in records if each.is_open), default=None),
            problem=error["detail"] if error else "",
        )

    async def _records(self, tenant: str, box: StateBox) -> list[OperationRecord]:
        newest = await self.long.store.newest(tenant, kind=HISTORY_KIND)
        return [each for each in newest if each.title == box.name and box.camera in each.cameras]

    async def _begin(self, caller: Caller, given: OneStateBox, order: NewOperation) -> None:
        async def prepare(_caller: Caller, _given: OneStateBox) -> NewOperation:
            return order

        await self.long.starter(prepare)(caller, given)


def _order(box: StateBox, from_us: int, to_us: int) -> NewOperation:
    values = {"camera": box.camera, "box_id": box.id, "from_us": from_us, "to_us": to_us}
    return NewOperation(HISTORY_KIND, values, box.name, [box.camera], Role.OPERATOR)
