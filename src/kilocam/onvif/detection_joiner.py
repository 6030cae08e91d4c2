"""Joins a camera's detections into events. Pure: callers pass the time in.

All detectors of one label make one event, and one that begins again soon continues it. So a
detector that flaps, or a camera that reports motion under two topics, notifies once.
"""

from collections import deque
from dataclasses import dataclass, field, replace

from kilocam.core import CameraKey
from kilocam.core.reported_events import EventSource, ReportedEvent
from kilocam.onvif.detections import INPUT, CameraDetection

JOIN_US = 5_000_000
EXTEND_EVERY_US = 10_000_000
MAX_SILENCE_US = 600_000_000
"""Cameras sometimes never report an end. Only an input stays active for longer without a word."""
MAX_OPEN_COUNT = 32
"""Limit for the events of a camera at one time, and for the detectors of each."""
_SPAN_COUNT = 8


@dataclass(slots=True)
class _OpenEvent:
    event: ReportedEvent
    heard_us: int
    detectors: set[str] = field(default_factory=set)
    """Those that are active."""
    reported_us: int = -1
    """The end that `take_changes` returned last."""


class DetectionJoiner:
    """The events of one camera.

    Attributes:
        known_since_us: `spans` has all detections from this time on. None without a subscription,
            and until the camera has shown that it has a detector for its picture.
    """

    def __init__(self, key: CameraKey) -> None:
        self.known_since_us: int | None = None
        self._key = key
        self._open: dict[tuple[str, str], _OpenEvent] = {}
        self._ended: list[ReportedEvent] = []
        self._idle_inputs: set[str] = set()
        self._spans: deque[tuple[int, int]] = deque()
        self._has_detector = False

    @property
    def is_active(self) -> bool:
        """Whether the camera detects something in its picture now."""
        return any(each.detectors and each.event.label != INPUT for each in self._open.values())

    @property
    def spans(self) -> tuple[tuple[int, int], ...]:
        """The last times with detections; an input counts only when it becomes active."""
        return tuple(self._spans)

    def add(self, detections: list[CameraDetection], now_us: int) -> None:
        """Take an answer of the camera; an empty one shows that active detectors still are."""
        for detection in detections:
            self._has_detector |= detection.label != INPUT
            self._add(detection, now_us - detection.age_us)
        for name, each in list(self._open.items()):
            if each.event.label != INPUT and now_us - each.heard_us > MAX_SILENCE_US:
                each.detectors.clear()
            if each.detectors:
                self._extend(each, now_us)
            elif now_us - each.event.end_us > JOIN_US:
                self._close(name)
        if self._has_detector and self.known_since_us is None:
            self.known_since_us = now_us

    def interrupt(self) -> None:
        """The subscription is lost: events end at the camera's last answer."""
        self.known_since_us = None
        for each in self._open.values():
            each.detectors.clear()

    def take_changes(self) -> list[ReportedEvent]:
        """The events that began or ended since the last call, or have lasted some seconds more."""
        changes, self._ended = self._ended, []
        for each in self._open.values():
            if each.event.end_us - each.reported_us >= (EXTEND_EVERY_US if each.detectors else 1):
                changes.append(each.event)
                each.reported_us = each.event.end_us
        return changes

    def _add(self, detection: CameraDetection, at_us: int) -> None:
        name = detection.label, detection.name
        found = self._open.get(name)
        if detection.is_active is False:
            if detection.label == INPUT and len(self._idle_inputs) < MAX_OPEN_COUNT:
                self._idle_inputs.add(detection.name)
            if found is not None and detection.detector in found.detectors:
                found.detectors.remove(detection.detector)
                self._extend(found, at_us)
            return
        if found and not found.detectors and abs(at_us - found.event.end_us) > JOIN_US:
            self._close(name)
            found = None
        if detection.is_initial and not self._is_news(detection, is_open=found is not None):
            return
        if found is None and (found := self._begin(detection, at_us)) is None:
            return
        self._idle_inputs -= {detection.name} if detection.label == INPUT else set()
        found.heard_us = at_us
        if detection.is_active and len(found.detectors) < MAX_OPEN_COUNT:
            found.detectors.add(detection.detector)
        self._extend(found, at_us)
        self._note_span(at_us, at_us)

    def _is_news(self, initial: CameraDetection, *, is_open: bool) -> bool:
        """A contact that is normally closed must not notify at each start of Kilocam."""
        if initial.is_active is None:
            return False
        return initial.label != INPUT or is_open or initial.name in self._idle_inputs

    def _begin(self, detection: CameraDetection, at_us: int) -> _OpenEvent | None:
        if len(self._open) >= MAX_OPEN_COUNT:
            return None
        event = ReportedEvent(
            key=self._key,
            source=EventSource.CAMERA,
            label=detection.label,
            start_us=at_us,
            end_us=at_us,
            text=detection.name,
            channel=detection.name,
        )
        opened = self._open[detection.label, detection.name] = _OpenEvent(event, at_us)
        return opened

    def _extend(self, opened: _OpenEvent, to_us: int) -> None:
        if to_us > opened.event.end_us:
            if opened.event.label != INPUT:
                self._note_span(opened.event.end_us, to_us)
            opened.event = replace(opened.event, end_us=to_us)

    def _close(self, name: tuple[str, str]) -> None:
        closed = self._open.pop(name)
        if closed.event.end_us > closed.reported_us:
            self._ended.append(closed.event)

    def _note_span(self, start_us: int, end_us: int) -> None:
        while self._spans and start_us - self._spans[-1][1] <= JOIN_US:
            last = self._spans.pop()
            start_us, end_us = min(last[0], start_us), max(last[1], end_us)
        self._spans.append((start_us, end_us))
        if len(self._spans) > _SPAN_COUNT:
            forgotten_us = self._spans.popleft()[1] + JOIN_US
            if self.known_since_us is not None:
                self.known_since_us = max(self.known_since_us, forgotten_us)
