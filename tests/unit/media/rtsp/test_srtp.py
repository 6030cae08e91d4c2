"""SRTP keys in descriptions and SETUP, and the cipher."""

import base64
import struct
from dataclasses import replace

import pytest
from tests.unit.media.rtsp.conftest import SDP, ScriptedCamera

from kilocam.media.rtsp import (
    Failed,
    Handshake,
    Playing,
    SrtpCipher,
    SrtpKey,
    TransportRequest,
    build_mikey,
    parse_key_header,
    parse_url,
    receiver_report,
)
from kilocam.media.rtsp.mikey import SrtpSuite, parse_mikey
from kilocam.media.rtsp.sdp_keys import remove_keys
from kilocam.media.rtsp.transport import parse_ports

KEY = SrtpKey(material=bytes(range(30)))
INLINE = base64.b64encode(KEY.material).decode()
MIKEY = build_mikey(KEY, random=bytes(20), wall_us=0)
SECURE = SDP.replace("RTP/AVP", "RTP/SAVP")
ONVIF_EXAMPLE = (
    "AQAFAP1td9ABAADCD1UcAAAAAAoAAdOOGc75XD0BAAAAGAABAQEBEAIBAQMBFAcBAQgBAQoBAQsBCgAAACcAIQAe"
    "30C59UrClE0e27UP5h/Wty9UL8+dfzg+2ttmmo3kBAAAAC8A"
)
"""From ONVIF's streaming specification."""


def rtp(seq: int, size: int = 100) -> bytes:
    return struct.pack(">BBHII", 0x80, 96, seq & 0xFFFF, 0, 7) + bytes(size)


def camera_with(sdp: str) -> ScriptedCamera:
    transport = TransportRequest(secret=b"random")
    camera = ScriptedCamera(Handshake("rtsps://camera/live", cnonce="c", transport=transport))
    camera.will_answer("DESCRIBE", "200 OK", body=sdp)
    return camera


def test_mikey_of_the_onvif_specification_is_read() -> None:
    key = parse_mikey(ONVIF_EXAMPLE)
    assert (key.suite, key.mki) == (SrtpSuite.AES_80, b"\0\0\0\x2f")
    assert key.rollovers == ((0xC20F551C, 0),)
    assert key.material.startswith(bytes.fromhex("df40b9f5"))


@pytest.mark.parametrize("suite", SrtpSuite)
@pytest.mark.parametrize("mki", [b"", b"\0\0\0\1"], ids=["plain", "mki"])
def test_quirk_19_packets_are_decrypted_with_and_without_mki(suite: SrtpSuite, mki: bytes) -> None:
    key = SrtpKey(suite=suite, material=bytes(range(suite.material_bytes)), mki=mki)
    assert parse_mikey(build_mikey(key, random=bytes(20), wall_us=0)) == key
    sender, receiver = SrtpCipher(key, sending=True), SrtpCipher(key, sending=False)
    for packet in (rtp(1), rtp(2, 10_000), receiver_report()):
        encrypted = sender.encrypt(packet)
        assert encrypted is not None
        assert (
            receiver.decrypt(encrypted[:20] + bytes([encrypted[20] ^ 1]) + encrypted[21:]) is None
        )
        assert receiver.decrypt(encrypted) == packet
        assert receiver.decrypt(encrypted) is None


def test_mki_stands_before_the_tag() -> None:
    """RFC 3711 section 3.1."""
    plain = SrtpCipher(KEY, sending=True).encrypt(rtp(1)) or b""
    marked = SrtpCipher(replace(KEY, mki=b"MKI!"), sending=True).encrypt(rtp(1))
    assert marked == plain[:-10] + b"MKI!" + plain[-10:]


def test_shared_stream_is_joined_after_its_numbers_have_wrapped() -> None:
    sender = SrtpCipher(KEY, sending=True)
    last = [sender.encrypt(rtp(seq)) or b"" for seq in range(0, 180_001, 20_000)][-1]
    assert SrtpCipher(KEY, sending=False).decrypt(last) is None
    late = SrtpCipher(replace(KEY, rollovers=((7, 2),)), sending=False)
    assert late.decrypt(last) == rtp(180_000)
    assert late.decrypt(sender.encrypt(rtp(180_001)) or b"") == rtp(180_001)


