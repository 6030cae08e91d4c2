"""Whole sites: those of earlier releases, one whose events stay, and one that erases."""

import time
from functools import partial

import httpx
import pytest
from bench.slow_site_link import Result, compare_events, fetch_footage, list_events
from testlib.people_scenes import street
from testlib.recorder_harness import wait_until
from testlib.released_code import COMMITS, PEERS, released_python
from testlib.running_kilocam import between, running_kilocam
from tests.released.peers import TOO_OLD

from kilocam.cameras.simulate import CameraGroup
from kilocam.sites.receiving.version_check import TRIAL_REPORTS
from kilocam.sites.site_sync import REPORT_S

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
REFUSAL = "upgrade the site to"


@pytest.fixture
def centre():
    with running_kilocam(cameras=1, roles="recorder,control,api") as running:
        running.wait_ready()
        yield running


@pytest.fixture
def edge(centre) -> str:
    token = centre.post_json("/v1/tokens", {"role": "site", "name": "north"})["token"]
    return f'[edge]\ncentre = "{centre.url}"\ntoken = "{token}"\n'


def wait_events(centre):
    wait_until(lambda: centre.answers("/v1/cameras/north-cam0"), 120, "a first report")
    return wait_until(lambda: list_events(centre, "north-cam0"), 120, "a first event")


@pytest.mark.parametrize("version", PEERS)
def test_released_site_reports_events_and_footage(tmp_path, centre, edge, version):
    python = released_python(PEERS[version], tmp_path)
    result, groups = Result(), [CameraGroup(source=street())]
    with running_kilocam(groups=groups, extra=edge, python=python) as site:
        site.wait_ready()
        paths = site.get_json("/v1/openapi.json")["paths"]
        assert "/v1/site/camera-ids" not in paths, "this is not the released code"
        wait_events(centre)
        site.wait_footage(round((TRIAL_REPORTS + 1) * REPORT_S))  # its version is judged
        fetch_footage(result, site, centre, time.time() - 11)
        site.end_cameras()
        compare_events(result, site, centre)
    assert (result.missing, result.surplus, result.differing) == (0, 0, [])
    assert result.same_footage
    assert not health_says(centre, REFUSAL)


def health_says(server, words):
    return words in str(server.get_json("/v1/health")["problems"])


@pytest.mark.parametrize("mode", ["", 'allow = "view"\nevents = "stay"\n'], ids=["site", "region"])
def test_site_that_is_too_old_is_refused(tmp_path, centre, edge, mode):
    python = released_python(COMMITS[TOO_OLD], tmp_path)
    with running_kilocam(cameras=1, extra=edge + mode, python=python) as site:
        site.wait_ready()
        for server in (centre, site):
            wait_until(partial(health_says, server, REFUSAL), 180, "the refusal in Health")
            assert REFUSAL in server.log.read_text()
        assert not centre.answers("/v1/cameras/north-cam0/snapshot.jpg")


def test_events_that_stayed_are_not_sent_later(centre, edge):
    ring, region = {"camera": "cam0", "class": "doorbell"}, 'allow = "view"\nevents = "stay"\n'
    with running_kilocam(cameras=1, extra=edge + region, roles="edge") as site:
        site.wait_ready()
        wait_until(lambda: site.figure("edge-0", "tunnels") > 0, 120, "the tunnel")
        site.post_json("/v1/events", ring | {"text": "private"})
        site.stop()
        for name in ("address", "status.json"):
            (site.data / "run" / name).unlink(missing_ok=True)
        site.start(extra=edge)
        site.wait_ready()

        def has_texts():
            site.post_json("/v1/events", ring | {"text": "public"})
            time.sleep(0.5)
            return [e["text"] for e in list_events(centre, "north-cam0").values() if e["text"]]

        texts = str(wait_until(has_texts, 120, "a later event"))
        assert ("public" in texts, "private" in texts) == (True, False)
        assert [each["events"] for each in centre.get_json("/v1/sites")["items"]] == ["send"]


def test_erasure_at_a_site_takes_the_central_copies(centre, edge):
    def is_queued(kilocam):
        return any(b"zebrafink" in each.read_bytes() for each in kilocam.data.rglob("*.blk"))

    with running_kilocam(cameras=1, extra=edge, roles="edge,api") as site:
        site.wait_ready()
        site.wait_footage(6)
        site.post_json("/v1/events", {"camera": "cam0", "class": "till", "text": "zebrafink"})
        wait_until(lambda: is_queued(site) and is_queued(centre), 120, "both messages")
        centre.post_json("/v1/cameras/north-cam0/fetch", dict(httpx.QueryParams(between(7, 3))))
        footage = f"/v1/cameras/north-cam0/footage?{between(600, 0)}"
        wait_until(lambda: centre.get_json(footage)["ranges"], 120, "the fetched footage")
        answer = httpx.delete(
            f"{site.url}/v1/cameras/cam0/footage?{between(900, -1)}&reason=Request",
            headers={"Authorization": f"Bearer {site.token}"},
            timeout=300,
        )
        assert answer.json()["pending"] == []
        assert (is_queued(site), is_queued(centre)) == (False, False)
        assert "zebrafink" not in str(list_events(centre, "north-cam0"))
        left = centre.get_json(footage)
        assert (left["ranges"], [each["cause"] for each in left["gaps"]]) == ([], ["erased"])
