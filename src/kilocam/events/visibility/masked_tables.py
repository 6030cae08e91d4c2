"""The event tables without what masks hide, for every statement that only reads them.

Masks are applied when events are read, so they also hide what was stored before they were drawn.
"""

import math
import re
import time
from collections.abc import Collection, Hashable, Iterable, Mapping
from functools import lru_cache
from itertools import product

from blake3 import blake3

from kilocam.core import format_time
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import insert_fragments, load_queries
from kilocam.core.database.transaction import reading_through
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Point
from kilocam.core.types.rotation import SWITCH_US, RotatedMask, masks_at
from kilocam.core.types.turned_away import drawn_masks, turned_away_times
from kilocam.events.columns import event_fragments
from kilocam.events.visibility.masked_events import GRID, UNSEEN_CLASSES, blurs_plates
from kilocam.fleet.access.added_turns import load_with_added_masks
from kilocam.fleet.rules import load_masks_by_camera

_FRESH_S = 2.0
"""Masks are read again after this time, so that a new mask also applies to work that is running."""
TABLES = ("event", "contribution", "rule_hit", "event_count", "notification")
_SQL = load_queries("kilocam.events.visibility", "masked_tables.sql")
_TABLE = re.compile(rf"(?:\bfrom|\bjoin|,)\s+({'|'.join(TABLES)})\b")
_WRITES = re.compile(r"\b(insert|update|delete)\b")
_PARAMETERS = {
    "masks": "jsonb",  # by camera, for those that can have hidden events: the polygons
    "earlier_masks": "jsonb",  # by rotated camera: a time, and the polygons before it
    "cameras": "text[]",  # those with any mask or blur
    "bounds": "text::box[]",  # for each of `cameras`: a rectangle around its masks
    "blurred_plates": "text[]",
    "turned_cameras": "text[]",
    "turned_times": "text[]",  # for each of `turned_cameras`
    "hashes": "bigint[]",  # `hash_masks` of each camera with a drawn mask
}
_MAX_STATEMENTS = 1024
_MARGIN = 0.001
"""Added around the bounding rectangle of masks; it exceeds the tolerance of Postgres's geometry."""
_FAR = 1000.0


class MaskedTables:
    """Rewrites read-only SQL so that it sees the event tables without what masks hide.

    It is the `TableViews` for one piece of work, and reads the masks when it first needs them.

    Args:
        tenant: whose masks apply.
        unmasked: cameras whose masks do not apply.
        masks: by camera, in place of the stored ones.
    """

    def __init__(
        self,
        tenant: str,
        unmasked: Collection[str] = (),
        masks: Mapping[str, Redactions] | None = None,
    ) -> None:
        self.tenant = tenant
        self._unmasked = unmasked
        self._masks = {camera: hidden for camera, hidden in (masks or {}).items() if hidden}
        self._arguments = _arguments(self._masks)
        self._until_s = -math.inf if masks is None else math.inf

    @property
    def fresh_masks(self) -> Mapping[str, Redactions] | None:
        """Each camera's privacy masks if read recently; None if `load_masks` must read them."""
        return self._masks if time.monotonic() < self._until_s else None

    async def load_masks(self, transaction: Transaction) -> Mapping[str, Redactions]:
        """The masks and blurs that apply, by camera; at a site with those of the central server."""
        if self.fresh_masks is None:
            with reading_through(None):
                own = await load_masks_by_camera(transaction, self.tenant)
                masks = await load_with_added_masks(transaction, self.tenant, own)
            self._masks = {e: masks[e] for e in sorted(masks) if e not in self._unmasked}
            self._arguments = _arguments(self._masks)
            self._until_s = time.monotonic() + _FRESH_S
        return self._masks

    async def cache_key(self, transaction: Transaction) -> Hashable:
        """The masks that apply, as part of a cache key."""
        return tuple((await self.load_masks(transaction)).items())

    async def rewrite(
        self, transaction: Transaction, sql: str, args: tuple[object, ...]
    ) -> tuple[str, tuple[object, ...]]:
        """Put the masking views before a statement. Without any mask it stays as it is."""
        behind_views = _add_views(sql, len(args))
        if behind_views is None or not await self.load_masks(transaction):
            return sql, args
        return behind_views, (*args, *self._arguments)


@lru_cache(maxsize=_MAX_STATEMENTS)
def _add_views(sql: str, argument_count: int) -> str | None:
    """The statement with masking views in place of tables; None if it writes or reads none."""
    code = re.sub("--.*", "", sql)
    if _WRITES.search(code) or not (tables := sorted(set(_TABLE.findall(code)))):
        return None
    views = ", ".join(f"{name} as not materialized ({_SQL[name]})" for name in tables)
    used, views = _expand(views, argument_count)
    return f"with {used}, {views} select * from (\n{sql}\n) shown"  # noqa: S608 - our own SQL


