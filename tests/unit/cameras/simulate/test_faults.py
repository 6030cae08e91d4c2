import pytest

from kilocam.cameras.simulate.errors import SimulateError
from kilocam.cameras.simulate.faults import FaultInterval, Faults


def test_default_has_no_faults() -> None:
    faults = Faults()
    assert (faults.flap, faults.stall, faults.jump, faults.lose) == (None, None, None, 0)
    assert not faults.quirks


@pytest.mark.parametrize(("low", "high"), [(0, 1), (-1, 1), (3, 2)])
def test_invalid_intervals_are_refused(low: float, high: float) -> None:
    with pytest.raises(SimulateError, match=f"{low} to {high}"):
        FaultInterval(low_s=low, high_s=high)


def test_invalid_shares_and_drifts_are_refused() -> None:
    with pytest.raises(SimulateError, match=r"lose 1\.5"):
        Faults(lose=1.5)
    with pytest.raises(SimulateError, match="fault drift_ppm"):
        Faults(drift_ppm=1e6)
