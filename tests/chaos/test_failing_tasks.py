"""Each background task of each role raises once: Health names it, and the work goes on."""

import json
from contextlib import ExitStack, suppress

import httpx
import pytest
from testlib.cluster import running_cluster
from testlib.ports import free_port
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import KEY_FRAMES_ONLY, NO_OCR, POLL_S, between, running_kilocam
from tests.fakes.failing_tasks import FailingTasks
from tests.fakes.push_receiver import push_receiver

ROLES = "recorder,analyst,control,api,streams,edge"
PROCESSES = {"supervisor", "monitor-0", "recorder-0", "keys-0", "analyst-0", "control-0", "onvif-0"}
PROCESSES |= {"api-0", "restream-0", "store-0", "streams-0", "edge-0"}
WAIT_S = 180


def settings(folder, hook):
    """They start every role, and every task that depends on a setting."""
    (folder / "store").mkdir()
    return f"""{KEY_FRAMES_ONLY}
[storage]
cold = "{(folder / "store").as_uri()}"
copy_every = "2s"
encrypt = true
[rtsp]
listen = "127.0.0.1:{free_port()}"
[metrics]
listen = "127.0.0.1:{free_port()}"
[mail]
host = "127.0.0.1"
port = {free_port()}
sender = "kilocam@example.org"
to = ["ann@example.org"]
[edge]
centre = "http://127.0.0.1:{free_port()}"
token = "kc_0123456789_0123456789abcdefghijklmnopqrstuv"
allow = "view"
[[stream]]
name = "all"
kind = "webhook"
secret = "at-least-16-characters"
url = "http://127.0.0.1:{hook.server_port}/push"
"""


def start_kilocam(stack, extra, *, is_shared):
    """Returns its processes, its address and the administrator's token."""
    camera = f'{NO_OCR}onvif_url = "http://127.0.0.1:{free_port()}/onvif/device_service"\n'
    if not is_shared:
        it = stack.enter_context(
            running_kilocam(1, extra=extra, each_camera=camera, roles=ROLES, own_cpu_share=True)
        )
        it.wait_ready()
        return it, it.url, it.token
    cluster = stack.enter_context(running_cluster(namespaces=False))
    extra += f'[[camera]]\nid = "cam0"\nurl = "{cluster.simulate(1).url(0)}"\n{camera}'
    it = cluster.add("a", roles=ROLES, settings=extra)
    it.wait_ready()
    return it, it.url, cluster.token


def fail_and_recover(it, api, tasks, chosen):
    def is_reported(task):
        process, _, name = task.partition("@")
        status = json.loads((it.data / "run" / "status.json").read_text())
        failures = (it.child(process) or status)["failures"]
        return any((e["kind"], e["subject"]) == ("task_restarted", name) for e in failures)

    def are_in_health():
        with suppress(httpx.HTTPError):
            problems = api.get("/v1/health").raise_for_status().json()["problems"]
            named = {e["subject"].split(",")[0] for e in problems if e["kind"] == "task_restarted"}
            return named >= {task.partition("@")[2] for task in chosen}

    for task in chosen:
        tasks.fail(task)
    for task in chosen:
        wait_until(lambda: is_reported(task), WAIT_S, f"the report of {task}", every_s=POLL_S)  # noqa: B023
        wait_until(lambda: tasks.runs_again(task), WAIT_S, f"{task} again", every_s=POLL_S)  # noqa: B023
        assert it.lines(f"{task.partition('@')[2]} failed")
    wait_until(are_in_health, WAIT_S, f"{chosen} in Health", every_s=POLL_S)


def check_work(it, api, hook, store):
    """New footage is recorded, analysed and copied, and a new event is sent both ways."""
    analysed, copied = it.figure("analyst-0", "looked"), set(store.rglob("*"))
    invitation = api.post("/v1/users", json={"name": "Ann", "role": "admin"}).json()["link"]
    with httpx.Client(base_url=api.base_url, timeout=WAIT_S) as ann:
        login = {"invitation": invitation.rpartition("/")[2], "password": "correct horse"}
        ann.put("/v1/session/invitation", json=login).raise_for_status()
        rule = {"name": "bell", "classes": ["bell"]}
        rule["webhook"] = f"http://127.0.0.1:{hook.server_port}/chat"
        bell = {"camera": "cam0", "class": "bell"}
        api.post("/v1/events", json=bell).raise_for_status()
        ann.put("/v1/notification-rules/bell", json=rule).raise_for_status()

    def rings_at(path):
        api.post("/v1/events", json=bell).raise_for_status()
        return any(b"bell" in body for _, body in hook.received[path])

    def has_footage():
        return api.get(f"/v1/cameras/cam0/footage?{between(4, 0)}").json()["ranges"]

    wait_until(lambda: rings_at("/chat"), WAIT_S, "the alert", every_s=1)
    wait_until(lambda: rings_at("/push"), WAIT_S, "the output", every_s=1)
    wait_until(has_footage, WAIT_S, "new footage", every_s=POLL_S)
    wait_until(lambda: it.figure("analyst-0", "looked") > analysed + 1, WAIT_S, "new analyses")
    wait_until(lambda: set(store.rglob("*")) - copied, WAIT_S, "new copies", every_s=POLL_S)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("is_shared", [False, pytest.param(True, marks=pytest.mark.full)])
def test_each_task_fails_once(is_shared, tmp_path, monkeypatch):
    tasks = FailingTasks(tmp_path)
    monkeypatch.setenv("PYTHONPATH", tasks.python_path)
    with ExitStack() as stack:
        hook = stack.enter_context(push_receiver())
        it, url, token = start_kilocam(stack, settings(tmp_path, hook), is_shared=is_shared)
        headers = {"Authorization": f"Bearer {token}"}
        api = stack.enter_context(httpx.Client(base_url=url, headers=headers, timeout=WAIT_S))
        processes = PROCESSES | ({"machine-0", "footage-0"} if is_shared else set())
        it.wait_ready(*processes - {"supervisor"})
        assert {task.partition("@")[0] for task in tasks.running()} == processes

        # A vital task takes its process along, so those of one process take turns.
        failed = set()
        while waiting := tasks.vital() - failed:
            chosen = {task.partition("@")[0]: task for task in waiting}.values()
            fail_and_recover(it, api, tasks, {*chosen})
            failed.update(chosen)
        it.wait_ready()
        pids, unowned = {name: it.pid(name) for name in it.children()}, tasks.unowned()
        while waiting := tasks.running() - failed:
            fail_and_recover(it, api, tasks, waiting)
            failed |= waiting

        check_work(it, api, hook, tmp_path / "store")
        assert {name: it.pid(name) for name in pids} == pids
        assert not unowned & tasks.unowned()  # the others were short
        print(f"{len(failed)} tasks have failed:", *sorted(failed), sep="\n")
