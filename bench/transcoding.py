"""Compares the CPU time of PyAV, FFmpeg and GStreamer for decoding and transcoding.

    python -m bench.transcoding [--seconds 20] [--rounds 5]

All programs process the same films. The result is CPU time per picture, for all threads together. A
short film is measured as well, and subtracted to exclude the start of the program. The programs
take turns, and the median of all rounds counts, because the machine's speed varies. Kilocam does
these jobs with PyAV. It uses GStreamer only to decode cameras that do not support RTSP.
"""

import subprocess
import tempfile
import time
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path
from resource import RUSAGE_CHILDREN, getrusage
from statistics import median

import av
from av.video.frame import VideoFrame
from av.video.stream import VideoStream
from testlib.report import parse_options

from kilocam.media.codecs import (
    UNALTERED_VIEW,
    DewarpedArea,
    H264Transcoder,
    H265Format,
    PatternSpec,
    ViewOptions,
    draw_pattern,
)

FPS = 15
WIDTH, HEIGHT = 1280, 720
SHORT_S = 4
_FFMPEG = ("ffmpeg", "-v", "error", "-threads", "1", "-i")
_X264 = ("-c:v", "libx264", "-preset", "superfast", "-tune", "zerolatency", "-crf", "23")
_ONE = ("-threads", "1")
_V360 = "v360=fisheye:flat:ih_fov=320:iv_fov=180:h_fov=90:v_fov=59:pitch=45:w=704:h=396"
_GST = "gst-launch-1.0 -q filesrc location={} ! decodebin ! "
_GST_X264 = (
    "videoconvert ! x264enc tune=zerolatency speed-preset=superfast pass=qual quantizer=23 "
    "threads=1 ! "
)


def encode_test_file(folder: Path, codec: str, seconds: int) -> Path:
    """Encode a test film as a camera does."""
    file = folder / f"{codec}{seconds}.{'avi' if codec == 'mjpeg' else 'mp4'}"
    with av.open(str(file), "w") as out:
        options = {"x265-params": "log-level=none"} if codec == "libx265" else {}
        stream = out.add_stream(codec, rate=Fraction(FPS), options=options)
        assert isinstance(stream, VideoStream)
        stream.cctx.width, stream.cctx.height = WIDTH, HEIGHT
        stream.cctx.pix_fmt = "yuvj420p" if codec == "mjpeg" else "yuv420p"
        stream.codec_context.gop_size, stream.codec_context.max_b_frames = 2 * FPS, 0
        for picture in draw_pattern(
            PatternSpec(width=WIDTH, height=HEIGHT, fps=FPS, seconds=seconds)
        ):
            out.mux(stream.encode(VideoFrame.from_ndarray(picture, format="rgb24")))
        out.mux(stream.encode(None))
    return file


def decode_with_pyav(file: Path) -> None:
    with av.open(str(file), "r") as container:
        container.streams.video[0].codec_context.thread_count = 1
        for _ in container.decode(video=0):
            pass


def transcode_with_pyav(view: ViewOptions) -> Callable[[Path], None]:
    """Transcode as in playback, for browsers without H.265 or for a requested view."""

    def job(file: Path) -> None:
        with av.open(str(file), "r") as container:
            stream = container.streams.video[0]
            entry = H265Format(config=stream.codec_context.extradata or b"")
            transcoder = H264Transcoder(entry, 90_000, view)
            for packet in container.demux(stream):
                if packet.size:
                    pts = round((packet.pts or 0) * (packet.time_base or 0) * 90_000)
                    list(transcoder.push(bytes(packet), pts, key=packet.is_keyframe))
            list(transcoder.finish())

    return job


def run(*command: str) -> Callable[[Path], None]:
    """Run a program; `{}` in its arguments is replaced by the film."""

    def job(file: Path) -> None:
        subprocess.run([part.format(file) for part in command], check=True, timeout=600)

    return job


def gst(rest: str) -> Callable[[Path], None]:
    return run(*(_GST + rest + "fakesink sync=false").split())


def cpu_s(job: Callable[[Path], None], file: Path) -> float:
    """CPU time of this process and its children."""
    before, children = time.process_time(), getrusage(RUSAGE_CHILDREN)
    job(file)
    after = getrusage(RUSAGE_CHILDREN)
    theirs = after.ru_utime + after.ru_stime - children.ru_utime - children.ru_stime
    return time.process_time() - before + theirs


JOBS: dict[str, tuple[str, dict[str, Callable[[Path], None]]]] = {
    "H.264 decoded": ("libx264", {
        "PyAV": decode_with_pyav,
        "ffmpeg": run(*_FFMPEG, "{}", "-f", "null", "-"),
        "GStreamer": gst(""),
    }),
    "H.265 decoded": ("libx265", {
        "PyAV": decode_with_pyav,
        "ffmpeg": run(*_FFMPEG, "{}", "-f", "null", "-"),
        "GStreamer": gst(""),
    }),
    "H.265 to H.264": ("libx265", {
        "PyAV": transcode_with_pyav(UNALTERED_VIEW),
        "ffmpeg": run(*_FFMPEG, "{}", *_X264, *_ONE, "-f", "null", "-"),
        "GStreamer": gst(_GST_X264),
    }),
    "H.265 to H.264, at most 640 wide": ("libx265", {
        "PyAV": transcode_with_pyav(ViewOptions(low=True)),
        "ffmpeg": run(*_FFMPEG, "{}", "-vf", "scale=640:-2", *_X264, *_ONE, "-f", "null", "-"),
    }),
    "H.265 to H.264, flat part of a fisheye picture": ("libx265", {
        "PyAV": transcode_with_pyav(ViewOptions(flat=DewarpedArea.parse("0,45,90"))),
        "ffmpeg": run(*_FFMPEG, "{}", "-vf", _V360, *_X264, *_ONE, "-f", "null", "-"),
    }),
    "Motion JPEG to H.264": ("mjpeg", {
        "ffmpeg": run(*_FFMPEG, "{}", *_X264, *_ONE, "-pix_fmt", "yuv420p", "-f", "null", "-"),
        "GStreamer": gst(_GST_X264),
    }),
}  # fmt: skip


def main() -> None:
    options = parse_options(__doc__, seconds=(20, "length of the long film"), rounds=5)
    pictures = (options.seconds - SHORT_S) * FPS
    with tempfile.TemporaryDirectory() as folder:
        for name, (codec, ways) in JOBS.items():
            short, long = (
                encode_test_file(Path(folder), codec, s) for s in (SHORT_S, options.seconds)
            )
            costs: dict[str, list[float]] = {way: [] for way in ways}
            for _ in range(options.rounds):
                for way, job in ways.items():
                    costs[way].append(cpu_s(job, long) - cpu_s(job, short))
            shown = ", ".join(f"{w} {1000 * median(s) / pictures:.1f}" for w, s in costs.items())
            print(f"{name}, {WIDTH}x{HEIGHT}, ms per picture: {shown}")


if __name__ == "__main__":
    main()
