"""Deletes the changes of erased events from the outbox and from the queue."""

import json
from functools import partial

from kilocam.core.bus import DEAD_LETTERS_STREAM, EVENTS_STREAM, Bus
from kilocam.core.database import TenantDatabase, delete_in_batches
from kilocam.core.database.named_queries import load_queries
from kilocam.events.contributions import EVENTS_TOPIC
from kilocam.events.transactions import event_transaction
from kilocam.events.types import ChangeKind
from kilocam.recording.types.erasures import Erasure

_SQL = load_queries("kilocam.events.retention.erased_rows")


async def erase_messages(database: TenantDatabase, bus: Bus | None, erasure: Erasure) -> None:
    """The outbox comes first, so that no message moves to the queue afterwards."""
    begin = partial(event_transaction, database, erasure.tenant)
    await delete_in_batches(begin, _SQL["outbox"], erasure.camera, erasure.start_us, erasure.end_us)
    if bus is not None:
        subject = f"{EVENTS_TOPIC}.{erasure.tenant}.{erasure.camera}"
        await bus.erase(EVENTS_STREAM, subject, partial(_tells_of, erasure))
        await bus.erase(DEAD_LETTERS_STREAM, f"dead.{subject}", partial(_tells_of, erasure))


def _tells_of(erasure: Erasure, body: bytes) -> bool:
    """Whether a change has something from the time; one that cannot be read may have."""
    try:
        change = json.loads(body)
        if change["end_us"] < erasure.start_us or change["start_us"] >= erasure.end_us:
            return False
        moments = (change[name] for name in ("start_us", "best_us", "end_us"))
        return bool(change.get("text") or change.get("description")) or (
            change["kind"] != ChangeKind.WITHDRAWN
            and any(erasure.start_us <= each < erasure.end_us for each in moments)
        )
    except ValueError, KeyError, TypeError, RecursionError:
        return True
