"""Kept footage, its export, and links for outsiders."""

import hashlib
import io
import subprocess
import sys
import zipfile

import av
import pytest
from testlib.clock import FakeClock
from testlib.small_disk import filled, small_disk
from tests.fakes.whole_api import PASSWORD, SPAN, ok, refused_field, whole_api

from kilocam.core import SystemClock, now_us, parse_time
from kilocam.recording.log import log_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.options import LogOptions

pytestmark = pytest.mark.asyncio
KEEP = {"name": 'Theft "Süd"', "cameras": ["gate"], "note": "internal remark", **SPAN}


async def keep(api, **changes):
    return ok(await api.admin().post("/v1/cases", json=KEEP | changes))


async def share(api, case, **more):
    made = ok(
        await api.admin().post(f"/v1/cases/{case['id']}/links", json={"name": "Police", **more})
    )
    return made, {"link": made["link"].rpartition("/")[2]}


async def test_kept_clip_survives_retention_and_a_full_disk(postgres, tmp_path, ten_seconds):
    with small_disk(tmp_path / "disk", 32) as disk:
        async with whole_api(postgres, disk, ten_seconds) as api:
            case, data = await keep(api), api.installation.data
            with filled(disk):
                assert (await api.admin().post("/v1/cases", json=KEEP)).status_code == 507
                next_year = FakeClock(now_us() + 365 * 86_400_000_000)
                Retention([data.footage], LogOptions(reserve=1 << 30), Disk(), next_year).run_once()
                assert not list(log_files([data.footage]))
                [clip] = case["clips"]
                kept = (await api.admin().get(f"/v1/cases/{case['id']}/clips/{clip['id']}")).content
            assert hashlib.sha256(kept).hexdigest() == clip["sha256"]
            with av.open(io.BytesIO(kept)) as film:
                assert len(list(film.decode(video=0))) >= 10
            ok(await api.admin().delete(f"/v1/cases/{case['id']}"))
            assert not list(data.evidence.iterdir())


async def test_export_has_a_verifier_that_notices_a_change(api, tmp_path):
    case = await keep(api, cameras=["gate", "yard"], event=await api.see())
    exported = await api.admin().get(f"/v1/cases/{case['id']}/export")
    zipfile.ZipFile(io.BytesIO(exported.content)).extractall(tmp_path)
    assert "person at gate" in (tmp_path / "case.json").read_text()

    def verify():
        commands = ([sys.executable, "-S", "verify.py"], ["sha256sum", "-c", "SHA256SUMS"])
        return [subprocess.run(each, cwd=tmp_path, check=False).returncode for each in commands]

    assert verify() == [0, 0]
    file = tmp_path / case["clips"][1]["file_name"]
    file.write_bytes(file.read_bytes()[:-1])
    assert verify() == [1, 1]


async def test_masks_are_applied_on_request_and_missing_footage_keeps_nothing(api):
    admin = api.admin()
    ok(await admin.post("/v1/cameras", json={"id": "new", "url": "rtsp://127.0.0.1:9/"}))
    assert (
        refused_field(await admin.post("/v1/cases", json=KEEP | {"cameras": ["gate", "new"]}))
        == "from"
    )
    assert not list(api.installation.data.evidence.iterdir())
    ok(
        await admin.put(
            "/v1/cameras/gate/rules/window",
            json={"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]},
        )
    )
    [whole], [masked] = [(await keep(api, masked=each))["clips"] for each in (False, True)]
    assert (whole["masked"], masked["masked"]) == (False, True)
    assert whole["sha256"] != masked["sha256"]


async def test_link_works_until_its_last_microsecond_and_each_view_is_logged(api, monkeypatch):
    case, outsider = await keep(api), api.client()
    link, body = await share(api, case)
    clip = f"/v1/shared/{link['id']}/clips/{case['clips'][0]['id']}"
    end_us = parse_time(link["expires"])
    for at_us, statuses in ((now_us(), [200, 206]), (end_us - 1, [200, 206]), (end_us, [401, 401])):
        monkeypatch.setattr(SystemClock, "wall_us", lambda _, at_us=at_us: at_us)
        opened = await outsider.post("/v1/shared", json=body)
        played = await outsider.get(clip, headers={"Range": "bytes=10-19"})
        assert [opened.status_code, played.status_code] == statuses
    views = [
        (each["actor_name"], each["action"]) for each in await api.audit(f"share/{link['id']}")
    ]
    assert views == [("Police", "get_shared_clip"), ("Police", "open_share_link")] * 2


async def test_link_needs_its_password_shows_only_its_clips_and_can_be_revoked(api):
    case, outsider = await keep(api), api.client()
    link, body = await share(api, case, password=PASSWORD)
    later = (await keep(api, id=case["id"], name="", cameras=["yard"]))["clips"][1]
    export = f"/v1/shared/{link['id']}/export"
    for password in ("", "wrong"):
        assert (
            refused_field(await outsider.post("/v1/shared", json=body | {"password": password}))
            == "password"
        )
    for text in ("", "..", "a.b.c", "default.\0.c", body["link"][:-1]):
        assert (await outsider.post("/v1/shared", json={"link": text})).status_code == 401
    assert (await outsider.get(export)).status_code == 401
    assert (
        ok(await outsider.post("/v1/shared", json=body | {"password": PASSWORD}))["clips"]
        == case["clips"]
    )
    exported = (await outsider.get(export)).content
    assert (b"gate_2" in exported, b"yard_2" in exported, b"internal remark" in exported) == (
        True,
        False,
        False,
    )
    assert (await outsider.get(f"/v1/shared/{link['id']}/clips/{later['id']}")).status_code == 404
    assert (await outsider.get("/v1/cameras")).status_code == 401
    ok(await api.admin().delete(f"/v1/cases/{case['id']}/links/{link['id']}"))
    assert (await outsider.get(export)).status_code == 401
