"""Test data: days of cameras with hourly analysis."""

from collections.abc import Iterable, Iterator
from datetime import date, datetime, time, timedelta
from itertools import count
from zoneinfo import ZoneInfo

from testlib.sample_windows import VERSION, S

from kilocam.analysis import Contribution, TimedBox, WindowResult, event_id
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import ControlDatabase
from kilocam.events import create_partitions

BERLIN = ZoneInfo("Europe/Berlin")
HOUR = 3_600 * S
DAY = date(2026, 10, 25)
"""It has 25 hours there."""
_numbers = count()


def site_time_us(hour: int, minute: int = 0, *, day: date = DAY, fold: int = 0) -> int:
    """The time at which local clocks show the given time."""
    shown = datetime.combine(day, time(hour, minute, fold=fold), BERLIN)
    return int(shown.timestamp()) * S


def result_with_events(
    key: CameraKey, at_us: int, *labels: str, score: float = 0.8
) -> WindowResult:
    """A window of two seconds with new objects."""
    box = TimedBox(at_us=at_us, box=(0.1, 0.2, 0.25, 0.5), score=score)
    return WindowResult(
        window=Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S),
        version=VERSION,
        partition=key.partition,
        position=StreamPosition(7, next(_numbers)),
        looked_us=at_us,
        changed=None,
        stages={},
        objects=tuple(
            Contribution(
                event_id=event_id(key, at_us, number),
                opens=True,
                label=label,
                still=False,
                boxes=(box,),
            )
            for number, label in enumerate(labels)
        ),
    )


def hourly_results(key: CameraKey, from_us: int, to_us: int) -> Iterator[WindowResult]:
    """Windows without objects, one for each hour."""
    return (
        result_with_events(key, at_us - 10 * S) for at_us in range(from_us + HOUR, to_us + 1, HOUR)
    )


def week_before(day: date = DAY) -> Iterable[date]:
    """The seven days before, the oldest first."""
    return [day - timedelta(days=back) for back in range(7, 0, -1)]


async def make_week(control: ControlDatabase, day: date = DAY) -> None:
    """Create the partitions of a day and of the seven days before."""
    for each in (day - timedelta(days=back) for back in (7, 3, 0)):  # each call makes six days
        await create_partitions(control, site_time_us(12, day=each))
