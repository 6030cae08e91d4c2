"""Small video files of many kinds, made by `ffmpeg`, and their comparison with exports."""

import shlex
import struct
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256
from pathlib import Path

import av
import numpy as np
from tools.kcw2mp4 import rotate

SECONDS, FPS = 5, 25
DAV_START = datetime.fromisoformat("2024-05-21 13:05:09.600")
_PICTURES = f"testsrc2=s=128x72:r={FPS}:d={SECONDS}"
_BEEPS = f"aevalsrc='0.8*sin(2*PI*800*t)*between(mod(t,2),0.5,0.7)':s=16000:d={SECONDS}"
_H264 = "-c:v libx264 -preset veryfast -g 25 -b_strategy 0 -sc_threshold 0"
_H265 = "-c:v libx265 -preset ultrafast -x265-params log-level=none:keyint=24:pools=none"
_UNEVEN = "-vf \"select='lt(t,1)+gt(t,4)+between(t,1,2)*not(mod(n,3))'\" -vsync vfr"
_ENCODED = {
    "h264.mp4": _H264,
    "h265.mp4": _H265,
    "plain.mp4": f"{_H264} -bf 0 -movflags faststart",
    "open-gop.mp4": f"{_H264} -g 24 -x264-params open-gop=1",
    "one-gop.mp4": f"{_H264} -g 1000 -x264-params slices=3 -an",
    "uneven.mp4": f"{_H264} {_UNEVEN}",
    "uneven-h265.mkv": f"{_H265} {_UNEVEN}",
    "slow.mp4": f"{_H264} -vf fps=1",
    "10-bit.mov": f"{_H265} -pix_fmt yuv420p10le -c:a pcm_s16le",
    "larger.ts": f"{_H264} -s 160x96 -c:a aac",
    "mpeg4.avi": "-c:v mpeg4 -bf 2 -q:v 3 -c:a mp2",
    "jpeg.avi": "-c:v mjpeg -q:v 3 -c:a pcm_u8",
    "vp8.webm": "-c:v libvpx -deadline realtime -b:v 500k -c:a libopus",
    "mpeg2.ts": "-c:v mpeg2video -bf 2 -q:v 3 -c:a ac3 -ac 6",
    "mpeg1.mpg": "-c:v mpeg1video -q:v 3 -c:a mp2",
    "wmv2.wmv": "-c:v wmv2 -q:v 3 -c:a wmav2",
    "sorenson.flv": "-c:v flv1 -q:v 3 -c:a aac",
}
_COPIED = {
    "fragments.mp4": ("h264.mp4", "-movflags frag_keyframe+empty_moov"),
    "opus.mkv": ("h264.mp4", "-c:a libopus"),
    "g711.mov": ("h264.mp4", "-c:a pcm_alaw -ar 8000"),
    "g711.mkv": ("plain.mp4", "-c:a pcm_alaw -ar 8000"),
    "h264.avi": ("h264.mp4", f"-bsf:v h264_mp4toannexb -c:a pcm_mulaw -ar 8000 -r {FPS}"),
    "h264.ts": ("h264.mp4", ""),
    "h265.ts": ("h265.mp4", ""),
    "wrap.ts": ("h264.mp4", "-output_ts_offset 95440"),
    "plain.vob": ("plain.mp4", "-bsf:v h264_mp4toannexb -c:a mp2 -f vob"),
    "h264.flv": ("h264.mp4", ""),
    "h264.asf": ("plain.mp4", "-bsf:v h264_mp4toannexb -c:a pcm_alaw -ar 8000"),
    "raw.h264": ("open-gop.mp4", "-an"),
    "raw.h265": ("h265.mp4", "-an -f hevc"),
}
_ROTATED = {"90.mp4": "h264.mp4", "180.mp4": "plain.mp4", "270.mp4": "h265.mp4"}
_FRAMED = ("h264.dav", "hxvs.264", "xiongmai.264")
CONVERTED = ("mpeg4.avi", "jpeg.avi", "vp8.webm", "mpeg2.ts")
CONVERTED += ("mpeg1.mpg", "wmv2.wmv", "sorenson.flv")
UNCHANGED = tuple(n for n in (*_ENCODED, *_COPIED, *_ROTATED, *_FRAMED) if n not in CONVERTED)
_WITHOUT_TIMES = (".avi", ".asf", ".h264", ".h265", ".vob")


def ffmpeg(arguments: str, target: Path) -> Path:
    """Write a file."""
    command = ["ffmpeg", "-nostdin", "-v", "error", "-y", *shlex.split(arguments)]
    subprocess.run([*command, "-threads", "1", str(target)], check=True)
    return target


def samples_in(parent: Path) -> Callable[[str], Path]:
    """`sample_video` for a folder that all callers with this parent share."""
    (folder := parent / "video-files").mkdir(exist_ok=True)
    return lambda name: sample_video(folder, name)


def sample_video(folder: Path, name: str) -> Path:
    """A file of `UNCHANGED` or `CONVERTED`, made once in a folder."""
    if (path := folder / name).exists():
        return path
    if name in _ENCODED:
        ffmpeg(f'-f lavfi -i {_PICTURES} -f lavfi -i "{_BEEPS}" {_ENCODED[name]}', path)
    elif name in _COPIED:
        source, options = _COPIED[name]
        ffmpeg(f"-i {sample_video(folder, source)} -c copy {options}", path)
    elif name in _ROTATED:
        path.write_bytes(sample_video(folder, _ROTATED[name]).read_bytes())
        rotate(path, int(path.stem))
    else:
        write = dict(zip(_FRAMED, (_dav, _hxvs, _xiongmai), strict=True))[name]
        path.write_bytes(b"".join(write(_camera_frames(sample_video(folder, "g711.mkv")))))
    return path


