"""Placement is complete, bounded and moves no more cameras than it must."""

from collections import Counter

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.fleet.machines.placement import place_cameras

WEIGHTS = st.dictionaries(st.sampled_from("abcdef"), st.integers(1, 4), min_size=1)
COUNTS = st.integers(0, 80)


def place(count, weights, owners=None):
    allowed = {f"t/cam{n}": frozenset(weights) for n in range(count)}
    return place_cameras(allowed, weights, owners or {})


@settings(max_examples=50)
@given(COUNTS, WEIGHTS, WEIGHTS)
def test_load_is_bounded_and_a_second_round_moves_nothing(count, before, weights):
    placed = place(count, weights, place(count, before))
    assert len(placed) == count
    share = -(-count // sum(weights.values()))
    assert all(load <= share * weights[name] for name, load in Counter(placed.values()).items())
    assert place(count, weights, placed) == placed


@settings(max_examples=50)
@given(COUNTS, WEIGHTS)
def test_cameras_move_only_to_a_new_machine_and_only_from_a_lost_one(count, weights):
    before = place(count, weights)
    joined = place(count, weights | {"new": 1}, before)
    moved = [camera for camera in before if joined[camera] != before[camera]]
    assert len(moved) <= -(-count // (sum(weights.values()) + 1))
    assert all(joined[camera] == "new" for camera in moved)
    left = place(count, weights, joined)
    assert all(left[camera] == name for camera, name in joined.items() if name != "new")


@settings(max_examples=50)
@given(st.lists(st.frozensets(st.sampled_from("abcd")), max_size=40))
def test_camera_is_only_on_an_allowed_machine(choices):
    allowed = {f"t/cam{n}": machines for n, machines in enumerate(choices)}
    weights = dict.fromkeys("abcd", 1)
    placed = place_cameras(allowed, weights, dict.fromkeys(allowed, "a"))
    assert placed.keys() == {camera for camera, machines in allowed.items() if machines}
    assert all(name in allowed[camera] for camera, name in placed.items())
    assert place_cameras(allowed, weights, placed) == placed
