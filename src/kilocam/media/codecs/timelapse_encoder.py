"""Encode single pictures to a timelapse in H.264."""

from collections.abc import Iterable, Iterator
from fractions import Fraction

import av
from av.codec.context import Flags
from av.packet import Packet
from av.video.frame import VideoFrame

from kilocam.media.bitstream import join_avcc, split_annex_b
from kilocam.media.codecs.codec_config import h264_format
from kilocam.media.codecs.samples import H264Format, Sample
from kilocam.media.codecs.video_decoder import DecodedPicture, create_video_encoder


class TimelapseEncoder:
    """Encodes the samples of a timelapse; their timescale is `fps`.

    Args:
        size: width and height, both even; other pictures are scaled to it.
        fps: pictures per second.
    """

    def __init__(self, size: tuple[int, int], fps: int) -> None:
        encoder = create_video_encoder("libx264", size, fps)
        encoder.time_base = Fraction(1, fps)
        encoder.options = {"preset": "veryfast", "crf": "24", "bf": "0", "g": str(2 * fps)}
        encoder.flags |= Flags.global_header
        encoder.open()
        self._encoder = encoder
        self._frame_count = 0

    @property
    def format(self) -> H264Format:
        """The format of the samples."""
        found = h264_format(tuple(split_annex_b(self._encoder.extradata or b"")))
        assert found is not None  # the encoder is ours
        return found

    def push(self, picture: DecodedPicture) -> Iterator[Sample]:
        """Take the next picture, and give the samples that are ready."""
        pixels = picture.rgb(self._encoder.width, self._encoder.height)
        frame = VideoFrame.from_ndarray(pixels, format="rgb24").reformat(format="yuv420p")
        frame.pts, self._frame_count = self._frame_count, self._frame_count + 1
        return self._samples(self._encoder.encode(frame))

    def finish(self) -> Iterator[Sample]:
        """The remaining samples."""
        return self._samples(self._encoder.encode(None))

    @staticmethod
    def _samples(packets: Iterable[Packet[av.stream.Stream]]) -> Iterator[Sample]:
        for packet in packets:
            assert packet.pts is not None
            data = join_avcc(split_annex_b(bytes(packet)))
            yield Sample(
                track=1,
                pts=packet.pts,
                dts=packet.pts,
                duration=1,
                key=packet.is_keyframe,
                data=data,
            )
