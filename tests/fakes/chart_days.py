"""Stores hours of analysis, and objects that walk through the picture."""

from collections.abc import Sequence

from kilocam.analysis import Contribution, TimedBox, WindowResult, event_id
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import TenantDatabase
from kilocam.core.types.geometry import WHOLE_PICTURE, Point
from kilocam.events import WindowWriter
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, Way
from kilocam.fleet import load_camera_rules

_FULL_HOURS = """
    insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
    select $1, $2, hour, 'test', $4, 0, 1800, hour from unnest($3::timestamptz[]) hour"""


async def store_crowd(database: TenantDatabase, key: CameraKey, at_us: int, count: int = 4) -> None:
    """Store windows in which things cross the middle of the picture that are not detected."""
    ways = [(0.4, 0.3, 0.6, 0.3), (0.55, 0.6, 0.45, 0.6)]
    for number in range(count):
        await store_walks(database, key, at_us + number * 2_000_000, [], missed=ways)


async def store_windows(
    database: TenantDatabase, key: CameraKey, hours_us: Sequence[int], outcome: str = "quiet"
) -> None:
    """Count all windows of some hours, without writing each."""
    async with database.for_tenant(key.tenant) as transaction:
        await transaction.execute(_FULL_HOURS, *key, list(hours_us), outcome)


async def store_walks(
    database: TenantDatabase,
    key: CameraKey,
    at_us: int,
    walks: Sequence[Sequence[Point]],
    label: str = "person",
    missed: Sequence[Way] = (),
) -> None:
    """Store a window with an event for each walk, whose points are those of the feet."""
    objects = tuple(
        Contribution(
            event_id=event_id(key, at_us, number),
            opens=True,
            label=label,
            still=False,
            boxes=tuple(
                TimedBox(
                    at_us=at_us + step * 2_000_000 // len(walk),
                    box=(x - 0.02, y - 0.1, 0.04, 0.1),
                    score=0.9,
                )
                for step, (x, y) in enumerate(walk)
            ),
        )
        for number, walk in enumerate(walks)
    )
    window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000)
    await WindowWriter(database, "test", rules_of=load_camera_rules).write(
        WindowResult(
            window=window,
            version="test",
            partition=key.partition,
            position=StreamPosition(7, at_us),
            looked_us=at_us,
            objects=objects,
            changed=None,
            stages={},
            pictures=[AnalysedPicture(at_us, (WHOLE_PICTURE,), missed=tuple(missed))]
            * bool(missed),
        )
    )
