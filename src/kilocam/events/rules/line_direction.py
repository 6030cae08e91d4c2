"""Keeps the stored crossings of a line right when its sides "in" and "out" are swapped."""

import math
from collections.abc import Mapping
from typing import Any

from kilocam.core import CameraKey
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import Line, parse_rule
from kilocam.events.columns import load_event_queries

_SQL = load_queries("kilocam.events.rules")
_EVENT_SQL = load_event_queries()
_OPPOSITE_COSINE = -0.9
"""A changed line counts as reversed if the cosine between old and new is below this, about 155
degrees. A line that is turned less was drawn anew, and its old counts stay."""


async def follow_line_direction(
    key: CameraKey,
    name: str,
    transaction: Transaction,
    before: Mapping[str, Any],
    after: Mapping[str, Any],
) -> None:
    """Swap the directions of a rule's crossings if its line now points the other way.

    Call it in the transaction that changes the definition; `Any`: JSON.
    """
    if not before["kind"] == after["kind"] == "line":
        return
    old, new = parse_rule(name, before).test, parse_rule(name, after).test
    if isinstance(old, Line) and isinstance(new, Line) and _are_opposed(old, new):
        await transaction.execute(_EVENT_SQL["hold"], key.tenant, [key.partition])
        await transaction.execute(_SQL["swap_directions"], *key, name)


def _are_opposed(one: Line, other: Line) -> bool:
    """Whether two lines point in nearly opposite directions; a swapped line may also have moved."""
    old, new = ([b - a for a, b in zip(e.first, e.second, strict=True)] for e in (one, other))
    return math.sumprod(old, new) < _OPPOSITE_COSINE * math.hypot(*old) * math.hypot(*new)
