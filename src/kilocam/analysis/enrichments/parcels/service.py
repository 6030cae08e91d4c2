"""Watches parcel areas, has SigLIP2 judge their lasting changes, and stores events."""

from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Protocol, override

from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.enrichments.declaration import (
    DatabaseAway,
    EnrichmentService,
    Failure,
    PastWindows,
)
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.enrichments.lasting_changes.detector import LastingChange
from kilocam.analysis.enrichments.lasting_changes.obstacles import STILL_US
from kilocam.analysis.enrichments.lasting_changes.stored_pictures import (
    GreyPictureOutcome,
    GreyPictureTask,
)
from kilocam.analysis.enrichments.parcels.camera_watch import CameraWatch
from kilocam.analysis.enrichments.parcels.classifier import ParcelClassifier
from kilocam.analysis.enrichments.parcels.events import (
    PERSON_MARGIN_US,
    find_person,
    parcel_contribution,
)
from kilocam.analysis.enrichments.parcels.places import box_in_area
from kilocam.analysis.enrichments.parcels.verdicts import ParcelVerdict, judge_place, without_moves
from kilocam.analysis.errors import FootageError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.core import SECOND_US, CameraKey, Detection, Window
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.camera_rules import ParcelArea, Redactions, touches_mask
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events.kinds.analysis_results import Contribution, EmbeddingOutcome
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

RETRY_US, MAX_ATTEMPTS = 5 * SECOND_US, 3
MAX_BACKLOG_WAIT_US = 60 * SECOND_US
"""After an outage, analysis first gets time to find the people of its backlog."""
_SCENE_US = 60 * SECOND_US
"""Footage before a checkpoint, from which the scene is learnt."""
_NO_MODEL = (
    f"the camera has a parcel area, but the model {DESCRIPTION_MODEL} is missing: add it under "
    f"Settings, or run `kilocam models add {DESCRIPTION_MODEL}`"
)


class ParcelStorage(Protocol):
    """Implemented by `events.store.lasting_events.ParcelStore`."""

    async def add(self, key: CameraKey, parcel: Contribution, before_us: int) -> bool:
        """Store the event of a change since `before_us`; False if that change has one already."""

    async def replace(self, key: CameraKey, parcel: Contribution) -> None:
        """Store such an event again."""

    async def find_reported_person(self, key: CameraKey, from_us: int, to_us: int) -> str:
        """The id of the camera's own detection of a person in a range, if any."""


