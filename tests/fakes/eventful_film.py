"""A video file with something for each default model: a sign, a plate, a voice and an alarm."""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from PIL import Image, ImageDraw, ImageFont
from testlib.audio_samples import encoder_options
from testlib.drawn_car import draw_car, draw_passing, draw_road
from testlib.made_sounds import RATE, beeps, in_room

from kilocam.analysis import cache_directory

FPS, SECONDS = 5, 20
SIGN, PLATE, WORDS, ALARM = "LOADING BAY", "M AB 1230", "front center", "smoke alarm"
CAR_S, VOICE_S, ALARM_S = 4, 4.3, 8


def write_film(path: Path, pictures: Iterable[Image.Image], pcm: np.ndarray | None = None) -> Path:
    with av.open(str(path), "w") as out:
        video = out.add_stream("libx264", FPS, {"g": str(2 * FPS), "preset": "ultrafast"})
        audio = (
            None
            if pcm is None
            else out.add_stream("aac", RATE, encoder_options("aac"), layout="mono")
        )
        for number, picture in enumerate(pictures):
            if not number:
                video.cctx.width, video.cctx.height = picture.size
            out.mux(video.encode(av.VideoFrame.from_image(picture)))
            if audio is not None:
                part = pcm.reshape(-1, 1, RATE // FPS)[number]
                frame = av.AudioFrame.from_ndarray(part, format="fltp", layout="mono")
                frame.sample_rate, frame.time_base = RATE, Fraction(1, RATE)
                frame.pts = number * part.size
                out.mux(audio.encode(frame))
        for stream in out.streams:
            out.mux(stream.encode(None))
    return path


def eventful_film(folder: Path) -> Path:
    return write_film(folder / "yard.mp4", _pictures(), _sound())


def _pictures() -> Iterator[Image.Image]:
    """The car takes 4 s."""
    road, car = draw_road(), draw_car(PLATE, (35, 70, 150))
    pen = ImageDraw.Draw(road)
    pen.rectangle((380, 120, 900, 240), fill="white")
    pen.text((640, 180), SIGN, font=ImageFont.load_default(64), fill="black", anchor="mm")
    for number in range(SECONDS * FPS):
        progress = (number / FPS - CAR_S) / 4
        yield draw_passing(road, car, progress) if 0 <= progress < 1 else road


def _sound() -> np.ndarray:
    resampler = av.AudioResampler(format="flt", layout="mono", rate=RATE)
    with av.open(cache_directory() / "footage" / "front-center.wav") as file:
        voice = [e.to_ndarray()[0] for f in file.decode(audio=0) for e in resampler.resample(f)]
    pcm = np.zeros(SECONDS * RATE, np.float32)
    for at_s, part in (VOICE_S, np.concatenate(voice)), (ALARM_S, in_room(beeps(3100))):
        pcm[round(at_s * RATE) :][: len(part)] = part
    return pcm
