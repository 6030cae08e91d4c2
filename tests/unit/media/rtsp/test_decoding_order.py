"""H.265 with decoding order numbers (RFC 7798 sections 4.4 and 6)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.nal_packets import gather, shape
from tests.unit.cameras.ingest.activity.test_h265 import track
from tests.unit.media.rtsp.test_depacketize_h265 import IDR, IDR_REST, PPS, SPS, TRAIL_N, VPS, P

from kilocam.cameras.ingest.activity.frame_complexity import BEGIN, KEY, OTHER
from kilocam.cameras.ingest.packet_scanner import activity_meter_for
from kilocam.media.rtsp import depacketizer_for

TRACK = track("h265", "96 sprop-max-don-diff=2")
UNITS = [(0, (VPS, SPS, PPS, IDR, IDR_REST), False), (1, (P,), False), (2, (TRAIL_N,), False)]


def interleaved(first=0, step=1):
    def don(place):
        return ((first + place * step) % 65536).to_bytes(2)

    sets = bytes([step - 1]).join(len(nal).to_bytes(2) + nal for nal in (VPS, SPS, PPS))
    return [
        (b"\x60\1" + don(0) + sets, 0, False),
        (IDR_REST[:2] + don(4) + IDR_REST[2:], 0, False),
        (b"\x62\1\x93" + don(3) + IDR[2:20], 0, False),
        (b"\x62\1\x13" + IDR[20:40], 0, False),
        (b"\x62\1\x53" + IDR[40:], 0, True),
        (TRAIL_N[:2] + don(6) + TRAIL_N[2:], 2, True),
        (P[:2] + don(5) + P[2:], 1, True),
    ]


@pytest.mark.parametrize(("first", "step"), [(0, 1), (65532, 1), (7, 2)])
def test_units_come_in_decoding_order_also_after_the_numbers_restart(first, step):
    assert shape(gather(depacketizer_for(TRACK), interleaved(first, step) * 2)) == UNITS * 2


def test_complete_key_frame_does_not_wait_for_later_packets():
    reader = depacketizer_for(TRACK)
    for payload, ts, marker in interleaved()[:5]:
        assert not reader.push(payload, ts, marker=marker, lost=0)
    assert shape(reader.settle()) == UNITS[:1]


@pytest.mark.parametrize("missing", [1, 2, 3, 4])
def test_loss_damages_its_picture(missing):
    assert gather(depacketizer_for(TRACK), interleaved(), frozenset({missing}))[0].damaged


def test_recorder_finds_key_frames_and_slices():
    meter, payloads = activity_meter_for(TRACK), [each[0] for each in interleaved()]
    found = [meter.classify(each, 0, len(each)) for each in payloads]
    assert found == [BEGIN, KEY, KEY, OTHER, OTHER, OTHER, OTHER]
    assert [meter.continues(payloads[n][:6]) for n in (1, 2, 6)] == [True, False, False]


@given(st.lists(st.tuples(st.sampled_from([b"", b"\x60\1", b"\x62\1"]), st.binary(max_size=9))))
def test_any_payload_is_accepted(parts):
    payloads = [b"".join(each) for each in parts]
    gather(depacketizer_for(TRACK), [(each, 0, False) for each in payloads])
    for each in payloads:
        activity_meter_for(TRACK).classify(each, 0, len(each))
