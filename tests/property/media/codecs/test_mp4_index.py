"""The reader of an MP4's tables and fragments finds the same samples as FFmpeg's demuxer."""

import io
import struct
from fractions import Fraction
from itertools import accumulate
from unittest.mock import patch

import av
from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.codecs.video_file import mp4_index
from kilocam.media.codecs.video_file.nameless_file import NamelessFile

MS = Fraction(1, 1000)
PLAIN = "0"
FLAGS = (PLAIN, "frag_keyframe", "frag_keyframe+empty_moov+default_base_moof", "dash")
PICTURES = st.lists(
    st.tuples(st.sampled_from([40, 40, 33, 900]), st.integers(1, 50), st.sampled_from("IPPB")),
    min_size=3,
    max_size=40,
)
"""Duration in milliseconds, size and type."""


def write(pictures, flags, sound=None):
    times = list(accumulate((each[0] for each in pictures), initial=0))
    shown, kinds = times.copy(), "I" + "".join(each[2] for each in pictures[1:])
    for n in (n for n in range(len(kinds)) if kinds[n : n + 2] == "PB"):
        shown[n], shown[n + 1] = times[n + 1], times[n]
    with av.open(out := io.BytesIO(), "w", "mov", container_options={"movflags": flags}) as file:
        video = file.add_stream("qtrle", width=16, height=16, pix_fmt="rgb24", time_base=MS)
        audio = sound and file.add_stream(sound, rate=8000)
        for n, (duration, size, _) in enumerate(pictures):
            dts = times[n - 1] if n else -40
            file.mux(packet(video, size, (shown[n], dts, duration), key=kinds[n] == "I"))
            if audio:
                length = duration * {"pcm_alaw": 16, "pcm_s16le": 32, "pcm_s24le": 48}[sound]
                file.mux(packet(audio, length, (times[n], times[n], duration), key=True))
    return out.getvalue()


def packet(stream, size, times, *, key):
    made = av.Packet(bytes(size))
    made.stream, made.time_base, made.is_keyframe = stream, MS, key
    made.pts, made.dts, made.duration = times
    return made


def assert_same_samples(data, track):
    with patch.object(mp4_index, "MIN_INDEX_BYTES", 0):
        own = list(NamelessFile(io.BytesIO(data)).index.samples(track))
    with av.open(io.BytesIO(data)) as file:
        packets = [each for each in file.demux(file.streams[track]) if each.size]
    while packets[-1].is_discard:
        packets.pop()
    assert [(e.pts, e.key, e.position, e.size) for e in own] == [
        (e.pts, e.is_keyframe, e.pos, e.size) for e in packets
    ]


@given(PICTURES, st.sampled_from(FLAGS))
def test_pictures_equal_those_of_ffmpeg(pictures, flags):
    assert_same_samples(write(pictures, flags), 0)


@given(PICTURES, st.sampled_from(["pcm_alaw", "pcm_s16le", "pcm_s24le"]))
def test_uncompressed_sound_equals_that_of_ffmpeg(pictures, sound):
    for track in (0, 1):
        assert_same_samples(write(pictures, PLAIN, sound), track)


@given(PICTURES, st.integers(0, 40), st.integers(1, 3000))
def test_cut_has_the_pictures_of_ffmpeg(pictures, first, length_ms):
    data = bytearray(write([(40, *each[1:]) for each in pictures], PLAIN))
    (scale,) = struct.unpack_from(">I", data, data.index(b"mdhd") + 16)
    start = (1 + first % len(pictures)) * 40 * scale // 1000
    struct.pack_into(">II", data, data.index(b"elst") + 12, length_ms, start)
    assert_same_samples(data, 0)
