"""Labelled scenes, the activity threshold on them, and the audit's estimate."""

from collections.abc import Sequence

import numpy as np
import pytest
from testlib.audit_accuracy import audit_coverage

from kilocam.analysis.scheduling.miss_rate import is_sampled
from kilocam.cli.bench.looped_windows import WindowActivity
from kilocam.cli.bench.quality.activity_accuracy import activity_section, passed_windows
from kilocam.cli.bench.quality.labels import (
    Box,
    LabelledObject,
    LabelledPicture,
    LabelledSpan,
    Labels,
    read_labels,
)
from kilocam.cli.bench.quality.run import LABELS
from kilocam.cli.bench.quality.scenes import (
    PLACES,
    QUIET_FIRST,
    WINDOW_S,
    LabelledScene,
    ScenePart,
    ScenePlace,
    WindowTruth,
    moves,
)
from kilocam.core import CameraKey
from kilocam.media.codecs import FileTrack

HERE: Box = (0.1, 0.1, 0.1, 0.2)
THERE: Box = (0.6, 0.1, 0.1, 0.2)
LEFT = ScenePart(name="left", region=(0.0, 0.0, 0.5, 1.0), stretches=())


def labels(*boxes: Sequence[Box]) -> Labels:
    """Objects, each with its boxes from picture 0 on."""
    pictures = tuple(
        LabelledPicture(
            number=number,
            seen=tuple(
                LabelledObject(id=str(who), kind="person", box=track[number])
                for who, track in enumerate(boxes)
                if number < len(track)
            ),
            unclear=(),
        )
        for number in range(max(map(len, boxes), default=0))
    )
    return Labels(
        film="",
        fps=1,
        kinds=frozenset({"person"}),
        identities=True,
        covers=(),
        spans=(LabelledSpan(use="judging", pictures=pictures),),
    )


@pytest.mark.parametrize(
    ("boxes", "moving"),
    [
        ([[HERE, HERE]], False),
        ([[HERE, (0.2, 0.1, 0.1, 0.2)]], True),
        ([[HERE, THERE]], True),  # it leaves the part: one sight is left
        ([[THERE, (0.7, 0.1, 0.1, 0.2)]], False),  # elsewhere
        ([[HERE]], True),  # it is gone in the second picture
        ([[HERE, HERE], [THERE, THERE]], False),
    ],
)
def test_objects_move_if_their_box_changes_or_disappears(
    boxes: list[list[Box]], *, moving: bool
) -> None:
    assert moves(labels(*boxes), LEFT, range(2)) is moving


@pytest.mark.parametrize("place", PLACES, ids=lambda place: place.name)
def test_periods_consist_of_whole_labelled_windows(place: ScenePlace) -> None:
    known = read_labels(LABELS / f"{place.labels}.json")
    for part in place.parts:
        for stretch in part.stretches:
            assert len(stretch) % (WINDOW_S * known.fps) == 0
            assert place.first <= stretch.start < stretch.stop <= place.last + 1
            assert moves(known, part, stretch)


def scene(shown: Sequence[WindowTruth]) -> LabelledScene:
    nothing = FileTrack(codec="h264", clock_rate=90_000, duration=0, samples=())
    return LabelledScene(place="made up", sensor="none", video=nothing, shown=tuple(shown))


def test_moving_windows_pass_the_threshold() -> None:
    random = np.random.default_rng(1)
    quiet = [WindowTruth(part="", moving=False)] * (QUIET_FIRST + 40)
    busy = [WindowTruth(part="all of it", moving=True)] * 40
    complexities = [*random.lognormal(3, 0.1, len(quiet)), *random.lognormal(4, 0.1, len(busy))]
    values = [WindowActivity(each, 0.0) for each in complexities]
    passed = passed_windows(scene([*quiet, *busy]), values)
    assert all(passed[len(quiet) :])
    assert np.mean(passed[QUIET_FIRST : len(quiet)]) < 0.5
    assert all(passed_windows(scene(quiet[:4]), values[:4]))  # nothing is learnt yet


def test_window_with_an_active_start_passes() -> None:
    quiet = [WindowActivity(100.0, 20.0 + number % 5) for number in range(QUIET_FIRST)]
    shown = [WindowTruth(part="", moving=False)] * (QUIET_FIRST + 2)
    passed = passed_windows(
        scene(shown), [*quiet, WindowActivity(90.0, 60.0), WindowActivity(90.0, 20.0)]
    )
    assert passed[QUIET_FIRST:] == [True, False]


def test_section_without_scenes_is_empty() -> None:
    assert activity_section([]).figures == ()
    assert activity_section([]).notes[0].endswith("reached in 0 of 0 scenes")


def test_audit_sample_is_repeatable() -> None:
    key = CameraKey("default", "gate")
    windows = [n * 2_000_000 for n in range(50_000)]
    some = [at for at in windows if is_sampled(key, at, 500)]
    assert 60 < len(some) < 140
    assert some == [at for at in windows if is_sampled(key, at, 500)]
    assert some != [at for at in windows if is_sampled(CameraKey("default", "yard"), at, 500)]


@pytest.mark.parametrize("share", [0.0, 0.03, 0.3])
def test_audit_bounds_contain_the_true_share(share: float) -> None:
    """Drawn as the product draws, only more of fewer; 95 % is meant."""
    windows = [(n * 2_000_000, n < 1000 * share) for n in range(1000)]
    held = audit_coverage(windows, share, cameras=4, draws=200, every=50)
    assert held.within >= 0.9 * held.draws
    assert held.estimate == pytest.approx(share, abs=0.03)
    assert 60 < held.sample < 100


def test_audit_bounds_do_not_contain_a_wrong_share() -> None:
    windows = [(n * 2_000_000, n < 50) for n in range(1000)]
    assert audit_coverage(windows, 0.5, cameras=4, draws=20, every=50).within == 0


def test_audit_bounds_are_wider_for_small_samples() -> None:
    windows = [(n * 2_000_000, n < 100) for n in range(1000)]
    few = audit_coverage(windows, 0.1, cameras=1, draws=20, every=100)
    many = audit_coverage(windows, 0.1, cameras=20, draws=20, every=100)
    assert few.high - few.low > 2 * (many.high - many.low)
    assert few.high > 0.4
