"""Event times without a database."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from kilocam.core import CameraKey
from kilocam.recording.log import EventTimes


@dataclass
class FakeEventTimes:
    """The events of cameras that are not in `cameras` are unknown."""

    cameras: dict[CameraKey, EventTimes] = field(default_factory=dict)
    calls: int = 0

    def event_times(
        self, keys: Collection[CameraKey], from_us: int, to_us: int
    ) -> Mapping[CameraKey, EventTimes]:
        self.calls += 1
        return {
            key: EventTimes(
                events=[e for e in known.events if e.start_us < to_us and e.end_us >= from_us],
                analysed=known.analysed,
            )
            for key in keys
            if (known := self.cameras.get(key)) is not None
        }
