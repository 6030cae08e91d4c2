"""Joins the incidents of neighbouring cameras, where one visit is the likely cause. Does no I/O."""

from collections.abc import Iterable, Mapping, Sequence

from kilocam.core import group_values
from kilocam.core.names import NamedCamera
from kilocam.events.reports.review.types import IncidentPart

MAX_GROUP = 8
"""Cameras count as neighbours if they share a group of at most this size. Those of a larger group
need not be near each other."""
MAX_PARTS = 4
"""Maximum number of parts in a joined incident, because its card shows a picture of each."""
_MAX_VISIT_US = 180_000_000
"""A longer incident is never joined with a neighbour's: a busy street must not hide the one visit
at the back door."""
_MAX_WALK_US = 30_000_000


def find_neighbours(cameras: Iterable[NamedCamera]) -> dict[str, frozenset[str]]:
    """For each camera, the others that share a small group with it."""
    members = group_values((group, each.id) for each in cameras for group in {*each.groups})
    found: dict[str, frozenset[str]] = {}
    for ids in (each for each in members.values() if len(each) <= MAX_GROUP):
        for id_ in ids:
            found[id_] = found.get(id_, frozenset()) | ({*ids} - {id_})
    return found


def join_neighbours(
    parts: Sequence[IncidentPart], neighbours: Mapping[str, frozenset[str]], limit: int
) -> tuple[list[list[IncidentPart]], int]:
    """Join the incidents of neighbouring cameras into about `limit` incidents, newest first.

    Also returns the number of parts that were used.

    Parts with the same position stay together, because no cursor can point between them.
    """
    incidents: list[list[IncidentPart]] = []
    for number, part in enumerate(parts):
        near = neighbours.get(part.camera, frozenset())
        if near and (joined := next((e for e in incidents if _belongs(part, near, e)), None)):
            joined.append(part)
        elif len(incidents) < limit or part.position == parts[number - 1].position:
            incidents.append([part])
        else:
            return incidents, number
    return incidents, len(parts)


def _belongs(part: IncidentPart, near: frozenset[str], incident: Sequence[IncidentPart]) -> bool:
    return len(incident) < MAX_PARTS and any(
        other.camera in near
        and (other.labels, other.is_seen) == (part.labels, part.is_seen)
        and max(each.end_us - each.start_us for each in (part, other)) <= _MAX_VISIT_US
        and max(part.start_us, other.start_us) - min(part.end_us, other.end_us) <= _MAX_WALK_US
        for other in incident
    )
