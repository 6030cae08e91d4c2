"""Offers pictures of a box, stores those that users sort, and tests what they have taught."""

import asyncio
import io
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol

import numpy as np
from PIL import Image

from kilocam.core import SECOND_US, CameraKey, Span, format_time, now_us
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.types.geometry import Box
from kilocam.events import EventFilter, EventQueries, EventsNotFound, EventsUnavailable
from kilocam.events.kinds.state_boxes import (
    StateBox,
    StateDoubt,
    StateExample,
    StateWords,
    TaughtBox,
)
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.transactions import custom_plan_transaction
from kilocam.events.visual_search.state_teaching.varied_pictures import (
    GreyBox,
    choose_moments,
    find_varied_pictures,
)
from kilocam.events.visual_search.states.appearance import (
    GREY_SIDE,
    BoxAppearance,
    Floats,
    look_vector,
)
from kilocam.events.visual_search.states.classifier import StateClassifier, StateVerdict
from kilocam.events.visual_search.states.default_words import default_words
from kilocam.events.window_pictures import find_motion
from kilocam.recording.playback import NoFootage, NoPicture, Playback

_Tested = tuple[StateClassifier, dict[int, StateVerdict]]
"""With the verdicts on left-out examples, by their time."""
_MAX_TESTED = 8
_WIDTH = 320
_MAX_EVENTS = 500
_NOW_US = 30 * SECOND_US
"""An older picture is not the present one."""


class BoxPicture(Protocol):
    """A box in one picture of the footage."""

    @property
    def jpeg(self) -> bytes:
        """The box alone, without masks."""

    @property
    def appearance(self) -> BoxAppearance | None:
        """None unless the model has run."""


