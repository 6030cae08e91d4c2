"""What was filled from a camera's SD card, what waits and what failed."""

from dataclasses import dataclass, field, replace
from enum import StrEnum

from kilocam.core.types.footage import GapCause

MAX_REPORTED_FILLS = 8
_MAX_PROBLEM_LENGTH = 300


class FillState(StrEnum):
    """The state of a gap that a camera's card may fill; users see these values."""

    OPEN = "open"
    """The camera is still away."""
    WAITING = "waiting"
    """It is being filled, or waits for its turn or the next attempt."""
    FILLED = "filled"
    PARTLY = "partly"
    """The card had only a part."""
    FAILED = "failed"
    """Nothing was filled, and no further attempt follows."""


@dataclass(slots=True, kw_only=True)
class CardFill:
    """One gap, [start_us, end_us), and the work on it."""

    start_us: int
    end_us: int
    cause: GapCause
    state: FillState = FillState.OPEN
    position_us: int = 0
    """The card has nothing more before this time."""
    filled_us: int = 0
    is_by_clock: bool = False
    """Footage was placed by the camera's clock alone, as no picture matched."""
    failures: int = 0
    """Attempts in a row without progress."""
    due_us: int = 0
    problem: str = ""
    announced_us: int = 0
    """Analysis knows the late footage before this time."""

    @property
    def is_finished(self) -> bool:
        """Whether the card is asked no more."""
        return self.state not in (FillState.OPEN, FillState.WAITING)


@dataclass(slots=True, kw_only=True)
class CardLedger:
    """The fills of one camera, oldest first."""

    since_us: int
    """The camera was to be recorded without a break from then on, also while Kilocam was off."""
    checked_us: int = 0
    """The gaps before this time are in `fills`, or are not to be filled."""
    has_footage: bool = False
    """Footage was seen before `checked_us`."""
    recording: str = ""
    """The token of the recording whose pictures matched last."""
    problem: str = ""
    """Why no gap can be filled."""
    fills: list[CardFill] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class CardReport:
    """The summary of a ledger, small enough to be sent every few seconds."""

    problem: str = ""
    waiting: int = 0
    """Gaps that are not finished."""
    fills: tuple[CardFill, ...] = ()
    """The newest ones first."""

    @classmethod
    def of(cls, ledger: CardLedger) -> CardReport:
        """Summarise a ledger; later changes of it do not show."""
        newest = reversed(ledger.fills[-MAX_REPORTED_FILLS:])
        return cls(
            problem=ledger.problem[:_MAX_PROBLEM_LENGTH],
            waiting=sum(not fill.is_finished for fill in ledger.fills),
            fills=tuple(replace(f, problem=f.problem[:_MAX_PROBLEM_LENGTH]) for f in newest),
        )
