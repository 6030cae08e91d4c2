"""Results of the H.265 activity meter for all kinds of packets."""

from base64 import b64encode
from collections.abc import Callable
from dataclasses import astuple
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.cameras.ingest.activity.frame_complexity import BEGIN, KEY, OTHER, UNDECIDED
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter, NumberedH265ActivityMeter
from kilocam.cameras.ingest.packet_scanner import activity_meter_for
from kilocam.core import Track

VPS, SPS, PPS, SEI = b"\x40\1vps", b"\x42\1sps", b"\x44\1pps", b"\x4e\1sei"
IDR, CRA, BLA, P = b"\x26\1\x80i", b"\x2a\1\x80c", b"\x20\1\x80b", b"\2\1\x80p"


def aggregated(*nals: bytes) -> bytes:
    return b"\x60\1" + b"".join(len(nal).to_bytes(2, "big") + nal for nal in nals)


def fragment(kind: int, mark: int) -> bytes:
    return bytes((0x62, 1, mark | kind)) + b"part"


@pytest.mark.parametrize(
    ("payload", "verdict"),
    [
        (IDR, KEY),
        (CRA, KEY),
        (BLA, KEY),
        (P, OTHER),
        (b"\0\1\x80", OTHER),
        (VPS, BEGIN),
        (SPS, BEGIN),
        (PPS, UNDECIDED),
        (SEI, UNDECIDED),
        (b"\x2c\1\x80", OTHER),
        (fragment(19, 0x80), KEY),
        (fragment(19, 0xC0), KEY),
        (fragment(1, 0x80), OTHER),
        (fragment(19, 0), OTHER),
        (fragment(1, 0x40), OTHER),
        (fragment(33, 0x80), BEGIN),
        (fragment(33, 0), UNDECIDED),
        (aggregated(VPS, SPS, PPS), BEGIN),
        (aggregated(VPS, SPS, PPS, IDR), KEY),
        (aggregated(SEI, P), OTHER),
        (aggregated(SPS, P), OTHER),
        (aggregated(SEI) + bytes(6) + SPS, UNDECIDED),
        (aggregated(aggregated(IDR)), UNDECIDED),
        (b"\0\0\0\1" + IDR, KEY),
        (b"\0\0\1" + SPS + b"\0\0\1" + P, OTHER),
        (SEI + b"\0\0\0\1" + IDR, KEY),
        (b"\x64\1" + IDR, UNDECIDED),
        (b"\2\x09\x80", UNDECIDED),
        (b"\x26\1", UNDECIDED),
        (b"\0" * 100, UNDECIDED),
        (b"", UNDECIDED),
    ],
)
def test_payload_is_classified(payload: bytes, verdict: int) -> None:
    assert (
        H265ActivityMeter().classify(b"head" + payload + b"\x26\1", 4, 4 + len(payload)) == verdict
    )


@settings(max_examples=300, deadline=None)
@given(
    st.lists(
        st.sampled_from([b"\0\0\1", b"\0\0", b"\x60\1", b"\x62\1", b"\x26\1", b"\2\1", b"\5", VPS])
    )
)
def test_any_combination_of_nal_units_is_accepted(parts: list[bytes]) -> None:
    payload = b"".join(parts)
    assert H265ActivityMeter().classify(payload, 0, len(payload)) in range(4)


@pytest.mark.parametrize(
    ("codec", "fmtp", "kind"),
    [
        ("h264", "", H264ActivityMeter),
        ("h265", "", H265ActivityMeter),
        ("h265", "sprop-max-don-diff=1", NumberedH265ActivityMeter),
        ("vp9", "", type(None)),
    ],
)
def test_each_codec_has_its_activity_meter(codec: str, fmtp: str, kind: type) -> None:
    assert type(activity_meter_for(track(codec, fmtp))) is kind


def track(codec: str, fmtp: str) -> Track:
    return Track(
        index=0,
        media="video",
        codec=codec,
        payload_type=96,
        clock_rate=90_000,
        channels=0,
        rtp_channel=0,
        rtcp_channel=1,
        fmtp=fmtp,
    )


