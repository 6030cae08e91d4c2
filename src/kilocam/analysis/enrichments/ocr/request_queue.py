"""Selects pictures for OCR.

The analysis of each window reports which region changed. OCR runs on changed regions, the most
overdue camera first. Changes without a moving object (a sign, a parcel) have priority. A region
that looks as it did at the last OCR is skipped for a while, and so is motion that had no text.
The queue has one request for each region of a camera: the first picture since its last change. Old
requests expire. All outcomes are counted.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, override

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.enrichments.ocr.camera_clock import CameraClocks
from kilocam.analysis.enrichments.ocr.plate_lines import VehiclePlaces, remove_plates
from kilocam.analysis.enrichments.ocr.scene_changes import (
    TextlessMotion,
    looks_different,
    shows_the_same,
)
from kilocam.analysis.enrichments.ocr.text_ends import WatchedTexts, extend_texts
from kilocam.analysis.enrichments.ocr.text_starts import StartSearch
from kilocam.analysis.enrichments.ocr.text_tracker import TextTracker
from kilocam.analysis.enrichments.ocr.types import OcrOutcome
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, enclosing_box, iou
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import ChangedWindow, StoredAnalysis

MAX_BACKOFF_DOUBLINGS = 6
"""Limit of the back-off after failures: the interval grows to about four minutes."""
MAX_REQUESTS_PER_CAMERA = 4
"""Waiting requests for different regions. More drop the oldest."""
SWITCHED_OFF_US = 15 * SECOND_US
"""A camera whose OCR is switched off makes no request for this time."""
_SAME_REGION = 0.5


@dataclass(frozen=True, slots=True, kw_only=True)
class OcrOptions:
    """Intervals and regions of OCR."""

    interval_us: int = 4 * SECOND_US
    """Between two OCR runs of a camera whose region changed."""
    textless_object_interval_us: int = 10 * SECOND_US
    """The same while only objects move on which OCR has found no text."""
    unchanged_interval_us: int = 60 * SECOND_US
    """Between two OCR runs of a camera whose region looks the same."""
    whole_picture_interval_us: int = 600 * SECOND_US
    """Between two OCR runs on the whole picture of a camera without changes."""
    max_wait_us: int = 60 * SECOND_US
    """Requests expire after this time."""
    margin: float = 0.04
    """Margin around the changed region, as a fraction of the picture's sides."""
    max_region: float = 0.6
    """If the region is a larger fraction of the picture, OCR runs on the whole picture."""
    static_change_weight: float = 3.0
    """Priority factor of changes without a moving object."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OcrRequest:
    """A region of a camera's picture that waits for OCR."""

    summary: AnalysisSummary
    region: Box
    requested_us: int
    """On the monotonic clock, like all times in this file except those of windows."""
    vehicles: tuple[Box, ...] = ()
    """Their plates are left to `PlateService`."""
    ending: tuple[Contribution, ...] = ()
    """If any, only these texts are looked for: it may be their last picture."""
    background: Grey | None = None
    """The last picture without a change before this one."""
    is_check: bool = False
    """It only shows whether known texts are a part of the background."""
    absent_us: int | None = None
    """Texts that are new in this picture came after that one."""
    starting: StartSearch | None = None
    """If set, its texts are looked for in an earlier picture than the summary's."""
    is_late: bool = False
    """An earlier analyst has left it undone, so later pictures may have been read."""

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return self.summary.key

    @property
    def needs_its_picture(self) -> bool:
        """Whether no later picture can replace it."""
        return bool(self.ending or self.starting or self.is_check or self.is_late)


@dataclass(slots=True)
class _Camera:
    texts: TextTracker
    added_us: int
    read_us: int | None = None
    """Time of the last OCR run."""
    grey: Grey | None = None
    """Small grey picture at the last OCR run, or a later one without a change."""
    whole_us: int | None = None
    """Time of the last OCR run on the whole picture."""
    failures: int = 0
    """Consecutive failures."""
    paused_until_us: int = 0
    vehicles: VehiclePlaces = field(default_factory=VehiclePlaces)
    clocks: CameraClocks = field(default_factory=CameraClocks)
    textless_motion: TextlessMotion = field(default_factory=TextlessMotion)
    textless_objects: frozenset[str] = frozenset()
    """Events of the objects that were in the last picture read, if it had no text of theirs."""
    background: Grey | None = None
    """The newest small grey picture without a change."""
    has_stored_texts: bool = False
    watched: WatchedTexts = field(default_factory=WatchedTexts)
    unread: AnalysisSummary | None = None
    """The newest window without a request. A second result for a window replaces the first."""
    absent_us: int | None = None
    """Time of the newest picture that has no unknown text: it was read, or shows no change."""


