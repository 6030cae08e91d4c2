"""Demo cameras: real footage, played over RTSP on the loopback interface."""

import itertools
import json
import wave
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import numpy as np

from kilocam.cameras.simulate import CameraGroup, SimulatedFleet
from kilocam.core import ConfigError
from kilocam.core.settings import CameraSettings
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media, open_media

_OUTDOOR = VideoEncoding(width=640, height=480, bitrate_kbps=700, key_interval_s=2.0)
_TALK = VideoEncoding(width=352, height=288, fps=Fraction(15), bitrate_kbps=300, key_interval_s=2.0)
_TALK_S = 20
_SOUND_RATE = 48_000


@dataclass(frozen=True, slots=True, kw_only=True)
class DemoFootage:
    """Files downloaded by `kilocam setup`, by their role in the demo."""

    folder: Path
    outdoor: tuple[Path, ...]
    call: Path
    speech: tuple[Path, ...]

    @classmethod
    def find(cls, cache: Path) -> DemoFootage:
        """Find the footage in `cache`.

        Raises:
            ConfigError: the footage has not been downloaded.
        """
        folder = cache / "footage"
        try:
            parts = json.loads((folder / "index.json").read_text())
            outdoor = [*parts["street"], *parts["cyclists"]]
            call = parts["call"][0]
        except OSError, ValueError, KeyError, IndexError:
            raise ConfigError(
                f"the demo's footage is not in {folder}; fetch it: kilocam setup"
            ) from None
        return cls(
            folder=folder,
            outdoor=tuple(folder / name for name in dict.fromkeys(outdoor)),
            call=folder / call,
            speech=tuple(folder / name for name in parts.get("speech", [])),
        )


def demo_cameras(count: int, port: int) -> list[CameraSettings]:
    """The demo cameras as camera settings."""
    return [
        CameraSettings(
            id="talk" if _speaks(n, count) else f"street-{n + 1}",
            url=f"rtsp://127.0.0.1:{port}/cam/{n}",
        )
        for n in range(count)
    ]


def demo_fleet(footage: DemoFootage, count: int) -> SimulatedFleet:
    """The same cameras for the simulator. If there are several, the last one has speech."""
    files = itertools.cycle(footage.outdoor)
    sources = (
        open_talk(footage) if _speaks(n, count) else open_outdoor(next(files), footage)
        for n in range(count)
    )
    return SimulatedFleet(groups=[CameraGroup(source=each) for each in sources])


def open_outdoor(file: Path, footage: DemoFootage) -> MediaFile:
    """Open an outdoor film, encoded like a camera's stream; the result is cached."""
    return open_media(file, cache=footage.folder, encoding=_OUTDOOR)


def _speaks(n: int, count: int) -> bool:
    return count > 1 and n == count - 1


def open_talk(footage: DemoFootage) -> MediaFile:
    """A video call with speech, or without sound if no speech was downloaded."""
    looped = itertools.cycle(decode_pictures(footage.call))
    return encode_media(
        "talk",
        itertools.islice(looped, int(_TALK_S * (_TALK.fps or 1))),
        encoding=_TALK,
        sound=_speech(footage.speech) if footage.speech else None,
        sound_rate=_SOUND_RATE,
        cache=footage.folder,
        cache_key=f"talk 1 {[file.name for file in footage.speech]}",
    )


def _speech(files: tuple[Path, ...]) -> np.ndarray[tuple[int, ...], np.dtype[np.int16]]:
    """Repeat the recordings, each followed by a second of silence, for the length of the film."""
    pause = np.zeros(_SOUND_RATE, np.int16)
    parts = []
    for file in itertools.islice(itertools.cycle(files), 8):
        with wave.open(str(file)) as opened:
            rate, channels = opened.getframerate(), opened.getnchannels()
            samples = np.frombuffer(opened.readframes(opened.getnframes()), np.int16)
        if rate != _SOUND_RATE:
            raise ConfigError(f"{file}: {rate} Hz, the demo needs {_SOUND_RATE} Hz")
        parts += [samples.reshape(-1, channels)[:, 0], pause]
    return np.resize(np.concatenate(parts), _TALK_S * _SOUND_RATE)
