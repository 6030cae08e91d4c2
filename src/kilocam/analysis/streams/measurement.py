"""What analysis knows of a camera's two streams, and when it compares them again.

Like all state of a camera it travels with each task, so any worker can do the comparison.
"""

from dataclasses import dataclass, field, replace

from kilocam.analysis.streams.alignment import StreamAlignment
from kilocam.analysis.streams.comparison import StreamComparison

MEASURE_EVERY_US = 900_000_000
FIRST_RETRY_US = 2_000_000
"""Wait before the streams are compared again after no result; it doubles each time."""
MIN_OFFSET_US = 100_000
"""A smaller offset is about one picture of a sub stream. Correcting it costs more than it helps."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamMeasurement:
    """The result of all comparisons so far."""

    alignment: StreamAlignment = field(default_factory=StreamAlignment)
    main_has_audio: bool = False
    session: int = 0
    """The session of the sub stream that was measured. Changed camera settings begin a new one."""
    measured_us: int = 0
    has_area: bool = False
    has_offset: bool = False
    """Whether the time offset between the streams was measured in this session."""
    attempts: int = 0
    """Number of comparisons in a row that left the area or the time offset unknown."""

    def is_due(self, session: int, now_us: int, *, moves: bool) -> bool:
        """Whether to compare now; only pictures in which something `moves` show the offset."""
        if session != self.session:
            return True
        can_learn = not self.has_area or (moves and not self.has_offset)
        retry_us = FIRST_RETRY_US << self.attempts if can_learn else MEASURE_EVERY_US
        return abs(now_us - self.measured_us) >= min(retry_us, MEASURE_EVERY_US)

    def after(self, found: StreamComparison, session: int, now_us: int) -> StreamMeasurement:
        """Add a comparison; what it does not tell stays as it was."""
        is_same_session, alignment = session == self.session, self.alignment
        if found.main is not None:
            alignment = replace(alignment, main_aspect=found.main.aspect)
        if found.area is not None:
            alignment = replace(alignment, area=found.area)
        if (offset_us := found.offset_us) is not None:
            offset_us = offset_us if abs(offset_us) >= MIN_OFFSET_US else 0
            alignment = replace(alignment, offset_us=offset_us)
        has_offset = found.offset_us is not None or (is_same_session and self.has_offset)
        has_area = found.area is not None or (is_same_session and self.has_area)
        attempts = min(self.attempts + 1, 10) if is_same_session else 0
        return StreamMeasurement(
            alignment=alignment,
            main_has_audio=found.main.has_audio if found.main else self.main_has_audio,
            session=session,
            measured_us=now_us,
            has_area=has_area,
            has_offset=has_offset,
            attempts=0 if has_area and has_offset else attempts,
        )