class BoxModel(Protocol):
    """Methods raise `EventsUnavailable` if the model is missing or does not work."""

    def state_model(self) -> str:
        """Its reference; empty if it is not installed."""

    async def view_box(self, key: CameraKey, at_us: int, box: Box) -> BoxPicture | None:
        """Embed a box at a moment; None without footage."""

    async def embed_jpeg(self, model: str, jpeg: bytes) -> Sequence[float]:
        """Embed a stored picture of a box."""

    async def encode(self, model: str, text: str) -> Sequence[float]:
        """Embed a text."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateAssessment:
    """How well a box is taught."""

    examples: Sequence[tuple[StateExample, StateVerdict | None]]
    """With the verdict of all other examples; None if no other one has its state."""
    doubts: Sequence[StateDoubt]
    uses_words: bool


class StateTeaching:
    """Methods raise `EventsNotFound`, `EventsUnavailable` and `PlaybackError`."""

    def __init__(
        self,
        store: StateBoxStore,
        model: BoxModel,
        events: EventQueries,
        playback: Playback,
        database: TenantDatabase,
    ) -> None:
        self._database = database
        self.store = store
        self.model = model
        self._events = events
        self._playback = playback
        self._tested = Cache[tuple[CameraKey, str, int, str], _Tested](_MAX_TESTED)

    async def offer(
        self, key: CameraKey, box_id: str, span_us: tuple[int, int], count: int, round_number: int
    ) -> list[int]:
        """The times of pictures that are worth sorting; each round looks at other moments."""
        taught, (from_us, to_us) = await self.store.taught_box(key, box_id), span_us
        recorded = (await self._playback.footage(key, from_us, to_us)).ranges
        wanted = EventFilter(cameras=(key.camera,), from_us=from_us, to_us=to_us)
        events = (await self._events.events(key.tenant, wanted, limit=_MAX_EVENTS)).items
        async with custom_plan_transaction(self._database, key.tenant) as transaction:
            span = Span(start_us=from_us, end_us=to_us)
            motion_us = await find_motion(transaction, key, span, taught.box.box, round_number)
        moments = choose_moments(recorded, events, taught.box.box, round_number, motion_us)
        view = partial(self._view_key_frame, key, taught.box)
        known = {e.at_us: BoxAppearance.from_bytes(e.appearance).grey for e in taught.examples}
        return [each.at_us for each in await find_varied_pictures(view, moments, known, count)]

    async def picture(self, key: CameraKey, box: StateBox, at_us: int) -> bytes:
        """The JPEG of an example, or else of the footage; without masks."""
        if stored := await self.store.picture(key.tenant, box.id, at_us):
            return stored
        return (await self._playback.snapshot(key, at_us, max_width=_WIDTH, part=box.box)).data

    async def sort(self, key: CameraKey, taught: TaughtBox, at_us: int | None, state: str) -> int:
        """Make the picture of a moment, or the present one, an example; return its time."""
        box = taught.box
        example = next((each for each in taught.examples if each.at_us == at_us), None)
        jpeg = await self.store.picture(key.tenant, box.id, example.at_us) if example else None
        if example is None or jpeg is None:
            at_us = await self._present_moment(key) if at_us is None else at_us
            seen = await self.model.view_box(key, at_us, box.box)
            if seen is None or seen.appearance is None:
                raise EventsNotFound(
                    f"camera {key.camera!r} has no picture at {format_time(at_us)}: choose another"
                )
            jpeg = seen.jpeg
            example = StateExample(
                at_us=at_us,
                state=state,
                model=self.model.state_model(),
                appearance=seen.appearance.to_bytes(),
            )
        await self.store.put_example(key.tenant, box.id, replace(example, state=state), jpeg)
        await self._load_embedded(key, box.id)
        return example.at_us

    async def assess(self, key: CameraKey, box_id: str) -> StateAssessment:
        """Test each example on the others. Doubts that are solved or lack footage are removed."""
        taught, model = await self._load_embedded(key, box_id), self.model.state_model()
        version = key, box_id, taught.box.changed_us, model
        classifier, verdicts = self._tested.get(version) or self._tested.put(
            version, await asyncio.to_thread(_test_examples, taught, model)
        )
        stored = await self.store.doubts(key.tenant, box_id)
        shown = [e for e in stored if e.model == model and await self._has_footage(key, e.at_us)]
        doubts = await asyncio.to_thread(_open_doubts, classifier, shown) if shown else []
        if gone := {each.at_us for each in stored} - {each.at_us for each in doubts}:
            await self.store.remove_doubts(key.tenant, box_id, sorted(gone))
        examples = [(each, verdicts.get(each.at_us)) for each in taught.examples]
        return StateAssessment(examples=examples, doubts=doubts, uses_words=classifier.uses_words)

    async def _load_embedded(self, key: CameraKey, box_id: str) -> TaughtBox:
        """The box, after embedding its words, and its examples from before a change of model."""
        taught, model = await self.store.taught_box(key, box_id), self.model.state_model()
        if not model or not taught.box.is_taught:
            return taught
        for each in (e for e in taught.examples if e.model != model):
            if jpeg := await self.store.picture(key.tenant, box_id, each.at_us):
                vector = np.array(await self.model.embed_jpeg(model, jpeg), np.float32)
                seen = replace(BoxAppearance.from_bytes(each.appearance), vector=vector)
                renewed = replace(each, model=model, appearance=seen.to_bytes())
                await self.store.renew_example(key.tenant, box_id, renewed)
        own = {each.name: each.words for each in taught.box.states if each.words}
        texts = default_words(taught.box.name, [each.name for each in taught.box.states]) | own
        if texts and {each.model for each in taught.words} != {model}:
            with suppress(EventsUnavailable):  # Health shows it; examples work without words
                words = [
                    StateWords(
                        state=state, model=model, vector=await self.model.encode(model, text)
                    )
                    for state, text in texts.items()
                ]
                await self.store.put_words(key.tenant, box_id, words)
        return await self.store.taught_box(key, box_id)

    async def _view_key_frame(self, key: CameraKey, box: StateBox, at_us: int) -> GreyBox | None:
        try:
            taken = await self._playback.preview(key, at_us, max_width=2 * GREY_SIDE, part=box.box)
        except NoFootage, NoPicture:
            return None
        grey = Image.open(io.BytesIO(taken.data)).convert("L")
        return GreyBox(
            taken.taken_us, grey.resize((GREY_SIDE, GREY_SIDE), Image.Resampling.BILINEAR).tobytes()
        )

    async def _present_moment(self, key: CameraKey) -> int:
        taken_us = (await self._playback.snapshot(key, max_width=16)).taken_us
        if now_us() - taken_us > _NOW_US:
            raise EventsNotFound(f"camera {key.camera!r} is not recorded now: choose a time")
        return taken_us

    async def _has_footage(self, key: CameraKey, at_us: int) -> bool:
        found = await self._playback.footage(key, at_us - SECOND_US, at_us + SECOND_US)
        return bool(found.ranges or found.away)


def _test_examples(taught: TaughtBox, model: str) -> _Tested:
    classifier = StateClassifier.of_box(taught, model)
    used = [each for each in taught.examples if each.model == model]
    states = [each.state for each in used]
    return classifier, {
        each.at_us: verdict
        for each, verdict in zip(used, classifier.leave_one_out(), strict=True)
        if classifier.is_ready and states.count(each.state) > 1
    }


def _open_doubts(classifier: StateClassifier, doubts: Sequence[StateDoubt]) -> list[StateDoubt]:
    """Those that the present examples leave open, and of several with one look the first."""
    kept: list[tuple[StateDoubt, Floats]] = []
    same = classifier.same_look_distance()
    for each in doubts:
        seen = BoxAppearance.from_bytes(each.appearance)
        verdict, look = classifier.classify(seen), look_vector(seen.grey)
        if verdict.is_doubtful and all(np.linalg.norm(look - other) > same for _, other in kept):
            kept.append((replace(each, guess=verdict.likeliest), look))
    return [each for each, _ in kept]
