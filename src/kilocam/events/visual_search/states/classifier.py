"""Tells the state of a box from a few examples, and from words that the examples confirm.

Embedding, edges and words each vote through a ridge regression on the examples. A vote weighs more
the better it predicts examples that were left out.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple, Self

import numpy as np

from kilocam.core import group_values
from kilocam.events.kinds.analysis_results import Vector
from kilocam.events.kinds.state_boxes import TaughtBox
from kilocam.events.visual_search.states.appearance import (
    BoxAppearance,
    Floats,
    layout_vector,
    look_vector,
    middle_edge_vector,
    shade_vector,
)

MIN_LEAD, SURE_LEAD = 0.1, 0.4
"""Of a state over the next one, where a typical example has 1: for a verdict, and for no doubt."""
MIN_WORD_GAP = 0.02
"""So far words must set the examples of two states apart: about two of SigLIP2's logits."""
UNRELATED_EMBEDDING, SAME_EMBEDDING = 0.75, 0.97
"""Outside of these similarities to the nearest example, the layout is not asked."""
UNRELATED_LAYOUT, SAME_LAYOUT = 0.2, 0.5
"""A rigid thing keeps its layout in any light. Two cars in one bay lie between these."""
SAME_SHADE = 0.5
"""The examples of a gate agree so well in their shades. Those of cars in a bay do not."""
_USUAL_LAYOUT_SHARE = 0.7
_RIDGE = 0.3
_TRUST = (1, 2, 4)
"""Of embedding, edges and words, by how well they hold beyond the examples. The embedding also
learns their light, and the edges their cars."""
_LEAST_ERROR = 0.5
"""Added to each vote's mean squared error, because a few examples prove little."""
_SAME_LOOK, _SAME_LOOK_SHARE = 0.25, 1 / 3


@dataclass(frozen=True, slots=True, kw_only=True)
class StateVerdict:
    """What a box shows."""

    state: str | None
    """None: unknown."""
    likeliest: str
    score: float
    """From 0 to 1."""
    is_doubtful: bool
    """The picture would be a useful example."""


class _Features(NamedTuple):
    """Of one picture, or with a row for each of several."""

    embedding: Floats
    edges: Floats
    layout: Floats
    shade: Floats

    @classmethod
    def of(cls, seen: BoxAppearance) -> _Features:
        grey = seen.grey
        return cls(seen.vector, middle_edge_vector(grey), layout_vector(grey), shade_vector(grey))


class _Vote:
    """A ridge regression that gives about 1 for one state and -1 for another; both count alike."""

    def __init__(self, one: Floats, other: Floats) -> None:
        counts = len(one), len(other)
        shares = np.repeat(0.5 / np.array(counts), counts)
        self._centre = (one.mean(0) + other.mean(0)) / 2
        rows = np.concatenate([one, other]) - self._centre
        products = rows @ rows.T
        ridge = _RIDGE * shares @ products.diagonal() + 1e-9
        inverse = np.linalg.inv(products + np.diag(ridge / (shares * len(shares))))
        duals = inverse @ np.repeat([1, -1], counts)
        self._slopes = duals @ rows
        # The errors of leaving one out have a closed form (Rifkin and Lippert 2007).
        self.weight = 1 / float(shares @ (duals / inverse.diagonal()) ** 2 + _LEAST_ERROR)

    def lead(self, features: Floats) -> float:
        """Limited, so that no vote outweighs the others on a picture unlike all examples."""
        return float(np.clip((features - self._centre) @ self._slopes, -1, 1))


class _StatePair:
    """Tells two states apart. One regression for all would overlook a state between two others."""

    def __init__(self, one: _Features, other: _Features, words: Floats) -> None:
        self._words = words[:, np.newaxis]
        gap = (one.embedding.mean(0) - other.embedding.mean(0)) @ words
        self.uses_words = bool(gap >= MIN_WORD_GAP)
        self._votes = list(map(_Vote, self._voters(one), self._voters(other), strict=False))
        self._weights = [e.weight * trust for e, trust in zip(self._votes, _TRUST, strict=False)]
        self._one, self._other = one, other
        self._uses_shade = _has_steady_shade(one) and _has_steady_shade(other)

    def _voters(self, seen: _Features) -> list[Floats]:
        by_words = [seen.embedding @ self._words] if self.uses_words else []
        return [seen.embedding, seen.edges, *by_words]

    def lead(self, seen: _Features) -> float:
        leads = list(map(_Vote.lead, self._votes, self._voters(seen), strict=False))
        lead, one, other = np.average(leads, weights=self._weights), self._one, self._other
        # A regression takes a faint car for an empty bay, but the bay's own lines are then gone.
        lead += (one.layout @ seen.layout).max() - (other.layout @ seen.layout).max()
        if self._uses_shade:
            lead += (one.shade @ seen.shade).max() - (other.shade @ seen.shade).max()
        return float(lead)


