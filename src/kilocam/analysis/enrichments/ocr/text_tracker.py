"""Tracks text over time: lines that belong to the same text become one event.

A line matches a known text if it is in the same place with similar letters, despite OCR errors.
Equal text in another place matches too, for example the name on a moving van.

Not being read says little about a text: people and leaves hide it, and at night it is too dark. So
a text ends only on evidence, and the same text later is a new event:
- It came with a change, its place is background again, and it is not a part of that background.
- OCR has missed it twice in a clear view, and it is on a vehicle or has not stayed `SETTLED_US`.
- OCR has twice read another text in its place.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.enrichments.ocr.scene_changes import has_other_light, shows_the_same
from kilocam.analysis.enrichments.ocr.text_matching import (
    is_same_display,
    is_same_place,
    letters_of,
    match_score,
)
from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.analysis.models.manifest import OCR_MODEL
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, intersection
from kilocam.core.types.object_classes import TEXT
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

MAX_AGE_US = 3 * 86_400_000_000
"""A text that was not found for this long is forgotten. A sign may be unlit for a weekend."""
MAX_VISIT_GAP_US = 900_000_000
"""A text that came with a change has left if it was not found for this long."""
SETTLED_US = 300_000_000
"""A text that has stayed in its place for this long belongs to the scene."""
REPORT_INTERVAL_US, MAX_REPORT_INTERVAL_US = 30_000_000, 540_000_000
"""Time between contributions of an unchanged text; it grows with the length of the event. A better
reading contributes at once."""
MAX_MISSES = 2
"""Consecutive windows without change, or OCR runs without the text, that end it."""
MIN_COVERED_SHARE = 0.5
"""Share of a text's box that a change must cover to count for the text."""
SURE_SCORE = 0.9
"""A line with a lower score in the place of a sign is a misreading of that sign."""
MAX_TEXTS = 128
"""Per camera."""
_SCORE_STEP = 1e-4
_WEAK_MATCH = 1.1


@dataclass(frozen=True, slots=True, kw_only=True)
class _View:
    """The circumstances of one OCR run."""

    at_us: int
    region: Box
    changed: Box | None
    grey: Grey | None
    background: Grey | None
    vehicles: Sequence[Box]

    def has_brought(self, box: Box) -> bool:
        """Whether a text at this place came with the change. `changed` is a box around all."""
        return _covers(self.changed, box) and not shows_the_same(self.background, self.grey, box)

    def has_vehicle_at(self, box: Box) -> bool:
        return any(_covers(vehicle, box) for vehicle in self.vehicles)


