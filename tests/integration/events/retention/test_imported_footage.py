"""The age of imported footage and of its events counts from the import."""

import pytest
import pytest_asyncio
from testlib.postgres import Installation
from tests.fakes.imported_events import OLD_US, create_day, note_import, store_event

from kilocam.core import CameraKey, Span, now_us
from kilocam.core.types.retention_rule import FootageParts, RetentionRule
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from kilocam.events import EventFilter, EventQueries, drop_partitions
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.events.store.partition_maintenance import PartitionMaintenance
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.expiry_queue import ExpiryQueue
from kilocam.recording.log.maintain.retention_policy import RetentionPolicy, plan_rewrite
from kilocam.recording.log.maintain.storage_usage import write_rate
from kilocam.recording.object_store.catalogue.format import FileDescription, Page, StoredFile
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
WEEK_US = 7 * DAY_US


def file_name(created_us, first_us=OLD_US, recorder="import"):
    name = FileName(created_us=created_us, recorder=recorder, keep_s=WEEK_US // SECOND_US)
    return name.after_sealing(first_us, first_us + MINUTE_US)


@pytest.mark.parametrize("recorder", ["import", "parcel-of-0a-import"])
def test_file_is_as_old_as_its_import(recorder, tmp_path):
    now = now_us()
    film, live = file_name(now, recorder=recorder), file_name(now - DAY_US, now - DAY_US, "r0")
    policy = RetentionPolicy({GATE: RetentionRule(keep_us=DAY_US, key_frames_us=WEEK_US)})
    left = [
        plan_rewrite(film, {GATE: FootageParts.ALL}, policy, now + days * DAY_US).contents.get(GATE)
        for days in (0, 2, 8)
    ]
    assert left == [FootageParts.ALL, FootageParts.KEY_FRAMES, None]
    for each in (film, live):
        (tmp_path / str(each)).touch()
    queue = ExpiryQueue(tmp_path)
    queue.refresh()
    queue.close()
    assert (queue.oldest(), queue.next_due(now)) == (live, None)
    assert write_rate([(film, 10**9), (live, 60)], now) == 1


def test_page_of_the_object_store_is_as_old_as_its_imports():
    now = now_us()
    file = StoredFile(
        key="file",
        file_name=str(file_name(now)),
        origin_us=now,
        size=1,
        epoch=0,
        file_hash="",
        index_at=0,
        index_head_length=0,
    )
    description = FileDescription(file=file, contents={}, outlines={})
    _, page = Page().changed((), [description]).pack("page")
    assert (page.first_us, page.age_from_us) == (OLD_US, (now, now))


@pytest_asyncio.fixture
async def databases(postgres):
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare()
    async with installation.control() as control, installation.database() as database:
        await database.place_tenant("default")
        await create_day(control, OLD_US)
        yield control, database


async def events(database):
    return (await EventQueries(database).events("default", EventFilter())).items


@pytest.mark.asyncio
async def test_old_film_keeps_only_its_own_events(databases, tmp_path):
    control, database = databases
    await EventRetention(control, [], now_us).run_once()  # starts the retention clock
    (tmp_path / str(file_name(now_us()))).touch()
    await create_day(control, OLD_US + WEEK_US)
    await note_import(database, GATE, OLD_US)
    imported = await store_event(database, GATE, OLD_US)
    for key, at_us in ((YARD, OLD_US), (GATE, OLD_US + MINUTE_US), (GATE, OLD_US + WEEK_US)):
        await store_event(database, key, at_us)
    await PartitionMaintenance(control, pausing=False).run(now_us() + 3 * HOUR_US, now_us())
    await EventRetention(control, [tmp_path], lambda: WEEK_US).run_once()
    assert [each.id for each in await events(database)] == [imported]
    counts = await EventQueries(database).window_counts("default", since_us=0)
    assert [each.camera for each in counts] == ["gate"]
    await drop_partitions(control, now_us() + DAY_US)
    assert not await events(database)
    assert not await ImportedRanges(database).extents("default")


@pytest.mark.asyncio
async def test_plates_expire_with_the_imported_footage(databases):
    control, database = databases
    await note_import(database, GATE, OLD_US)
    await store_event(database, GATE, OLD_US, label="car", plate="AB123")
    expiry, rules = EnrichmentExpiry(control), {GATE: RetentionRule(keep_us=HOUR_US)}
    for after_us, plate in ((0, "AB123"), (HOUR_US + MINUTE_US, "")):
        await expiry.run_once(rules, WEEK_US, now_us() + after_us)
        assert [each.plate for each in await events(database)] == [plate]


@pytest.mark.asyncio
async def test_ranges_are_joined_in_any_order_and_across_midnight(databases):
    _, database = databases
    for hour in (13, 15, 14, 13, 40):
        await note_import(database, GATE, OLD_US + hour * HOUR_US, 3600)
    ranges = ImportedRanges(database)
    assert await ranges.spans(GATE, 0, now_us()) == [
        Span(start_us=OLD_US + first * HOUR_US, end_us=OLD_US + end * HOUR_US)
        for first, end in ((13, 16), (40, 41))
    ]
    assert (await ranges.extents("default"))["gate"].last_start_us == OLD_US + 40 * HOUR_US
    assert len(await ranges.earlier_days("default", EventFilter(), now_us())) == 3