def bind_masks(
    sql: str, args: tuple[object, ...], masks: Mapping[str, Redactions]
) -> tuple[str, tuple[object, ...]]:
    """Fill in the masks of a statement of `masked_tables.sql`; return SQL and arguments."""
    used, statement = _expand(sql, len(args))
    return f"with {used}\n{statement}", (*args, *_arguments(masks))


def hash_masks(camera: str, hidden: Redactions) -> int:
    """A hash of everything that decides whether a box lies behind a camera's drawn masks."""
    text = repr((camera, GRID, _polygons(drawn_masks(hidden)), _earlier_masks(hidden)))
    return int.from_bytes(blake3(text.encode()).digest(8), signed=True)


def _expand(sql: str, argument_count: int) -> tuple[str, str]:
    """A common table expression that declares `_PARAMETERS`, and the SQL that uses them."""
    values = {
        name: f"${number}::{kind}"
        for number, (name, kind) in enumerate(_PARAMETERS.items(), argument_count + 1)
    }
    # The server must learn the type of each parameter, also of one that no view uses.
    used = f"view_parameters as (select {', '.join(values.values())})"
    values["unseen_classes"] = f"'{_array(UNSEEN_CLASSES)}'::text[]"
    sql = insert_fragments(sql, {**event_fragments(), **_SQL})
    values["grid_is_covered"] = " and ".join(
        f"point(x{across}, y{down}) <@ any(polygons)"
        for across, down in product(range(len(GRID)), repeat=2)
    )
    lines = ", ".join(
        f"least(greatest({start} + {size} * {share}::float8, 0), 1) as {start}{number}"
        for start, size in (("x", "width"), ("y", "height"))
        for number, share in enumerate(GRID)
    )
    return used, re.sub(r"@(\w+)", lambda e: f"({values[e[1]]})", sql.replace("@grid_lines", lines))


def _arguments(masks: Mapping[str, Redactions]) -> tuple[object, ...]:
    """The values of `_PARAMETERS`."""
    polygons = {
        camera: tuple(each for each in drawn_masks(own) if not isinstance(each, str))
        for camera, own in masks.items()
    }
    earlier = {camera: found for camera, own in masks.items() if (found := _earlier_masks(own))}
    blurred = [camera for camera, own in masks.items() if blurs_plates(own)]
    turned = {camera: times for camera, own in masks.items() if (times := turned_away_times(own))}
    hiding = {*blurred, *turned, *(camera for camera, own in polygons.items() if own)}
    return (
        {camera: _polygons(polygons[camera]) for camera in hiding},
        earlier,
        list(masks),
        f"{{{';'.join(map(_bounds, polygons.values()))}}}",
        blurred,
        list(turned),
        [
            f"{{{','.join(f'[{format_time(start)},{format_time(end)})' for start, end in times)}}}"
            for times in turned.values()
        ],
        [hash_masks(camera, masks[camera]) for camera, own in polygons.items() if own],
    )


def _bounds(polygons: Redactions) -> str:
    """A rectangle around a camera's present and earlier masks, for a quick test in SQL.

    Without masks it lies far outside the picture.

    It reaches beyond each edge of the picture that a mask touches, because a box outside counts as
    on that edge.
    """
    points = [
        e for each in (*polygons, *masks_at(polygons, 0)) for e in each if not isinstance(e, str)
    ]
    if not points:
        return f"{_FAR},{_FAR},{_FAR},{_FAR}"
    xs, ys = zip(*points, strict=True)
    left, top = (e - _MARGIN if e > _MARGIN else -_FAR for e in (min(xs), min(ys)))
    right, bottom = (e + _MARGIN if e < 1 - _MARGIN else _FAR for e in (max(xs), max(ys)))
    return f"{left},{top},{right},{bottom}"


def _earlier_masks(hidden: Redactions) -> list[str]:
    """For a camera whose rotation was changed: the time of the change, and the masks before it."""
    own = tuple(each for each in drawn_masks(hidden) if not isinstance(each, str))
    changes_us = [each.history.changed_us for each in own if isinstance(each, RotatedMask)]
    if not changes_us:
        return []
    return [format_time(changes_us[-1] + SWITCH_US), _polygons(masks_at(own, 0))]


def _polygons(hidden: Redactions) -> str:
    return _array(
        f"({','.join(map(_point, each))})" for each in hidden if not isinstance(each, str)
    )


def _point(point: Point) -> str:
    return f"({point[0]},{point[1]})"


def _array(elements: Iterable[str]) -> str:
    return f"{{{','.join(f'"{each}"' for each in elements)}}}"
