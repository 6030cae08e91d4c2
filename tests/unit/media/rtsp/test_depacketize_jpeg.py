"""Motion JPEG: pictures by libjpeg, in packets that are built here from RFC 2435."""

import io
import struct

import numpy as np
import pytest
from PIL import Image

from kilocam.core import Track
from kilocam.media.bitstream import jpeg_size, split_jpeg
from kilocam.media.codecs import rtp_picture_format
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, frame
from kilocam.media.rtsp.packetize_jpeg import packetize_jpeg
from kilocam.media.rtsp.sdp import parse_sdp


def picture(width: int = 64, **options: object) -> bytes:
    pixels = np.random.default_rng(1).integers(0, 256, (16, width, 3), np.uint8)
    file = io.BytesIO()
    Image.fromarray(pixels).save(file, "jpeg", **options)
    return file.getvalue()


def pixels_of(data: bytes) -> bytes:
    return Image.open(io.BytesIO(data)).tobytes()


def tables_of(data: bytes) -> list[bytes]:
    return [each[5:] for each in split_jpeg(data)[0] if each[1] == 0xDB]


def table_header(tables: bytes, precision: int = 0) -> bytes:
    return struct.pack(">xBH", precision, len(tables)) + tables


def payloads(
    data: bytes, q: int, first: bytes = b"", *, kind: int = 1, each: bytes = b""
) -> list[bytes]:
    segments, scan = split_jpeg(data)
    blocks = bytes(side // 8 & 255 for side in jpeg_size(segments))
    return [
        struct.pack(">IBB", at, kind, q)
        + blocks
        + each
        + (b"" if at else first)
        + scan[at : at + 99]
        for at in range(0, len(scan), 99)
    ]


def read(
    *pictures: list[bytes],
    extension: bytes = b"",
    fmtp: str = "",
    lost: int = -1,
    marks: bool = True,
) -> list[AccessUnit]:
    track = Track(
        index=0,
        media="video",
        codec="jpeg",
        payload_type=26,
        clock_rate=90_000,
        channels=1,
        rtp_channel=0,
        rtcp_channel=1,
        fmtp=fmtp,
    )
    packets: list[bytes] = []
    for number, parts in enumerate(pictures):
        for at, part in enumerate(parts):
            extra, marker = b"" if at else extension, marks and at == len(parts) - 1
            head = (0x90 if extra else 0x80, 26 | marker << 7, len(packets), number * 9000, 7)
            packets.append(frame(0, struct.pack(">BBHII", *head) + extra + part))
    reader = AccessUnitReader([track])
    return reader.feed(b"".join(p for n, p in enumerate(packets) if n != lost)) + reader.flush()


@pytest.mark.parametrize(
    ("q", "quality"), [(0, 1), (1, 1), (30, 30), (75, 75), (99, 99), (100, 99)]
)
def test_quirk_36_any_quality_gives_its_tables(q: int, quality: int) -> None:
    sent = picture(quality=quality)
    (unit,) = read(payloads(sent, q))
    assert (pixels_of(unit.data), unit.key, unit.damaged) == (pixels_of(sent), True, False)


@pytest.mark.parametrize("q", [128, 200, 255])
def test_quirk_36_tables_in_the_packets_have_any_number(q: int) -> None:
    sent = picture(quality=83, subsampling="4:2:2")
    (unit,) = read(payloads(sent, q, table_header(b"".join(tables_of(sent))), kind=0))
    assert pixels_of(unit.data) == pixels_of(sent)


def test_quirk_36_one_table_serves_all_components() -> None:
    sent = picture(qtables=[list(range(1, 65))])
    (unit,) = read(payloads(sent, 255, table_header(tables_of(sent)[0])))
    assert pixels_of(unit.data) == pixels_of(sent)


def test_tables_of_16_bits() -> None:
    sent = picture()
    luma, chroma = tables_of(sent)
    (unit,) = read(payloads(sent, 255, table_header(struct.pack(">64H", *luma) + chroma, 1)))
    assert pixels_of(unit.data) == pixels_of(sent)


@pytest.mark.parametrize(("q", "count"), [(128, 2), (255, 1)])
def test_omitted_tables_are_those_sent_before(q: int, count: int) -> None:
    sent = picture()
    full, short = (payloads(sent, q, table_header(t)) for t in (b"".join(tables_of(sent)), b""))
    assert [pixels_of(unit.data) for unit in read(short, full, short)] == [pixels_of(sent)] * count


def test_restart_markers() -> None:
    sent = picture(quality=75, restart_marker_blocks=1)
    (unit,) = read(payloads(sent, 75, kind=65, each=b"\0\1\xff\xff"))
    assert pixels_of(unit.data) == pixels_of(sent)


@pytest.mark.parametrize("replay", [b"", b"\xab\xac\x00\x09" + bytes(12)])
def test_onvif_extension_gives_the_size(replay: bytes) -> None:
    sent = picture(2560, quality=20)
    header = next(each for each in split_jpeg(sent)[0] if each[1] == 0xC0)
    parts = [each[:6] + bytes(2) + each[8:] for each in payloads(sent, 20)]
    (unit,) = read(parts, extension=replay + b"\xff\xd8\x00\x05" + header + b"\xff")
    assert pixels_of(unit.data) == pixels_of(sent)
    assert rtp_picture_format("jpeg", unit.parameter_sets).display_size == (2560, 16)


def test_sdp_gives_a_size_that_packets_cannot_hold() -> None:
    (medium,) = parse_sdp(b"m=video 0 RTP/AVP 26\na=x-dimensions:2560,16\n").media
    sent = picture(2560, quality=20)
    (unit,) = read(payloads(sent, 20), fmtp=medium.fmtp)
    assert pixels_of(unit.data) == pixels_of(sent)


def test_loss_damages_only_its_picture() -> None:
    parts = payloads(picture(quality=75), 75)
    count = len(parts)
    for lost, damaged in ((count, []), (count + 1, [True]), (2 * count - 1, [True])):
        units = read(parts, parts, parts, lost=lost)
        assert [unit.damaged for unit in units] == [False, *damaged, False]


def test_pictures_end_without_a_marker_bit() -> None:
    parts = payloads(picture(quality=75), 75)
    assert read(parts, parts, marks=False) == read(parts, parts)


def test_huge_picture_has_no_format() -> None:
    assert rtp_picture_format("jpeg", (b"\xff\xc0\x00\x11\x08\xff\xff\xff\xff\x03",)) is None


@pytest.mark.parametrize(
    ("options", "is_extended"),
    [
        ({}, False),
        ({"restart_marker_blocks": 2}, False),
        ({"width": 2560}, True),
        ({"width": 61}, True),
        ({"optimize": True}, True),
        ({"subsampling": "4:4:4"}, True),
    ],
)
def test_packetised_pictures_come_back(options: dict[str, object], is_extended: bool) -> None:
    sent = picture(**options)
    extension, parts = packetize_jpeg(sent, 300)
    (unit,) = read(parts, extension=extension)
    assert (pixels_of(unit.data), bool(extension)) == (pixels_of(sent), is_extended)
