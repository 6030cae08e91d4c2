"""Tells the state of a box from a few examples, and from words that the examples confirm."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kilocam.core.types.analysis_results import Vector
from kilocam.visual_search.states.appearance import BoxAppearance, edge_vector


@dataclass(frozen=True, slots=True, kw_only=True)
class StateVerdict:
    """What a box shows."""

    state: str | None
    """None: unknown."""
    likeliest: str
    score: float
    is_doubtful: bool


class StateClassifier:
    """The examples and words of one box."""

    def __init__(
        self,
        examples: Sequence[tuple[str, BoxAppearance]],
        words: Mapping[str, Vector] | None = None,
    ) -> None:
        self._examples, self._words = list(examples), words
        self.is_ready = len({state for state, _ in examples}) > 1
        self.uses_words = False

    def classify(self, seen: BoxAppearance) -> StateVerdict:
        """The state of the nearest example."""
        if not self.is_ready:
            return StateVerdict(state=None, likeliest="", score=0.0, is_doubtful=True)
        edges = edge_vector(seen.grey)
        score, state = max(
            (float(e.vector @ seen.vector + edge_vector(e.grey) @ edges) / 2, s)
            for s, e in self._examples
        )
        return StateVerdict(state=state, likeliest=state, score=score, is_doubtful=score < 0.9)

    def leave_one_out(self) -> list[StateVerdict]:
        """The verdict on each example without that example."""
        all_ = self._examples
        return [
            StateClassifier(all_[:n] + all_[n + 1 :], self._words).classify(seen)
            for n, (_, seen) in enumerate(all_)
        ]