@dataclass(eq=False, kw_only=True)
class ParcelService(EnrichmentService[CameraWatch]):
    """Cameras take turns.

    Changes are `hidden` by a mask or an ignored area, `judged`, `crowded_out`, or `given_up` after
    failures. Parcels are `delivered`, `taken`, or `known` to the store. Stored pictures are
    `replayed`.
    """

    embedder: TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome]
    decoder: TaskWorkers[GreyPictureTask, GreyPictureOutcome]
    is_installed: Callable[[], bool]
    areas_of: Callable[[CameraKey], Sequence[ParcelArea]]
    masks_of: Callable[[CameraKey], Awaitable[Redactions]]
    corrections_of: Callable[[CameraKey], Awaitable[CameraCorrections]]
    load_objects: Callable[[CameraKey, int, int], Awaitable[Sequence[Contribution]]]
    sink: ParcelStorage

    def __post_init__(self) -> None:
        self._classifier = ParcelClassifier()
        self._watches: dict[CameraKey, CameraWatch] = {}
        self._owed_us: dict[int, int] = {}
        self._has_model = False

    @override
    def is_available(self) -> bool:
        self._has_model = self.is_installed()
        return True  # without the model, `looked` tells Health

    @override
    def needs_pictures(self, key: CameraKey) -> bool:
        return key in self._watches

    @override
    def disabled_of(self, key: CameraKey) -> frozenset[str]:
        if not (areas := self.areas_of(key)):
            return frozenset()
        is_active = any(each.schedule.holds(self.clock.wall_us()) for each in areas)
        return frozenset(() if is_active and self._has_model and not self.problem else [PACKAGE])

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        key, areas = summary.key, self.areas_of(summary.key)
        if areas and not self._has_model:
            _model_failure(key).report(_NO_MODEL, valid_s=60)
        if not areas or not self._has_model:
            self._watches.pop(key, None)
            return
        if (watch := self._watches.get(key)) is None:
            owed = (at_us for partition, at_us in self._owed_us.items() if key.is_in(partition))
            owed_us = min(owed, default=summary.window.start_us)
            watch = self._watches[key] = CameraWatch(summary, areas, owed_us)
            backlog_us = summary.window.start_us - (summary.since_us or summary.window.start_us)
            watch.retry_us = self.clock.monotonic_us() + min(backlog_us // 2, MAX_BACKLOG_WAIT_US)
            _model_failure(key).clear()
        watch.areas = areas
        self.counts["crowded_out"] += watch.add_live(summary)
        if watch.waiting:
            self.wake.set()

    @override
    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        if watch := self._watches.get(window.key):
            watch.unlinked += [
                e for e in watch.stored if e not in watch.unlinked and find_person(e, objects)
            ]

    @override
    def dropped(self, partition: int) -> None:
        self._watches = {k: v for k, v in self._watches.items() if not k.is_in(partition)}
        self._owed_us.pop(partition, None)

    @override
    def unfinished(self) -> Iterator[tuple[CameraKey, int]]:
        to_monotonic_us = self.clock.monotonic_us() - self.clock.wall_us()
        for key, watch in self._watches.items():
            if watch.replay_us is not None:
                yield key, watch.from_us + _SCENE_US + to_monotonic_us
            yield from ((key, each.before_us + to_monotonic_us) for each in watch.waiting)

    @override
    def resume(self, partition: int, checkpoint_us: int) -> None:
        owed_us = self._owed_us[partition] = checkpoint_us - _SCENE_US
        for key, watch in list(self._watches.items()):
            if key.is_in(partition) and watch.from_us > owed_us:
                del self._watches[key]  # its next window starts it again

    @override
    def replay_windows(
        self, past: PastWindows, _memory: dict[str, Any]
    ) -> Iterator[AnalysisSummary]:
        """The first window comes twice: at first it only starts the look at the minutes before."""
        if self.areas_of(past.key):
            yield replace(past.summaries[0], since_us=None)
            yield from past.summaries

    @override
    def take_urgent(self) -> CameraWatch | None:
        return self._take_turn(lambda each: each.is_due)

    @override
    async def take(self) -> CameraWatch | None:
        return self._take_turn(lambda each: each.replay_us is not None or bool(each.unlinked))

    def _take_turn(self, has_work: Callable[[CameraWatch], bool]) -> CameraWatch | None:
        now_us = self.clock.monotonic_us()
        for key, watch in self._watches.items():
            if watch.retry_us <= now_us and self.is_ready(key) and has_work(watch):
                self._watches[key] = self._watches.pop(key)
                return watch
        return None

    @override
    async def run(self, watch: CameraWatch) -> None:
        if watch.is_due:
            places = list(watch.waiting)
            await self._judge(watch, await self._visible(watch, places))
            watch.waiting = [each for each in watch.waiting if each not in places]
        elif watch.replay_us is not None:
            await self._replay(watch, watch.replay_us)
            watch.advance_replay()
        else:
            await self._link_again(watch)
        watch.failure_count = 0

    @override
    def fail(self, watch: CameraWatch, failure: Failure, /) -> None:
        """The work stays while the database or the model is away."""
        super().fail(watch, failure)
        watch.retry_us = self.clock.monotonic_us() + RETRY_US
        watch.failure_count += failure not in ("away", "unkept", "no_model")
        if watch.failure_count >= MAX_ATTEMPTS:
            self.counts["given_up"] += 1
            watch.failure_count = 0
            if watch.is_due:
                del watch.waiting[0]
            else:
                watch.replay_us, watch.unlinked = None, []

    async def _replay(self, watch: CameraWatch, at_us: int) -> None:
        key = watch.key
        try:
            if not (footage := await self.read_picture(key, at_us)):
                return
            picture = await self.compute(self.decoder, GreyPictureTask(key=key, footage=footage))
        except FootageError:
            self.counts["unreadable"] += 1
            return
        objects = await self._objects(key, picture.at_us - STILL_US, picture.at_us + SECOND_US)
        watch.add_stored(picture.grey, picture.at_us, objects)
        self.counts["replayed"] += 1

    async def _visible(
        self, watch: CameraWatch, places: Sequence[LastingChange]
    ) -> Mapping[LastingChange, Box]:
        """The places outside masks and ignored areas, each with the box for its event."""
        masks = await self.load("loading masks", self.masks_of(watch.key))
        corrections = await self.load("loading corrections", self.corrections_of(watch.key))
        visible = {
            each: box
            for each in places
            if (box := box_in_area(each, watch.areas)) is not None
            and not touches_mask(each.box, masks)
            and not corrections.ignores(
                Detection(label=PACKAGE, score=1, box=box, at_us=each.at_us)
            )
        }
        self.counts["hidden"] += len(places) - len(visible)
        return visible

    async def _judge(self, watch: CameraWatch, places: Mapping[LastingChange, Box]) -> None:
        embed = partial(self._embed, watch.key)
        verdicts = [await judge_place(each, embed, self._classifier) for each in places]
        for each in without_moves([each for each in verdicts if each is not None]):
            await self._store_event(watch, each, places[each.place])
        self.counts["judged"] += len(places)

    async def _embed(self, key: CameraKey, at_us: int, box: Box) -> EmbeddingOutcome:
        footage = await self.read_picture(key, at_us)
        task = ObjectEmbeddingTask(key=key, at_us=at_us, box=box, footage=footage)
        return await self.compute(self.embedder, task)

    async def _store_event(self, watch: CameraWatch, verdict: ParcelVerdict, box: Box) -> None:
        key, place = watch.key, verdict.place
        event = parcel_contribution(key, verdict, box, await self._find_person(key, place))
        if is_new := await self.store(
            "storing a parcel", partial(self.sink.add, key, event, place.before_us)
        ):
            watch.note_event(place, event)
        self.counts[verdict.state if is_new else "known"] += 1

    async def _link_again(self, watch: CameraWatch) -> None:
        place = watch.unlinked.pop(0)  # first, because more people may be found meanwhile
        try:
            person = await self._find_person(watch.key, place)
            if (event := watch.stored.get(place)) and person != event.person_event:
                event = replace(event, person_event=person)
                await self.store("storing a parcel", partial(self.sink.replace, watch.key, event))
                watch.note_event(place, event)
        except DatabaseAway:
            watch.unlinked.append(place)
            raise

    async def _find_person(self, key: CameraKey, place: LastingChange) -> str:
        """A camera's own detection has no place, so it counts only if analysis has seen nobody."""
        from_us, to_us = place.before_us - PERSON_MARGIN_US, place.since_us + PERSON_MARGIN_US
        # Windows begin before their boxes.
        objects = await self._objects(key, from_us - PERSON_MARGIN_US, to_us + PERSON_MARGIN_US)
        if any(each.label == "person" for each in objects):
            return find_person(place, objects)
        return await self.load(
            "loading objects", self.sink.find_reported_person(key, from_us, to_us)
        )

    async def _objects(self, key: CameraKey, from_us: int, to_us: int) -> Sequence[Contribution]:
        return await self.load("loading objects", self.load_objects(key, from_us, to_us))


def _model_failure(key: CameraKey) -> LastingFailure:
    return LastingFailure(
        TASK_FAILING, "models", "finding parcels", tenant=key.tenant, camera=key.camera, after_s=0
    )
