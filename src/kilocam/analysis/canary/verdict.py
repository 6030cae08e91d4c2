"""Decides from the counts of a trial whether a candidate detector is promoted or rolled back.

The candidate analyses the same pictures as the detector in use, on a share of the cameras. The true
objects are unknown, so the trial counts only how far both detectors agree. Two models with the same
mistakes agree, and a better model disagrees with the one in use. The rule therefore rejects bad
models and accepts similar ones. To use a model that is known to be better, set it as the detector.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import product

from blake3 import blake3

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.tracking.tracked_object import CONFIDENT_SCORE
from kilocam.core import DAY_US, CameraKey, Detection, wilson_interval
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import KIND_OF

MIN_OVERLAP = 0.5
"""Boxes of one kind, from two models or two pictures, show the same object if they overlap more."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CanaryLimits:
    """Limits for a candidate, and the evidence needed for a verdict."""

    missed: float = 0.10
    """Share of the objects of the detector in use. Our detector with 8 bits misses 1 of 677 objects
    of the 32-bit one; other models draw boxes differently and need more room."""
    extra: float = 0.30
    """Share of the candidate's objects. A model may also find the tenth that ours misses."""
    failed: float = 0.01
    """Share of pictures. Losing one analysis in a hundred is acceptable."""
    cost: float = 2.0
    """Relative to the CPU time of the detector in use."""
    deviations: float = 3.3
    """Standard deviations: 99.9 % certainty for a single verdict. The rule is checked every few
    seconds for days, and objects in one picture are not independent, so 95 % would be too
    little."""
    least_objects: int = 30
    """Objects of one kind that a verdict about agreement needs."""
    least_failures: int = 3
    least_looks: int = 100
    """Pictures that a verdict about cost needs."""
    promoting_looks: int = 1000
    promoting_us: int = DAY_US
    """The least time before a promotion, because night pictures differ from day pictures."""


