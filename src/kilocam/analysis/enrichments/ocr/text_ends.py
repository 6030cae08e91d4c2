"""Notices when a text may be gone, so that its event gets the right end.

A sign that does not change is read rarely. When its place changes, the last picture before that is
read once more. The small grey pictures only choose that picture: they cannot tell texts apart.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.enrichments.ocr.scene_changes import looks_different
from kilocam.analysis.enrichments.ocr.text_matching import match_score
from kilocam.analysis.enrichments.ocr.text_tracker import MAX_VISIT_GAP_US
from kilocam.analysis.enrichments.ocr.types import OcrOutcome
from kilocam.events.kinds.analysis_results import Contribution

MAX_WATCHED_TEXTS = 8
"""Per camera; each is compared in every analysed window."""


@dataclass(slots=True)
class WatchedTexts:
    """The newest texts of one camera, each with the picture in which it was read."""

    _by_event: dict[str, tuple[Contribution, Grey]] = field(default_factory=dict)

    def add(self, texts: Sequence[Contribution], grey: Grey) -> None:
        """Watch these texts, the best first; older ones make room."""
        newest = {each.event_id: (each, grey) for each in texts}
        older = [each for each in self._by_event.items() if each[0] not in newest]
        self._by_event = dict([*newest.items(), *older][:MAX_WATCHED_TEXTS])

    def take_changed(self, grey: Grey, at_us: int) -> list[Contribution]:
        """Remove and return the texts whose place looks different in this picture."""
        changed = []
        for text, read_in in list(self._by_event.values()):
            if at_us - text.best.at_us > MAX_VISIT_GAP_US:
                del self._by_event[text.event_id]
            elif looks_different(read_in, grey, text.best.box):
                del self._by_event[text.event_id]
                changed.append(text)
        return changed


def extend_texts(texts: Sequence[Contribution], outcome: OcrOutcome) -> tuple[Contribution, ...]:
    """Return a contribution for each of the texts that OCR has found again."""
    return tuple(
        replace(text, opens=False, boxes=(replace(text.best, at_us=outcome.at_us),))
        for text in texts
        if any(match_score(line, text.text, text.best.box) for line in outcome.lines)
    )
