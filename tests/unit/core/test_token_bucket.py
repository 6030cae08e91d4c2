"""The token bucket for CPU time."""

from testlib.clock import FakeClock

from kilocam.core.token_bucket import TokenBucket


def test_overdrawn_bucket_refills_with_time() -> None:
    clock = FakeClock()
    spare = TokenBucket(0.1, 1_000, clock)
    assert spare.is_available
    spare.spend(3_000)
    clock.advance(20_000)
    assert not spare.is_available
    clock.advance(10)
    assert spare.is_available


def test_bucket_fills_only_to_its_capacity() -> None:
    clock = FakeClock()
    spare = TokenBucket(0.1, 1_000, clock)
    clock.advance(10_000_000)
    assert spare.is_available
    spare.spend(1_000)
    assert not spare.is_available
