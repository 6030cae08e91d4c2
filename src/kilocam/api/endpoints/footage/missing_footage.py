"""Says which part of its time an exported file lacks."""

from collections import Counter
from typing import NamedTuple

from kilocam.core import DAY_US, SECOND_US, CameraKey, GapCause, Span, now_us
from kilocam.core.languages.formats import format_length
from kilocam.recording.playback import Playback

_STEP_US = 7 * DAY_US
_MIN_MISSING_US = SECOND_US
"""Less is named only if it was erased."""
_CAUSES = {
    GapCause.ERASED: "erased",
    GapCause.EXPIRED: "deleted by retention",
    GapCause.AT_SITE: "still at the site",
}


class MissingFootage(NamedTuple):
    """`note` is for `Kilocam-Left-Out`, and is empty if nothing is missing."""

    note: str
    is_all: bool


async def find_missing_footage(playback: Playback, key: CameraKey, span: Span) -> MissingFootage:
    """Playback itself names footage that is away."""
    missing, end_us, is_all = Counter[str](), min(span.end_us, now_us()), True
    for at_us in range(span.start_us, end_us, _STEP_US):
        found = await playback.footage(key, at_us, min(at_us + _STEP_US, end_us))
        is_all &= not found.ranges
        for gap in found.gaps:
            missing[_CAUSES.get(gap.cause, "not recorded")] += gap.end_us - gap.start_us
        missing[_CAUSES[GapCause.AT_SITE]] += sum(e.end_us - e.start_us for e in found.at_site)
    parts = [
        f"{format_length(length_us, zeros=False)} {cause}"
        for cause, length_us in missing.most_common()
        if length_us >= _MIN_MISSING_US or (length_us and cause == _CAUSES[GapCause.ERASED])
    ]
    whole = format_length(end_us - span.start_us, zeros=False)
    note = f"the file lacks some of its {whole}: {', '.join(parts)}" if parts else ""
    return MissingFootage(note, is_all)
