"""A region with the code of the last release works with today's central server."""

from urllib.parse import urljoin

import pytest
from testlib.recorder_harness import wait_until
from testlib.released_code import PEERS, released_python
from testlib.running_kilocam import POLL_S, between
from tests.fakes.running_region import running_region
from tests.fakes.whole_api import ok
from tests.released.peers import VERSIONS

from kilocam.sites.receiving.version_check import TRIAL_REPORTS

pytestmark = pytest.mark.timeout(600)
CAMERA = "/v1/cameras/north-cam0"


@pytest.fixture(scope="module", params=VERSIONS)
def region(request, tmp_path_factory):
    python = released_python(PEERS[request.param], tmp_path_factory.mktemp("release"))
    with running_region(north_python=python) as running:
        paths = running.north.get_json("/v1/openapi.json")["paths"]
        assert "/v1/site/camera-ids" not in paths, "this is not the released code"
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


def test_region_stays_accepted_once_its_version_is_judged(region):
    def report_count():
        return len(region.centre.lines("POST /v1/site/report 200"))

    wait_until(lambda: report_count() > TRIAL_REPORTS + 2, 120, "more reports", every_s=POLL_S)
    assert whole(region.user.get("/v1/events?camera=north-cam0"))["items"]
