"""Keeping and exporting as operations."""

import asyncio
import hashlib
import io
import zipfile
from contextlib import asynccontextmanager

import pytest
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import GATE, T0, S
from tests.fakes.whole_api import SPAN, ok

from kilocam.core import CameraKey, format_time
from kilocam.core.operations import OperationWorker
from kilocam.fleet import SiteCameras
from kilocam.recording.evidence import ClipCopies, ClipFiles, DatabaseClips, ExportsFull, copy_clips
from kilocam.recording.log import Archive, log_files
from kilocam.recording.log.maintain.footage_transfer import FootageImporter, coverage_records

pytestmark = pytest.mark.asyncio
KEEP = {"name": "Theft", "cameras": ["gate", "yard"], **SPAN}
ASYNC = {"Prefer": "respond-async"}
MASK = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}


def stored(api) -> set[str]:
    return {file.name.split(".")[1] for file in api.installation.data.evidence.glob("*")}


async def begin_keep(api, **changes) -> str:
    answer = await api.admin().post("/v1/cases", json=KEEP | changes, headers=ASYNC)
    assert answer.status_code == 202, answer.text
    return answer.json()["id"]


async def finish(api, id_):
    async with asyncio.timeout(60):
        return await api.stores.operations.worker.finish("default", id_)


async def export(api, client, path, **query):
    return await finish(api, ok(await client.get(path, params=query, headers=ASYNC))["id"])


async def work_as_another(api, id_):
    """Another worker takes the operation, as if its lease or its day had ended."""
    long = api.stores.operations
    other = OperationWorker(long.store)
    other._kinds = long.worker._kinds
    async with long.store.transaction("default") as transaction:
        await transaction.execute("update operation set due = now() where id::text = $1", id_)
    await other._start("default", (await long.store.get("default", id_)).kind, id_)


@asynccontextmanager
async def halted(api, monkeypatch, id_, method):
    """The worker stands still before this method of its second file, and goes on afterwards."""
    clips, calls, reached, wake = api.application.clips, [], asyncio.Event(), asyncio.Event()
    real = getattr(clips, method)

    async def halt(*given):
        calls.append(given)
        if len(calls) == 2:
            reached.set()
            await wake.wait()
        return await real(*given)

    monkeypatch.setattr(clips, method, halt)
    working = asyncio.create_task(finish(api, id_))
    await asyncio.wait_for(reached.wait(), 60)
    yield working
    wake.set()
    await working


async def test_one_key_keeps_one_case(api):
    admin, key = api.admin(), {"Idempotency-Key": "once"}
    answers = await asyncio.gather(*(admin.post("/v1/cases", json=KEEP, headers=key) for _ in "ab"))
    [case] = ok(await admin.get("/v1/cases"))["items"]
    assert [(each.status_code, each.json()) for each in answers] == [(201, case)] * 2
    await finish(api, await begin_keep(api, id=case["id"], name="", cameras=["gate"]))
    [case] = ok(await admin.get("/v1/cases"))["items"]
    assert [clip["camera"] for clip in case["clips"]] == ["gate", "yard", "gate"]
    assert stored(api) == {clip["id"] for clip in case["clips"]}
    assert "Theft" in (await api.audit("keep_footage"))[0]["detail"]


@pytest.mark.parametrize("method", ["write", "_write_file"])
async def test_replaced_worker_leaves_no_file_and_changes_nothing(api, monkeypatch, method):
    monkeypatch.setattr("kilocam.core.operations.run.POLL_S", 600)  # frozen: it renews no lease
    id_ = await begin_keep(api)
    async with halted(api, monkeypatch, id_, method):
        await work_as_another(api, id_)
        [case] = ok(await api.admin().get("/v1/cases"))["items"]
        assert stored(api) == {clip["id"] for clip in case["clips"]}
    assert ok(await api.admin().get("/v1/cases"))["items"] == [case]
    assert stored(api) == {clip["id"] for clip in case["clips"]}


async def test_cancel_deletes_complete_and_partial_clips(api, monkeypatch):
    id_ = await begin_keep(api)
    async with halted(api, monkeypatch, id_, "_write_file") as working:
        assert len(stored(api)) == 2
        assert ok(await api.admin().delete(f"/v1/operations/{id_}"))["progress"] > 0.4
        assert (await working).state == "cancelled"
    assert not stored(api)
    assert not ok(await api.admin().get("/v1/cases"))["items"]


