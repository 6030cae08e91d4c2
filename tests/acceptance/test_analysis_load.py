"""Analysis of many cameras in a whole Kilocam: each window counts once, also under overload."""

import pytest
from bench import capacity, overload

pytestmark = pytest.mark.full(alone=True)


@pytest.mark.timeout(900)
def test_overload_loses_no_window_and_all_cameras_are_analysed() -> None:
    result = overload.prove(12, 30, settling_s=10, patience_s=300)
    assert result.faults == []
    assert result.analysed + sum(result.skipped.values()) == result.windows
    assert result.min_analyses > 0
    # A few looks each: one more or less is no unfairness.
    assert result.max_analyses <= overload.FAIR * result.min_analyses + 1


@pytest.mark.timeout(900)
def test_two_hundred_cameras_are_recorded_and_analysed() -> None:
    result = capacity.prove(200, 120)
    assert result.faults == []
    assert result.analysed + sum(result.skipped.values()) == result.windows
    assert result.reported > 0


@pytest.mark.timeout(1500)
def test_analysis_is_fair_during_three_minutes_of_overload() -> None:
    result = overload.prove(100, 180)
    assert result.faults == []
    assert result.min_analyses > 0
    assert result.unfairness <= overload.FAIR
