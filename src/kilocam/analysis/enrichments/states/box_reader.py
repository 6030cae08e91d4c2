"""Reads the state of one box in stored footage. The model sees only looks that are new."""

from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import replace

import numpy as np

from kilocam.analysis.enrichments.states.engine import BoxView, BoxViewTask
from kilocam.core import CameraKey
from kilocam.events.kinds.state_boxes import StateDoubt, TaughtBox
from kilocam.events.visual_search.states.appearance import Floats, look_vector
from kilocam.events.visual_search.states.classifier import StateClassifier, StateVerdict

_MAX_LOOKS, _MAX_DOUBTS = 32, 3

ViewBox = Callable[[BoxViewTask], Awaitable[BoxView]]


class BoxReader:
    """The classifier of a box, and its recent verdicts. Making one takes up to a second."""

    def __init__(self, key: CameraKey, taught: TaughtBox, model: str, view: ViewBox) -> None:
        self.key, self.box, self.model, self.view = key, taught.box, model, view
        self.classifier = StateClassifier.of_box(taught, model)
        self.has_lost_examples = taught.has_lost_examples
        self.has_outdated_words = any(each.model != model for each in taught.words)
        """Only the API has the network that embeds them again."""
        self.doubts = deque[StateDoubt](maxlen=_MAX_DOUBTS)
        """For the caller to store."""
        self._same_distance = self.classifier.same_look_distance()
        self._examples = [
            (look_vector(e.grey), StateVerdict(state=s, likeliest=s, score=1, is_doubtful=False))
            for s, e in self.classifier.examples
        ]
        self._recent = deque[tuple[Floats, StateVerdict]](maxlen=_MAX_LOOKS)

    async def judge(self, task: BoxViewTask, seen: BoxView) -> StateVerdict:
        """The verdict on the view that a task has given without the model."""
        look, known = look_vector(seen.grey), [*self._examples, *self._recent]
        distances = np.linalg.norm([each - look for each, _ in known], axis=1)
        if distances.min() <= self._same_distance:
            return known[int(distances.argmin())][1]
        appearance = (await self.view(replace(task, embeds=True))).appearance
        assert appearance is not None
        verdict = self.classifier.classify(appearance)
        self._recent.append((look, verdict))
        if verdict.is_doubtful:
            doubt = StateDoubt(
                at_us=seen.at_us,
                guess=verdict.likeliest,
                model=self.model,
                appearance=appearance.to_bytes(),
            )
            self.doubts.append(doubt)
        return verdict
