"""Faults in the reports of recorders."""

import json
import struct
from types import SimpleNamespace

from hypothesis import given
from hypothesis import strategies as st

from kilocam.analysis.health.connection_check import ConnectionCheck
from kilocam.cameras.ingest.sender_clock import clock_offset_s
from kilocam.cameras.simulate.rtcp_reports import sender_report
from kilocam.core import CameraKey

S = 1_000_000
GATE = CameraKey("default", "gate")
NOW_US = 1_800_000_000 * S


class Camera:
    def __init__(self):
        self.now_us, self.lasting, self.check = NOW_US, set(), ConnectionCheck(GATE, {}, ())

    def run(self, minutes, onvif_us=None, **figures):
        """Returns the faults that begin."""
        usual = {"state": "recording", "fps": 20, "bitrate_bps": 900_000, "clock_offset_s": 0.2}
        report, begun = SimpleNamespace(since_us=0, **usual | figures), []
        for _ in range(round(minutes * 3)):
            self.now_us += 20 * S
            for each in list(self.check.observe(self.now_us, report, onvif_us, self.lasting)):
                if each.is_present and each.label not in self.lasting:
                    begun.append(f"{each.label}: {each.text}")
                (self.lasting.add if each.is_present else self.lasting.discard)(each.label)
        return begun

    def restart(self):
        saved = json.loads(json.dumps(self.check.usual_rates()))
        self.check = ConnectionCheck(GATE, saved, self.lasting)


def test_camera_that_comes_and_goes_has_one_event():
    camera = Camera()
    assert not camera.run(0.6, state="waiting") + camera.run(1)
    assert (
        len(camera.run(1, state="waiting") + camera.run(0.6) + camera.run(1, state="waiting")) == 1
    )
    assert not camera.run(1)
    assert not camera.lasting


def test_onvif_clock_is_preferred():
    camera = Camera()
    assert not camera.run(3, onvif_us=S, clock_offset_s=7200)
    assert camera.run(3, clock_offset_s=7200) == ["wrong_clock: 2 h ahead"]
    camera.run(2)
    assert not camera.lasting


def test_low_rates_last_across_a_restart():
    camera = Camera()
    assert not camera.run(15.5)
    assert camera.run(4, fps=8, bitrate_bps=99_000) == ["low_frame_rate: 8.0 fps, usually 20.0"]
    camera.restart()
    assert not camera.run(20, fps=8, bitrate_bps=99_000)
    assert camera.lasting == {"low_frame_rate"}
    assert not camera.run(10)
    assert camera.run(7, bitrate_bps=99_000) == ["low_bit_rate: 99 kbit/s, usually 900"]
    camera.run(7)
    assert not camera.lasting


def test_low_frame_rate_of_each_night_is_reported_once():
    camera = Camera()
    days = [camera.run(14 * 60) + camera.run(10 * 60, fps=10) for _ in range(3)]
    assert [len(each) for each in days] == [1, 0, 0]


def test_sender_report_gives_the_offset_unless_it_counts_from_zero():
    report = sender_report(
        ssrc=1, wall_us=NOW_US - 90 * S, timestamp=0, packets=0, octets=0, cname=b"a"
    )
    assert clock_offset_s(report, NOW_US) == -90
    assert clock_offset_s(report[:8] + struct.pack(">II", 4000, 0) + report[16:], NOW_US) is None


@given(st.binary(max_size=40))
def test_any_rtcp_packet_is_read(rest):
    offset_s = clock_offset_s(b"\x80\xc8\x00\x06" + rest, NOW_US)
    assert offset_s is None or abs(offset_s) < 2**33
