"""How the times and the ids of a camera's rows change."""

from collections.abc import Mapping
from dataclasses import dataclass

from blake3 import blake3

from kilocam.core import CameraKey, Span, make_timed_id, parse_timed_id, source_of_event
from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries

_PACKAGE = "kilocam.events.retention.moved_rows"


def _fragments() -> Mapping[str, str]:
    return load_queries(_PACKAGE, "fragments.sql")


_SQL = load_queries(_PACKAGE, "queries.sql", _fragments)


@dataclass(frozen=True, slots=True)
class RowShift:
    """The rows of `source` go to `target`, a camera of the same tenant, and are `by_us` later."""

    source: CameraKey
    target: CameraKey
    by_us: int

    def span(self, old: Span) -> Span:
        """The new time."""
        return Span(start_us=old.start_us + self.by_us, end_us=old.end_us + self.by_us)

    def event_id(self, old: str) -> str:
        """An id holds its event's time, so it moves too. A move back gives the old one again."""
        if (at_us := parse_timed_id(old)) is None:
            return old
        name = bytes.fromhex(old[-12:])
        if self.target != self.source:  # the last byte tells the kind of a state's event
            name = blake3(name + self.target.camera.encode()).digest(5) + name[5:]
        return make_timed_id(at_us + int(self.by_us / 1000) * 1000, name, source_of_event(old))

    async def run(self, transaction: Transaction, query: str, *values: object) -> list[Row]:
        """Run one of `queries.sql`."""
        scope = *self.source, self.target.camera, self.by_us
        return await transaction.fetch(_SQL[query], *scope, *values)
