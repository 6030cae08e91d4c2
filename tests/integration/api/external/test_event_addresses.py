"""Devices that can only call an address."""

import logging
from functools import partial

import pytest
from testlib.clock import FakeClock
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok, refused_field

from kilocam.api.routes.event_hook import MAX_AT_ONCE
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.event_addresses import EventAddress

pytestmark = pytest.mark.asyncio
ADDRESSES = "/v1/event-addresses"


@pytest.fixture(autouse=True)
def still_clock(monkeypatch):
    limit = partial(RateLimit, clock=FakeClock())
    monkeypatch.setattr("kilocam.api.routes.event_hook.RateLimit", limit)


async def create(api, **given):
    given = {"camera": "gate", "class": "Door bell", "name": "Shelly"} | given
    return ok(await api.admin().post(ADDRESSES, json=given))


async def stored(api):
    items = ok(await api.admin().get("/v1/events"))["items"]
    return [(each["camera"], each["class"], each["source"]) for each in items]


async def test_each_way_to_call_adds_the_one_event_of_the_address(api):
    made, device = await create(api), api.client()
    link, login = made["link"], ("any", made["secret"])
    challenge = await device.get("/v1/hook")
    assert challenge.headers["www-authenticate"].startswith("Basic ")
    answers = [
        await device.get(link),
        await device.get(f"{link}/?camera=yard&class=person&tenant=other"),
        await device.post(link),
        await device.post(link, json={"camera": "yard", "class": "person"}),
        await device.post(link, content=b"<\xff", headers={"Content-Type": "application/json"}),
        await device.get("/v1/hook", auth=login),
        await device.post("/v1/hook/", auth=login, data={"button": "1"}),
    ]
    assert {(each.status_code, each.text) for each in answers} == {(200, "ok\n")}
    assert (await device.head(link)).status_code == 200
    assert await stored(api) == [("gate", "door_bell", "external")] * len(answers)


async def test_address_can_do_nothing_else_and_ends_when_it_is_revoked(api):
    made, device = await create(api), api.client()
    secret = made["secret"]
    token = ok(await api.admin().post("/v1/tokens", json={"role": "admin"}))["token"]
    refused = [
        await device.get("/v1/events", headers={"Authorization": f"Bearer {secret}"}),
        await device.get("/v1/events", auth=("any", secret)),
        await device.post("/v1/session", json={"token": secret}),
        await api.admin().get("/v1/hook"),
        await device.get("/v1/hook", headers={"Authorization": b"Basic \xff"}),
    ]
    others = (token, secret[:-1], secret.replace("default", "other"), "nobody.a", "_system.a")
    refused += [await device.get(f"/v1/hook/{e}") for e in (*others, made["id"], "%00.%FF")]
    assert (await api.admin("other").delete(f"{ADDRESSES}/{made['id']}")).status_code == 404
    [listed] = ok(await api.admin().get(ADDRESSES))["items"]
    assert listed == {name: made[name] for name in ("id", "name", "camera", "class", "created")}
    ok(await api.admin().delete(f"{ADDRESSES}/{made['id']}"))
    refused.append(await device.get(made["link"]))
    assert [each.status_code for each in refused] == [401] * len(refused)
    assert (await stored(api), ok(await api.admin().get(ADDRESSES))["items"]) == ([], [])


async def test_each_address_has_its_own_rate_limit(api):
    stuck, other, device = await create(api), await create(api, name=None), api.client()
    answers = [await device.get(stuck["link"]) for _ in range(MAX_AT_ONCE + 1)]
    assert [each.status_code for each in answers] == [200] * MAX_AT_ONCE + [429]
    assert answers[-1].headers["retry-after"] == "2"
    assert (await device.get(other["link"])).status_code == 200


async def test_secret_is_neither_stored_nor_logged(api, caplog):
    caplog.set_level(logging.DEBUG, "kilocam")
    made, device = await create(api), api.client()
    for path in (made["link"], made["link"].replace("v1/hook/", "V1//Hook"), "/a" + made["link"]):
        for method in ("GET", "PUT"):
            await device.request(method, path)
    logged = [each.getMessage() for each in caplog.records if each.name.startswith("kilocam")]
    audit = await api.audit()
    documents = await api.stores.fleet.documents.list("default", EventAddress)
    assert f"GET /v1/hook/*** 200 address/{made['id']}" in str(logged)
    assert "The event address “Shelly” added events" in str(audit)
    assert made["secret"].partition(".")[2] not in str([logged, audit, documents[0].model_dump()])


async def test_address_needs_a_camera_and_a_free_class(api):
    post = partial(api.admin().post, ADDRESSES)
    assert refused_field(await post(json={"camera": "gate", "class": "speech"})) == "class"
    assert (await post(json={"camera": "vault", "class": "bell"})).status_code == 404


async def test_address_reaches_the_camera_of_a_region(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        made = await create(linked.centre, camera="north-gate")
        assert (await linked.centre.client().get(made["link"])).status_code == 200
        assert await stored(linked.sites["north"].api) == [("gate", "door_bell", "external")]
