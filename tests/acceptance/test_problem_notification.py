"""A whole Kilocam tells once that its object store takes no footage, and once when it does."""

import json
import subprocess
import sys
from contextlib import ExitStack

import httpx
import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import running_kilocam
from testlib.s3 import S3Server
from testlib.s3_proxy import s3_proxy
from tests.fakes.push_receiver import push_receiver
from tests.fakes.stored_site import objects


@pytest.mark.full
@pytest.mark.timeout(600)
def test_store_that_stops_copying_notifies_once_although_the_api_is_killed(
    s3_server: S3Server,
) -> None:
    with s3_proxy(s3_server.port) as proxy, push_receiver() as hook, ExitStack() as stack:
        storage = s3_server.settings(cold=s3_server.url(port=proxy.port))
        extra = (
            f'[storage]\ncold = "{storage.cold}"\ncopy_every = "2s"\n'
            f'cold_access_key = "{storage.cold_access_key}"\n'
            f'cold_secret_key = "{storage.cold_secret_key}"\n'
        )
        it = stack.enter_context(running_kilocam(1, extra=extra, roles="recorder,control,api"))
        it.wait_ready()
        ann = stack.enter_context(httpx.Client(base_url=it.url, timeout=90))
        invitation = it.post_json("/v1/users", {"name": "Ann", "role": "admin"})["link"]
        login = {"invitation": invitation.rpartition("/")[2], "password": "correct horse"}
        ann.put("/v1/session/invitation", json=login).raise_for_status()
        for name, kind in (("store", "not_copied"), ("probe", "offline")):
            rule = {"name": name, "trigger": "health", "problems": [kind], "quiet_s": 0}
            rule["webhook"] = f"http://127.0.0.1:{hook.server_port}/chat"
            ann.put(f"/v1/notification-rules/{name}", json=rule).raise_for_status()
        wait_until(lambda: len(objects(storage)) > 1, 60, "copies")

        def called() -> list[str]:
            return [json.loads(body)["kind"] for _, body in hook.received["/chat"]]

        def kill_api() -> None:
            it.wait_replaced("api-0", it.kill("api-0"))
            it.wait_ready()

        proxy.refuse = lambda _method, _path: 503
        wait_until(lambda: "not_copied" in str(it.get_json("/v1/health")), 60, "the problem")
        kill_api()
        wait_until(called, 120, "the message")
        argv = [sys.executable, "-m", "kilocam", "doctor", "--config", it.config, "--data", it.data]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as doctor:
            assert any(line.startswith("BAD not copied: Footage is") for line in doctor.stdout)
            doctor.kill()

        # The message about a camera that fails later shows that the new API has had its time.
        kill_api()
        it.end_cameras()
        wait_until(lambda: "offline" in called(), 150, "the later message")
        proxy.refuse = lambda _method, _path: 0
        wait_until(lambda: "not_copied" not in str(it.get_json("/v1/health")), 60, "no problem")
        kill_api()
        wait_until(lambda: "not_copied_over" in called(), 120, "the end")
        assert called() == ["not_copied", "offline", "not_copied_over"]
        items = ann.get(f"{it.url}/v1/notifications").json()["items"]
        # The new administrator's own rule waits two minutes, so it may have told nothing.
        told = [(e["is_over"], e["count"]) for e in items if e["rule_name"] == "store"]
        assert sorted(told) == [(False, 1), (True, 1)]
