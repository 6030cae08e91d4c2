"""`kilocam camera import` against the API."""

import asyncio
import base64
import json
from pathlib import Path

import pytest
import pytest_asyncio
from click.testing import CliRunner
from tests.fakes.linked_sites import serving
from tests.fakes.whole_api import ok

from kilocam.cli.commands.camera import camera
from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio
SAMPLE = Path(__file__).parents[3] / "fakes/frigate.yml"


@pytest_asyncio.fixture
async def run(api):
    token = await api.stores.fleet.tokens.create("default", Role.OPERATOR, actor="test", name="a")
    async with serving(api.application.app) as url:

        async def run(*arguments, status=0) -> str:
            given = ["import", *map(str, arguments), "--server", url, "--token", token.secret]
            result = await asyncio.to_thread(CliRunner().invoke, camera, given)
            text = f"{result.output}{result.exception or ''}"
            assert result.exit_code == status, text
            assert "hidden" not in text
            return text

        yield run


async def retention(api):
    items = ok(await api.admin().get("/v1/retention/rules"))["items"]
    return {each["camera"]: (each["rule"]["keep"], each["rule"]["keep_events"]) for each in items}


async def test_import_can_be_tried_and_repeated_and_shortens_nothing_unasked(api, run, tmp_path):
    assert "FRIGATE_PASSWORD" in await run(SAMPLE, "--dry-run", status=1)
    (tmp_path / ".env").write_bytes(b'A=1\r\nFRIGATE_PASSWORD="hidden" # door\r\n')
    frigate = SAMPLE, "--env-file", tmp_path / ".env"
    assert "1 added, 1 changed" in await run(*frigate, "--dry-run")
    assert not await retention(api)
    assert "1 added, 1 changed" in await run(*frigate)
    assert await retention(api) == {"front_door": ("3d", "30d"), "yard": ("7d", "30d")}
    assert len(ok(await api.admin().get("/v1/cameras/front_door/rules"))["items"]) == 3
    [area] = ok(await api.admin().get("/v1/cameras/front_door/ignored-areas"))["items"]
    assert (area["name"], area["classes"]) == ("ignored-car", ["car"])
    door = ok(await api.admin().get("/v1/cameras/front_door"))
    assert (door["min_score"], door["min_area"]) == ({"person": 0.75}, {"car": 0.01})
    assert "2 unchanged" in await run(*frigate)
    await run(*frigate, "--shorten-retention")
    assert (await retention(api))["yard"] == ("3d", "30d")

    (tmp_path / "list.csv").write_text("id,keep\ngate,1s\n")
    assert "--shorten-retention" in await run(tmp_path / "list.csv", status=1)
    assert "gate" not in await retention(api)
    assert "1 changed" in await run(tmp_path / "list.csv", "--shorten-retention")


async def test_import_keeps_similar_cameras_apart_and_follows_groups(api, run, tmp_path):
    url, admin = "http://127.0.0.1:9/flv?camera={}&password=a@hidden&hidden", api.admin()
    ok(await admin.post("/v1/cameras", json={"id": "one", "url": url.format(1)}))
    ok(await admin.patch("/v1/retention/rules", json={"group": "Front", "keep": "90d"}))
    inputs = [{"path": "rtsp://127.0.0.1:8554/two", "roles": ["record"]}]
    settings = {
        "go2rtc": {"streams": {"two": ["ffmpeg:two#audio=opus", url.format(2)]}},
        "record": {"enabled": True, "retain": {"days": 14}},
        "cameras": {"two": {"ffmpeg": {"inputs": inputs}}},
        "camera_groups": {"Front": {"cameras": ["two"]}},
    }
    assert "cannot be read" in await run(tmp_path / "config.json", status=1)
    (tmp_path / "config.json").write_text(json.dumps(settings))
    assert "1 added" in await run(tmp_path / "config.json")
    assert (await retention(api))["two"][0] == "90d"


