"""Whole sites: one of an earlier release, and one whose events stay for a while."""

import subprocess
import sys
import time
from pathlib import Path

import pytest
from bench.harness.people_scenes import street
from bench.harness.recorder_harness import wait_until
from bench.harness.running_kilocam import running_kilocam
from bench.slow_site_link import Result, compare_events, fetch_footage, list_events

from kilocam.simulate import CameraGroup

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
RELEASE = "f04e43cf"


@pytest.fixture
def centre():
    with running_kilocam(cameras=1, roles="recorder,control,api") as running:
        running.wait_ready()
        yield running


@pytest.fixture
def edge(centre) -> str:
    token = centre.post_json("/v1/tokens", {"role": "site", "name": "north"})["token"]
    return f'[edge]\ncentre = "{centre.url}"\ntoken = "{token}"\n'


@pytest.fixture
def released_python(tmp_path) -> str:
    """A Python that imports the code of the release, without its optional compiled modules."""
    argv = ["git", "-C", str(Path(__file__).parents[2]), "archive", RELEASE, "src"]
    archive = subprocess.run(argv, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"this checkout lacks commit {RELEASE}")
    subprocess.run(["tar", "-x", "-C", str(tmp_path)], input=archive.stdout, check=True)
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nPYTHONPATH="{tmp_path}/src" exec "{sys.executable}" "$@"\n')
    python.chmod(0o755)
    return str(python)


def wait_events(centre):
    wait_until(lambda: centre.answers("/v1/cameras/north-cam0"), 120, "a first report")
    return wait_until(lambda: list_events(centre, "north-cam0"), 120, "a first event")


def test_released_site_reports_events_and_footage(released_python, centre, edge):
    result, groups = Result(), [CameraGroup(source=street())]
    with running_kilocam(groups=groups, extra=edge, python=released_python) as site:
        site.wait_ready()
        assert "tunnels" not in site.child("edge-0")["figures"], "this is not the released code"
        wait_events(centre)
        site.wait_footage(12)
        fetch_footage(result, site, centre, time.time() - 11)
        site.end_cameras()
        compare_events(result, site, centre)
    assert (result.missing, result.surplus, result.differing) == (0, 0, [])
    assert result.same_footage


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
