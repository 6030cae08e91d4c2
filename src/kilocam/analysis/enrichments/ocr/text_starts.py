"""Finds when a text came, so that its event gets the right start.

A quiet camera's pictures are analysed seconds apart, and a sign that comes in between causes little
activity. The time since the last picture without the text is halved until one window is left.
"""

from dataclasses import dataclass, replace

from kilocam.analysis.enrichments.ocr.text_ends import extend_texts
from kilocam.analysis.enrichments.ocr.types import OcrOutcome
from kilocam.events.kinds.analysis_results import Contribution

STEP_US = 2_000_000
"""Pictures are read this far apart at least. It is the usual time between key frames."""
MAX_SEARCH_US = 64_000_000
"""More than the longest time between two analysed key frames. It takes five OCR runs."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StartSearch:
    """A binary search for the first picture with the new texts of a window."""

    contributions: tuple[Contribution, ...]
    """All of the window, because storing them replaces the earlier ones."""
    texts: tuple[Contribution, ...]
    """Those that came after `absent_us`, and were there at `present_us`."""
    absent_us: int
    present_us: int

    @classmethod
    def begin(
        cls, contributions: tuple[Contribution, ...], absent_us: int, present_us: int
    ) -> StartSearch:
        """A search for the texts whose events these contributions open."""
        return cls(
            contributions=contributions,
            texts=tuple(each for each in contributions if each.opens),
            absent_us=max(absent_us, present_us - MAX_SEARCH_US),
            present_us=present_us,
        )

    @property
    def next_us(self) -> int:
        """Time of the picture to read next."""
        return self.present_us - round((self.present_us - self.absent_us) / STEP_US) // 2 * STEP_US

    @property
    def is_finished(self) -> bool:
        """Whether no picture is left to read."""
        return not self.texts or self.next_us >= self.present_us

    def narrow(self, outcome: OcrOutcome) -> StartSearch:
        """The search after reading the picture at `next_us`."""
        found = extend_texts(self.texts, outcome)
        if not found:
            return replace(self, absent_us=self.next_us)
        earlier = {each.event_id: each.boxes for each in found}
        contributions = tuple(
            replace(each, boxes=(*earlier.get(each.event_id, ()), *each.boxes))
            for each in self.contributions
        )
        return replace(self, contributions=contributions, texts=found, present_us=self.next_us)
