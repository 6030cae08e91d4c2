"""Discovery and the search for streams in the API, and the options of cameras in its lists."""

import random

import pytest
from tests.fakes.fleet_history import fleet_history
from tests.fakes.whole_api import ok, refused_field

from kilocam.analysis.on_demand import camera_probe
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.cameras.simulate.onvif.fleet import serve_devices, with_sub_streams
from kilocam.fleet import AddressCipher
from kilocam.media.codecs import PatternSpec
from kilocam.media.rtsp import Credentials

pytestmark = pytest.mark.asyncio
LOGIN = {"user": "me", "password": "p@ss/word"}


async def stored_urls(api, camera):
    event, *_ = await fleet_history(api.stores.fleet, "default", aggregate=f"camera/{camera}")
    cipher = AddressCipher(api.installation.keyring)
    return [
        cipher.unseal(event.data[name], f"default/{camera}")
        for name in ("sealed_url", "sealed_detect_url")
    ]


@pytest.fixture
def short_samples(monkeypatch):
    monkeypatch.setattr(camera_probe, "PLAY_S", 1.0)


@pytest.mark.usefixtures("short_samples")
async def test_camera_is_discovered_probed_and_added(api, tmp_path):
    admin, host = api.admin(), f"127.{random.randint(100, 250)}.{random.randint(0, 255)}.1"
    pattern = PatternSpec(seconds=1, fps=10, key_interval_s=0.2)
    fleet = with_sub_streams(SimulatedFleet(groups=[CameraGroup(source=pattern)]))
    cameras = Simulator(fleet, host=host, credentials=Credentials(**LOGIN), cache=tmp_path)

    async def discover():
        for _ in range(20):  # a busy machine may answer too late
            answer = await admin.post("/v1/cameras/discover", json={"network": f"{host}/30"})
            if items := ok(answer)["items"]:
                return items
        return []

    async with cameras, serve_devices(cameras, host=host) as [device]:
        wrong = {"url": device.url, **LOGIN, "password": "wrong"}
        assert refused_field(await admin.post("/v1/cameras/probe", json=wrong)) == "password"
        answer = await admin.post("/v1/cameras/probe", json={"url": device.url, **LOGIN})
        found = ok(answer)
        assert "ss/word" not in answer.text
        assert "ss%2Fword" not in answer.text
        assert [found[name][0]["width"] for name in ("tracks", "sub_tracks")] == [640, 320]
        assert found["picture"]
        fields = {name: found[name] for name in ("url", "detect_url", "onvif_url")}
        ok(await admin.post("/v1/cameras", json={"id": "new", **fields, **LOGIN}))
        [item] = await discover()
    assert (item["onvif_url"], item["added_as"]) == (device.url, ["new"])
    assert all("//me:p%40ss%2Fword@" in each for each in await stored_urls(api, "new"))
    assert host in str(await api.audit("discover_cameras"))


async def test_discovery_needs_the_owner_and_a_small_network(api):
    path = "/v1/cameras/discover"
    for body in ({}, {"network": "127.0.0.1"}):
        assert (await api.admin("other").post(path, json=body)).status_code == 403
    assert ok(await api.admin().post(path, json={}))["items"] == []
    assert refused_field(await api.admin().post(path, json={"network": "127.0.0.0/9"})) == "network"
    for url in ("file:///films", "a b", ""):
        assert (
            refused_field(await api.admin().post("/v1/cameras/probe", json={"url": url})) == "url"
        )


async def test_list_carries_the_options_and_a_new_password_applies_to_both_streams(api):
    async def import_list(data, **query):
        answer = await api.admin().post("/v1/cameras.csv", content=data, params=query)
        return [row["result"] for row in ok(answer)["rows"]]

    head = "id,detect_url,record,transport,onvif_url,camera_events,fill_gaps,health\n"
    row = "gate,rtsp://127.0.0.1:9/sub,Both,UDP,http://127.0.0.1:9/onvif,trigger,nein,no"
    for bad in ("gate,,both", "gate,nonsense", "gate,,,smoke", "gate,,,,http://127.0.0.2/"):
        assert await import_list(head + bad, dry_run=True) == ["refused"], bad
    assert await import_list(head + row) == ["changed"]
    gate = ok(await api.admin().get("/v1/cameras/gate"))
    assert [gate[name] for name in ("record", "transport", "fill_gaps")] == ["both", "udp", False]
    assert (await stored_urls(api, "gate"))[1] == "rtsp://user:secret@127.0.0.1:9/sub"
    exported = (await api.admin().get("/v1/cameras.csv")).content
    assert b'"trigger"' in exported
    assert await import_list(exported) == ["unchanged"] * 2
    assert await import_list("id,user,password\ngate,me,new") == ["changed"]
    assert await stored_urls(api, "gate") == [
        "rtsp://me:new@127.0.0.1:9/gate",
        "rtsp://me:new@127.0.0.1:9/sub",
    ]
