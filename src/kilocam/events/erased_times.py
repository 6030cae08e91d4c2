"""Removes erased time ranges from contributions, both stored ones and those written later."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from kilocam.core import EventSource, Span, Window, source_of_event
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import SPEECH
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.transactions import event_transaction

_SQL = load_queries("kilocam.events", "erased_times.sql")

Placed = tuple[Window, Contribution]


async def load_erasure_version(database: TenantDatabase, tenant: str) -> str:
    """A text for cache keys that changes whenever an erasure of the tenant begins or ends."""
    async with event_transaction(database, tenant, replica=True) as transaction:
        return str(await transaction.fetchval(_SQL["erasure_version"], tenant))


async def leave_out_erased(
    transaction: Transaction, tenant: str, added: Sequence[Placed]
) -> Sequence[Placed]:
    """Return new contributions without the parts that lie in erased time ranges."""
    if not added:
        return added
    erasures = await transaction.fetch(
        _SQL["hold_erasures"],
        tenant,
        list({window.camera for window, _ in added}),
        min(each.first_us for _, each in added),
        max(each.last_us for _, each in added),
    )
    moved: set[str] = set()
    for row in erasures:
        span, left = Span(start_us=row["start_us"], end_us=row["end_us"]), []
        for window, each in added:
            rest = cut_out(window, each, span) if window.camera == row["camera"] else (window, each)
            left += [rest] if rest else []
            if rest != (window, each) and _may_be_enriched_from(each, span):
                moved.add(each.event_id)
        added = left
    await mark_erased_events(transaction, tenant, moved)
    return added


def _may_be_enriched_from(contribution: Contribution, span: Span) -> bool:
    is_first_picture = contribution.opens and contribution.best.at_us >= span.start_us
    return is_first_picture or not contribution.still or contribution.label == "person"


async def mark_erased_events(transaction: Transaction, tenant: str, ids: Collection[str]) -> None:
    """Mark events as partly erased: from now on they get no caption, plate, tags or face."""
    if ids:
        await transaction.execute(_SQL["mark_events"], tenant, sorted(ids))


def cut_out(window: Window, contribution: Contribution, span: Span) -> Placed | None:
    """Remove from a contribution what lies in an erased `span`; None if nothing is left."""
    if contribution.last_us < span.start_us or contribution.first_us >= span.end_us:
        return window, contribution
    boxes = [e for e in contribution.boxes if not span.start_us <= e.at_us < span.end_us]
    if not boxes or contribution.label == SPEECH:  # a sentence has boxes only at its ends
        return None
    if len(boxes) == len(contribution.boxes):
        return window, contribution
    if contribution.state_box or source_of_event(contribution.event_id) is EventSource.HEALTH:
        return _shorten_period(window, contribution, span)
    if contribution.text:
        return None
    unread = replace(contribution, plate="", tags=(), face="", person_id="", read_boxes=())
    return window, replace(unread, boxes=boxes, appearance=b"")


def _shorten_period(window: Window, period: Contribution, span: Span) -> Placed | None:
    """Cut an erased span off the start or end of a state or fault, which has boxes only there."""
    first, last = period.boxes[0], period.boxes[-1]
    if first.at_us >= span.start_us:
        first = replace(first, at_us=span.end_us)
        window = replace(window, start_us=span.end_us, end_us=last.at_us)
    elif last.at_us < span.end_us:
        last = replace(last, at_us=span.start_us - 1)
    return (window, replace(period, boxes=[first, last])) if first.at_us < last.at_us else None
