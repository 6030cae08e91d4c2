"""What Health and the API say about a NAS, missing footage and the disk of the database."""

import errno
import os

import pytest
from testlib.clock import FakeClock
from tests.fakes.whole_api import T0, S, ok
from tests.integration.alerts.health.test_health_overview import get_health, report, start_server

from kilocam.core import DAY_US, now_us
from kilocam.core.types.retention_rule import FOR_EVER_US, RetentionRule
from kilocam.events.retention.data_disk import DataDiskWatch
from kilocam.events.retention.folder_reports import FolderReport, FootageLoss
from kilocam.events.retention.rule_store import CameraRetention, load_defaults
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import Fleet, FleetUnavailable

pytestmark = pytest.mark.asyncio
GB = 10**9


@pytest.fixture
def api_settings(tmp_path):
    return {"storage": {"cold": (tmp_path / "nas").as_uri()}}


@pytest.fixture(autouse=True)
def own_cache(monkeypatch, tmp_path):
    """The machine's cache may hold a download that failed, which is a problem too."""
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path / "cache"))


def report_nas(api, keep_us=7 * DAY_US, **state):
    """Cameras that make 10 GB a day, and the state of the NAS."""
    report(api)
    run, rate = api.installation.data.run, 10 * GB / 86_400
    disks = StorageReport(
        at_us=now_us(),
        machine="",
        used_bytes=GB,
        capacity_bytes=0,
        room_bytes=20 * GB,
        bytes_per_s=rate,
        has_store=True,
        rates=[(CameraRetention(), rate)],
    ).under(RetentionRule(keep_us=keep_us), None)
    StorageReport.file(run, "recorder-0").write_text(disks.model_dump_json())
    copies = StoreReport(id="vm", at_us=now_us(), store="/mnt/nas", stored_bytes=GB, **state)
    StoreReport.file(run).write_text(copies.model_dump_json())


async def list_problems(api):
    health = await get_health(start_server(api, FakeClock(T0)))
    return [(each.kind, each.subject) for each in health.problems]


async def test_nas_that_is_too_small_is_named(api):
    report_nas(api, free_bytes=59 * GB)
    assert await list_problems(api) == [("short_of_space", "/mnt/nas")]
    shown = ok(await api.admin().get("/v1/retention"))
    space = shown["object_store_space"]
    assert (space["free_bytes"], space["days_that_fit"], space["is_short"]) == (59 * GB, 6, True)
    assert "/mnt/nas" in shown["warnings"][0]
    planned = ok(await api.admin().get("/v1/retention/default/forecast?keep=5d"))
    assert (planned["object_store_space"]["is_short"], planned["warnings"]) == (False, [])
    guest = ok(await api.admin("other").get("/v1/retention"))
    assert guest["warnings"]
    assert "/mnt/nas" not in str(guest)


async def test_rule_without_an_end_warns_a_week_before_the_nas_is_full(api):
    report_nas(api, FOR_EVER_US, free_bytes=500 * GB)
    assert not await list_problems(api)
    report_nas(api, FOR_EVER_US, free_bytes=50 * GB)
    assert await list_problems(api) == [("short_of_space", "/mnt/nas")]


async def test_nas_that_is_gone_is_named_instead_of_the_machine(api):
    report_nas(api, problem="there is no such folder")
    assert await list_problems(api) == [("not_copied", "/mnt/nas")]


async def test_only_the_owner_accepts_a_loss(api):
    report(api)
    folders = FolderReport(id="", at_us=now_us(), losses=[FootageLoss(id="1", text="/disk")])
    FolderReport.file(api.installation.data.run).write_text(folders.model_dump_json())
    assert await list_problems(api) == [("footage_missing", "")]
    path, storage = "/v1/retention/missing-footage/accept", api.installation.settings.storage
    assert (await api.admin("other").post(path, json={})).status_code == 403
    assert "/disk" not in (await api.admin("other").get("/v1/retention")).text
    assert (await api.admin().post(path, json={})).is_success
    assert (await load_defaults(api.stores.fleet.documents, storage)).accepted_losses == ("1",)


async def test_full_disk_is_named_whether_or_not_the_database_answers(api, monkeypatch):
    async def refuse(*_):
        raise FleetUnavailable("the connection was refused")

    report(api)
    (api.installation.data.run / "status.json").unlink()  # nothing can be written
    monkeypatch.setattr(DataDiskWatch, "problem", lambda _: "the disk of /data is full")
    server = start_server(api, clock := FakeClock(T0))
    [before] = (await get_health(server)).problems
    monkeypatch.setattr(Fleet, "enabled_cameras", refuse)
    clock.advance(3 * S)
    disk, database = (await get_health(server)).problems
    assert (disk, disk.kind, database.kind) == (before, "data_disk_full", "database_away")
    assert "disk is full" in database.detail
    monkeypatch.setattr(DataDiskWatch, "problem", lambda _: "")
    clock.advance(3 * S)
    [database] = (await get_health(server)).problems
    assert "refused" in database.detail


async def test_settings_on_a_full_disk_get_an_error_with_the_remedy(api, monkeypatch):
    def refuse(*_, **__):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr("kilocam.fleet.settings.stored_settings.write_atomic", refuse)
    given = {"llm": {"base_url": "http://127.0.0.1:9/v1", "model": "small"}}
    answer = await api.owner().patch("/v1/installation/settings", json=given)
    assert (answer.status_code, "free space" in answer.text) == (507, True)