@pytest.mark.parametrize(
    "sdp",
    [
        f"{SECURE}a=key-mgmt:mikey {MIKEY}\r\n",
        SECURE.replace("m=", f"a=key-mgmt:mikey {MIKEY}\r\nm=", 1),
        f"{SECURE}a=crypto:1 F8_128_HMAC_SHA1_80 inline:{INLINE}\r\n"
        f"a=crypto:2 AES_CM_128_HMAC_SHA1_80 inline:{INLINE}|2^31\r\nk=base64:{INLINE}\r\n",
    ],
    ids=["mikey", "session level", "crypto"],
)
def test_key_is_taken_out_of_the_description(sdp: str) -> None:
    camera = camera_with(sdp)
    playing = camera.play()
    assert isinstance(playing, Playing)
    assert playing.sdp == SDP.encode()
    assert playing.srtp[0].camera_keys[0] == KEY
    assert "RTP/SAVP/TCP" in camera.requests[2]
    assert repr(KEY.material) not in repr(playing)


def test_crypto_line_may_name_an_mki() -> None:
    sdp = f"{SECURE}a=crypto:1 AES_CM_128_HMAC_SHA1_32 inline:{INLINE}|2^20|258:4\r\n"
    key = remove_keys(sdp.encode(), prefer_srtp=False)[1]["t1"].key
    assert key == replace(KEY, suite=SrtpSuite.AES_32, mki=b"\0\0\1\2")


@pytest.mark.parametrize("prefer_srtp", [True, False])
def test_medium_in_both_forms_is_set_up_once(*, prefer_srtp: bool) -> None:
    both = f"{SDP}{SECURE.removeprefix('v=0')[2:]}a=key-mgmt:mikey {MIKEY}\r\n"
    sdp, protections = remove_keys(both.encode(), prefer_srtp=prefer_srtp)
    assert sdp.count(b"m=video") == 1
    assert bool(protections) == prefer_srtp


def test_quirk_19_refused_key_is_sent_again_with_an_mki() -> None:
    camera = camera_with(f"{SECURE}a=key-mgmt:mikey {MIKEY}\r\n")
    camera.will_answer("SETUP", "463 Key management failure")
    playing = camera.play()
    assert isinstance(playing, Playing)
    keys = [parse_key_header(request) for request in camera.requests[2:4]]
    assert [len(key.mki) for key in keys if key] == [0, 4]
    assert keys[1] in playing.srtp[0].camera_keys


def test_key_is_sent_twice_at_most() -> None:
    camera = camera_with(SECURE)
    camera.will_answer("SETUP", "463 Key management failure", times=9)
    assert isinstance(camera.play(), Failed)
    assert len(camera.requests) == 4


def test_unusable_key_is_reported_without_the_key() -> None:
    failed = camera_with(f"{SECURE}a=crypto:1 F8_128_HMAC_SHA1_80 inline:{INLINE}\r\n").play()
    assert isinstance(failed, Failed)
    assert "F8_128" in failed.text
    assert INLINE not in failed.text


def test_options_are_no_part_of_the_path_or_the_password() -> None:
    url = parse_url("rtsps://u:a#tunnel=b@h/p#1?q#sha256=AB:CD#tunnel=ws")
    assert (url.wire, url.fingerprint, url.tunnel_path) == ("rtsps://h/p#1?q", "abcd", "/ws")
    assert url.credentials is not None
    assert url.credentials.password == "a#tunnel=b"


@pytest.mark.parametrize(
    ("text", "ports"),
    [("server_port=6-7", (6, 7)), ("Server_Port = 6;x", (6, 7)), ("server_port=0-0", None),
     ("server_port=99999", None), ("client_port=6-7", None)],
)  # fmt: skip
def test_server_ports_are_optional(text: str, ports: tuple[int, int] | None) -> None:
    assert parse_ports(text, "server_port") == ports
