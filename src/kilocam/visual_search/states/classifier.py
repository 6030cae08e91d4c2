"""Tells the state of a box from a few examples, and from words that the examples confirm.

Embedding, edges and words each vote through a ridge regression on the examples. A vote weighs more
the better it predicts examples that were left out.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple, Self

import numpy as np
from numpy.typing import NDArray

from kilocam.core.types.analysis_results import Vector
from kilocam.core.types.state_boxes import MIN_TAUGHT_STATES, TaughtBox
from kilocam.visual_search.states.appearance import (
    BoxAppearance,
    Floats,
    layout_vector,
    look_vector,
    middle_edge_vector,
)

MIN_LEAD, SURE_LEAD = 0.1, 0.4
"""Of a state over the next one, where a typical example has 1: for a verdict, and for no doubt."""
MIN_WORD_GAP = 0.02
"""So far words must set the examples of two states apart: about two of SigLIP2's logits."""
UNRELATED_EMBEDDING, SAME_EMBEDDING = 0.75, 0.97
"""Outside of these similarities to the nearest example, the layout is not asked."""
UNRELATED_LAYOUT, SAME_LAYOUT = 0.2, 0.5
"""A rigid thing keeps its layout in any light. Two cars in one bay lie between these."""
_USUAL_LAYOUT_SHARE = 0.7
_RIDGE = 0.3
_TRUST = (1, 2, 4)
"""Of embedding, edges and words, by how well they hold beyond the examples. The embedding also
learns their light, and the edges their cars."""
_LEAST_ERROR = 0.25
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

    @classmethod
    def of(cls, seen: BoxAppearance) -> "_Features":
        return cls(seen.vector, middle_edge_vector(seen.grey), layout_vector(seen.grey))


class _Vote:
    """A ridge regression from features to states, in which all states count alike."""

    def __init__(self, features: Floats, members: NDArray[np.bool_]) -> None:
        shares = members @ (1 / members.sum(0)) / members.shape[1]
        self._centre = shares @ features
        rows = features - self._centre
        products = rows @ rows.T
        ridge = _RIDGE * shares @ products.diagonal() + 1e-9
        inverse = np.linalg.inv(products + np.diag(ridge / (shares * len(shares))))
        duals = inverse @ (members - 1 / members.shape[1])
        self._slopes = rows.T @ duals
        # The errors of leaving one out have a closed form (Rifkin and Lippert 2007, section 5).
        errors = ((duals / inverse.diagonal()[:, np.newaxis]) ** 2).sum(1)
        self.weight = 1 / float(shares @ errors + _LEAST_ERROR)

    def scores(self, features: Floats) -> NDArray[np.float64]:
        """Limited, so that no vote outweighs the others on a picture unlike all examples."""
        scores = np.asarray((features - self._centre) @ self._slopes, np.float64)
        return scores / max(1.0, float(np.ptp(scores)))


class _Fit:
    """What is learnt from the examples of at least two states."""

    def __init__(
        self, examples: Sequence[tuple[str, _Features]], words: Mapping[str, Vector]
    ) -> None:
        self._states = sorted({state for state, _ in examples})
        self._members = np.array([[own == each for each in self._states] for own, _ in examples])
        self._all = _Features(*map(np.stack, zip(*(each for _, each in examples), strict=True)))
        self.words = self._confirm(words)
        self._votes = [_Vote(each, self._members) for each in self._voters(self._all)]
        # New pictures of a varied state, such as other cars, lie further from its examples.
        self._spreads = np.array([self._all.edges[own].var(0).sum() for own in self._members.T])

    def _confirm(self, words: Mapping[str, Vector]) -> Floats | None:
        """A row for each state, if the words set the examples apart in the way that they claim."""
        none = np.zeros(self._all.embedding.shape[1])
        texts = np.array([words.get(each, none) for each in self._states], np.float32)
        means = [self._all.embedding[own].mean(0) for own in self._members.T]
        gaps = [
            (means[a] - means[b]) @ (texts[a] - texts[b])
            for a, b in combinations(range(len(texts)), 2)
            if texts[a].any() or texts[b].any()
        ]
        return texts - texts.mean(0) if min(gaps, default=0) >= MIN_WORD_GAP else None

    def _voters(self, seen: _Features) -> list[Floats]:
        by_words = [] if self.words is None else [seen.embedding @ self.words.T]
        return [seen.embedding, seen.edges, *by_words]

    def classify(self, seen: _Features) -> StateVerdict:
        votes = [v.scores(each) for v, each in zip(self._votes, self._voters(seen), strict=True)]
        weights = [v.weight * trust for v, trust in zip(self._votes, _TRUST, strict=False)]
        scores = np.average(votes, axis=0, weights=weights) + self._spreads
        *_, second, first = np.argsort(scores)
        lead = float(scores[first] - scores[second]) * self._is_familiar(seen, first)
        return StateVerdict(
            state=self._states[first] if lead >= MIN_LEAD else None,
            likeliest=self._states[first],
            score=min(1.0, (1 + lead) / 2),
            is_doubtful=lead < SURE_LEAD,
        )

    def _is_familiar(self, seen: _Features, state: int) -> bool:
        """A state whose examples vary, or that has words, may have a layout of its own."""
        nearest = float((self._all.embedding @ seen.embedding).max())
        if not UNRELATED_EMBEDDING < nearest < SAME_EMBEDDING:
            return nearest >= SAME_EMBEDDING
        own = self._all.layout[self._members[:, state]]
        usual = float((own @ own.T).min()) if self.words is None else 0.0
        needed = np.clip(_USUAL_LAYOUT_SHARE * usual, UNRELATED_LAYOUT, SAME_LAYOUT)
        return bool((self._all.layout @ seen.layout).max() >= needed)


class StateClassifier:
    """The examples of one box, and the embeddings of the words of its states."""

    def __init__(
        self,
        examples: Sequence[tuple[str, BoxAppearance]],
        words: Mapping[str, Vector] | None = None,
    ) -> None:
        self.examples, self._words = examples, words or {}
        self._features = [(state, _Features.of(seen)) for state, seen in examples]
        self._fit = self._learn(self._features)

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
        """Whether enough states have examples; if not, all is unknown."""
        return self._fit is not None

    @property
    def uses_words(self) -> bool:
        """Whether the examples confirm the words."""
        return self._fit is not None and self._fit.words is not None

    def classify(self, seen: BoxAppearance) -> StateVerdict:
        """The state of a picture; unknown if it is between two states, or unlike all examples."""
        return _classify(self._fit, _Features.of(seen))

    def leave_one_out(self) -> list[StateVerdict]:
        """The verdict on each example, learnt from the others."""
        return [
            _classify(self._learn(self._features[:n] + self._features[n + 1 :]), seen)
            for n, (_, seen) in enumerate(self._features)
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

    def _learn(self, examples: Sequence[tuple[str, _Features]]) -> _Fit | None:
        is_enough = len({state for state, _ in examples}) >= MIN_TAUGHT_STATES
        return _Fit(examples, self._words) if is_enough else None


def _classify(fit: _Fit | None, seen: _Features) -> StateVerdict:
    if fit is None:
        return StateVerdict(state=None, likeliest="", score=0.0, is_doubtful=True)
    return fit.classify(seen)