class CanaryVerdict(StrEnum):
    """State of a trial. The values are shown to users."""

    UNDECIDED = "undecided"
    PROMOTED = "promoted"
    ROLLED_BACK = "rolled back"


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectorAgreement:
    """Counts of one kind of object. Only confident detections count."""

    known: int = 0
    """Objects found by the detector in use."""
    missed: int = 0
    """Those that the candidate missed."""
    found: int = 0
    """Objects found by the candidate."""
    extra: int = 0
    """Those that the detector in use did not find."""

    def __add__(self, other: DetectorAgreement) -> DetectorAgreement:
        return DetectorAgreement(
            known=self.known + other.known,
            missed=self.missed + other.missed,
            found=self.found + other.found,
            extra=self.extra + other.extra,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class CanaryCounts:
    """Counts of a trial."""

    looks: int = 0
    """Pictures that both detectors analysed."""
    failed: int = 0
    """Pictures on which the candidate crashed, hung or did not start."""
    kinds: Mapping[str, DetectorAgreement] = field(default_factory=dict)
    cost_us: int = 0
    candidate_cost_us: int = 0
    """CPU time of the candidate."""

    def __add__(self, other: CanaryCounts) -> CanaryCounts:
        return CanaryCounts(
            looks=self.looks + other.looks,
            failed=self.failed + other.failed,
            kinds={
                kind: self.kinds.get(kind, DetectorAgreement())
                + other.kinds.get(kind, DetectorAgreement())
                for kind in sorted({*self.kinds, *other.kinds})
            },
            cost_us=self.cost_us + other.cost_us,
            candidate_cost_us=self.candidate_cost_us + other.candidate_cost_us,
        )

    @property
    def all_kinds(self) -> DetectorAgreement:
        """Sum over all kinds."""
        return sum(self.kinds.values(), DetectorAgreement())


def decide_trial(
    tally: CanaryCounts, lasted_us: int, limits: CanaryLimits, failure: str = ""
) -> tuple[CanaryVerdict, str]:
    """Return the verdict and its reason.

    Args:
        tally: all counts of the trial.
        lasted_us: time since the start of the trial.
        limits: limits for the candidate.
        failure: the candidate's last error, if known.
    """
    if reason := _rollback_reason(tally, limits, failure):
        return CanaryVerdict.ROLLED_BACK, reason
    if lasted_us >= limits.promoting_us and _meets_limits(tally, limits):
        return CanaryVerdict.PROMOTED, _summary(tally)
    return CanaryVerdict.UNDECIDED, ""


def _rollback_reason(tally: CanaryCounts, limits: CanaryLimits, failure: str) -> str:
    """The first limit that the candidate certainly exceeds, as a sentence; else empty."""

    def low(seen: int, passed: int) -> float:
        return wilson_interval(seen, passed, limits.deviations)[0]

    picture_count = tally.looks + tally.failed
    if tally.failed >= limits.least_failures and low(picture_count, tally.failed) > limits.failed:
        last = f"; last error: {failure}" if failure else ""
        return f"it failed on {tally.failed} of {picture_count} pictures{last}"
    for kind, agreement in tally.kinds.items():
        if (
            agreement.known >= limits.least_objects
            and low(agreement.known, agreement.missed) > limits.missed
        ):
            return (
                f"it misses {agreement.missed} of {agreement.known} objects of kind {kind} "
                "that the detector in use finds"
            )
        if (
            agreement.found >= limits.least_objects
            and low(agreement.found, agreement.extra) > limits.extra
        ):
            return (
                f"{agreement.extra} of its {agreement.found} objects of kind {kind} "
                "are not found by the detector in use"
            )
    if tally.looks >= limits.least_looks and _cost_ratio(tally) > limits.cost:
        return f"it takes {_cost_ratio(tally):.1f} times the CPU time of the detector in use"
    return ""


def _meets_limits(tally: CanaryCounts, limits: CanaryLimits) -> bool:
    """Whether the candidate certainly stays within all limits.

    Rare kinds would need months for certainty. For each single kind it is enough that the counts so
    far stay within the limits.
    """

    def high(seen: int, passed: int) -> float:
        return wilson_interval(seen, passed, limits.deviations)[1]

    agreement = tally.all_kinds
    is_certain = (
        tally.looks >= limits.promoting_looks
        and high(tally.looks + tally.failed, tally.failed) <= limits.failed
        and min(agreement.known, agreement.found) >= limits.least_objects
        and high(agreement.known, agreement.missed) <= limits.missed
        and high(agreement.found, agreement.extra) <= limits.extra
        and _cost_ratio(tally) <= limits.cost
    )
    return is_certain and all(
        kind.missed <= limits.missed * kind.known and kind.extra <= limits.extra * kind.found
        for kind in tally.kinds.values()
    )


def _summary(tally: CanaryCounts) -> str:
    agreement = tally.all_kinds
    return (
        f"in {tally.looks} pictures it missed {agreement.missed} of {agreement.known} objects, "
        f"found {agreement.extra} of its {agreement.found} alone and took "
        f"{_cost_ratio(tally):.1f} times the CPU time"
    )


def _cost_ratio(tally: CanaryCounts) -> float:
    return tally.candidate_cost_us / tally.cost_us if tally.cost_us else math.inf


def is_canary_camera(key: CameraKey, share: float) -> bool:
    """Whether a camera belongs to the share; every trial uses the same cameras."""
    digest = blake3(str(key).encode(), derive_key_context="kilocam 2026 canary cameras").digest(8)
    return int.from_bytes(digest, "big") < share * 2**64


def compare_detections(
    current: Sequence[Detection], candidate: Sequence[Detection], before: Sequence[Detection]
) -> dict[str, DetectorAgreement]:
    """Compare the detections of two detectors in one picture, by kind.

    An object counts if one detector is confident enough to open an event. The other one agrees if
    it reports the object at all, so scores near a threshold cause no disagreement. Objects
    that were already there `before` are left out. Otherwise a parked car would outweigh all passing
    objects.
    """
    matches = _match_detections(current, candidate)
    counts: dict[str, DetectorAgreement] = {}
    for side, detections in enumerate((current, candidate)):
        for number, each in enumerate(detections):
            if each.score < CONFIDENT_SCORE or any(_overlap(each, b) > MIN_OVERLAP for b in before):
                continue
            unmatched = int(all(pair[side] != number for pair in matches))
            agreement = (
                DetectorAgreement(found=1, extra=unmatched)
                if side
                else DetectorAgreement(known=1, missed=unmatched)
            )
            kind = KIND_OF[each.label]
            counts[kind] = counts.get(kind, DetectorAgreement()) + agreement
    return counts


def confident_detections(*seen: Sequence[Detection]) -> tuple[Detection, ...]:
    """Confident detections of this picture, which are `before` for the next one."""
    return tuple(
        each for detections in seen for each in detections if each.score >= CONFIDENT_SCORE
    )


def _match_detections(one: Sequence[Detection], other: Sequence[Detection]) -> set[tuple[int, int]]:
    """Pairs of detections that show the same object; the largest overlap first, each used once."""
    indices = [
        [number for number, each in enumerate(side) if each.score >= THRESHOLD]
        for side in (one, other)
    ]
    overlaps = [(_overlap(one[i], other[j]), i, j) for i, j in product(*indices)]
    matches: set[tuple[int, int]] = set()
    for overlap, i, j in sorted(overlaps, key=lambda entry: -entry[0]):
        if overlap > MIN_OVERLAP and all(i != a and j != b for a, b in matches):
            matches.add((i, j))
    return matches


def _overlap(one: Detection, other: Detection) -> float:
    return iou(one.box, other.box) if KIND_OF[one.label] == KIND_OF[other.label] else 0.0
