"""Made-up sounds at 16 kHz, and a film whose camera sends sound as G.711."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

RATE = 16_000
FPS = 5
Waveform = NDArray[np.float32]


def _times(seconds: float) -> NDArray[np.float64]:
    return np.arange(round(seconds * RATE)) / RATE


def beeps(hertz: float, seconds: float = 8, *, in_threes: bool = True) -> Waveform:
    """Beeps of half a second; a smoke alarm leaves out each fourth (ISO 8201)."""
    at = _times(seconds)
    is_on = (at % 1 < 0.5) & (at % 4 < (3 if in_threes else 4))
    return (0.5 * np.sin(2 * np.pi * hertz * at) * is_on).astype(np.float32)


def wail(period_s: float, hertz: float, seconds: float = 6) -> Waveform:
    """A tone that rises and falls: slowly for a siren, quickly for a car alarm."""
    pitch = hertz * (1 + 0.45 * np.sin(2 * np.pi * _times(seconds) / period_s))
    phase = 2 * np.pi * np.cumsum(pitch) / RATE
    return (0.4 * np.sin(phase) + 0.2 * np.sin(2 * phase) + 0.12 * np.sin(3 * phase)).astype(
        np.float32
    )


def bang() -> Waveform:
    """A burst of deep noise that dies away."""
    at = _times(1.5)
    noise = np.convolve(
        np.random.default_rng(1).normal(size=len(at)), 0.85 ** np.arange(50), "same"
    )
    return (0.4 * noise * np.exp(-at / 0.15)).clip(-1, 1).astype(np.float32)


def shattering() -> Waveform:
    """A crack, and then shards that each ring at a few high tones."""
    random, at = np.random.default_rng(1), _times(1.5)
    pcm = random.normal(0, 1, len(at)) * np.exp(-at / 0.04)
    for start_s in random.exponential(0.25, 40):
        since = np.maximum(at - start_s, 0)
        for hertz in random.uniform(1500, 7500, 6):
            pcm += 0.3 * np.sin(2 * np.pi * hertz * since) * np.exp(-since / 0.03 - 2 * start_s)
    return (0.7 * pcm / np.abs(pcm).max()).astype(np.float32)


def in_room(pcm: Waveform, peak: float = 0.3, seed: int = 0) -> Waveform:
    """With an echo of half a second, and faint noise from 2 s before until 2 s after it."""
    random, at, padded = np.random.default_rng(seed), _times(0.5), np.pad(pcm, 2 * RATE)
    echo = np.fft.rfft(random.normal(size=len(at)) * np.exp(-at / 0.07), len(padded))
    heard = np.fft.irfft(np.fft.rfft(padded) * echo)
    noise = random.normal(0, 1e-3, len(heard))
    return (heard * peak / np.abs(heard).max() + noise).astype(np.float32)


def write_g711_film(path: Path, picture: NDArray[np.uint8], pcm: Waveform) -> Path:
    """One RGB picture for as long as the sound lasts."""
    with av.open(str(path), "w") as out:
        video = out.add_stream("libx264", FPS, {"g": str(2 * FPS), "preset": "ultrafast"})
        video.cctx.height, video.cctx.width, video.cctx.pix_fmt = *picture.shape[:2], "yuv420p"
        audio = out.add_stream("pcm_mulaw", rate=8000, layout="mono")
        for number, part in enumerate(pcm.reshape(-1, 1, RATE // FPS)):
            out.mux(video.encode(av.VideoFrame.from_ndarray(picture, format="rgb24")))
            frame = av.AudioFrame.from_ndarray(part, format="fltp", layout="mono")
            frame.sample_rate, frame.time_base = RATE, Fraction(1, RATE)
            frame.pts = number * part.size
            out.mux(audio.encode(frame))
        out.mux([*video.encode(None), *audio.encode(None)])
    return path
