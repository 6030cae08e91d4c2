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
HIDDEN_RESERVE = 100
"""Extra events that are read because the caller may not see all; this takes no longer."""


@dataclass(frozen=True, slots=True)
class EditingFilter[Item]:
    """An `AccessFilter` that hides no item, so none are read in reserve for it."""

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
    """Whether an event is of an unknown thing. Other systems may use its label for their own."""
    return label == UNKNOWN and source_of_event(event_id) is EventSource.ANALYSIS


@dataclass(frozen=True, slots=True)
class Move:
    """A time in which a vehicle, cycle or bag was on its way."""

    start_us: int
    end_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Event(EventAttributes):
    """One tracked object, OCR text, utterance, detection of the camera, or fault."""

    id: str
    camera: str
    label: str
    score: float
    """Of the best picture."""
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
    """The object was not moving when it was last seen; the fault still lasts."""
    zones: tuple[str, ...]
    """Names of the zones it was in, by the rules at the time it was last seen."""
    changed: ChangeCursor
    known_plates: tuple[KnownPlate, ...] = ()
    """The entries of lists for its plate; `disclose_plate` adds them."""
    plate_match: PlateMatch | Literal[""] = ""
    """How its plate matches, if it was found by that."""
    name: str = ""
    """The name for `person_id`; it is added for callers who may see it."""
    moves: tuple[Move, ...] = ()
    """Only of a thing that has both moved and stood."""
    whole: Move | None = None
    """Start and end of the stored event, if this is a copy with the times of one of its moves."""

    def __post_init__(self) -> None:
        # A stored row may have the name of a sound only as its text.
        if self.label == SOUND and not self.sound and self.source is EventSource.ANALYSIS:
            object.__setattr__(self, "sound", self.text)

    @property
    def source(self) -> EventSource:
        """Who found it."""
        return source_of_event(self.id)

    @property
    def is_fault(self) -> bool:
        """It is about the camera, not about what the camera sees."""
        return self.source is EventSource.HEALTH

    @property
    def is_unknown_thing(self) -> bool:
        """Something moved, and no model could name it."""
        return is_unknown_thing(self.label, self.id)

    @property
    def shows_object(self) -> bool:
        """Its picture has an object that models can judge and compare."""
        is_group = self.label in CAMERA_GROUPS and self.source is EventSource.ANALYSIS
        return is_group or self.label in KIND_OF

    @property
    def is_foreign_speech(self) -> bool:
        """Somebody spoke in a language that is not transcribed, so it has no text."""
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
    """An event needs one value of each field that has some. Case does not matter."""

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
        """Whether an event fits."""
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
    """Only lists of events compare them. With `plates` and `person_ids`, either is enough."""

    def accepts_attributes(self, event: Event) -> bool:
        """Whether an event of a list fits `attributes`, as far as its reader may see them."""
        by_plate = self.attributes.person_ids and self.plates and event.plate_match
        return bool(by_plate) or self.attributes.accepts(event)

    @property
    def times_us(self) -> tuple[int, int]:
        """Start and end of a filter that has both."""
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
    """They get one while the search is repeated."""
    is_whole: bool = True
    """Whether all were counted; otherwise there may be more."""
    without_picture: int = 0
    """Further events, whose footage cannot be read."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureMatches:
    """What a model that embeds pictures and texts says about a description."""

    model: str
    from_us: int
    """No earlier events were compared."""
    judges: bool
    """The model tells good matches from bad ones. Otherwise the nearest all count as good."""
    good: tuple[SimilarEvent, ...] = ()
    closest: tuple[SimilarEvent, ...] = ()
    """The best of the bad matches."""
    progress: EmbeddingProgress = field(default_factory=EmbeddingProgress)
    problem: str = ""
    """Why pictures are not compared; empty if they are."""
    decides: bool = False
    """No text contains the words, so objects are results only if they are good matches."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchResult:
    """The result of a search, best match first."""

    found: tuple[SearchMatch, ...]
    words: tuple[str, ...] = ()
    """Words of the question, except classes, cameras and times."""
    phrases: tuple[Phrase, ...] = ()
    """Every event found contains all of them."""
    wanted: EventFilter | None = None
    """The filter that was used, from the question and the caller. None: the two exclude each
    other."""
    names_time: bool = False
    """The question contains a time."""
    pictures: PictureMatches | None = None
    """None: the question describes nothing, or there is no model for descriptions."""

    @property
    def matched_words(self) -> frozenset[str]:
        """The words of the question that the best match contains."""
        return max((each.matched for each in self.found), key=len, default=frozenset())

    @property
    def is_guess(self) -> bool:
        """The question has only free words, and no event contains any of them."""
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
    """Of the analysed windows."""

    @property
    def offered(self) -> int:
        """Analysed and skipped windows."""
        return self.looked + sum(self.skipped.values())


class ChangeKind(StrEnum):
    """The kind of an event's change."""

    OPENED = "opened"
    EXTENDED = "extended"
    WITHDRAWN = "withdrawn"
    """Repeated analysis of its only window did not find it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventChange:
    """The message published as `insights.<tenant>.<camera>`."""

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


def count_reserve[Item](access_filter: AccessFilter[Item] | None) -> int:
    """Return how many more events to read for a filter."""
    hides = access_filter is not None and not isinstance(access_filter, EditingFilter)
    return HIDDEN_RESERVE if hides else 0


def check_limit(limit: int) -> int:
    """Return the limit if it is valid."""
    if not 1 <= limit <= MAX_PAGE_SIZE:
        raise InvalidEventRequest(f"limit {limit} is not valid: ask for 1 to {MAX_PAGE_SIZE}")
    return limit


def invalid_cursor(text: str) -> InvalidEventRequest:
    """The error for a cursor that no response had."""
    return InvalidEventRequest(
        f"cursor {text[:80]!r} is not valid: pass it unchanged from an earlier response"
    )
