"""A site that has lost its database gives no new camera the place of an earlier one."""

from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok, whole_api

from kilocam.alerts.outputs.errors import OutputUnavailable
from kilocam.core import SystemClock
from kilocam.core.settings import CameraSettings
from kilocam.fleet.site_origins import SiteOrigin, SiteReplaced
from kilocam.sites.central_client import CentralClient
from kilocam.sites.id_reports import CameraIdReporter
from kilocam.sites.site_sync import SiteSync

pytestmark = pytest.mark.asyncio
URL = "rtsp://127.0.0.1:9/"


@pytest_asyncio.fixture
async def linked(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={}) as made:
        yield made


@pytest_asyncio.fixture
async def wiped(postgres, tmp_path, ten_seconds):
    """The site with a new database, which has a camera `gate` again."""
    async with whole_api(postgres, tmp_path / "wiped", ten_seconds) as api:
        yield api


async def report(linked, api, *, token="", declared=(), cameras=()):
    """One report of a new process at the site."""
    site = linked.sites["north"]
    edge = site.settings.model_copy(update={"token": token or site.settings.token})
    settings = api.installation.settings.model_copy(update={"edge": edge, "camera": declared})
    status = AsyncMock(**{"cameras.return_value": [{"id": each} for each in cameras]})
    async with CentralClient(edge, SystemClock()) as central:
        first = [CameraIdReporter(settings, api.stores.database, central, site.machine).report]
        await SiteSync(
            central, status, None, None, site.machine, settings=edge, first=first
        )._report()


async def test_site_is_refused_until_an_administrator_says_that_it_is_the_same(linked, wiped):
    site = linked.sites["north"]
    await report(linked, site.api)
    admin, new = linked.centre.admin(), {"role": "site", "name": "north"}
    plain = ok(await admin.post("/v1/tokens", json=new))["token"]
    same = ok(await admin.post("/v1/tokens", json=new | {"same_site": True}))["token"]
    await report(linked, site.api)
    for token in ("", plain):
        with pytest.raises(OutputUnavailable, match=r"--same-site.*gate"):
            await report(linked, wiped, token=token)
    assert (await site.linked()).allow == "none"
    await report(linked, wiped, token=same)
    assert (await site.linked()).allow == "admin"
    with pytest.raises(OutputUnavailable, match="new database"):  # the choice holds once
        await report(linked, site.api, token=same)


async def test_site_reserves_the_ids_that_only_the_central_server_knows(linked):
    api = linked.sites["north"].api
    declared = [CameraSettings(id="shed", url=URL)]
    await report(linked, api, cameras=["gate", "door", "hall", "shed"])
    await report(linked, api, cameras=["gate", "hall"], declared=declared)
    admin = api.admin()
    removed = ok(await admin.get("/v1/removed-cameras"))["items"]
    assert {each["id"] for each in removed} == {"door", "hall"}
    assert (await admin.post("/v1/cameras", json={"id": "door", "url": URL})).status_code == 409
    assert (
        ok(await admin.post("/v1/cameras", json={"name": "Door", "url": URL}))["id"] == "door-new"
    )
    same = {"id": "hall", "url": f"{URL}hall", "same_camera": True}
    assert ok(await admin.post("/v1/cameras", json=same))["id"] == "hall"


async def test_unchanged_entry_of_the_settings_file_is_the_same_camera():
    origin = SiteOrigin(id="north").follow("old", {"gate": "a", "yard": ""}, (), "token/1")
    known = {"gate", "yard"}
    assert origin.follow("new", {"gate": "a", "roof": ""}, known, "token/1").database == "new"
    for cameras in ({"gate": "b"}, {"gate": ""}, {"yard": ""}, {"yard": "a"}):
        with pytest.raises(SiteReplaced):
            origin.follow("new", cameras, known, "token/1")
