"""The facts of a story: its events, where its objects went, and what was around them."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import KINDS, VEHICLE
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.kinds.sounds import ALARMING_SOUNDS
from kilocam.events.moves import is_arrival, is_departure, whole_event
from kilocam.events.search.ranking import fetch_events
from kilocam.events.transactions import event_transaction, use_custom_plans
from kilocam.events.types import Event
from kilocam.fleet.documents import list_documents
from kilocam.fleet.rules import RuleTitle

_SQL = load_queries("kilocam.events.reports.story")

_MAX_HITS = 3
_MAX_RECOGNISED = 5
_HIT_MARGIN_US = 10_000_000
"""Hits of this time before a move count for it: a thing can cross a line before it has clearly
moved."""
_NEAR_EDGE = 0.12
"""A box within this share of the picture counts as at its edge. Pictures are analysed up to 2 s
apart, so an object is seldom seen on the edge itself."""
_MIN_MOVE = 0.1
_MIN_HEADING = 0.2
"""Minimum sideways movement for a heading, as a share of the picture's width."""
_MIN_GROWTH = 1.5


@dataclass(frozen=True, slots=True, kw_only=True)
class PathHit:
    """The first hit of a drawn rule in one direction."""

    title: str
    kind: str
    direction: str
    at_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Surroundings:
    """What else the event's camera has stored, to judge how unusual the event is.

    "This hour" means the two hours before and after the event's time of day.
    """

    usual_count: int = 0
    """Events of its class at this hour in the week before."""
    watched_days: int = 0
    """The days of that week on which this hour was analysed, and not too busy to be counted."""
    other_days: int = 0
    """Of a person: the days within a week, also later ones, with people at this hour."""
    earlier_visits: int = 0
    """Number of people in the same colours in the last two hours; 0 if most people had other
    colours."""
    is_beside_vehicle: bool = False
    has_alert: bool = False
    is_identified: bool = False
    """Whether the event has a face or a plate, even if its reader may not see it."""
    is_like_dismissed: bool = False
    """Whether a user dismissed an event of its class here within 30 days, at its place or at this
    hour."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectPath:
    """How an object moved. An edge is `left`, `right`, `top`, `bottom`, or empty if unknown."""

    first_edge: str = ""
    last_edge: str = ""
    hits: tuple[PathHit, ...] = ()
    heading: str = ""
    """`left`, `right`, `closer` or `away`; empty if it has stayed near its place."""
    surroundings: Surroundings = Surroundings()


NO_PATH = ObjectPath()


@dataclass(frozen=True, slots=True)
class EventWithPath:
    """An event and its object's path, from which its importance is judged."""

    event: Event
    path: ObjectPath


@dataclass(frozen=True, slots=True, kw_only=True)
class StoryFacts:
    """The stored facts from which the story of an incident is written."""

    events: tuple[Event, ...] = ()
    """The incident's main event, and then the best event of each further class and camera."""
    path: ObjectPath = NO_PATH
    """The path of the main event's object."""
    several: tuple[str, ...] = ()
    """The classes of which two objects were in view at once. Several events of another class may be
    one object."""
    recognised: tuple[Event, ...] = ()
    """Further events with a sound, a state or a face."""
    pairs: tuple[str, ...] = ()
    """The classes in `several` that have exactly two events."""
    length_us: int = 0
    """The time from the first to the last event of the main class."""
    candidates: tuple[EventWithPath, ...] = ()
    """The events that may decide its importance."""

    def list_recognised(self) -> list[Event]:
        """The last event of each sound, state and face, in order of time; five at most."""
        last = {
            (each.label, each.sound, each.state_box, each.state, each.face, each.person_id): each
            for each in sorted((*self.events, *self.recognised), key=lambda each: each.start_us)
            if each.sound or each.state or each.face in (FACE_KNOWN, FACE_STRANGER)
        }
        by_weight = sorted(
            last.values(), key=lambda e: (e.sound in ALARMING_SOUNDS, not e.sound, e.start_us)
        )
        return sorted(by_weight[-_MAX_RECOGNISED:], key=lambda each: each.start_us)


@dataclass(frozen=True, slots=True)
class PathStore:
    """Reads paths for callers without a transaction."""

    database: TenantDatabase

    async def load(
        self, tenant: str, starts: Mapping[str, int], sees: Callable[[str], bool]
    ) -> dict[str, ObjectPath]:
        """Load the paths of events. `starts` has their starts by id; `sees` filters the cameras."""
        between = {id_: (start_us, start_us) for id_, start_us in starts.items()}
        async with event_transaction(self.database, tenant) as transaction:
            events = await fetch_events(transaction, tenant, between)
            await use_custom_plans(transaction)
            return await load_paths(transaction, tenant, [e for e in events if sees(e.camera)])


