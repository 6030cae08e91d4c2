"""The operation `move_tenant`: checks an order, and runs the steps of `TenantMove`."""

import logging
import time
from functools import partial

from kilocam.core import check_id, format_size
from kilocam.core.database import SYSTEM, ControlDatabase, Row, Transaction
from kilocam.core.database.moves.tenant_move import TenantMove
from kilocam.core.database.moves.tenant_rows import CountRows, estimate_sizes
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.shard_survey import choose_shard
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationInterrupted,
    OperationKind,
    OperationRun,
    insert_operation,
)
from kilocam.core.operations.worker import MAX_RUNNING_ALIKE
from kilocam.fleet.errors import FleetConflict, FleetNotFound

_SQL = load_queries("kilocam.fleet", "tenant_moves.sql")
_COPIED = 0.8
"""The progress at the switch."""
_log = logging.getLogger(__name__)


class TenantMoves:
    """Orders moves; a worker with `kind` runs them."""

    def __init__(self, control: ControlDatabase) -> None:
        self._control = control
        self.kind = OperationKind("move_tenant", self._step, self._undo)

    async def order(self, tenant: str, target: str) -> str:
        """Order a move unless it runs already; returns the id of its operation.

        Raises:
            KilocamError: the tenant cannot move now, or the target cannot take it.
        """
        async with self._control.all_tenants() as home:
            place = await _check_order(home, check_id("tenant", tenant), target)
        if "id" in place:
            return str(place["id"])
        rows = await self._check_room(tenant, place["source"], target)
        async with self._control.all_tenants() as home:
            if "id" in (place := await _check_order(home, tenant, target)):
                return str(place["id"])
            move = {"tenant": tenant, "target": target, **place}
            new = NewOperation(self.kind.name, {"move": move, "rows": rows}, title=tenant)
            return (await insert_operation(home, SYSTEM, new)).id

    async def running(self) -> dict[str, Row]:
        """`id` and `target` of the open moves, by tenant."""
        async with self._control.all_tenants() as home:
            return await lock_moves(home)

    async def _check_room(self, tenant: str, source: str, target: str) -> int:
        states = await self._control.survey()
        choose_shard(states, target)
        state = next(each for each in states if each.name == target)
        rows, size_bytes = await estimate_sizes(self._control, source)
        if state.max_bytes is not None and state.size_bytes + size_bytes[tenant] > state.max_bytes:
            raise FleetConflict(
                f"database shard {target!r} is too full for the {format_size(size_bytes[tenant])} "
                f"of tenant {tenant!r}: raise its max_bytes, or choose another shard"
            )
        return rows[tenant]

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        move, rows = self._move(run), run.input["rows"]
        if not run.checkpoint:
            paused = await move.copy(report_rows(run, rows, 0, _COPIED))
            await run.save(NextStep({"shard": move.target}, _COPIED, is_final=True))
            await move.switch()
            return NextStep({**run.checkpoint, "pause_s": round(time.monotonic() - paused, 2)})
        await move.switch()
        await move.delete_source(report_rows(run, rows, _COPIED, 1))
        _log.info("tenant %s has moved from shard %s to %s", move.tenant, move.source, move.target)
        return Finished(run.checkpoint)

    async def _undo(self, run: OperationRun) -> None:
        await self._move(run).undo()

    def _move(self, run: OperationRun) -> TenantMove:
        return TenantMove(self._control, partial(self._confirm, run), **run.input["move"])

    async def _confirm(self, run: OperationRun) -> None:
        async with self._control.all_tenants() as home:
            if await home.fetchval(_SQL["attempt"], SYSTEM, run.id) != run.attempt:
                raise OperationInterrupted(f"another process continues operation {run.id}")


async def lock_moves(home: Transaction) -> dict[str, Row]:
    """The open moves by tenant. No move or erasure is ordered until the transaction ends."""
    await home.execute(_SQL["lock_orders"])
    return {row["tenant"]: row for row in await home.fetch(_SQL["open_moves"], SYSTEM)}


def moving_conflict(move: Row) -> FleetConflict:
    """The error for an order that must wait for this move."""
    return FleetConflict(
        f"tenant {move['tenant']!r} is moving to shard {move['target']!r}: wait for the end, or "
        f"run `kilocam tenant move {move['tenant']} --cancel`"
    )


def report_rows(run: OperationRun, total: int, first: float, last: float) -> CountRows:
    """Let the progress go from `first` to `last` over about `total` rows."""
    done = 0

    def count(rows: int) -> None:
        nonlocal done
        done += rows
        run.report(first + (last - first) * done / (max(done, total) + 1))

    return count


async def _check_order(home: Transaction, tenant: str, target: str) -> Row:
    """The `id` of this move if it runs, else the tenant's `source` and `epoch`."""
    moves = await lock_moves(home)
    if tenant in moves:
        if moves[tenant]["target"] != target:
            raise moving_conflict(moves[tenant])
        return moves[tenant]
    if (place := await home.fetchrow(_SQL["place"], tenant)) is None:
        raise FleetNotFound(
            f"tenant {tenant!r} does not exist, or was erased: see `kilocam tenant list`"
        )
    if place["source"] == target:
        raise FleetConflict(f"tenant {tenant!r} is on shard {target!r} already: nothing to move")
    if len(moves) >= MAX_RUNNING_ALIKE:  # an interrupted switch must never wait for a free worker
        raise FleetConflict(f"tenants {' and '.join(moves)} are moving: wait until one has moved")
    return place
