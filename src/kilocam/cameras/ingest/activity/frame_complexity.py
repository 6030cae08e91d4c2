"""Measures the activity of a track from sampled frames, for all codecs.

The complexity of a frame is its size x 2^(QP/6), that of several frames their geometric mean. With
a constant bit rate, cameras encode noise in bursts, with almost empty frames in between. Where
something moves there are no such frames. An arithmetic mean would show only the bursts
(docs/design/analysis.md).
"""

from dataclasses import dataclass
from math import exp2, log2
from typing import NamedTuple, Protocol

UNDECIDED, OTHER, KEY, BEGIN = range(4)
"""What a packet shows about its access unit; see `ActivityMeter.classify`."""
SAMPLES_PER_GOP = 15
"""About this many frames of each GOP are sampled: every second one at 15 frames a second."""
_MAX_QP = 87
"""The highest valid quantiser: 51 for video of 8 bits, and 6 more for each further bit."""


class PieceComplexity(NamedTuple):
    """The activity of the frames sampled in a piece."""

    complexity: float
    """The geometric mean of the sampled frames' complexity, times the number of these frames."""
    sampled: int
    onset: float
    """Complexity of the first frame after a key frame; 0 without one."""


NO_COMPLEXITY = PieceComplexity(0.0, 0, 0.0)


@dataclass(frozen=True, slots=True)
class SkippablePackets:
    """First bytes of packets with a slice of an ordinary frame, for skipping such frames."""

    slices: frozenset[int]
    """First bytes of packets with a whole slice."""
    fragments: frozenset[int]
    """First bytes of packets with a fragment."""
    header: int
    """Offset of the fragment header in these packets."""
    parts: frozenset[int]
    """Values of the fragment header for a slice of an ordinary frame."""
    silent: frozenset[int]
    """First bytes of packets that never show anything about their access unit."""


NO_SKIPPABLE_PACKETS = SkippablePackets(frozenset(), frozenset(), 1, frozenset(), frozenset())


class SliceQpReader(Protocol):
    """Reads the quantiser of slices: `slice_qp.py` has the readers of H.264 and H.265."""

    def qp(self, head: bytes) -> int | None:
        """The quantiser of a slice from its first bytes; None if it cannot be read."""


class ActivityMeter:
    """Recognises the key frames of a track, and samples some of the frames between them.

    The scanner shows it the first packets of each frame. Each codec has a subclass that reads them.
    """

    __slots__ = (
        "_bits", "_frames", "_onset", "_qp", "_reader", "_skip_total", "_stride", "pending",
        "sampled", "samples_all", "skip",
    )  # fmt: skip

    skippable = NO_SKIPPABLE_PACKETS
    """Lets the scanner count down `skip` without a call of `classify`."""

    def __init__(self) -> None:
        self._reader: SliceQpReader | None = None
        """None until the parameter sets are known."""
        self.samples_all = False
        self._stride = 1
        """One frame in this many is sampled."""
        self._frames = 0
        """Frames from the key frame to the last sampled one."""
        self._skip_total = self.skip = 0
        """Frames to skip before the next sample: in total, and remaining."""
        self._qp = 0
        self._bits = self._onset = 0.0
        """Sum of log2(complexity) of the sampled frames."""
        self.pending = False
        """A sampled frame waits for `add_frame_size`."""
        self.sampled = 0
        """Number of sampled frames since `take`."""

    def continues(self, head: bytes) -> bool:
        """Whether a payload with these first bytes is a further slice of the same frame."""
        raise NotImplementedError

    def classify(self, data: bytes, body: int, end: int) -> int:
        """Determine what the RTP payload `data[body:end]` shows about its access unit.

        Returns:
            KEY or OTHER for the first slice; BEGIN for parameter sets before a key frame; otherwise
            UNDECIDED.
        """
        raise NotImplementedError

    def add_frame_size(self, size: int) -> None:
        """Complete the sample of a frame with its size in bytes, once its last packet has come."""
        self.pending = False
        bits = log2(size) + self._qp / 6
        if self._frames == 1:
            self._onset = exp2(bits)
        self._bits += bits
        self.sampled += 1

    def take(self) -> PieceComplexity:
        """Return the activity of the frames sampled since the last call; there must be some."""
        sampled = self.sampled
        values = (sampled * exp2(self._bits / sampled), sampled, self._onset)
        self.sampled, self._bits, self._onset = 0, 0.0, 0.0
        return tuple.__new__(PieceComplexity, values)

    def _key(self) -> int:
        frames = self._frames + self._skip_total - self.skip
        if frames and not self.samples_all:
            self._stride = max(1, round(frames / SAMPLES_PER_GOP))
        self._frames = self._skip_total = self.skip = 0
        return KEY

    def _slice(self, head: bytes) -> int:
        if self.skip:
            self.skip -= 1
            return OTHER
        self._frames += self._skip_total + 1
        self._skip_total = self.skip = self._stride - 1
        if self._reader is not None:
            qp = self._reader.qp(head)
            if qp is not None and 0 <= qp <= _MAX_QP:
                self._qp = qp
                self.pending = True
        return OTHER
