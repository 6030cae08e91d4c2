"""Tracks text over time: lines that belong to the same text become one event.

A line matches a known text if it is in the same place with similar letters, despite OCR errors.
Equal text in another place matches too, for example the name on a moving van.
A text ends when its place looks like the background again, or when OCR misses it there, twice in a
row. The same text later is a new event.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher

from kilocam.analysis.ocr.types import TextLine
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey
from kilocam.core.types.analysis_results import TEXT, Contribution, TimedBox
from kilocam.core.types.geometry import WHOLE_PICTURE, Box, intersection, iou

MAX_AGE_US = 900_000_000
"""A text that was not found for this long becomes a new event. Longer than
`OcrOptions.whole_picture_interval_us`, so that static text stays one event."""
REPORT_INTERVAL_US = 30_000_000
"""Time between contributions of an unchanged text. A higher score contributes at once."""
MIN_OVERLAP = 0.3
"""Intersection over union from which two boxes are the same place."""
MIN_SIMILARITY = 0.6
"""Share of equal letters from which two lines in the same place are the same text."""
MIN_DISTINCT_LETTERS = 4
"""Letters and digits a text needs to be matched in another place."""
MAX_MISSES = 2
"""Consecutive windows without change, or OCR runs without the text, that end it."""
MIN_COVERED_SHARE = 0.5
"""Share of a text's box that a region must cover to count for the text."""
MAX_TEXTS = 128
"""Per camera."""


@dataclass(slots=True)
class _KnownText:
    event_id: str
    text: str
    box: Box
    at_us: int
    score: float
    """The highest so far."""
    appeared: bool = False
    """The text appeared together with a change in the picture."""
    unchanged: int = 0
    """Consecutive windows in which its place looked like the background."""
    missed: int = 0
    """Consecutive OCR runs on its place that did not find it."""
    reported_us: int = 0
    """Time of the last contribution."""

    def update(self, line: TextLine, at_us: int) -> bool:
        """Add a new sighting. Returns whether it should contribute to the event."""
        contributes = (
            line.score > self.score
            or at_us - self.reported_us >= REPORT_INTERVAL_US
            or self.missed + self.unchanged > 0
        )
        self.text, self.box, self.at_us = line.text, line.box, at_us
        self.score = max(self.score, line.score)
        self.missed = self.unchanged = 0
        return contributes


@dataclass(slots=True)
class TextTracker:
    """The texts that one camera currently shows."""

    key: CameraKey
    _known: list[_KnownText] = field(default_factory=list)

    def update_background(self, at_us: int, changed: Box | None) -> None:
        """Drop texts whose place looks like the background again.

        Args:
            at_us: Time of the picture.
            changed: Region that differs from the background.
        """
        for known in self._known:
            if known.appeared and at_us > known.at_us:
                differs = _covers(changed, known.box)
                known.unchanged = 0 if differs else known.unchanged + 1
        self._known = [known for known in self._known if known.unchanged < MAX_MISSES]

    def add_lines(
        self,
        window_start_us: int,
        at_us: int,
        lines: Sequence[TextLine],
        *,
        region: Box = WHOLE_PICTURE,
        changed: Box | None = None,
    ) -> tuple[Contribution, ...]:
        """Match the lines of one OCR run with known texts. Call it in order of time.

        Args:
            window_start_us: Start of the window that the picture belongs to.
            at_us: Time of the picture.
            lines: Lines that OCR found.
            region: Part of the picture that OCR searched.
            changed: Region that differs from the background.
        """
        unmatched = [each for each in self._known if at_us - each.at_us <= MAX_AGE_US]
        contributions: list[Contribution] = []
        opened = 0
        current: list[_KnownText] = []
        for line in sorted(lines, key=lambda each: -each.score):
            known = _find_match(line, unmatched)
            opens = contributes = known is None
            if known is None:
                id_ = event_id(self.key, window_start_us, opened, TEXT)
                opened += 1
                appeared = _covers(changed, line.box)
                known = _KnownText(id_, line.text, line.box, at_us, line.score, appeared)
            else:
                unmatched.remove(known)
                contributes = known.update(line, at_us)
            current.append(known)
            if not contributes:
                continue
            known.reported_us = at_us
            contributions.append(
                Contribution(
                    event_id=known.event_id,
                    opens=opens,
                    label=TEXT,
                    still=False,
                    text=line.text,
                    boxes=(TimedBox(at_us=at_us, box=line.box, score=line.score),),
                )
            )
        for known in unmatched:
            known.missed += _covers(region, known.box)
        current += [known for known in unmatched if known.missed < MAX_MISSES]
        self._known = current[:MAX_TEXTS]
        return tuple(contributions)


def _covers(part: Box | None, box: Box) -> bool:
    """Whether a region covers enough of a box. A fading remainder of a change does not."""
    both = intersection(part, box) if part is not None else 0.0
    return both > 0 and both >= MIN_COVERED_SHARE * box[2] * box[3]


def _find_match(line: TextLine, known: Sequence[_KnownText]) -> _KnownText | None:
    """Return the known text that matches a line best."""
    best: tuple[float, _KnownText] | None = None
    for each in known:
        score = match_score(line, each.text, each.box)
        if score > 0 and (best is None or score > best[0]):
            best = score, each
    return best[1] if best is not None else None


def match_score(line: TextLine, text: str, box: Box) -> float:
    """Rate how well a line matches a known text; 0 if it does not."""
    ours, theirs = _letters(line.text), _letters(text)
    if iou(line.box, box) >= MIN_OVERLAP:
        similarity = SequenceMatcher(None, ours, theirs, autojunk=False).ratio()
        if similarity >= MIN_SIMILARITY:
            return 1 + similarity
    return float(ours == theirs and len(ours) >= MIN_DISTINCT_LETTERS)


def _letters(text: str) -> str:
    return "".join(filter(str.isalnum, text.casefold()))
