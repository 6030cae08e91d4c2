"""Notices when a line's count is too low, because the detector misses objects that cross it.

Each window with unexplained movement across the line leaves a mark among the line's hits. A mark is
not counted as a hit. Headlights and rain leave one now and then, so only many marks make the count
a lower limit.
"""

from collections.abc import Iterable, Iterator, Sequence

from kilocam.core.types.camera_rules import Line, Rule
from kilocam.core.types.geometry import segments_touch
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.rules.track_rules import RuleHit

UNCOUNTED = "uncounted"
"""The `kind` of a stored row that is no hit, but marks unexplained movement across a line."""
MIN_CROSSING_MOVEMENTS = 2
"""A picture leaves a mark if at least this number of its unexplained movements cross the line."""
MIN_MARKS, MIN_SHARE = 4, 0.2
"""A line's count is a lower limit if hours with at least `MIN_MARKS` marks have, in total, at least
`MIN_SHARE` as many marks as there are counted crossings."""
_ORDINAL = -2


def find_marks(pictures: Iterable[AnalysedPicture], rules: Sequence[Rule]) -> Iterator[RuleHit]:
    """Yield a mark for each picture and line where unexplained movement crosses the line."""
    lines = [(rule, rule.test) for rule in rules if isinstance(rule.test, Line)]
    for picture in pictures:
        for rule, line in lines:
            count = sum(
                segments_touch(line.first, line.second, e[:2], e[2:]) for e in picture.missed
            )
            if count >= MIN_CROSSING_MOVEMENTS and rule.schedule.holds(picture.at_us):
                yield RuleHit(
                    rule=rule.name,
                    kind=UNCOUNTED,
                    version=rule.version,
                    at_us=picture.at_us,
                    event=None,
                    ordinal=_ORDINAL,
                )


def is_uncountable(marks_by_hour: Iterable[int], crossing_count: int) -> bool:
    """Whether the count of a line is only a lower limit."""
    marks = sum(each for each in marks_by_hour if each >= MIN_MARKS)
    return marks > 0 and marks >= MIN_SHARE * crossing_count
