"""A damaged value of the bucket is read or refused, and raises no other error."""

import random
import zlib
from contextlib import suppress

from tests.fakes.machines import report

from kilocam.fleet.machines import MachineReport


def test_damaged_values_are_read_or_refused():
    chance, packed = random.Random(1), report(labels=("site=a",)).pack()
    for is_inside in (True, False) * 500:
        data = bytearray(zlib.decompress(packed) if is_inside else packed)
        at = chance.randrange(len(data))
        data[at : at + chance.randrange(4)] = chance.randbytes(chance.randrange(4))
        with suppress(ValueError):
            assert MachineReport.unpack(zlib.compress(data) if is_inside else bytes(data)).pack()


def test_fields_of_a_newer_version_are_ignored():
    assert MachineReport.unpack(zlib.compress(b'{"instance": "1", "new": 2}')).instance == "1"
