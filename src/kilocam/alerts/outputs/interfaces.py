"""Data types of outputs, and protocols for their source and receivers."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol, Self

from kilocam.events.imported_ranges import ImportedRange

SCHEMA, VERSION = "kilocam.insight", 1
"""Schema of the messages; sent in headers where the protocol has them."""
BEGINNING = ""
"""The cursor before all changes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutgoingEvent:
    """One version of an event, or its withdrawal.

    `tenant`, `id` and `changed` identify it. Of several versions the one with the greatest
    `changed` is valid.
    """

    tenant: str
    id: str
    camera: str
    label: str
    start_us: int
    end_us: int
    best_us: int
    changed: int
    """Grows with each version of an event."""
    cursor: str
    """The cursor just after this change."""
    withdrawn: bool
    """The event was withdrawn: receivers should delete it."""
    body: Mapping[str, Any]
    """The message; `Any`: JSON."""
    imported: ImportedRange | None = None
    """The range of imported footage in which the event began; None for a live event."""
    read_boxes: tuple[str, ...] = ()
    """Where its plate, face and tags were read, so that a central server can apply its masks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutgoingBatch:
    """The changes after a cursor."""

    items: tuple[OutgoingEvent, ...]
    """In order, without events that the output excludes."""
    after: str
    """The cursor after all changes that were read."""
    more: bool
    """Whether more changes may be waiting after this batch."""


class ChangeSource(Protocol):
    """The source of an output's events."""

    async def now_at(self) -> str:
        """The cursor after all current changes."""

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """Read up to `limit` changes after a cursor."""


class Output(Protocol):
    """A receiver of events; an async context manager that is entered once."""

    max_batch: int
    """Maximum number of events in a batch."""
    poll_s: float
    """Seconds between polls for new events."""

    async def __aenter__(self) -> Self:
        """Prepare the output; it connects later."""

    async def __aexit__(self, *_: object) -> None:
        """Close connections quickly."""

    async def idle(self) -> None:
        """Keep the connection alive while no events wait.

        Raises:
            OutputUnavailable: the receiver cannot be reached.
        """

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Deliver events and return once all are acknowledged; keeps the order of each camera.

        Args:
            items: at least one event, complete from `after` on.
            after: the cursor before them; the same for a repeated delivery.

        Raises:
            OutputUnavailable: some are not acknowledged; try again later.
            OutputRefused: one of them will never be accepted.
        """


class ConfiguredOutput(Output, Protocol):
    """An output of the settings file, which `kilocam doctor` can try."""

    async def probe(self) -> str:
        """Connect without sending an event or disturbing a running output; returns what works.

        Raises:
            OutputUnavailable: the receiver cannot be reached, or refuses the login.
        """


OpenAddress = Callable[[str], Awaitable[str]]
"""Gives the numeric address of a host that a tenant may connect to; raises `OutputUnavailable`."""
