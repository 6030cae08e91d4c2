"""Properties of canary verdicts."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from kilocam.analysis.canary.verdict import (
    CanaryCounts,
    CanaryLimits,
    CanaryVerdict,
    DetectorAgreement,
    compare_detections,
    decide_trial,
)
from kilocam.core import Detection
from kilocam.core.types.object_classes import KIND_OF

LEAST_US = 1000
LIMITS = CanaryLimits(promoting_us=LEAST_US)
COUNT = st.integers(0, 3000)


@st.composite
def agreements(draw: st.DrawFn) -> DetectorAgreement:
    missed, extra = draw(COUNT), draw(COUNT)
    return DetectorAgreement(
        known=missed + draw(COUNT), missed=missed, found=extra + draw(COUNT), extra=extra
    )


TALLIES = st.builds(
    CanaryCounts,
    looks=COUNT,
    failed=st.integers(0, 60),
    kinds=st.dictionaries(st.sampled_from(["person", "vehicle", "bag"]), agreements(), max_size=3),
    cost_us=st.integers(0, 100_000),
    candidate_cost_us=st.integers(0, 300_000),
)
LIKE = st.builds(
    lambda looks, known, off: CanaryCounts(
        looks=looks,
        cost_us=looks,
        candidate_cost_us=looks,
        kinds={"person": DetectorAgreement(known=known, missed=off, found=known, extra=off)},
    ),
    st.integers(900, 3000),
    st.integers(50, 3000),
    st.integers(0, 20),
)
"""Counts that often lead to a promotion; random ones rarely do."""
LASTED = st.sampled_from([0, LEAST_US])
WORSE = st.sampled_from(["missed", "extra", "failed", "cost"])


def _worse(tally: CanaryCounts, how: str, by: int) -> CanaryCounts:
    kinds = dict(tally.kinds)
    person = kinds.get("person", DetectorAgreement())
    match how:
        case "missed":
            person += DetectorAgreement(known=by, missed=by)
        case "extra":
            person += DetectorAgreement(found=by, extra=by)
        case "failed":
            return replace(tally, failed=tally.failed + by)
        case _:
            return replace(tally, candidate_cost_us=tally.candidate_cost_us + by * 1000)
    return replace(tally, kinds={**kinds, "person": person})


@given(TALLIES | LIKE, LASTED, WORSE, st.integers(1, 500))
def test_more_failures_never_improve_the_verdict(
    tally: CanaryCounts, lasted_us: int, how: str, by: int
) -> None:
    before, _ = decide_trial(tally, lasted_us, LIMITS)
    after, _ = decide_trial(_worse(tally, how, by), lasted_us, LIMITS)
    if before is CanaryVerdict.ROLLED_BACK:
        assert after is CanaryVerdict.ROLLED_BACK
    if how in ("missed", "failed", "cost"):  # an extra object may be the last of the least needed
        assert after is not CanaryVerdict.PROMOTED or before is CanaryVerdict.PROMOTED


@given(TALLIES | LIKE)
def test_time_only_affects_promotion(
    tally: CanaryCounts,
) -> None:
    early, _ = decide_trial(tally, LEAST_US - 1, LIMITS)
    late, _ = decide_trial(tally, LEAST_US, LIMITS)
    assert early is not CanaryVerdict.PROMOTED
    assert (early is CanaryVerdict.ROLLED_BACK) == (late is CanaryVerdict.ROLLED_BACK)


@given(TALLIES | LIKE, LASTED)
def test_every_verdict_has_a_reason(tally: CanaryCounts, lasted_us: int) -> None:
    verdict, why = decide_trial(tally, lasted_us, LIMITS)
    assert bool(why) == (verdict is not CanaryVerdict.UNDECIDED)


@given(st.lists(TALLIES, max_size=5))
def test_order_of_counts_does_not_matter(tallies: list[CanaryCounts]) -> None:
    assert sum(tallies, CanaryCounts()) == sum(reversed(tallies), CanaryCounts())


FRACTION = st.floats(0.01, 0.5)
DETECTIONS = st.lists(
    st.builds(
        Detection,
        label=st.sampled_from(sorted(KIND_OF)),
        score=st.floats(0.2, 1),
        box=st.tuples(FRACTION, FRACTION, FRACTION, FRACTION),
        at_us=st.just(0),
    ),
    max_size=6,
)


@given(DETECTIONS, DETECTIONS, DETECTIONS)
def test_comparison_is_symmetric(
    one: list[Detection], other: list[Detection], before: list[Detection]
) -> None:
    there, back = compare_detections(one, other, before), compare_detections(other, one, before)
    assert there.keys() == back.keys()
    for kind, of in there.items():
        mirrored = back[kind]
        assert (of.known, of.found) == (mirrored.found, mirrored.known)
        assert of.missed <= of.known
        assert of.extra <= of.found


@given(DETECTIONS, DETECTIONS)
def test_detector_agrees_with_itself(seen: list[Detection], before: list[Detection]) -> None:
    for of in compare_detections(seen, seen, before).values():
        assert (of.missed, of.extra) == (0, 0)
        assert of.known == of.found