class OcrQueue(WorkQueue[OcrRequest]):
    """Requests for different regions of each camera, and what is known of its texts."""

    def __init__(self, options: OcrOptions, counts: Counter[str]) -> None:
        super().__init__(counts)
        self._options = options
        self._states: dict[CameraKey, _Camera] = {}

    def _state(self, key: CameraKey, now_us: int) -> _Camera:
        if key not in self._states:
            self._states[key] = _Camera(TextTracker(key), now_us)
        return self._states[key]

    def add_stored(self, stored: StoredAnalysis, now_us: Callable[[], int]) -> Iterator[None]:
        """Add a request for one changed window after the other, spaced like live ones."""
        chosen: list[ChangedWindow] = []
        for each in reversed(stored.windows):
            until_us = each.window.start_us + self._options.interval_us
            near = (other for other in chosen if other.window.start_us < until_us)
            if all(iou(each.changed, other.changed) < _SAME_REGION for other in near):
                chosen.append(each)
        objects = [each.contribution for each in stored.events]
        for each in reversed(chosen):
            at_us, camera = each.window.start_us, self._state(stored.key, now_us())
            summary = AnalysisSummary(
                key=stored.key,
                window=each.window,
                gop_us=at_us,
                changed=each.changed,
                has_moving_object=True,
                grey=None,
                has_audio=False,
            )
            request = OcrRequest(
                summary=summary,
                region=region_around(each.changed, self._options),
                requested_us=now_us(),
                is_late=True,
                vehicles=VehiclePlaces().update(objects, at_us) + camera.vehicles.update((), at_us),
            )
            self._add_request(request)
            yield

    def add_summary(self, summary: AnalysisSummary, now_us: int) -> bool:
        """Add a request if the analysed window has a region that is due; returns whether it has."""
        camera = self._state(summary.key, now_us)
        if now_us < camera.paused_until_us:
            return False
        doubtful = camera.texts.update_background(summary.window.start_us, summary.changed)
        checked = region_around(enclosing_box(doubtful), self._options) if doubtful else None
        vehicles = camera.vehicles.update(summary.objects, summary.window.start_us)
        if summary.changed is None and summary.grey is not None:
            camera.absent_us, camera.background = summary.window.start_us, summary.grey
            camera.grey = summary.grey  # a sign that comes back is new, although it was read
        region = self._region(summary, camera, now_us)
        if region is None or not self._is_due(camera, summary, region, now_us):
            has_request = self._request_ending(camera, summary, now_us)
            camera.unread = summary
            if checked is not None:
                check = OcrRequest(
                    summary=summary,
                    region=checked,
                    requested_us=now_us,
                    vehicles=vehicles,
                    background=camera.background,
                    is_check=True,
                )
                self._add_request(check)
                camera.unread = None
            return has_request or checked is not None
        request = OcrRequest(
            summary=summary,
            region=region if checked is None else enclosing_box([region, checked]),
            requested_us=now_us,
            vehicles=vehicles,
            background=camera.background,
            absent_us=camera.absent_us if _needs_start_search(summary) else None,
        )
        self._add_request(request)
        self._request_ending(camera, summary, now_us)
        return True

    def _request_ending(self, camera: _Camera, summary: AnalysisSummary, now_us: int) -> bool:
        """Add a request for the picture before this one, if the place of a text has changed."""
        if summary.grey is None:
            return False
        changed = camera.watched.take_changed(summary.grey, summary.window.start_us)
        if (before := camera.unread) is None:
            return False
        due_us = before.window.start_us - self._options.interval_us
        if ending := tuple(each for each in changed if each.best.at_us <= due_us):
            region = self._region_of(ending)
            request = OcrRequest(summary=before, region=region, requested_us=now_us, ending=ending)
            self._add_request(request)
            camera.unread = None
        return bool(ending)

    def _request_start(self, summary: AnalysisSummary, search: StartSearch, now_us: int) -> None:
        if not search.is_finished:
            region = self._region_of(search.texts)
            self._add_request(
                OcrRequest(summary=summary, region=region, requested_us=now_us, starting=search)
            )

    def _region_of(self, texts: tuple[Contribution, ...]) -> Box:
        return region_around(enclosing_box([each.best.box for each in texts]), self._options)

    def _add_request(self, request: OcrRequest) -> None:
        waiting = self.of(request.key)
        for each in [each for each in waiting if _is_replaced(each, request)]:
            self.remove(each, "replaced")
            if each is waiting[-1] and self._shows_the_same(each, request):
                # The earlier picture tells when the text came.
                request = replace(each, requested_us=request.requested_us)
        self.put(request, request.requested_us)
        for each in self.of(request.key)[:-MAX_REQUESTS_PER_CAMERA]:
            self.remove(each, "replaced")

    def _shows_the_same(self, earlier: OcrRequest, later: OcrRequest) -> bool:
        age_us = later.summary.window.start_us - earlier.summary.window.start_us
        return age_us < self._options.max_wait_us and not looks_different(
            earlier.summary.grey, later.summary.grey, later.region
        )

    def take(self, now_us: int) -> OcrRequest | None:
        """Remove and return the oldest request of the most overdue camera."""
        oldest_us = now_us - self._options.max_wait_us
        self.remove_where(lambda each: each.requested_us < oldest_us, "expired")

        def overdue(request: OcrRequest) -> float:
            camera, options = self._states[request.key], self._options
            weight = 1.0 if request.summary.has_moving_object else options.static_change_weight
            # A new camera comes before one whose last OCR run was when the new one was added.
            new_us = camera.added_us - options.interval_us
            return (now_us - (new_us if camera.read_us is None else camera.read_us)) * weight

        best = max((self.of(key)[0] for key in self.cameras()), key=overdue, default=None)
        return best and self.remove(best)

    def complete(
        self, request: OcrRequest, outcome: OcrOutcome, now_us: int
    ) -> tuple[Contribution, ...]:
        """Record the result of a request. Returns what it adds to events."""
        camera = self._states.get(request.summary.key)
        if camera is None:
            return ()  # another process owns the camera now
        if request.ending:
            return extend_texts(request.ending, outcome)
        summary = request.summary
        if request.starting:
            search = request.starting.narrow(outcome)
            self._request_start(summary, search, now_us)
            return search.contributions if search.present_us < request.starting.present_us else ()
        lines = camera.clocks.remove(outcome.lines, outcome.at_us, request.region)
        lines = remove_plates(lines, request.vehicles)
        if request.is_late:
            return camera.texts.add_earlier(summary.window.start_us, outcome.at_us, lines)
        contributions = camera.texts.add_lines(
            summary.window.start_us,
            outcome.at_us,
            lines,
            region=request.region,
            changed=summary.changed,
            grey=summary.grey,
            background=request.background,
            vehicles=request.vehicles,
        )
        if request.is_check:
            return contributions
        _learn_textless(camera, request, outcome.at_us)
        if summary.changed is not None and summary.grey is not None:
            still_there = self._cancel_endings(summary.key, outcome)
            camera.watched.add([*still_there, *contributions], summary.grey)
        if request.absent_us is not None:
            search = StartSearch.begin(contributions, request.absent_us, outcome.at_us)
            self._request_start(summary, search, now_us)
        camera.absent_us = max(camera.absent_us or 0, outcome.at_us)
        camera.read_us, camera.grey, camera.failures = now_us, summary.grey, 0
        if request.region == WHOLE_PICTURE:
            camera.whole_us = now_us
        return contributions

    def _cancel_endings(self, key: CameraKey, outcome: OcrOutcome) -> list[Contribution]:
        """Drop the requests for texts that a later picture still has; returns these texts."""
        found: list[Contribution] = []
        for each in self.of(key):
            is_earlier = each.ending and each.summary.window.start_us < outcome.at_us
            if is_earlier and len(extend_texts(each.ending, outcome)) == len(each.ending):
                self.remove(each, "replaced")
                found += each.ending
        return found

    def lacks_stored_texts(self, key: CameraKey) -> bool:
        """Whether `adopt` must come before the camera's first result."""
        return key in self._states and not self._states[key].has_stored_texts

    def adopt(self, key: CameraKey, stored: Sequence[Contribution]) -> None:
        """Continue the events that were stored before this process had the camera."""
        if self.lacks_stored_texts(key):
            self._states[key].texts.adopt(stored)
            self._states[key].has_stored_texts = True

    def forget(self, key: CameraKey, matches: Callable[[str], bool]) -> None:
        """Forget some texts of a camera, by the ids of their events."""
        if key in self._states:
            self._states[key].texts.forget(matches)

    def memory_of(self, key: CameraKey) -> dict[str, object]:
        """What `resume` needs beside the stored texts, as JSON."""
        camera = self._states[key]
        return {
            "whole_us": camera.whole_us,
            "absent_us": camera.absent_us,
            "clocks": [[list(box), at_us] for box, at_us in camera.clocks.places],
        }

    def resume(
        self, key: CameraKey, texts: Sequence[Contribution], memory: Mapping[str, Any]
    ) -> None:
        """Go on where another queue with the same clock has ended."""
        self._states[key] = _Camera(
            TextTracker(key),
            0,
            whole_us=memory.get("whole_us"),
            absent_us=memory.get("absent_us"),
            clocks=CameraClocks([(tuple(box), at_us) for box, at_us in memory.get("clocks", ())]),
        )
        self.adopt(key, texts)

    def failed(self, request: OcrRequest, now_us: int) -> None:
        """Record a failure. The camera's interval doubles with each consecutive failure."""
        camera = self._states.get(request.summary.key)
        if camera is not None and not (request.starting or request.is_late):  # may lie in a gap
            camera.read_us, camera.grey = now_us, None
            camera.failures = min(camera.failures + 1, MAX_BACKOFF_DOUBLINGS)

    def pause(self, key: CameraKey, now_us: int) -> None:
        """Forget the texts of a camera that is switched off, and take no request for a while."""
        for each in self.of(key):
            self.remove(each, "off")
        if key in self._states and now_us >= self._states[key].paused_until_us:
            self._states[key] = _Camera(
                TextTracker(key), now_us, paused_until_us=now_us + SWITCHED_OFF_US
            )

    @override
    def drop(self, partition: int, outcome: str = "") -> None:
        super().drop(partition, outcome)
        self._states = {k: each for k, each in self._states.items() if not k.is_in(partition)}

    def _region(self, summary: AnalysisSummary, camera: _Camera, now_us: int) -> Box | None:
        if summary.changed is not None:
            return region_around(summary.changed, self._options)
        if (
            camera.whole_us is not None
            and now_us - camera.whole_us < self._options.whole_picture_interval_us
        ):
            return None
        return WHOLE_PICTURE

    def _is_due(self, camera: _Camera, summary: AnalysisSummary, region: Box, now_us: int) -> bool:
        if camera.read_us is None:
            return True
        options, waited_us = self._options, (now_us - camera.read_us) >> camera.failures
        if waited_us < options.interval_us:
            return False
        # Without a change the region is the whole picture, and its own interval has passed.
        if summary.changed is None:
            return True
        moving = {each.event_id for each in summary.objects if not each.still}
        if moving and moving <= camera.textless_objects:
            if waited_us < options.textless_object_interval_us:
                return False
        elif not summary.has_moving_object and _is_explained(camera, summary.grey, region):
            return False
        is_old = waited_us >= options.unchanged_interval_us
        return is_old or looks_different(camera.grey, summary.grey, region)


