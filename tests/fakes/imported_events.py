"""Windows and events of imported footage, of any day, without the footage."""

from dataclasses import replace
from uuid import uuid4

from testlib.sample_windows import VERSION, S, make_contribution, make_result

from kilocam.core import Span, Window, make_timed_id, parse_time
from kilocam.core.database import SYSTEM
from kilocam.events import WindowWriter
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.partitions import PARTITION_REQUEST_TOPIC, create_requested_partitions, day_of

OLD_US = parse_time("2019-05-04T10:00:00Z")


async def create_day(control, at_us):
    day = {"day": day_of(at_us).date().isoformat()}
    await create_requested_partitions(control, SYSTEM, PARTITION_REQUEST_TOPIC, day)


async def note_import(database, key, at_us, seconds=10, imported_us=None):
    span = Span(start_us=at_us, end_us=at_us + seconds * S)
    await ImportedRanges(database).add(key, [span], imported_us)


async def store_event(database, key, at_us, **fields):
    seen = make_contribution(0, 0, key=key)
    boxes = (replace(seen.boxes[0], at_us=at_us),)
    seen = replace(seen, event_id=make_timed_id(at_us, uuid4().bytes), boxes=boxes, **fields)
    window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S)
    await WindowWriter(database, VERSION).write(
        replace(make_result(0, seen, key=key), window=window)
    )
    return seen.event_id
