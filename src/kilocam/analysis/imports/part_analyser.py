"""Analyses a part of an import in a worker: a survey, then the windows that it has chosen."""

from collections.abc import Callable
from dataclasses import replace
from itertools import islice

from kilocam.analysis.detection.motion.motion_detection import Grey, detect_motion
from kilocam.analysis.detection.pipeline import (
    FOLLOW_INTERVAL_US,
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowAnalyser,
    WindowFindings,
)
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.errors import FootageAwayError, FootageError
from kilocam.analysis.imports.footage import ImportedFootage, ImportedWindow, IndexedPieces
from kilocam.analysis.imports.glimpses import relabel_glimpses
from kilocam.analysis.imports.survey import Survey
from kilocam.analysis.imports.types import SHORT_US, ImportOutcome, ImportTask
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.retry import TEMPORARY_ERRORS
from kilocam.core import CameraKey, Span, Window
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.kinds.analysis_results import Contribution, SkipReason

_STILL_EVERY_US, _EMPTY_EVERY_US = 45_000_000, 120_000_000
"""Object detection in a quiet scene: one with objects, whose events must go on, and others."""
_AFTER_COUNT, _AFTER_COUNT_NEEDED = 2, 30
"""Key frames that are analysed after a change: usually, and with `needs_pictures`."""


class PartAnalyser:
    """The outcome depends only on the task and its footage."""

    def __init__(
        self, open_pieces: Callable[[CameraKey, Span], IndexedPieces], detector: Detector
    ) -> None:
        self._open_pieces, self._detector = open_pieces, detector
        self._reader = PictureReader(deblocking=False)

    def analyse(self, task: ImportTask) -> ImportOutcome:
        """Raises `FootageAwayError` if the footage cannot be read now."""
        key, span = task.key, task.part.context
        try:
            footage = ImportedFootage(self._open_pieces(key, span), self._reader, key, span)
            windows = footage.find_windows()
            if not any(task.is_due(each.window) for each in windows):
                return ImportOutcome()
            return _PartAnalysis(task, footage, self._detector, self._reader).run(windows)
        except TEMPORARY_ERRORS as error:
            raise FootageAwayError(f"{task.what} cannot be read: {error}") from error


class _PartAnalysis:
    """A window is watched whole, analysed by its key frame, or skipped as quiet."""

    def __init__(
        self, task: ImportTask, footage: ImportedFootage, detector: Detector, reader: PictureReader
    ) -> None:
        self._task, self._footage = task, footage
        self._whole = WindowAnalyser(detector, footage.pictures)
        self._key_frames = WindowAnalyser(detector, lambda f, at_us: islice(reader(f, at_us), 1))
        self._state = DetectionState()
        self._is_following = False
        """The last window had a moving object."""
        self._has_still_objects = False
        self._owed_count = 0
        self._analysed: list[tuple[WindowFindings, AnalysisSummary]] = []
        self._skipped: list[tuple[Window, SkipReason]] = []
        self._shared: list[Contribution] = []

    def run(self, windows: list[ImportedWindow]) -> ImportOutcome:
        survey, part = Survey(self._footage, windows), self._task.part
        is_short = part.film.end_us - part.film.start_us <= SHORT_US
        active = range(len(windows)) if is_short else survey.find_active(part.span.start_us)
        self._state = DetectionState(background=survey.first_background())
        if not part.is_last:  # the next part has no stored events yet
            windows = [each for each in windows if each.start_us < part.span.end_us]
        for number, each in enumerate(windows):
            every_us = _STILL_EVERY_US if self._has_still_objects else _EMPTY_EVERY_US
            is_due = self._owed_count or each.start_us - self._state.detected_us >= every_us
            if number in active or self._is_following:
                self._analyse(each, is_watched=True)
            elif each.has_key_frame and is_due:
                self._analyse(each, is_watched=False)
            else:
                self._skip(each.window, SkipReason.QUIET)
                if (grey := survey.greys.get(number)) is not None:
                    self._learn(grey, each.start_us)
        outcome = ImportOutcome(analysed=self._analysed, skipped=self._skipped, shared=self._shared)
        if self._task.corrections or UNKNOWN not in self._task.labels:  # both go by the class
            return outcome
        return relabel_glimpses(outcome, windows[0].start_us, windows[-1].window.end_us)

    def _learn(self, grey: Grey, at_us: int) -> None:
        usual = self._state.background
        learnt = detect_motion(usual, grey, at_us)[1]
        recent = usual.recent if usual else None
        self._state = replace(self._state, background=learnt._replace(recent=recent))

    def _skip(self, window: Window, reason: SkipReason) -> None:
        if self._task.is_due(window):
            self._skipped.append((window, reason))

    def _analyse(self, each: ImportedWindow, *, is_watched: bool) -> None:
        task = self._task
        try:
            outcome = (self._whole if is_watched else self._key_frames).analyse(
                AnalysisTask(
                    key=task.key,
                    window=each.window,
                    previous=None,
                    is_complete=True,
                    is_imported=True,
                    sample_interval_us=FOLLOW_INTERVAL_US,
                    use_tiles=is_watched,
                    labels=task.labels,
                    corrections=task.corrections,
                    state=self._state,
                    footage=() if is_watched else self._footage.key_pieces(each.start_us),
                )
            )
        except FootageError:
            self._skip(each.window, SkipReason.UNREADABLE)
            return
        self._state, findings = outcome.state, outcome.findings
        self._is_following = any(not found.still for found in findings.objects)
        self._has_still_objects |= any(found.still for found in findings.objects)
        self._owed_count = max(0, self._owed_count - 1)
        if is_watched and any(picture.motion for picture in findings.pictures):
            self._owed_count = _AFTER_COUNT_NEEDED if task.needs_pictures else _AFTER_COUNT
        if task.is_due(each.window):
            self._analysed.append((findings, _summarise(each, outcome)))
        else:
            self._shared += findings.objects


def _summarise(each: ImportedWindow, outcome: AnalysisOutcome) -> AnalysisSummary:
    return AnalysisSummary(
        key=each.window.key,
        window=each.window,
        gop_us=each.gop_us,
        changed=outcome.findings.changed,
        has_moving_object=outcome.has_moving_object,
        grey=outcome.grey,
        has_audio=each.has_audio,
        unexplained=outcome.unexplained,
    )
