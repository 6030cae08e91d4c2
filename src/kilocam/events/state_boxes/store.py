"""Stores state boxes with their examples, their doubts and their present state."""

import secrets
from collections.abc import Sequence
from dataclasses import asdict

from kilocam.core import CameraKey
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box
from kilocam.core.types.rotation import rotate_box
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.kinds.state_boxes import (
    BoxState,
    PresentState,
    StateBox,
    StateDoubt,
    StateExample,
    StateWords,
    TaughtBox,
)
from kilocam.events.transactions import event_transaction, fetch_event_rows

_SQL = load_queries("kilocam.events.state_boxes")

MAX_BOXES, MAX_CAMERA_BOXES = 1000, 32
MAX_EXAMPLES = 40
"""Of one state."""
MAX_DOUBTS = 12


class StateBoxStore:
    """The boxes of all cameras; methods raise `EventsUnavailable` without the database."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def boxes(self, tenant: str, cameras: Sequence[str] | None = None) -> list[StateBox]:
        """The boxes of all or some cameras, also of removed ones, by camera and name."""
        async with event_transaction(self._database, tenant) as transaction:
            return await load_state_boxes(transaction, tenant, cameras)

    async def box(self, key: CameraKey, box_id: str) -> StateBox:
        """One box; raises `EventsNotFound`."""
        async with event_transaction(self._database, key.tenant) as transaction:
            return await _load_box(transaction, key, box_id)

    async def taught_box(self, key: CameraKey, box_id: str) -> TaughtBox:
        """One box with the embeddings that it has so far; raises `EventsNotFound`."""
        async with event_transaction(self._database, key.tenant) as transaction:
            box = await _load_box(transaction, key, box_id)
            examples = tuple(
                StateExample(
                    at_us=e["at"], state=e["state"], model=e["model"], appearance=e["appearance"]
                )
                for e in await transaction.fetch(_SQL["examples"], key.tenant, [box.id])
            )
            rows = await transaction.fetch(_SQL["words"], key.tenant, [box.id])
            words = tuple(StateWords(**each) for row in rows for each in row["words"])
            return TaughtBox(box=box, examples=examples, words=words)

    async def add(
        self, key: CameraKey, name: str, box: Box, states: Sequence[BoxState]
    ) -> StateBox:
        """Add a box; raises `InvalidEventRequest` if its name is taken or there are too many."""
        box_id = secrets.token_hex(8)
        async with event_transaction(self._database, key.tenant) as transaction:
            await transaction.execute(_SQL["hold_boxes"], key.tenant)
            _check_room(await load_state_boxes(transaction, key.tenant), key.camera, name)
            box = rotate_box(box, -(await transaction.fetchval(_SQL["rotation"], *key) or 0))
            await transaction.execute(
                _SQL["add"], key.tenant, box_id, key.camera, name, box, [*map(asdict, states)]
            )
            return await _load_box(transaction, key, box_id)

    async def remove(self, tenant: str, box_id: str) -> None:
        """Remove a box with its examples; its events stay."""
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["hold_box"], tenant, box_id)
            await transaction.execute(_SQL["remove"], tenant, box_id)

    async def put_words(self, tenant: str, box_id: str, words: Sequence[StateWords]) -> None:
        """Replace the embeddings of the words of a box."""
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["put_words"], tenant, box_id, [*map(asdict, words)])

    async def put_example(
        self, tenant: str, box_id: str, example: StateExample, jpeg: bytes
    ) -> None:
        """Add an example, or replace that of the same picture.

        Raises:
            EventsNotFound: the box has been removed.
            InvalidEventRequest: the state has too many examples.
        """
        row = (tenant, box_id, example.at_us, example.state)
        async with event_transaction(self._database, tenant) as transaction:
            if not await transaction.fetchval(_SQL["touch"], tenant, box_id):
                raise _no_box(box_id)
            if await transaction.fetchval(_SQL["count_examples"], *row) >= MAX_EXAMPLES:
                raise InvalidEventRequest(
                    f"state {example.state!r} has {MAX_EXAMPLES} examples: remove one first"
                )
            await transaction.execute(
                _SQL["put_example"], *row, example.model, example.appearance, jpeg
            )

    async def renew_example(self, tenant: str, box_id: str, example: StateExample) -> None:
        """Replace the embedding of an example, unless that has been removed."""
        row = (tenant, box_id, example.at_us, example.model, example.appearance)
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["renew_example"], *row)

    async def remove_example(self, tenant: str, box_id: str, at_us: int) -> None:
        """Remove the example of a moment, if there is one."""
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["hold_box"], tenant, box_id)
            if await transaction.execute(_SQL["remove_example"], tenant, box_id, at_us):
                await transaction.execute(_SQL["touch"], tenant, box_id)

    async def picture(self, tenant: str, box_id: str, at_us: int) -> bytes | None:
        """The JPEG of an example, without masks."""
        rows = await fetch_event_rows(self._database, _SQL["picture"], tenant, box_id, at_us)
        return rows[0]["picture"] if rows else None

    async def doubts(self, tenant: str, box_id: str) -> list[StateDoubt]:
        """The doubts of a box, the newest first."""
        async with event_transaction(self._database, tenant) as transaction:
            return await _load_doubts(transaction, tenant, box_id)

    async def add_doubt(self, tenant: str, box_id: str, doubt: StateDoubt) -> None:
        """Add a doubt; if there are many, in place of the oldest."""
        async with event_transaction(self._database, tenant) as transaction:
            if not await transaction.fetchval(_SQL["hold_box"], tenant, box_id):
                return
            known = await _load_doubts(transaction, tenant, box_id)
            dropped = [e.at_us for e in known if e.at_us != doubt.at_us][MAX_DOUBTS - 1 :]
            await transaction.execute(_SQL["remove_doubts"], tenant, box_id, dropped)
            await transaction.execute(
                _SQL["add_doubt"],
                tenant,
                box_id,
                doubt.at_us,
                doubt.guess,
                doubt.model,
                doubt.appearance,
            )

    async def remove_doubts(self, tenant: str, box_id: str, times_us: Sequence[int]) -> None:
        """Stop asking about some pictures."""
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["remove_doubts"], tenant, box_id, times_us)

    async def report(self, tenant: str, box_id: str, present: PresentState) -> None:
        """Store what analysis sees; a report about older footage changes nothing."""
        async with event_transaction(self._database, tenant) as transaction:
            await report_state(transaction, tenant, box_id, present)


async def load_state_boxes(
    transaction: Transaction, tenant: str, cameras: Sequence[str] | None = None
) -> list[StateBox]:
    """`StateBoxStore.boxes` in the caller's transaction."""
    return [_box(row) for row in await transaction.fetch(_SQL["boxes"], tenant, cameras, None)]


