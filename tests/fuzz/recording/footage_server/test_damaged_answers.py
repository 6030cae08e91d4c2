"""Damaged answers of another machine are read or refused, never another error."""

import random
from contextlib import suppress
from pathlib import Path

from tests.fakes.pieces import GATE

from kilocam.recording.footage_server.errors import FootageServerError
from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.footage_map import FootageMap, HeldFootage
from kilocam.recording.footage_server.protocol import decode_line
from kilocam.recording.log import IndexEntry

WORDS = [b"null", b"[]", b"{}", b"-1", b"1e999", b"NaN", b'"x"', b"true", b",", b"0.5"]


def damaged(data: bytes, chance: random.Random) -> bytes:
    changed = bytearray(data)
    for _ in range(chance.randint(1, 2)):
        at = chance.randrange(len(changed))
        changed[at : at + chance.randrange(5)] = chance.choice([*WORDS, chance.randbytes(1)])
    return bytes(changed)


def test_damaged_lists_of_files() -> None:
    entries = [IndexEntry(*range(9))]
    file = frames.ListedFile(path=Path("a"), epoch=1234, entries=entries, records={1234: b"gap"})
    answer, chance = frames.files_to_frame([file], 1234), random.Random(1)
    head = answer.encode()[frames.PREFIX.size : -len(answer.body)]
    for _ in range(10_000):
        with suppress(FootageServerError):
            frames.frame_lengths(chance.randbytes(frames.PREFIX.size), frames.MAX_ANSWER_BYTES)
        with suppress(FootageServerError):
            frames.files_of(frames.Frame(decode_line(damaged(head, chance)), answer.body).checked())


def test_damaged_maps() -> None:
    held = HeldFootage(first_us=1000, last_us=None, spans=((1000, 2000), (3000, None)))
    encoded, chance = FootageMap.of({GATE: held}, 4000).encoded, random.Random(1)
    for _ in range(10_000):
        with suppress(FootageServerError):
            FootageMap.decode(damaged(encoded, chance), 4000).spans(GATE, 0, 5000)
