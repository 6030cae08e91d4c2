"""A line at a region or a site notifies a user of the central server."""

from contextlib import suppress

import httpx
import pytest
from testlib.recorder_harness import wait_until
from tests.fakes.push_receiver import push_receiver
from tests.fakes.running_region import running_region
from tests.fakes.whole_api import ok

from kilocam.fleet.accounts import user_id

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


@pytest.mark.parametrize("events", ["stay", "send"])
def test_line_crossing_notifies_once_also_while_the_central_api_is_dead(events):
    with running_region(events=events) as region, push_receiver() as chat:
        centre, user = region.centre, region.user
        admin = {"Authorization": f"Bearer {centre.token}"}
        line = {"kind": "line", "line": [[0.5, 1], [0.5, 0]]}
        ok(user.put("/v1/cameras/north-cam0/rules/door", json=line, headers=admin))
        owner = {"user": user_id("Ann"), "services": [chat.chat], "quiet_s": 0, "rules": ["door"]}
        for way in ("left_to_right", "right_to_left"):
            rule = {"name": way, "direction": way, **owner}
            ok(user.put(f"/v1/notification-rules/{way}", json=rule, headers=admin))
        region.wait_followed("start")

        def told():
            """The events in the inbox, once as many messages have been sent."""
            with suppress(httpx.TransportError):
                found = [each["event_id"] for each in region.inbox("left_to_right")]
                return sorted(found) if len(chat.received["/chat"]) >= len(found) else None

        crossings = [region.see("person")]
        wait_until(lambda: told() == crossings, 120, "the first message")
        region.wait_followed("before")
        with centre.frozen("api-0"):
            crossings.append(region.see("person"))
            killed = centre.kill("api-0")
        centre.wait_replaced("api-0", killed)
        wait_until(lambda: told() == crossings, 120, "the second message")
        region.wait_followed("after")
        assert [each["count"] for each in region.inbox("left_to_right")] == [1, 1]
        assert len(chat.received["/chat"]) == 2
        assert region.inbox("right_to_left") == []
