"""A receiver that never answers holds up no other, and a crash repeats as little as it can."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from tests.fakes.listening import listening
from tests.fakes.ptz_camera import PtzCamera
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, YARD, ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.api.external.test_rule_actions import TURN, attach, ring

from kilocam.alerts.notifications.delivery import queue, receivers
from kilocam.core.background import in_background

pytestmark = pytest.mark.asyncio


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}}


@pytest.fixture
def good():
    with push_receiver() as server:
        server.received["/hook"], server.status["/hook"] = [], 200
        server.hook = f"http://127.0.0.1:{server.server_port}/hook"
        yield server


@pytest.fixture(autouse=True)
def no_time_limits(monkeypatch):
    """So a message that waits for a silent receiver or for a poll never comes."""
    monkeypatch.setattr("kilocam.alerts.notifications.rule_actions._ANSWER_S", 600)
    monkeypatch.setattr("kilocam.alerts.notifications.web_push._TIMEOUT_S", 600)
    monkeypatch.setattr(receivers, "_MAX_WAIT_S", 600)
    monkeypatch.setattr(queue, "_POLL_S", 600)


@asynccontextmanager
async def silent_server():
    """Gives its address, and the paths of the requests that wait for their answer."""
    waiting = []

    async def hang(reader, _writer):
        waiting.append(path := (await reader.readline()).split()[1].decode())
        await reader.read()
        waiting.remove(path)

    async with listening(hang) as port:
        yield f"127.0.0.1:{port}", waiting


async def until(condition):
    async with asyncio.timeout(40):
        while not condition():
            await asyncio.sleep(0.01)


async def stored(api, columns):
    async with api.stores.database.for_tenant("default") as transaction:
        rows = await transaction.fetch(f"select {columns} from notification order by id")
    return [tuple(each.values()) for each in rows]


async def test_silent_receivers_of_many_alerts_hold_up_no_other_and_no_later_message(api, good):
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    async with silent_server() as (silent, waiting):
        dead = {"webhook": f"http://{silent}/hook", "services": [f"json://{silent}/chat?rto=50"]}
        for device in ({"endpoint": f"http://{silent}/push"}, {}):
            ok(await ann.post("/v1/push", json=good.subscription | device))
        for number in range(12):
            ok(await put_rule(ann, f"dead-{number}", per_camera=True, **dead))
            own = {
                "webhook": f"http://{silent}/{number}",
                "services": [f"json://{silent}/s?rto=50&n={number}"],
            }
            ok(await put_rule(ann, f"own-{number}", cameras=["gate"], **own))
        ok(await put_rule(ann, "hook", per_camera=True, **dead | {"webhook": good.hook}))
        ok(await put_rule(ann, "chat", per_camera=True, **dead | {"services": [good.chat]}))
        await api.see(GATE)
        await service.check_events("default")
        async with in_background(service.sender.send_due("default")):
            await until(lambda: [len(each) for each in good.received.values()] == [26, 1, 1])
            await api.see(YARD, 1)
            await service.check_events("default")
            await until(lambda: [len(each) for each in good.received.values()] == [40, 2, 2])
            await until(lambda: len(waiting) == 8 + 8 + 4 + 24)
            assert [waiting.count(each) for each in ("/hook", "/push", "/chat")] == [8, 8, 4]


async def test_message_gives_up_its_place_in_a_line_that_does_not_move(api, monkeypatch):
    monkeypatch.setattr(receivers, "_MAX_WAIT_S", 0.01)
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    async with silent_server() as (silent, _), asyncio.timeout(40):
        for number in range(9):
            ok(await put_rule(ann, f"dead-{number}", webhook=f"http://{silent}/hook"))
        await api.see()
        await service.check_events("default")
        async with in_background(service.sender.send_due("default")):
            while not (failed := [e for e in await stored(api, "problem, due") if e[0]]):
                await asyncio.sleep(0.01)
    [(problem, due)] = failed
    assert "earlier messages" in problem
    assert due is not None


async def test_claim_lasts_with_its_process_and_a_crash_repeats_no_delivered_message(
    api, good, monkeypatch
):
    monkeypatch.setattr(queue, "_RENEW_S", 0)
    monkeypatch.setattr(queue, "_POLL_S", 0.02)
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    other_server = replace(service.sender)
    async with silent_server() as (silent, waiting), asyncio.timeout(40):
        ok(await put_rule(ann, "door", webhook=f"http://{silent}/hook", services=[good.chat]))
        await api.see()
        await service.check_events("default")
        async with in_background(service.sender.send_due("default")):
            while not (waiting and (claim := await stored(api, "reached, due"))[0][0]):
                await asyncio.sleep(0.01)
            while await stored(api, "reached, due") == claim:  # until it is renewed
                await asyncio.sleep(0.01)
            await other_server.send_due("default")
            assert await stored(api, "attempts, due < now() + '15 s'") == [(1, True)]
    ok(await put_rule(ann, "door", webhook=good.hook))
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute("update notification set due = now()")
    await other_server.send_due("default")
    assert await inbox(api, ann, "problem") == [("",)]
    assert [len(good.received[each]) for each in ("/chat", "/hook")] == [1, 1]


async def test_removed_rule_sends_nothing_that_waits(api, monkeypatch):
    monkeypatch.setattr(queue, "_RENEW_S", 0)
    monkeypatch.setattr(queue, "_POLL_S", 0.02)
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    async with silent_server() as (silent, waiting):
        ok(await put_rule(ann, "door", webhook=f"http://{silent}/hook"))
        await api.see()
        await service.check_events("default")
        async with in_background(service.sender.send_due("default")):
            await until(lambda: waiting)
            ok(await ann.delete("/v1/notification-rules/door"))
            await until(lambda: not waiting)
    assert await stored(api, "due") == [(None,)]


async def test_silent_camera_holds_up_neither_the_webhook_nor_a_later_message(api, good):
    ann, service = await api.user("Ann", role="admin"), api.application.notifications
    async with PtzCamera() as camera:
        await attach(api, camera)
        ok(
            await put_rule(
                ann, "bell", classes=["doorbell"], quiet_s=0, turn=TURN, webhook=good.hook
            )
        )
    async with silent_server() as (silent, waiting), asyncio.timeout(40):
        ok(
            await api.admin().patch(
                "/v1/cameras/gate", json={"onvif_url": f"http://{silent}/onvif"}
            )
        )
        async with in_background(service.run()):
            for count in (1, 2):
                await ring(api)
                await until(lambda n=count: waiting and len(good.received["/hook"]) == n)
