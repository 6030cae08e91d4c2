"""What an erasure leaves in the database and on the queue."""

import asyncio
import json
import re
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.nats import Server
from testlib.sample_windows import GATE, T0, S, make_contribution, window_at
from testlib.source_files import source_files
from tests.fakes.erasing import (
    ASYNC,
    WORD,
    all_rows,
    enrich,
    erase,
    list_tables,
    plant,
    tables_with,
    write,
)
from tests.fakes.whole_api import YARD, ok

import kilocam
from kilocam.core import Span
from kilocam.core.bus import EVENTS_STREAM, Bus
from kilocam.core.operations import OperationRun
from kilocam.core.operations.errors import OperationInterrupted
from kilocam.events import EventChange
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.erased_times import cut_out
from kilocam.events.retention.erased_rows.messages import erase_messages
from kilocam.events.types import ChangeKind
from kilocam.fleet import Document, InvalidField
from kilocam.fleet.people.store import PeopleStore
from kilocam.fleet.people.types import PhotoOrigin
from kilocam.recording.types.erasures import Erasure
from kilocam.run.installation.message_schemas import SCHEMAS, event_subject

pytestmark = pytest.mark.asyncio

PLANTED = """event contribution likeness picture_check window_pictures state_example state_doubt
    alert alert_check notification stream_letter correction outbox"""
TABLES = {
    "erased": f"""{PLANTED} dismissed_contribution rule_hit window_state camera_health seen_mark
        reviewed_event operation document""",
    "a case blocks the erasure; an export is deleted": "clip_part",
    "only ids and times, and of a withdrawal its class": """withdrawal erased_event erasure notified
        row_log footage_order imported_range removal moved_footage sent_event""",
    "counts and progress of work": """window_state_folded window_count stage_count parked_windows
        checkpoint partition_tenant hearing sound_progress unsought backfill backfill_tenant
        offered_camera description_budget digest_sent alert_place stream_place health_checker
        retention_clock counted_day event_count""",
    "the present state": "camera_fault state_box",
    "what users have entered": "audit_log saved_search fleet_event tenant camera token rule",
    "the installation": """context_key directory footage_key erased_tenant fence last_known
        migration shard_name""",
}
DOCUMENTS = {
    "erased": "face photo, face vector",
    "blocks the erasure": "case",
    "the present state": "states of a site",
    "nothing from footage": """user, last turn, layout, site plan, problem starts, region cursor,
        camera details, event_address, site, plate list, privacy switches, rule title, time zone,
        model order, muted camera, published problems, presence, notification rule, push device,
        notification cursor, output, retention rule, storage report, footage age, stay period,
        object store report, erasure delivery, face settings, known person, central link,
        state boxes of a site, announced output, installation-claim, ended session, folder report,
        refresh token, removed user, view history, database id, site origin""",
}


def document_kinds(kind=Document):
    own = {kind.KIND} if hasattr(kind, "KIND") and kind.__module__.startswith("kilocam.") else set()
    return own.union(*map(document_kinds, kind.__subclasses__()))


async def test_every_table_and_document_is_classified(api):
    """If a new one holds something from footage, erase it in `retention/erased_rows`."""
    root = Path(kilocam.__file__).parent
    for file in source_files():
        if "\n    KIND" in file.read_text():
            __import__(".".join(file.relative_to(root.parent).with_suffix("").parts))
    async with all_rows(api) as transaction:
        tables = set(await list_tables(transaction))
    unknown_tables = tables ^ set(" ".join(TABLES.values()).split())
    unknown_kinds = document_kinds() ^ set(re.split(r",\s*", ",".join(DOCUMENTS.values())))
    assert not unknown_tables | unknown_kinds, (unknown_tables, unknown_kinds)


async def test_planted_word_is_in_no_row_and_cannot_return(api):
    await plant(api, 20, word="later")
    await plant(api, key=YARD, word="elsewhere")
    car = await plant(api)
    dog = make_contribution(1, 1, label="dog", colours=(WORD,))
    await write(api, 1, dog)
    path = f"/v1/cameras/gate/corrections/{dog.event_id}"
    ok(await api.admin().put(path, json={"dismissed": True}))
    people = PeopleStore(api.stores.database, api.installation.keyring)
    for camera, value in (("gate", 1.0), ("yard", 2.0)):
        await people.enrol("default", "Ann", [value], b"", PhotoOrigin(camera, T0, T0 + 3 * S))
    assert await tables_with(api) == {*PLANTED.split(), "dismissed_contribution"}

    assert ok(await erase(api))["events"] == {"car": 1, "speech": 1, "text": 1}
    assert await tables_with(api) == set()
    for each in (car, dog.event_id):
        assert await tables_with(api, each) == {"withdrawal", "erased_event", "outbox"}
    with pytest.raises(InvalidField, match="erased"):
        await people.enrol("default", "Ann", [3.0], b"", PhotoOrigin("gate", T0, T0 + 3 * S))
    assert [each.vector for each in await people.load_vectors("default")] == [(2.0,)]
    await plant(api)
    assert await tables_with(api) == set()
    for word in ("later", "elsewhere"):
        assert await tables_with(api, word) == set(PLANTED.split())


