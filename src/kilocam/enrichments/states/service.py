"""Follows the boxes of an analyst's cameras, and stores their states."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

from typing_extensions import override

from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.core import CameraKey, Span
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.model_states import DESCRIPTION_MODEL
from kilocam.core.types.state_boxes import (
    CAMERA_FAULT,
    COVERED,
    MASKED,
    NO_MODEL,
    NOT_ANALYSED,
    PresentState,
    StateBox,
)
from kilocam.core.types.stored_analysis import MAX_AGE_US
from kilocam.core.units import MINUTE_US, SECOND_US
from kilocam.enrichments.declaration import EnrichmentService, Failure
from kilocam.enrichments.lasting_changes.detector import LastingChangeDetector
from kilocam.enrichments.lasting_changes.obstacles import STILL_US
from kilocam.enrichments.states.box_reader import BoxReader, is_masked
from kilocam.enrichments.states.box_watch import BoxWatch
from kilocam.enrichments.states.engine import BoxView, BoxViewTask
from kilocam.enrichments.states.footage_scan import FootageScan, is_hidden
from kilocam.enrichments.states.interfaces import StateBoxStorage, StatePeriodStorage
from kilocam.enrichments.work_queue import WorkQueue
from kilocam.visual_search.states.periods import is_state_history

MISSING_MODEL = f"states need a model: add it with `kilocam models add {DESCRIPTION_MODEL}`"
OUTDATED_EXAMPLES = "another model has read the examples of a state box: open the box under States"
REFRESH_US = 3 * SECOND_US
MAX_PAUSE_US = MINUTE_US
"""After so long without a picture, the time between is read from the recordings."""
_CATCH_UP_US, _CATCH_UP_STEP_US = 5 * MINUTE_US, 10 * SECOND_US
"""The footage of one request, and the time between its samples."""
_PROBLEM_VALID_S = 90.0


@dataclass(eq=False, slots=True)
class _TenantBoxes:
    """The taught boxes by camera. As a request, it loads them again."""

    key: CameraKey
    seen_us: int = 0
    due_us: int = 0
    version: str = ""
    boxes: dict[str, list[StateBox]] = field(default_factory=dict)


@dataclass(eq=False, slots=True)
class _FollowedBox:
    """As a request, it does what its watch has due."""

    key: CameraKey
    watch: BoxWatch
    reader: BoxReader | None = None
    caught_up_us: int | None = None


@dataclass(slots=True)
class _Camera:
    scene: LastingChangeDetector = field(default_factory=LastingChangeDetector)
    boxes: dict[str, _FollowedBox] = field(default_factory=dict)


@dataclass(eq=False)
class StateService(EnrichmentService[_TenantBoxes | _FollowedBox]):
    """Requests (`wished`) end as `kept` or fail. `viewed` and `embedded` count pictures."""

    workers: TaskWorkers[BoxViewTask, BoxView]
    boxes: StateBoxStorage
    periods: StatePeriodStorage
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]
    find_model: Callable[[], str]
    """The reference of the workers' model; empty while it is missing. It reads a file."""

    def __post_init__(self) -> None:
        self._tenants: dict[str, _TenantBoxes] = {}
        self._cameras: dict[CameraKey, _Camera] = {}
        self._queue = WorkQueue[_FollowedBox](self.counts, lambda each: each.watch.box.id)
        self._model, self._has_refreshed = "", False

    @override
    def is_available(self) -> bool:
        """Also without the model, to tell each box and Health that it is missing."""
        self._model = self.find_model()
        return True

    @override
    def needs_pictures(self, key: CameraKey) -> bool:
        return key in self._cameras

    @override
    def looked(self, summary: AnalysisSummary) -> None:
        key, at_us = summary.key, summary.window.start_us
        if (tenant := self._tenants.get(key.tenant)) is None:
            tenant = self._tenants[key.tenant] = _TenantBoxes(key)
        tenant.seen_us = self.clock.monotonic_us()
        if key.camera not in tenant.boxes:
            return
        last_us = self._cameras[key].scene.at_us if key in self._cameras else 0
        if abs(at_us - last_us) > MAX_PAUSE_US:
            self._queue.remove_where(lambda each: each.key == key, "replaced")
            self._cameras[key] = _Camera()
            self._follow(key, tenant.boxes[key.camera])
        elif at_us < last_us:
            return
        camera = self._cameras[key]
        changes = camera.scene.update(summary.grey, at_us, summary.objects)
        if summary.grey is not None:
            for each in camera.boxes.values():
                each.watch.add_picture(summary.grey, camera.scene, changes)
                self._offer(each)

    @override
    def dropped(self, partition: int) -> None:
        self._queue.drop(partition)
        self._cameras = {k: each for k, each in self._cameras.items() if not k.is_in(partition)}

    @override
    def take_urgent(self) -> _TenantBoxes | _FollowedBox | None:
        """All requests may use the share in advance. Boxes and tenants take turns."""
        now_us = self.clock.monotonic_us()
        active = (e for e in self._tenants.values() if now_us - e.seen_us < MAX_PAUSE_US)
        tenant = min(active, key=lambda each: each.due_us, default=None)
        if tenant and tenant.due_us <= now_us and not (self._has_refreshed and self._queue):
            tenant.due_us, self._has_refreshed = now_us + REFRESH_US, True
            return tenant
        self._has_refreshed = False
        return self._queue.remove(next(iter(self._queue))) if self._queue else None

    @override
    async def take(self) -> None:
        return None

    @override
    async def run(self, request: _TenantBoxes | _FollowedBox) -> None:
        if isinstance(request, _TenantBoxes):
            await self._refresh(request)
            return
        reader = await self._load_reader(request)
        if reader is None or await self._catch_up(request, reader):
            if reader is not None:
                await self._look(request.watch, reader)
            await self._save(request.watch)
        while reader is not None and reader.doubts:
            saving = self.boxes.add_doubt(request.key.tenant, reader.box.id, reader.doubts.pop())
            await self.load("storing a doubt", saving)
        self.counts["kept"] += 1
        self._offer(request)

    @override
    def fail(self, request: _TenantBoxes | _FollowedBox, failure: Failure) -> None:
        """Looks and results wait while the database is away."""
        if isinstance(request, _TenantBoxes):
            return
        super().fail(request, failure)
        if failure not in ("away", "unkept"):
            request.watch.suspend(NO_MODEL if failure == "no_model" else NOT_ANALYSED)
        if failure in ("unreadable", "refused"):
            request.caught_up_us = request.watch.first_us
        if failure == "refused":
            request.watch.mark_saved(request.watch.results()[1])

    def _offer(self, followed: _FollowedBox) -> None:
        key, id_ = followed.key, followed.watch.box.id
        is_followed = key in self._cameras and self._cameras[key].boxes.get(id_) is followed
        if is_followed and followed.watch.is_due and self._queue.get(key, id_) is None:
            self._queue.put(followed, self.clock.monotonic_us())
            self.wake.set()

    async def _refresh(self, tenant: _TenantBoxes) -> None:
        name = tenant.key.tenant
        version = await self.load("loading state boxes", self.boxes.version(name))
        if version == tenant.version:
            return
        boxes = await self.load("loading state boxes", self.boxes.boxes(name))
        tenant.version, tenant.boxes = version, {}
        for box in (each for each in boxes if each.is_taught):
            tenant.boxes.setdefault(box.camera, []).append(box)
        for key in [each for each in self._cameras if each.tenant == name]:
            self._follow(key, tenant.boxes.get(key.camera, []))

    def _follow(self, key: CameraKey, boxes: list[StateBox]) -> None:
        camera = self._cameras[key]
        old, camera.boxes = camera.boxes, {}
        for box in boxes:
            followed = old.pop(box.id, None) or _FollowedBox(key, BoxWatch(key, box))
            camera.boxes[box.id] = followed
            if followed.watch.box.changed_us != box.changed_us:
                followed.reader = None
                followed.watch.teach(box)
                self._offer(followed)
        for removed in old.values():
            self._queue.remove(removed, "off")
        if not boxes:
            del self._cameras[key]

    async def _load_reader(self, followed: _FollowedBox) -> BoxReader | None:
        """None if the box cannot be read; its watch then has the reason."""
        key, watch, model = followed.key, followed.watch, self._model
        if is_masked(watch.box.box, await self.load("loading masks", self.masks_of(key))):
            watch.suspend(MASKED)
            followed.caught_up_us = watch.first_us
            return None
        if followed.reader is None or followed.reader.model != model:
            taught = await self.load("loading examples", self.boxes.taught_box(key, watch.box.id))
            followed.reader = await asyncio.to_thread(BoxReader, key, taught, model, self._view)
        if followed.reader.classifier.is_ready:
            return followed.reader
        failure = LastingFailure(TASK_FAILING, "models", "states", tenant=key.tenant, after_s=0)
        failure.report(OUTDATED_EXAMPLES if model else MISSING_MODEL, valid_s=_PROBLEM_VALID_S)
        watch.suspend(NO_MODEL)
        return None

    async def _view(self, task: BoxViewTask) -> BoxView:
        self.counts["embedded" if task.embeds else "viewed"] += 1
        return await self.compute(self.workers, task)

    async def _catch_up(self, followed: _FollowedBox, reader: BoxReader) -> bool:
        """Read a part of the time since the last live state, or the teaching; True at its end."""
        key, box, end_us = followed.key, followed.watch.box, followed.watch.first_us
        if followed.caught_up_us is None:
            last = await self.load("loading states", self.periods.periods(key, box, end_us, end_us))
            is_live = last and not is_state_history(last[0].id)
            since_us = last[0].end_us if is_live else box.changed_us
            followed.caught_up_us = max(since_us, end_us - MAX_AGE_US)
        if (start_us := followed.caught_up_us) < end_us:
            part = Span(start_us=start_us, end_us=min(end_us, start_us + _CATCH_UP_US))
            scan = FootageScan(reader, self.read_picture, self.periods, _CATCH_UP_STEP_US)
            spans = await scan.find_states(part)
            present = PresentState(reason=NOT_ANALYSED, since_us=start_us, seen_us=start_us - 1)
            await self.store(
                "storing states", lambda: self.periods.record(key, box, spans, present)
            )
            followed.caught_up_us = part.end_us
            self.counts["made_up"] += 1
        return followed.caught_up_us >= end_us

    async def _look(self, watch: BoxWatch, reader: BoxReader) -> None:
        for _ in range(len(watch.looks)):
            if await self._was_covered(watch, watch.looks[0].at_us):
                watch.suspend(COVERED)
                return
            look = watch.looks.popleft()
            footage = await self.read_picture(watch.key, look.at_us)
            task = BoxViewTask(
                key=watch.key, at_us=look.at_us, box=watch.box.box, footage=footage, embeds=False
            )
            watch.add_verdict(look, await reader.judge(task, await reader.view(task)))

    async def _was_covered(self, watch: BoxWatch, at_us: int) -> bool:
        """Somebody who stands still is seldom reported, so a new watch may not know of them."""
        if at_us - watch.first_us >= STILL_US:
            return False
        loading = self.periods.objects(watch.key, at_us - STILL_US, at_us)
        newest = {each.event_id: each for each in await self.load("loading objects", loading)}
        return is_hidden(watch.box.box, at_us, (each for each in newest.values() if each.still))

    async def _save(self, watch: BoxWatch) -> None:
        spans, present = watch.results()
        record = partial(self.periods.record, watch.key, watch.box, spans, present)
        if not await self.store("storing states", record):
            watch.suspend(CAMERA_FAULT)
            _, present = watch.results()
        watch.mark_saved(present)
