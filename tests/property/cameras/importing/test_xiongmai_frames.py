"""The frames of a Xiongmai file come back whole, in order and with rising times."""

import io
import struct

from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.codecs.video_file.nameless_file import NamelessFile
from kilocam.media.codecs.video_file.xiongmai import XiongmaiFile

DATA = st.binary(min_size=1, max_size=20)
GOPS = st.lists(st.tuples(st.integers(0, 2**32 - 1), DATA, st.lists(DATA, max_size=3)), min_size=1)


@given(GOPS, st.integers(0, 8))
def test_written_frames_are_read(gops, lost_bytes):
    written = b"".join(
        b"\0\0\1\xfc\2\x19\0\0"
        + struct.pack("<II", date, len(key))
        + key
        + b"".join(b"\0\0\1\xfd" + struct.pack("<I", len(each)) + each for each in others)
        for date, key, others in gops
    )
    file = XiongmaiFile(NamelessFile(io.BytesIO(written[: len(written) - lost_bytes])))
    frames, wanted = list(file.frames()), [e for _, key, others in gops for e in (key, *others)]
    assert [each.data for each in frames] == (wanted[:-1] if lost_bytes else wanted)
    assert [each.time_s for each in frames] == sorted({each.time_s for each in frames})
    assert lost_bytes or not file.is_truncated
