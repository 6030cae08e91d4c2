"""The handles of results and events, and the facts for which each one stands."""

import base64
import binascii
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from uuid import UUID

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.public_results import Chip, CountRow, FootageRow, Grouping, Proposal
from kilocam.ask.text_format import format_length, format_zones
from kilocam.ask.wording.event_text import describe_object, quote, quote_event
from kilocam.core import SECOND_US, Span, format_time
from kilocam.core.languages import capitalise
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.public_event import clip_url, describe_plate, snapshot_url
from kilocam.events.types import Event
from kilocam.events.weak_classes import is_unsure

WEEKDAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_NIGHT_ENDS = 6
"""Until this hour, people also name the day before: "Saturday night"."""


class WrongCall(InvalidEventRequest):
    """A tool cannot use its arguments; the text tells the model what to change."""


@dataclass(slots=True, kw_only=True)
class Facts:
    """What a statement may say if it cites one handle."""

    text: str
    """Numbers, times and cameras, in the words of Kilocam."""
    quotes: list[str] = field(default_factory=list)
    """Signs and speech, which a statement may only quote."""
    read_by: str = ""
    """A part of `text` is what this model saw."""
    results: list[str] = field(default_factory=list)
    """For an event: the handles of the results that have listed it."""
    total: int = 0
    """For a list: all its events."""
    may_deny: bool = False
    """Enough was recorded and analysed to say that something was not there."""
    absent: frozenset[str] = frozenset()
    """The labels that were looked for, and not found in the result or in one of its parts."""
    is_empty: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What a tool has found, for the model, the check and the user."""

    lines: Sequence[str]
    """For the model; only these and `notes` go to it."""
    notes: Sequence[str] = ()
    """Limits of the result, for the model and the user."""
    facts: Facts
    text: str
    chips: tuple[Chip, ...] = ()
    footage: tuple[FootageRow, ...] = ()
    grouped_by: Grouping = ""
    counts: tuple[CountRow, ...] = ()
    proposal: Proposal | None = None
    plan: QuestionPlan | None = None
    found: PlanResult | None = None
    """It has the coverage."""


class Evidence:
    """The handles of one question.

    With `is_lasting`, the handle of an event is its id in short, which later requests can use.
    """

    def __init__(self, finder: EventFinder, *, is_lasting: bool = False) -> None:
        self.finder, self._is_lasting = finder, is_lasting
        self.facts: dict[str, Facts] = {}
        self.rows: dict[str, FootageRow] = {}
        self.events: dict[str, Event] = {}
        self._handles: dict[str, str] = {}

    async def load_event(self, handle: str) -> Event:
        """Return the event of a handle, or raise `WrongCall`."""
        handle = handle.strip("[] ")
        if found := self.events.get(handle) or self.events.get(handle.lower()):
            return found
        try:
            id_ = (
                UUID(handle) if handle[22:] else UUID(bytes=base64.urlsafe_b64decode(f"{handle}=="))
            )
        except ValueError, binascii.Error:
            raise WrongCall(f"{handle!r} is no handle of an event: use find first") from None
        return await self.finder.data.event(str(id_))

    def add_event(self, event: Event, read_by: str = "") -> FootageRow:
        """Give an event its handle; `read_by` has chosen it or said something of it."""
        if (handle := self._handles.get(event.id)) is None:
            lasting = base64.urlsafe_b64encode(UUID(event.id).bytes).decode().rstrip("=")
            handle = self._handles[event.id] = lasting if self._is_lasting else self._next_handle()
            times = " ".join(map(self.spell_moment, (event.start_us, event.end_us)))
            length_s = round((event.end_us - event.start_us) / SECOND_US)
            self.events[handle] = event
            self.facts[handle] = Facts(
                text=f"{times} {_describe(event)} {length_s} s {round(length_s / 60)} min, "
                + event.description,
                quotes=[event.text] if event.text else [],
                read_by=event.described_by if event.description else "",
            )
            self.rows[handle] = FootageRow(
                handle=handle,
                text=capitalise(describe_object(event)),
                camera=event.camera,
                start=format_time(event.start_us),
                end=format_time(event.end_us),
                event_id=event.id,
                clip_url=clip_url(event),
                snapshot_url=snapshot_url(event),
            )
        self.facts[handle].read_by = read_by or self.facts[handle].read_by
        return self.rows[handle]

    def add_footage(self, camera: str, span: Span, text: str) -> FootageRow:
        """Give a handle to some footage without an event."""
        handle, (start, end) = self._next_handle(), map(format_time, (span.start_us, span.end_us))
        middle = format_time((span.start_us + span.end_us) // 2)
        self.facts[handle] = Facts(text=f"{self.spell_moment(span.start_us)} {camera}")
        self.rows[handle] = FootageRow(
            handle=handle,
            text=text,
            camera=camera,
            start=start,
            end=end,
            clip_url=f"/v1/cameras/{camera}/clip.mp4?from={start}&to={end}",
            snapshot_url=f"/v1/cameras/{camera}/snapshot.jpg?at={middle}",
        )
        return self.rows[handle]

    def list_events(self, events: Sequence[Event], remarks: Sequence[str] = ()) -> list[str]:
        """Return a short row for each event, below a line for its day."""
        lines, last_day = [], ""
        for at, event in enumerate(events):
            if (day := self.name_day(event.start_us)) != last_day:
                lines.append(f"{day}:")
            start, last_day = f"{self.local(event.start_us):%H:%M}", day
            caption = event.description and f"caption {quote(event.description)}"
            parts = self.add_event(event).handle, start, _describe(event), quote_event(event)
            lines.append(" ".join(filter(None, (*parts, caption, *remarks[at : at + 1]))))
        return lines

    def local(self, at_us: int) -> datetime:
        """A time in the zone of the question."""
        return datetime.fromtimestamp(at_us // SECOND_US, self.finder.zone)

    def name_day(self, at_us: int) -> str:
        """`Saturday 2027-01-02 (yesterday)`."""
        return self._name_date(self.local(at_us))

    def name_moment(self, at_us: int) -> str:
        """The day, and the time of day."""
        return f"{self.name_day(at_us)} {self.local(at_us):%H:%M}"

    def spell_moment(self, at_us: int) -> str:
        """All that a statement may call a moment."""
        local = self.local(at_us)
        before = self._name_date(local - timedelta(1)) if local.hour < _NIGHT_ENDS else ""
        return f"{self.name_moment(at_us)} {before},"

    def _name_date(self, local: datetime) -> str:
        days_ago = (self.local(self.finder.now_us).date() - local.date()).days
        recent = {0: " (today)", 1: " (yesterday)"}.get(days_ago, "")
        return f"{WEEKDAYS[local.weekday()]} {local:%Y-%m-%d}{recent}"

    def _next_handle(self) -> str:
        return f"e{len(self.rows) + 1}"


def _describe(event: Event) -> str:
    """Its fields without text from the camera; an unsure class has a question mark."""
    parts = (
        event.camera,
        event.label + "?" * is_unsure(event),
        format_length(event.end_us - event.start_us, zeros=False),
        "/".join(event.colours),
        "not moving" if event.still and event.shows_object else "",
        event.name or event.face,
        event.plate and f"plate {describe_plate(event)}",
        event.state_box,
        event.state,
        *(f"zone {each}" for each in format_zones(event.zones)),
    )
    return " ".join(filter(None, parts))
