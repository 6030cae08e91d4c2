"""Counts of a canary trial and the verdicts that follow from them."""

import re
from collections import Counter

import pytest

from kilocam.analysis.canary.verdict import (
    CanaryCounts,
    CanaryLimits,
    CanaryVerdict,
    DetectorAgreement,
    compare_detections,
    confident_detections,
    decide_trial,
    is_canary_camera,
)
from kilocam.core import CameraKey, Detection

LEFT, RIGHT = (0.1, 0.1, 0.1, 0.3), (0.7, 0.1, 0.1, 0.3)
DAY_US = 86_400_000_000
GOOD = CanaryCounts(
    looks=2000,
    failed=0,
    kinds={"person": DetectorAgreement(known=400, missed=12, found=420, extra=30)},
    cost_us=2000,
    candidate_cost_us=1900,
)


def _detection(
    label: str = "person",
    score: float = 0.9,
    box: tuple[float, float, float, float] = LEFT,
) -> Detection:
    return Detection(label=label, score=score, box=box, at_us=1)


def _numbers(text: str) -> set[str]:
    return set(re.findall(r"\d+(?:\.\d+)?", text))


def _verdict(lasted_us: int = DAY_US, **changed: object) -> tuple[CanaryVerdict, str]:
    counts = {name: getattr(GOOD, name) for name in GOOD.__slots__} | changed
    return decide_trial(CanaryCounts(**counts), lasted_us, CanaryLimits())


# Counts


def test_labels_of_one_kind_agree() -> None:
    counts = compare_detections(
        [_detection("car")], [_detection("truck", box=(0.11, 0.1, 0.1, 0.3))], []
    )
    assert counts == {"vehicle": DetectorAgreement(known=1, found=1)}


def test_different_kinds_do_not_agree() -> None:
    counts = compare_detections([_detection("person")], [_detection("dog")], [])
    assert counts == {
        "person": DetectorAgreement(known=1, missed=1),
        "animal": DetectorAgreement(found=1, extra=1),
    }


def test_distant_boxes_count_as_missed_and_extra() -> None:
    counts = compare_detections([_detection(box=LEFT)], [_detection(box=RIGHT)], [])
    assert counts == {"person": DetectorAgreement(known=1, missed=1, found=1, extra=1)}


def test_score_near_the_threshold_is_no_disagreement() -> None:
    assert compare_detections([_detection(score=0.51)], [_detection(score=0.41)], []) == {
        "person": DetectorAgreement(known=1)
    }
    assert compare_detections([_detection(score=0.41)], [_detection(score=0.51)], []) == {
        "person": DetectorAgreement(found=1)
    }
    assert compare_detections([_detection(score=0.51)], [_detection(score=0.39)], []) == {
        "person": DetectorAgreement(known=1, missed=1)
    }
    assert compare_detections([_detection(score=0.49)], [], []) == {}


def test_one_box_matches_only_one_object() -> None:
    near = (0.12, 0.1, 0.1, 0.3)
    counts = compare_detections([_detection(), _detection(box=near)], [_detection()], [])
    assert counts == {"person": DetectorAgreement(known=2, missed=1, found=1)}


def test_unmoved_object_is_counted_once() -> None:
    parked, walker = _detection("car"), _detection(box=RIGHT)
    before = confident_detections([parked], [_detection("car", score=0.3, box=RIGHT)])
    assert before == (parked,)
    assert compare_detections([parked], [], before) == {}
    assert compare_detections([parked, walker], [], before) == {
        "person": DetectorAgreement(known=1, missed=1)
    }


def test_counts_are_added_by_kind() -> None:
    one = CanaryCounts(
        looks=1, kinds={"person": DetectorAgreement(known=1)}, cost_us=5, candidate_cost_us=6
    )
    other = CanaryCounts(
        looks=2,
        failed=3,
        kinds={"person": DetectorAgreement(known=2), "bag": DetectorAgreement(found=1)},
    )
    assert one + other == CanaryCounts(
        looks=3,
        failed=3,
        cost_us=5,
        candidate_cost_us=6,
        kinds={"bag": DetectorAgreement(found=1), "person": DetectorAgreement(known=3)},
    )
    assert (one + other).all_kinds == DetectorAgreement(known=3, found=1)


def test_camera_share_is_stable_and_has_its_size() -> None:
    keys = [CameraKey("default", f"cam{n}") for n in range(4000)]
    few = {key for key in keys if is_canary_camera(key, 0.1)}
    assert 300 < len(few) < 500
    assert few < {key for key in keys if is_canary_camera(key, 0.3)}
    assert all(is_canary_camera(key, 1.0) for key in keys)


# Verdicts


def test_similar_model_is_promoted_after_a_day() -> None:
    verdict, reason = _verdict()
    assert verdict is CanaryVerdict.PROMOTED
    assert {"2000", "12", "400", "30", "420", "0.9"} <= _numbers(reason)
    assert _verdict(lasted_us=DAY_US - 1)[0] is CanaryVerdict.UNDECIDED
    assert _verdict(looks=999)[0] is CanaryVerdict.UNDECIDED


@pytest.mark.parametrize(
    ("changed", "keyword", "numbers"),
    [
        (
            {"kinds": {"person": DetectorAgreement(known=400, missed=120, found=300)}},
            "person",
            {"120", "400"},
        ),
        (
            {"kinds": {"person": DetectorAgreement(known=210, found=400, extra=200)}},
            "person",
            {"200", "400"},
        ),
        (  # one kind is enough, however well it does with others
            {"kinds": {**GOOD.kinds, "cycle": DetectorAgreement(known=40, missed=40)}},
            "cycle",
            {"40"},
        ),
        ({"looks": 0, "failed": 3, "kinds": {}}, "failed", {"3"}),
        ({"failed": 100}, "failed", {"100", "2100"}),
        (
            {"candidate_cost_us": 4100},
            "CPU",
            {"2.0"},
        ),
    ],
)
def test_bad_model_is_rolled_back_at_once(
    changed: dict[str, object], keyword: str, numbers: set[str]
) -> None:
    verdict, reason = _verdict(0, **changed)
    assert verdict is CanaryVerdict.ROLLED_BACK
    assert keyword in reason
    assert numbers <= _numbers(reason)


@pytest.mark.parametrize(
    "changed",
    [
        {"kinds": {}},  # no objects
        {"kinds": {"person": DetectorAgreement(known=29, missed=29, found=29)}},  # too little
        {"kinds": {"person": DetectorAgreement(known=400, missed=40, found=400)}},  # at the limit
        {"kinds": {"person": DetectorAgreement(known=400, found=400, extra=120)}},
        {"kinds": {**GOOD.kinds, "animal": DetectorAgreement(known=4, missed=2, found=2)}},
        {"looks": 2, "failed": 2},
        {"failed": 20},
        {"looks": 50, "candidate_cost_us": 99_999},
    ],
)
def test_uncertain_counts_give_no_verdict(changed: dict[str, object]) -> None:
    assert _verdict(DAY_US, **changed) == (CanaryVerdict.UNDECIDED, "")


def test_reasons_differ() -> None:
    reasons = [_verdict(0, failed=100)[1], _verdict(0, candidate_cost_us=9999)[1], _verdict()[1]]
    assert max(Counter(reasons).values()) == 1
