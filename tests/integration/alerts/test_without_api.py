"""Health and notifications work in a process that has no code of the web server or of regions."""

import asyncio
import base64
import json
import pickle
import subprocess
import sys

import pytest
from testlib.postgres import SECRETS
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, ok
from tests.integration.alerts.health.test_health_overview import DEAD, report
from tests.integration.alerts.notifications.test_service import put_rule

pytestmark = pytest.mark.asyncio


async def run_alone(api, work):
    """The result of a function of `without_api.py`, on the data that `api` has stored."""
    done = await asyncio.to_thread(
        subprocess.run,
        [sys.executable, "-m", "tests.integration.alerts.without_api", work],
        input=pickle.dumps((api.installation.to_json(), api.database.shards, SECRETS)),
        stdout=subprocess.PIPE,
        timeout=120,
        check=True,
    )
    printed = json.loads(done.stdout)
    assert "kilocam.alerts" in printed["modules"]
    assert not {"kilocam.api", "kilocam.sites", "fastapi", "starlette"} & {*printed["modules"]}
    return printed["result"]


async def test_health_lists_problems_without_the_api(api):
    report(api, {GATE: DEAD}, warning="only 2 days fit")
    found = await run_alone(api, "list_problems")
    assert found == [["offline", "gate"], ["short_of_space", "north"]]


async def test_message_with_picture_and_webhook_leave_without_the_api(api):
    ann = await api.user("Ann", role="admin")
    with push_receiver() as chat, push_receiver() as hook:
        url = f"http://127.0.0.1:{hook.server_port}/chat"
        ok(await put_rule(ann, "door", services=[chat.chat], webhook=url))
        event = await api.see()
        await run_alone(api, "notify")
    [(_, message)], [(_, call)] = chat.received["/chat"], hook.received["/chat"]
    [picture] = json.loads(message)["attachments"]
    assert base64.b64decode(picture["base64"]).startswith(b"\xff\xd8")
    assert json.loads(call)["event"]["id"] == event
    [stored] = ok(await ann.get("/v1/notifications"))["items"]
    assert (stored["event_id"], stored["problem"]) == (event, "")
