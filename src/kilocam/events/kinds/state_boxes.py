"""State boxes: a part of a camera's picture, the names of its states, and examples of them."""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core.types.geometry import Box
from kilocam.core.units import MINUTE_US

UNKNOWN_STATE = "unknown"
"""Shown in place of a state, so no state may have this name."""
STALE_US = 3 * MINUTE_US
"""A box's state counts as unknown if analysis has not confirmed it for this time."""
MIN_TAUGHT_STATES = 2

# Why a state is unknown.
NOT_TAUGHT, NOT_ANALYSED, NO_MODEL = "not_taught", "not_analysed", "no_model"
COVERED, UNFAMILIAR, MASKED, CAMERA_FAULT = "covered", "unfamiliar", "masked", "camera_fault"


@dataclass(frozen=True, slots=True, kw_only=True)
class BoxState:
    """One of the states of a box."""

    name: str
    words: str = ""
    """A description of what the box shows in this state, such as "a parked car"."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PresentState:
    """What analysis has last seen in a box."""

    state: str = ""
    """The name of the state; empty if it is unknown."""
    reason: str = ""
    """Why the state is unknown, such as `COVERED`; empty if it is known."""
    since_us: int = 0
    seen_us: int = 0
    """Time of the newest footage that confirmed the state."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateBox:
    """A part of a camera's picture that is in one of several states."""

    id: str
    camera: str
    name: str
    """The box's name, unique for its camera regardless of case. Events store it, so it never
    changes."""
    box: Box
    states: tuple[BoxState, ...]
    example_counts: tuple[int, ...] = ()
    """Number of example pictures of each state, in the order of `states`."""
    doubt_count: int = 0
    changed_us: int = 0
    """When its examples or words last changed."""
    reported: PresentState = PresentState()

    @property
    def is_taught(self) -> bool:
        """Whether enough states have an example to tell them apart."""
        return sum(count > 0 for count in self.example_counts) >= MIN_TAUGHT_STATES

    def present(self, now_us: int) -> PresentState:
        """The reported state, or unknown if that is stale."""
        if not self.is_taught:
            return PresentState(reason=NOT_TAUGHT)
        seen_us = self.reported.seen_us
        if now_us - seen_us > STALE_US:
            return PresentState(reason=NOT_ANALYSED, since_us=seen_us, seen_us=seen_us)
        return self.reported

    def find_state(self, name: str) -> str | None:
        """The name of a state as the box spells it."""
        wanted = name.strip().casefold()
        return next((each.name for each in self.states if each.name.casefold() == wanted), None)


@dataclass(frozen=True, slots=True, kw_only=True)
class StateExample:
    """A picture of a state box that a user has assigned to a state, for the classifier."""

    at_us: int
    state: str
    model: str
    appearance: bytes
    """A `BoxAppearance` in its stored form."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateWords:
    """The embedding of the text that describes a state."""

    state: str
    model: str
    vector: Sequence[float]


@dataclass(frozen=True, slots=True, kw_only=True)
class TaughtBox:
    """A state box with the examples and descriptions from which its classifier learns."""

    box: StateBox
    examples: tuple[StateExample, ...]
    words: tuple[StateWords, ...]
    has_lost_examples: bool = False
    """Whether some examples are left out, because the key that decrypts them is missing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StateDoubt:
    """A picture whose state analysis could not tell; users are asked about it."""

    at_us: int
    guess: str
    """The likeliest state; may be empty."""
    model: str
    appearance: bytes
