"""What the ONVIF process knows of each camera, for the API and for analysis."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto

from kilocam.cameras.types.card_fills import CardReport
from kilocam.core.clock import Clock
from kilocam.core.ids import CameraKey

REPORT_EVERY_S = 4.0
MAX_AGE_US = 10_000_000
"""An older report is of a process that is dead, or no longer has the camera."""
BEFORE_US, AFTER_US = 4_000_000, 5_000_000
"""Windows that start this long before a detection, or after its end, belong to it."""


class DetectionDuty(Enum):
    """Who looks for objects in a window."""

    USUAL = auto()
    """Kilocam, if the window shows activity."""
    CAMERA = auto()
    """Only the camera."""
    TRIGGERED = auto()
    """Kilocam, at once, because the camera has detected something."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceReport:
    """The state of one camera's ONVIF device."""

    tenant: str
    camera: str
    camera_events: str = "off"
    is_connected: bool = False
    problem: str = ""
    """Why there is no connection, or no subscription."""
    manufacturer: str = ""
    model: str = ""
    firmware: str = ""
    serial_number: str = ""
    features: tuple[str, ...] = ()
    clock_offset_s: float | None = None
    is_subscribed: bool = False
    known_since_us: int | None = None
    """`spans` has all detections from this time on; None if the camera cannot be relied on."""
    spans: tuple[tuple[int, int], ...] = ()
    is_active: bool = False
    """The last span has not ended."""
    card: CardReport | None = None

    @property
    def key(self) -> CameraKey:
        """The camera's full name."""
        return CameraKey(self.tenant, self.camera)

    @property
    def is_relied_on(self) -> bool:
        """Whether the camera's detections trigger or replace Kilocam's now."""
        return self.known_since_us is not None and self.camera_events in ("trigger", "replace")

    def duty_at(self, start_us: int) -> DetectionDuty:
        """Who looks for objects in the window that starts then."""
        if not self.is_relied_on or start_us < (self.known_since_us or 0):
            return DetectionDuty.USUAL
        if self.camera_events == "trigger" and self.spans:
            is_near = any(a - BEFORE_US <= start_us <= b + AFTER_US for a, b in self.spans)
            if is_near or (self.is_active and start_us >= self.spans[-1][0]):
                return DetectionDuty.TRIGGERED
        return DetectionDuty.CAMERA


class DeviceReports:
    """The last report of each camera, while it is recent."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._reports: dict[CameraKey, tuple[int, DeviceReport]] = {}
        self._swept_us = 0

    def add(self, reports: Iterable[DeviceReport]) -> None:
        """Store reports that have just arrived."""
        now_us = self._clock.monotonic_us()
        self._reports.update((report.key, (now_us, report)) for report in reports)
        if now_us - self._swept_us > MAX_AGE_US:
            self._swept_us = now_us
            self._reports = {key: each for key, each in self._reports.items() if self.get(key)}

    def get(self, key: CameraKey) -> DeviceReport | None:
        """The report of a camera; None if no process has sent one lately."""
        found = self._reports.get(key)
        if found is None or self._clock.monotonic_us() - found[0] > MAX_AGE_US:
            return None
        return found[1]

    def duty_at(self, key: CameraKey, start_us: int) -> DetectionDuty:
        """Who looks for objects in a window; without a report, Kilocam does."""
        report = self.get(key)
        return DetectionDuty.USUAL if report is None else report.duty_at(start_us)
