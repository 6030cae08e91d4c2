"""What a push service gets, and what becomes of its refusals."""

import logging

import jwt
import pytest
from testlib.clock import FakeClock
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications import PushDevice, PushSender
from kilocam.core.settings import PushSettings
from kilocam.fleet import Keyring

pytestmark = pytest.mark.asyncio
PATH = "/push/a-secret-of-the-phone"
HOUR_US = 3_600_000_000


@pytest.fixture
def receiver():
    with push_receiver() as server:
        server.received[PATH], server.status[PATH] = [], 201
        server.subscription["endpoint"] = f"http://127.0.0.1:{server.server_port}{PATH}"
        yield server


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}}


async def test_token_is_reused_and_refusals_are_explained(receiver, tmp_path, caplog):
    logging.getLogger("httpx2").setLevel(logging.NOTSET)
    caplog.set_level(logging.INFO)
    clock, settings = FakeClock(), PushSettings(hosts=("127.0.0.1",))
    sender = PushSender(Keyring.open(tmp_path / "keys.json"), settings, clock)
    device = PushDevice(owner="user/1", stamp="", **receiver.subscription)
    for hours in (0, 2, 9):
        clock.advance(hours * HOUR_US)
        assert await sender.send(device, None) == ""
    first, second, third = (headers["Authorization"] for headers, _ in receiver.received[PATH])
    assert first == second != third
    token = first.removeprefix("vapid t=").partition(",")[0]
    origin = f"http://127.0.0.1:{receiver.server_port}"
    key = jwt.Key.load(sender._key.public_key(), "ES256")
    jwt.decode(token, key, ["ES256"], {"verify_exp": False}, audience=origin)

    receiver.status[PATH], receiver.answer = 403, f'{{"reason":\n"BadJwtToken"}} {PATH}'.encode()
    problem = await sender.send(device, None)
    assert '{"reason": "BadJwtToken"}' in problem
    assert "a-secret" not in problem + caplog.text

    receiver.status[PATH], receiver.headers = 429, {"Retry-After": "120"}
    assert "429" in await sender.send(device, None)
    receiver.status[PATH] = 201
    assert "120 s" in await sender.send(device, None)
    clock.advance(120_000_000)
    assert await sender.send(device, None) == ""


async def test_next_attempt_waits_for_retry_after(api, receiver):
    ann = await api.user("Ann", role="admin")
    ok(await ann.post("/v1/push", json=receiver.subscription))
    ok(await put_rule(ann, "door"))
    receiver.status[PATH], receiver.headers = 503, {"Retry-After": "3600"}
    await api.see()
    await inbox(api, ann)
    async with api.stores.database.for_tenant("default") as transaction:
        assert await transaction.fetchval("select due > now() + '30 minutes' from notification")