async def test_import_turns_a_camera_and_says_what_it_keeps(api, run, tmp_path):
    inputs = [{"path": "rtsp://a:{PIN}@127.0.0.1:9/side", "roles": ["detect", "record"]}]
    side = {"ffmpeg": {"inputs": inputs, "output_args": {"detect": "-vf transpose=1"}}}
    record = {"enabled": True, "retain": {"days": 3, "mode": "motion"}}
    file, secrets = tmp_path / "config.json", tmp_path / "secrets.yaml"
    file.write_text(json.dumps({"record": record, "cameras": {"side": side}}))
    secrets.write_text("PIN: hidden\n")
    assert "all footage for 3d, and its events for 10d" in await run(file, "--env-file", secrets)
    assert (await retention(api))["side"] == ("3d", "10d")
    assert ok(await api.admin().get("/v1/cameras/side"))["rotation"] == 90

    ok(await api.admin().patch("/v1/cameras/side", json={"rotation": 180}))
    side["zones"] = {"corner": {"coordinates": "0,0,0.5,0,0.5,0.25"}}
    file.write_text(json.dumps({"record": record, "cameras": {"side": side}}))
    assert "stays 180" in await run(file, "--env-file", secrets)
    [zone] = ok(await api.admin().get("/v1/cameras/side/rules"))["items"]
    assert zone["polygon"] == [[1, 0], [1, 0.5], [0.75, 0.5]]


async def test_known_plates_are_added_to_a_list_whose_entries_stay(api, run, tmp_path, monkeypatch):
    inputs = [{"path": "rtsp://a:{YARD_SECRET}@127.0.0.1:9/new", "roles": ["record"]}]
    settings = {
        "lpr": {"known_plates": {"Van": ["XXA123"], "Gardener": ["XXB456", "XX.*"]}},
        "cameras": {"drive": {"ffmpeg": {"inputs": inputs}}},
    }
    file, variables, url = tmp_path / "config.json", tmp_path / ".env", "/v1/plate-lists/frigate"
    file.write_text(json.dumps(settings))
    variables.write_text("YARD_SECRET=hidden\n")
    monkeypatch.setenv("YARD_SECRET", "of another program")
    assert "YARD_SECRET: not set" in await run(file, "--dry-run", status=1)
    assert (await api.admin().get(url)).status_code == 404
    ok(await api.admin().put(url, json={"name": "Ours", "entries": [{"plate": "XXA123"}]}))
    said = await run(file, "--env-file", variables)
    assert "XX.* (Gardener) is left out" in said
    assert "lpr" not in said
    entries = ok(await api.admin().get(url))["entries"]
    assert {each["plate"]: each["name"] for each in entries} == {"XXA123": "", "XXB456": "Gardener"}
    assert "0 added to the list Ours" in await run(file, "--env-file", variables)


async def test_endpoint_imports_with_the_permissions_and_networks_of_its_caller(api):
    async def send(client, text="", encoding="utf-8", **fields):
        text = text or SAMPLE.read_text()
        file = base64.b64encode(text.encode(encoding)).decode()
        return await client.post("/v1/frigate-imports", json={"file": file, **fields})

    def results(answer):
        assert "hidden" not in answer.text
        return {row["id"]: row["result"] for row in ok(answer)["rows"]}

    admin, variables = api.admin(), "FRIGATE_PASSWORD=hidden"
    assert results(await send(admin, dry_run=True)) == {"front_door": "refused", "yard": "changed"}
    tried = await send(admin, encoding="utf-8-sig", variables=variables, dry_run=True)
    assert results(tried) == {"front_door": "added", "yard": "changed"}
    assert "mqtt" in tried.json()["left_out"]
    assert not await retention(api)
    assert ok(await send(admin, variables=variables)) == tried.json()
    assert await retention(api) == {"front_door": ("3d", "30d"), "yard": ("7d", "30d")}
    assert len(ok(await admin.get("/v1/cameras/front_door/rules"))["items"]) == 3
    assert set(results(await send(api.admin("other"), variables=variables)).values()) == {"refused"}
    many = "cameras:\n" + "".join(f"  c{n}: {{}}\n" for n in range(201))
    for text, word in ((many, "200 cameras"), ("#" * 300_000, "kB"), ("a: [", "YAML")):
        answer = await send(admin, text)
        assert (answer.status_code, word in answer.text) == (422, True), answer.text
