"""Errors of the events package.

KilocamError
└── EventsError
    ├── EventsNotFound           the event or the tenant does not exist
    │   ├── NoEmbedding          the event has no embedding, or not yet
    │   └── DayNotStored         the day is older than all stored events
    ├── InvalidEventRequest      a cursor, a limit or a filter is invalid
    └── EventsUnavailable        the database is unavailable; try again later
        └── NoVectorSupport      the database has no pgvector

The writers of analysis results raise `ResultDeferred` and `ResultRejected`
(`kilocam.events.kinds.analysis_results`).
"""

from collections.abc import Iterator
from contextlib import contextmanager

from kilocam.core import ConfigError, KilocamError, database
from kilocam.core.database import NoPartition, RowRejected, UnknownTenant
from kilocam.events.kinds.analysis_results import ResultRejected


class EventsError(KilocamError):
    """An operation on events failed."""


class EventsNotFound(EventsError):
    """The requested object does not exist."""


class NoEmbedding(EventsNotFound):
    """The event has no embedding, or not yet."""


class DayNotStored(EventsNotFound):
    """The day is older than all stored events."""


class InvalidEventRequest(EventsError):
    """A value in the request is invalid."""


class EventsUnavailable(EventsError):
    """The database is unavailable, or not prepared yet."""


class NoVectorSupport(EventsUnavailable):
    """The database had no pgvector when its tables were created."""


@contextmanager
def map_event_errors() -> Iterator[None]:
    """Convert database errors to errors of this package."""
    with database.map_database_errors(EventsNotFound, InvalidEventRequest, EventsUnavailable):
        yield


@contextmanager
def map_storage_errors() -> Iterator[None]:
    """Raise `ResultRejected` for permanent database errors; others pass unchanged."""
    try:
        yield
    except (UnknownTenant, NoPartition, RowRejected, ConfigError) as error:
        raise ResultRejected(str(error)) from error
