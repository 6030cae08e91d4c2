"""The times of day at which a notification rule or an alert is active."""

from datetime import tzinfo
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from kilocam.core.types.camera_rules import Hours, Schedule

ClockTime = Annotated[str, Field(pattern="^([01][0-9]|2[0-3]):[0-5][0-9]$")]
Weekdays = Annotated[
    tuple[Annotated[int, Field(ge=0, le=6)], ...],
    Field(min_length=1, max_length=7, description="Days of `start`; 0 is Monday."),
]


class ActiveHours(BaseModel):
    """Times by the site's clock. If `end` is not after `start`, it is on the next day."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    start: ClockTime = "00:00"
    end: ClockTime = "00:00"
    days: Weekdays = tuple(range(7))

    def include(self, at_us: int, zone: tzinfo) -> bool:
        """Whether a moment lies within them."""
        start, end = (60 * int(each[:2]) + int(each[3:]) for each in (self.start, self.end))
        hours = Hours(days=frozenset(self.days), from_minute=start, to_minute=end)
        return Schedule(zone=zone, hours=(hours,)).holds(at_us)