async def load_paths(
    transaction: Transaction, tenant: str, events: Sequence[Event]
) -> dict[str, ObjectPath]:
    """The paths of events by id, over all their moves; it takes three queries at most."""
    by_id = {each.id: whole_event(each) for each in events}
    if not by_id:
        return {}
    wanted = ((e.id, e.camera, e.start_us, e.end_us) for e in by_id.values())
    ids, cameras, starts, ends = zip(*wanted, strict=True)
    span = min(starts), max(ends)
    rows = await transaction.fetch(
        _SQL["paths"], tenant, ids, cameras, starts, ends, _MAX_HITS, *span
    )
    named = [(f"{by_id[e['event']].camera}/{e['rule']}", e) for e in rows if e["rule"]]
    found = await list_documents(transaction, tenant, RuleTitle, [*dict(named)]) if named else []
    titles, hits = {each.id: each.title for each in found}, defaultdict[str, list[PathHit]](list)
    for key, row in named:
        hits[row["event"]].append(
            PathHit(
                title=titles.get(key) or row["rule"],
                kind=row["kind"],
                direction=row["direction"] or "",
                at_us=row["at_us"],
            )
        )
    paths = {row["event"]: _path(by_id[row["event"]], row, hits[row["event"]]) for row in rows}
    vehicles = [VEHICLE, *KINDS[VEHICLE]]
    for row in await transaction.fetch(_SQL["surroundings"], tenant, ids, starts, *span, vehicles):
        id_ = (facts := dict(row)).pop("event")
        paths[id_] = replace(paths[id_], surroundings=Surroundings(**facts))
    return paths


def cut_path(path: ObjectPath, event: Event) -> ObjectPath:
    """The part of a whole event's path that belongs to the move whose times `event` has."""
    if event.whole is None:
        return path
    from_us = event.start_us - _HIT_MARGIN_US
    return replace(
        path,
        first_edge="" if is_departure(event) else path.first_edge,
        last_edge="" if is_arrival(event) else path.last_edge,
        hits=tuple(each for each in path.hits if from_us <= each.at_us <= event.end_us),
        heading=path.heading if len(event.moves) == 1 else "",
    )


def _path(event: Event, row: Row, hits: Sequence[PathHit]) -> ObjectPath:
    first, last = row["first_box"], row["last_box"]
    if not event.shows_object:
        return NO_PATH
    boxes = [each for each in (first, event.box, last) if each]
    return ObjectPath(
        first_edge=find_edge(first, boxes) if first else "",
        last_edge=find_edge(last, boxes) if last and not event.still else "",
        hits=tuple(hits),
        heading=find_heading(first, last) if first and last else "",
    )


def find_heading(first: Box, last: Box) -> str:
    """The direction in which an object moved from its first to its last box; empty if none.

    For "closer" and "away" its feet must move too, because a box also grows when its object comes
    out from behind another.
    """
    (x, y, w, h), (last_x, last_y, last_w, last_h) = first, last
    across, down = last_x + last_w / 2 - x - w / 2, last_y + last_h - y - h
    if abs(across) >= max(_MIN_HEADING, abs(down)):
        return "right" if across > 0 else "left"
    if down >= _MIN_MOVE and last_h >= _MIN_GROWTH * h:
        return "closer"
    return "away" if down <= -_MIN_MOVE and h >= _MIN_GROWTH * last_h else ""


def find_edge(box: Box, others: Sequence[Box]) -> str:
    """The edge that a box is near, if the object was further from it at another time."""
    moves = {
        edge: max(_distances(each)[edge] for each in others) - distance
        for edge, distance in _distances(box).items()
        if distance <= _NEAR_EDGE
    }
    return max((e for e in moves if moves[e] >= _MIN_MOVE), key=moves.__getitem__, default="")


def _distances(box: Box) -> dict[str, float]:
    """A box's distance from each edge of the picture, as shares of it.

    That from the top is measured at the feet, as the head of somebody who comes close also reaches
    the top.
    """
    x, y, w, h = box
    return {"left": x, "right": 1 - x - w, "top": (y + h) / 2, "bottom": 1 - y - h}
