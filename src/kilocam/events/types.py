"""Data types of events and searches; all frozen, times in microseconds since 1970 UTC."""

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Literal
from uuid import UUID

from kilocam.core.database import Row
from kilocam.core.ids import EventSource, source_of_event
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import CAMERA_GROUPS, KIND_OF, SOUND, SPEECH, UNKNOWN
from kilocam.core.types.plates import KnownPlate, PlateFilter, PlateMatch
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.analysis_results import EmbeddingOutcome, StageCount
from kilocam.events.kinds.event_attributes import ATTRIBUTES, EventAttributes
from kilocam.events.phrases import Phrase

type AccessFilter[Item] = Callable[[Sequence[Item]], Awaitable[Sequence[Item]]]
"""Returns the items that a caller may see, with hidden parts removed."""
EncodeImage = Callable[[bytes, Box], Awaitable[EmbeddingOutcome]]
"""Returns the embedding of a part of an uploaded image file. Raises `InvalidEventRequest` if the
file is no image, `EventsUnavailable` if no encoder is available now."""
ANALYSED = "looked"
"""The outcome of an analysed window; any other outcome is the reason for skipping it."""
_CURSOR = re.compile(r"(\d{1,18})-([0-9a-f]{32})")
MAX_PAGE_SIZE = 500
"""Items of one page, at most."""
EXTRA_READS = 100
"""Number of extra events read for a page if the caller may not see all. Reading them takes no
noticeable time."""


@dataclass(frozen=True, slots=True)
class EditingFilter[Item]:
    """An `AccessFilter` that only edits items and drops none, so no extra ones need to be read."""

    edit: AccessFilter[Item]

    async def __call__(self, items: Sequence[Item]) -> Sequence[Item]:
        """The items as the caller gets them."""
        return await self.edit(items)


@dataclass(frozen=True, slots=True, order=True)
class ChangeCursor:
    """A position in the order of changes: a transaction, and an event in it."""

    transaction: int
    event: str

    def __str__(self) -> str:
        return f"{self.transaction}-{UUID(self.event).hex}"

    @classmethod
    def before(cls, transaction: int) -> ChangeCursor:
        """The position before all changes of a transaction."""
        return cls(transaction, str(UUID(int=0)))

    @classmethod
    def parse(cls, text: str) -> ChangeCursor:
        """Parse the result of `str(cursor)`.

        Raises:
            InvalidEventRequest: the text is not a cursor.
        """
        match = _CURSOR.fullmatch(text)
        if match is None:
            raise invalid_cursor(text)
        return cls(int(match[1]), str(UUID(match[2])))


def is_unknown_thing(label: str, event_id: str) -> bool:
    """Whether an event is of something that moved and that no model could name.

    The label alone does not tell, because other systems may use it for their own events.
    """
    return label == UNKNOWN and source_of_event(event_id) is EventSource.ANALYSIS


@dataclass(frozen=True, slots=True)
class Move:
    """A time range in which a vehicle, cycle or bag was moving."""

    start_us: int
    end_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Event(EventAttributes):
    """A stored event: a tracked object, text, transcript, sound, state, detection or fault."""

    id: str
    camera: str
    label: str
    score: float
    """The detector's confidence in the object, from 0 to 1."""
    start_us: int
    end_us: int
    best_us: int
    """Time of the best picture."""
    box: Box
    """Position of the object in the best picture."""
    text: str
    """OCR text or transcript; empty for objects."""
    description: str
    """Caption by a model, which may be wrong; empty if there is none."""
    described_by: str
    """The model that wrote the caption."""
    still: bool
    """For an object: it was not moving when it was last seen. For a fault: it still lasts."""
    zones: tuple[str, ...]
    """Names of the zones it was in, by the rules at the time it was last seen."""
    changed: ChangeCursor
    known_plates: tuple[KnownPlate, ...] = ()
    """The entries of the tenant's plate lists that match its plate; `disclose_plate` adds them."""
    plate_match: PlateMatch | Literal[""] = ""
    """If the event was found by its plate: whether that matches exactly or nearly. Else empty."""
    name: str = ""
    """The name for `person_id`; it is added for callers who may see it."""
    moves: tuple[Move, ...] = ()
    """The times in which it moved; only set for a vehicle, cycle or bag that has also stood
    still."""
    whole: Move | None = None
    """Start and end of the stored event, if this is a copy with the times of one of its moves."""

    def __post_init__(self) -> None:
        # A stored row may have the name of a sound only as its text.
        if self.label == SOUND and not self.sound and self.source is EventSource.ANALYSIS:
            object.__setattr__(self, "sound", self.text)

    @property
    def source(self) -> EventSource:
        """Who reported the event: analysis, the camera, a health check or another system."""
        return source_of_event(self.id)

    @property
    def is_fault(self) -> bool:
        """Whether the event is a fault of the camera, and not something that the camera saw."""
        return self.source is EventSource.HEALTH

    @property
    def is_unknown_thing(self) -> bool:
        """Whether something moved that no model could name."""
        return is_unknown_thing(self.label, self.id)

    @property
    def shows_object(self) -> bool:
        """Whether the event's picture has an object that models can judge and compare."""
        is_group = self.label in CAMERA_GROUPS and self.source is EventSource.ANALYSIS
        return is_group or self.label in KIND_OF

    @property
    def is_foreign_speech(self) -> bool:
        """Whether this is speech in a language that is not transcribed, so that it has no text."""
        return self.label == SPEECH and not self.text and self.source is EventSource.ANALYSIS


