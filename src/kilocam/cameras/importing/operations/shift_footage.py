"""Gives imported footage another time: it is copied there and analysed, and its old time is erased.

Erased time stays erased. So footage whose new time meets its old one goes to a new camera.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.cameras.importing.errors import NoRoomForImport
from kilocam.cameras.importing.messages import HostRequest, ImportReport
from kilocam.cameras.importing.operations.import_footage import (
    FOLLOW_S,
    STORING_SHARE,
    ImportSteps,
    finish_import,
    refuse_site_camera,
    refuse_while_open,
)
from kilocam.core import (
    DAY_US,
    MINUTE_US,
    SECOND_US,
    CameraKey,
    Span,
    format_time,
    merge_spans,
    now_us,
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
from kilocam.core.types.operation_kinds import IMPORT_KIND, SHIFT_KIND
from kilocam.events.retention.erased_rows.tables import find_holding_cases
from kilocam.events.retention.erasure_orders import ErasureOrder, list_cases, refuse_if_held
from kilocam.events.retention.rule_store import StoredRetentionRule
from kilocam.fleet import (
    CameraChange,
    CameraDetails,
    FleetNotFound,
    InvalidField,
    RuleTitle,
    load_rule_titles,
)
from kilocam.fleet.access import Caller
from kilocam.recording.playback import Playback

_CLEARANCE_US = 2 * SECOND_US
"""Between old and new footage; an erasure reaches a little beyond its time."""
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

    @property
    def whole(self) -> Span:
        return Span(start_us=self.spans[0].start_us, end_us=self.spans[-1].end_us)

    def moved(self, spans: Sequence[Span]) -> list[Span]:
        return [Span(start_us=e.start_us + self.by_us, end_us=e.end_us + self.by_us) for e in spans]


class _Progress(BaseModel):
    target: str
    erasures: list[ErasureOrder]
    leaves_camera: bool
    report: ImportReport | None = None
    analysis: str = ""
    erased_count: int = 0


@dataclass(frozen=True, slots=True)
class FootageShifter(ImportSteps):
    """The operation is final once its trial has passed, and each later step can be repeated."""

    playback: Playback

    def __post_init__(self) -> None:
        self.long.add(OperationKind(SHIFT_KIND, self._step))

    async def prepare(self, caller: Caller, given: ShiftFootage) -> NewOperation:
        """Check a request, and make its order."""
        tenant, store = caller.tenant, self.long.store
        refuse_site_camera(await self.fleet.camera(tenant, given.id))
        await refuse_while_open(store, tenant, given.id, SHIFT_KIND, IMPORT_KIND)
        order = _read_order(given, await self._imported(CameraKey(tenant, given.id)))
        async with store.transaction(tenant) as transaction:
            erasure = _erasure(order, order.camera, order.whole).erasure(tenant)
            refuse_if_held(given.id, list_cases(await find_holding_cases(transaction, erasure)))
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
        if not run.checkpoint:
            return NextStep((await self._plan(run, order)).model_dump(), is_final=True)
        progress = _Progress.model_validate(run.checkpoint)
        if (report := progress.report) is None:
            await self._copy(run, order, progress)
            return NextStep(progress.model_dump(), STORING_SHARE)
        key = CameraKey(run.tenant, progress.target)
        analysis = await self.long.store.get(run.tenant, progress.analysis)
        if progress.erased_count < len(progress.erasures):
            await self._erase_next(run, progress, report)
        elif not analysis.is_open:
            if progress.leaves_camera:
                await self._remove_empty_camera(run, order.camera)
            if not analysis.result:
                report.add_note("its analysis has ended early: import the files at their new time")
            return finish_import(key, report, analysis)
        share = STORING_SHARE + (1 - STORING_SHARE) * analysis.progress
        return NextStep(progress.model_dump(), share, FOLLOW_S)

    async def _remove_empty_camera(self, run: OperationRun, camera: str) -> None:
        """It stays if it has got an address meanwhile."""
        with suppress(FleetNotFound):
            if not (await self.fleet.camera(run.tenant, camera)).has_address:
                actor = run.record.actor["subject"]
                await self.fleet.remove_camera(run.tenant, camera, actor=actor)

    async def _plan(self, run: OperationRun, order: _Order) -> _Progress:
        """Choose the camera, and the times to erase: few, and none with other footage."""
        await self.long.caller(run)
        is_film = not (await self.fleet.camera(run.tenant, order.camera)).has_address
        request = _request(run, order, order.camera)
        request.spans = [order.whole] if is_film else order.spans
        try:
            trial = await self.client.try_shift(request)
        except NoRoomForImport as error:  # its own status would be tried again
            raise OperationFailed(str(error)) from None
        if not trial.size_bytes:
            raise OperationFailed(f"camera {order.camera!r}: that footage has expired or is erased")
        is_film &= not trial.has_other_footage
        old, target = _joined(order.spans, MINUTE_US if is_film else 0), order.camera
        apart = _joined(old, _CLEARANCE_US)
        meets = len(_joined([*apart, *order.moved(apart)], _CLEARANCE_US)) < 2 * len(apart)
        leaves_camera = (meets or trial.is_taken) and is_film and order.is_all
        if meets or trial.is_taken:
            target = f"{re.sub('-[0-9a-f]{6}$', '', order.camera)[:56]}-{run.id[-6:]}"
            await self._copy_camera(run, order.camera, target, keeps_name=leaves_camera)
        old = [order.whole] if leaves_camera else old
        erasures = [_erasure(order, order.camera, each) for each in old]
        return _Progress(target=target, erasures=erasures, leaves_camera=leaves_camera)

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
            run.report(max(run.record.progress, STORING_SHARE * share))

        source, target = (CameraKey(run.tenant, e) for e in (order.camera, progress.target))
        progress.report = await self.client.shift(_request(run, order, target.camera), show)
        await self.ranges.add(target, progress.report.imported)
        progress.analysis = (await self.orders.order(target, progress.report.imported, run.id)).id
        if target != source:
            progress.report.add_note(
                f"the new time is not free in camera {source.camera}, so the footage is now in "
                f"the new camera {target.camera}"
            )
        erased = [
            Span(start_us=max(each.start_us, span.start_us), end_us=min(each.end_us, span.end_us))
            for span in order.spans
            for each in self.playback.erased(source, span.start_us, span.end_us)
        ]
        progress.erasures += [_erasure(order, target.camera, e) for e in order.moved(erased)]

    async def _erase_next(
        self, run: OperationRun, progress: _Progress, report: ImportReport
    ) -> None:
        erasure, key = progress.erasures[progress.erased_count], f"{run.id}/{progress.erased_count}"
        new = replace(erasure.new_operation(), actor=run.record.actor, key=f"{SHIFT_KIND}/{key}")
        if (record := await self.long.store.create(run.tenant, new)).is_open:
            self.long.worker.wake()
            return
        progress.erased_count += 1
        if record.result:
            old = Span(start_us=erasure.start_us, end_us=erasure.end_us)
            await self.ranges.remove(CameraKey(run.tenant, erasure.camera), old)
        else:
            cause = record.error["detail"] if record.error else "its erasure was cancelled"
            report.add_note(f"the footage at {format_time(erasure.start_us)} stays too: {cause}")
            progress.leaves_camera = False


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


def _request(run: OperationRun, order: _Order, target: str) -> HostRequest:
    return HostRequest(
        action="shift",
        tenant=run.tenant,
        operation=run.id,
        camera=order.camera,
        spans=order.spans,
        target=target,
        shift_us=order.by_us,
    )


def _erasure(order: _Order, camera: str, span: Span) -> ErasureOrder:
    reason = f"imported footage was shifted by {order.by_us / 1e6:+.0f} s"
    return ErasureOrder(camera=camera, start_us=span.start_us, end_us=span.end_us, reason=reason)


def _joined(spans: Sequence[Span], pause_us: int) -> list[Span]:
    """Spans with at most such a pause between them become one."""
    longer = merge_spans(Span(start_us=e.start_us, end_us=e.end_us + pause_us) for e in spans)
    return [Span(start_us=each.start_us, end_us=each.end_us - pause_us) for each in longer]
