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

from kilocam.core import KilocamError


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
