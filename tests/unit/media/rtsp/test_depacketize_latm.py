"""AAC in LATM, as older ONVIF cameras send it."""

import pytest

from kilocam.media.bitstream import BitstreamError, parse_stream_mux
from kilocam.media.bitstream.bit_reader import BitWriter
from kilocam.media.codecs import AudioDecoder, aac_format_for, rtp_audio_format, silent_frame
from kilocam.media.rtsp import AccessUnit, UnitKind
from kilocam.media.rtsp.depacketize_latm import LatmDepacketizer, latm_config

MUX = "400028103fc0"
"""AAC-LC of 16 kHz and one channel, one frame an element."""
FRAME, OTHER = b"a" * 300, b"b" * 20


def stream_mux(bits: BitWriter, frames: int = 1) -> None:
    for size, value in (
        (1, 0),
        (1, 1),
        (6, frames - 1),
        (4, 0),
        (3, 0),
        (5, 2),
        (4, 8),
        (4, 1),
        (3, 0),
        (3, 0),
        (8, 255),
        (1, 0),
        (1, 0),
    ):
        bits.u(size, value)


def element(*frames: bytes, in_band: str = "") -> bytes:
    """An AudioMuxElement; `in_band`: it brings its configuration, or keeps it."""
    bits = BitWriter()
    if in_band:
        bits.u(1, in_band == "same")
    if in_band == "new":
        stream_mux(bits, len(frames))
    for frame in frames:
        for _ in range(len(frame) // 255):
            bits.u(8, 255)
        bits.u(8, len(frame) % 255)
        bits.u(8 * len(frame), int.from_bytes(frame, "big"))
    return bits.to_bytes()


def read(fmtp: str, *packets: tuple[bytes, int, bool], lost: int = 0) -> list[AccessUnit]:
    reader = LatmDepacketizer(1, fmtp, 16_000)
    units = [
        unit
        for data, ts, marker in packets
        for unit in reader.push(data, ts, marker=marker, lost=lost)
    ]
    assert reader.settle() == []
    return units + reader.flush()


def test_latm_config_comes_from_the_sdp() -> None:
    bits = BitWriter()
    stream_mux(bits)
    assert bits.to_bytes().hex() == MUX
    assert latm_config(f"cpresent=0;config={MUX}") == b"\x14\x08"
    assert (
        latm_config("cpresent=0;config=40") == latm_config("config=xyz") == latm_config("") == b""
    )


def test_latm_frames_have_their_timestamps() -> None:
    fmtp = f"96 profile-level-id=15;object=2;cpresent=0;config={MUX}"
    whole = element(FRAME)
    units = read(
        fmtp, (whole[:100], 0, False), (whole[100:], 0, True), (element(OTHER), 1024, True)
    )
    assert [(unit.ts, unit.units) for unit in units] == [(0, (FRAME,)), (1024, (OTHER,))]
    assert [unit.parameter_sets for unit in units] == [(b"\x14\x08",), ()]
    assert all(unit.kind == UnitKind.AAC and unit.key for unit in units)


def test_latm_elements_may_have_a_config() -> None:
    units = read(
        "",
        (element(OTHER, in_band="same"), 0, True),
        (element(FRAME, OTHER, in_band="new"), 0, True),
        (element(OTHER, FRAME, in_band="same"), 2048, True),
    )
    assert [unit.ts for unit in units] == [0, 1024, 2048, 3072]
    assert [unit.units[0] for unit in units] == [FRAME, OTHER, OTHER, FRAME]


def test_latm_element_with_a_lost_packet_is_dropped() -> None:
    whole = element(FRAME)
    fmtp = f"cpresent=0;config={MUX}"
    assert read(fmtp, (whole[:100], 0, False), (whole[150:], 0, True), lost=1) == []
    assert read(fmtp, (b"\xff\xff", 0, True)) == []


@pytest.mark.parametrize("text", ["c0", "48", "4002", "401028103fc0"])
def test_unsupported_latm_is_refused(text: str) -> None:
    with pytest.raises(BitstreamError):
        parse_stream_mux(bytes.fromhex(text))


@pytest.mark.parametrize("text", ["40002310", "40002310adca00"])
def test_quirk_33_latm_configuration_may_end_early(text: str) -> None:
    assert parse_stream_mux(bytes.fromhex(text)).audio.sample_rate == 48_000


def test_latm_audio_is_decodable() -> None:
    entry = rtp_audio_format(
        "mp4a-latm", rate=16_000, channels=1, config=latm_config(f"config={MUX}")
    )
    assert entry is not None
    decoder = AudioDecoder(entry, 16_000)
    silence = silent_frame(aac_format_for(16_000, 1))
    units = read(
        f"cpresent=0;config={MUX}", *((element(silence), n * 1024, True) for n in range(8))
    )
    decoded = [part for unit in units for part in decoder.decode(unit.units[0], unit.ts)]
    assert sum(len(part.pcm) for part in decoded + decoder.finish()) == 8 * 1024
