"""Stores contributions and rebuilds events. A contribution is what one window adds to an event.

An event is computed from all contributions with its id. So the same windows give the same rows, in
whatever order and however often they are written. Corrections and erasures are applied here too, so
that no later write undoes them.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import fields, replace
from enum import StrEnum

from kilocam.core import CameraKey, Window, group_values
from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, kind_of_label, label_precision
from kilocam.events.columns import encode_attributes, load_event_queries
from kilocam.events.erased_times import leave_out_erased
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.partitions import earliest_row_us
from kilocam.events.types import ChangeKind, EventChange

_SQL = load_event_queries()
_CORRECTED_SQL = load_queries("kilocam.events", "corrected_events.sql")

EVENTS_TOPIC = "insights"
"""The outbox topic of event changes; the camera's id is appended, as in `insights.<camera>`."""
_LAST_OBJECTS_S = 60
"""To continue tracking after a restart, a camera's last contributions of this many seconds are
loaded. Even a still object adds one within this time."""


class ContributionKind(StrEnum):
    """The analysis that made a contribution; each kind replaces only its own contributions."""

    DETECTION = "seen"
    OCR = "read"
    AUDIO = "heard"
    BACKFILL = "sought"
    """Detections of a backfill, for classes that live analysis had disabled."""
    STATE = "state"
    """The state that a classifier sees in a state box, such as "gate open"."""
    CAMERA = "camera"
    HEALTH = "health"
    EXTERNAL = "external"


_OBJECT_KINDS = (ContributionKind.DETECTION, ContributionKind.BACKFILL, ContributionKind.CAMERA)
"""The kinds of contribution that report objects. Only their events can be corrected by users."""


async def replace_contributions(
    transaction: Transaction,
    window: Window,
    kind: ContributionKind,
    objects: Sequence[Contribution],
) -> None:
    """Replace a window's contributions of one kind; update events and outbox."""
    at = (window.tenant, window.camera, window.start_us)
    rows = await transaction.fetch(_SQL["drop_contributions"], *at, kind)
    lost = [row["id"] for row in rows]
    added = [(window, each) for each in objects]
    await add_contributions(transaction, window.tenant, kind, added, lost)


async def add_contributions(
    transaction: Transaction,
    tenant: str,
    kind: ContributionKind,
    added: Sequence[tuple[Window, Contribution]],
    lost: Collection[str] = (),
) -> list[str]:
    """Add contributions of one kind, after the windows' earlier ones were deleted.

    `lost` are the ids of events whose stored contributions have changed. Each event is rebuilt and
    published once, however many windows add to it. Returns the ids of all events that were
    created, rebuilt or withdrawn.
    """
    added = await leave_out_erased(transaction, tenant, added)
    parts = Counter(each.event_id for _, each in added)
    touched = sorted({*parts, *lost})
    if not touched:
        return touched
    since_us = earliest_row_us(touched, *{window.start_us for window, _ in added})
    before = await transaction.fetch(_SQL["drop_events"], tenant, touched, since_us)
    corrected = await _find_corrected(transaction, tenant, touched) if kind in _OBJECT_KINDS else []
    known = {*(row["id"] for row in before), *corrected}
    added = _with_enrichments(added, before)
    whole: list[tuple[Window, Contribution]] = []
    others: list[tuple[Window, Contribution]] = []
    for window, contribution in added:
        is_whole = parts[contribution.event_id] == 1 and contribution.event_id not in known
        (whole if is_whole else others).append((window, contribution))
    if whole:
        await transaction.execute(_SQL["open_events"], tenant, kind, *_columns(whole), EVENTS_TOPIC)
    if others:
        await transaction.execute(_SQL["put_contributions"], tenant, kind, *_columns(others))
    if corrected:
        await transaction.execute(_CORRECTED_SQL["apply"], tenant, corrected, since_us)
    again = sorted({*touched} - {each.event_id for _, each in whole})
    after = await _rebuild_events(
        transaction, tenant, again, _renew_arrivals(before, added), since_us
    )
    await publish_changes(transaction, tenant, before, after)
    return touched


