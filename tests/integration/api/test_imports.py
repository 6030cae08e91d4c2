"""Uploads and their import, with real workers. A stand-in ends the operation of the analysts."""

import asyncio
import subprocess
import sys
from contextlib import asynccontextmanager

import pytest
from testlib.sample_windows import T0, make_contribution
from tests.fakes import ordinary_worker
from tests.fakes.erasing import all_rows, plant, write
from tests.fakes.whole_api import ok

from kilocam.cameras.importing.client import ImportClient
from kilocam.core import CameraKey, GapCause, Span, format_time, now_us, parse_time
from kilocam.core.background import cancel_tasks
from kilocam.core.files import write_atomic
from kilocam.core.operations import Finished, NewOperation, OperationKind
from kilocam.core.types.operation_kinds import ERASE_KIND, IMPORT_KIND, SHIFT_KIND
from kilocam.events.backfill.import_orders import ANALYSE_IMPORT_KIND
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.retention.erasure_orders import ErasureOrder
from kilocam.events.retention.rule_file import rules_file
from kilocam.events.retention.rule_store import RetentionRuleSet
from kilocam.fleet import SiteCameras
from kilocam.recording.log import Archive
from kilocam.recording.log.erase.disk_eraser import DiskEraser
from kilocam.recording.types.erasures import Erasure
from kilocam.run.installation import import_worker, imports
from kilocam.run.installation.archives import open_archive

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("ffmpeg")]
START, S = "2021-03-04T05:06:07Z", 1_000_000
_MOVED_TABLES = {
    "contribution": "first", "correction": "best", "rule_hit": "at", "likeness": "at",
    "picture_check": "at", "seen_mark": "start", "window_state": "start", "state_example": "at",
}  # fmt: skip
_MARKS = """
  insert into seen_mark (tenant, id, camera, start, ends, event, as_of, seen, whole, actor)
  select 'default', gen_random_uuid(), 'film', $1, $2, event, 0, true, false, ''
  from unnest(array[null, $3::text::uuid]) event
"""


@pytest.fixture(autouse=True)
def ordinary_priority(monkeypatch):
    command = sys.executable, "-P", ordinary_worker.__file__, import_worker.__name__
    monkeypatch.setattr(imports, "_WORKER", command)


@pytest.fixture
def api_settings():
    return {"storage": {"encrypt": True, "max_size": "1GB"}}


@pytest.fixture(scope="module")
def film(tmp_path_factory) -> bytes:
    path = tmp_path_factory.mktemp("film") / "film.mp4"
    options = "-v error -f lavfi -i testsrc2=160x90:d=6.4:r=10 -g 10 -movflags faststart"
    subprocess.run(["ffmpeg", *options.split(), path], check=True)
    return path.read_bytes()


async def upload(api, data, name="film.mp4"):
    return await api.admin().post("/v1/uploads", params={"name": name}, content=data)


async def order(api, data, start=START, camera="film", **options):
    files = [{"upload": ok(await upload(api, data))["id"], "start": start}]
    return await api.admin().post(f"/v1/cameras/{camera}/imports", json={"files": files}, **options)


def waiting(api):
    return list(api.installation.data.footage.glob(".uploads/*/*"))


@asynccontextmanager
async def analyst(api, step=lambda _: asyncio.sleep(0, Finished({"events": 7}))):
    worker = api.stores.operations.worker
    worker.add(OperationKind(ANALYSE_IMPORT_KIND, step))
    task = asyncio.create_task(worker.run())
    try:
        yield
    finally:
        await cancel_tasks([task])


async def test_upload_without_content_length_must_have_its_upload_length(api, film):
    async def send(length):
        async def chunks():
            yield film

        headers = {"Upload-Length": str(length)}
        return await api.admin().post("/v1/uploads", content=chunks(), headers=headers)

    for length, status in (
        (len(film) - 1, 400),
        (len(film) + 1, 400),
        (-1, 411),
        ("9" * 5000, 411),
    ):
        assert (await send(length)).status_code == status
    assert not waiting(api)
    assert (await send(len(film))).status_code == 201


