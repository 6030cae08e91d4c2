"""The queue of backfills for analysts: selects the next range and stores its results.

A range is stored in one transaction: its events, the analysed classes and the progress of the
request. If an analyst crashes, nothing is stored. If two analysts work on the same range, the
second result is ignored.

A range that is not over yet is analysed as far as it goes, and again after its end. The second
result replaces the first.
"""

from bisect import bisect_left
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from operator import itemgetter

from kilocam.core import CameraKey, Clock, Window
from kilocam.core.database import (
    DatabaseUnavailable,
    Row,
    TenantDatabase,
    Transaction,
    UnknownTenant,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.operations import OperationStore
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import SEEN_LABELS, UNKNOWN
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.backfill.requests import BACKFILL_KIND, read_scope, scope_parameters
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.kinds.analysis_results import BackfillRange, BackfillResult, Contribution
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.search.query_parser import similar_labels
from kilocam.events.store.enrichment_progress import note_backfilled
from kilocam.events.transactions import locked_storage_transaction

_SQL = load_queries("kilocam.events.backfill")

LIVE_ANALYSIS_DELAY_US = 30_000_000
"""Live analysis has usually finished a range this long after its end."""
SAME_OBJECT_US = 250_000
STILL_US = 35_000_000
"""Still objects are reported every 30 s."""
SAME_OBJECT_OVERLAP = 0.5


class BackfillQueue:
    """Selects ranges and stores their results.

    Every call may raise `DatabaseError` and can be repeated.
    """

    def __init__(
        self, database: TenantDatabase, clock: Clock, rules_of: LoadRules | None = None
    ) -> None:
        self._database = database
        self._clock = clock
        self._rules_of = rules_of
        self._last = ""
        """The tenant of the last range."""
        self._begun: set[tuple[str, str, int]] = set()
        """Request, camera and start of the unfinished ranges that were handed out."""

    async def next(self, partitions: Collection[int]) -> BackfillRange | None:
        """The next range of a camera in these partitions; tenants take turns."""
        tenants: set[str] = set()
        for shard in self._database.shard_names:
            with suppress(DatabaseUnavailable):  # it holds up only its own tenants
                rows = await OperationStore(self._database).due(shard, [BACKFILL_KIND])
                tenants.update(row["tenant"] for row in rows)
        for tenant in sorted(tenants, key=lambda each: (each <= self._last, each)):
            with suppress(UnknownTenant, DatabaseUnavailable):
                if found := await self._next_of(tenant, partitions):
                    self._last = tenant
                    return found
        return None

    async def _next_of(self, tenant: str, partitions: Collection[int]) -> BackfillRange | None:
        over_us = self._clock.wall_us() - SPAN_US - LIVE_ANALYSIS_DELAY_US
        async with self._database.for_tenant(tenant) as transaction:
            for row in await transaction.fetch(_SQL["open_requests"], tenant):
                parameters = scope_parameters(tenant, read_scope(row))
                found = await transaction.fetchrow(
                    _SQL["next_range"], *parameters, list(partitions), over_us
                )
                if found is None:
                    rows = await transaction.fetch(
                        _SQL["unfinished_ranges"], *parameters, list(partitions), over_us
                    )
                    found = self._choose_unfinished(row["id"], rows, over_us)
                if found is not None:
                    await transaction.execute(_SQL["begin_request"], tenant, row["id"])
                    key = CameraKey(tenant, found["camera"])
                    loaded = await _load_range(transaction, key, row, found)
                    return replace(loaded, is_unfinished=loaded.start_us >= over_us)
                if not await transaction.fetchval(_SQL["count_ranges"], *parameters):
                    await transaction.execute(_SQL["end_request"], tenant, row["id"])
        return None

    def _choose_unfinished(self, request: str, rows: Sequence[Row], over_us: int) -> Row | None:
        self._begun = {each for each in self._begun if each[2] >= over_us}
        for row in rows:
            if (name := (request, row["camera"], row["start_us"])) not in self._begun:
                self._begun.add(name)
                return row
        return None

    async def save_result(
        self, backfill_range: BackfillRange, result: BackfillResult
    ) -> list[tuple[Window, Contribution]] | None:
        """Store the objects found in a range and mark it as analysed, in one transaction.

        Returns the new ones, or None if another analyst has stored the range.

        Raises:
            ResultRejected: the result can never be stored.
        """
        key, labels = backfill_range.key, sorted(backfill_range.labels)
        at = (key.tenant, key.camera, backfill_range.start_us)
        async with locked_storage_transaction(self._database, key) as transaction:
            if backfill_range.is_unfinished:
                is_owed = await transaction.fetchval(_SQL["is_owed"], *at, labels)
                return await self._replace(transaction, backfill_range, result) if is_owed else None
            if not await transaction.fetchval(_SQL["mark_analysed"], *at, labels):
                return None
            await transaction.execute(_SQL["delete_finished_range"], *at)
            new = await self._replace(transaction, backfill_range, result)
            opened = len({each.event_id for _, each in new if each.opens})
            await transaction.execute(
                _SQL["add_progress"],
                key.tenant,
                backfill_range.backfill,
                result.looked,
                result.unreadable,
                opened,
                result.cost_us,
            )
        return new

    async def _replace(
        self, transaction: Transaction, backfill_range: BackfillRange, result: BackfillResult
    ) -> list[tuple[Window, Contribution]]:
        """Replace the results of an earlier backfill by the new objects, and return these."""
        (tenant, camera), labels = backfill_range.key, sorted(backfill_range.labels)
        span = (tenant, camera, backfill_range.start_us, backfill_range.end_us)
        kinds = sorted({each for label in labels for each in _labels_of_same_object(label)})
        new = exclude_known_objects(
            result.objects, await transaction.fetch(_SQL["live_objects"], *span, kinds)
        )
        lost = await transaction.fetch(_SQL["delete_earlier_results"], *span, labels)
        before = [row["id"] for row in lost]
        touched = await add_contributions(
            transaction, tenant, ContributionKind.BACKFILL, new, before
        )
        if new:
            await note_backfilled(transaction, backfill_range, self._clock.wall_us())
        if self._rules_of is not None:
            window = Window(
                tenant=tenant,
                camera=camera,
                start_us=backfill_range.start_us,
                end_us=backfill_range.end_us,
            )
            await apply_rules(transaction, self._rules_of, window, touched)
        return new


async def _load_range(
    transaction: Transaction, key: CameraKey, request: Row, found: Row
) -> BackfillRange:
    start_us = found["start_us"]
    end_us = start_us + SPAN_US
    rows = await transaction.fetch(
        _SQL["windows_to_analyse"], key.tenant, key.camera, start_us, end_us
    )
    return BackfillRange(
        backfill=request["id"],
        key=key,
        start_us=start_us,
        end_us=end_us,
        labels=frozenset(found["labels"]),
        windows=tuple(
            Window(
                tenant=key.tenant, camera=key.camera, start_us=row["start_us"], end_us=row["end_us"]
            )
            for row in rows
        ),
    )


def exclude_known_objects(
    found: Sequence[tuple[Window, Contribution]], live: Sequence[Row]
) -> list[tuple[Window, Contribution]]:
    """Remove objects that live analysis found at the same place and time, with any similar label.

    Live analysis found them if a class was enabled within the range, or if it confused two classes.
    """
    positions = _positions(live)
    still = _positions([row for row in live if row["still"]])
    return [
        (window, contribution)
        for window, contribution in found
        if not (
            _is_known(contribution, positions, SAME_OBJECT_US)
            or (contribution.still and _is_known(contribution, still, STILL_US))
        )
    ]


_Position = tuple[int, str, Box]


def _positions(rows: Sequence[Row]) -> list[_Position]:
    return sorted((at, row["label"], box) for row in rows for at, _, box in row["sights"])


def _labels_of_same_object(label: str) -> tuple[str, ...]:
    return SEEN_LABELS if label == UNKNOWN else similar_labels(label)


def _is_known(contribution: Contribution, positions: Sequence[_Position], within_us: int) -> bool:
    kinds = _labels_of_same_object(contribution.label)
    for mine in contribution.boxes:
        first = bisect_left(positions, mine.at_us - within_us, key=itemgetter(0))
        for at, label, box in islice(positions, first, None):
            if at > mine.at_us + within_us:
                break
            if label in kinds and iou(box, mine.box) > SAME_OBJECT_OVERLAP:
                return True
    return False
