"""The shares of holders, for any numbers, weights and present holdings."""

from hypothesis import given
from hypothesis import strategies as st

from kilocam.core import CameraKey
from kilocam.core.bus.fair_shares import ShareClaim, divide_partitions
from kilocam.core.ids import PARTITIONS, SUBPARTITIONS, subpartitions_of, whole_partition

COUNTS = st.sampled_from([1, PARTITIONS, SUBPARTITIONS])
WEIGHTS = st.lists(st.integers(1, 16), min_size=1, max_size=70)


def divide(partitions, weights, held=()):
    held = [*held, *[0] * len(weights)]
    claims = {str(n): ShareClaim(weight, held[n]) for n, weight in enumerate(weights)}
    return list(divide_partitions(partitions, claims).values())


@given(COUNTS, WEIGHTS, st.lists(st.integers(0, 9)))
def test_shares_are_complete_even_and_stable(partitions, weights, held):
    shares = divide(partitions, weights, held)
    assert sum(shares) == partitions
    for weight in set(weights):
        equal = [share for share, each in zip(shares, weights, strict=True) if each == weight]
        assert max(equal) - min(equal) <= 1
    assert divide(partitions, weights, shares) == shares


@given(COUNTS, WEIGHTS, st.integers(1, 16))
def test_only_the_partitions_of_a_joining_or_leaving_holder_move(partitions, weights, weight):
    before = divide(partitions, weights)
    _, *joined = divide(partitions, [weight, *weights], [0, *before])
    assert all(now <= then for now, then in zip(joined, before, strict=True))
    left = divide(partitions, weights, joined)
    assert all(now >= then for now, then in zip(left, joined, strict=True))


def test_shares_follow_the_workers():
    assert divide(PARTITIONS, [2, 16]) == [7, 57]


@given(st.integers(0))
def test_camera_is_in_one_partition_and_in_one_of_its_parts(camera):
    key = CameraKey("default", f"camera-{camera}")
    whole, part = [number for number in range(2 * SUBPARTITIONS) if key.is_in(number)]
    assert whole == key.partition == whole_partition(part)
    assert part in subpartitions_of(whole)
    assert not subpartitions_of(part)