def _renew_arrivals(
    events: Sequence[Row], added: Sequence[tuple[Window, Contribution]]
) -> list[Row]:
    """Clear the arrival of each parked vehicle, cycle or bag that moves again.

    The event then counts as newly stored, so Review shows it even if it was marked as seen before.
    """
    moved_us = {
        each.event_id: each.last_us
        for _, each in added
        if not each.still and KIND_OF.get(each.label) in THING_KINDS
    }
    return [
        {**row, "arrived": None}
        if row["still"] and moved_us.get(row["id"], 0) > row["end_us"]
        else row
        for row in events
    ]


async def _find_corrected(
    transaction: Transaction, tenant: str, events: Sequence[str]
) -> list[str]:
    rows = await transaction.fetch(_CORRECTED_SQL["corrected"], tenant, events)
    return [row["id"] for row in rows]


def _with_enrichments(
    added: Sequence[tuple[Window, Contribution]], events: Sequence[Row]
) -> list[tuple[Window, Contribution]]:
    """Copy an event's plate, tags and face into its new contributions.

    The new contributions may replace all earlier ones, and the event would lose these otherwise.
    """
    rows = {row["id"]: row for row in events if row["plate"] or row["tags"] or row["face"]}

    def complete(each: Contribution) -> Contribution:
        if (row := rows.get(each.event_id)) is None:
            return each
        if not each.face:
            each = replace(each, face=row["face"], person_id=row["person_id"])
        tags = each.tags or tuple(row["tags"].split())
        boxes = each.read_boxes or tuple(row["read_boxes"].split())
        return replace(each, plate=each.plate or row["plate"], tags=tags, read_boxes=boxes)

    return [(window, complete(each)) for window, each in added]


async def load_last_objects(
    transaction: Transaction, tenant: str, partition: int, since_us: int
) -> dict[CameraKey, list[Contribution]]:
    """The last contributions of the objects that a partition's cameras showed; oldest first."""
    rows = await transaction.fetch(
        _SQL["last_objects"], tenant, partition, since_us, _LAST_OBJECTS_S
    )
    return group_values(
        (CameraKey(tenant, row["camera"]), contribution_from_row(row)) for row in rows
    )


def contribution_from_row(row: Row) -> Contribution:
    """A stored detection, as a tracker needs it to continue the event."""
    return Contribution(
        event_id=row["id"],
        opens=False,
        label=row["label"],
        still=row["still"],
        boxes=[TimedBox(at_us=at, score=s, box=tuple(box)) for at, s, box in row["sights"]],
        appearance=row["appearance"],
    )


async def _rebuild_events(
    transaction: Transaction,
    tenant: str,
    events: Sequence[str],
    before: Sequence[Row],
    since_us: int | None,
) -> list[Row]:
    """Rebuild events from their contributions; `before` are their deleted rows."""
    if not events:
        return []
    captions = ([row[name] for row in before] for name in ("id", "description", "described_by"))
    arrivals = [row["arrived"] for row in before]
    earlier = arrivals, _classes(before), _moves(before)
    after = await transaction.fetch(
        _SQL["rebuild_events"], tenant, events, *captions, since_us, *earlier
    )
    left = {row["id"] for row in after}
    if gone := [row for row in before if row["id"] not in left]:
        await _withdraw(transaction, tenant, gone)
    precision = {row["id"]: label_precision(row["label"]) for row in before}
    if named := [r["id"] for r in after if label_precision(r["label"]) > precision.get(r["id"], 2)]:
        await _drop_picture_results(transaction, tenant, named)
    return after


async def _drop_picture_results(transaction: Transaction, tenant: str, ids: Sequence[str]) -> None:
    """Delete the embeddings and picture checks of events whose class changed or that are gone."""
    await transaction.execute(_SQL["drop_likeness"], tenant, ids, None, earliest_row_us(ids))
    await transaction.execute(_SQL["drop_picture_checks"], tenant, ids, earliest_row_us(ids))


async def _withdraw(transaction: Transaction, tenant: str, gone: Sequence[Row]) -> None:
    ids = [row["id"] for row in gone]
    await _drop_picture_results(transaction, tenant, ids)
    await transaction.execute(_CORRECTED_SQL["drop_hits"], tenant, ids, earliest_row_us(ids))
    await transaction.execute(
        _SQL["withdraw"],
        tenant,
        ids,
        *([row[name] for row in gone] for name in ("start_us", "camera", "label")),
        _classes(gone),
    )


