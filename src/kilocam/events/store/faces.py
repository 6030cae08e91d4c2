"""Stores whose face a person's event shows, and removes a deleted person from all events.

Code that saves a person's id first locks that person's row, and then the camera's partition. A
removal locks in the same order. So it either finds the event, or the id is not saved.
"""

from collections.abc import Collection, Sequence

from kilocam.core import CameraKey
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.types.geometry import Box
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import publish_changes
from kilocam.events.kinds.event_attributes import (
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    format_boxes,
)
from kilocam.events.partitions import earliest_row_us
from kilocam.events.transactions import event_transaction, storage_transaction
from kilocam.fleet.names.known_names import PERSON_KIND

_SQL = load_event_queries("kilocam.events.store", "faces.sql")
_EVENT_SQL = load_event_queries()
_ORDER = ("", FACE_NOT_SEEN, FACE_STRANGER, FACE_KNOWN)
"""The values of `face`, from least to most informative. Analysis only replaces one by a later
one."""
_EVENTS_AT_ONCE = 200
"""Number of events per transaction, because a long transaction would delay live events."""


class EventFaceStore:
    """Reads and stores the face of a person's event. Every call can be repeated."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def load_face(self, key: CameraKey, event_id: str) -> str | None:
        """The `face` of an event; None if it does not exist, or shows no person.

        Raises:
            DatabaseError: try again later.
            ResultRejected: the tenant does not exist.
        """
        at = (key.tenant, event_id, earliest_row_us([event_id]))
        async with storage_transaction(self._database, key.tenant) as transaction:
            row = await transaction.fetchrow(_SQL["face"], *at)
        return str(row["face"]) if row else None

    async def save_face(
        self,
        key: CameraKey,
        event_id: str,
        face: str,
        person_id: str = "",
        *,
        boxes: Sequence[Box] = (),
    ) -> bool:
        """Save what analysis has found and where, and publish the change; raises as `load_face`.

        Returns False if the event or the person is gone, or the event already has an equal or
        better result.
        """
        async with storage_transaction(self._database, key.tenant) as transaction:
            return await _save(
                transaction, key, event_id, face, person_id, is_news=True, boxes=boxes
            )

    async def withdraw_name(
        self, key: CameraKey, event_id: str, face: str, *, named: str, boxes: Sequence[Box]
    ) -> bool:
        """Replace the name of an event that has turned out to show somebody else too.

        Returns False if it no longer has the person `named`, as after a correction.
        Raises as `load_face`.
        """
        async with storage_transaction(self._database, key.tenant) as transaction:
            return await _save(
                transaction, key, event_id, face, "", is_news=True, boxes=boxes, named=named
            )

    async def name_event(self, key: CameraKey, event_id: str, person_id: str) -> None:
        """Save the person that a user has named, or none. This causes no notification or output."""
        face = FACE_KNOWN if person_id else FACE_NOT_SEEN
        async with event_transaction(self._database, key.tenant) as transaction:
            await _save(transaction, key, event_id, face, person_id, is_news=False)

    async def clear_person_in_batches(self, tenant: str, person_id: str) -> None:
        """Remove a person from events in short batches, so that `clear_person` has little left."""
        count = _EVENTS_AT_ONCE
        while count == _EVENTS_AT_ONCE:
            async with event_transaction(self._database, tenant) as transaction:
                count = await clear_person(transaction, tenant, person_id, _EVENTS_AT_ONCE)


async def lock_enrolled_people(
    transaction: Transaction, tenant: str, ids: Collection[str]
) -> set[str]:
    """Return which of these people are enrolled, and lock them until the transaction ends."""
    if not (wanted := [each for each in ids if each]):
        return set()
    rows = await transaction.fetch(_SQL["lock_enrolled_people"], tenant, PERSON_KIND, wanted)
    return {row["id"] for row in rows}


async def clear_person(
    transaction: Transaction, tenant: str, person_id: str, limit: int | None = None
) -> int:
    """Remove a person's face from their newest `limit` events, or all; return their number."""
    if rows := await transaction.fetch(_SQL["events_of_person"], tenant, person_id, limit):
        partitions = sorted({CameraKey(tenant, row["camera"]).partition for row in rows})
        await transaction.execute(_EVENT_SQL["hold"], tenant, partitions)
        ids = [row["id"] for row in rows]
        await transaction.execute(_SQL["clear_faces"], tenant, ids, earliest_row_us(ids))
    return len(rows)


async def _save(
    transaction: Transaction,
    key: CameraKey,
    event_id: str,
    face: str,
    person_id: str,
    *,
    is_news: bool,
    boxes: Sequence[Box] = (),
    named: str | None = None,
) -> bool:
    """Store an event's face, and return whether it changed.

    With `named`, only that person's name is replaced, even by a less informative result.
    """
    if face == FACE_KNOWN and not await lock_enrolled_people(transaction, key.tenant, [person_id]):
        return False
    await transaction.execute(_EVENT_SQL["hold"], key.tenant, [key.partition])
    replaced = list(_ORDER[: _ORDER.index(face)] if is_news and named is None else _ORDER)
    at = (key.tenant, event_id, earliest_row_us([event_id]))
    values = (face, person_id, replaced, is_news, format_boxes(boxes), named)
    row = await transaction.fetchrow(_SQL["save_face"], *at, *values)
    if row is not None and is_news:
        await publish_changes(transaction, key.tenant, [{**row, "face": ""}], [row])
    return row is not None
