"""Adds up what strong models say about the pictures of one unknown thing."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from kilocam.core import Detection
from kilocam.core.types.object_classes import ANIMAL, CAMERA_GROUPS, kind_of_label

NO_SCORE, CLEAR_SCORE = 0.7, 0.95
"""An opinion gives a kind no vote at the first score, and a whole one at the second."""
LOSS = 0.25
"""A kind loses so much with each picture that gives it no vote."""
MIN_LABEL_SHARE = 0.8
"""Of its kind's scores. With less, a vehicle or an animal gets no finer label."""
MIN_OBJECT_SCORE = 0.2
"""Of all kinds together; below it, a crop shows scenery."""
CONTRADICTING_SCORE = 0.85

Opinion = Mapping[str, float]
"""One model's score of each label, for one picture."""


def kind_scores(opinion: Opinion) -> dict[str, float]:
    """The sum of the scores of each kind."""
    scores = defaultdict[str, float](float)
    for label, score in opinion.items():
        scores[kind_of_label(label)] += score
    return dict(scores)


def detector_opinion(found: Sequence[Detection]) -> Opinion:
    """The opinion of DETR's objects in a box, best first. It calls a deer a cow or a dog."""
    return {ANIMAL if kind_of_label(e.label) == ANIMAL else e.label: e.score for e in found[:1]}


def is_undecided(opinion: Opinion) -> bool:
    """Whether a crop may show an object, but no kind gets a whole vote."""
    scores = kind_scores(opinion).values()
    return sum(scores) >= MIN_OBJECT_SCORE and max(scores) < CLEAR_SCORE


def contradicts(opinion: Opinion, label: str) -> bool:
    """Whether a crop clearly shows another kind. That it shows nothing is common in the dark."""
    scores = kind_scores(opinion).items()
    return any(
        score >= CONTRADICTING_SCORE for kind, score in scores if kind != kind_of_label(label)
    )


@dataclass(slots=True)
class ClassVotes:
    """A kind is clear when it leads all others by a whole vote."""

    score: float = 0.0
    """The highest score that gave a vote."""
    _votes: dict[str, float] = field(default_factory=dict)
    _label_scores: dict[str, float] = field(default_factory=dict)

    def add(self, opinions: Sequence[Opinion], *, without: Collection[str] = ()) -> None:
        """Add the opinions on one picture, `without` some kinds."""
        new = defaultdict[str, float](float)
        for opinion in opinions:
            for kind, score in kind_scores(opinion).items():
                if score > NO_SCORE and kind not in without:
                    new[kind] += min(1.0, (score - NO_SCORE) / (CLEAR_SCORE - NO_SCORE))
                    self.score = max(self.score, min(1.0, score))
            for label, score in opinion.items():
                self._label_scores[label] = self._label_scores.get(label, 0.0) + score
        for kind in {*self._votes, *new}:
            self._votes[kind] = max(0.0, self._votes.get(kind, 0.0) + new.get(kind, -LOSS))

    @property
    def kind(self) -> str | None:
        """The kind that is clear."""
        best, second, *_ = *sorted(self._votes.values(), reverse=True), 0.0, 0.0
        return max(self._votes, key=self._votes.__getitem__) if best - second >= 1 else None

    def label(self, enabled: frozenset[str] | None) -> str | None:
        """The label that is clear, unless it may be one that is not enabled (None: all are)."""
        if (kind := self.kind) is None:
            return None
        scores = {e: score for e, score in self._label_scores.items() if kind_of_label(e) == kind}
        label = max(scores, key=scores.__getitem__)
        if kind in CAMERA_GROUPS and scores[label] < MIN_LABEL_SHARE * sum(scores.values()):
            label = kind
        is_enabled = enabled is None or enabled.issuperset(CAMERA_GROUPS.get(label, (label,)))
        return label if is_enabled else None
