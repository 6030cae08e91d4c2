"""Simulated cameras with and without people, and the comparison of events with their appearances.

`capacity.py` and `overload.py` use them.
"""

import dataclasses
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import chain, islice

from testlib.consistency_check import StoredWindow
from testlib.ledger_queries import picture_taken_us
from testlib.measurements import ReportedEvent
from testlib.report import percentile

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup, FootageInput, Ledger
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.media.codecs import (
    MediaFile,
    StillSpec,
    VideoEncoding,
    decode_pictures,
    draw_still,
    encode_media,
    open_media,
    resized,
    still_media,
)

WIDTH, HEIGHT, FPS, KBPS = 640, 360, 15, 256
EMPTY_S, BUSY_S = 12, 12
END_S = 5.0
"""Appearances this close to the end of a run do not count, as their events may come too late."""
_LATE_S = 12.0
_EARLY_US = 300_000


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraMix:
    """Number of cameras by kind; cameras are numbered in this order."""

    appearing: int
    """Cameras that show 12 s without people, then 12 s with people."""
    always: int
    """Cameras that always show people."""
    still: int
    """Cameras that never show people."""

    @classmethod
    def of(cls, cameras: int, busy: float) -> CameraMix:
        """At any time, the share `busy` of the cameras shows people; half of these always do."""
        appearing = max(2, round(cameras * busy))
        always = max(2, round(cameras * busy / 2))
        return cls(appearing=appearing, always=always, still=cameras - appearing - always)

    @property
    def busy(self) -> int:
        """Number of cameras that show people at least sometimes."""
        return self.appearing + self.always

    def numbers(self) -> dict[str, range]:
        """The camera numbers of each kind."""
        return {
            "appearing": range(self.appearing),
            "always": range(self.appearing, self.busy),
            "still": range(self.busy, self.busy + self.still),
        }

    def groups(self) -> list[CameraGroup]:
        """The cameras for the simulator. Half of each kind have a strictly constant bit rate."""
        cache = DemoFootage.find(cache_directory()).folder
        sources: list[tuple[int, Sequence[FootageInput]]] = [
            (self.appearing, [entrance(), entrance(strict_cbr=True)]),
            (self.always, [street(), street(strict_cbr=True)]),
            (
                self.still,
                [still_media(quiet(strict_cbr=each), cache=cache) for each in (False, True)],
            ),
        ]
        return [
            CameraGroup(count=(count + n) // 2, source=source)
            for count, both in sources
            for n, source in enumerate(both)
        ]


# -- footage -----------------------------------------------------------------------------------


def street(key_interval_s: float = 2.0, *, strict_cbr: bool = False) -> MediaFile:
    """A street with people, with the size and bit rate of a small camera."""
    footage = DemoFootage.find(cache_directory())
    encoding = _encoding(key_interval_s, strict_cbr=strict_cbr)
    return open_media(footage.outdoor[0], cache=footage.folder, encoding=encoding)


def quiet(*, strict_cbr: bool = False) -> StillSpec:
    """The same street without people, with sensor noise."""
    footage = DemoFootage.find(cache_directory())
    return StillSpec(
        background=footage.outdoor[0],
        width=WIDTH,
        height=HEIGHT,
        fps=FPS,
        bitrate_kbps=KBPS,
        strict_cbr=strict_cbr,
    )


def entrance(*, strict_cbr: bool = False) -> MediaFile:
    """12 s without people, then 12 s with people.

    They appear in picture `EMPTY_S * FPS`, which is a key frame.
    """
    footage = DemoFootage.find(cache_directory())
    empty = draw_still(dataclasses.replace(quiet(), seconds=EMPTY_S))
    # Scale like the empty street, so that the background does not move when people appear.
    busy = (
        resized(picture, WIDTH, HEIGHT)
        for picture in islice(decode_pictures(footage.outdoor[0]), BUSY_S * FPS)
    )
    return encode_media(
        "entrance",
        chain(empty, busy),
        cache=footage.folder,
        encoding=_encoding(2.0, strict_cbr=strict_cbr),
        cache_key=f"entrance 2 {EMPTY_S} {BUSY_S} {footage.outdoor[0].name}",
    )


def _encoding(key_interval_s: float, *, strict_cbr: bool) -> VideoEncoding:
    return VideoEncoding(
        width=WIDTH,
        height=HEIGHT,
        fps=Fraction(FPS),
        bitrate_kbps=KBPS,
        key_interval_s=key_interval_s,
        strict_cbr=strict_cbr,
    )


# -- events ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedAppearances:
    """Results for the appearances of a run."""

    appearances: int
    delays_s: list[float]
    """Time from the first picture to the event, for each appearance with an event."""

    @property
    def missed(self) -> int:
        """Appearances without an event within 12 s."""
        return self.appearances - len(self.delays_s)


def match_appearances(
    ledger: Ledger, events: Sequence[ReportedEvent], appearing: range, between: tuple[int, int]
) -> ReportedAppearances:
    """Match events of people with the appearances in [from, to), in microseconds."""
    from_us, to_us = between
    shown = [(n, at) for n in appearing for at in appearances(ledger, n, from_us, to_us)]
    delays = []
    for n, at_us in shown:
        received = [
            each.received_us
            for each in events
            if each.camera == f"cam{n}" and -_EARLY_US <= each.start_us - at_us < _LATE_S * 1e6
        ]
        if received:
            delays.append((min(received) - at_us) / 1e6)
    return ReportedAppearances(appearances=len(shown), delays_s=delays)


def appearances(ledger: Ledger, camera: int, from_us: int, to_us: int) -> list[int]:
    """Times in [from, to) at which people appeared, without those too close to the end."""
    loop_us = (EMPTY_S + BUSY_S) * 1_000_000
    moments = {
        picture_taken_us(ledger, camera, EMPTY_S * FPS, near_us=near_us)
        for near_us in range(from_us, to_us + loop_us, loop_us // 2)
    }
    return sorted(at for at in moments if from_us <= at < to_us - END_S * 1e6)


class CatchUpWindows:
    """The windows that were analysed after a newer one of their camera.

    Only the order counts, so a live analysis that is merely slow is not among them.
    """

    def __init__(self, windows: Sequence[StoredWindow]) -> None:
        self._starts = defaultdict[str, list[int]](list)
        self._overtaken: set[tuple[str, int]] = set()
        first_newer_us: dict[str, int] = {}
        for each in sorted(windows, key=lambda row: row.start_us, reverse=True):
            self._starts[each.camera].append(each.start_us)
            if each.analysed_us is None:
                continue
            if each.analysed_us > first_newer_us.get(each.camera, each.analysed_us):
                self._overtaken.add((each.camera, each.start_us))
            else:
                first_newer_us[each.camera] = each.analysed_us
        for starts in self._starts.values():
            starts.reverse()

    def contains(self, camera: str, at_us: int) -> bool:
        """Whether a moment lies in such a window."""
        starts = self._starts[camera]
        after = bisect_right(starts, at_us)
        return after > 0 and (camera, starts[after - 1]) in self._overtaken


def events_per_minute(
    events: Sequence[ReportedEvent], always: range, between: tuple[int, int]
) -> float:
    """Events of people that began in [from, to), in microseconds, per minute and camera."""
    from_us, to_us = between[0], between[1] - END_S * 1e6
    names = {f"cam{n}" for n in always}
    many = sum(each.camera in names and from_us <= each.start_us < to_us for each in events)
    return round(many / len(names) / (to_us - from_us) * 60e6, 1)


def percentiles(values: Sequence[float]) -> dict[str, float]:
    """Median, 95th percentile and maximum."""
    return {name: percentile(values, q) for name, q in (("p50", 0.5), ("p95", 0.95), ("max", 1.0))}
