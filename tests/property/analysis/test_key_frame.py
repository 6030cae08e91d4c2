"""The compiled reader of key frames gives the first picture of the general reader, or nothing."""

import base64
import random
import struct
from dataclasses import replace

import pytest
from tests.fakes.key_frames import encode_key_frame, random_picture
from tests.fakes.pieces import START_US, piece, session, track

from kilocam.analysis.picture_reader import _encoded_pictures, usual_key_frame
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import PieceFlag
from kilocam.core.compiled import load_compiled
from kilocam.media.rtsp.packetize import packetize_h264

pytestmark = pytest.mark.skipif(
    load_compiled("kilocam.analysis._key_frame").module is None, reason="not compiled"
)
SETS, UNITS = encode_key_frame(random_picture(0, 48, 48), "slices=2:qp=35")
OTHER_SETS, _ = encode_key_frame(random_picture(0, 32, 32), "cqm=jvt")
SLICES = UNITS[-2:]
SOUND = b"$\2\0\3abc"


def packets_of(choose: random.Random, ts: int) -> list[bytearray]:
    """A key frame, and perhaps the next picture."""
    before = choose.choice([[], SETS, SETS[1:], [b"\x09\x10", *SETS, *SETS, b"\x06\x05\x80"]])
    pictures = [[*before, *SLICES], [b"\x41\x9a\x01"]][: choose.randint(1, 2)]
    sequence, packets = choose.choice([7, 65533]), []
    for number, nals in enumerate(pictures):
        payloads = packetize_h264(nals, choose.choice([60, 1400]))
        for left, payload in zip(reversed(range(len(payloads))), payloads, strict=True):
            second, sequence = 96 if left else 224, (sequence + 1) % 2**16
            rtp = struct.pack(">BBHII", 0x80, second, sequence, (ts + number) % 2**32, 5) + payload
            packets.append(bytearray(b"$\0" + len(rtp).to_bytes(2, "big") + rtp))
    return packets


def damage(choose: random.Random, packets: list[bytearray]) -> None:
    at = choose.randrange(len(packets))
    packet = packets[at]
    match choose.randrange(6):
        case 0:
            packets.insert(choose.randrange(len(packets)), packet.copy())
        case 1 if len(packets) > 1:
            del packets[at]
        case 2:
            packet[5] ^= 0x80
        case 3:
            start = choose.randrange(16, len(packet))
            packet[start : start + 3] = b"\0\0\1"[: len(packet) - start]
        case _:
            packet[choose.choice([*range(19), 16, 16, 17, 17])] ^= 1 << choose.randrange(8)


def random_footage(choose: random.Random, faults: int) -> StoredPieces:
    ts = choose.choice([9000, 2**32 - 1, 2**33])
    packets = packets_of(choose, ts)
    for _ in range(faults):
        damage(choose, packets)
    sprop = b",".join(map(base64.b64encode, choose.choice([SETS, SETS[::-1], OTHER_SETS])))
    video = replace(track(), fmtp=f"sprop-parameter-sets={sprop.decode()}")
    cut = choose.choice([len(packets), choose.randint(1, len(packets))])
    earlier = choose.choice([b"", SOUND])
    first = piece(keyed=True, payload=earlier + SOUND.join(packets[:cut]))
    first = first._replace(media_ts=ts - 9000 * bool(earlier), key_offset=len(earlier))
    pieces = [first._replace(key_us=START_US + 100_000 * bool(earlier))]
    if rest := packets[cut:]:
        flags = choose.choice(list(PieceFlag)) if faults else PieceFlag.NONE
        later = piece(wall_us=START_US + 100_077, payload=b"".join(rest), flags=flags)
        pieces.append(later._replace(media_ts=ts + (rest[0][11] != ts % 256)))
    return [(replace(session(), tracks=(video,)), each) for each in pieces]


def test_usual_key_frames_are_read() -> None:
    choose = random.Random(1)
    for _ in range(200):
        footage = random_footage(choose, 0)
        assert usual_key_frame(footage) == next(_encoded_pictures(footage))


def test_damaged_key_frames_are_read_alike_or_refused() -> None:
    choose, read_count = random.Random(2), 0
    for _ in range(4000):
        footage = random_footage(choose, choose.randint(1, 2))
        if (found := usual_key_frame(footage)) is not None:
            read_count += 1
            assert found == next(_encoded_pictures(footage))
    assert 100 < read_count < 2000
