"""Gaps in answers whose list of causes was released before `erased`, and so cannot grow."""

from dataclasses import dataclass
from typing import Annotated, Self

from pydantic import WithJsonSchema

from kilocam.ask import RecordedFootage
from kilocam.core import Gap, GapCause

_RELEASED = [cause.value for cause in GapCause if cause is not GapCause.ERASED]

ReleasedGapCause = Annotated[GapCause, WithJsonSchema({"type": "string", "enum": _RELEASED})]
"""Any cause but `erased`."""


@dataclass(frozen=True, slots=True)
class _SharedGap:
    start_us: int
    end_us: int
    cause: ReleasedGapCause
    detail: str = ""
    is_erased: bool = False

    @classmethod
    def of(cls, gap: Gap) -> Self:
        is_erased = gap.cause is GapCause.ERASED
        cause = GapCause.UNKNOWN if is_erased else gap.cause
        return cls(gap.start_us, gap.end_us, cause, gap.detail, is_erased)

    @property
    def gap(self) -> Gap:
        cause = GapCause.ERASED if self.is_erased else self.cause
        return Gap(start_us=self.start_us, end_us=self.end_us, cause=cause, detail=self.detail)


@dataclass(frozen=True, slots=True)
class SharedFootage:
    """`RecordedFootage` between regions. To an earlier release, an erased time is unknown."""

    share: float
    gaps: tuple[_SharedGap, ...]
    away: tuple[_SharedGap, ...] = ()

    @classmethod
    def of(cls, footage: RecordedFootage) -> Self:
        """What a region sends."""
        gaps, away = (tuple(map(_SharedGap.of, each)) for each in (footage.gaps, footage.away))
        return cls(footage.share, gaps, away)

    @property
    def footage(self) -> RecordedFootage:
        """What the central server reads."""
        gaps, away = (tuple(each.gap for each in some) for some in (self.gaps, self.away))
        return RecordedFootage(share=self.share, gaps=gaps, away=away)
