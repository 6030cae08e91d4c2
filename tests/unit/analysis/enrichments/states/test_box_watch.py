"""When a box is looked at, for changes that the detector of lasting changes does not report."""

import numpy as np
import pytest

from kilocam.analysis.enrichments.lasting_changes.detector import LastingChangeDetector
from kilocam.analysis.enrichments.states.box_watch import BoxWatch
from kilocam.core import CameraKey
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.visual_search.states.classifier import StateVerdict

S = 1_000_000
BOX = StateBox(id="1", camera="yard", name="gate", box=(0.25, 0.5, 0.125, 0.2), states=())
SCENE = np.random.default_rng(0).integers(60, 120, (54, 96))
INSIDE, ONE_CELL = np.s_[27:38, 24:36], np.s_[30, 30]


def follow(added, state_at, *, cells=INSIDE, step_s=2):
    """For ten minutes: the seconds of the looks, and the spans."""
    watch, scene, looks = BoxWatch(CameraKey("default", "yard"), BOX), LastingChangeDetector(), []
    for second in range(step_s, 601, step_s):
        grey = SCENE.copy()
        grey[cells] += added(second)
        grey = grey.astype(np.uint8)
        watch.add_picture(grey, scene, scene.update(grey, second * S))
        while watch.looks:
            looks.append(second)
            state = state_at(second)
            verdict = StateVerdict(state=state, likeliest=state, score=1, is_doubtful=False)
            watch.add_verdict(watch.looks.popleft(), verdict)
    return looks, watch.results()[0]


def opens_at_100(second):
    return "open" if second >= 100 else "closed"


def test_an_unchanged_box_is_checked_every_five_minutes():
    looks, spans = follow(lambda _: 0, lambda _: "closed")
    assert looks == [6, 306]
    assert spans[-1].end_us == 600 * S


@pytest.mark.parametrize(
    ("added", "options"),
    [
        (lambda second: min(max(0, second - 70) // 3, 60), {}),
        (lambda second: 60 * (second >= 100), {"cells": ONE_CELL}),
        (lambda second: 60 * (second >= 100), {"step_s": 20}),
    ],
    ids=["slow", "small", "quiet camera"],
)
def test_a_change_is_found(added, options):
    _, spans = follow(added, opens_at_100, **options)
    assert 100 * S <= min(each.start_us for each in spans if each.state == "open") <= 130 * S


def test_a_restless_box_keeps_its_state_with_few_looks():
    dice = np.random.default_rng(1)
    looks, spans = follow(lambda _: dice.integers(0, 130, (11, 12)), lambda _: "closed")
    assert len(looks) <= 12
    assert spans[-1].end_us >= 500 * S


def test_one_odd_picture_in_a_check_is_no_change():
    looks, spans = follow(lambda _: 0, lambda second: "open" if second == 306 else "closed")
    assert 306 in looks
    assert {each.state for each in spans} == {"closed"}


def test_two_checks_that_disagree_get_a_third_look():
    states = {6: "closed", 306: "half open"}
    _, spans = follow(lambda _: 0, lambda second: states.get(second, "open"))
    assert [(each.state, each.start_us // S) for each in spans] == [("closed", 6), ("open", 314)]
