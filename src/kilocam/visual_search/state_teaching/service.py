"""Offers pictures of a box, stores those that users sort, and tests what they have taught."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from kilocam.core import CameraKey, format_time, now_us
from kilocam.core.types.state_boxes import StateBox, StateDoubt, StateExample, StateWords, TaughtBox
from kilocam.core.units import SECOND_US
from kilocam.events import EventFilter, EventQueries, EventsNotFound, EventsUnavailable
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.playback import Playback
from kilocam.visual_search.state_teaching.interfaces import BoxModel, BoxPicture
from kilocam.visual_search.state_teaching.varied_pictures import (
    choose_moments,
    find_varied_pictures,
)
from kilocam.visual_search.states.appearance import BoxAppearance
from kilocam.visual_search.states.classifier import StateClassifier, StateVerdict
from kilocam.visual_search.states.default_words import default_words

_MAX_EVENTS = 500
_NOW_US = 30 * SECOND_US
"""An older picture is not the present one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateAssessment:
    """How well a box is taught."""

    examples: Sequence[tuple[StateExample, StateVerdict | None]]
    """With the verdict of all other examples; None if no other one has its state."""
    doubts: Sequence[StateDoubt]
    uses_words: bool


@dataclass(frozen=True, slots=True)
class StateTeaching:
    """Methods raise `EventsNotFound` without box or picture, and `EventsUnavailable`."""

    store: StateBoxStore
    model: BoxModel
    events: EventQueries
    playback: Playback

    async def offer(
        self, key: CameraKey, box_id: str, span_us: tuple[int, int], count: int, round_number: int
    ) -> list[int]:
        """The times of pictures that are worth sorting; each round looks at other moments."""
        taught, (from_us, to_us) = await self.store.taught_box(key, box_id), span_us
        recorded = (await self.playback.footage(key, from_us, to_us)).ranges
        wanted = EventFilter(cameras=(key.camera,), from_us=from_us, to_us=to_us)
        events = (await self.events.events(key.tenant, wanted, limit=_MAX_EVENTS)).items
        moments = choose_moments(recorded, events, taught.box.box, round_number)
        view = partial(self.model.view_box, key, box=taught.box.box, embeds=False, key_frame=True)
        known = {e.at_us: BoxAppearance.from_bytes(e.appearance).grey for e in taught.examples}
        return [each.at_us for each in await find_varied_pictures(view, moments, known, count)]

    async def picture(self, key: CameraKey, box: StateBox, at_us: int) -> bytes:
        """The JPEG of an example, or else of the footage; without masks."""
        stored = await self.store.picture(key.tenant, box.id, at_us)
        return stored or (await self._view(key, box, at_us, embeds=False)).jpeg

    async def sort(self, key: CameraKey, taught: TaughtBox, at_us: int | None, state: str) -> int:
        """Make the picture of a moment, or the present one, an example; return its time."""
        box = taught.box
        example = next((each for each in taught.examples if each.at_us == at_us), None)
        jpeg = await self.store.picture(key.tenant, box.id, example.at_us) if example else None
        if example is None or jpeg is None:
            at_us = await self._present_moment(key) if at_us is None else at_us
            seen = await self._view(key, box, at_us, embeds=True)
            assert seen.appearance is not None
            jpeg = seen.jpeg
            example = StateExample(
                at_us=at_us, state=state, model=self.model.state_model(),
                appearance=seen.appearance.to_bytes(),
            )  # fmt: skip
        await self.store.put_example(key.tenant, box.id, replace(example, state=state), jpeg)
        await self._load_embedded(key, box.id)
        return example.at_us

    async def assess(self, key: CameraKey, box_id: str) -> StateAssessment:
        """Test each example on the others. Doubts that are solved or lack footage are removed."""
        taught = await self._load_embedded(key, box_id)
        stored = await self.store.doubts(key.tenant, box_id)
        shown = [each for each in stored if await self._has_footage(key, each.at_us)]
        found = await asyncio.to_thread(_assess, taught, shown, self.model.state_model())
        if gone := {each.at_us for each in stored} - {each.at_us for each in found.doubts}:
            await self.store.remove_doubts(key.tenant, box_id, sorted(gone))
        return found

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
                await self.store.put_example(key.tenant, box_id, renewed, jpeg)
        texts = _words_of(taught.box)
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

    async def _view(self, key: CameraKey, box: StateBox, at_us: int, *, embeds: bool) -> BoxPicture:
        seen = await self.model.view_box(key, at_us, box.box, embeds=embeds)
        if seen is None:
            raise EventsNotFound(
                f"camera {key.camera!r} has no picture at {format_time(at_us)}: choose another one"
            )
        return seen

    async def _present_moment(self, key: CameraKey) -> int:
        taken_us = (await self.playback.snapshot(key, max_width=16)).taken_us
        if now_us() - taken_us > _NOW_US:
            raise EventsNotFound(f"camera {key.camera!r} is not recorded now: choose a time")
        return taken_us

    async def _has_footage(self, key: CameraKey, at_us: int) -> bool:
        found = await self.playback.footage(key, at_us - SECOND_US, at_us + SECOND_US)
        return bool(found.ranges or found.away)


def _words_of(box: StateBox) -> dict[str, str]:
    own = {each.name: each.words for each in box.states if each.words}
    return own or default_words(box.name, [each.name for each in box.states])


def _assess(taught: TaughtBox, doubts: Sequence[StateDoubt], model: str) -> StateAssessment:
    if not model or not taught.box.is_taught:
        untested = [(each, None) for each in taught.examples]
        return StateAssessment(examples=untested, doubts=(), uses_words=False)
    classifier = StateClassifier(
        [(each.state, BoxAppearance.from_bytes(each.appearance)) for each in taught.examples],
        {each.state: tuple(each.vector) for each in taught.words if each.model == model} or None,
    )
    states = [each.state for each in taught.examples]
    verdicts = zip(taught.examples, classifier.leave_one_out(), strict=True)
    judged = (
        (each, classifier.classify(BoxAppearance.from_bytes(each.appearance)))
        for each in doubts
        if each.model == model
    )
    return StateAssessment(
        examples=[(e, verdict if states.count(e.state) > 1 else None) for e, verdict in verdicts],
        doubts=[
            replace(e, guess=verdict.likeliest) for e, verdict in judged if verdict.is_doubtful
        ],
        uses_words=classifier.uses_words,
    )
