"""The one place that says for whom masks apply: viewers, and everybody outside Kilocam.

Work runs within `for_caller` or `for_outside`. All that it reads from the event tables then lacks
what masks hide, and `MaskAccess` gives it masked pictures. Events that were read elsewhere, such as
by a shared feed, go through `show_events`.
"""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import replace
from uuid import UUID

from kilocam.core import HOUR_US
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.transaction import current_views, reading_through
from kilocam.core.types.camera_rules import Redactions
from kilocam.events.moves import whole_event
from kilocam.events.partitions import earliest_row_us
from kilocam.events.search.ranking import fetch_events
from kilocam.events.transactions import event_transaction
from kilocam.events.types import Event
from kilocam.events.visibility.masked_events import has_hidden_picture, mask_event
from kilocam.events.visibility.masked_tables import MaskedTables
from kilocam.fleet.access import Caller, sees_unmasked
from kilocam.fleet.access.outside import is_for_outside, marking_outside


@contextmanager
def for_outside(tenant: str) -> Iterator[None]:
    """A context for data that leaves Kilocam: all masks and blurs apply, whatever the role.

    Use it for a language model, an output, a mail or a notification.
    """
    with marking_outside(), reading_through(MaskedTables(tenant)):
        yield


def for_output(tenant: str, *, unmasked: bool) -> AbstractContextManager[None]:
    """A context for an output's data: masks apply, unless an administrator has lifted them."""
    return for_everybody() if unmasked else for_outside(tenant)


def for_caller(caller: Caller) -> AbstractContextManager[None]:
    """A context for a caller's request: masks apply, except at cameras that the caller operates."""
    unmasked = () if is_for_outside() else caller.principal.operated
    return reading_through(None if sees_unmasked(caller) else MaskedTables(caller.tenant, unmasked))


def for_everybody() -> AbstractContextManager[None]:
    """A context without masks, for shared work whose results operators get too."""
    return reading_through(None)


async def load_masks(source: TenantDatabase | Transaction) -> Mapping[str, Redactions]:
    """The masks and blurs that apply to the present audience, by camera."""
    views = current_views()
    if not isinstance(views, MaskedTables):
        return {}
    if isinstance(source, Transaction):
        return await views.load_masks(source)
    if (masks := views.fresh_masks) is not None:
        return masks
    async with event_transaction(source, views.tenant) as transaction:
        return await views.load_masks(transaction)


async def masks_key(database: TenantDatabase) -> Hashable:
    """The masks of the present audience as a cache key, for code without an open transaction."""
    return tuple((await load_masks(database)).items())


async def show_events(
    source: TenantDatabase | Transaction | None,
    tenant: str,
    events: Sequence[Event],
    masks: Mapping[str, Redactions],
) -> list[Event]:
    """The events without what these masks hide, in their order.

    If the best picture of an object is hidden, its best unmasked picture takes its place. An object
    without one is left out, and is removed as the `person_event` of parcels. Without a `source` to
    read them from, no object has other pictures.
    """
    covered = [whole_event(e) for e in events if has_hidden_picture(e, masks.get(e.camera, ()))]
    starts = {each.id: (each.start_us, each.start_us) for each in covered}
    found: dict[str, Event] = {}
    if source and (asked := _list_couriers(events, masks) | starts):
        with reading_through(MaskedTables(tenant, masks=masks)):
            found = {each.id: each for each in await _read_again(source, tenant, asked)}
    shown: list[Event | None] = []
    for event in events:
        if not (hidden := masks.get(event.camera)):
            shown.append(event)
        elif event.id in found or event.id not in starts:
            seen = found.get(event.id, event)
            moved = replace(
                event,
                box=seen.box,
                best_us=seen.best_us,
                read_boxes=seen.read_boxes,
                person_event=event.person_event if event.person_event in found else "",
            )
            shown.append(mask_event(moved, hidden))
    return [each for each in shown if each is not None]


async def show_to_audience(
    source: TenantDatabase | Transaction, tenant: str, events: Sequence[Event]
) -> Sequence[Event]:
    """`show_events` with the masks of the present audience."""
    masks = await load_masks(source) if events else {}
    return await show_events(source, tenant, events, masks) if masks else events


def _list_couriers(
    events: Sequence[Event], masks: Mapping[str, Redactions]
) -> dict[str, tuple[int, int]]:
    """The person events that parcels at masked cameras refer to, each with bounds for its start."""
    couriers = {}
    for parcel in (each for each in events if each.person_event and masks.get(each.camera)):
        with suppress(ValueError):  # a site may send any text
            id_ = str(UUID(parcel.person_event))
            couriers[id_] = earliest_row_us([id_]) or 0, parcel.end_us + HOUR_US
    return couriers


async def _read_again(
    source: TenantDatabase | Transaction, tenant: str, starts: Mapping[str, tuple[int, int]]
) -> Sequence[Event]:
    if isinstance(source, Transaction):
        return await fetch_events(source, tenant, starts)
    async with event_transaction(source, tenant) as transaction:
        return await fetch_events(transaction, tenant, starts)
