"""The scheduler leaves windows to a camera's own detector, and takes them back."""

from dataclasses import replace

import pytest
from tests.fakes.scheduler_invariants import check_invariants

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.api.endpoints.cameras.camera_device import describe_device
from kilocam.cameras.types.device_reports import DeviceReport, DeviceReports
from kilocam.core import CameraKey, GopRef
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason

S = 1_000_000
T0 = 1_700_000_000 * S
KEY = CameraKey("default", "gate")


class BusyCamera:
    """A camera whose picture always changes, with a report that is renewed at each window."""

    def __init__(self, mode: str) -> None:
        self.now_us, self.is_reporting = T0, True
        self.reports = DeviceReports(self)
        self.report = DeviceReport(
            tenant=KEY.tenant, camera=KEY.camera, camera_events=mode, known_since_us=T0
        )
        self.scheduler = Scheduler(SchedulerOptions(workers=1, duty=self.reports.duty_at))
        self.detected: list[int] = []
        self.decoded: list[int] = []

    def monotonic_us(self) -> int:
        return self.now_us

    def tell(self, **changes) -> None:
        self.report = replace(self.report, **changes)
        self.reports.add([self.report] if self.is_reporting else [])
        self.scheduler.recheck_duty(KEY)
        self.work()

    def offer(self, second: int) -> None:
        start_us = T0 + second * S
        ref = GopRef(
            tenant=KEY.tenant,
            camera=KEY.camera,
            session=1,
            epoch=1,
            start_us=start_us,
            gop_us=start_us,
            complexity=1.0,
            onset=0.0,
            bytes_before=0,
            codec="h264",
            durable=False,
        )
        self.scheduler.offer(ref, StreamPosition(1, second), self.now_us)
        self.work()

    def play(self, first_s: int, end_s: int) -> None:
        for second in range(first_s, end_s, 2):
            self.now_us = T0 + second * S
            self.reports.add([self.report] if self.is_reporting else [])
            self.offer(second)

    def work(self) -> None:
        while job := self.scheduler.take(self.now_us):
            kind = self.decoded if job.pending.left_to_camera else self.detected
            kind.append((job.pending.start_us - T0) // S)
            self.scheduler.complete(job, cost_us=1000, changed=True, found=False)
        check_invariants(self.scheduler)


def test_trigger_analyses_only_around_the_detections_and_at_once():
    camera = BusyCamera("trigger")
    camera.play(0, 22)
    assert (camera.detected, camera.decoded) == ([], [0, 6, 12, 18])
    camera.tell(spans=((T0 + 21 * S, T0 + 21 * S),), is_active=True)
    assert camera.detected == [20]
    camera.play(22, 32)
    camera.tell(spans=((T0 + 21 * S, T0 + 31 * S),), is_active=False)
    camera.play(32, 60)
    assert camera.detected == list(range(20, 38, 2))
    counts = camera.scheduler.counts()[KEY]
    assert counts.looked + counts.skipped[SkipReason.CAMERA] + counts.pending == 30


@pytest.mark.parametrize(("mode", "count"), [("replace", 0), ("add", 10), ("off", 10)])
def test_other_modes_ignore_the_detections(mode, count):
    camera = BusyCamera(mode)
    camera.tell(spans=((T0, T0),), is_active=True)
    camera.play(0, 20)
    assert len(camera.detected) == count


def test_lost_subscription_brings_the_usual_analysis_back():
    camera = BusyCamera("replace")
    camera.play(0, 10)
    assert describe_device(camera.report, "replace").analysis == "replaced"
    camera.tell(known_since_us=None)
    camera.play(10, 14)
    assert camera.detected == [8, 10, 12]
    assert describe_device(camera.report, "replace").analysis == "fallback"


def test_silent_onvif_process_brings_the_usual_analysis_back():
    camera = BusyCamera("replace")
    camera.play(0, 2)
    camera.is_reporting = False
    camera.play(2, 16)
    assert camera.detected == [12, 14]


def test_late_window_is_analysed_if_the_camera_was_not_heard_then():
    camera = BusyCamera("trigger")
    camera.tell(known_since_us=T0 + 10 * S)
    camera.play(20, 24)
    camera.offer(4)
    camera.offer(14)
    assert camera.detected == [4]
