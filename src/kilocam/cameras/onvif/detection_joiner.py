"""Joins a camera's detections into events. Pure: callers pass the time in.

All detectors of one label make one event, and one that begins again soon continues it. So a
detector that flaps, or a camera that reports motion under two topics, notifies once.

Some detectors report each visitor, but never an end (Uniview, Tapo). They show it by reporting a
beginning again, and their events then end at their last report. A stored end never moves back, so
an event grows for only some seconds until its detector has shown that it reports ends.

Others send an end only together with the next beginning (Tapo). Such an end tells nothing about the
visit before it, so an end counts only once no beginning has followed at once.
"""

from collections import deque
from dataclasses import dataclass, field, replace

from kilocam.cameras.onvif.detections import CONTACTS, INPUT, CameraDetection
from kilocam.core import CameraKey
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent

JOIN_US = 5_000_000
EXTEND_EVERY_US = 10_000_000
MAX_SILENCE_US = 600_000_000
"""Cameras sometimes never report an end. Only an input stays active for longer without a word."""
REPEAT_US = 15_000_000
"""A beginning that is reported again after this time is a new visit. Cameras that repeat their
state during one visit do so more often."""
RELIABLE_REPEAT_US = 60_000_000
"""The same for a detector that has reported an end before."""
UNPROVEN_US = 10_000_000
"""An event grows for this long after the report of a detector that has not reported an end yet."""
PAIR_US = 1_500_000
"""An end and a beginning within this time were sent together, maybe in two answers."""
MAX_OPEN_COUNT = 32
"""Limit for the events of a camera at one time, and for the detectors of each."""
_SPAN_COUNT = 8
_MAX_DETECTOR_COUNT = 256


@dataclass(frozen=True, slots=True)
class _Report:
    """The last report of an active detector."""

    at_us: int
    scene: str


