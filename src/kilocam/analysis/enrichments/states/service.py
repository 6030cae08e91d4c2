"""Follows the boxes of an analyst's cameras, and stores their states."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import override

from kilocam.analysis.enrichments.declaration import EnrichmentService, Failure
from kilocam.analysis.enrichments.lasting_changes.detector import LastingChangeDetector
from kilocam.analysis.enrichments.lasting_changes.obstacles import STILL_US
from kilocam.analysis.enrichments.states.box_reader import BoxReader, ViewBox
from kilocam.analysis.enrichments.states.box_watch import BoxWatch
from kilocam.analysis.enrichments.states.engine import BoxView, BoxViewTask
from kilocam.analysis.enrichments.states.footage_scan import FootageScan, is_hidden
from kilocam.analysis.enrichments.states.interfaces import StateBoxStorage, StatePeriodStorage
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.core import MINUTE_US, SECOND_US, CameraKey, Gap, Span
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.kinds.state_boxes import (
    CAMERA_FAULT,
    COVERED,
    MASKED,
    NO_MODEL,
    NOT_ANALYSED,
    PresentState,
    StateBox,
    StateExample,
)
from kilocam.events.kinds.stored_analysis import MAX_AGE_US
from kilocam.events.visual_search.states.appearance import BoxAppearance
from kilocam.events.visual_search.states.periods import (
    MAX_UNKNOWN_US,
    MIN_GAP_US,
    StateSpan,
    is_state_history,
)

MISSING_MODEL = f"states need a model: add it with `kilocam models add {DESCRIPTION_MODEL}`"
_LOST_EXAMPLES = (
    "the examples of a state box cannot be decrypted: restore the key file, or remove the box "
    "and teach it again"
)
_OUTDATED_WORDS = "the model has changed, so a state box does not use its words: open its examples"
MAX_PAUSE_US = MINUTE_US
"""After so long without a picture, the time between is read from the recordings."""
_CATCH_UP_US, _CATCH_UP_STEP_US = 5 * MINUTE_US, 10 * SECOND_US
"""The footage of one request, and the time between its samples."""
_PROBLEM_VALID_S = 90.0


@dataclass(eq=False, slots=True)
class _FollowedBox:
    """As a request, it does what its watch has due."""

    key: CameraKey
    watch: BoxWatch
    reader: BoxReader | None = None
    caught_up_us: int | None = None
    read_us: int = 0
    """Earlier watches have read the recordings up to this time."""

    def after_pause(self) -> _FollowedBox:
        read_us = max(self.read_us, (self.caught_up_us or 0) - _CATCH_UP_STEP_US)
        watch = BoxWatch(self.key, self.watch.box)
        return _FollowedBox(self.key, watch, self.reader, read_us=read_us)


@dataclass(slots=True)
class _Camera:
    scene: LastingChangeDetector = field(default_factory=LastingChangeDetector)
    boxes: dict[str, _FollowedBox] = field(default_factory=dict)


@dataclass(eq=False)
class StateService(EnrichmentService[_FollowedBox]):
    """Requests (`wished`) end as `kept` or fail. `viewed` and `embedded` count pictures."""

    workers: TaskWorkers[BoxViewTask, BoxView]
    boxes: StateBoxStorage
    periods: StatePeriodStorage
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]
    find_model: Callable[[], str]
    """The reference of the workers' model; empty while it is missing. It reads a file."""
    boxes_of: Callable[[CameraKey], Sequence[StateBox]]
    """The taught ones."""
    gaps_of: Callable[[CameraKey, int, int], Sequence[Gap]]
    """Those of the recordings. It reads files."""

    def __post_init__(self) -> None:
        self._cameras: dict[CameraKey, _Camera] = {}
        self._queue = WorkQueue[_FollowedBox](self.counts, lambda each: each.watch.box.id)
        self._queue.is_ready = self.is_ready
        self._model = ""

    @override
    def is_available(self) -> bool:
        """Also without the model, to tell each box and Health that it is missing."""
        self._model = self.find_model()
        return True

    @override
    def needs_pictures(self, key: CameraKey) -> bool:
        return key in self._cameras

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        key, at_us = summary.key, summary.window.start_us
        if not (boxes := self.boxes_of(key)) and key not in self._cameras:
            return
        self._follow(key, boxes)
        if (camera := self._cameras.get(key)) is None:
            return
        if abs(at_us - camera.scene.at_us) > MAX_PAUSE_US:
            self._queue.remove_where(lambda each: each.key == key, "replaced")
            renewed = {id_: each.after_pause() for id_, each in camera.boxes.items()}
            camera = self._cameras[key] = _Camera(boxes=renewed)
        elif at_us < camera.scene.at_us:
            return
        changes = camera.scene.update(summary.grey, at_us, summary.objects)
        if summary.grey is not None:
            for each in camera.boxes.values():
                each.watch.add_picture(summary.grey, camera.scene, changes)
                # Under overload, the next picture may follow another pause.
                self._offer(each, is_behind=each.watch.first_us == at_us)

    @override
    def dropped(self, partition: int) -> None:
        self._queue.drop(partition)
        self._cameras = {k: each for k, each in self._cameras.items() if not k.is_in(partition)}

    @override
    def take_urgent(self) -> _FollowedBox | None:
        """All requests may use the share in advance."""
        request = next(self._queue.ready(), None)
        return request and self._queue.remove(request)

    @override
    async def take(self) -> None:
        return None

    @override
    async def run(self, request: _FollowedBox) -> None:
        reader = await self._load_reader(request)
        is_behind = reader is not None and not await self._catch_up(request, reader)
        if request.watch.is_due and not is_behind:
            if reader is not None:
                await self._look(request.watch, reader)
            await self._save(request.watch)
        while reader is not None and reader.doubts:
            saving = self.boxes.add_doubt(request.key.tenant, reader.box.id, reader.doubts.pop())
            await self.load("storing a doubt", saving)
        self.counts["kept"] += 1
        self._offer(request, is_behind=is_behind)

    @override
    def fail(self, request: _FollowedBox, failure: Failure) -> None:
        """Looks and results wait while the database is away."""
        super().fail(request, failure)
        if failure not in ("away", "unkept"):
            request.watch.suspend(NO_MODEL if failure == "no_model" else NOT_ANALYSED)
        if failure in ("unreadable", "refused"):
            request.caught_up_us = request.watch.first_us
        if failure == "refused":
            request.watch.mark_saved(request.watch.results()[1])

    async def make_reader(
        self, key: CameraKey, box_id: str, model: str, view: ViewBox
    ) -> BoxReader:
        """Examples from before a change of the model are embedded again."""
        taught = await self.load("loading examples", self.boxes.taught_box(key, box_id))
        examples = [
            await self._renew(key, box_id, each, view) if model and each.model != model else each
            for each in taught.examples
        ]
        taught = replace(taught, examples=tuple(examples))
        return await asyncio.to_thread(BoxReader, key, taught, model, view)

    async def find_gaps(self, key: CameraKey, spans: Sequence[StateSpan]) -> Sequence[Gap]:
        """The gaps in the recordings that these spans, or the event before them, could cover."""
        if not spans:
            return ()
        times_us = spans[0].start_us - MAX_UNKNOWN_US - MIN_GAP_US, spans[-1].end_us
        return await self.load("finding gaps", asyncio.to_thread(self.gaps_of, key, *times_us))

    async def _renew(
        self, key: CameraKey, box_id: str, example: StateExample, view: ViewBox
    ) -> StateExample:
        loading = self.boxes.picture(key.tenant, box_id, example.at_us)
        if not (jpeg := await self.load("loading examples", loading)):
            return example  # it has just been removed, or its key is lost
        seen = await view(BoxViewTask(key=key, at_us=0, box=WHOLE_PICTURE, footage=(), jpeg=jpeg))
        assert seen.appearance is not None
        grey = BoxAppearance.from_bytes(example.appearance).grey
        appearance = replace(seen.appearance, grey=grey).to_bytes()
        example = replace(example, model=seen.model, appearance=appearance)
        await self.load("storing an example", self.boxes.renew_example(key.tenant, box_id, example))
        return example

    def _offer(self, followed: _FollowedBox, *, is_behind: bool = False) -> None:
        key, id_ = followed.key, followed.watch.box.id
        is_followed = key in self._cameras and self._cameras[key].boxes.get(id_) is followed
        is_due = is_behind or followed.watch.is_due
        if is_followed and is_due and self._queue.get(key, id_) is None:
            self._queue.put(followed, self.clock.monotonic_us())
            self.wake.set()

    def _follow(self, key: CameraKey, boxes: Sequence[StateBox]) -> None:
        camera = self._cameras[key] = self._cameras.get(key) or _Camera()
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
        if touches_mask(watch.box.box, await self.load("loading masks", self.masks_of(key))):
            watch.suspend(MASKED)
            followed.caught_up_us = watch.first_us
            return None
        reader = followed.reader
        if not reader or reader.model != model or reader.box.changed_us < watch.box.changed_us:
            reader = followed.reader = await self.make_reader(key, watch.box.id, model, self._view)
        if problem := find_problem(reader):
            failure = LastingFailure(TASK_FAILING, "models", "states", tenant=key.tenant, after_s=0)
            failure.report(problem, valid_s=_PROBLEM_VALID_S)
        if reader.classifier.is_ready:
            return reader
        watch.suspend(NOT_ANALYSED if model else NO_MODEL)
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
            followed.caught_up_us = max(since_us, followed.read_us, end_us - MAX_AGE_US)
        if (start_us := followed.caught_up_us) < end_us:
            part = Span(start_us=start_us, end_us=min(end_us, start_us + _CATCH_UP_US))
            scan = FootageScan(reader, self.read_picture, self.periods, _CATCH_UP_STEP_US)
            spans = await scan.find_states(part)
            present = PresentState(reason=NOT_ANALYSED, since_us=start_us, seen_us=start_us - 1)
            if spans and spans[-1].end_us == end_us:
                present = PresentState(state=spans[-1].state, since_us=end_us, seen_us=end_us)
            gaps = await self.find_gaps(key, spans)
            record = partial(self.periods.record, key, box, spans, present, gaps)
            await self.store("storing states", record)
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
        has_paused = spans and watch.resumed_us >= spans[0].start_us - MAX_UNKNOWN_US
        gaps = await self.find_gaps(watch.key, spans) if has_paused else ()
        record = partial(self.periods.record, watch.key, watch.box, spans, present, gaps)
        if not await self.store("storing states", record):
            watch.suspend(CAMERA_FAULT)
            _, present = watch.results()
        watch.mark_saved(present)


def find_problem(reader: BoxReader) -> str:
    """Why a taught box is read badly or not at all; empty if all is well."""
    if not reader.model:
        return MISSING_MODEL
    if reader.has_lost_examples:
        return _LOST_EXAMPLES
    return _OUTDATED_WORDS if reader.has_outdated_words else ""
