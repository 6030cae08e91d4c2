"""A service that takes no pictures still gets the messages, and its test says so."""

import base64
import json

import pytest
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.core.failures import current_failures

pytestmark = pytest.mark.asyncio
TEST = "/v1/notification-rules/shed/test"
ONLY_TEXT_BYTES = 600


@pytest.fixture
def receiver():
    with push_receiver() as server:
        yield server


def pictures(receiver):
    """Those of each request."""
    sent = (json.loads(body)["attachments"] for _, body in receiver.received["/chat"])
    return [[base64.b64decode(each["base64"]) for each in files] for files in sent]


async def test_test_message_has_a_picture_and_tells_its_refusal(api, receiver):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "shed", services=[receiver.chat]))
    assert ok(await ann.post(TEST)) == {"reached": 1, "problem": ""}
    [[jpeg]] = pictures(receiver)
    assert jpeg.startswith(b"\xff\xd8")
    assert 100_000 < len(jpeg) < 400_000

    receiver.max_bytes = ONLY_TEXT_BYTES
    sent = ok(await ann.post(TEST))
    assert (sent["reached"], "without its picture" in sent["problem"]) == (1, True)


async def test_message_goes_without_a_refused_picture(api, receiver):
    ann, receiver.max_bytes = await api.user("Ann", role="admin"), ONLY_TEXT_BYTES
    ok(await put_rule(ann, "shed", services=[receiver.chat]))
    await api.see()
    assert await inbox(api, ann, "problem") == [("",)]
    assert [len(each) for each in pictures(receiver)] == [1, 0]


async def test_message_goes_without_a_picture_that_cannot_be_read(api, receiver, monkeypatch):
    async def fail(*_):
        raise OSError("the disk is away")

    monkeypatch.setattr(api.application.notifications.sender.events, "picture", fail)
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "shed", services=[receiver.chat]))
    await api.see()
    assert (await inbox(api, ann, "problem"), pictures(receiver)) == ([("",)], [[]])


@pytest.mark.parametrize("repair", ["test", "change"])
async def test_failure_leaves_health_with_its_repair(api, receiver, monkeypatch, repair):
    monkeypatch.setattr("kilocam.alerts.notifications.rules.FAILING_AFTER_S", 0)
    ann, receiver.status["/chat"] = await api.user("Ann", role="admin"), 500
    ok(await put_rule(ann, "shed", services=[receiver.chat]))
    await api.see()
    await inbox(api, ann)
    await api.application.notifications.sender.keep_sending("default")
    assert "alert shed" in str(current_failures())
    receiver.status["/chat"] = 200
    if repair == "test":
        ok(await ann.post(TEST))
    else:
        ok(await put_rule(ann, "shed", services=[]))
        await api.application.notifications.sender.keep_sending("default")
    assert "alert shed" not in str(current_failures())