def _classes(events: Sequence[Row]) -> dict[str, list[str]]:
    """For each event id, all classes that the event has had; the present one is the last."""
    return {row["id"]: [*row["former_classes"], row["label"]] for row in events}


def _moves(events: Sequence[Row]) -> dict[str, list[list[int]]]:
    """For each vehicle, cycle or bag, the times in which it moved, as stored before the rebuild.

    One that has never stood still has a single move, as long as its event.
    """
    return {
        row["id"]: row["moves"] or [[row["start_us"], row["end_us"], row["arrived"]]]
        for row in events
        if kind_of_label(row["label"]) in THING_KINDS and (row["moves"] or not row["still"])
    }


async def publish_changes(
    transaction: Transaction, tenant: str, before: Sequence[Row], after: Sequence[Row]
) -> None:
    """Add the changes between two states of events to the outbox."""
    if bodies := _bodies(compare_events(tenant, before, after)):
        await transaction.execute(_SQL["add_changes_to_outbox"], tenant, EVENTS_TOPIC, bodies)


def _bodies(changes: Sequence[EventChange]) -> list[dict[str, object]]:
    # `asdict` copies each value deeply, which took a tenth of the time to write a window.
    names = [field.name for field in fields(EventChange)]
    return [{name: getattr(change, name) for name in names} for change in changes]


def _columns(added: Sequence[tuple[Window, Contribution]]) -> Iterator[list[object]]:
    rows = [(window.camera, window.start_us, *_values(each)) for window, each in added]
    return map(list, zip(*rows, strict=True))


def _values(contribution: Contribution) -> tuple[object, ...]:
    best, boxes = contribution.best, contribution.boxes
    return (
        contribution.event_id,
        contribution.label,
        contribution.still,
        boxes[0].at_us,
        boxes[-1].at_us,
        best.at_us,
        contribution.score,
        best.box,
        [[each.at_us, each.score, each.box] for each in boxes],
        contribution.text,
        best.quality,
        contribution.appearance,
        *encode_attributes(contribution),
    )


def compare_events(tenant: str, before: Sequence[Row], after: Sequence[Row]) -> list[EventChange]:
    """The changes between two states of events, sorted by event id."""
    old = {row["id"]: row for row in before}
    new = {row["id"]: row for row in after}
    changes = []
    for id_ in sorted({*old, *new}):
        row = new.get(id_) or old[id_]
        if new.get(id_) == old.get(id_):
            continue  # the window was written again without changes
        kind = ChangeKind.OPENED if id_ not in old else ChangeKind.EXTENDED
        changes.append(_change(tenant, row, kind if id_ in new else ChangeKind.WITHDRAWN))
    return changes


def _change(tenant: str, row: Row, kind: ChangeKind) -> EventChange:
    has_words = kind is not ChangeKind.WITHDRAWN  # the event may have been erased
    return EventChange(
        tenant=tenant,
        camera=row["camera"],
        event_id=row["id"],
        kind=kind,
        label=row["label"],
        score=row["score"],
        start_us=row["start_us"],
        end_us=row["end_us"],
        best_us=row["best_us"],
        box=tuple(row["box"]),
        text=row["text"] if has_words else "",
        description=row["description"] if has_words else "",
    )


async def rename_events(
    transaction: Transaction, tenant: str, new_ids: dict[str, str], by_us: int
) -> None:
    """Replace events by copies with new ids, after their footage was shifted by `by_us` in time.

    The contributions have the new ids already. The old events are withdrawn, and the new ones
    published.
    """
    old, new = sorted(new_ids), sorted(new_ids.values())
    before = await transaction.fetch(_SQL["drop_events"], tenant, old, earliest_row_us(old))
    moved = [
        {
            **row,
            "id": new_ids[row["id"]],
            "start_us": row["start_us"] + by_us,
            "end_us": row["end_us"] + by_us,
            "moves": [[a + by_us, b + by_us, arrived] for a, b, arrived in row["moves"] or ()],
        }
        for row in before
    ]
    if before:
        await _withdraw(transaction, tenant, before)
    after = await _rebuild_events(transaction, tenant, new, moved, earliest_row_us(new))
    await publish_changes(transaction, tenant, before, after)