@dataclass(frozen=True, slots=True, kw_only=True)
class WithdrawnEvent:
    """An event that no longer exists: a user dismissed it, or a new analysis did not find it."""

    id: str
    camera: str
    label: str
    start_us: int
    changed: ChangeCursor


@dataclass(frozen=True, slots=True, kw_only=True)
class AttributeFilter:
    """Filters events by attributes. For each field that is not empty, one value must match.

    Case does not matter.
    """

    sounds: tuple[str, ...] = ()
    state_boxes: tuple[str, ...] = ()
    states: tuple[str, ...] = ()
    faces: tuple[str, ...] = ()
    person_ids: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.by_attribute())

    def by_attribute(self) -> dict[str, list[str]]:
        """The wanted values in lower case; also the parameter of the fragment `has_attributes`."""
        wanted = {
            "sound": self.sounds,
            "state_box": self.state_boxes,
            "state": self.states,
            "face": self.faces,
            "person_id": self.person_ids,
        }
        return {name: [e.lower() for e in values] for name, values in wanted.items() if values}

    def accepts(self, event: EventAttributes) -> bool:
        """Whether an event has one of the wanted values for each filtered attribute."""
        wanted = self.by_attribute().items()
        return all(getattr(event, name).lower() in values for name, values in wanted)


@dataclass(frozen=True, slots=True, kw_only=True)
class EventFilter:
    """Conditions for events; empty fields do not restrict."""

    cameras: tuple[str, ...] = ()
    labels: tuple[str, ...] = ()
    from_us: int | None = None
    to_us: int | None = None
    text: str = ""
    zones: tuple[str, ...] = ()
    """Events that were in any of these zones."""
    plates: PlateFilter | None = None
    attributes: AttributeFilter = AttributeFilter()
    """Filters by sound, state, face or person; only lists of events apply it. If both `plates` and
    `person_ids` are set, an event needs to match only one of them."""

    def accepts_attributes(self, event: Event) -> bool:
        """Whether an event, as its reader may see it, matches `attributes` or the wanted plate."""
        by_plate = self.attributes.person_ids and self.plates and event.plate_match
        return bool(by_plate) or self.attributes.accepts(event)

    @property
    def times_us(self) -> tuple[int, int]:
        """`from_us` and `to_us`; call it only if both are set."""
        assert self.from_us is not None
        assert self.to_us is not None
        return self.from_us, self.to_us


