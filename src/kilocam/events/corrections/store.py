"""Stores, lists and undoes corrections.

A correction changes the contributions of its event, which is then computed again. So no reader of
events needs to know of corrections, and outputs see an ordinary change or withdrawal.
`contributions.py` does the same to whatever analysis adds to the event later.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import astuple, dataclass
from itertools import pairwise
from uuid import UUID

from kilocam.core import HOUR_US, SECOND_US, CameraKey, Window
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.core.types.object_filters import ObjectFilters
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions, publish_changes
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.kinds.corrections import EventCorrection
from kilocam.events.kinds.event_attributes import ATTRIBUTES
from kilocam.events.partitions import earliest_row_us
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.transactions import event_transaction, fetch_event_rows, locked_transaction
from kilocam.events.types import ResultPage, invalid_cursor
from kilocam.recording.types.place_pattern import PatternGrid, PlacePattern

_SQL = load_queries("kilocam.events.corrections")
_EVENT_SQL = load_event_queries()

MAX_PATTERNS = 100
"""Maximum number of corrected places that one camera remembers; they are passed to each of its
analyses."""
_SAME_PLACE, _MIN_SHARE_IN_PLACE = 0.5, 0.7
_MAX_STEP_US = 30 * SECOND_US
_MAX_RECOUNTED_US = HOUR_US
"""After a correction, crowd and left-object rules are evaluated again for at most this last part of
the event, because writers wait meanwhile."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Correction:
    """What a user has said about an event, and the event as it was then."""

    event_id: str
    camera: str
    detected: str
    """The class that analysis gave."""
    label: str | None
    """The right class; None if the event is dismissed."""
    start_us: int
    end_us: int
    best_us: int
    box: Box
    has_pattern: bool
    """Whether analysis also applies the correction to whatever looks the same at this place."""
    actor: str
    at_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class PlaceSample:
    """What a corrected object's place looked like: a pattern for analysis, and a JPEG for users."""

    at_us: int
    pattern: PlacePattern
    jpeg: bytes


def find_resting_positions(positions: Sequence[TimedBox], box: Box) -> list[TimedBox]:
    """The positions at a box, if the object spent most of its time there; otherwise none.

    Time counts, and not positions, because an object at rest has few of them.
    """
    there = [each for each in positions if iou(each.box, box) >= _SAME_PLACE]
    resting_us = total_us = 0
    for one, following in pairwise(positions):
        step_us = min(following.at_us - one.at_us, _MAX_STEP_US)
        total_us += step_us
        if min(iou(one.box, box), iou(following.box, box)) >= _SAME_PLACE:
            resting_us += step_us
    return there if resting_us >= _MIN_SHARE_IN_PLACE * total_us else []


class CorrectionStore:
    """The corrections of all cameras; methods raise `EventsUnavailable` without the database."""

    def __init__(self, database: TenantDatabase, rules_of: LoadRules) -> None:
        self._database = database
        self._rules_of = rules_of

    async def find(self, key: CameraKey, event_id: str) -> Correction | None:
        """The correction of an event, if it has one."""
        async with event_transaction(self._database, key.tenant) as transaction:
            return await _find(transaction, key, event_id)

    async def preview(self, key: CameraKey, filters: ObjectFilters) -> Sequence[Row]:
        """Preview size and score filters: the newest affected events, and which they would drop."""
        limits = {label: each for label in SEEN_LABELS if any(each := filters.limits_of(label))}
        return await fetch_event_rows(
            self._database, _SQL["left_out"], key.tenant, key.camera, limits
        )

    async def page(self, key: CameraKey, cursor: str | None, limit: int) -> ResultPage[Correction]:
        """A camera's corrections, newest first; raises `InvalidEventRequest` for a bad cursor."""
        after = _parse_cursor(cursor) if cursor else (None, None)
        rows = await fetch_event_rows(
            self._database, _SQL["corrections"], key.tenant, key.camera, None, *after, limit + 1
        )
        items = tuple(map(_correction, rows[:limit]))
        more = f"{items[-1].at_us}.{items[-1].event_id}" if len(rows) > limit else None
        return ResultPage(items=items, next_cursor=more)

    async def picture(self, key: CameraKey, event_id: str) -> bytes | None:
        """The JPEG of a correction with a pattern."""
        rows = await fetch_event_rows(self._database, _SQL["picture"], *key, event_id)
        return rows[0]["picture"] if rows else None

    async def correct(
        self,
        key: CameraKey,
        event_id: str,
        label: str | None,
        *,
        actor: str,
        sample: PlaceSample | None = None,
    ) -> Correction:
        """Give an event another class, or dismiss it. A second call keeps the first sample.

        Raises:
            EventsNotFound: the camera has no such event.
            InvalidEventRequest: analysis gave it this class, or the camera has too many patterns.
        """
        async with locked_transaction(self._database, key) as transaction:
            if before := await _find(transaction, key, event_id):
                if before.label == label:
                    return before
                await transaction.execute(_SQL["change"], key.tenant, event_id, label, actor)
                restored = await _restore(transaction, key, before)
            else:
                await _add(transaction, key, (event_id, label, actor), sample)
                restored = {}
            correction = await _find(transaction, key, event_id)
            assert correction is not None
            if label == correction.detected:
                raise InvalidEventRequest(
                    f"class: the event was detected as {label}: name another class, or undo its "
                    "correction"
                )
            event = (key.tenant, event_id, earliest_row_us([event_id]))
            enrichments = await transaction.fetchval(_SQL["enrichments"], *event)
            await self._rebuild(transaction, key, correction, label, restored)
            if label is None and enrichments:
                await transaction.execute(_SQL["set_aside"], *event, enrichments)
        return correction

    async def undo(self, key: CameraKey, event_id: str) -> None:
        """Undo an event's correction; raises `EventsNotFound` if it has none."""
        async with locked_transaction(self._database, key) as transaction:
            correction = await _find(transaction, key, event_id)
            if correction is None:
                raise no_correction(key, event_id)
            await transaction.execute(_SQL["remove"], key.tenant, event_id)
            restored = await _restore(transaction, key, correction)
            await self._rebuild(transaction, key, correction, correction.detected, restored)

    async def _rebuild(
        self,
        transaction: Transaction,
        key: CameraKey,
        correction: Correction,
        label: str | None,
        restored: Mapping[str, str],
    ) -> None:
        """Compute the event again, with all that depends on its class."""
        events = [correction.event_id]
        await add_contributions(transaction, key.tenant, ContributionKind.DETECTION, [], events)
        if caption := restored.get("description"):
            at = (key.tenant, *events, caption, restored.get("described_by", ""))
            rows = await transaction.fetch(_EVENT_SQL["save_caption"], *at)
            before = [{**row, "description": ""} for row in rows]
            await publish_changes(transaction, key.tenant, before, rows)
        if label is not None:
            since_us = earliest_row_us(events)
            await transaction.execute(_SQL["follow_class"], key.tenant, *events, label, since_us)
        start_us = max(correction.start_us, correction.end_us - _MAX_RECOUNTED_US)
        span = Window(
            tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=correction.end_us + 1
        )
        await apply_rules(transaction, self._rules_of, span, events)