async def load_boxes_version(transaction: Transaction, tenant: str) -> str:
    """A text that changes with the boxes of a tenant, their examples and their words."""
    return str(await transaction.fetchval(_SQL["version"], tenant))


async def report_state(
    transaction: Transaction, tenant: str, box_id: str, present: PresentState
) -> None:
    """`StateBoxStore.report` in the caller's transaction."""
    await transaction.execute(
        _SQL["report"],
        tenant,
        box_id,
        present.state,
        present.reason,
        present.since_us,
        present.seen_us,
    )


def _check_room(boxes: Sequence[StateBox], camera: str, name: str) -> None:
    names = [each.name.casefold() for each in boxes if each.camera == camera]
    if name.casefold() in names:
        raise InvalidEventRequest(f"this camera has a box {name!r} already: choose another name")
    if len(names) >= MAX_CAMERA_BOXES:
        raise InvalidEventRequest(f"this camera has {len(names)} state boxes: remove one first")
    if len(boxes) >= MAX_BOXES:
        raise InvalidEventRequest(f"there are {len(boxes)} state boxes: remove one first")


async def _load_box(transaction: Transaction, key: CameraKey, box_id: str) -> StateBox:
    row = await transaction.fetchrow(_SQL["boxes"], key.tenant, [key.camera], box_id)
    if row is None:
        raise _no_box(box_id)
    return _box(row)


async def _load_doubts(transaction: Transaction, tenant: str, box_id: str) -> list[StateDoubt]:
    return [
        StateDoubt(at_us=e["at"], guess=e["guess"], model=e["model"], appearance=e["appearance"])
        for e in await transaction.fetch(_SQL["doubts"], tenant, box_id)
    ]


def _box(row: Row) -> StateBox:
    states = tuple(BoxState(**each) for each in row["states"])
    return StateBox(
        id=row["id"],
        camera=row["camera"],
        name=row["name"],
        box=rotate_box(row["box"], row["rotation"]),
        states=states,
        example_counts=tuple(row["sorted"].count(each.name) for each in states),
        doubt_count=row["doubts"],
        changed_us=row["changed"],
        reported=PresentState(
            state=row["state"], reason=row["reason"], since_us=row["since"], seen_us=row["seen"]
        ),
    )


def _no_box(box_id: str) -> EventsNotFound:
    return EventsNotFound(f"state box {box_id!r} does not exist; it may have been removed")
