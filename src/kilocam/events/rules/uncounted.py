"""Finds out where a line cannot count: much moves across it that the detector does not find.

Each such window leaves a mark among the line's hits. A mark is no hit. Headlights and rain leave
one now and then, so only many marks make a count a lower limit.
"""

from collections.abc import Iterable, Iterator, Sequence

from kilocam.core.types.camera_rules import Line, Rule
from kilocam.core.types.geometry import segments_touch
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.rules.track_rules import RuleHit

UNCOUNTED = "uncounted"
"""The kind of a mark."""
MIN_WAYS = 2
"""Of one picture, across the line."""
MIN_MARKS, MIN_SHARE = 4, 0.2
"""In one hour, and as a share of the crossings that were counted."""
_ORDINAL = -2


def find_marks(pictures: Iterable[AnalysedPicture], rules: Sequence[Rule]) -> Iterator[RuleHit]:
    """The marks of those rules that are lines."""
    lines = [(rule, rule.test) for rule in rules if isinstance(rule.test, Line)]
    for picture in pictures:
        for rule, line in lines:
            count = sum(
                segments_touch(line.first, line.second, e[:2], e[2:]) for e in picture.missed
            )
            if count >= MIN_WAYS and rule.schedule.holds(picture.at_us):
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
