"""Accuracy of the activity threshold: share of moving and quiet windows that pass it.

Scenes and noise here differ from those for which the threshold was tuned.
"""

from collections.abc import Iterable, Sequence

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL, ActivityThreshold
from kilocam.cli.bench.looped_windows import WindowActivity, window_activities, window_sizes
from kilocam.cli.bench.quality.result_table import Measure, MeasureSection
from kilocam.cli.bench.quality.scenes import LabelledScene

TARGET_OBJECTS, TARGET_QUIET = 0.95, 0.15
_SIZE = "by packet size alone"


def activity_section(
    scenes: Iterable[LabelledScene], name: str = "activity threshold"
) -> MeasureSection:
    """For each scene: share of moving windows that are skipped, and of quiet ones that pass."""
    figures: list[Measure] = []
    pooled: dict[str, tuple[list[bool], list[bool]]] = {}
    """By sensor: results of moving and of quiet windows."""
    reached = total = 0
    for scene in scenes:
        passed = passed_windows(scene, window_activities(scene.video))
        plain = passed_windows(scene, window_sizes(scene.video))
        where = f"{scene.place}, {scene.sensor}"
        quiet = _of(scene, passed, "")
        moving, still = pooled.setdefault(scene.sensor, ([], []))
        still += quiet
        figures.append(
            Measure(
                name=f"{where}: quiet windows that pass",
                value=_share(quiet),
                of=len(quiet),
                reference=_share(_of(scene, plain, "")),
                reference_is=_SIZE,
            )
        )
        for part in dict.fromkeys(shown.part for shown in scene.shown if shown.moving):
            some = _of(scene, passed, part)
            moving += some
            figures.append(
                Measure(
                    name=f"{where}, {part}: missed",
                    value=1 - _share(some),
                    of=len(some),
                    reference=1 - _share(_of(scene, plain, part)),
                    reference_is=_SIZE,
                )
            )
            total += 1
            reached += _share(some) >= TARGET_OBJECTS and _share(quiet) <= TARGET_QUIET
    return MeasureSection(
        name=name,
        model="kilocam.analysis.scheduling.activity_threshold",
        figures=tuple(figures),
        notes=(
            f"at least {TARGET_OBJECTS:.0%} of the moving and at most {TARGET_QUIET:.0%} of the "
            f"quiet windows pass: reached in {reached} of {total} scenes",
            *(
                f"{sensor}, all scenes: {_share(moving):.0%} of the moving and "
                f"{_share(still):.0%} of the quiet windows pass"
                for sensor, (moving, still) in pooled.items()
            ),
        ),
    )


def passed_windows(scene: LabelledScene, windows: Sequence[WindowActivity]) -> list[bool]:
    """Whether each window passes, if the analysis found nothing in the first ones."""
    thresholds = QuietCameraThresholds()
    return [
        thresholds.learn(each) if number < scene.quiet_first else thresholds.stands_out(each)
        for number, each in enumerate(windows[: len(scene.shown)])
    ]


class QuietCameraThresholds:
    """The two activity thresholds of a camera, used as in the scheduler."""

    def __init__(self) -> None:
        self._whole, self._onset = ActivityThreshold(), ActivityThreshold()

    def learn(self, activity: WindowActivity) -> bool:
        """Whether a window passes; the thresholds adapt as if its analysis had found nothing."""
        passed = [self._whole.observe(activity.complexity)]
        if activity.onset:
            passed.append(self._onset.observe(activity.onset, MAX_LEVEL) and self._onset.is_trained)
        for threshold in (self._whole, self._onset):
            threshold.analysis_started()
            threshold.analysis_finished(quiet=True)
        return any(passed)

    def stands_out(self, activity: WindowActivity) -> bool:
        """Whether a window passes; the thresholds do not adapt."""
        return self._whole.exceeds(activity.complexity) or (
            activity.onset > 0 and self._onset.exceeds(activity.onset, MAX_LEVEL)
        )


def _of(scene: LabelledScene, passed: Sequence[bool], part: str) -> list[bool]:
    """Results of moving windows that show a part; without a part, those of quiet windows."""
    return [
        each
        for number, (shown, each) in enumerate(zip(scene.shown, passed, strict=True))
        if number >= scene.quiet_first // 2 and shown.part == part and shown.moving == bool(part)
    ]


def _share(passed: Sequence[bool]) -> float:
    return sum(passed) / len(passed)