@dataclass(slots=True, eq=False, kw_only=True)
class _KnownText:
    event_id: str
    text: str
    """The fullest recent reading."""
    box: Box
    since_us: int
    """It is in this place since then."""
    at_us: int
    score: float
    """The highest so far."""
    appeared: bool = False
    """It came with a change in the picture, and is not known as a part of the background."""
    travels: bool = False
    """It was on a vehicle, or has moved."""
    view: _View | None = None
    """Of its last reading, unless it has left or was adopted."""
    unchanged: int = 0
    """Consecutive windows in which its place looked like the background."""
    vacated_us: int | None = None
    """Since then it is gone, unless it is a part of the background."""
    missed: int = 0
    """Consecutive OCR runs with a clear view of its place that did not find it."""
    is_hidden: bool = False
    """The last OCR run on its place did not find it, for whatever reason."""
    reported_us: int = 0
    """Time of the last contribution."""

    @property
    def is_settled(self) -> bool:
        return self.at_us - self.since_us >= SETTLED_US

    def rate(self, line: TextLine, view: _View, *, is_brought: bool) -> float:
        """How well a line matches: over 1 in its place, up to 1 elsewhere, 0 not at all."""
        is_in_place = is_same_place(line.box, self.box)
        has_left = self.vacated_us is not None and view.at_us > self.vacated_us
        if has_left and (is_brought or not is_in_place):
            return 0.0
        score = match_score(line, self.text, self.box)
        if not is_in_place:  # a sign does not move unless its own place changes
            is_other = not self.appeared and is_brought and not _covers(view.changed, self.box)
            return 0.0 if is_other else score
        is_misread = line.score < SURE_SCORE and not (is_brought or self.appeared)
        if is_misread or is_same_display(line.text, self.text):
            return max(score, _WEAK_MATCH)
        return score

    def update(self, line: TextLine, view: _View) -> TextLine | None:
        """Add a new sighting. Returns what it contributes to the event, if anything."""
        interval_us = min(MAX_REPORT_INTERVAL_US, (view.at_us - self.since_us) // 10)
        is_due = view.at_us - self.reported_us >= max(REPORT_INTERVAL_US, interval_us)
        ours, theirs = len(letters_of(self.text)), len(letters_of(line.text))
        if not is_same_place(line.box, self.box):
            self.since_us, self.travels = view.at_us, self.appeared
        elif theirs < 0.8 * ours or not match_score(line, self.text, self.box):
            line = replace(line, text=self.text, box=self.box, score=min(line.score, self.score))
        elif ours < 0.8 * theirs and line.score >= SURE_SCORE:
            # An event shows the text with the highest score, and that must not be a piece.
            line = replace(line, score=max(line.score, min(1.0, self.score + _SCORE_STEP)))
        is_back = self.is_hidden or (
            self.unchanged > 0 if self.appeared else view.has_brought(line.box)
        )
        contributes = is_due or is_back or line.score > self.score
        self.text, self.box, self.at_us, self.view = line.text, line.box, view.at_us, view
        self.score = max(self.score, line.score)
        self.missed, self.unchanged, self.vacated_us, self.is_hidden = 0, 0, None, False
        if self.is_settled or not _covers(view.changed, line.box):
            self.appeared = False
        return line if contributes else None

    def is_missing(self, view: _View, lines: Sequence[TextLine]) -> bool:
        """Whether an OCR run that did not find it is evidence that it has gone."""
        if self.travels and self.appeared:
            return True
        if view.has_vehicle_at(self.box):
            return False
        if any(is_same_place(each.box, self.box) and each.score >= SURE_SCORE for each in lines):
            return True
        is_fixed = self.is_settled and not self.travels
        if is_fixed or self.view is None or _covers(view.changed, self.box, 0.1):
            return False
        is_smaller = _area(view.region) > 2 * _area(self.view.region)  # small regions are enlarged
        return not (
            is_smaller
            or has_other_light(self.view.grey, view.grey)
            or shows_the_same(self.view.grey, view.grey, self.box)
        )


@dataclass(slots=True)
class TextTracker:
    """The texts that one camera currently shows."""

    key: CameraKey
    _known: list[_KnownText] = field(default_factory=list)

    def adopt(self, stored: Sequence[Contribution]) -> None:
        """Continue stored events; each has a box at its start and at its end."""
        for each in stored:
            known = _KnownText(
                event_id=each.event_id,
                text=each.text,
                box=each.best.box,
                score=each.score,
                since_us=each.first_us,
                at_us=each.last_us,
                reported_us=each.last_us,
            )
            if not known.is_settled:  # it may have been a visitor's
                known.appeared, known.vacated_us = True, each.last_us + SETTLED_US
            self._known.append(known)

    def forget(self, matches: Callable[[str], bool]) -> None:
        """Forget texts by the ids of their events. One that is read again is a new event."""
        self._known = [each for each in self._known if not matches(each.event_id)]

    def add_earlier(
        self, window_start_us: int, at_us: int, lines: Sequence[TextLine]
    ) -> tuple[Contribution, ...]:
        """Open events for the unknown lines of a picture that is read out of order."""
        known = [e for e in self._known if e.vacated_us is None or at_us <= e.vacated_us]
        new = [n for n in lines if not any(match_score(n, e.text, e.box) for e in known)]
        opened = TextTracker(self.key).add_lines(window_start_us, at_us, new)
        self.adopt(opened)
        return opened

    @property
    def places(self) -> list[Box]:
        """Of the texts that have not left."""
        return [each.box for each in self._known if each.vacated_us is None]

    def has_visiting_text(self, at_us: int) -> bool:
        """Whether the picture at this time had a text that is no part of the scene."""
        return any(known.appeared and known.at_us == at_us for known in self._known)

    def update_background(self, at_us: int, changed: Box | None) -> list[Box]:
        """Note the texts whose place looks like the background again.

        Args:
            at_us: Time of the picture.
            changed: Region that differs from the background.

        Returns:
            Places to read in this picture: their texts may have been there before the change.
        """
        doubtful = []
        for known in self._known:
            if not known.appeared or known.vacated_us is not None or at_us <= known.at_us:
                continue
            known.unchanged = 0 if _covers(changed, known.box) else known.unchanged + 1
            if known.unchanged >= MAX_MISSES or at_us - known.at_us > MAX_VISIT_GAP_US:
                known.vacated_us, known.view = at_us, None
                if not known.travels:
                    doubtful.append(known.box)
        return doubtful

    def add_lines(
        self,
        window_start_us: int,
        at_us: int,
        lines: Sequence[TextLine],
        *,
        region: Box = WHOLE_PICTURE,
        changed: Box | None = None,
        grey: Grey | None = None,
        background: Grey | None = None,
        vehicles: Sequence[Box] = (),
    ) -> tuple[Contribution, ...]:
        """Match the lines of one OCR run with known texts. Call it in order of time.

        Args:
            window_start_us: Start of the window that the picture belongs to.
            at_us: Time of the picture.
            lines: Lines that OCR found.
            region: Part of the picture that OCR searched.
            changed: Region that differs from the background.
            grey: The small grey picture.
            background: An earlier one that had no change.
            vehicles: The boxes of vehicles in the picture.
        """
        view = _View(
            at_us=at_us,
            region=region,
            changed=changed,
            grey=grey,
            background=background,
            vehicles=vehicles,
        )
        self._known = [each for each in self._known if at_us - each.at_us <= MAX_AGE_US]
        lines = sorted(lines, key=lambda each: -each.score)
        matches, present = self._match(lines, view)
        contributions: list[Contribution] = []
        opened: list[_KnownText] = []
        for line in lines:
            if known := matches.get(line):
                if reading := known.update(line, view):
                    contributions.append(_contribute(known, reading, opens=False))
            elif line not in matches:
                id_ = event_id(self.key, window_start_us, len(opened), TEXT)
                opened.append(_open_text(id_, line, view))
                contributions.append(_contribute(opened[-1], line, opens=True))
        for known in self._known:
            if known not in present and at_us > known.at_us and _covers(region, known.box, 0.9):
                known.is_hidden = True
                known.missed += known.is_missing(view, lines)
        kept = [known for known in (*opened, *self._known) if known.missed < MAX_MISSES]
        self._known = sorted(kept, key=lambda each: (each.appeared, -each.at_us))[:MAX_TEXTS]
        return tuple(contributions)

    def _match(
        self, lines: Sequence[TextLine], view: _View
    ) -> tuple[dict[TextLine, _KnownText | None], set[_KnownText]]:
        """The known text of each line that has one, and all known texts that are in the picture.

        Further pieces of a split text get None. A joined line continues one of its texts.
        """
        brought = {line for line in lines if view.has_brought(line.box)}
        pairs = [
            (score, line, known)
            for line in lines
            for known in self._known
            if (score := known.rate(line, view, is_brought=line in brought))
        ]
        pairs.sort(key=lambda pair: (-pair[0], -pair[2].at_us))
        in_place = [(line, known) for score, line, known in pairs if score > 1]
        present = {known for _, known in in_place}
        matches: dict[TextLine, _KnownText | None] = {}
        for score, line, known in pairs:
            is_free = known not in matches.values() and (score > 1 or known not in present)
            if is_free and line not in matches:
                matches[line] = known
                present.add(known)
        return {line: None for line, _ in in_place} | matches, present


def _open_text(id_: str, line: TextLine, view: _View) -> _KnownText:
    return _KnownText(
        event_id=id_,
        text=line.text,
        box=line.box,
        score=line.score,
        view=view,
        since_us=view.at_us,
        at_us=view.at_us,
        appeared=view.has_brought(line.box),
        travels=view.has_vehicle_at(line.box),
    )


def _contribute(known: _KnownText, line: TextLine, *, opens: bool) -> Contribution:
    known.reported_us = known.at_us
    return Contribution(
        event_id=known.event_id,
        opens=opens,
        label=TEXT,
        found_by=OCR_MODEL,
        still=False,
        text=line.text,
        boxes=(TimedBox(at_us=known.at_us, box=line.box, score=line.score),),
    )


def _covers(part: Box | None, box: Box, share: float = MIN_COVERED_SHARE) -> bool:
    """Whether a region covers enough of a box. A fading remainder of a change does not."""
    both = intersection(part, box) if part is not None else 0.0
    return both > 0 and both >= share * _area(box)


def _area(box: Box) -> float:
    return box[2] * box[3]
