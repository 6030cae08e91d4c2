"""Writes the results of analysed windows, alone or several in one transaction.

`write` does this: 1. lock the tenant's part of the partition; 2. save the window as analysed and
update the counts; 3. delete its earlier contributions; 4. add the new ones; 5. rebuild the events
that changed; 6. add the changes to the outbox; 7. apply the camera's rules (`rules/hits.py`); 8.
commit. Events are computed from contributions, so the order and number of writes do not matter.
"""

import logging
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import date
from operator import attrgetter

from kilocam.core import (
    DAY_US,
    MINUTE_US,
    CameraKey,
    Clock,
    ConfigError,
    SystemClock,
    Window,
    check_id,
    subpartitions_of,
    whole_partition,
)
from kilocam.core.bus import StreamPosition
from kilocam.core.database import (
    SYSTEM,
    DatabaseError,
    DatabaseUnavailable,
    NoPartition,
    RowRejected,
    StatementTimeout,
    TenantDatabase,
    TenantUnavailable,
    Transaction,
    UnknownTenant,
)
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import (
    ContributionKind,
    add_contributions,
    load_last_objects,
    replace_contributions,
)
from kilocam.events.kinds.analysis_results import (
    Contribution,
    OfferedWindow,
    ResultDeferred,
    ResultRejected,
    ResumePoint,
    SkippedWindow,
    UnwrittenResults,
    WindowResult,
)
from kilocam.events.partitions import day_of, valid_day, valid_days
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.store.parked_windows import park_windows
from kilocam.events.store.unstorable_windows import UnstorableWindows
from kilocam.events.store.window_folding import unfold_windows
from kilocam.events.store.window_rows import (
    SavedWindow,
    replace_windows,
    save_new_windows,
    save_skipped_windows,
)
from kilocam.events.store.write_groups import WriteGroups
from kilocam.events.transactions import (
    locked_storage_transaction,
    use_custom_plans,
)

_SQL = load_event_queries()

_log = logging.getLogger(__name__)

_INVALID_DATE = "the window's date is before 1970 or after 2999: check the camera's clock"
_RECENT_US = 70 * MINUTE_US
"""A resuming analyst loads the stored windows and objects of this last time. The queue keeps
windows for an hour, so older ones are not delivered again."""

_write_order = attrgetter("partition", "window.camera", "window.start_us")
"""The order in which one tenant's windows are written."""

FindCameras = Callable[[Transaction, str, Sequence[str]], Awaitable[Sequence[str]]]
"""Finds which of a tenant's cameras have drawn rules, so that no rules are loaded for the
others."""


