"""One picture of an MP4 file, of which only the beginning may be at hand."""

import io
from contextlib import suppress
from itertools import islice

import av
from av.video.frame import VideoFrame

from kilocam.media.codecs.rotation import rotation_of
from kilocam.media.codecs.video_decoder import DecodedPicture

_MAX_DECODED = 60


def take_clip_picture(head: bytes, at_s: float, max_width: int) -> bytes | None:
    """A JPEG from `at_s`, or earlier if that is costly or missing; None without any. Blocks."""
    frame: VideoFrame | None = None
    with suppress(av.FFmpegError, IndexError), av.open(io.BytesIO(head), "r", "mp4") as file:
        stream = file.streams.video[0]
        last_pts = at_s / float(stream.time_base or 1)
        packets = file.demux(stream)
        gop = list(islice(packets, 1))
        with suppress(av.FFmpegError):  # `head` ends inside the file
            for packet in packets:
                if packet.is_corrupt or packet.pts is None or packet.pts > last_pts:
                    break
                gop = [packet] if packet.is_keyframe else [*gop, packet][:_MAX_DECODED]
        for each in (*gop, None):
            frame = (frame, *stream.decode(each))[-1]
        ratio = stream.sample_aspect_ratio or 1  # PyAV has a type of its own for fractions
        sar = ratio.numerator, ratio.denominator
        if frame is not None:
            return DecodedPicture(frame, sar, rotation_of(frame)).jpeg(max_width=max_width)
    return None
