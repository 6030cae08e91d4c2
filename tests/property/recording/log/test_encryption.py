"""An encrypted record gives back its own bytes, and nothing after any change."""

import zlib

from blake3 import blake3
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.pieces import GATE, piece

from kilocam.recording.log import RecordCipher
from kilocam.recording.log.format import HeaderTemplate, pack_piece, payload_matches, unpack_header
from kilocam.recording.log.scratch_key import ScratchKey

SECRET = bytes(range(32))


class OneKey:
    def writing_key(self, _tenant):
        return 7, SECRET

    def find(self, _tenant, _key_id):
        return SECRET


CIPHER = RecordCipher(OneKey(), encrypts=True)


def plain_header(payload: bytes) -> bytes:
    return pack_piece(HeaderTemplate(GATE, 1, 1), 5, piece(payload=payload))


@given(st.binary(max_size=300))
def test_record_decrypts_as_the_format_page_says(payload: bytes) -> None:
    packed, stored = CIPHER.encrypt(plain_header(payload), payload)
    header = unpack_header(packed)
    assert payload_matches(header, stored)
    assert CIPHER.decrypt(header, packed + stored)[1] == plain_header(payload) + payload
    key = blake3(packed[:8] + packed[12:96] + packed[148:-4], key=SECRET).digest()
    assert AESGCM(key).decrypt(packed[104:116], stored, None) == payload
    assert CIPHER.encrypt(plain_header(payload), payload)[1] != stored


@given(st.sampled_from([*range(12, 96), *range(104, 116), *range(152, 163), *range(167, 187)]))
def test_changed_record_with_a_repaired_checksum_is_damaged(at: int) -> None:
    packed, stored = CIPHER.encrypt(plain_header(b"face"), b"face")
    changed = bytearray(packed + stored)
    changed[at] ^= 1
    changed[163:167] = zlib.crc32(changed[:163]).to_bytes(4, "little")
    header, record = CIPHER.decrypt(unpack_header(bytes(changed)), bytes(changed))
    assert len(record) == header.header_length
    assert not payload_matches(header, b"")


@given(st.binary(max_size=100), st.integers(0, 100), st.integers(0, 1 << 40))
def test_scratch_file_is_read_from_any_offset(data: bytes, skip: int, offset: int) -> None:
    key = ScratchKey()
    assert key.apply(key.apply(data, offset)[skip:], offset + skip) == data[skip:]
