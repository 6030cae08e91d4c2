"""The quiet cameras among which the labelled films are played."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import cycle, islice
from pathlib import Path

from testlib.real_films import DAY, FPS, H264, SUB, spliced

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage, open_talk
from kilocam.cli.bench.quality.scenes import noisy
from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import cut_film
from kilocam.core import ConfigError
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media

FLEETS = {
    "1.3M": "1.3 Mbit/s",
    "1.3M+sub": "1.3 Mbit/s, sub stream",
    "1.3M+speech": "1.3 Mbit/s, one speaker",
    "4M": "4 Mbit/s",
    "4M+sub": "4 Mbit/s, sub stream",
}
_SETTLED_S, _LOOP_S = 8, 12
"""The encoder needs some seconds to find its bit rate; these are left out."""


def quiet_streams(folder: Path, fleet: str) -> tuple[MediaFile, ...]:
    """The main stream of a quiet camera, and its sub stream if it has one.

    The folder's film without takes is the stream of 1.3 Mbit/s. The others are made of it.
    """
    labels = next((film for film in read_film_set(folder).films if not film.takes), None)
    if labels is None:
        raise ConfigError(f"{folder} has no film for the quiet cameras; add one without takes")
    file = folder / labels.file
    if fleet.startswith("4M"):
        main = _encode(file, replace(H264, strict_cbr=True))
    else:
        main = MediaFile(name="quiet", video=cut_film(folder, labels).track, audio=None)
    return (main, _encode(file, SUB)) if fleet.endswith("+sub") else (main,)


def quiet_cameras(
    fleet: str, streams: Sequence[MediaFile], count: int
) -> list[Sequence[MediaFile]]:
    """The streams of each camera. In a fleet with speech, the first has the sound of the demo."""
    cameras = [streams] * count
    if cameras and fleet.endswith("+speech"):
        talk = open_talk(DemoFootage.find(cache_directory()))
        cameras[0] = [replace(streams[0], name="speaker", audio=talk.audio)]
    return cameras


def _encode(file: Path, encoding: VideoEncoding) -> MediaFile:
    """With sensor noise, so that the bits are picture data and no filler."""
    pictures = islice(cycle(decode_pictures(file)), (_SETTLED_S + _LOOP_S) * FPS)
    whole = encode_media(
        "quiet",
        noisy(pictures, DAY.sigma),
        encoding=encoding,
        cache=cache_directory() / "footage",
        cache_key=f"curve {file.name} {file.stat().st_size}",
    )
    return spliced(whole, (_SETTLED_S, _LOOP_S))
