"""Faults of simulated cameras."""

from dataclasses import dataclass
from enum import StrEnum

from kilocam.cameras.simulate.errors import SimulateError
from kilocam.media.rtsp import ServerQuirk


class OfflineMode(StrEnum):
    """Behaviour of an offline camera towards clients."""

    REFUSE = "refuse"
    """Answers with status 503."""
    RESET = "reset"
    """Resets the connection."""
    SILENT = "silent"
    """Accepts the connection and never answers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FaultInterval:
    """Repeats a fault at random intervals of `low_s` to `high_s` seconds."""

    low_s: float
    high_s: float

    def __post_init__(self) -> None:
        if not 0 < self.low_s <= self.high_s:
            raise SimulateError(
                f"fault every {self.low_s} to {self.high_s} s: give two times above 0, "
                "the smaller one first"
            )


@dataclass(frozen=True, slots=True, kw_only=True)
class Faults:
    """Faults of each camera of a group; none by default."""

    flap: FaultInterval | None = None
    """How often the camera closes all its connections."""
    away_s: float = 1.0
    """Time offline after a flap."""
    away: OfflineMode = OfflineMode.REFUSE
    flap_resets: bool = False
    """Whether a flap resets connections, as a power failure does, instead of closing them."""
    lose: float = 0.0
    """Share of RTP packets that are not sent, which leaves a gap in the sequence numbers."""
    reorder: float = 0.0
    """Share of RTP packets over UDP that later ones overtake."""
    udp_blocked: bool = False
    """Whether the camera plays over UDP, but a firewall drops all of its datagrams."""
    stall: FaultInterval | None = None
    """How often the camera sends nothing for `stall_s`, with open connections."""
    stall_s: float = 5.0
    jump: FaultInterval | None = None
    """How often timestamps shift by `jump_s`, forwards and backwards in turn."""
    jump_s: float = 10.0
    drift_ppm: float = 0.0
    """How much the camera's clock runs too fast."""
    silent: bool = False
    """Whether the camera accepts connections and never answers."""
    other_password: bool = False
    """Whether the camera has an unknown password, so that it always answers 401."""
    basic: bool = False
    """Whether the camera uses Basic instead of Digest authentication."""
    quirks: frozenset[ServerQuirk] = frozenset()

    def __post_init__(self) -> None:
        if not 0 <= self.lose < 1:
            raise SimulateError(f"fault lose {self.lose}: give a share from 0 to below 1")
        if not 0 <= self.reorder < 1:
            raise SimulateError(f"fault reorder {self.reorder}: give a share from 0 to below 1")
        if abs(self.drift_ppm) >= 100_000:
            raise SimulateError(f"fault drift_ppm {self.drift_ppm}: give less than 100000")
