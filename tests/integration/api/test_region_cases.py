"""Cases and long operations for the cameras of regions and sites."""

import io
import zipfile
from hashlib import sha256

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import SPAN, ok, refused_field

pytestmark = pytest.mark.asyncio
ASYNC = {"Prefer": "respond-async"}
HALF = [[0, 0], [0.5, 0], [0.5, 1], [0, 1]]


@pytest.fixture(autouse=True)
def patient_centre(monkeypatch):
    monkeypatch.setattr("kilocam.sites.calls.region_calls.SILENT_S", 60)


async def result_of(client, worker_api, begun):
    await worker_api.stores.operations.worker.finish("default", ok(begun)["id"].rpartition(".")[2])
    status = ok(await client.get(begun.headers["Location"]))
    assert status["state"] == "succeeded", status
    return status["result"]


async def test_case_stays_in_its_region(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        centre, north, admin = linked.centre, linked.sites["north"].api, linked.centre.admin()
        ann = await centre.user("Ann", grants=[{"cameras": ["north-gate"], "role": "operator"}])
        ben = await centre.user("Ben", grants=[{"cameras": ["north-yard"], "role": "operator"}])
        given = {"cameras": ["north-gate"], "name": "Theft", "event": await north.see(), **SPAN}
        for _ in range(2):
            begun = await ann.post(
                "/v1/cases", json=given, headers={**ASYNC, "Idempotency-Key": "1"}
            )
        id_ = (await result_of(ann, north, begun))["id"]
        [operation] = ok(await ann.get("/v1/operations?kind=all"))["items"]
        assert operation["result"]["link"] == f"#/saved/{id_}"
        path = f"/v1/cases/{id_}"
        ok(await ann.post(f"{path}/notes", json={"text": "seen"}))
        listed = ok(await ann.get("/v1/cases"))
        [case], [clip] = listed["items"], listed["items"][0]["clips"]
        assert (case["id"], clip["camera"], case["notes"][0]["text"]) == (id_, "north-gate", "seen")
        assert listed["region_fingerprints"]["north"] != listed["fingerprints"]
        file = f"{path}/clips/{clip['id']}"
        assert sha256((await ann.get(file)).content).hexdigest() == clip["sha256"]
        assert (await ann.get(file, headers={"Range": "bytes=4-7"})).content == b"ftyp"
        assert (await ann.get(f"{file}/picture.jpg")).content.startswith(b"\xff\xd8")
        made = await result_of(ann, north, await ann.get(f"{path}/export", headers=ASYNC))
        assert zipfile.ZipFile(io.BytesIO((await ann.get(made["url"])).content)).testzip() is None
        assert ok(await ben.get("/v1/cases"))["items"] == []
        assert [(await ben.get(each)).status_code for each in (file, made["url"])] == [404, 404]

        for mixed in (
            {"cameras": ["gate", "north-gate"], "name": "A"},
            {"cameras": ["gate"], "id": id_},
        ):
            assert refused_field(await admin.post("/v1/cases", json=mixed | SPAN)) == "cameras"
        assert (await ann.post(f"{path}/links", json={"name": "Police"})).status_code == 409
        assert "stays" in (await ann.post("/v1/cameras/north-gate/fetch", json=SPAN)).text
        assert await centre.stores.operations.store.newest("default") == []
        assert not [e for e in centre.installation.data.evidence.rglob("*") if e.is_file()]
        more = {"cameras": ["north-yard"], "id": id_, **SPAN}
        assert len(ok(await admin.post("/v1/cases", json=more))["clips"]) == 2
        ok(await admin.delete(path))
        assert ok(await north.admin().get("/v1/cases"))["items"] == []
        assert "Theft" not in str(await centre.audit())
        assert "Theft" in str(await north.audit())


@pytest.mark.full
@pytest.mark.parametrize("events", ["send", "stay"])
async def test_export_has_the_masks_of_the_central_server(postgres, tmp_path, ten_seconds, events):
    edge = {"events": events, "allow": "view"}
    async with linked_sites(postgres, tmp_path, ten_seconds, north=edge) as linked:
        centre, ann = linked.centre, await linked.centre.user("Ann", role="viewer")
        worker = centre if events == "send" else linked.sites["north"].api

        async def export(name):
            begun = await ann.get(f"/v1/cameras/north-gate/{name}.mp4", params=SPAN, headers=ASYNC)
            result = await result_of(ann, worker, begun)
            assert sha256((await ann.get(result["url"])).content).hexdigest() == result["sha256"]
            return result

        await export("timelapse")
        plain, mask = await export("clip"), {"kind": "mask", "polygon": HALF}
        await centre.stores.fleet.rules.put("default", "north-gate", "half", mask, actor="test")
        await centre.stores.cameras.refresh_masks("default", "north-gate")
        assert (await ann.get(plain["url"])).status_code == 409
        assert (await export("clip"))["sha256"] != plain["sha256"]


@pytest.mark.full
async def test_rule_is_applied_at_the_region(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        admin, north = linked.centre.admin(), linked.sites["north"].api
        await north.see(window=1)
        rule = "/v1/cameras/north-gate/rules/half"
        ok(await admin.put(rule, json={"kind": "zone", "polygon": HALF}))
        first, second = [
            await admin.post(f"{rule}/evaluate", json=SPAN, headers=ASYNC) for _ in range(2)
        ]
        assert not ok(await admin.delete(second.headers["Location"]))["cancellable"]
        assert (await result_of(admin, north, first))["events"] == 1
        sse = {"Accept": "text/event-stream"}
        states = await admin.get(f"/v1/operations/{ok(first)['id']}/stream", headers=sse)
        assert '"state":"succeeded"' in states.text
