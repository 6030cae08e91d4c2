"""The facts of a story: its events, where its main object came from, and what it crossed."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.kinds.sounds import ALARMING_SOUNDS
from kilocam.events.search.ranking import fetch_events
from kilocam.events.transactions import event_transaction, use_custom_plans
from kilocam.events.types import Event
from kilocam.fleet.documents import list_documents
from kilocam.fleet.rules import RuleTitle

_SQL = load_queries("kilocam.events.reports.story")

_MAX_HITS = 3
_MAX_RECOGNISED = 5
_NEAR_EDGE = 0.12
"""Pictures are analysed up to 2 s apart, so an object is seldom seen on the edge itself."""
_MIN_MOVE = 0.1
"""Both are shares of the picture."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PathHit:
    """The first hit of a drawn rule in one direction."""

    title: str
    kind: str
    direction: str
    at_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectPath:
    """How an object moved. An edge is `left`, `right`, `top`, `bottom`, or empty if unknown."""

    first_edge: str = ""
    last_edge: str = ""
    hits: tuple[PathHit, ...] = ()


NO_PATH = ObjectPath()


@dataclass(frozen=True, slots=True, kw_only=True)
class StoryFacts:
    """What is told of an incident."""

    events: tuple[Event, ...] = ()
    """The main one, and then the best of each further class and camera."""
    path: ObjectPath = NO_PATH
    """Of the main one."""
    several: tuple[str, ...] = ()
    """The classes of which two were in view at once. Others may be one object seen twice."""
    recognised: tuple[Event, ...] = ()
    """Further events with a sound, a state or a face."""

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
        """`starts` has `start_us` of events by id; `sees` tells the cameras that count."""
        between = {id_: (start_us, start_us) for id_, start_us in starts.items()}
        async with event_transaction(self.database, tenant) as transaction:
            events = await fetch_events(transaction, tenant, between)
            await use_custom_plans(transaction)
            return await load_paths(transaction, tenant, [e for e in events if sees(e.camera)])


async def load_paths(
    transaction: Transaction, tenant: str, events: Sequence[Event]
) -> dict[str, ObjectPath]:
    """The paths of those events that are objects, by id; it takes two queries at most."""
    objects = {each.id: each for each in events if each.shows_object}
    if not objects:
        return {}
    wanted = ((e.id, e.camera, e.start_us, e.end_us) for e in objects.values())
    ids, cameras, starts, ends = zip(*wanted, strict=True)
    rows = await transaction.fetch(
        _SQL["paths"], tenant, ids, cameras, starts, ends, _MAX_HITS, min(starts), max(ends)
    )
    named = [(f"{objects[e['event']].camera}/{e['rule']}", e) for e in rows if e["rule"]]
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
    return {row["event"]: _path(objects[row["event"]], row, hits[row["event"]]) for row in rows}


def _path(event: Event, row: Row, hits: Sequence[PathHit]) -> ObjectPath:
    first, last = row["first_box"], row["last_box"]
    boxes = [each for each in (first, event.box, last) if each]
    return ObjectPath(
        first_edge=find_edge(first, boxes) if first else "",
        last_edge=find_edge(last, boxes) if last and not event.still else "",
        hits=tuple(hits),
    )


def find_edge(box: Box, others: Sequence[Box]) -> str:
    """The edge that a box is near, if the object was further from it at another time."""
    moves = {
        edge: max(_distances(each)[edge] for each in others) - distance
        for edge, distance in _distances(box).items()
        if distance <= _NEAR_EDGE
    }
    return max((e for e in moves if moves[e] >= _MIN_MOVE), key=moves.__getitem__, default="")


def _distances(box: Box) -> dict[str, float]:
    """The top counts from the feet: the head of somebody who comes close also reaches it."""
    x, y, w, h = box
    return {"left": x, "right": 1 - x - w, "top": (y + h) / 2, "bottom": 1 - y - h}
