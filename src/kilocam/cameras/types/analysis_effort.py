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
    """How closely analysis watches cameras, lowest step first; the values of `analysis.effort`."""

    MINIMAL = "minimal"
    """Only key frames: those of cameras with activity, and one of a quiet camera every few
    seconds."""
    LOW = "low"
    """As `MINIMAL`, plus two pictures a second while an object moves."""
    MEDIUM = "medium"
    """While there is motion, four pictures a second are analysed as soon as they are stored."""
    HIGH = "high"
    """As `MEDIUM`, plus the first picture of every window of quiet cameras."""
    FULL = "full"
    """As `HIGH`, plus a picture in the middle of a quiet window if a visit is likely."""

    @property
    def rank(self) -> int:
        """The position of this step in the order; 0 for the lowest."""
        return _RANKS[self]

    def reaches(self, other: Effort) -> bool:
        """Whether this step is at least as high as another one."""
        return _RANKS[self] >= _RANKS[other]


_RANKS = {each: rank for rank, each in enumerate(Effort)}


class EffortCause(StrEnum):
    """Why a camera is analysed at its step of effort, and not at a higher one."""

    HIGHEST = "highest"
    """The camera is at the highest step."""
    SETTING = "setting"
    """The setting `analysis.effort` allows no higher step."""
    LOAD = "load"
    """The machine has no time for a higher step."""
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
    """Explain a step of effort and its cause to users, in one or two sentences."""
    if cause is EffortCause.CAMERA:
        return "The camera's own detector is in charge."
    return _STEP_TEXTS[effort] + _CAUSE_TEXTS.get(cause, "")


@dataclass(frozen=True, slots=True)
class FailingCamera:
    """A camera whose windows fail again and again."""

    key: CameraKey
    reason: str
    """The value of a `SkipReason`; a string, because a newer analyst may send one that is unknown
    here."""
    since_us: int
    detail: str


@dataclass(frozen=True, kw_only=True)
class EffortReport:
    """What one analysis process reports about its cameras: the step of effort, and failures."""

    effort: Effort
    highest: Effort
    partitions: tuple[int, ...]
    left_to_cameras: frozenset[CameraKey] = frozenset()
    """The cameras whose built-in detector replaces ours for their newest window."""
    failing: tuple[FailingCamera, ...] = ()

    @cached_property
    def failing_by_key(self) -> dict[CameraKey, FailingCamera]:
        """The entries of `failing`, by camera."""
        return {each.key: each for each in self.failing}

    @property
    def cause(self) -> EffortCause:
        """Why the cameras are at this step; it does not apply to `left_to_cameras`."""
        if self.effort is not self.highest:
            return EffortCause.LOAD
        return EffortCause.HIGHEST if self.effort is Effort.FULL else EffortCause.SETTING


class EffortReports:
    """The newest report about each partition, of the analysts of all machines."""

    def __init__(self, clock: Clock) -> None:
        self._reports = Cache[int, EffortReport](2 * SUBPARTITIONS, clock)

    def add(self, report: EffortReport) -> None:
        """Store a report; it replaces earlier ones about the same partitions."""
        for partition in report.partitions:
            whole = whole_partition(partition)
            for outdated in subpartitions_of(whole) if partition == whole else (whole,):
                self._reports.drop(outdated)
            self._reports.put(partition, report, lifetime_us=_LIFETIME_US)

    def effort_of(self, key: CameraKey) -> tuple[Effort, EffortCause] | None:
        """A camera's step of effort and its cause; None without a recent report."""
        if (report := self._report_of(key)) is None:
            return None
        return report.effort, EffortCause.CAMERA if key in report.left_to_cameras else report.cause

    def failure_of(self, key: CameraKey) -> FailingCamera | None:
        """Why a camera's windows keep failing; None if its analyst reports no failure."""
        report = self._report_of(key)
        return report.failing_by_key.get(key) if report else None

    def _report_of(self, key: CameraKey) -> EffortReport | None:
        for partition in key.partition, *subpartitions_of(key.partition):
            if key.is_in(partition) and (report := self._reports.get(partition)):
                return report
        return None
