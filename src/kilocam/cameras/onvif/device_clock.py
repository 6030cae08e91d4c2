"""The time that a device tells, and the time by which it checks logins. They can differ.

OpenIPC gives its local time as UTC, and other devices tell only their local time.
"""

import re
from datetime import UTC, datetime
from xml.etree.ElementTree import Element

from kilocam.cameras.onvif.xml_values import find_one, read_number, read_text

_STEP_S = 2.0
"""Times that differ by less are the same for a login."""
_ZONE_STEP_S = 900
_POSIX_ZONE = re.compile(r"(?:<[^>]*>|[A-Za-z ]*)([+-]?)(\d{1,2})(?::(\d\d))?", re.ASCII)


class DeviceClock:
    """The clock of one device. All offsets are its time minus ours, in seconds.

    Attributes:
        is_known: the device has told a time, if only its local one.
    """

    def __init__(self) -> None:
        self.is_known = False
        self._utc_s: float | None = None
        self._guesses = [0.0]
        self._correction_s = 0.0
        """What a login that the device accepted has added to the told time."""
        self._refused: list[float] = []

    @property
    def offset_s(self) -> float | None:
        """None if the device does not tell UTC. A time zone that it adds by mistake is left out."""
        if self._utc_s is None:
            return None
        return self._utc_s + round(self._correction_s / _ZONE_STEP_S) * _ZONE_STEP_S

    @property
    def login_offset_s(self) -> float:
        """The offset for the next login."""
        return self._guesses[0] + self._correction_s

    @property
    def is_doubtful(self) -> bool:
        """Whether the time may be the reason for a refused login."""
        return self._utc_s is None or abs(self._utc_s) > _STEP_S

    def read(self, response: Element, ours_s: float) -> None:
        """Take the answer to GetSystemDateAndTime, which was made at our time `ours_s`."""
        told = find_one(response, "SystemDateAndTime")
        utc_s, local_s = (
            _read_offset_s(find_one(told, name), ours_s)
            for name in ("UTCDateTime", "LocalDateTime")
        )
        self._utc_s, self.is_known = utc_s, (utc_s, local_s) != (None, None)
        if utc_s is None:
            local = [] if local_s is None else [local_s + _read_zone_s(told), local_s]
            self._guesses = [0.0, *local]
        elif self.is_doubtful and (local_s is None or abs(local_s - utc_s) <= _STEP_S):
            self._guesses = [utc_s, 0.0, utc_s + _read_zone_s(told)]
        else:
            self._guesses = [utc_s, 0.0]

    def find_other_offsets(self, refused_s: float) -> list[float]:
        """The offsets that are worth a login after one was refused.

        Cameras lock a user out after a few failures, so none that failed before is among them.
        """
        tried, others = [refused_s, *self._refused], []
        for guess_s in (self.login_offset_s, *self._guesses):
            if all(abs(guess_s - each_s) > _STEP_S for each_s in tried):
                tried.append(guess_s)
                others.append(guess_s)
        return others

    def note_refusal(self, offsets: list[float]) -> None:
        """None of these offsets was accepted."""
        self._refused = [*offsets, *self._refused][:8]

    def note_login(self, offset_s: float) -> None:
        """This offset was accepted."""
        self._correction_s, self._refused = offset_s - self._guesses[0], []


def _read_zone_s(told: Element | None) -> int:
    """UTC minus local time, from a zone as in POSIX: `CST-8` is 8 hours east of Greenwich."""
    zone = _POSIX_ZONE.match(read_text(told, "TimeZone/TZ"))
    if zone is None:
        return 0
    west_s = (int(zone[2]) * 3600 + int(zone[3] or 0) * 60) * (-1 if zone[1] == "-" else 1)
    return west_s - 3600 * (read_text(told, "DaylightSavings") in ("true", "1"))


def _read_offset_s(element: Element | None, ours_s: float) -> float | None:
    paths = ("Date/Year", "Date/Month", "Date/Day", "Time/Hour", "Time/Minute", "Time/Second")
    year, month, day, hour, minute, second = (int(read_number(element, path)) for path in paths)
    if not 1900 < year < 9000 or hour > 24 or max(minute, second) > 61:
        return None
    try:
        midnight = datetime(year, month, day, tzinfo=UTC)
    except ValueError:
        return None
    # The camera cuts off the fraction of the second.
    return midnight.timestamp() + hour * 3600 + minute * 60 + second + 0.5 - ours_s
