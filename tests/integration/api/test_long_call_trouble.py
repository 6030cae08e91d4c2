"""Imports and exports with other servers, other keys, and tenants that do not exist."""

import asyncio
import hashlib
from dataclasses import replace

import pytest
from testlib.postgres import SECRETS
from tests.fakes.whole_api import SPAN, ok, open_api
from tests.fakes.worker_restart import ASYNC, restart_worker, stop_worker_after

from kilocam.core.background import in_background
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.fleet import Fleet
from kilocam.fleet.erasure import TenantErasure
from kilocam.recording.evidence import ClipCopies, DatabaseClips
from kilocam.run.roles.control.tenant_operations import delete_kept_clips

pytestmark = [pytest.mark.asyncio, pytest.mark.full]
CSV, DOOR = "/v1/cameras.csv", "id,url\ndoor,rtsp://127.0.0.1:9/door\n"


def second_server(api, data: DataDir):
    data.open()
    database = TenantDatabase(api.stores.database._shards.all, SECRETS)
    return open_api(replace(api.installation, data=data), database)


async def test_import_into_a_missing_tenant_is_not_found(api):
    direct = await api.owner().post(f"{CSV}?tenant=new&dry_run=true", content=DOOR)
    for headers in ({}, {"Idempotency-Key": "once"}, ASYNC):
        answer = await api.owner().post(f"{CSV}?tenant=new", content=DOOR, headers=headers)
        assert (answer.status_code, answer.json()) == (404, direct.json())


async def test_import_of_an_export_keeps_labels_and_groups_with_links(api):
    admin, tags = api.admin(), ["https://wiki.example/plan?floor=2", "ops@example.org"]
    ok(await admin.patch("/v1/cameras/gate", json={"labels": tags, "groups": tags}))
    ok(await admin.post(CSV, content=(await admin.get(CSV)).content))
    camera = ok(await admin.get("/v1/cameras/gate"))
    assert camera["labels"] == camera["groups"] == tags
    misplaced = f"id,labels\ngate,rtsp://me:hidden@127.0.0.1/{'long' * 30}\n"
    [row] = ok(await admin.post(CSV, content=misplaced))["rows"]
    assert row["result"] == "refused"
    assert "hidden" not in row["problem"]


async def test_import_can_be_cancelled_after_the_loss_of_the_key_file(api, tmp_path):
    id_ = ok(await api.admin().post(CSV, content=DOOR, headers=ASYNC))["id"]
    await stop_worker_after(api, Fleet, "add_camera", 1)
    async with second_server(api, DataDir(tmp_path / "new keys")) as rekeyed:
        long = rekeyed.stores.operations
        await long.store.cancel("default", id_)
        async with asyncio.timeout(60), in_background(long.worker.run()):
            assert (await long.worker.finish("default", id_)).state == "cancelled"


@pytest.mark.parametrize("api_settings", [{"storage": {"encrypt": True}}])
@pytest.mark.parametrize("is_shared", [False, True])
async def test_export_is_encrypted_served_by_another_server_and_erased(api, is_shared):
    admin, data, database = api.admin("other"), api.installation.data, api.stores.database

    async def stored() -> list[bytes]:
        async with control.all_tenants() as transaction:
            parts = await transaction.fetch("select data from clip_part")
        return [e["data"] for e in parts] + [e.read_bytes() for e in data.evidence.iterdir()]

    async with (
        second_server(api, data) as second,
        ControlDatabase(database._shards.all, SECRETS, ()) as control,
    ):
        for each in (api, second) if is_shared else ():
            each.application.clips._copies = ClipCopies([DatabaseClips(database)], moves=True)
        begun = ok(await admin.get("/v1/cameras/vault/clip.mp4", params=SPAN, headers=ASYNC))
        result = (await restart_worker(api, admin, begun))["result"]
        video = (await second.admin("other").get(result["url"])).content
        assert hashlib.sha256(video).hexdigest() == result["sha256"]
        assert [video[:32] in each for each in await stored()] == [False]
        await TenantErasure(control).delete_rows("other")
        delete_kept_clips(api.installation, "other")
        assert not await stored()