@pytest.mark.parametrize(
    ("codec", "names", "sets", "slice_"),
    [
        ("h264", ["sprop-parameter-sets"], ["baseline.sps", "baseline.pps"], "baseline-1.slice"),
        (
            "h265",
            ["sprop-vps", "sprop-sps", "sprop-pps"],
            ["", "h265-slices.sps", "h265-slices.pps"],
            "h265-slices-p.slice",
        ),
    ],
)
def test_parameter_sets_from_the_sdp_are_used(
    codec: str, names: list[str], sets: list[str], slice_: str
) -> None:
    encoded = [b64encode(corpus(name) if name else VPS).decode() for name in sets]
    values = encoded if len(names) == len(encoded) else [",".join(encoded)]
    fmtp = "; ".join(f"{name}={value}" for name, value in zip(names, values, strict=True))
    for known in ("", fmtp):
        meter = activity_meter_for(track(codec, known))
        assert meter is not None
        meter.skip = 0
        meter.classify(corpus(slice_), 0, len(corpus(slice_)))
        assert meter.pending == bool(known)


def corpus(name: str) -> bytes:
    return (Path(__file__).parents[4] / "fuzz/media/bitstream" / "corpus" / name).read_bytes()


def seed(name: str) -> bytes:
    return corpus(f"h265-slices{name}")


@pytest.mark.parametrize(
    "packed",
    [
        lambda nal: nal,
        lambda nal: fragment(1, 0x80)[:3] + nal[2:],
        lambda nal: aggregated(SEI, nal),
        lambda nal: b"\0\0\0\1" + nal,
    ],
    ids=["alone", "in parts", "together", "behind start codes"],
)
def test_activity_does_not_depend_on_the_packet_type(packed: Callable[[bytes], bytes]) -> None:
    meter = H265ActivityMeter()
    for payload in (aggregated(VPS, seed(".sps"), seed(".pps")), *[packed(seed("-p.slice"))] * 8):
        meter.classify(payload, 0, len(payload))
        if meter.pending:
            meter.add_frame_size(100)
    assert meter.take() == pytest.approx((8 * 100 * 2 ** (33 / 6), 8, 100 * 2 ** (33 / 6)))


def test_long_gop_is_sampled_at_even_distances() -> None:
    meter, samples = H265ActivityMeter(), []
    sets, p = aggregated(VPS, seed(".sps"), seed(".pps")), seed("-p.slice")
    for _ in range(2):
        for payload in (sets, IDR):
            meter.classify(payload, 0, len(payload))
        for number in range(1, 31):
            meter.classify(p, 0, len(p))
            if meter.pending:
                meter.add_frame_size(100)
                samples.append(number)
    assert samples == [*range(1, 31), *range(1, 31, 2)]


def test_activity_is_the_geometric_mean_times_the_number() -> None:
    meter = H265ActivityMeter()
    for payload in (aggregated(VPS, seed(".sps"), seed(".pps")), seed("-p.slice")):
        meter.classify(payload, 0, len(payload))
    for size in (10, 1000):
        meter.add_frame_size(size)
    assert meter.sampled == 2
    complexity, sampled, onset = meter.take()
    assert complexity == pytest.approx(2 * 100 * 2 ** (33 / 6))
    assert sampled == 2
    assert onset > 0
    assert meter.sampled == 0


def test_skipped_frames_are_recognised_by_their_first_bytes() -> None:
    slices, fragments, header, parts, _ = astuple(H265ActivityMeter.skippable)
    for kind in range(64):
        assert (kind << 1 in slices) == (0 < kind < 10)
        assert (fragment(kind, 0x80)[header] in parts) == (kind < 10)
    assert fragments == {fragment(1, 0)[0]}


def test_new_parameter_sets_replace_old_ones() -> None:
    meter = H265ActivityMeter()
    sets, p = (seed(".sps"), seed(".pps")), seed("-p.slice")
    meter.skip = 0
    for payload in (*sets, p):
        meter.classify(payload, 0, len(payload))
    assert meter.pending
    meter.add_frame_size(1)
    changes = ((sets[0][:20], False), (sets[0], True), (sets[1][:3], False), (sets[1], True))
    for payload, known in changes:
        meter.classify(payload, 0, len(payload))
        meter.skip = 0
        meter.classify(p, 0, len(p))
        assert meter.pending == known
        meter.pending = False


def test_reserved_slice_types_are_not_sampled() -> None:
    meter = H265ActivityMeter()
    assert meter.classify(b"\x1c\1\x80reserved", 0, 11) == OTHER
    assert (meter.skip, meter.pending) == (0, False)
