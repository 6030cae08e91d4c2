"""Notification rules that call a webhook and turn a camera."""

import asyncio
import json

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.ptz_camera import PtzCamera
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, T0, ok, refused_field

from kilocam.alerts.notifications import NotificationRule, rule_actions
from kilocam.core import format_time, now_us
from kilocam.events import ReportedEventStore
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent

pytestmark = pytest.mark.asyncio
RULE = "/v1/notification-rules/bell"
TURN = {"camera": "gate", "preset": "Door"}


async def put(client, **changes):
    rule = {"name": "Bell", "classes": ["doorbell", "motion"], "quiet_s": 0}
    return await client.put(RULE, json={**rule, "paused_until": format_time(T0), **changes})


async def ring(api, **more):
    given = {"camera": "yard", "class": "doorbell", **more}
    return ok(await api.admin().post("/v1/events", json=given))


async def deliver(api, client, count) -> str:
    """Send the notification with this number; return its problem."""
    service = api.application.notifications
    async with asyncio.timeout(60):
        while len(ok(await client.get("/v1/notifications"))["items"]) < count:
            await service.check_events("default")
            await asyncio.sleep(0.02)
    await service.sender.send_due("default")
    return ok(await client.get("/v1/notifications"))["items"][0]["problem"]


async def attach(api, camera):
    addresses = {"url": camera.url, "onvif_url": camera.device.url}
    ok(await api.admin().patch("/v1/cameras/gate", json=addresses))
    ok(await api.admin().post("/v1/cameras/gate/presets", json={"name": "Door"}))


def turn_count(camera) -> int:
    return sum("GotoPreset" in str(each) for each in camera.device.calls)


async def demote(api, user):
    ok(await api.admin().patch(f"/v1/users/{user}", json={"role": "viewer"}))


async def test_webhook_gets_the_event_and_its_address_stays_secret(api):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="operator")
    with push_receiver() as server:
        url = f"http://user:hidden@127.0.0.1:{server.server_port}/chat"
        assert (await put(ben, webhook=url)).status_code == 403
        stranger = await api.user("Cy", "other", role="admin")
        assert refused_field(await put(stranger, webhook=url)) == "webhook"
        for bad in ("hidden", "ftp://127.0.0.1/hidden", "http://127.0.0.1:99999/", "http://"):
            assert refused_field(await put(ann, webhook=bad)) == "webhook"
        ok(await put(ann, webhook=url))
        rule = ok(await put(ann))
        assert rule["webhook_host"] == "127.0.0.1"
        event = await ring(api)
        assert not await deliver(api, ann, 1)
        [(headers, body)] = server.received["/chat"]
        assert json.loads(body)["event"] == event
        assert headers["Authorization"].startswith("Basic ")
        server.status["/chat"] = 500
        await ring(api)
        assert "500" in (problem := await deliver(api, ann, 2))
        [stored] = await api.stores.fleet.documents.list("default", NotificationRule, ["bell"])
        audit = await api.audit()
        assert "hidden" not in f"{rule} {problem} {stored.model_dump()} {audit}"
        assert [each["action"] for each in audit].count("rule_called_webhook") == 1

        # As if the name of a further tenant's webhook had got another address since it was saved.
        ok(await put(stranger))
        sealed = api.application.notifications.sender.cipher.seal(url, "other/notification/webhook")
        await api.stores.fleet.documents.change(
            "other", NotificationRule, "bell", lambda old: old.replace(webhook=sealed)
        )
        assert "tenant" in ok(await stranger.post(f"{RULE}/test"))["problem"]
        await demote(api, rule["user"])
        assert "admin" in ok(await api.admin().post(f"{RULE}/test"))["problem"]
        assert len(server.received["/chat"]) == 2
        assert not ok(await put(api.admin(), webhook=""))["webhook_host"]


async def test_camera_turns_for_news_but_not_for_its_own_motion(api, monkeypatch):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="viewer")
    at_us = now_us()
    monkeypatch.setattr(rule_actions, "now_us", lambda: at_us)
    async with PtzCamera() as camera:
        await attach(api, camera)
        assert (await put(ben, turn=TURN)).status_code == 403
        assert refused_field(await put(ann, turn={**TURN, "preset": "Roof"})) == "turn"
        rule = ok(await put(ann, turn=TURN))
        assert ok(await put(ann))["turn"]["name"] == "Door"
        await ring(api, start=format_time(T0))
        assert "too long ago" in await deliver(api, ann, 1)
        await ring(api)
        assert (await deliver(api, ann, 2), turn_count(camera)) == ("", 1)
        for number, after_s, turns in ((3, 2, 1), (4, 35, 1), (5, 61, 2)):
            start_us = at_us + after_s * 1_000_000
            motion = ReportedEvent(
                key=GATE,
                source=EventSource.CAMERA,
                label="motion",
                start_us=start_us,
                end_us=start_us,
            )
            await ReportedEventStore(api.stores.database).save([motion])
            assert (await deliver(api, ann, number), turn_count(camera)) == ("", turns)
        assert [each["action"] for each in await api.audit("Ann")].count("rule_turned_camera") == 2
        await demote(api, rule["user"])
        assert "operator" in ok(await api.admin().post(f"{RULE}/test"))["problem"]
        assert turn_count(camera) == 2
        assert ok(await put(api.admin(), turn=None))["turn"] is None


@pytest.mark.full
async def test_camera_of_a_site_turns(postgres, tmp_path, ten_seconds):
    sites = linked_sites(postgres, tmp_path, ten_seconds, north={"allow": "operate"})
    async with sites as linked, PtzCamera() as camera:
        await attach(linked.sites["north"].api, camera)
        ann = await linked.centre.user("Ann", role="operator")
        ok(await put(ann, turn={**TURN, "camera": "north-gate"}))
        assert ok(await ann.post(f"{RULE}/test")) == {"reached": 1, "problem": ""}
        assert turn_count(camera) == 1
        await linked.sites["north"].disconnect()
        assert "north" in ok(await ann.post(f"{RULE}/test"))["problem"]
