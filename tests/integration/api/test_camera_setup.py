"""Names and groups of cameras, undo, and lists as CSV."""

from types import SimpleNamespace

import pytest
from testlib.sample_windows import window_at
from tests.fakes.fleet_history import fleet_history
from tests.fakes.whole_api import GATE, YARD, ok, refused_field

from kilocam.analysis.analyst.camera_settings import CameraAnalysisSettings
from kilocam.core import now_us
from kilocam.events import BackfillRequestStore, DisabledClassLog
from kilocam.fleet import AddressCipher, CameraInput

pytestmark = pytest.mark.asyncio
LIST = (
    "Cameras of the shop;;;;\r\n\r\nName;URL;Groups;Keep;Weight\r\n"
    "Tür Süd;rtsp://127.0.0.1:9/1;Shop, Outside;14;1,5\r\n;;;;\r\n=1+1;rtsp://127.0.0.1:9/2;;;\r\n"
    "Broken;nonsense;;;\r\ntür süd;rtsp://127.0.0.1:9/3;;;\r\n"
)


async def stored_url(api, camera):
    event, *_ = await fleet_history(api.stores.fleet, "default", aggregate=f"camera/{camera}")
    return AddressCipher(api.installation.keyring).unseal(
        event.data["sealed_url"], f"default/{camera}"
    )


async def import_list(api, data, **query):
    rows = ok(await api.admin().post("/v1/cameras.csv", content=data, params=query))["rows"]
    return {row["line"]: row["result"] for row in rows}


async def test_brand_and_login_make_the_address_and_stay_out_of_the_audit_log(api):
    given = {
        "name": "Front Door",
        "brand": "Foscam",
        "url": "http://127.0.0.1:80/",
        "user": "me",
        "password": "p@ss/w:rd",
    }
    assert ok(await api.admin().post("/v1/cameras", json=given))["id"] == "front-door"
    assert await stored_url(api, "front-door") == "rtsp://me:p%40ss%2Fw%3Ard@127.0.0.1:88/videoMain"
    assert "p@ss" not in str(await api.audit())
    assert "secret" not in str(await api.audit())
    for field, value in {"brand": "Nobody", "url": "a b", "keep": "long", "name": "a\nb"}.items():
        assert (
            refused_field(await api.admin().post("/v1/cameras", json=given | {field: value}))
            == field
        )
    assert (
        refused_field(await api.admin().post("/v1/probe", json={"url": "file:///films"})) == "url"
    )


async def test_restore_brings_a_removed_camera_back_with_its_password(api):
    admin, url = api.admin(), await stored_url(api, "gate")
    ok(await admin.patch("/v1/cameras/gate", json={"url": "rtsp://127.0.0.1:9/other"}))
    ok(await admin.delete("/v1/cameras/gate"))
    assert ok(await admin.post("/v1/cameras/gate/restore", json={"version": 1}))["groups"] == [
        "Front"
    ]
    assert await stored_url(api, "gate") == url


async def test_declared_camera_takes_a_name_but_no_other_change(api):
    admin, film = api.admin(), CameraInput(id="film", url="file:///films")
    await api.stores.fleet.set_declared_cameras("default", [film], actor="test")
    assert ok(await admin.patch("/v1/cameras/film", json={"name": "Film"}))["name"] == "Film"
    assert (
        await admin.patch("/v1/cameras/film", json={"name": "A", "keep": "1d"})
    ).status_code == 409
    await api.stores.fleet.set_declared_cameras("default", [], actor="test")
    assert (await admin.post("/v1/cameras/film/restore", json={"version": 1})).status_code == 404


async def test_list_of_a_spreadsheet_is_imported_and_its_export_changes_nothing(api):
    results = {4: "added", 6: "added", 7: "refused", 8: "refused"}
    for encoding in ("utf-8", "utf-8-sig"):
        assert await import_list(api, LIST.encode(encoding), dry_run=True) == results
    assert await import_list(api, LIST.encode()) == results
    door = ok(await api.admin().get("/v1/cameras/tur-sud"))
    assert [door[each] for each in ("name", "groups", "keep", "weight")] == [
        "Tür Süd",
        ["Shop", "Outside"],
        "14d",
        1.5,
    ]
    exported = (await api.admin().get("/v1/cameras.csv")).content
    assert b"secret" not in exported
    assert list((await import_list(api, exported)).values()) == ["unchanged"] * 4
    assert await import_list(api, b"id,keep\ngate,3 days") == {2: "changed"}
    assert "secret" in await stored_url(api, "gate")
    extra = ok(await api.admin().post("/v1/cameras.csv", content=b"id,keep,Price\ngate,4,99"))
    assert (extra["rows"][0]["result"], extra["ignored_columns"]) == ("changed", ["price"])
    for bad in (
        b"",
        b"PK\3\4",
        b"name,url,address\n",
        b"name,url\na,b,c",
        b"name,url\n" + b"a,b\n" * 2001,
    ):
        assert refused_field(await api.admin().post("/v1/cameras.csv", content=bad)) == "file"


async def test_camera_has_its_own_objects_to_detect(api):
    admin, database = api.admin(), api.stores.database
    assert (
        refused_field(await admin.patch("/v1/cameras/gate", json={"classes": ["ghost"]}))
        == "classes"
    )
    ok(await admin.patch("/v1/cameras/gate", json={"classes": ["person"]}))
    settings = CameraAnalysisSettings(database, {})
    settings.on_analysed(SimpleNamespace(key=GATE))
    await settings.refresh()
    assert [settings.labels_of(key) for key in (GATE, YARD)] == [{"person"}, None]
    await DisabledClassLog(database, settings.disabled_of).save(
        [window_at(0, GATE), window_at(0, YARD)]
    )
    missed = await BackfillRequestStore(database, 1).disabled_classes(
        "default", ["gate", "yard"], 0, now_us()
    )
    assert {each.camera for each in missed} == {"gate"}


async def test_list_neither_loses_a_login_nor_overwrites_another_camera(api):
    ok(await api.admin().patch("/v1/cameras/yard", json={"name": "Harbour"}))
    for text in (
        "id,password\ngate,new",
        "id,user\ngate,new",
        "id,url\ngate,rtsp://127.0.0.1:9/moved",
        "id,url,user,password\ngate,rtsp://127.0.0.1:9/?token=***,a,b",
        "name,url\nYard,rtsp://a:b@127.0.0.1:9/other",
    ):
        assert await import_list(api, text.encode()) == {2: "refused"}, text
    assert await import_list(api, b"name,user,password\nHarbour,a,b") == {2: "changed"}
    assert await stored_url(api, "yard") == "rtsp://a:b@127.0.0.1:9/yard"
