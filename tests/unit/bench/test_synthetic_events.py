"""Synthetic events for `kilocam bench search`."""

import numpy as np

from kilocam.cli.bench.search.synthetic_events import LENGTH, SyntheticFleet

FLEET = SyntheticFleet(events=28_000, vectors=2_800, cameras=100, tenants=5)


def test_tenants_differ_in_size() -> None:
    shares = [tenant.share for tenant in FLEET.members]
    assert shares == sorted(shares, reverse=True)
    assert sum(shares) == 1
    assert shares[-1] == 0.01
    assert sum(len(tenant.cameras) for tenant in FLEET.members) == FLEET.cameras


def test_days_are_repeatable_and_different() -> None:
    first, second = FLEET.members[:2]
    events, looks = FLEET.day(first, 3)
    assert (events, looks) == FLEET.day(first, 3)
    others = [FLEET.day(first, 4), FLEET.day(second, 3)]
    ids = {each.objects[0].event_id for each in events}
    for other, _ in others:
        assert ids.isdisjoint(each.objects[0].event_id for each in other)


def test_fleet_has_the_requested_number_of_events() -> None:
    days = [FLEET.day(tenant, 0) for tenant in FLEET.members]
    assert abs(sum(len(events) for events, _ in days) - 1_000) < 5
    assert 70 < sum(len(looks) for _, looks in days) < 130


def test_vectors_have_length_one_and_are_spread() -> None:
    vectors = FLEET.query_vectors(FLEET.members[0], 200)
    assert vectors.shape == (200, LENGTH)
    assert np.allclose(np.linalg.norm(vectors, axis=1), 1, atol=1e-5)
    likeness = vectors @ vectors.T - 2 * np.eye(200)
    nearest = likeness.max(axis=1)
    assert 0.3 < float(np.median(nearest)) < 0.9


def test_questions_cover_all_tenants_and_kinds() -> None:
    questions = FLEET.questions(200)
    assert questions == FLEET.questions(200)
    assert {each.tenant for each in questions} == {tenant.id for tenant in FLEET.members}
    assert {each.kind for each in questions} == {
        "hybrid",
        "colour",
        "plate",
        "spoken",
        "class",
        "looks",
    }
