"""Gives imported footage another time: it is copied there, its rows follow, and the originals go.

Only if other footage or an erasure has the new time, it goes to a new camera.
"""

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.cameras.importing.errors import ImportUnavailable, NoRoomForImport
from kilocam.cameras.importing.messages import HostRequest, ImportReport
from kilocam.cameras.importing.operations.import_footage import (
    FOLLOW_S,
    ImportSteps,
    finish_import,
    refuse_site_camera,
    refuse_while_open,
)
from kilocam.cameras.importing.shifted_copy import moves_of
from kilocam.core import (
    DAY_US,
    MINUTE_US,
    CameraKey,
    Span,
    format_time,
    group_values,
    merge_spans,
    now_us,
    uncovered_parts,
)
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationFailed,
    OperationKind,
    OperationRun,
)
from kilocam.core.types.api_model import ApiModel, CameraId, Moment
from kilocam.core.types.operation_kinds import ERASE_KIND, IMPORT_KIND, SHIFT_KIND
from kilocam.events.retention.erasure_orders import ErasureOrder, list_cases, refuse_if_held
from kilocam.events.retention.erasures import add_erasure, list_moves
from kilocam.events.retention.moved_rows.cases import find_mixed_cases, move_cases
from kilocam.events.retention.moved_rows.events import (
    count_events,
    has_rows,
    move_batch,
    move_ranges,
    plan_batches,
)
from kilocam.events.retention.moved_rows.shift import RowShift
from kilocam.events.retention.rule_store import StoredRetentionRule
from kilocam.fleet import (
    CameraChange,
    CameraDetails,
    FleetNotFound,
    InvalidField,
    RuleTitle,
    load_rule_titles,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.recording.playback import Playback
from kilocam.recording.types.erasures import Erasure, ErasureList

_COPYING_SHARE = 0.7
"""Of the progress."""
_KILOCAM = {"subject": "kilocam", "name": "Kilocam", "address": ""}
_MAX_SHIFT_S = 100 * 366 * 86_400


class ShiftFootage(ApiModel):
    """Imported footage of a camera, and its right time. Give `by_s` or `start`."""

    id: CameraId
    by_s: Annotated[
        float | None, Field(ge=-_MAX_SHIFT_S, le=_MAX_SHIFT_S, description="Negative: earlier.")
    ] = None
    start: Annotated[Moment | None, Field(description="Of its first picture, afterwards.")] = None
    first: Annotated[
        Moment | None,
        Field(alias="from", description="With `to`: each unbroken part that this time touches."),
    ] = None
    last: Annotated[Moment | None, Field(alias="to", description="Default: all of it.")] = None


class _Order(BaseModel):
    camera: str
    by_us: int
    spans: list[Span]
    is_all: bool
    repeats: list[Erasure] = []
    """The entries of a move that a restored database has lost; its footage is in place."""

    @property
    def whole(self) -> Span:
        return Span(start_us=self.spans[0].start_us, end_us=self.spans[-1].end_us)

    def row_shift(self, tenant: str, target: str) -> RowShift:
        return RowShift(CameraKey(tenant, self.camera), CameraKey(tenant, target), self.by_us)


class _Progress(BaseModel):
    target: str
    leaves_camera: bool
    moves: list[Erasure] = []
    """They take the originals away."""
    spans: list[Span] = []
    """The old times of the rows."""
    report: ImportReport | None = None
    done_batches: int = 0
    event_count: int = 0
    erasures: list[ErasureOrder] = []
    """Erased parts of the footage, at their new time."""
    erased_count: int = 0


@dataclass(frozen=True, slots=True)
class FootageShifter(ImportSteps):
    """The operation is final once its trial has passed, and each later step can be repeated."""

    playback: Playback
    hidden: ErasureList
    """This machine's list."""

    def __post_init__(self) -> None:
        self.long.add(OperationKind(SHIFT_KIND, self._step))

    async def prepare(self, caller: Caller, given: ShiftFootage) -> NewOperation:
        """Check a request, and make its order."""
        tenant, store = caller.tenant, self.long.store
        refuse_site_camera(await self.fleet.camera(tenant, given.id))
        await refuse_while_open(store, tenant, given.id, SHIFT_KIND, IMPORT_KIND)
        erasing = await store.newest(tenant, kind=ERASE_KIND)
        if any(each.is_open and given.id in each.cameras for each in erasing):
            raise Problem(409, "conflict", f"camera {given.id!r} is being erased: wait for that")
        order = _read_order(given, await self._imported(CameraKey(tenant, given.id)))
        async with store.transaction(tenant) as transaction:
            shift = order.row_shift(tenant, order.camera)
            mixed = await find_mixed_cases(transaction, shift, order.spans)
        refuse_if_held(given.id, list_cases(mixed))
        return NewOperation(SHIFT_KIND, order.model_dump(), title=given.id, cameras=[given.id])

    async def _imported(self, key: CameraKey) -> list[Span]:
        """The imported times of a camera, each from its first moment that is not erased."""
        spans = []
        for each in await self.ranges.spans(key, 0, now_us()):
            erased = self.playback.erased(key, each.start_us, each.start_us)
            if (start_us := erased[0].end_us if erased else each.start_us) < each.end_us:
                spans.append(Span(start_us=start_us, end_us=each.end_us))
        return spans

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        order = _Order.model_validate(run.input)
        if not (run.checkpoint.get("moves") or run.checkpoint.get("report")):
            plan = self._plan_repetition if order.repeats else self._plan
            return NextStep((await plan(run, order)).model_dump(), is_final=True)
        progress = _Progress.model_validate(run.checkpoint)
        shift = order.row_shift(run.tenant, progress.target)
        if (report := progress.report) is None:
            await self._copy(run, order, progress)
            return NextStep(progress.model_dump(), _COPYING_SHARE)
        if progress.done_batches <= len(batches := plan_batches(shift, progress.spans)):
            return await self._move_rows(run, progress, shift, batches)
        if progress.erased_count < len(progress.erasures):
            await self._erase_next(run, progress, report)
            return NextStep(progress.model_dump(), run.record.progress, FOLLOW_S)
        staying = report.imported if shift.target == shift.source else []
        for each in progress.moves:
            for part in uncovered_parts(Span(start_us=each.start_us, end_us=each.end_us), staying):
                await self.ranges.remove(shift.source, part)
        if progress.leaves_camera:
            await self._remove_empty_camera(run, order.camera)
        result = finish_import(shift.target, report, None).result
        return Finished({**result, "events": progress.event_count})

    async def _move_rows(
        self, run: OperationRun, progress: _Progress, shift: RowShift, batches: Sequence[Span]
    ) -> NextStep:
        """A batch is stored together with its checkpoint, as a second run would move it again."""
        number, store = progress.done_batches, self.long.store
        if number == 0:
            await self._replace_originals(progress, shift)
        event_count = 0
        if number < len(batches):
            async with store.transaction(run.tenant) as transaction:
                event_count = await count_events(transaction, shift, batches[number])
        progress.done_batches += 1
        progress.event_count += event_count
        share = _COPYING_SHARE + (1 - _COPYING_SHARE) * number / (len(batches) + 1)
        outcome = NextStep(progress.model_dump(), share)
        async with run.transaction(outcome) as transaction:
            if number < len(batches):
                await move_batch(transaction, shift, batches[number])
            elif progress.spans:
                await move_ranges(transaction, shift, progress.spans)
                await move_cases(transaction, shift, progress.spans, run.record.actor["name"])
        return outcome

    async def _replace_originals(self, progress: _Progress, shift: RowShift) -> None:
        """From now on readers get the copy, and the new days have their tables."""
        tenant = shift.source.tenant
        async with self.long.store.transaction(tenant) as transaction:
            for each in progress.moves:
                await add_erasure(transaction, each)
        await asyncio.to_thread(self.hidden.add, progress.moves)
        await self.ranges.add(shift.target, progress.report.imported if progress.report else ())
        async with self.long.store.transaction(tenant) as transaction:
            used = [each for each in progress.spans if await has_rows(transaction, shift, each)]
        await self.orders.wait_for_days(tenant, [*map(shift.span, used)])

    async def _remove_empty_camera(self, run: OperationRun, camera: str) -> None:
        """It stays if it has got an address meanwhile."""
        with suppress(FleetNotFound):
            if not (await self.fleet.camera(run.tenant, camera)).has_address:
                actor = run.record.actor["subject"]
                await self.fleet.remove_camera(run.tenant, camera, actor=actor)

    async def _plan(self, run: OperationRun, order: _Order) -> _Progress:
        """Choose the camera, and the times: as few as possible, and none with other footage."""
        await self.long.caller(run)
        is_film = not (await self.fleet.camera(run.tenant, order.camera)).has_address
        request = _request(run, order, [order.whole] if is_film else order.spans)
        try:
            trial = await self.client.try_shift(request)
        except NoRoomForImport as error:  # its own status would be tried again
            raise OperationFailed(str(error)) from None
        if not trial.size_bytes:
            raise OperationFailed(f"camera {order.camera!r}: that footage has expired or is erased")
        if not trial.before_us:  # without it, the originals would stay beside their copy
            raise ImportUnavailable("the machine with the footage must be upgraded first")
        is_film &= not trial.has_other_footage
        leaves_camera = trial.is_taken and is_film and order.is_all
        if trial.is_taken:
            request.target = f"{re.sub('-[0-9a-f]{6}$', '', order.camera)[:56]}-{run.id[-6:]}"
            await self._copy_camera(run, order.camera, request.target, keeps_name=leaves_camera)
        request.before_us = trial.before_us
        return _Progress(
            target=request.target,
            leaves_camera=leaves_camera,
            moves=moves_of(request),
            spans=_joined(order.spans, MINUTE_US if is_film else 0),
        )

    async def _plan_repetition(self, run: OperationRun, order: _Order) -> _Progress:
        """Only the rows are left to move."""
        key, move = CameraKey(run.tenant, order.camera), order.repeats[0].move
        assert move is not None
        shift = order.row_shift(run.tenant, move.target)
        parts = [await self.ranges.spans(key, each.start_us, each.end_us) for each in order.spans]
        if (old := [each for part in parts for each in part]) and shift.target != key:
            with suppress(FleetNotFound):
                await self._copy_camera(run, order.camera, move.target, keeps_name=False)
        new = [*map(shift.span, old)]
        whole = shift.span(order.whole)
        return _Progress(
            target=move.target,
            leaves_camera=False,
            moves=order.repeats,
            spans=_joined(old, MINUTE_US if len(order.spans) == 1 else 0),
            report=ImportReport(start_us=whole.start_us, end_us=whole.end_us, imported=new),
        )

    async def _copy_camera(
        self, run: OperationRun, old: str, new: str, *, keeps_name: bool
    ) -> None:
        """Groups, masks and retention must apply before the footage arrives."""
        tenant, actor, fleet = run.tenant, run.record.actor["subject"], self.fleet
        details = await fleet.documents.get_or(tenant, CameraDetails(id=old))
        name = (details.name or old) if keeps_name else f"{(details.name or old)[:73]} {new[-6:]}"
        await fleet.ensure_camera(tenant, new, actor=actor)
        await fleet.documents.put(tenant, details.replace(id=new, name=name))
        source = await fleet.camera(tenant, old)
        options = source.options.model_dump(include={"ocr", "speech", "min_score", "min_area"})
        change = CameraChange(keep_us=source.keep_us, options=options)
        await fleet.update_camera(tenant, new, change, actor=actor)
        for kept in await fleet.documents.list(tenant, StoredRetentionRule, [f"camera/{old}"]):
            await fleet.documents.put(tenant, kept.replace(id=f"camera/{new}", declared=False))
        rules = await fleet.rules.rules(tenant, old)
        for rule in sorted(rules, key=lambda each: each.definition["kind"] != "zone"):
            await fleet.rules.put(tenant, new, rule.name, rule.definition, actor=actor)
        for name, title in (await load_rule_titles(fleet.documents, tenant, rules)).items():
            await fleet.documents.put(tenant, RuleTitle(id=f"{new}/{name}", title=title))
        await self.users.refresh(tenant)

    async def _copy(self, run: OperationRun, order: _Order, progress: _Progress) -> None:
        def show(share: float) -> None:
            run.report(max(run.record.progress, _COPYING_SHARE * share))

        shift, move = order.row_shift(run.tenant, progress.target), progress.moves[0].move
        assert move is not None
        request = _request(
            run, order, [Span(start_us=e.start_us, end_us=e.end_us) for e in progress.moves]
        )
        request.target, request.before_us = move.target, move.before_us
        progress.report = await self.client.shift(request, show)
        if shift.target != shift.source:
            progress.report.add_note(
                f"the new time is not free in camera {order.camera}, so the footage is now in "
                f"the new camera {move.target}"
            )
        erased = [
            Span(start_us=max(each.start_us, span.start_us), end_us=min(each.end_us, span.end_us))
            for span in order.spans
            for each in self.playback.erased(shift.source, span.start_us, span.end_us)
        ]
        reason = f"It was erased before its time was corrected by {order.by_us / 1e6:+.0f} s"
        progress.erasures = [
            ErasureOrder(
                camera=move.target,
                start_us=e.start_us,
                end_us=e.end_us,
                reason=reason,
                origin="shift",
            )
            for e in map(shift.span, erased)
        ]

    async def _erase_next(
        self, run: OperationRun, progress: _Progress, report: ImportReport
    ) -> None:
        """Otherwise an import at the right time would bring the erased part back."""
        erasure, key = progress.erasures[progress.erased_count], f"{run.id}/{progress.erased_count}"
        new = replace(erasure.new_operation(), actor=run.record.actor, key=f"{SHIFT_KIND}/{key}")
        if (record := await self.long.store.create(run.tenant, new)).is_open:
            self.long.worker.wake()
            return
        progress.erased_count += 1
        if not record.result:
            cause = record.error["detail"] if record.error else "its erasure was cancelled"
            report.add_note(f"the time from {format_time(erasure.start_us)} is not erased: {cause}")


async def repeat_lost_moves(long: LongCalls, tenant: str, known: Sequence[Erasure]) -> bool:
    """Order the oldest move that a restored database lacks; true until all are done."""
    if not (moves := [each for each in known if each.move]):
        return False
    async with long.store.transaction(tenant) as transaction:
        stored = {each.id for each in await list_moves(transaction, tenant)}
    if any(each.is_open for each in await long.store.newest(tenant, kind=SHIFT_KIND)):
        return True
    lost = group_values((e.move, e) for e in moves if e.move and e.id not in stored)
    if not lost:
        return False
    entries = lost[move := min(lost, key=lambda each: each.before_us)]
    spans, camera = [Span(start_us=e.start_us, end_us=e.end_us) for e in entries], entries[0].camera
    order = _Order(camera=camera, by_us=move.by_us, spans=spans, is_all=False, repeats=entries)
    new = NewOperation(SHIFT_KIND, order.model_dump(), title=camera, cameras=[camera])
    key = f"{SHIFT_KIND}/restore/{entries[0].id}"
    record = await long.store.create(tenant, replace(new, key=key, actor=_KILOCAM, is_final=True))
    long.worker.wake()
    return record.is_open


def _read_order(given: ShiftFootage, imported: Sequence[Span]) -> _Order:
    first_us, last_us = given.first or 0, now_us() if given.last is None else given.last
    spans = [each for each in imported if each.end_us > first_us and each.start_us < last_us]
    if not spans:
        raise InvalidField("id", f"camera {given.id!r} has no imported footage in this time")
    if given.by_s is not None and given.start is None:
        field, by_us = "by_s", round(given.by_s * 1e6)
    elif given.start is not None and given.by_s is None:
        field, by_us = "start", given.start - spans[0].start_us
    else:
        raise InvalidField("by_s", "give either by_s or start")
    if not by_us:
        raise InvalidField(field, "the footage has this time already: give another one")
    if spans[0].start_us + by_us < DAY_US or spans[-1].end_us + by_us > now_us():
        raise InvalidField(field, "the footage would end in the future, or begin before 1970")
    return _Order(camera=given.id, by_us=by_us, spans=spans, is_all=len(spans) == len(imported))


def _request(run: OperationRun, order: _Order, spans: list[Span]) -> HostRequest:
    return HostRequest(
        action="shift",
        tenant=run.tenant,
        operation=run.id,
        camera=order.camera,
        spans=spans,
        target=order.camera,
        shift_us=order.by_us,
    )


def _joined(spans: Sequence[Span], pause_us: int) -> list[Span]:
    """Spans with at most such a pause between them become one."""
    longer = merge_spans(Span(start_us=e.start_us, end_us=e.end_us + pause_us) for e in spans)
    return [Span(start_us=each.start_us, end_us=each.end_us - pause_us) for each in longer]