async def test_bad_uploads_and_orders_are_refused(api, film):
    async def unread():
        yield pytest.fail("the body was read")

    admin = api.admin()
    limits = ok(await admin.get("/v1/uploads/limits"))
    for size, status in ((limits["max_bytes"] + 1, 413), (10**9, 507), (None, 411)):
        headers = {"Content-Length": str(size)} if size else {}
        answer = await admin.post("/v1/uploads", content=unread(), headers=headers)
        assert answer.status_code == status, answer.text
    for data in (b"", b"no video" * 200_000):
        answer = await upload(api, data, "my\nnotes.txt")
        assert (answer.status_code, "my notes.txt" in answer.text) == (422, True)
    assert not waiting(api)

    tomorrow = format_time(now_us() + 86_400 * S)
    for start, camera, word in (
        (None, "a", "start"),
        (tomorrow, "a", "future"),
        (START, "A!", "id"),
    ):
        answer = await order(api, film, start, camera)
        assert (answer.status_code, word in answer.json()["detail"]) == (422, True)
    assert (await admin.get("/v1/cameras/a")).status_code == 404
    sites = SiteCameras(api.stores.database, api.stores.fleet)
    await sites.add_camera("default", "north", "door", actor="test")
    answer = await order(api, film, camera="north-door")
    assert (answer.status_code, "site" in answer.json()["detail"]) == (409, True)
    files = [{"upload": waiting(api)[0].name, "start": START}]
    answer = await api.admin("other").post("/v1/cameras/a/imports", json={"files": files})
    assert answer.status_code == 404
    for each in waiting(api):
        ok(await admin.delete(f"/v1/uploads/{each.name}"))
    assert not waiting(api)


