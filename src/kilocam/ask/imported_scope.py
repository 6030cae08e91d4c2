"""What a question means at cameras without an address: they have no present, only their footage."""

import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.reads.types import CameraState
from kilocam.core import SECOND_US, Span
from kilocam.core.names import NamedCamera
from kilocam.events.search.time_parser import MONTH_PATTERN

_ABOUT_THE_PRESENT = (Intent.ALERT, Intent.CAMERAS, Intent.LOOK_NOW)
_THE_FILM = (
    r" (?:in|on|at) (?:the |this |my )?(?:video|film|clip|footage)s?(?=(?: happened)? ?[?.!]?$)"
)
_CLOCK_TIME = r"\d:\d\d|\d ?[ap]\.?m\b|o'clock|\bnoon\b"
_DAY = (
    r"days?\b|\d[-/.]\d\d?\b(?!:)"
    rf"|\b(?:tonight|last|this|past|ago|\d+(?:st|nd|rd|th)|{MONTH_PATTERN})\b"
)


def name_film(
    text: str, films: Sequence[str], cameras: Sequence[NamedCamera], *, has_cited: bool
) -> str:
    """Replace "in the video" by the cameras without an address, if it can mean only those."""
    are_all = len(films) == len(cameras)
    if not (are_all or (len(films) == 1 and not has_cited)):
        return text
    names = (name.lower() for each in cameras for name in (each.id, each.name))
    if any(re.search(_THE_FILM, f" at {each}") for each in names):
        return text  # it is the name of a camera
    # A translated sentence may end with its verb.
    summary = f"^what (?:is|happens|is happening)({_THE_FILM})(?: happened)?"
    text = re.sub(summary, r"what happened\1", text)
    return re.sub(_THE_FILM, "" if are_all else f" at {films[0]}", text)


class ImportedScope:
    """For the cameras of one question, if some have no address."""

    def __init__(self, cameras: Sequence[CameraState]) -> None:
        self._ids = [each.id for each in cameras]
        self._footage = {each.id: each.imported for each in cameras if not each.is_live}
        self._has_set_time = False

    def with_time(self, plan: QuestionPlan) -> QuestionPlan:
        """Give a plan without a time that of the footage, if none of its cameras is live."""
        sides = (plan, plan.versus, plan.related.other if plan.related else None)
        cameras = [id_ for side in sides if side for id_ in side.cameras or self._ids]
        if not (whole := self._extent(cameras)) or plan.event or plan.intent in _ABOUT_THE_PRESENT:
            return plan
        from_us, to_us = whole.start_us, whole.end_us

        def fill(side: QuestionPlan) -> QuestionPlan:
            if not side.now and (side.from_us, side.to_us) != (None, None):
                return side
            self._has_set_time = True
            return replace(side, from_us=from_us, to_us=to_us, now=False, present=False)

        return replace(fill(plan), versus=fill(plan.versus) if plan.versus else None)

    def present_for(self, plan: QuestionPlan, sentence: str) -> int | None:
        """The end of the footage, if a sentence about films has a clock time but no day."""
        whole, text = (
            self._extent(plan.cameras or self._ids),
            re.sub(_THE_FILM, "", sentence.lower()),
        )
        if not whole or plan.intent in _ABOUT_THE_PRESENT or re.search(_DAY, text):
            return None
        return whole.end_us if re.search(_CLOCK_TIME, text) else None

    def expected_times(self, cameras: Sequence[str], whole: Span) -> dict[str, Span]:
        """The cameras that should have footage in a time, and when; empty if all, throughout.

        The time around a film is no gap, unless the user has asked only films about that time.
        """
        from_us, to_us = whole.start_us, whole.end_us
        times = {}
        if self._has_set_time or self._has_live(cameras):
            for camera in cameras:
                if camera not in self._footage:
                    times[camera] = whole
                elif (
                    (own := self._footage[camera]) and own.start_us < to_us and own.end_us > from_us
                ):
                    start_us, end_us = max(own.start_us, from_us), min(own.end_us, to_us)
                    times[camera] = Span(start_us=start_us, end_us=end_us)
        return times

    def is_whole(self, cameras: Sequence[str], from_us: int, to_us: int) -> bool:
        """Whether a time is that of all the footage of cameras without an address."""
        if not (whole := self._extent(cameras)):
            return False
        return max(abs(whole.start_us - from_us), abs(whole.end_us - to_us)) < SECOND_US

    def _extent(self, cameras: Sequence[str]) -> Span | None:
        spans = [span for each in cameras if (span := self._footage.get(each))]
        if not spans or self._has_live(cameras):
            return None
        return Span(start_us=min(e.start_us for e in spans), end_us=max(e.end_us for e in spans))

    def _has_live(self, cameras: Sequence[str]) -> bool:
        return any(each not in self._footage for each in cameras)