def _is_explained(camera: _Camera, grey: Grey | None, region: Box) -> bool:
    """Whether a region shows only motion that had no text, and the known texts as they were."""
    return camera.textless_motion.explains(grey, region) and all(
        shows_the_same(camera.grey, grey, place) for place in camera.texts.places
    )


def _learn_textless(camera: _Camera, request: OcrRequest, at_us: int) -> None:
    """Remember what moved in a picture, if it brought no text."""
    summary = request.summary
    if camera.texts.has_visiting_text(at_us):
        camera.textless_objects = frozenset()
        return
    # The lettering of a vehicle may be legible for a moment only.
    camera.textless_objects = frozenset(
        each.event_id for each in summary.objects if each.label not in PLATE_LABELS
    )
    if summary.grey is not None and not summary.has_moving_object:
        camera.textless_motion.learn(summary.grey, request.region, at_us)


def _needs_start_search(summary: AnalysisSummary) -> bool:
    """A camera with movement is read often anyway, and under overload new texts come first."""
    return summary.changed is not None and not (
        summary.has_moving_object or summary.key_frames_only
    )


def _is_replaced(earlier: OcrRequest, later: OcrRequest) -> bool:
    if earlier.needs_its_picture or later.needs_its_picture:
        return False
    return iou(earlier.region, later.region) >= _SAME_REGION


def region_around(changed: Box, options: OcrOptions) -> Box:
    """The changed region with a margin, or the whole picture if that is large."""
    left, top = (max(0.0, part - options.margin) for part in changed[:2])
    right = min(1.0, changed[0] + changed[2] + options.margin)
    bottom = min(1.0, changed[1] + changed[3] + options.margin)
    if (right - left) * (bottom - top) > options.max_region:
        return WHOLE_PICTURE
    return (left, top, right - left, bottom - top)
