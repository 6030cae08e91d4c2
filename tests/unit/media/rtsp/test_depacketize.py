import pytest

from kilocam.media.rtsp.depacketize import RawDepacketizer, UnitKind, format_parameters

OPUS_20_MS, OPUS_TOO_LONG = b"\xf8body", b"\xfb\x07body"


@pytest.mark.parametrize(
    ("fmtp", "found"),
    [
        ("a=1;b=64001f", {"a": "1", "b": "64001f"}),
        ("96 packetization-mode=1; Config=1408;", {"packetization-mode": "1", "config": "1408"}),
        ("sprop-parameter-sets=Z00=,aO4=", {"sprop-parameter-sets": "Z00=,aO4="}),
        ("", {}),
        (" ; ;;", {}),
        ("96", {"96": ""}),
    ],
)  # fmt: skip
def test_format_parameters_are_parsed(fmtp: str, found: dict[str, str]) -> None:
    assert format_parameters(fmtp) == found


def test_packets_of_an_unknown_codec_are_units() -> None:
    sound = RawDepacketizer(3, key=True)
    (unit,) = sound.push(b"ulaw", 160, marker=False, lost=2)
    assert (unit.track, unit.kind, unit.ts, unit.units) == (3, UnitKind.RAW, 160, (b"ulaw",))
    assert unit.key
    assert not unit.damaged
    picture = RawDepacketizer(0, key=False)
    assert picture.push(b"hevc", 0, marker=True, lost=1)[0].damaged
    assert picture.push(b"", 0, marker=True, lost=0) == []
    assert picture.settle() == picture.flush() == []


@pytest.mark.parametrize("kind", [UnitKind.PCMU, UnitKind.PCMA])
def test_g711_packets_are_units(kind: UnitKind) -> None:
    reader = RawDepacketizer(2, key=True, kind=kind)
    units = reader.push(b"\x7f" * 160, 480, marker=True, lost=0)
    units += reader.push(b"\xff", 640, marker=False, lost=0)
    assert [(u.track, u.kind, u.ts, u.units) for u in units] == [
        (2, kind, 480, (b"\x7f" * 160,)),
        (2, kind, 640, (b"\xff",)),
    ]
    assert all(unit.key and not unit.damaged for unit in units)
    assert reader.settle() == reader.flush() == []


def test_packet_loss_damages_no_audio_unit() -> None:
    (unit,) = RawDepacketizer(1, key=True, kind=UnitKind.OPUS).push(
        OPUS_20_MS, 960, marker=False, lost=3
    )
    assert unit.key
    assert not unit.damaged


def test_invalid_opus_packet_is_damaged() -> None:
    reader = RawDepacketizer(1, key=True, kind=UnitKind.OPUS)
    (unit,) = reader.push(OPUS_TOO_LONG, 0, marker=False, lost=0)
    assert unit.damaged
    # To G.711 every byte is sound.
    (unit,) = RawDepacketizer(1, key=True, kind=UnitKind.PCMA).push(
        OPUS_TOO_LONG, 0, marker=False, lost=0
    )
    assert not unit.damaged


@pytest.mark.parametrize("kind", [UnitKind.PCMU, UnitKind.OPUS])
def test_empty_packet_gives_no_unit(kind: UnitKind) -> None:
    assert RawDepacketizer(1, key=True, kind=kind).push(b"", 0, marker=True, lost=0) == []
