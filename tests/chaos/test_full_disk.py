"""Recording while the disk of queue and database is full."""

import pytest
from bench.full_disk import kilocam_on_small_disk
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import POLL_S
from testlib.small_disk import filled

from kilocam.cameras.simulate import CameraGroup
from kilocam.media.codecs import PatternSpec


@pytest.mark.timeout(300)
def test_recording_continues_while_the_data_disk_is_full() -> None:
    groups = [CameraGroup(count=2, source=PatternSpec(seconds=10))]
    with kilocam_on_small_disk(groups, roles="recorder,control,api") as it:
        it.wait_ready()
        it.wait_recording()
        recorder = it.pid("recorder-0")
        with filled(it.data):
            wait_until(
                lambda: not it.answers("/readyz"),
                60,
                "/readyz reports the full disk",
                every_s=POLL_S,
            )
        wait_until(lambda: it.answers("/readyz"), 120, "every process serves", every_s=POLL_S)
        it.wait_announced()
        assert it.pid("recorder-0") == recorder
        assert it.stop() == 0
        truth = it.recorded()
    assert truth.differences == []
    assert truth.gaps == []
