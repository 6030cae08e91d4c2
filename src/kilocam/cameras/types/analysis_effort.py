"""The steps of effort: how closely analysis watches the cameras."""

from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property

from kilocam.core.cache import Cache
from kilocam.core.clock import Clock
from kilocam.core.ids import SUBPARTITIONS, CameraKey, subpartitions_of, whole_partition

REPORT_EVERY_S = 2.0
_LIFETIME_US = 15_000_000


class Effort(StrEnum):
    """From the lowest step to the highest. The values are those of `analysis.effort`."""

    MINIMAL = "minimal"
    """Key frames of cameras with activity; one of a quiet camera every few seconds."""
    LOW = "low"
    """Also two pictures a second while an object moves."""
    MEDIUM = "medium"
    """Four pictures a second as soon as they are stored, while there is motion."""
    HIGH = "high"
    """Also the first picture of every window of quiet cameras."""
    FULL = "full"
    """Also a check in the middle of a quiet window, if a visit is likely."""

    @property
    def rank(self) -> int:
        """0 for the lowest step."""
        return _RANKS[self]

    def reaches(self, other: Effort) -> bool:
        """Whether this step is at least as high as another one."""
        return _RANKS[self] >= _RANKS[other]


_RANKS = {each: rank for rank, each in enumerate(Effort)}


class EffortCause(StrEnum):
    """Why a camera is at its step."""

    HIGHEST = "highest"
    """There is no higher one."""
    SETTING = "setting"
    """`analysis.effort` allows no higher one."""
    LOAD = "load"
    """The machine has no time for a higher one."""
    CAMERA = "camera"
    """The camera's own detector decides what is analysed."""


_STEP_TEXTS = {
    Effort.FULL: (
        "Watched all the time: every 1 to 2 seconds, and four times a second while something moves."
    ),
    Effort.HIGH: "One picture every 2 seconds, and four a second while something moves.",
    Effort.MEDIUM: "One picture every few seconds, and four a second while something moves.",
    Effort.LOW: "One picture every few seconds, and two a second while an object moves.",
    Effort.MINIMAL: "Only key frames. Short visits can be missed.",
}
_CAUSE_TEXTS = {
    EffortCause.SETTING: " The setting analysis.effort allows no more.",
    EffortCause.LOAD: " The machine has no time for more.",
}


def describe_effort(effort: Effort, cause: EffortCause) -> str:
    """One or two sentences for users."""
    if cause is EffortCause.CAMERA:
        return "The camera's own detector is in charge."
    return _STEP_TEXTS[effort] + _CAUSE_TEXTS.get(cause, "")


@dataclass(frozen=True, slots=True)
class FailingCamera:
    """A camera whose windows fail again and again."""

    key: CameraKey
    reason: str
    """A `SkipReason`, perhaps of a later version."""
    since_us: int
    detail: str


@dataclass(frozen=True, kw_only=True)
class EffortReport:
    """The step of one analysis process."""

    effort: Effort
    highest: Effort
    partitions: tuple[int, ...]
    left_to_cameras: frozenset[CameraKey] = frozenset()
    """The cameras whose own detector answers for their newest window."""
    failing: tuple[FailingCamera, ...] = ()

    @cached_property
    def failing_by_key(self) -> dict[CameraKey, FailingCamera]:
        """The same by camera."""
        return {each.key: each for each in self.failing}

    @property
    def cause(self) -> EffortCause:
        """Of all other cameras."""
        if self.effort is not self.highest:
            return EffortCause.LOAD
        return EffortCause.HIGHEST if self.effort is Effort.FULL else EffortCause.SETTING


class EffortReports:
    """The newest report about each partition, of the analysts of all machines."""

    def __init__(self, clock: Clock) -> None:
        self._reports = Cache[int, EffortReport](2 * SUBPARTITIONS, clock)

    def add(self, report: EffortReport) -> None:
        """Replace earlier reports about the same cameras."""
        for partition in report.partitions:
            whole = whole_partition(partition)
            for outdated in subpartitions_of(whole) if partition == whole else (whole,):
                self._reports.drop(outdated)
            self._reports.put(partition, report, lifetime_us=_LIFETIME_US)

    def effort_of(self, key: CameraKey) -> tuple[Effort, EffortCause] | None:
        """None if no analyst has reported the camera's partition recently."""
        if (report := self._report_of(key)) is None:
            return None
        return report.effort, EffortCause.CAMERA if key in report.left_to_cameras else report.cause

    def failure_of(self, key: CameraKey) -> FailingCamera | None:
        """None unless the camera's analyst reports that its windows keep failing."""
        report = self._report_of(key)
        return report.failing_by_key.get(key) if report else None

    def _report_of(self, key: CameraKey) -> EffortReport | None:
        for partition in key.partition, *subpartitions_of(key.partition):
            if key.is_in(partition) and (report := self._reports.get(partition)):
                return report
        return None
