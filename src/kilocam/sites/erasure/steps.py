"""The kind `erase_footage`. Its first step stores the erasure; each later one can be repeated."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated
from uuid import UUID

from pydantic import BaseModel, Field
from pydantic_core import to_json

from kilocam.core import (
    SECOND_US,
    KilocamError,
    RetryDelay,
    format_time,
    group_values,
    now_us,
    skip_partial_outage,
)
from kilocam.core.background import cancel_tasks
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.machine_list import KnownMachine
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationConflict,
    OperationKind,
    OperationRecord,
    OperationRun,
)
from kilocam.core.settings import EdgeSettings
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.operation_kinds import ERASE_KIND, SHIFT_KIND
from kilocam.events.retention.erased_rows.events import FIRST_EVENT, EventCursor
from kilocam.events.retention.erased_rows.tables import RowEraser, find_holding_cases, hold_writers
from kilocam.events.retention.erasure_orders import ErasureOrder, list_cases, refuse_if_held
from kilocam.events.retention.erasures import add_erasure, erasure_progress, list_erasures
from kilocam.fleet import SYSTEM, AuditEntry, DocumentStore, put_document
from kilocam.fleet.access import Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.audit_log import insert_audit_entry
from kilocam.recording.evidence import ClipFiles
from kilocam.recording.types.erasures import Erasure, ErasureList
from kilocam.sites.erasure.preview import EventCounts, LocalPreview, UnreachableCopies
from kilocam.sites.erasure.removals import LostRemovals
from kilocam.sites.erasure.site_erasures import SiteErasures, delayed, locate
from kilocam.sites.erasure_deliveries import (
    ErasureDelivery,
    PassedErasure,
    RemainingCopy,
    deliver_erasure,
)

_log = logging.getLogger(__name__)
_POLL_S = 0.5
_CATCH_UP_POLL_S = 0.1
_ROW_STAGES, _ROWS_SHARE = 3, 0.25
"""After these first stages, and so from this progress on, no row of the erased time is left."""
_COMPARE_EVERY_S = 10.0
_SILENT_US = 30 * SECOND_US
"""After this time without news of a delivery, the result names its receiver as pending."""
_FAILURE_VALID_S = 120.0
_EXPORT_WAITS = "The object store is away: a stored export is deleted there when it returns."
_CASE_STAYS = "A case keeps its clip of this time: an administrator there has to delete the case."
_CASE_IS_BACK = "a restore has brought back a case with erased footage of camera {!r}: delete {}"
_REPEATED = "Repeated after a restore of the database"
_KILOCAM = {"subject": "kilocam", "name": "Kilocam", "address": ""}


class ErasureResult(ApiModel):
    """What was erased, and where copies may be left."""

    camera: str
    start: str
    end: str
    events: EventCounts
    pending: Annotated[
        Sequence[RemainingCopy], Field(description="These erase it by themselves when they can.")
    ]
    unreachable: UnreachableCopies


class _Progress(BaseModel):
    """The checkpoint."""

    stage: int = 0
    after: EventCursor = FIRST_EVENT
    events: dict[str, int]
    deliveries: list[str]
    pending: list[RemainingCopy] = []
    unreachable: list[RemainingCopy] = []


_Stage = Callable[[Erasure, _Progress], Awaitable[float | None]]
"""Changes the progress. Returns None when it is done, or else the wait before it goes on."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ErasureSteps:
    """`machines` gives those that have to confirm; `hidden` is this machine's list."""

    long: LongCalls
    rows: RowEraser
    documents: DocumentStore
    local: LocalPreview
    sites: SiteErasures
    files: ClipFiles
    hidden: ErasureList
    machines: Callable[[], Sequence[KnownMachine]]
    edge: EdgeSettings
    removals: LostRemovals
    repeat_moves: Callable[[str, Sequence[Erasure]], Awaitable[bool]]
    """Gets a tenant and the machine's list; true while moves of its footage are not done."""

    def __post_init__(self) -> None:
        self.long.add(OperationKind(ERASE_KIND, self._step))

    async def run(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Call `repeat_lost` until cancelled: a shard can be restored while Kilocam runs."""
        retry = RetryDelay(_log, "repeating erasures after a restore", first_s=0.5, longest_s=5)
        await retry.repeat(partial(self.repeat_lost, tenants), every_s=_COMPARE_EVERY_S)

    async def catch_up(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Return when the database has no user, person or event that this machine knows as gone.

        It needs no running worker. The operations go on afterwards, to rewrite the footage.
        """
        retry = RetryDelay(_log, "repeating erasures after a restore", first_s=0.2, longest_s=2)
        while True:
            try:
                if await self._catch_up_once(tenants):
                    retry.succeeded()
                    return
            except Exception as error:  # noqa: BLE001 - the database may still be starting
                await retry.wait(error)
            else:
                await asyncio.sleep(_CATCH_UP_POLL_S)

    async def _catch_up_once(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> bool:
        is_ordered, known = await self.repeat_lost(tenants), self.hidden.current()
        present, store = set(await tenants()), self.long.store
        for tenant in {each.tenant for each in known.erasures} & present:
            with skip_partial_outage():
                for kind in (SHIFT_KIND, ERASE_KIND):
                    for record in filter(_has_rows_left, await store.newest(tenant, kind=kind)):
                        await self._work_on_rows(record)
        if back := {each.subject for each in known.removals if each.kind == "tenant"} & present:
            raise KilocamError(f"tenant {min(back)!r} waits for the role control to erase it again")
        return is_ordered

    async def _work_on_rows(self, record: OperationRecord) -> None:
        working = asyncio.create_task(self.long.worker.finish(record.tenant, record.id))
        try:
            while _has_rows_left(await self.long.store.get(record.tenant, record.id)):
                if (await asyncio.wait([working], timeout=_CATCH_UP_POLL_S))[0]:
                    working.result()
        finally:
            await cancel_tasks([working])

    async def repeat_lost(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> bool:
        """Repeat all that is in this machine's list, and that the database does not know.

        Returns False while some erasures are not ordered yet.
        """
        if not (known := self.hidden.current()):
            return True
        removals = group_values((each.tenant, each) for each in known.removals)
        erasures = group_values((each.tenant, each) for each in known.erasures)
        present, is_ordered = {*await tenants(), SYSTEM}, True
        for tenant in removals.keys() & present:
            with skip_partial_outage():
                await self.removals.repeat(tenant, removals[tenant])
        for tenant in erasures.keys() & present:
            try:
                with skip_partial_outage():
                    is_ordered &= await self._repeat_erasures(tenant, erasures[tenant])
            except OperationConflict:  # the rest in the next round
                is_ordered = False
        return is_ordered

    async def _repeat_erasures(self, tenant: str, known: Sequence[Erasure]) -> bool:
        """Moves come first, or their events would arrive in a time that is erased already."""
        if await self.repeat_moves(tenant, known):
            return False
        async with self.long.store.transaction(tenant) as transaction:
            stored = set(await list_erasures(transaction, tenant))
        for each in (each for each in known if not each.move and each not in stored):
            await self.long.store.create(tenant, _repetition(each))
            self.long.worker.wake()
        return True

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        order = ErasureOrder.model_validate(run.input)
        erasure = order.erasure(run.tenant, run.id)
        if run.record.error:
            failure = LastingFailure(TASK_FAILING, "database", "erasing footage", tenant=run.tenant)
            failure.report(run.record.error["detail"], valid_s=_FAILURE_VALID_S)
        if not run.checkpoint:
            return await self._begin(run, order, erasure)
        # Rows go twice: until a machine has confirmed, it may have read the footage.
        stages: Sequence[_Stage] = (
            self._hide,
            self._erase_events,
            self._erase_rows,
            self._await_machines,
            self._erase_events,
            self._erase_rows,
            self._erase_messages,
            self._await_receipts,
        )
        if order.repeats:  # the exports of a case end after it
            stages = (*stages, self._await_cases, self._erase_rows)
        progress = _Progress.model_validate(run.checkpoint)
        if progress.stage == len(stages):
            return await self._finish(order, erasure, progress)
        if (wait_s := await stages[progress.stage](erasure, progress)) is None:
            progress.stage += 1
        return NextStep(progress.model_dump(), _share(progress.stage, len(stages)), wait_s or 0)

    async def _begin(self, run: OperationRun, order: ErasureOrder, erasure: Erasure) -> NextStep:
        """The check of cases, the erasure and its entry in the audit log are one transaction."""
        if order.origin == "here":
            await self.long.caller(run)
            await self._refuse_while_shifted(run.tenant, order.camera)
        deliveries = await self._plan_deliveries(run, order)
        events = await self.rows.count_events(erasure)
        progress = _Progress(events=events, deliveries=[each.id for each in deliveries])
        outcome = NextStep(progress.model_dump(), is_final=True)
        async with run.transaction(outcome) as transaction:
            await hold_writers(transaction, run.tenant)
            if order.origin in ("here", "central"):  # else the footage is gone already
                cases = await find_holding_cases(transaction, erasure)
                refuse_if_held(order.camera, list_cases(cases))
            await add_erasure(transaction, erasure)
            await insert_audit_entry(transaction, _audit_entry(run, order))
            for each in deliveries:
                await put_document(transaction, run.tenant, each)
        return outcome

    async def _refuse_while_shifted(self, tenant: str, camera: str) -> None:
        """Footage and events would leave the time before they are erased."""
        shifts = await self.long.store.newest(tenant, kind=SHIFT_KIND)
        if any(each.is_open and camera in each.cameras for each in shifts):
            detail = f"the time of camera {camera!r} is being corrected: erase it after that"
            raise Problem(409, "conflict", detail)

    async def _plan_deliveries(
        self, run: OperationRun, order: ErasureOrder
    ) -> list[ErasureDelivery]:
        passed = PassedErasure(id=UUID(order.repeats or run.id), **order.model_dump())
        actor = run.record.actor
        deliveries = []
        if order.origin != "site" and (site := await self.sites.site_of(run.tenant, order.camera)):
            deliveries.append(
                ErasureDelivery(
                    erasure=passed,
                    site=site.name,
                    reason=order.reason,
                    actor=actor["subject"],
                    actor_name=actor["name"],
                )
            )
        if order.origin != "central" and self.edge.centre and self.edge.tenant == run.tenant:
            deliveries.append(ErasureDelivery(erasure=passed))
        return deliveries

    async def _hide(self, erasure: Erasure, _: _Progress) -> None:
        await asyncio.to_thread(self.hidden.add, [erasure])

    async def _erase_events(self, erasure: Erasure, progress: _Progress) -> float | None:
        after = await self.rows.erase_events(erasure, progress.after)
        progress.after = after or FIRST_EVENT
        return None if after is None else 0

    async def _erase_rows(self, erasure: Erasure, progress: _Progress) -> None:
        await self.rows.erase_by_time(erasure)
        await self.rows.erase_face_photos(erasure)
        files = await self.rows.end_exports(erasure)
        are_removed = [await self.files.remove(erasure.tenant, each) for each in files]
        if not all(are_removed):
            progress.pending.append(RemainingCopy(kind="object_store", text=_EXPORT_WAITS))

    async def _await_machines(self, erasure: Erasure, progress: _Progress) -> float | None:
        machines = await asyncio.to_thread(self.machines)
        async with self.long.store.transaction(erasure.tenant) as transaction:
            found = await erasure_progress(transaction, erasure, machines)
        if found.working:
            return _POLL_S
        text = "Machine {} has not finished: {:.500}."
        progress.pending = [
            RemainingCopy(kind=e.kind, name=e.machine, text=text.format(e.machine, e.reason))
            for e in found.pending
        ]
        if found.old_versions:
            progress.unreachable = [RemainingCopy(kind="object_store", text=found.old_versions)]
        return None

    async def _erase_messages(self, erasure: Erasure, _: _Progress) -> None:
        await self.rows.erase_messages(erasure)

    async def _await_receipts(self, erasure: Erasure, progress: _Progress) -> float | None:
        """The role `edge` delivers to the central server."""
        tenant, documents = erasure.tenant, self.documents
        send = partial(self.sites.send, tenant)
        deliveries = [
            await deliver_erasure(documents, tenant, each, send) if each.site else each
            for each in await documents.list(tenant, ErasureDelivery, progress.deliveries)
        ]
        open_ones = [each for each in deliveries if not each.receipt.is_done]
        if any(not e.problem and abs(now_us() - e.tried_us) < _SILENT_US for e in open_ones):
            return _POLL_S
        progress.pending += [delayed(e.site, e.problem or "it has not answered") for e in open_ones]
        for each in deliveries:
            progress.pending += locate(each.receiver, each.receipt.pending)
            progress.unreachable += locate(each.receiver, each.receipt.unreachable)
        return None

    async def _await_cases(self, erasure: Erasure, _: _Progress) -> float | None:
        """Only people delete evidence. A site erases without regard to the cases here."""
        tenant, camera = erasure.tenant, erasure.camera
        failure = LastingFailure(
            TASK_FAILING, "database", f"repeating erasure {erasure.id}", tenant=tenant, after_s=0
        )
        cases = await self.local.cases(erasure)
        if not cases or await self.sites.site_of(tenant, camera):
            failure.clear()
            return None
        names = ", ".join(f"“{each.name}”" for each in cases)
        failure.report(_CASE_IS_BACK.format(camera, names), valid_s=_FAILURE_VALID_S)
        return 10 * _POLL_S

    async def _finish(self, order: ErasureOrder, erasure: Erasure, progress: _Progress) -> Finished:
        unreachable = [*await self.local.unreachable(erasure.tenant), *progress.unreachable]
        if order.origin in ("site", "restore") and await self.local.cases(erasure):
            unreachable.append(RemainingCopy(kind="case", text=_CASE_STAYS))
        result = ErasureResult(
            camera=order.camera,
            start=format_time(order.start_us),
            end=format_time(order.end_us),
            events=progress.events,
            pending=progress.pending,
            unreachable=unreachable,
        )
        return Finished(result.model_dump(mode="json"))


def _share(stage: int, stage_count: int) -> float:
    if stage < _ROW_STAGES:
        return _ROWS_SHARE * stage / _ROW_STAGES
    return _ROWS_SHARE + (1 - _ROWS_SHARE) * (stage - _ROW_STAGES) / (stage_count - _ROW_STAGES + 1)


def _has_rows_left(record: OperationRecord) -> bool:
    """Of an erasure or a shift."""
    is_past = record.kind == ERASE_KIND and record.progress >= _ROWS_SHARE
    return record.is_open and not is_past


def _repetition(lost: Erasure) -> NewOperation:
    """Its key keeps several machines from ordering it twice."""
    order = ErasureOrder(
        camera=lost.camera,
        start_us=lost.start_us,
        end_us=lost.end_us,
        reason=_REPEATED,
        origin="restore",
        repeats=lost.id,
    )
    key = f"erasure/restore/{lost.id}"
    return replace(order.new_operation(), key=key, actor=_KILOCAM, is_final=True)


def _audit_entry(run: OperationRun, order: ErasureOrder) -> AuditEntry:
    facts = [f"start={format_time(order.start_us)}", f"end={format_time(order.end_us)}"]
    texts = {"event_id": order.event_id, "reason": order.reason}
    facts += [f"{name}={to_json(text).decode()}" for name, text in texts.items() if text]
    actor = run.record.actor
    return AuditEntry(
        tenant=run.tenant,
        actor=actor["subject"],
        actor_name=actor["name"],
        address=actor["address"],
        action="erase_event" if order.event_id else "erase_footage",
        camera=order.camera,
        detail=" ".join(facts),
    )
