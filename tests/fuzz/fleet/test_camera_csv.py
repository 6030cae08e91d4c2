"""Damaged camera lists give rows or a refusal, never another error."""

import random
from contextlib import suppress

from kilocam.fleet import InvalidField, read_camera_csv

TEXT = 'Cameras\r\nName;URL;Groups\r\n"Tür; ""A""";rtsp://h/1;a, b\r\n;;\r\nHof;rtsp://h/2\r\n'


def test_damaged_lists_are_read_or_refused():
    chance = random.Random(1)
    for _ in range(3000):
        data = bytearray(TEXT.encode(chance.choice(["utf-8", "utf-8-sig"])))
        for _ in range(chance.randint(1, 4)):
            at = chance.randrange(len(data))
            data[at : at + chance.randrange(4)] = chance.randbytes(chance.randrange(4))
        with suppress(InvalidField):
            assert all(line > 1 for line in read_camera_csv(bytes(data)))
