"""Scores the events of a picture check with the text-image model, as their embeddings arrive."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple, Self

from kilocam.core.database import TenantDatabase
from kilocam.core.types.object_classes import OBJECT_GROUPS, kind_of_label
from kilocam.events.errors import EventsUnavailable
from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.types import Event
from kilocam.events.visual_search.embeddings.description_scores import Description, Floats
from kilocam.events.visual_search.embeddings.description_search import TextModel
from kilocam.events.visual_search.embeddings.on_demand import EmbeddingOrder, OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.stored_vectors import read_vectors
from kilocam.events.visual_search.picture_checks.interfaces import (
    ObjectClassifier,
    PermittedPictures,
)
from kilocam.events.visual_search.picture_checks.questions import PictureConditions

MIN_HOPEFUL_LOGITS = 0.5
"""A picture with less of a lead over the neutral texts is not worth the vision model's time."""
_MIN_HOPEFUL_SHARE, _MIN_OTHER_SHARE, _MIN_GOOD_SHARE = 0.1, 0.5, 0.8


class PictureScore(NamedTuple):
    """What the text-image model says of a picture; better ones are greater."""

    is_good: bool
    rank: float
    is_hopeless: bool
    is_hopeful: bool = False
    """The model sees a sign of it. A dark crop is neither this nor hopeless."""

    @classmethod
    def of(cls, description: Description, picture: Floats, label: str) -> Self:
        """Score an embedding. A model without a scale for its cosines only ranks."""
        judges = bool(description.logit_scale)
        has_lead = judges and description.lead_logits(picture, label) >= MIN_HOPEFUL_LOGITS
        return cls(
            judges and description.is_good_match(picture, label),
            description.rank(picture, label),
            judges and not has_lead,
            has_lead,
        )

    @classmethod
    def of_class(cls, classifier: ObjectClassifier, picture: Floats, name: str) -> Self:
        """Score it for a class or group. A dark crop shows nothing, which rules nothing out."""
        crop = EmbeddingOutcome(model=classifier.model, vector=tuple(picture.tolist()), cost_us=0)
        shares = classifier.classify(crop) or {}
        own = sum(shares.get(each, 0) for each in {name, *OBJECT_GROUPS[name]})
        is_other = own < _MIN_HOPEFUL_SHARE and sum(shares.values()) - own > _MIN_OTHER_SHARE
        return cls(own >= _MIN_GOOD_SHARE, own, is_other, own >= _MIN_HOPEFUL_SHARE)


_Scorer = Callable[[Floats, str], PictureScore]
"""Takes the embedding and the label of an event."""
_Vectors = Mapping[str, tuple[int, Floats]]
"""By id of the event: the time of a picture, and its embedding."""


class EventRanking:
    """The scores of one request. It has none until `begin`. Methods raise `EventsUnavailable`."""

    def __init__(
        self,
        database: TenantDatabase,
        texts: TextModel,
        missing: OnDemandEmbeddings,
        pictures: PermittedPictures,
        classifier: ObjectClassifier | None,
    ) -> None:
        self._classifier = classifier
        self._database = database
        self._texts = texts
        self._missing = missing
        self._pictures = pictures
        self.model = missing.embedder.description_model()
        self.judges = bool(self.model and texts.logit_scale(self.model))
        self.scores: dict[str, PictureScore] = {}
        self.waiting: dict[str, Event] = {}
        """The events whose embeddings are being made."""
        self._begun: tuple[_Scorer, EmbeddingOrder] | None = None

    async def begin(self, conditions: PictureConditions, events: Sequence[Event]) -> None:
        """Score the events that have an embedding, and order the others' in the given order."""
        # Embeddings are made of pictures without masks.
        events = [e for e in events if e.shows_object and e.id not in self._pictures.masks]
        if not (self.model and events and self._can_score(conditions)):
            return
        stored = await self._read(events)
        lacking = [each for each in events if each.id not in stored]
        # Before the texts: the two networks take seconds to load, and do so side by side.
        order = self._missing.order_events(self._pictures.tenant, self.model, lacking)
        scorer = await self._make_scorer(conditions, events)
        self._score(scorer, events, stored)
        self.waiting = {each.id: each for each in lacking}
        self._begun = scorer, order
        await self.update(0)

    async def update(self, wait_s: float) -> None:
        """Wait for embeddings, and score the new ones. After a failure, no event is waiting."""
        if not self.waiting or self._begun is None:
            return
        scorer, order = self._begun
        await order.wait(wait_s)
        waiting, self.waiting, pending = self.waiting, {}, order.pending
        if settled := [each for each in waiting.values() if each.id not in pending]:
            self._score(scorer, settled, await self._read(settled))
        self.waiting = {id_: each for id_, each in waiting.items() if id_ in pending}
        if problem := self._missing.problem(self.model):
            raise EventsUnavailable(problem)

    def end(self) -> None:
        """No further embedding is needed."""
        if self._begun is not None:
            self._begun[1].withdraw()

    def _can_score(self, conditions: PictureConditions) -> bool:
        if not conditions.label:
            return bool(conditions.search_text)
        has_classes = self._classifier is not None and self._classifier.model == self.model
        return has_classes and kind_of_label(conditions.label) != "bag"

    async def _make_scorer(self, conditions: PictureConditions, events: Sequence[Event]) -> _Scorer:
        model, texts, classifier = self.model, self._texts, self._classifier
        if classifier and (name := conditions.label):
            # A van is nearer to "a bus" than to a neutral text.
            return lambda picture, _: PictureScore.of_class(classifier, picture, name)
        description = await Description.encode(
            conditions.search_text,
            {each.label for each in events},
            lambda text: texts.encode(model, text),
            texts.logit_scale(model),
        )
        return partial(PictureScore.of, description)

    async def _read(self, events: Sequence[Event]) -> _Vectors:
        async with read_vectors(self._database, self._pictures.tenant) as vectors:
            return await vectors.by_id(self.model, events)

    def _score(self, scorer: _Scorer, events: Sequence[Event], found: _Vectors) -> None:
        for event in events:
            if event.id in found:
                at_us, vector = found[event.id]
                # In another picture, the object may have been under a mask.
                if at_us == event.best_us or event.camera not in self._pictures.masked_cameras:
                    self.scores[event.id] = scorer(vector, event.label)
