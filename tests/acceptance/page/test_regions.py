"""The page of a central server with a whole region."""

import os
import signal

import pytest
from playwright.sync_api import expect
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import running_kilocam

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
WAIT = {"timeout": 60_000}


@pytest.fixture
def servers():
    with running_kilocam(cameras=1, roles="recorder,control,api") as centre:
        centre.wait_ready()
        token = centre.post_json("/v1/tokens", {"role": "site", "name": "north"})["token"]
        edge = f'[edge]\ncentre = "{centre.url}"\ntoken = "{token}"\n'
        edge += 'allow = "operate"\nevents = "stay"\n'
        with running_kilocam(cameras=2, extra=edge, roles="edge") as region:
            region.wait_ready()
            region.wait_footage(3)
            picture = "/v1/cameras/north-cam1/snapshot.jpg"  # only the region can give it
            wait_until(lambda: centre.answers(picture), 120, "the tunnel")
            yield centre, region


def test_switch_narrows_the_views_and_a_frozen_region_is_named(chromium, servers):
    centre, region = servers
    for camera, text in (("cam0", "postman"), ("north-cam0", "neighbour")):
        centre.post_json("/v1/events", {"camera": camera, "class": "doorbell", "text": text})
    with chromium.new_context() as context:
        assert context.request.post(f"{centre.url}/v1/session", data={"token": centre.token}).ok
        page = context.new_page()
        page.goto(centre.url)
        switch, main = page.get_by_role("combobox", name="Region"), page.get_by_role("main")
        videos, notice = page.locator("video"), page.get_by_test_id("silent-regions")
        expect(videos).to_have_count(3, **WAIT)
        switch.select_option("north")
        expect(videos).to_have_count(2, **WAIT)
        plays = "all => all.every(video => video.currentTime > 0)"
        wait_until(lambda: videos.evaluate_all(plays), 60, "live video")

        page.goto(f"{centre.url}/#/search?q=doorbell")
        expect(main).to_contain_text("neighbour", **WAIT)
        expect(main).not_to_contain_text("postman")
        switch.select_option(label="All regions")
        expect(main).to_contain_text("postman", **WAIT)

        frozen = [region.child("api-0")["pid"], region.supervisor_pid]  # which would replace it
        for pid in frozen:
            os.kill(pid, signal.SIGSTOP)
        try:
            page.reload()
            expect(notice).to_contain_text("north", **WAIT)
            expect(main).to_contain_text("postman", **WAIT)
        finally:
            for pid in frozen:
                os.kill(pid, signal.SIGCONT)
        page.goto(f"{centre.url}/#/review")
        expect(main).to_contain_text("north-cam0", **WAIT)
        expect(notice).to_have_count(0, **WAIT)
