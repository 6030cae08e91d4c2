"""Backfill requests: analyse old footage again for classes that were disabled.

A request is an operation, which has its state and key, with a row of `backfill` for its scope.
Analysts work on it range by range (`queue.py`). They skip ranges in which the classes were already
analysed (`disabled_classes.py`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from typing import Any

from kilocam.core import HOUR_US, CameraKey, Span, merge_spans
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.operations import NewOperation, OperationState, insert_operation
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.backfill.missing_windows import (
    EXACT_HOURS,
    MAX_WAIT_US,
    find_missing_windows,
    find_missing_within_hours,
    read_missing_times,
)
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.transactions import event_transaction, fetch_event_rows

_SQL = load_queries("kilocam.events.backfill")

BACKFILL_KIND = "look_again"
MAX_OPEN_REQUESTS = 20
"""Queued and running requests of a tenant."""
SAMPLED_SPANS = 300
"""Ranges whose windows are counted for an estimate; the rest is extrapolated."""
DEFAULT_KEY_FRAME_COST_US = 20_000.0
"""CPU time to analyse a key frame, if none was measured."""
WHOLE_WINDOW_FACTOR = 4.0
"""Cost of a whole window relative to a key frame, if none was measured."""
COMMON_CLASSES, COMMON_SHARE, RARE_SHARE = frozenset({"person", "car"}), 0.7, 0.1
"""Share of windows with changes that show the requested class and need full analysis. Most moving
objects are people and cars."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UnanalysedTime:
    """Windows that were skipped although something may have moved, or a time without windows."""

    start_us: int
    end_us: int
    cause: str
    """A `SkipReason`; without windows `waiting` while live analysis may come, else `missed`."""
    skipped_us: int | None = None
    """How much of it was skipped; None without windows."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillScope:
    """The classes (labels), cameras and time [from, to) of a backfill."""

    labels: tuple[str, ...]
    from_us: int
    to_us: int
    cameras: tuple[str, ...] = ()
    """Empty: all."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillEstimate:
    """The estimated work of a backfill."""

    stretches: int
    """Ranges of five minutes of a camera in which some of the classes were not analysed."""
    windows: int
    """Windows in these ranges."""
    looks: int
    """Windows that the detector has to analyse again."""
    core_s: float
    wall_s: float
    basis: str
    """The source of the time estimate."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Backfill:
    """A request with its progress."""

    id: str
    state: OperationState
    progress: float
    error: str | None
    scope: BackfillScope
    plan: BackfillEstimate
    stretches: int
    """Ranges analysed so far."""
    looked: int
    unreadable: int
    """Windows whose footage is missing or damaged, or that crashed the analysis process."""
    events: int
    cost_us: int
    created_us: int
    updated_us: int

    @property
    def remaining_s(self) -> float | None:
        """Estimated remaining time from the cost so far; None if the request is finished."""
        if self.state not in (OperationState.QUEUED, OperationState.RUNNING):
            return None
        done, plan = self.stretches, self.plan
        core_s = self.cost_us / 1e6 / done if done else plan.core_s / plan.stretches
        share = plan.core_s / plan.wall_s if plan.wall_s else 1.0
        return round(max(0, plan.stretches - done) * core_s / share, 1)


@dataclass(frozen=True, slots=True, kw_only=True)
class DisabledClassSpan:
    """A time in which a class was not analysed on a camera."""

    camera: str
    label: str
    start_us: int
    end_us: int


class BackfillRequestStore:
    """Creates and reads backfill requests. The first argument is the tenant.

    Args:
        database: the tenants' database.
        share: of a CPU core that analysts spend on backfills.
    """

    def __init__(self, database: TenantDatabase, share: float) -> None:
        self._database = database
        self._share = share

    async def estimate(self, tenant: str, scope: BackfillScope) -> BackfillEstimate:
        """Estimate the work of a backfill without starting it."""
        async with event_transaction(self._database, tenant) as transaction:
            parameters = scope_parameters(tenant, scope)
            stretches = await transaction.fetchval(_SQL["count_ranges"], *parameters)
            if not stretches:
                return _NOTHING
            sample = await transaction.fetchrow(
                _SQL["sample_ranges"], *parameters, SPAN_US, SAMPLED_SPANS
            )
            before = await transaction.fetchrow(_SQL["earlier_cost"], tenant, list(scope.labels))
        assert sample is not None
        moving = COMMON_SHARE if COMMON_CLASSES & set(scope.labels) else RARE_SHARE
        return estimate_cost(stretches, sample, before or {}, moving=moving, share=self._share)

    async def create(
        self, tenant: str, scope: BackfillScope, *, key: str | None = None
    ) -> Backfill:
        """Start a backfill; the same `key` again returns the same request.

        Raises:
            InvalidEventRequest: the key belongs to another request, or too many requests are open.
        """
        plan = await self.estimate(tenant, scope)
        # A key's earlier request is compared by its scope, so the fingerprint only names the kind.
        new = NewOperation(
            BACKFILL_KIND,
            title=", ".join(scope.labels),
            cameras=scope.cameras,
            role="operator",
            key=key,
            fingerprint=BACKFILL_KIND,
        )
        async with event_transaction(self._database, tenant) as transaction:
            open_count = len(await transaction.fetch(_SQL["open_requests"], tenant))
            id_ = (await insert_operation(transaction, tenant, new)).id
            await transaction.execute(_SQL["delete_old_requests"], tenant)
            is_new = await transaction.fetchval(
                _SQL["create_request"],
                tenant,
                id_,
                list(scope.cameras),
                list(scope.labels),
                scope.from_us,
                scope.to_us,
                asdict(plan),
            )
            if is_new and not plan.stretches:
                await transaction.execute(_SQL["end_request"], tenant, id_)
            elif is_new and open_count >= MAX_OPEN_REQUESTS:
                raise InvalidEventRequest(
                    f"{open_count} backfill requests are still open: "
                    "wait for one to finish, or cancel one"
                )
            request = await _one(transaction, tenant, id_)
        if request.scope != scope:
            raise InvalidEventRequest(
                f"the key {key!r} was used for another request: choose a new one"
            )
        return request

    async def get(self, tenant: str, id_: str) -> Backfill:
        """One request.

        Raises:
            EventsNotFound: no request has this id, or it was deleted after 30 days.
        """
        async with event_transaction(self._database, tenant) as transaction:
            return await _one(transaction, tenant, id_)

    async def disabled_classes(
        self, tenant: str, cameras: Sequence[str], from_us: int, to_us: int
    ) -> tuple[DisabledClassSpan, ...]:
        """When classes were not analysed on some cameras, in steps of five minutes."""
        rows = await fetch_event_rows(
            self._database,
            _SQL["disabled_class_spans"],
            tenant,
            list(cameras),
            from_us - SPAN_US,
            to_us,
            SPAN_US,
        )
        return tuple(DisabledClassSpan(**row) for row in rows)

    async def missing_windows(
        self, tenant: str, cameras: Sequence[str], from_us: int, now_us: int
    ) -> Mapping[str, Sequence[Span]]:
        """When some cameras have no stored window, in order of time."""
        async with event_transaction(self._database, tenant) as transaction:
            return await find_missing_windows(transaction, tenant, cameras, from_us, now_us)

    async def unanalysed_times(
        self, key: CameraKey, span: Span, join_us: int, now_us: int
    ) -> list[UnanalysedTime]:
        """Those of one camera in order of time, whether or not they have footage."""
        from_us, to_us = span.start_us, span.end_us
        exact_us = to_us - EXACT_HOURS * HOUR_US
        async with event_transaction(self._database, key.tenant) as transaction:
            skipped = await transaction.fetch(
                _SQL["skipped_times"], *key, from_us, to_us, join_us, 2 * EXACT_HOURS
            )
            missing = await read_missing_times(
                transaction, key.tenant, [key.camera], from_us, exact_us, to_us=to_us
            )
            within_hours = await find_missing_within_hours(transaction, key, from_us, exact_us)
        found = [UnanalysedTime(**row) for row in skipped] + [
            UnanalysedTime(
                start_us=each.start_us,
                end_us=each.end_us,
                cause="waiting" if each.start_us > now_us - MAX_WAIT_US else "missed",
            )
            for each in merge_spans([*missing.get(key.camera, ()), *within_hours])
        ]
        return sorted(found, key=lambda each: each.start_us)


def estimate_cost(
    stretches: int,
    sample: Mapping[str, Any],
    before: Mapping[str, Any],
    *,
    moving: float,
    share: float,
) -> BackfillEstimate:
    """Estimate the work for some ranges.

    Args:
        stretches: number of ranges.
        sample: results of live analysis in some of them (`sample_owed`).
        before: number and cost of windows in earlier backfills for these classes.
        moving: share of windows with changes that show the requested classes.
        share: of a CPU core that is available.
    """
    factor = stretches / max(1, sample["stretches"])
    looks = sample["looks"] * factor
    if before.get("looked"):
        core_us = looks * before["cost_us"] / before["looked"]
        basis = f"{before['looked']} windows analysed for these classes in earlier backfills"
    else:
        key_us = (
            sample["key_us"]
            or (sample["whole_us"] or DEFAULT_KEY_FRAME_COST_US * WHOLE_WINDOW_FACTOR)
            / WHOLE_WINDOW_FACTOR
        )
        whole_us = max(sample["whole_us"] or key_us * WHOLE_WINDOW_FACTOR, key_us)
        core_us = looks * key_us + sample["changed"] * factor * moving * (whole_us - key_us)
        basis = "live analysis of the same windows"
    core_s = core_us / 1e6
    return BackfillEstimate(
        stretches=stretches,
        windows=round(sample["windows"] * factor),
        looks=round(looks),
        core_s=round(core_s, 1),
        wall_s=round(core_s / share, 1),
        basis=basis,
    )


_NOTHING = BackfillEstimate(
    stretches=0,
    windows=0,
    looks=0,
    core_s=0.0,
    wall_s=0.0,
    basis="all of these classes were analysed in that time already",
)


def read_scope(row: Row) -> BackfillScope:
    """The scope of a stored request."""
    return BackfillScope(
        labels=tuple(row["classes"]),
        from_us=row["since_us"],
        to_us=row["until_us"],
        cameras=tuple(row["cameras"]),
    )


def scope_parameters(tenant: str, scope: BackfillScope) -> tuple[object, ...]:
    """The first parameters of queries for ranges that overlap a scope."""
    since_us = scope.from_us - SPAN_US
    return tenant, list(scope.cameras), since_us, scope.to_us, list(scope.labels)


async def _one(transaction: Transaction, tenant: str, id_: str) -> Backfill:
    row = await transaction.fetchrow(_SQL["request"], tenant, id_)
    if row is None:
        raise EventsNotFound(
            f"operation {id_[:80]!r} does not exist: operations are deleted after 30 days"
        )
    values = {each.name: row[each.name] for each in fields(Backfill) if each.name != "scope"}
    values |= {"state": OperationState(row["state"]), "plan": BackfillEstimate(**row["plan"])}
    return Backfill(scope=read_scope(row), **values)