async def test_events_that_overlap_lose_only_that_time(api, monkeypatch):
    """Also with the smallest batches, and if each step is done twice."""
    monkeypatch.setattr("kilocam.events.retention.erased_rows.events.BATCH_EVENTS", 1)
    monkeypatch.setattr("kilocam.events.retention.erased_rows.events.BATCH_ROWS", 1)
    end_step, calls = OperationRun.end_step, []

    async def lose_every_second(run, outcome):
        calls.append(outcome)
        if len(calls) % 2:
            await run.release()
            raise OperationInterrupted("killed")
        await end_step(run, outcome)

    monkeypatch.setattr(OperationRun, "end_step", lose_every_second)
    zone = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    ok(await api.admin().put("/v1/cameras/gate/rules/all", json=zone))
    for window in range(5):
        parked = replace(make_contribution(0, window, label="car"), still=window > 0)
        coming = make_contribution(1, window, label="truck")
        await write(api, window, parked, *[coming][:window])
    await enrich(api, parked.event_id, word="parked")
    await enrich(api, coming.event_id)

    assert ok(await erase(api, 1.5, 6.5))["events"] == {"car": 1, "truck": 1}
    await enrich(api, coming.event_id)
    await write(api, 3, make_contribution(1, 3, label="truck"))
    events = api.stores.events
    car, truck = [await events.event("default", each.event_id) for each in (parked, coming)]
    assert (car.plate, car.description, car.zones) == ("PARKED", "parked", ("all",))
    assert (truck.start_us, truck.zones) == (T0 + 7 * S, ("all",))
    for event, seconds in ((car, [0, 1, 8, 9]), (truck, [7, 8, 9])):
        positions = await events.object_positions("default", event.id)
        assert [(each.at_us - T0) / S for each in positions] == seconds
    assert await tables_with(api) == set()
    assert len(await api.audit("Request 17")) == 1


async def test_state_keeps_its_other_time_and_a_sentence_goes_whole():
    def cut(start_us, end_us, **changes):
        whole = replace(make_contribution(0, 0), **changes)
        rest = cut_out(window_at(0), whole, Span(start_us=T0 + start_us, end_us=T0 + end_us))
        return rest and [each.at_us - T0 for each in rest[1].boxes]

    assert cut(0, 5, state_box="door") == [5, S]
    assert cut(5, 2 * S, state_box="door") == [0, 4]
    assert cut(5, 9, state_box="door") == [0, S]
    assert cut(5, 9, label="speech", text=WORD) is None


async def add_text(writer):
    text = replace(make_contribution(2, 2, label="text"), text=WORD)
    await add_contributions(writer, "default", ContributionKind.OCR, [(window_at(2), text)])


async def add_pictures(writer):
    values = *GATE, window_at(2).start_us, b""
    await writer.execute("insert into window_pictures values ($1, $2, $3, $4)", *values)


@pytest.mark.parametrize("add", [add_text, add_pictures])
async def test_write_that_is_under_way_is_erased_too(api, add):
    begun = ok(await erase(api, headers=ASYNC))
    async with api.stores.database.for_tenant("default") as writer, asyncio.timeout(60):
        await add(writer)
        erasing = asyncio.create_task(api.stores.operations.worker.finish("default", begun["id"]))
        while not await writer.fetchval("select count(*) from pg_locks where not granted"):
            await asyncio.sleep(0.01)
    assert (await erasing).state == "succeeded"
    assert await tables_with(api) == set()
    async with api.stores.database.for_tenant("default") as reader:
        assert await reader.fetchval("select count(*) from window_pictures") == 0


async def test_analysis_that_ends_after_the_erasure_stores_no_place_of_motion(api):
    await write(api, 1)
    ok(await erase(api))
    for window in range(4):  # one is analysed again, and the others for the first time
        await write(api, window)
    async with api.stores.database.for_tenant("default") as reader:
        rows = await reader.fetch("select changed from window_state order by start")
    seen, whole = [0, 0, 0.5, 0.5], [0, 0, 1, 1]
    assert [each["changed"] for each in rows] == [seen, whole, whole, seen]


async def test_planted_word_is_in_no_message(api, tmp_path):
    said = EventChange(
        tenant="default",
        camera="gate",
        event_id="1",
        kind=ChangeKind.OPENED,
        label="speech",
        score=1.0,
        start_us=T0,
        end_us=T0,
        best_us=T0,
        box=(0.0, 0.0, 1.0, 1.0),
        text=WORD,
    )
    kept = [
        replace(said, text="", kind=ChangeKind.WITHDRAWN),
        replace(said, text="before", start_us=1, end_us=1),
        replace(said, text="elsewhere", camera="yard"),
    ]
    erasure = Erasure(id="1", tenant="default", camera=GATE.camera, start_us=T0, end_us=T0 + 1)
    (folder := tmp_path / "queue").mkdir()
    with closing(Server(folder)) as server:
        await asyncio.to_thread(server.start)
        async with Bus(server.target, SCHEMAS, name="test") as bus:
            for number, each in enumerate([said, *kept, said]):
                await bus.send(event_subject(each), each, id=str(number))
            await bus.dead_letters.add(
                origin="1", subject=event_subject(said), headers={}, body=WORD.encode(), reason=""
            )
            await erase_messages(api.stores.database, bus, erasure)
            left = []
            await bus.erase(EVENTS_STREAM, "insights.>", left.append)
            assert [json.loads(each)["text"] for each in left] == [each.text for each in kept]
            assert await bus.dead_letters.list() == []
            stored = b"".join(each.read_bytes() for each in folder.rglob("*.blk"))
    assert b"elsewhere" in stored
    assert WORD.encode() not in stored