class WindowWriter:
    """Writes analysis results of one pipeline version; calls can be repeated."""

    def __init__(
        self,
        database: TenantDatabase,
        version: str,
        clock: Clock | None = None,
        rules_of: LoadRules | None = None,
        with_rules: FindCameras | None = None,
        *,
        parks: bool = True,
    ) -> None:
        """With `parks`, skipped windows wait in the home shard while their tenant's is down."""
        self._parks = parks
        self._database = database
        self._version = version
        self._rules_of = rules_of
        self._with_rules = with_rules
        self._clock = clock or SystemClock()
        self._unstorable = UnstorableWindows(database, self._clock)
        self._groups = WriteGroups(self._replace_group)
        self._members: set[tuple[int, str]] = set()
        self._cameras: dict[tuple[str, str], int] = {}
        """For each tenant and camera, the time last written to the table of known cameras."""
        self.missing_tenant_count = 0
        """Number of windows that were not stored because their tenant is deleted."""
        self.refused_count = 0
        """Number of skipped windows that can never be stored: the date or a value is invalid."""

    async def is_database_ready(self) -> bool:
        """Whether the control process has created the tenants' schemas and today's partitions."""
        table = f"window_state_{day_of(self._clock.wall_us()):%Y%m%d}"
        async with self._database.for_tenant(SYSTEM) as transaction:
            return bool(await transaction.fetchval(_SQL["has_day"], table))

    async def write(self, result: WindowResult) -> None:
        """Replace the result and the contributions of a window in one transaction.

        Raises:
            ResultDeferred: the tenant or the partition does not exist yet.
            ResultRejected: the window can never be stored.
            DatabaseError: nothing can be stored at the moment.
        """
        tenant, day = result.window.tenant, valid_day(result.window.start_us)
        if day is None:
            raise ResultRejected(_INVALID_DATE)
        try:
            async with self._locked_transaction(tenant, [result]) as transaction:
                saved = await replace_windows(transaction, [result])
                await self._add_objects(transaction, tenant, saved)
        except UnknownTenant:
            self._unstorable.tenant_missing(tenant)
            self.missing_tenant_count += 1
        except TenantUnavailable as error:
            raise self._unstorable.tenant_away(tenant, error) from error
        except NoPartition:
            # The events of its objects may begin on another day.
            starts_us = [result.window.start_us, *(each.first_us for each in result.objects)]
            await self._unstorable.days_missing(valid_days(starts_us))
        except (RowRejected, ConfigError) as error:
            raise ResultRejected(str(error)) from error
        except DatabaseUnavailable, StatementTimeout:
            raise
        except DatabaseError as error:
            self._unstorable.write_failed(result.window, error)
        else:
            self._unstorable.clear(tenant, day, result.window)

    async def write_all(self, results: Sequence[WindowResult]) -> None:
        """As `write` for each result of one tenant; concurrent calls share a transaction."""
        if not await self._groups.write(results):
            for result in results:  # written one by one, each gets its own error
                await self.write(result)

    async def write_many(self, results: Sequence[WindowResult]) -> UnwrittenResults:
        """Write many new windows quickly, with one transaction per tenant and day.

        Returns two lists. The windows of the first have to be written one by one, because they are
        known already or one of their group failed. Those of the second have to be passed in again
        later, because their tenant's database is unavailable.

        Raises:
            DatabaseError: no window could be stored.
        """
        groups, alone = _by_day(results)
        later: list[WindowResult] = []
        failure: DatabaseError | None = None
        for (tenant, _), group in groups:
            try:
                known = await self._save_new(tenant, group)
            except TenantUnavailable:
                alone += group
            except (DatabaseUnavailable, StatementTimeout) as error:
                failure = error
                later += group
            except DatabaseError, ConfigError:
                alone += group  # written one by one, each gets its own error
            else:
                alone += known
        if failure is not None and len(later) == len(results):
            raise failure
        return alone, later

    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Store the objects that the second detector found in a window, beside those of the first.

        They count as a window that starts 1 µs later, so neither result replaces the other.

        Raises:
            ResultRejected: they can never be stored.
            DatabaseError: nothing can be stored at the moment.
        """
        window = replace(window, start_us=window.start_us + 1)
        async with locked_storage_transaction(self._database, window.key) as transaction:
            await replace_contributions(transaction, window, ContributionKind.DETECTION, objects)
            if self._rules_of is not None:
                touched = sorted(each.event_id for each in objects)
                await apply_rules(transaction, self._rules_of, window, touched)

    async def skip(self, windows: Sequence[SkippedWindow]) -> list[SkippedWindow]:
        """Count windows as skipped, each once, with one transaction per tenant and day.

        Returns the windows that cannot be stored yet; pass them in again. Windows that can never be
        stored are counted in `missing_tenant_count` and `refused_count`.

        Raises:
            DatabaseError: no window could be stored.
        """
        groups, undated = _by_day(windows)
        later: list[SkippedWindow] = []
        failure: DatabaseError | None = None
        for (tenant, day), group in groups:
            try:
                self.refused_count += await self._skip_group(tenant, day, group)
            except ResultDeferred:
                later += group
            except DatabaseError as error:
                failure = error
                later += group
        if failure is not None and len(later) == len(windows) - len(undated):
            raise failure
        self.refused_count += len(undated)
        return later

    async def save_checkpoints(self, positions: Mapping[int, StreamPosition]) -> None:
        """Save that all windows up to these positions are finished, by partition."""
        texts = [str(position) for position in positions.values()]
        async with self._database.for_tenant(SYSTEM) as transaction:
            await transaction.execute(
                _SQL["put_checkpoint"], SYSTEM, self._version, list(positions), texts
            )

    async def load_checkpoint(self, partition: int) -> ResumePoint:
        """The saved checkpoint of a partition or subpartition."""
        whole = whole_partition(partition)
        related = [whole, *subpartitions_of(whole)]
        async with self._database.for_tenant(SYSTEM) as transaction:
            rows = await transaction.fetch(_SQL["checkpoint"], SYSTEM, related, self._version)
            members = await transaction.fetch(_SQL["members"], SYSTEM, whole)
        saved = {row["partition"]: StreamPosition.parse(row["position"]) for row in rows}
        position = resume_position(partition, saved)
        settled: set[tuple[CameraKey, int]] = set()
        objects: dict[CameraKey, list[Contribution]] = {}
        since_us = self._clock.wall_us() - _RECENT_US
        for row in members:
            try:
                async with self._database.for_tenant(tenant := row["member"]) as transaction:
                    settled |= await self._settled(transaction, tenant, whole, position)
                    objects |= await load_last_objects(transaction, tenant, whole, since_us)
            except UnknownTenant, TenantUnavailable:
                continue  # deleted; or away, and then its newest windows are offered again
        return ResumePoint(
            position=position,
            windows=frozenset(each for each in settled if each[0].is_in(partition)),
            objects={key: each for key, each in objects.items() if key.is_in(partition)},
        )

    async def _settled(
        self, transaction: Transaction, tenant: str, partition: int, position: StreamPosition | None
    ) -> set[tuple[CameraKey, int]]:
        since_us = self._clock.wall_us() - _RECENT_US
        after = (-1, -1) if position is None else (position.epoch, position.sequence)
        rows = await transaction.fetch(
            _SQL["settled"], tenant, partition, self._version, since_us, *after
        )
        return {(CameraKey(tenant, row["camera"]), row["start_us"]) for row in rows}

    async def _register_tenant(self, partition: int, tenant: str) -> None:
        """Save that a partition has windows of this tenant, before the first one is stored."""
        check_id("tenant", tenant)  # the next owner of the partition reads it back
        async with self._database.for_tenant(SYSTEM) as transaction:
            await transaction.execute(_SQL["put_member"], SYSTEM, partition, tenant)
        self._members.add((partition, tenant))

    async def _replace_group(self, results: Sequence[WindowResult]) -> bool:
        """Write new and known windows of a tenant; False if one of them cannot be stored."""
        tenant = results[0].window.tenant
        latest = {(_write_order(each), each.version): each for each in results}
        ordered = sorted(latest.values(), key=_write_order)
        days = [valid_day(each.window.start_us) for each in ordered]
        if None in days:
            return False
        try:
            async with self._locked_transaction(tenant, ordered) as transaction:
                new, known = await save_new_windows(transaction, ordered)
                written = await replace_windows(transaction, known)
                written += [(each, ()) for each in new]
                await self._add_objects(transaction, tenant, written)
        except TenantUnavailable:
            return False
        except DatabaseUnavailable, StatementTimeout:
            raise
        except DatabaseError, ConfigError:
            return False
        for each, day in zip(ordered, days, strict=True):
            assert day is not None
            self._unstorable.clear(tenant, day, each.window)
        return True

    async def _save_new(self, tenant: str, group: Sequence[WindowResult]) -> list[WindowResult]:
        """Save new windows; returns the known ones, which stay unchanged."""
        ordered = sorted(group, key=_write_order)
        async with self._locked_transaction(tenant, ordered) as transaction:
            new, known = await save_new_windows(transaction, ordered)
            if saved := [each for each in new if each.objects or _has_missed(each)]:
                await use_custom_plans(transaction)  # planning costs little for this many rows
                await self._add_objects(transaction, tenant, [(each, []) for each in saved])
        return known

    async def _add_objects(
        self, transaction: Transaction, tenant: str, saved: Sequence[SavedWindow]
    ) -> None:
        """Add the contributions of saved windows to their events, and apply the drawn rules."""
        added = [(result.window, each) for result, _ in saved for each in result.objects]
        all_lost = {event for _, lost in saved for event in lost}
        await add_contributions(transaction, tenant, ContributionKind.DETECTION, added, all_lost)
        has_missed = any(_has_missed(result) for result, _ in saved)
        if self._rules_of is None or not (added or all_lost or has_missed):
            return
        cameras: Sequence[str] = sorted({result.window.camera for result, _ in saved})
        if self._with_rules is not None:
            cameras = await self._with_rules(transaction, tenant, cameras)
        for result, lost in saved:
            if result.window.camera in cameras:
                touched = sorted({*lost, *(each.event_id for each in result.objects)})
                await apply_rules(
                    transaction, self._rules_of, result.window, touched, result.pictures
                )

    async def _skip_group(self, tenant: str, day: date, group: Sequence[SkippedWindow]) -> int:
        """Save skipped windows; returns how many can never be stored."""
        try:
            ordered = sorted(group, key=_write_order)
            async with self._locked_transaction(tenant, ordered) as transaction:
                await save_skipped_windows(transaction, ordered)
        except UnknownTenant:
            self._unstorable.tenant_missing(tenant)
            self.missing_tenant_count += len(group)
        except TenantUnavailable:
            if not self._parks:
                raise
            await park_windows(self._database, tenant, group)
        except NoPartition:
            try:
                await self._unstorable.days_missing([day])
            except ResultRejected as error:
                return _log_refused(group, error)
        except (RowRejected, ConfigError) as error:
            if len(group) == 1:
                return _log_refused(group, error)
            half = len(group) // 2  # find the invalid window, store the others
            refused = await self._skip_group(tenant, day, group[:half])
            return refused + await self._skip_group(tenant, day, group[half:])
        else:
            self._unstorable.clear(tenant, day)
        return 0

    @asynccontextmanager
    async def _locked_transaction(
        self, tenant: str, windows: Sequence[OfferedWindow]
    ) -> AsyncIterator[Transaction]:
        """A transaction that locks the tenant's part of the partitions and unfolds the windows."""
        partitions = sorted({whole_partition(each.partition) for each in windows})
        for partition in partitions:
            if (partition, tenant) not in self._members:
                await self._register_tenant(partition, tenant)
        cameras = self._cameras_to_update(windows)
        async with self._database.for_tenant(tenant) as transaction:
            await transaction.execute(_SQL["hold"], tenant, partitions)
            await unfold_windows(transaction, tenant, windows)
            if cameras:
                ids, last = [key.camera for key in cameras], list(cameras.values())
                await transaction.execute(_SQL["put_cameras"], tenant, ids, last)
            yield transaction
        self._cameras.update(cameras.items())

    def _cameras_to_update(self, windows: Iterable[OfferedWindow]) -> dict[CameraKey, int]:
        """The cameras that offer their first window of a day, each with that window's time.

        The table of known cameras is updated only then, not at each window.
        """
        news: dict[CameraKey, int] = {}
        for offered in windows:
            window = offered.window
            last_us = self._cameras.get((window.tenant, window.camera), -1)
            if window.start_us // DAY_US > last_us // DAY_US:
                news[window.key] = max(window.start_us, news.get(window.key, 0))
        return news


