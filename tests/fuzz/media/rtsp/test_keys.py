"""Mutated keys and packets: a key or our own error, and never a key in the description."""

import base64
import contextlib

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.media.rtsp import RemoteProtocolError, SrtpCipher, SrtpKey, build_mikey
from kilocam.media.rtsp.mikey import parse_mikey
from kilocam.media.rtsp.sdp_keys import remove_keys

KEY = SrtpKey(material=bytes(range(30)), mki=b"\0\0\0\1", rollovers=((7, 1),))
MIKEY = build_mikey(KEY, random=bytes(20), wall_us=0)
SDP = (
    f"v=0\r\nm=video 0 RTP/SAVP 96\r\na=key-mgmt:mikey {MIKEY}\r\na=control:a\r\n"
    "m=audio 0 RTP/SAVP 0\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:"
    f"{base64.b64encode(KEY.material).decode()}|2^20|1:4\r\na=control:b\r\n"
).encode()
EDITS = st.lists(
    st.tuples(st.integers(0, 400), st.integers(0, 3), st.binary(max_size=3)), max_size=4
)


def mutated(seed: bytes, edits: list[tuple[int, int, bytes]]) -> bytes:
    data = bytearray(seed)
    for at, cut, new in edits:
        data[at % len(seed) : at % len(seed) + cut] = new
    return bytes(data)


@given(EDITS)
@settings(max_examples=150, deadline=None)
def test_mikey_gives_a_usable_key_or_a_protocol_error(edits: list[tuple[int, int, bytes]]) -> None:
    with contextlib.suppress(RemoteProtocolError):
        key = parse_mikey(base64.b64encode(mutated(base64.b64decode(MIKEY), edits)).decode())
        assert SrtpCipher(key, sending=False).decrypt(b"\x80" * 40) is None


@given(EDITS, st.booleans())
@settings(max_examples=100, deadline=None)
def test_description_loses_its_key_lines(edits: list[tuple[int, int, bytes]], prefer: bool) -> None:
    sdp, _ = remove_keys(mutated(SDP, edits), prefer_srtp=prefer)
    assert not any(line.startswith((b"a=crypto:", b"a=key-mgmt:")) for line in sdp.split(b"\n"))


@given(st.binary(max_size=80))
@settings(max_examples=60, deadline=None)
def test_garbage_is_never_decrypted(data: bytes) -> None:
    assert SrtpCipher(KEY, sending=False).decrypt(data) is None
