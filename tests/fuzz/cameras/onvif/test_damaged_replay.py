"""A replay with changed bytes raises only `ReplayFailed`, and its pieces fit into records."""

import contextlib
import random

from tests.fakes.pieces import GATE, START_US, session
from tests.fakes.replay_packets import KEY_FRAME, OTHER_FRAME, VIDEO, replay_packet

from kilocam.cameras.onvif.card.anchors import Seam
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.card.frames import ReplayFrameReader
from kilocam.cameras.onvif.card.pieces import LatePieceBuilder
from kilocam.recording.log.format import HeaderTemplate, pack_piece

WIRE = b"".join(
    replay_packet(n, n * 9000, START_US + n * 100_000, OTHER_FRAME if n % 4 else KEY_FRAME)
    for n in range(12)
)


def test_changed_bytes_raise_only_replay_failed():
    rng = random.Random(1)
    for _ in range(1000):
        wire = bytearray(WIRE)
        for _ in range(rng.randrange(1, 12)):
            at = rng.randrange(len(wire))
            wire[at : at + rng.choice((0, 1, 1, 1, 1, 5))] = rng.randbytes(1)
        seams = Seam.by_clock(START_US, 0), Seam.by_clock(START_US + 1_000_000, 0)
        reader, builder = ReplayFrameReader([VIDEO]), LatePieceBuilder(session(), *seams)
        with contextlib.suppress(ReplayFailed):
            frames = reader.feed(bytes(wire)) + reader.finish()
            for piece in [made for each in frames for made in builder.add(each)] + builder.finish():
                pack_piece(HeaderTemplate(GATE, 1, 1), 1, piece)