def no_correction(key: CameraKey, event_id: str) -> EventsNotFound:
    """The error for an event without a correction."""
    return EventsNotFound(f"camera {key.camera!r} has no correction of event {event_id!r}")


async def load_corrections_version(transaction: Transaction, tenant: str) -> str:
    """A text that changes with the corrections of a tenant."""
    return str(await transaction.fetchval(_SQL["version"], tenant))


async def load_event_corrections(
    transaction: Transaction, tenant: str
) -> Mapping[str, Sequence[EventCorrection]]:
    """By camera: the corrections that analysis follows, the newest first."""
    by_camera: dict[str, list[EventCorrection]] = defaultdict(list)
    for row in await transaction.fetch(_SQL["followed"], tenant):
        pattern = None
        if row["pattern"] is not None:
            grid = PatternGrid(*row["grid"])
            pattern = PlacePattern(box=tuple(row["box"]), grid=grid, cells=row["pattern"])
        by_camera[row["camera"]].append(
            EventCorrection(
                event_id=row["event_id"],
                label=row["label"],
                made_us=row["made_us"],
                pattern=pattern,
            )
        )
    return by_camera


async def _add(
    transaction: Transaction,
    key: CameraKey,
    said: tuple[str, str | None, str],
    sample: PlaceSample | None,
) -> None:
    event_id, label, actor = said
    place: tuple[object, ...] = (None,) * 5
    if sample is not None:
        count = await transaction.fetchval(_SQL["count_patterns"], key.tenant, key.camera)
        if count >= MAX_PATTERNS:
            raise InvalidEventRequest(
                f"camera {key.camera!r} remembers {MAX_PATTERNS} corrected places: undo some, or "
                "draw an ignored area in their place"
            )
        pattern = sample.pattern
        place = (sample.at_us, pattern.box, pattern.cells, astuple(pattern.grid), sample.jpeg)
    event = (key.tenant, key.camera, event_id, earliest_row_us([event_id]))
    if not await transaction.fetchval(_SQL["add"], *event, label, actor, *place):
        raise EventsNotFound(f"camera {key.camera!r} has no event {event_id!r}")


async def _restore(
    transaction: Transaction, key: CameraKey, correction: Correction
) -> dict[str, str]:
    """Restore an event's original contributions; return the enrichments that were set aside."""
    event, since_us = (key.tenant, correction.event_id), earliest_row_us([correction.event_id])
    empty = dict.fromkeys(ATTRIBUTES, "")
    kept = await transaction.fetchval(_SQL["restore_contributions"], *event, empty, since_us)
    await transaction.execute(_SQL["restore_label"], *event, correction.detected, since_us)
    return dict(kept)


async def _find(transaction: Transaction, key: CameraKey, event_id: str) -> Correction | None:
    row = await transaction.fetchrow(
        _SQL["corrections"], key.tenant, key.camera, event_id, None, None, 1
    )
    return _correction(row) if row else None


def _correction(row: Row) -> Correction:
    return Correction(**{**row, "box": tuple(row["box"])})


def _parse_cursor(text: str) -> tuple[int, str]:
    at, _, event = text.partition(".")
    with suppress(ValueError):
        if at.isdecimal() and len(at) <= 17:
            return int(at), str(UUID(event))
    raise invalid_cursor(text)