def _has_steady_shade(examples: _Features) -> bool:
    pairs = (examples.shade @ examples.shade.T)[np.triu_indices(len(examples.shade), 1)]
    return bool(len(pairs) and pairs.mean() >= SAME_SHADE)


class _Fit:
    """What is learnt from the examples of each state; `pairs` are known already."""

    def __init__(
        self,
        states: Mapping[str, _Features],
        words: Mapping[str, Vector],
        pairs: Mapping[tuple[str, str], _StatePair],
    ) -> None:
        self._states = {name: each for name, each in states.items() if len(each.embedding)}
        self._words, self.pairs = words, dict(pairs)
        for one, other in set(combinations(sorted(self._states), 2)) - set(pairs):
            none = np.zeros(states[one].embedding.shape[1])
            apart = np.subtract(words.get(one, none), words.get(other, none)).astype(np.float32)
            self.pairs[one, other] = _StatePair(states[one], states[other], apart)

    def without(self, state: str, number: int) -> _Fit:
        rest = _Features(*(np.delete(each, number, 0) for each in self._states[state]))
        pairs = {names: each for names, each in self.pairs.items() if state not in names}
        return _Fit({**self._states, state: rest}, self._words, pairs)

    def classify(self, seen: _Features) -> StateVerdict:
        if not self.pairs:
            return StateVerdict(state=None, likeliest="", score=0.0, is_doubtful=True)
        leads = dict.fromkeys(self._states, 1.0)
        for (one, other), pair in self.pairs.items():
            lead = pair.lead(seen)
            leads[one], leads[other] = min(leads[one], lead), min(leads[other], -lead)
        best = max(leads, key=leads.__getitem__)
        lead = leads[best] if self._is_familiar(seen, best) else 0.0
        return StateVerdict(
            state=best if lead >= MIN_LEAD else None,
            likeliest=best,
            score=(1 + max(0.0, lead)) / 2,
            is_doubtful=lead < SURE_LEAD,
        )

    def _is_familiar(self, seen: _Features, state: str) -> bool:
        """A state whose examples vary, or that has words, may have a layout of its own."""
        nearest = max(float((e.embedding @ seen.embedding).max()) for e in self._states.values())
        if not UNRELATED_EMBEDDING < nearest < SAME_EMBEDDING:
            return nearest >= SAME_EMBEDDING
        own = self._states[state].layout
        has_words = any(each.uses_words for names, each in self.pairs.items() if state in names)
        usual = 0.0 if has_words else float((own @ own.T).min())
        needed = np.clip(_USUAL_LAYOUT_SHARE * usual, UNRELATED_LAYOUT, SAME_LAYOUT)
        return any((each.layout @ seen.layout).max() >= needed for each in self._states.values())


class StateClassifier:
    """The examples of one box, and the embeddings of the words of its states."""

    def __init__(
        self,
        examples: Sequence[tuple[str, BoxAppearance]],
        words: Mapping[str, Vector] | None = None,
    ) -> None:
        self.examples = examples
        rows = group_values((state, _Features.of(seen)) for state, seen in examples)
        states = {s: _Features(*map(np.stack, zip(*e, strict=True))) for s, e in rows.items()}
        self._fit = _Fit(states, words or {}, {})

    @classmethod
    def of_box(cls, taught: TaughtBox, model: str) -> Self:
        """With the examples and words that one model has embedded."""
        examples = [each for each in taught.examples if each.model == model]
        return cls(
            [(each.state, BoxAppearance.from_bytes(each.appearance)) for each in examples],
            {each.state: each.vector for each in taught.words if each.model == model},
        )

    @property
    def is_ready(self) -> bool:
        """Whether two states have examples; if not, all is unknown."""
        return bool(self._fit.pairs)

    @property
    def uses_words(self) -> bool:
        """Whether the examples confirm the words."""
        return any(each.uses_words for each in self._fit.pairs.values())

    def classify(self, seen: BoxAppearance) -> StateVerdict:
        """The state of a picture; unknown if it is between two states, or unlike all examples."""
        return self._fit.classify(_Features.of(seen))

    def leave_one_out(self) -> list[StateVerdict]:
        """The verdict on each example, learnt from the others."""
        states = [state for state, _ in self.examples]
        return [
            self._fit.without(state, states[:n].count(state)).classify(_Features.of(seen))
            for n, (state, seen) in enumerate(self.examples)
        ]

    def same_look_distance(self) -> float:
        """Between two `look_vector`s that surely show one state. Similar states make it small."""
        looks = np.array([look_vector(seen.grey) for _, seen in self.examples])
        states = np.array([state for state, _ in self.examples])
        apart = (
            float(np.linalg.norm(looks[states != state] - look, axis=1).min(initial=np.inf))
            for state, look in zip(states, looks, strict=True)
        )
        return min(_SAME_LOOK, _SAME_LOOK_SHARE * min(apart, default=0.0))