_Frames = Iterator[tuple[str, int, bytes]]
"""`key`, `picture` or `sound`, the time in milliseconds, and H.264 or G.711."""


def _camera_frames(source: Path) -> _Frames:
    with av.open(str(source)) as file:
        annex_b = av.BitStreamFilterContext("h264_mp4toannexb", file.streams.video[0])
        for packet in (each for each in file.demux() if each.size):
            at_ms = packet.pts or 0
            if packet.stream.type == "video":
                kind = "key" if packet.is_keyframe else "picture"
                yield kind, at_ms, bytes(annex_b.filter(packet)[0])
            else:
                yield "sound", at_ms, bytes(packet)


def _packed_date(at_ms: int) -> int:
    at = DAV_START + timedelta(milliseconds=at_ms)
    day = (at.year - 2000) << 9 | at.month << 5 | at.day
    return day << 17 | at.hour << 12 | at.minute << 6 | at.second


def _dav(frames: _Frames) -> Iterator[bytes]:
    """Dahua's frames; the counter of milliseconds wraps after two seconds."""
    for number, (name, at_ms, data) in enumerate(frames):
        kind, extension = 0xF0, bytes((0x83, 1, 0x0E, 2))
        if name != "sound":
            kind = 0xFD if name == "key" else 0xFC
            extension = bytes((0x80, 0, 16, 9, 0x81, 0, 0x08, FPS))
        size, counter = 32 + len(extension) + len(data), (at_ms - 2000) % 65536
        values = kind, number, size, _packed_date(at_ms), counter, len(extension)
        head = b"DHAV" + struct.pack("<4IHB", *values)
        yield from (head, bytes([sum(head) & 255]), extension, data)
        yield b"dhav" + struct.pack("<I", size)


def _hxvs(frames: _Frames) -> Iterator[bytes]:
    """The blocks of CamHi's cameras, and their closing index."""
    yield b"HXVS" + struct.pack("<III", 128, 72, 0)
    for name, at_ms, data in frames:
        tag, body = (b"HXAF", b"\0\1\x50\0" + data) if name == "sound" else (b"HXVF", data)
        yield tag + struct.pack("<III", len(body), 500_000 + at_ms, 1 + (name != "key")) + body
    yield b"HXFI" + struct.pack("<III", 200_000, SECONDS * 1000, 0)
    yield struct.pack("<II", 16, 0).ljust(200_000, b"\0")


def _xiongmai(frames: _Frames) -> Iterator[bytes]:
    for name, at_ms, data in frames:
        if name == "key":
            date = _packed_date(at_ms)
            yield b"\0\0\1\xfc" + struct.pack("<4BII", 2, FPS, 16, 9, date, len(data))
        elif name == "picture":
            yield b"\0\0\1\xfd" + struct.pack("<I", len(data))
        else:
            yield b"\0\0\1\xfa" + struct.pack("<BBH", 0x0E, 2, len(data))
        yield data + b"\0\0\1\xf9\1\0\2\0ab"


@dataclass(frozen=True, slots=True)
class DecodedVideo:
    """What a player shows; times count from the first picture."""

    hashes: list[str]
    times_s: list[float]
    beeps_s: list[float]
    rotation: int


def decode_video(path: Path, fps: float = FPS) -> DecodedVideo:
    """Decode a file; `fps` is for containers without presentation times."""
    if path.name in _FRAMED:  # FFmpeg cannot read them, or rounds their times
        path = sample_video(path.parent, "g711.mkv")
    hashes, times, loud, rotation = [], list[float](), [-9.0], 0
    resampler = av.AudioResampler("flt", "mono")
    with av.open(str(path)) as file:
        file.streams.video[0].cctx.thread_count = 1
        for frame in file.decode(*file.streams.video, *file.streams.audio):
            if isinstance(frame, av.VideoFrame):
                hashes.append(sha256(_planes(frame)).hexdigest())
                times.append(frame.time)
                rotation = -frame.rotation % 360
            elif isinstance(frame, av.AudioFrame):
                for mono in resampler.resample(frame):
                    places = np.flatnonzero(abs(mono.to_ndarray()[0]) > 0.25)
                    loud += (frame.time + places / frame.sample_rate).tolist()
    start_s = 0 if path.suffix in (".avi", ".asf") else times[0] or 0
    if path.suffix in _WITHOUT_TIMES:
        times = [start_s + number / fps for number in range(len(times))]
    beeps = np.array(loud[1:])[abs(np.diff(loud)) > 0.5] - start_s
    return DecodedVideo(hashes, [at - start_s for at in times], beeps.tolist(), rotation)


def _planes(frame: av.VideoFrame) -> bytes:
    size = (frame.format.components[0].bits + 7) // 8
    rows = ((np.frombuffer(bytes(p), np.uint8).reshape(p.height, -1), p) for p in frame.planes)
    return b"".join(pixels[:, : plane.width * size].tobytes() for pixels, plane in rows)


def differences(source: DecodedVideo, export: DecodedVideo) -> list[str]:
    """In what an export differs: pictures at all, their times by 1 ms, sound by 10 ms."""

    def agree(one: list[float], other: list[float], limit_s: float) -> bool:
        return len(one) == len(other) and np.allclose(one, other, rtol=0, atol=limit_s)

    equal = {
        "pictures": source.hashes == export.hashes,
        "times": agree(source.times_s, export.times_s, 0.001),
        "sound": agree(source.beeps_s, export.beeps_s, 0.01),
        "rotation": source.rotation == export.rotation,
    }
    return [name for name, is_equal in equal.items() if not is_equal]