@dataclass(slots=True)
class _OpenEvent:
    event: ReportedEvent
    heard_us: int
    detectors: dict[str, _Report] = field(default_factory=dict)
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
        self._idle_contacts: set[tuple[str, str]] = set()
        self._spans: deque[tuple[int, int]] = deque()
        self._has_detector = False
        self._now_us = 0
        self._reports_ends: dict[tuple[str, str], bool] = {}
        """By label and detector, once it is known."""
        self._fresh_ends: dict[tuple[str, str, str], tuple[CameraDetection, int]] = {}
        """Ends that a beginning may still follow, by label, name and detector, with their times."""

    @property
    def is_active(self) -> bool:
        """Whether the camera detects something in its picture now."""
        return any(
            label not in CONTACTS and (label, name, detector) not in self._fresh_ends
            for (label, name), each in self._open.items()
            for detector in each.detectors
        )

    @property
    def awaits_end(self) -> bool:
        """Whether an event grows because its detector has not reported the end."""
        return any(
            self._is_trusted(each, detector, self._now_us)
            for each in self._open.values()
            for detector, report in each.detectors.items()
            if self._now_us - report.at_us > REPEAT_US
        )

    @property
    def spans(self) -> tuple[tuple[int, int], ...]:
        """The last times with detections; an input or a bell counts only when it becomes active."""
        return tuple(self._spans)

    def add(self, detections: list[CameraDetection], now_us: int) -> None:
        """Take an answer of the camera; an empty one shows that active detectors still are."""
        self._now_us = now_us
        for detection in detections:
            self._has_detector |= detection.label not in CONTACTS
            self._confirm_ends(now_us - detection.age_us - PAIR_US)
            self._add(detection, now_us - detection.age_us)
        self._confirm_ends(now_us - PAIR_US)
        for name, each in list(self._open.items()):
            self._forget_silent_detectors(each, now_us)
            if any(self._is_trusted(each, detector, now_us) for detector in each.detectors):
                self._extend(each, now_us)
            elif each.detectors:
                if each.event.label not in CONTACTS:  # the visit may last, so analysis goes on
                    self._note_span(each.event.end_us, now_us)
            elif now_us - each.event.end_us > JOIN_US:
                self._close(name)
        if self._has_detector and self.known_since_us is None:
            self.known_since_us = now_us

    def interrupt(self) -> None:
        """The subscription is lost: events end at the camera's last answer."""
        self.known_since_us = None
        self._confirm_ends(self._now_us)
        for each in self._open.values():
            each.detectors.clear()

    def take_changes(self) -> list[ReportedEvent]:
        """The events that began or ended since the last call, or have lasted some seconds more."""
        changes, self._ended = self._ended, []
        for each in self._open.values():
            is_growing = any(self._is_trusted(each, name, self._now_us) for name in each.detectors)
            if each.event.end_us - each.reported_us >= (EXTEND_EVERY_US if is_growing else 1):
                changes.append(each.event)
                each.reported_us = each.event.end_us
        return changes

    def _forget_silent_detectors(self, opened: _OpenEvent, now_us: int) -> None:
        if opened.event.label != INPUT and now_us - opened.heard_us > MAX_SILENCE_US:
            opened.detectors.clear()
        for detector, report in list(opened.detectors.items()):
            if self._is_endless(opened, detector) and now_us - report.at_us > REPEAT_US:
                del opened.detectors[detector]

    def _is_trusted(self, opened: _OpenEvent, detector: str, now_us: int) -> bool:
        """Whether the silence of an active detector shows that it still detects something."""
        if (opened.event.label, opened.event.channel, detector) in self._fresh_ends:
            return False
        reports_ends = self._reports_ends.get((opened.event.label, detector))
        if reports_ends is not None:
            return reports_ends
        is_recent = now_us - opened.detectors[detector].at_us <= UNPROVEN_US
        return is_recent or opened.event.label == INPUT

    def _is_endless(self, opened: _OpenEvent, detector: str) -> bool:
        return self._reports_ends.get((opened.event.label, detector)) is False

    def _learn(self, detection: CameraDetection, *, reports_ends: bool) -> None:
        key = detection.label, detection.detector
        if key in self._reports_ends or len(self._reports_ends) < _MAX_DETECTOR_COUNT:
            self._reports_ends[key] = reports_ends

    def _add(self, detection: CameraDetection, at_us: int) -> None:
        name = detection.label, detection.name
        found = self._open.get(name)
        if detection.is_active is False:
            self._add_end(detection, found, at_us)
            return
        self._fresh_ends.pop((*name, detection.detector), None)
        if found and self._is_new_visit(detection, found, at_us):
            found = self._end_visit(found, detection, at_us)
        if found and not found.detectors and abs(at_us - found.event.end_us) > JOIN_US:
            self._close(name)
            found = None
        if detection.is_initial and not self._is_news(detection, is_open=found is not None):
            return
        if found is None and (found := self._begin(detection, at_us)) is None:
            return
        self._idle_contacts.discard(name)
        found.heard_us = at_us
        if detection.is_active and len(found.detectors) < MAX_OPEN_COUNT:
            found.detectors[detection.detector] = _Report(at_us, detection.scene)
        self._extend(found, at_us)
        self._note_span(at_us, at_us)

    def _add_end(self, detection: CameraDetection, found: _OpenEvent | None, at_us: int) -> None:
        if detection.label in CONTACTS and len(self._idle_contacts) < MAX_OPEN_COUNT:
            self._idle_contacts.add((detection.label, detection.name))
        last = found.detectors.get(detection.detector) if found else None
        is_known = (detection.label, detection.detector) in self._reports_ends
        if not detection.is_initial and (last or is_known):
            if detection.label == INPUT or len(self._fresh_ends) >= _MAX_DETECTOR_COUNT:
                self._learn(detection, reports_ends=True)
            else:
                key = detection.label, detection.name, detection.detector
                self._fresh_ends.setdefault(key, (detection, at_us))
                if last and at_us - last.at_us > self._usual_silence_us(detection.label):
                    return  # a stored end never moves back, so the event waits
        self._deactivate(detection, at_us)

    def _usual_silence_us(self, label: str) -> int:
        is_reliable = any(ends and key[0] == label for key, ends in self._reports_ends.items())
        return RELIABLE_REPEAT_US if is_reliable else REPEAT_US

    def _confirm_ends(self, until_us: int) -> None:
        """No beginning has followed the ends up to this time, so they are true ones."""
        for key, (end, at_us) in list(self._fresh_ends.items()):
            if at_us <= until_us:
                del self._fresh_ends[key]
                self._learn(end, reports_ends=True)
                self._deactivate(end, at_us)

    def _deactivate(self, end: CameraDetection, at_us: int) -> None:
        found = self._open.get((end.label, end.name))
        if found is not None and found.detectors.pop(end.detector, None) is not None:
            self._extend(found, at_us)

    def _is_new_visit(self, detection: CameraDetection, found: _OpenEvent, at_us: int) -> bool:
        """Whether an active detector reports the same beginning again after a long silence."""
        last = found.detectors.get(detection.detector)
        if last is None or detection.is_initial or last.scene != detection.scene:
            return False
        is_reliable = self._reports_ends.get((detection.label, detection.detector))
        return at_us - last.at_us > (RELIABLE_REPEAT_US if is_reliable else REPEAT_US)

    def _end_visit(
        self, found: _OpenEvent, again: CameraDetection, at_us: int
    ) -> _OpenEvent | None:
        """Close an event, unless a reliable detector still sees the same visit."""
        del found.detectors[again.detector]
        self._learn_endless(again)
        if at_us <= found.event.start_us or any(
            self._reports_ends.get((again.label, detector)) and at_us - report.at_us > JOIN_US
            for detector, report in found.detectors.items()
        ):
            return found
        for detector in found.detectors:  # their ends came with this beginning, too
            if (again.label, again.name, detector) in self._fresh_ends:
                self._learn_endless(replace(again, detector=detector))
        self._close((again.label, again.name))
        return None

    def _learn_endless(self, detection: CameraDetection) -> None:
        if (detection.label, detection.detector) not in self._reports_ends:
            self._learn(detection, reports_ends=False)

    def _is_news(self, initial: CameraDetection, *, is_open: bool) -> bool:
        """A contact that is normally closed must not notify at each start of Kilocam."""
        if initial.is_active is None:
            return False
        was_idle = (initial.label, initial.name) in self._idle_contacts
        return initial.label not in CONTACTS or is_open or was_idle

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
            is_resumed=detection.is_initial and detection.label not in CONTACTS,
        )
        opened = self._open[detection.label, detection.name] = _OpenEvent(event, at_us)
        return opened

    def _extend(self, opened: _OpenEvent, to_us: int) -> None:
        if to_us > opened.event.end_us:
            if opened.event.label not in CONTACTS:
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
