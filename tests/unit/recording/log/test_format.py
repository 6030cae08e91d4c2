import pytest
from tests.fakes.pieces import GATE, piece, session

from kilocam.core import CameraKey, Gap, GapCause, PieceFlag
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    HeaderTemplate,
    RecordKind,
    gap_of,
    gap_payload,
    pack_piece,
    pack_record,
    payload_matches,
    piece_of,
    session_of,
    session_payload,
    unpack_header,
)


def test_piece_survives_packing() -> None:
    stored = piece(
        keyed=True, complexity=1.25e9, sampled=7, flags=PieceFlag.LOST | PieceFlag.DISCONTINUITY
    )
    header = unpack_header(pack_piece(HeaderTemplate(GATE, 5, 1), 99, stored))
    assert piece_of(header, stored.payload) == stored
    assert (header.sequence, header.epoch, header.key) == (99, 5, GATE)
    assert header.length == header.header_length + len(stored.payload)
    assert payload_matches(header, stored.payload)
    assert not payload_matches(header, stored.payload[:-1] + b"?")


def test_session_survives_packing_with_binary_sdp() -> None:
    stored = session()
    assert session_of(session_payload(stored)) == stored


def test_gap_survives_packing() -> None:
    gap = Gap(start_us=5, end_us=9, cause=GapCause.DISK_FULL, detail='no "room"')
    assert gap_of(gap_payload(gap)) == gap


def test_unknown_gap_cause_is_kept_in_the_detail() -> None:
    payload = gap_payload(Gap(start_us=5, end_us=9, cause=GapCause.SILENT, detail="x"))
    gap = gap_of(payload.replace(b"silent", b"eclipse"))
    assert gap == Gap(start_us=5, end_us=9, cause=GapCause.UNKNOWN, detail="eclipse: x")


@pytest.mark.parametrize("at", [0, 4, 5, 8, 16, 40, 100, 150, 156, 160])
def test_changed_header_is_refused(at: int) -> None:
    header = bytearray(pack_piece(HeaderTemplate(GATE, 5, 1), 99, piece()))
    header[at] ^= 1
    with pytest.raises(FormatError):
        unpack_header(bytes(header))


def test_newer_header_version_is_refused() -> None:
    header = bytearray(pack_piece(HeaderTemplate(GATE, 5, 1), 99, piece()))
    header[4] = 2
    with pytest.raises(FormatError, match="version 2"):
        unpack_header(bytes(header))


def test_incomplete_header_is_refused() -> None:
    header = pack_piece(HeaderTemplate(GATE, 5, 1), 99, piece())
    for length in range(len(header)):
        with pytest.raises(FormatError):
            unpack_header(header[:length])


@pytest.mark.parametrize("payload", [b"", b"{}", b"[]", b"\xff", b'{"tracks": 3}', b"null"])
def test_invalid_session_and_gap_payloads_are_refused(payload: bytes) -> None:
    with pytest.raises(FormatError):
        session_of(payload)
    with pytest.raises(FormatError):
        gap_of(payload)


def test_file_record_has_no_camera() -> None:
    header = unpack_header(pack_record(HeaderTemplate(None, 3, 0), RecordKind.MARK, 7, b"12345678"))
    assert (header.tenant, header.camera, header.kind) == ("", "", RecordKind.MARK)


def test_longest_ids_fit_into_a_header() -> None:
    key = CameraKey(tenant="t" * 63, camera="c" * 63)
    assert unpack_header(pack_piece(HeaderTemplate(key, 1, 1), 1, piece(key))).key == key
