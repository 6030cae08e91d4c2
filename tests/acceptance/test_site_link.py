"""A site behind a slow link that fails at times: the central server gets its events and footage."""

import time

import pytest
from bench import slow_site_link
from bench.slow_site_link import LinkedSite, Result, list_events
from testlib.people_scenes import street
from testlib.recorder_harness import wait_until

from kilocam.cameras.simulate import CameraGroup

pytestmark = pytest.mark.timeout(900)


def wait_new_event(it: LinkedSite) -> None:
    before = list_events(it.site, "cam0").keys()

    def has_new() -> bool:
        time.sleep(0.2)  # leaves the CPU to the analysis
        return bool(list_events(it.site, "cam0").keys() - before)

    wait_until(has_new, 120, "a new event at the site")


def test_central_server_gets_all_events_and_footage_over_a_slow_link() -> None:
    result = Result()
    groups = [CameraGroup(source=street())]
    with slow_site_link.linked_site(groups, effort="low") as it:
        it.link.down = True
        wait_new_event(it)
        wait_until(lambda: "waiting" in it.site.child("edge-0")["says"], 60, "the outage noticed")
        it.site.wait_footage(12)
        it.link.down = False
        # The end of this footage is from the outage. Sending it takes all of the permitted rate.
        slow_site_link.fetch_footage(result, it.site, it.centre, time.time() - 11)
        result.max_kbps = it.max_kbps()
        it.wait_caught_up()

        it.link.bytes_per_s = slow_site_link.RATE * 1000 // 16
        it.link.stalled = True
        wait_until(lambda: it.site.figure("edge-0", "behind_s") > 1, 120, "events that wait")
        it.link.stalled = False
        it.site.end_cameras()
        slow_site_link.compare_events(result, it.site, it.centre)
    check_result(result)
    assert result.fetched_bytes * 8 / 10 / 1000 > slow_site_link.RATE * 0.8


@pytest.mark.full
def test_site_catches_up_after_a_longer_outage() -> None:
    check_result(slow_site_link.prove(cameras=2, outage_s=15, poor_s=10))


def check_result(result: Result) -> None:
    assert result.events > 0
    assert (result.missing, result.surplus, result.differing) == (0, 0, [])
    assert result.max_kbps <= slow_site_link.RATE
    assert result.same_footage
    assert result.pictures > 0
