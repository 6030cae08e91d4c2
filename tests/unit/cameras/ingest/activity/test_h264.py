"""Results of the H.264 activity meter for all kinds of packets."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.unit.cameras.ingest.rtp_frames import IDR, P

from kilocam.cameras.ingest.activity.frame_complexity import KEY, OTHER, UNDECIDED
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter


def aggregated(*nals: bytes) -> bytes:
    return b"\x18" + b"".join(len(nal).to_bytes(2, "big") + nal for nal in nals)


@pytest.mark.parametrize(
    ("payload", "verdict"),
    [
        (IDR, KEY),
        (P, OTHER),
        (aggregated(b"\x06sei", IDR), KEY),
        (b"\0\0\0\1" + IDR, KEY),
        (b"\0\0\1" + P, OTHER),
        (b"\0\0\0\5", UNDECIDED),
        (b"\0" * 100, UNDECIDED),
        (b"", UNDECIDED),
        (aggregated(aggregated(IDR)), UNDECIDED),
    ],
)
def test_payload_is_classified(payload: bytes, verdict: int) -> None:
    assert H264ActivityMeter().classify(payload, 0, len(payload)) == verdict


def test_nested_packets_cause_no_recursion() -> None:
    payload = P
    while len(payload) < 60_000:
        payload = b"\0\0\1" + aggregated(payload)
    assert H264ActivityMeter().classify(payload, 0, len(payload)) in (UNDECIDED, OTHER)


@settings(max_examples=300, deadline=None)
@given(st.lists(st.sampled_from([b"\0\0\1", b"\0\0\0", b"\x18", b"\x65", b"\x41", b"\5"])))
def test_any_combination_of_nal_units_is_accepted(parts: list[bytes]) -> None:
    payload = b"".join(parts)
    assert H264ActivityMeter().classify(payload, 0, len(payload)) in range(4)


@given(st.integers(0, 255), st.sampled_from([b"", b"\x85" * 60, b"\0\0\1" + IDR, aggregated(IDR)]))
def test_silent_packets_are_undecided(first: int, rest: bytes) -> None:
    meter, payload = H264ActivityMeter(), bytes((first,)) + rest
    if first in meter.skippable.silent:
        assert meter.classify(payload, 0, len(payload)) == UNDECIDED
        assert meter.skip == H264ActivityMeter().skip
    else:
        assert first & 31 in (0, 1, 5, 7, 8, 24, 28)
