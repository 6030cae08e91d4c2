"""A region of an earlier release with today's central server, and the reverse."""

from contextlib import suppress
from urllib.parse import urljoin

import pytest
from testlib.recorder_harness import wait_until
from testlib.released_code import released_python
from testlib.running_kilocam import POLL_S, between
from tests.fakes.running_region import running_region
from tests.fakes.whole_api import ok

pytestmark = pytest.mark.timeout(600)
RELEASE = "7f4599aa"
CAMERA = "/v1/cameras/north-cam0"
_LATER_PATH = "/v1/cameras/{id}/corrections"


@pytest.fixture(scope="module", params=["north", pytest.param("centre", marks=pytest.mark.full)])
def older(request):
    """Which of the two runs the released code."""
    return request.param


@pytest.fixture(scope="module")
def region(older, tmp_path_factory):
    python = released_python(RELEASE, tmp_path_factory.mktemp("release"))
    with running_region(**{f"{older}_python": python}) as running:
        for name in ("centre", "north"):
            paths = getattr(running, name).get_json("/v1/openapi.json")["paths"]
            assert (_LATER_PATH in paths) == (name != older)
        running.wait_followed()
        yield running


@pytest.fixture(scope="module")
def horse(region):
    """An event after the rules and searches that wait for it."""
    lawn = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    admin = {"Authorization": f"Bearer {region.centre.token}"}
    ok(region.user.put(f"{CAMERA}/rules/lawn", json=lawn, headers=admin))
    for query in ("red horse", "cow"):
        saved = ok(region.user.post("/v1/searches", json={"name": query, "query": query}))
        assert "north" not in saved["note"]
    rules = {
        "lawn": {"classes": ["horse"], "zones": ["lawn"], "cameras": ["north-cam0"]},
        "search": {"trigger": "search", "search": "red horse"},
        "cows": {"classes": ["cow"]},
    }
    for name, rule in rules.items():
        ok(region.user.put(f"/v1/notification-rules/{name}", json={"name": name, **rule}))
    id_ = region.see("horse")
    wait_until(
        lambda: region.inbox("lawn") and region.inbox("search"),
        120,
        "notifications",
        every_s=POLL_S,
    )
    return id_


def whole(answer):
    """The JSON of an answer to which the region has contributed."""
    content = ok(answer)
    assert not content.get("silent_regions"), answer.url
    return content


def test_cameras_are_listed_and_their_footage_plays(region):
    user = region.user
    assert {e["id"] for e in whole(user.get("/v1/cameras"))["items"]} == {"cam0", "north-cam0"}
    region.north.wait_footage(10)  # the whole span, and a key frame before it
    span = between(5, 2)
    assert whole(user.get(f"{CAMERA}/footage?{span}"))["ranges"]
    # A playlist lists a segment only after its end, which can be up to 6 s after the span's start.
    listed = f"{CAMERA}/hls/index.m3u8?{span}"
    wait_until(lambda: user.get(listed).status_code != 404, 60, "a whole segment", every_s=POLL_S)
    playlist = user.get(listed).raise_for_status()
    segment = next(line for line in playlist.text.splitlines() if line and line[0] != "#")
    assert b"mdat" in user.get(urljoin(str(playlist.url), segment)).content
    assert b"ftyp" in user.get(f"{CAMERA}/clip.mp4?{span}").content[:16]


def test_event_is_listed_found_and_counted(region, horse):
    user = region.user
    [event] = whole(user.get("/v1/events?class=horse"))["items"]
    assert (event["id"], event["camera"], event["zones"]) == (horse, "north-cam0", ["lawn"])
    assert whole(user.get(f"/v1/events/{horse}"))["class"] == "horse"
    found = whole(user.post("/v1/search", json={"query": "red horse"}))["items"]
    assert [each["event_id"] for each in found] == [horse]
    asked = whole(user.post("/v1/ask", json={"question": "Was there a horse in the last hour?"}))
    assert horse in str(asked)
    day = event["start"][:10]
    hours = whole(user.get(f"/v1/charts/hours?class=horse&day={day}"))["hours"]
    assert sum(each["count"] or 0 for each in hours) == 1
    timeline = f"/v1/timeline?camera=north-cam0&{between(3600, -60)}"
    for path in ("/v1/incidents", f"/v1/digest?day={day}", timeline):
        assert "horse" in str(whole(user.get(path))), path
    for path in ("/v1/analysis", "/v1/zones"):
        assert "north-cam0" in str(whole(user.get(path))), path


def test_later_operation_is_refused(region, older):
    answer = region.user.get(f"{CAMERA}/corrections")
    assert (answer.status_code, "upgrade" in answer.text) == (404, older == "north")


def test_rule_and_saved_search_notify_once(region, horse):
    for rule in ("lawn", "search"):
        [message] = region.inbox(rule)
        assert (message["camera"], message["label"], message["count"]) == ("north-cam0", "horse", 1)
    assert region.inbox("cows") == []
    [alert] = whole(region.user.get("/v1/alerts"))["items"]
    assert (alert["search"], alert["event"]["id"]) == ("red horse", horse)
    for rule in ({"classes": ["horse"]}, {"trigger": "search", "search": "red horse"}):
        given = {"rule": {"name": "trial", **rule}}
        assert whole(region.user.post("/v1/notification-previews", json=given))["messages"] == 1


@pytest.mark.parametrize("older", ["north"], indirect=True)
def test_older_region_checks_a_whole_condition_or_nothing(region):
    user, rules = (
        region.user,
        {"red": {"colours": ["red"]}, "no-dog": {"excluded_classes": ["dog"]}},
    )
    for name, rule in rules.items():
        given = {"name": name, "classes": ["sheep"], **rule}
        saved = ok(user.put(f"/v1/notification-rules/{name}", json=given))
        assert saved["outdated_regions"] == ([] if name == "red" else ["north"])

    def notifies():
        region.see("sheep")
        with suppress(TimeoutError):  # the region may not have had the rule yet
            return wait_until(lambda: region.inbox("red"), 3, "this sheep", every_s=POLL_S)

    wait_until(notifies, 120, "a notification")
    assert region.inbox("no-dog") == []
