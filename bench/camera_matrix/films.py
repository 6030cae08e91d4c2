"""Films in each codec, and their comparison with what was recorded and exported."""

import hashlib
import subprocess
from collections.abc import Sequence
from functools import cache
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

import av

from kilocam.core import CameraSession, Piece
from kilocam.media.rtsp import AccessUnitReader

FPS = 10
_SECONDS = 60
_VIDEO = {
    "H.264": "libx264 -preset veryfast -bf 2 -g 10",
    "H.265": "libx265 -preset ultrafast -x265-params keyint=10:open-gop=0:log-level=none",
    "MJPEG": "mjpeg -huffman default -force_duplicated_matrix 1 -pix_fmt yuvj420p",
    "MPEG-4": "mpeg4 -g 10",
}
_SOUND = {
    "AAC": "aac -ar 48000",
    "LATM": "aac -ar 48000",
    "Opus": "libopus -ar 48000",
    "PCMU": "pcm_mulaw -ar 8000",
    "PCMA": "pcm_alaw -ar 8000",
    "G.722": "g722 -ar 16000",
    "L16": "pcm_s16be -ar 16000",
}
_UNCHANGED_IN_MP4 = frozenset({"AAC", "LATM", "Opus"})


class Film(NamedTuple):
    """A file with one video codec and one audio codec. No picture or sound occurs twice in it."""

    video: str
    sound: str
    file: Path


def make_films(folder: Path) -> list[Film]:
    """Films that have each codec at least once."""
    films = []
    for n, sound in enumerate(("AAC", "Opus", "PCMU", "PCMA", "G.722", "L16", "LATM")):
        video = list(_VIDEO)[n] if n < len(_VIDEO) else "H.264"
        film = Film(video, sound, folder / f"{n}.{'nut' if sound == 'G.722' else 'mkv'}")
        command = (
            f"ffmpeg -v error -f lavfi -i testsrc2=size=160x96:rate={FPS} -f lavfi "
            f"-i anoisesrc=seed=1:amplitude=0.3 -t {_SECONDS} -c:v {_VIDEO[video]} "
            f"-c:a {_SOUND[sound]} -ac 1 {film.file}"
        )
        subprocess.run(command.split(), check=True)
        films.append(film)
    return films


def compare_pictures(film: Film, exported: Path, at_least: int) -> str:
    """Empty if the export has a run of the film's pictures, equal in every pixel; else why not."""
    # The last ones may lack the B-frames that were sent after them.
    kept, sent = _pictures(exported)[:-4], _pictures(film.file) * 2  # the simulator repeats it
    if len(kept) < at_least:
        return f"only {len(kept)} pictures"
    if kept[0] not in sent:
        return "the first picture differs"
    first = sent.index(kept[0])
    wrong = sum(a != b for a, b in zip(kept, sent[first:], strict=False))
    return f"{wrong} of {len(kept)} pictures differ" if wrong else ""


def compare_sound(
    film: Film, exported: Path, session: CameraSession, pieces: Sequence[Piece], seconds: float
) -> str:
    """Empty if a run of the film's sound was kept byte for byte; else why not.

    MP4 cannot hold the other codecs, so they are compared in the log. Their export must have sound.
    """
    kept, kept_s = _sound(exported)
    if kept_s < seconds:
        return f"only {kept_s:.1f} s of sound"
    if film.sound not in _UNCHANGED_IN_MP4:
        reader = AccessUnitReader([track for track in session.tracks if track.media == "audio"])
        kept = b"".join(unit.data for piece in pieces for unit in reader.feed(piece.payload))
    return "" if _is_run_of(kept, _sound(film.file)[0]) else "the sound differs"


def _is_run_of(kept: bytes, sent: bytes) -> bool:
    """The simulator repeats the film, and may leave out its last 1 % then, to fit the pictures."""
    start = sent.find(kept[:32])
    pairs = zip(kept, sent[start:], strict=False)
    same = sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], pairs))
    is_at_end = start + same >= 0.99 * len(sent)
    return bool(kept) and (kept in sent or (is_at_end and sent.startswith(kept[same:])))


@cache
def _pictures(file: Path) -> list[bytes]:
    with av.open(file) as container:
        return [hashlib.md5(each.to_ndarray()).digest() for each in container.decode(video=0)]


def _sound(file: Path) -> tuple[bytes, float]:
    with av.open(file) as container:
        packets = list(container.demux(audio=0))[:-1] if container.streams.audio else []
        seconds = sum(float((each.duration or 0) * each.time_base) for each in packets)
        return b"".join(map(bytes, packets)), seconds
