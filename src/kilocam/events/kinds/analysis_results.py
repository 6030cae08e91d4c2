"""Results of analysis: `analysis` creates them, `events` stores them.

A window's objects are its *contributions*. An event is the sum of all contributions with its id. To
repeat an analysis, storage replaces the contributions of that window in one transaction
(`docs/design/tracking.md`, "Events").
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto

from kilocam.core.errors import KilocamError
from kilocam.core.ids import CameraKey
from kilocam.core.light_values import light_value
from kilocam.core.types.footage import StreamPosition, Window
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.kinds.event_attributes import EventAttributes


class ResultDeferred(KilocamError):
    """This result cannot be stored yet. Others can, so they need not wait for it."""


class ResultRejected(KilocamError):
    """This result can never be stored, so it is not tried again."""


class ResultAway(ResultRejected):
    """The tenant's database has been down for minutes, so the window is skipped as `AWAY`."""


class SkipReason(StrEnum):
    """Why an offered window was not analysed. The values are shown to users."""

    QUIET = "quiet"
    """The camera was analysed recently, and its packets or the next picture show no activity."""
    CAMERA = "camera"
    """The camera's own detector is used in place of analysis (the setting `camera_events`)."""
    OVERLOAD = "overload"
    """Analysis has more windows waiting than its CPU time allows, and dropped this one."""
    TOO_OLD = "too_old"
    CODEC = "codec"
    """Its codec is not supported."""
    UNREADABLE = "unreadable"
    """Its footage is gone, or no picture in it can be decoded."""
    AWAY = "away"
    """The machine with its footage, or the database of its tenant, did not answer."""
    FAILED = "failed"
    """Its analysis crashed or timed out twice."""
    REFUSED = "refused"
    """The database rejects its result."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TimedBox:
    """Position of an object at one time; box = (x, y, w, h) as fractions, origin top left."""

    at_us: int
    box: Box
    score: float
    quality: float = 0.0
    """How well this picture shows the object: large, whole and sharp. From 0 to 1, and comparable
    within one event; 0 if it was not measured."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Contribution(EventAttributes):
    """What one window adds to one event: an object, OCR text, speech or a sound."""

    event_id: str
    opens: bool
    """The event begins in this window, not in an earlier one."""
    label: str
    """The object's most likely label so far."""
    still: bool
    """The object has not moved for a while. A vehicle or other thing counts as still until it first
    moves."""
    boxes: Sequence[TimedBox]
    """The object's positions in this window, in order of time; at least one."""
    text: str = ""
    """OCR text or transcript; empty for an object."""
    appearance: bytes = b""
    """What the object looks like, for a tracker that continues the event; empty if unknown."""

    @property
    def first_us(self) -> int:
        """Time of the first box."""
        return self.boxes[0].at_us

    @property
    def last_us(self) -> int:
        """Time of the last box."""
        return self.boxes[-1].at_us

    @property
    def best(self) -> TimedBox:
        """The box for the event's picture: that of the highest quality, or else score."""
        return max(self.boxes, key=lambda box: (box.quality, box.score))

    @property
    def score(self) -> float:
        """The highest score of its boxes."""
        return max(box.score for box in self.boxes)


@dataclass(frozen=True, slots=True, kw_only=True)
class StageCount:
    """Pictures that one stage of the pipeline received and passed on, and their cost."""

    seen: int = 0
    passed: int = 0
    cost_us: int = 0

    def __add__(self, other: StageCount) -> StageCount:
        return StageCount(
            seen=self.seen + other.seen,
            passed=self.passed + other.passed,
            cost_us=self.cost_us + other.cost_us,
        )


@light_value
class OfferedWindow:
    """A window that the queue offered for analysis."""

    window: Window
    version: str
    """Version of the pipeline. Camera, window start and version identify a result."""
    partition: int
    """The partition or subpartition of the queue, leased by the analyst, that offered the
    window."""
    position: StreamPosition
    """The window's position in the queue."""


@light_value
class WindowResult(OfferedWindow):
    """The analysis of one window; it replaces the earlier result of (window, version).

    A window can be written twice: first with its key frame alone, later with all of its footage.
    """

    looked_us: int
    objects: Sequence[Contribution]
    changed: Box | None = None
    """The area that differs from the background; None if nothing does."""
    stages: Mapping[str, StageCount] = field(default_factory=dict)
    pictures: Sequence[AnalysedPicture] = ()
    """The analysed pictures in order of time; empty if analysis decoded no whole picture."""


UnwrittenResults = tuple[Sequence[WindowResult], Sequence[WindowResult]]
"""The windows that a batch did not store: those to write one by one, and those to retry later."""


@light_value
class SkippedWindow(OfferedWindow):
    """An offered window that was not analysed."""

    reason: SkipReason


@dataclass(frozen=True, slots=True, kw_only=True)
class ResumePoint:
    """Where an analyst continues in a partition of the queue, after a restart or a handover."""

    position: StreamPosition | None = None
    """All windows up to here are analysed or skipped. None: nothing is stored yet."""
    windows: frozenset[tuple[CameraKey, int]] = frozenset()
    """Camera and start of the windows after `position` that are analysed or skipped too."""
    objects: Mapping[CameraKey, Sequence[Contribution]] = field(default_factory=dict)
    """The last stored contributions of objects, whose events may continue; oldest first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillRange:
    """Five minutes of a camera to analyse again, for classes that were disabled."""

    backfill: str
    """Id of the request."""
    key: CameraKey
    start_us: int
    end_us: int
    labels: frozenset[str]
    """The object classes to detect."""
    windows: Sequence[Window]
    """The windows to analyse, in order of time."""
    is_unfinished: bool = False
    """More windows of this range may still arrive, so it is analysed once more after its end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillResult:
    """Result of the analysis of a `BackfillRange`."""

    objects: Sequence[tuple[Window, Contribution]]
    looked: int
    """Number of windows that were analysed."""
    unreadable: int
    """Number of windows without a picture that can be decoded."""
    cost_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class AudioProgress:
    """A range of a camera's audio, of which the part before `until_us` is analysed."""

    start_us: int
    until_us: int
    ends_us: int | None
    """End of the range; None for the live range, which grows while the camera records."""


class CaptionReservation(Enum):
    """Whether an event may get a caption."""

    GIVEN = auto()
    """One caption is charged to the day's budget. Ask the model now, or call `release_caption`."""
    NEEDLESS = auto()
    """The event was deleted or has a caption."""
    SPENT = auto()
    """The tenant's budget of the day is used up."""


Vector = Sequence[float]
"""An embedding, normalised to length 1. The similarity of two is the cosine of their angle."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingOutcome:
    """An embedding, with the model that made it and the CPU time that it cost."""

    vector: Vector
    model: str
    """Reference of the model. Only vectors of the same model can be compared."""
    cost_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectEmbedding:
    """The embedding of an event's object, made from its best picture so far."""

    window: Window
    """The window that contains the picture."""
    event_id: str
    label: str
    at_us: int
    model: str
    vector: Vector