async def test_import_stores_only_what_is_missing(api, film):
    async with analyst(api):
        cut = ok(await order(api, film[: len(film) // 2]))
        assert (cut["truncated"], cut["events"]) == (True, 7)
        assert 2 < cut["stored_s"] < 4
        both = await asyncio.gather(*(order(api, film, camera="twice") for _ in "12"))
        assert sorted(ok(each)["stored_s"] for each in both) == [0, 6.4]

        at_us = parse_time(START)
        erasure = Erasure(
            id="1", tenant="default", camera="e", start_us=at_us, end_us=at_us + 2 * S
        )
        api.installation.erasures.add([erasure])
        result = ok(await order(api, film, camera="e"))
        assert (result["erased_s"], result["stored_s"]) == (2, 4.4)
    assert not waiting(api)


async def test_cancelled_import_keeps_its_footage_and_ends_its_analysis(api, film, tmp_path):
    runs, admin, store = asyncio.Queue(), api.admin(), api.stores.operations.store

    async def endless(run):
        await runs.put(run.id)
        await asyncio.Event().wait()

    names = [f"recordings/2021-03-04/05/door/06.{6 * n:02}.mp4" for n in range(8)]
    uploads = [ok(await upload(api, film, name)) for name in names]
    assert {each["camera"] for each in uploads} == {"door"}
    body, later = {"files": [{"upload": e["id"]} for e in uploads]}, {"Prefer": "respond-async"}
    async with analyst(api, endless), asyncio.timeout(300):
        id_ = ok(await admin.post("/v1/cameras/door/imports", json=body, headers=later))["id"]
        analysis = await runs.get()
        await store.cancel("default", id_)
        for each in (id_, analysis):
            assert [e.state async for e in store.follow("default", each)][-1] == "cancelled"

    minute = {"from": "2021-03-04T05:06:00Z", "to": "2021-03-04T05:07:00Z"}
    clip = await admin.get("/v1/cameras/door/clip.mp4", params=minute)
    (file := tmp_path / "clip.mp4").write_bytes(clip.content)
    count = "ffprobe -v error -count_frames -show_entries stream=nb_read_frames -of csv=p=0"
    assert int(await asyncio.to_thread(subprocess.check_output, [*count.split(), file])) == 8 * 64


async def test_import_that_is_cancelled_while_storing_notes_its_footage(api, film, monkeypatch):
    stored, store_all = asyncio.Event(), ImportClient.store

    async def store_first(client, key, starts, *others):
        await store_all(client, key, dict([*starts.items()][:1]), *others)
        stored.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(ImportClient, "store", store_first)
    at_us, store = parse_time(START), api.stores.operations.store
    files = [
        {"upload": ok(await upload(api, film))["id"], "start": format_time(each)}
        for each in (at_us, at_us + 7 * S)
    ]
    url, later = "/v1/cameras/half/imports", {"Prefer": "respond-async"}
    async with analyst(api), asyncio.timeout(300):
        id_ = ok(await api.admin().post(url, json={"files": files}, headers=later))["id"]
        await stored.wait()
        await store.cancel("default", id_)
        assert [e.state async for e in store.follow("default", id_)][-1] == "cancelled"
    ranges = ImportedRanges(api.stores.database)
    found = await ranges.spans(CameraKey("default", "half"), at_us, now_us())
    assert found == [Span(start_us=at_us, end_us=at_us + 6_400_000)]


async def shift(api, camera, **body):
    return await api.admin().post(f"/v1/cameras/{camera}/imports/shift", json=body)


def stored(api, camera, from_us):
    """The times and packets of a minute, counted from its start."""
    key, archive = CameraKey("default", camera), open_archive(api.installation)
    pieces = archive.pieces(key, from_us, from_us + 60 * S)
    return [(each.wall_us - from_us, each.duration_us, each.payload) for _, each in pieces]


@pytest.fixture
def erasures(api):
    """A stand-in for the operation, for which no machine could confirm here."""
    ordered = []

    async def step(run):
        ordered.append(ErasureOrder(**run.input).erasure(run.tenant, run.id))
        api.installation.erasures.add(ordered)
        return Finished({"camera": run.input["camera"]})

    api.stores.operations.worker.add(OperationKind(ERASE_KIND, step))
    return ordered


def gaps(api, camera):
    return open_archive(api.installation).gaps(CameraKey("default", camera), 0, now_us())


async def test_shift_moves_footage_also_if_its_copy_is_repeated(api, film, monkeypatch):
    at_us, copy, admin = parse_time(START), ImportClient.shift, api.admin()

    async def copy_twice(*arguments):
        await copy(*arguments)
        return await copy(*arguments)

    monkeypatch.setattr(ImportClient, "shift", copy_twice)
    async with analyst(api):
        ok(await order(api, film))
        for body in ({}, {"by_s": 0}, {"by_s": 3e9}, {"by_s": 1, "to": "2020-01-01T00:00:00Z"}):
            assert (await shift(api, "film", **body)).status_code == 422
        before, new_us = stored(api, "film", at_us), at_us - 7 * 3600 * S
        result = ok(await shift(api, "film", by_s=-7 * 3600))
        assert (result["camera"], result["stored_s"], result["notes"]) == ("film", 6.4, [])
        assert (stored(api, "film", new_us), stored(api, "film", at_us)) == (before, [])
        assert ok(await order(api, film, format_time(new_us)))["stored_s"] == 0

        for by_s in (3, -3):  # into its own time, and back
            assert ok(await shift(api, "film", by_s=by_s))["camera"] == "film"
            new_us += by_s * S
            assert stored(api, "film", new_us) == before
            imported = ok(await admin.get("/v1/cameras/film"))["imported"]
            times = [parse_time(imported[name]) for name in ("start", "end")]
            assert times == [new_us, new_us + 6_400_000]
        assert ok(await order(api, film))["stored_s"] == 6.4  # its old time is free
    assert stored(api, "film", at_us) == before
    assert GapCause.ERASED not in {each.cause for each in gaps(api, "film")}
    listed = ok(await admin.get("/v1/operations", params={"kind": "all"}))["items"]
    assert {each["kind"] for each in listed} == {IMPORT_KIND, ANALYSE_IMPORT_KIND, SHIFT_KIND}

    footage, moves = api.installation.footage, api.installation.erasures.current().erasures
    eraser = DiskEraser(footage, None, cipher=api.installation.record_cipher)
    while len(eraser.run_once(moves, ()).done) < len(moves):
        pass
    on_disk = Archive(footage, cipher=api.installation.record_cipher)
    assert len(on_disk.marks(CameraKey("default", "film"), 0, now_us())) == 2 * len(before)
    assert stored(api, "film", new_us) == before == stored(api, "film", at_us)


async def test_shift_onto_erased_time_takes_rules_and_erasures_to_a_new_camera(api, film, erasures):
    at_us, admin = parse_time(START), api.admin()
    async with analyst(api):
        ok(await order(api, film))
        mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
        ok(await admin.put("/v1/cameras/film/rules/window", json=mask))
        ok(await admin.patch("/v1/cameras/film", json={"groups": ["Yard"], "keep": "90d"}))
        times = {"start_us": at_us + 4 * S, "end_us": at_us + 5 * S}
        api.installation.erasures.add([Erasure(id="1", tenant="default", camera="film", **times)])
        before = stored(api, "film", at_us)
        moved = ok(await shift(api, "film", by_s=3))["camera"]
    assert stored(api, moved, at_us + 3 * S) == before != []
    assert [(each.camera, each.start_us) for each in erasures] == [(moved, at_us + 7 * S)]
    camera = ok(await admin.get(f"/v1/cameras/{moved}"))
    assert (camera["name"], camera["groups"], camera["keep"]) == ("film", ["Yard"], "90d")
    assert await api.stores.fleet.rules.masks("default", moved)
    assert (await admin.get("/v1/cameras/film")).status_code == 404


async def describe_film(api, start_us):
    """What users see of the camera `film`, with times from its start and without ids of events."""
    admin, seen = api.admin(), {}
    events = ok(await admin.get("/v1/events", params={"camera": "film"}))["items"]
    ids = {each["id"]: each["class"] for each in events}
    for each in events:
        times = [parse_time(each[name]) - start_us for name in ("start", "end")]
        seen[each["class"]] = (
            times,
            *map(each.get, ("text", "description", "plate", "tags", "zones")),
        )
    async with all_rows(api) as transaction:
        for table, time in _MOVED_TABLES.items():
            event = "event::text" if table not in ("window_state", "state_example") else "''"
            rows = await transaction.fetch(f"select {event} as id, {time} as at from {table}")
            seen[table] = sorted((ids.get(e["id"], ""), e["at"] - start_us) for e in rows)
            assert seen[table], table
        seen["windows"] = await transaction.fetchval("select sum(windows)::int from window_count")
        sights = await transaction.fetchval("select jsonb_agg(sights->0->0) from contribution")
        seen["sights"] = sorted(each - start_us for each in sights)
    [case] = ok(await admin.get("/v1/cases"))["items"]
    seen["case"] = [(ids[e["id"]], parse_time(e["at"]) - start_us) for e in case["events"]]
    seen["clips"] = [(e["sha256"], parse_time(e["start"]) - start_us) for e in case["clips"]]
    return seen


async def test_shift_moves_all_that_belongs_to_the_footage(api, film):
    admin, key, start_us = api.admin(), CameraKey("default", "film"), T0
    async with analyst(api):
        ok(await order(api, film, format_time(start_us)))
        zone = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
        ok(await admin.put("/v1/cameras/film/rules/all", json=zone))
        car = await plant(api, key=key)
        await write(api, 1, dog := make_contribution(1, 1, key=key, label="dog"), key=key)
        ok(
            await admin.put(
                f"/v1/cameras/film/corrections/{dog.event_id}", json={"dismissed": True}
            )
        )
        bell = {"camera": "film", "class": "bell", "start": format_time(start_us + S)}
        ok(await admin.post("/v1/events", json=bell))
        whole = {"from": format_time(start_us), "to": format_time(start_us + 6 * S)}
        case = {"name": "Theft", "cameras": ["film"], "event": car, **whole}
        ok(await admin.post("/v1/cases", json=case))
        async with api.stores.database.for_tenant("default") as transaction:
            await transaction.execute("delete from window_pictures")  # `plant` gives no real ones
            await transaction.execute(_MARKS, start_us, start_us + 3 * S, car)
        await write(api, 0, make_contribution(0, 0, key=key), key=key)
        before = await describe_film(api, start_us)
        assert {"bell", "car", "speech", "text"} < before.keys()
        for by_s in (2, -3601.5):
            result = ok(await shift(api, "film", by_s=by_s))
            assert (result["camera"], result["events"]) == ("film", 6)
            start_us += round(by_s * S)
            assert await describe_film(api, start_us) == before
    [dismissed] = [
        e for e in ok(await admin.get("/v1/cameras/film/corrections"))["items"] if not e["class"]
    ]
    ok(await admin.delete(f"/v1/cameras/film/corrections/{dismissed['event_id']}"))
    assert (await describe_film(api, start_us))["dog"][0] == [2 * S, 3 * S]
    assert not await api.audit("erase")


async def test_shift_needs_a_machine_that_can_name_the_originals(api, film, monkeypatch):
    at_us, try_shift = parse_time(START), ImportClient.try_shift

    async def without_age(*arguments):
        return (await try_shift(*arguments)).model_copy(update={"before_us": 0})

    monkeypatch.setattr(ImportClient, "try_shift", without_age)
    async with analyst(api):
        ok(await order(api, film))
        before = stored(api, "film", at_us)
        refusal = await shift(api, "film", by_s=3600)
    assert (refusal.status_code, "upgraded" in refusal.text) == (503, True)
    assert (stored(api, "film", at_us), stored(api, "film", at_us + 3600 * S)) == (before, [])


async def test_shift_keeps_other_footage(api, film, erasures):
    at_us = parse_time(START)
    async with analyst(api):
        for each in (at_us, at_us + 3600 * S):
            ok(await order(api, film, format_time(each), "two"))
        before = stored(api, "two", at_us + 3600 * S)
        moved = ok(await shift(api, "two", by_s=3601, to=format_time(at_us + S)))["camera"]
    assert stored(api, "two", at_us + 3600 * S) == before == stored(api, moved, at_us + 3601 * S)
    assert (stored(api, "two", at_us), erasures) == ([], [])
    ok(await api.admin().get("/v1/cameras/two"))


async def test_shift_neither_counts_erased_time_nor_moves_it_onto_footage(api, film, erasures):
    at_us, later_us = parse_time(START), parse_time(START) + 3600 * S
    async with analyst(api):
        for each in (at_us, later_us):
            ok(await order(api, film, format_time(each), "two"))
        ok(await api.admin().patch("/v1/cameras/two", json={"speech": False}))
        for first_s, end_s in ((0, 1), (3, 7)):
            times = {"start_us": at_us + first_s * S, "end_us": at_us + end_s * S}
            part = Erasure(id=str(first_s), tenant="default", camera="two", **times)
            api.installation.erasures.add([part])
        before, start_us = stored(api, "two", later_us), later_us - 4 * S
        body = {"start": format_time(start_us), "to": format_time(at_us + 2 * S)}
        moved = ok(await shift(api, "two", **body))["camera"]
    assert stored(api, "two", later_us) == before
    assert stored(api, moved, start_us)[0][0] == 0
    assert ok(await api.admin().get(f"/v1/cameras/{moved}"))["speech"] is False


async def test_shift_and_import_of_one_camera_exclude_each_other(api, film):
    store = api.stores.operations.store
    for kind in (IMPORT_KIND, SHIFT_KIND):
        await store.create("default", NewOperation(kind, {}, title=kind, cameras=[kind[:5]]))
        await api.stores.fleet.ensure_camera("default", kind[:5], actor="test")
    assert (await shift(api, IMPORT_KIND[:5], by_s=1)).status_code == 409
    assert (await order(api, film, camera=SHIFT_KIND[:5])).status_code == 409


async def test_card_of_a_week_fits_one_request(api):
    files = [{"upload": f"{n:032x}", "start": "2021-03-04T05:06:07.123456Z"} for n in range(10_000)]
    answer = await api.admin().post("/v1/cameras/card/imports", json={"files": files})
    assert (answer.status_code, "upload" in answer.json()["detail"]) == (404, True)


async def test_uploads_of_an_erased_tenant_are_deleted(api):
    uploads, data = imports.upload_folder(api.installation), api.installation.data
    for tenant in ("gone", "default"):
        uploads.create(data.footage, tenant, "a" * 32, 1)
    write_atomic(rules_file(data), RetentionRuleSet(erased_tenants=["gone"]).model_dump_json())
    uploads.delete_expired(now_us())
    assert [each.parent.name for each in waiting(api)] == ["default"]


async def test_start_of_a_cut_file_is_its_first_shown_picture(api, film, tmp_path):
    (tmp_path / "film.mp4").write_bytes(film)
    options = "-v error -ss 1.4 -i film.mp4 -c copy cut.mp4"
    await asyncio.to_thread(subprocess.run, ["ffmpeg", *options.split()], cwd=tmp_path, check=True)
    async with analyst(api):
        result = ok(await order(api, (tmp_path / "cut.mp4").read_bytes(), camera="cut"))
    assert parse_time(result["from"]) == parse_time(START) - 400_000


async def test_film_that_ended_a_moment_ago_plays_to_its_end(api, film):
    start_us = now_us() - 7 * S
    async with analyst(api):
        ok(await order(api, film, format_time(start_us)))
    span = {"from": format_time(start_us), "to": format_time(start_us + 1200 * S)}
    text = (await api.admin().get("/v1/cameras/film/hls/index.m3u8", params=span)).text
    lengths = [float(e[8:].rstrip(",")) for e in text.splitlines() if e.startswith("#EXTINF:")]
    assert (round(sum(lengths), 1), text.endswith("#EXT-X-ENDLIST\n")) == (6.4, True)