@dataclass(frozen=True, slots=True, kw_only=True)
class ResultPage[Item]:
    """A page of a list, and the cursor of the next page."""

    items: tuple[Item, ...]
    next_cursor: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchMatch:
    """An event found by a search; the score is between 0 and 1."""

    event: Event
    score: float
    matched: frozenset[str]
    """Words of the question that it contains, except classes, cameras and times."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SimilarEvent:
    """An event whose object looks similar to another one."""

    event: Event
    likeness: float
    """Cosine similarity: 1 for the same picture, 0 for the least similar."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingProgress:
    """The events that a search could not compare, because they have no embedding."""

    unchecked: int = 0
    """Number of events without an embedding so far. They get one while the search is repeated."""
    is_whole: bool = True
    """Whether `unchecked` counts all such events; otherwise there may be more."""
    without_picture: int = 0
    """Number of further events that can get no embedding, because their footage cannot be read."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureMatches:
    """The events whose pictures fit a description, by a model that embeds pictures and texts."""

    model: str
    from_us: int
    """Only events from this time on were compared with the description."""
    judges: bool
    """Whether the model can tell good matches from bad ones. Otherwise the nearest all count as
    good."""
    good: tuple[SimilarEvent, ...] = ()
    closest: tuple[SimilarEvent, ...] = ()
    """The best of the bad matches."""
    progress: EmbeddingProgress = field(default_factory=EmbeddingProgress)
    problem: str = ""
    """Why pictures are not compared; empty if they are."""
    decides: bool = False
    """Whether the pictures alone decide the results, because no text contains the question's
    words."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchResult:
    """The result of a search, best match first."""

    found: tuple[SearchMatch, ...]
    words: tuple[str, ...] = ()
    """Words of the question, except classes, cameras and times."""
    phrases: tuple[Phrase, ...] = ()
    """The quoted phrases of the question. Every event found contains all of them."""
    wanted: EventFilter | None = None
    """The filter that was used, from the question and the caller. None: the two exclude each
    other."""
    names_time: bool = False
    """Whether the question contains a time."""
    pictures: PictureMatches | None = None
    """The matches by picture; None if the question describes nothing, or no model can compare
    it."""

    @property
    def matched_words(self) -> frozenset[str]:
        """The words of the question that the best match contains."""
        return max((each.matched for each in self.found), key=len, default=frozenset())

    @property
    def is_guess(self) -> bool:
        """Whether the results are a guess: no filter applies, and no event has a wanted word."""
        return bool(self.words) and not self.matched_words and self.wanted == EventFilter()

    @property
    def unmatched_words(self) -> tuple[str, ...]:
        """Words of the question that no event found contains."""
        held = frozenset[str]().union(*(each.matched for each in self.found))
        return tuple(word for word in self.words if word not in held)


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraWindowCounts:
    """Number of a camera's windows by outcome."""

    camera: str
    looked: int = 0
    skipped: Mapping[str, int] = field(default_factory=dict)
    last_look_us: int | None = None
    """Start of the newest analysed window."""
    stages: Mapping[str, StageCount] = field(default_factory=dict)
    """The counts and costs of each analysis stage, summed over the analysed windows."""

    @property
    def offered(self) -> int:
        """Number of all windows, analysed or skipped."""
        return self.looked + sum(self.skipped.values())


class ChangeKind(StrEnum):
    """The kind of an event's change."""

    OPENED = "opened"
    EXTENDED = "extended"
    WITHDRAWN = "withdrawn"
    """The event no longer exists, for example because a repeated analysis did not find it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventChange:
    """The outbox message for an event's change; it is published as `insights.<tenant>.<camera>`."""

    tenant: str
    camera: str
    event_id: str
    kind: ChangeKind
    label: str
    score: float
    start_us: int
    end_us: int
    best_us: int
    box: Box
    text: str = ""
    description: str = ""
    """Caption by a model; it may be wrong."""

    @classmethod
    def from_body(cls, body: Mapping[str, Any]) -> EventChange:
        """Parse an outbox message; `Any`: JSON."""
        return cls(**{**body, "kind": ChangeKind(body["kind"]), "box": tuple(body["box"])})


def event_from_row(row: Row) -> Event:
    """Create an event from its database row."""
    return Event(
        id=row["id"],
        camera=row["camera"],
        label=row["label"],
        text=row["text"],
        description=row["description"],
        described_by=row["described_by"],
        score=row["score"],
        start_us=row["start_us"],
        end_us=row["end_us"],
        best_us=row["best_us"],
        box=tuple(row["box"]),
        still=row["still"],
        zones=tuple(row["zones"]),
        changed=ChangeCursor(row["changed"], row["id"]),
        moves=tuple(Move(start_us, end_us) for start_us, end_us, _ in row["moves"] or ()),
        **decode_attributes(row),
    )


def decode_attributes(row: Row) -> dict[str, Any]:
    """The attributes in a row, as arguments of `Event`. `Any`: types differ."""
    return {
        name: row[name] if kind is str else tuple(row[name].split())
        for name, kind in ATTRIBUTES.items()
    }


def count_extra_reads[Item](access_filter: AccessFilter[Item] | None) -> int:
    """Return how many extra events to read, to make up for those that a filter will hide."""
    hides = access_filter is not None and not isinstance(access_filter, EditingFilter)
    return EXTRA_READS if hides else 0


def check_limit(limit: int) -> int:
    """Return the limit if it is valid."""
    if not 1 <= limit <= MAX_PAGE_SIZE:
        raise InvalidEventRequest(f"limit {limit} is not valid: ask for 1 to {MAX_PAGE_SIZE}")
    return limit


def invalid_cursor(text: str) -> InvalidEventRequest:
    """The error for a cursor that the server cannot have issued."""
    return InvalidEventRequest(
        f"cursor {text[:80]!r} is not valid: pass it unchanged from an earlier response"
    )
