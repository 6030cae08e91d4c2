"""The recorded share of a time and its gaps, as a region sends them to the central server."""

from dataclasses import dataclass
from typing import Self

from kilocam.ask import RecordedFootage
from kilocam.core import Gap, GapCause


@dataclass(frozen=True, slots=True)
class _SharedGap:
    start_us: int
    end_us: int
    cause: GapCause
    detail: str = ""
    is_erased: bool = False
    """If set, it overrides `cause`."""

    @classmethod
    def of(cls, gap: Gap) -> Self:
        return cls(gap.start_us, gap.end_us, gap.cause, gap.detail, gap.cause is GapCause.ERASED)

    @property
    def gap(self) -> Gap:
        cause = GapCause.ERASED if self.is_erased else self.cause
        return Gap(start_us=self.start_us, end_us=self.end_us, cause=cause, detail=self.detail)


@dataclass(frozen=True, slots=True)
class SharedFootage:
    """The message for a `RecordedFootage`."""

    share: float
    gaps: tuple[_SharedGap, ...]
    away: tuple[_SharedGap, ...] = ()

    @classmethod
    def of(cls, footage: RecordedFootage) -> Self:
        """The message that a region sends."""
        gaps, away = (tuple(map(_SharedGap.of, each)) for each in (footage.gaps, footage.away))
        return cls(footage.share, gaps, away)

    @property
    def footage(self) -> RecordedFootage:
        """The footage that the central server reads from it."""
        gaps, away = (tuple(each.gap for each in some) for some in (self.gaps, self.away))
        return RecordedFootage(share=self.share, gaps=gaps, away=away)