async def test_footage_that_retention_deletes_meanwhile_is_named(api):
    folder = api.installation.data.footage
    oldest = list(log_files([folder]))
    store_footage(folder, FootageSpec(start_us=T0 + 10 * S, seconds=4))
    partly = await begin_keep(api, cameras=["gate"], to=format_time(T0 + 13 * S))
    wholly = await begin_keep(api)
    for file in oldest:
        file.unlink()
    async with asyncio.timeout(60):
        while ok(await api.admin().get("/v1/cameras/gate/footage", params=SPAN))["ranges"]:
            await asyncio.sleep(0.1)
    assert "retention" in (await finish(api, wholly)).error["detail"]
    await finish(api, partly)
    [case] = ok(await api.admin().get("/v1/cases"))["items"]
    assert "retention" in case["clips"][0]["left_out"]


async def test_footage_of_a_site_is_fetched_first(api, ten_seconds, tmp_path):
    sites, site = SiteCameras(api.stores.database, api.stores.fleet), Archive([ten_seconds])
    importer = FootageImporter(tmp_path / "parts", api.installation.data.footage, 10**15)

    def upload(name, records):
        data = b"".join(records)
        importer.add(name, 0, data, len(data), lambda _: CameraKey("default", "north-gate"))

    async def begin():
        id_ = await begin_keep(api, cameras=["north-gate"])
        await work_as_another(api, id_)
        [request] = await sites.open_requests("default", "north")
        return id_, request

    await sites.sync_cameras("default", "north", ["gate"], actor="test")
    upload("north/coverage", coverage_records(site, [GATE], T0, T0 + 10 * S))
    async with asyncio.timeout(60):
        path = "/v1/cameras/north-gate/footage"
        while not ok(await api.admin().get(path, params=SPAN))["at_site"]:
            await asyncio.sleep(0.1)
    id_, _ = await begin()
    ok(await api.admin().delete(f"/v1/operations/{id_}"))
    await finish(api, id_)

    id_, request = await begin()
    await sites.update_request("default", "north", request.id, 0, 0, ended=True, problem="no disk")
    assert "no disk" in (await finish(api, id_)).error["detail"]

    id_, request = await begin()
    upload("north/footage", site.records(GATE, request.start_us, request.end_us))
    await sites.update_request("default", "north", request.id, 1, 1, ended=True)
    await finish(api, id_)
    [case] = ok(await api.admin().get("/v1/cases"))["items"]
    assert [(e["recorded"], e["left_out"]) for e in case["clips"]] == [(1, "")]


async def test_export_is_for_its_author_and_masks_and_ends(api, tmp_path):
    ann, ben = [await api.user(name, role="viewer") for name in ("Ann", "Ben")]
    made = await export(api, ann, "/v1/cameras/gate/clip.mp4", **SPAN)
    url, streamed = made.result["url"], await ann.get("/v1/cameras/gate/clip.mp4", params=SPAN)
    assert (await ann.get(url)).content == streamed.content
    assert hashlib.sha256(streamed.content).hexdigest() == made.result["sha256"]
    assert (await ann.get(url, headers={"Range": "bytes=5-9"})).content == streamed.content[5:10]
    assert made.result["file_name"] in (await api.audit("get_export"))[0]["detail"]
    copy_clips(api.installation.data.evidence, tmp_path / "backup")
    assert not (tmp_path / "backup").exists()

    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=MASK))
    callers = (ann, ben, api.admin(), api.admin("other"))
    assert [(await each.get(url)).status_code for each in callers] == [409, 404, 200, 403]
    await work_as_another(api, made.id)
    assert not stored(api)
    assert (await api.admin().get(url)).status_code == 404
    masked = await export(api, ann, "/v1/cameras/gate/timelapse.mp4", seconds=1, **SPAN)
    assert b"moof" in (await ann.get(masked.result["url"])).content


async def test_export_of_a_case_ends_with_it_and_exports_have_limited_space(api, monkeypatch):
    admin = api.admin()
    path = f"/v1/cases/{ok(await admin.post('/v1/cases', json=KEEP))['id']}"
    url = (await export(api, admin, f"{path}/export")).result["url"]
    assert zipfile.ZipFile(io.BytesIO((await admin.get(url)).content)).testzip() is None
    before = stored(api)
    monkeypatch.setattr("kilocam.recording.evidence.clip_files._EXPORT_SHARE", 0)
    assert (await export(api, admin, f"{path}/export")).error["status"] == 413
    assert stored(api) == before
    ok(await admin.delete(path))
    assert (await admin.get(url)).status_code == 404


async def test_exports_have_limited_space_in_the_database(api, monkeypatch):
    async def chunks():
        assert not stored(api), "among several machines, a crash must leave no file"
        yield b"video"

    copies = ClipCopies([DatabaseClips(api.stores.database)], moves=True)
    shared = ClipFiles(api.installation.data.evidence, copies)
    monkeypatch.setattr("kilocam.recording.evidence.clip_stores._MAX_EXPORT_PARTS", 1)
    for id_ in ("clip", "export-1", "another"):
        await shared.write("default", id_, chunks())
    with pytest.raises(ExportsFull):
        await shared.write("default", "export-2", chunks())
