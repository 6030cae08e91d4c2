"""Totals of the analysis stages and the miss rate."""

from kilocam.core import wilson_interval
from kilocam.events import CameraWindowCounts, estimate_miss_rate, total_stages
from kilocam.events.kinds.analysis_results import StageCount
from kilocam.events.store.stage_stats import MissRate


def counts(quiet: int, audited: int, moving: int) -> CameraWindowCounts:
    """Counts of a camera with ten analysed windows beside the audited ones."""
    return CameraWindowCounts(
        camera="gate",
        looked=10 + audited,
        skipped={"quiet": quiet, "overload": 3},
        stages={
            "audit": StageCount(seen=audited, passed=moving),
            "detector": StageCount(seen=5, passed=2, cost_us=70_000),
        },
    )


def test_gate_total_excludes_quiet_and_audited_windows() -> None:
    pooled = total_stages([counts(80, 2, 1), counts(20, 0, 0)])
    assert pooled["gate"] == StageCount(seen=2 * 10 + 2 + 100 + 6, passed=2 * 10 + 6)
    assert pooled["detector"] == StageCount(seen=10, passed=4, cost_us=140_000)
    assert next(iter(pooled)) == "gate"


def test_miss_rate_is_pooled_over_cameras() -> None:
    cameras = [counts(80, 40, 3), counts(20, 10, 0)]
    pooled = estimate_miss_rate(cameras)
    assert pooled == MissRate(audited=50, moving=3)
    assert pooled.bounds == wilson_interval(50, 3)
    low, high = estimate_miss_rate(cameras[1:]).bounds
    assert high - low > pooled.bounds[1] - pooled.bounds[0]  # one camera alone says less


def test_miss_rate_without_cameras_is_unknown() -> None:
    assert estimate_miss_rate([]).bounds == (0, 1)
    assert total_stages([]) == {"gate": StageCount()}