def resume_position[Position: (StreamPosition, int)](
    partition: int, saved: Mapping[int, Position]
) -> Position | None:
    """The furthest saved checkpoint that applies to a partition or subpartition; None without.

    A partition's checkpoint applies to its subpartitions. If all subpartitions have one, the
    earliest applies to the partition.
    """
    known = [saved[each] for each in (partition, whole_partition(partition)) if each in saved]
    parts = subpartitions_of(partition)
    if parts and all(part in saved for part in parts):
        known.append(min(saved[part] for part in parts))
    return max(known, default=None)


def _by_day[Offered: OfferedWindow](
    windows: Iterable[Offered],
) -> tuple[list[tuple[tuple[str, date], list[Offered]]], list[Offered]]:
    """Group windows by tenant and day, sorted so; also return those with an invalid date."""
    groups: dict[tuple[str, date], list[Offered]] = defaultdict(list)
    undated: list[Offered] = []
    for each in windows:
        day = valid_day(each.window.start_us)
        (undated if day is None else groups[each.window.tenant, day]).append(each)
    return sorted(groups.items(), key=lambda item: item[0]), undated


def _log_refused(group: Sequence[SkippedWindow], error: Exception) -> int:
    first = group[0].window
    _log.warning(
        "%d skipped windows of tenant %r, from %d on, cannot be counted: %s",
        len(group),
        first.tenant,
        first.start_us,
        error,
    )
    return len(group)


def _has_missed(result: WindowResult) -> bool:
    return any(each.missed for each in result.pictures)
