"""Classifies sounds such as a siren, breaking glass or a dog. Does no I/O.

The model is like YAMNet (AudioSet; Gemmeke et al. 2017). Its input is a spectrogram of 0.96 s with
64 mel bands, every 0.48 s. Consecutive patches above the threshold are one sound.
The model is optional: `kilocam setup --sounds`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.enrichments.audio.audio_reader import AudioSegment
from kilocam.enrichments.audio.loudness import SAMPLE_RATE, Waveform
from kilocam.enrichments.audio.types import DetectedSound

FRAME, STEP, FFT = 400, 160, 512
"""In samples: frames of 25 ms every 10 ms."""
BANDS, LOW_HZ, HIGH_HZ = 64, 125.0, 7500.0
PATCH_SPECTRA, PATCH_STEP = 96, 48
"""Length of a patch and distance between patches, in spectra."""
PATCH_SAMPLES = (PATCH_SPECTRA - 1) * STEP + FFT
THRESHOLD = 0.5
"""Least probability of a detected sound."""
_INPUT = (1, 1, PATCH_SPECTRA, BANDS)
_OFFSET = 0.001
"""Added before the logarithm as in the training of YAMNet. Otherwise quiet bands stand out."""

Spectra = NDArray[np.float32]


def log_mel(pcm: Waveform) -> Spectra:
    """Return the log mel spectrogram, spectra x `BANDS`; empty for less than `FFT` samples."""
    if len(pcm) < FFT:
        return np.zeros((0, BANDS), np.float32)
    frames = np.lib.stride_tricks.sliding_window_view(pcm, FFT)[::STEP]
    magnitudes = np.abs(np.fft.rfft(frames * _WINDOW, axis=1))
    mel: Spectra = np.log(magnitudes @ _MEL + _OFFSET).astype(np.float32)
    return mel


def _window() -> NDArray[np.float32]:
    """Return a periodic Hann window, centred in `FFT` samples."""
    window = np.zeros(FFT, np.float32)
    at = (FFT - FRAME) // 2
    window[at : at + FRAME] = 0.5 - 0.5 * np.cos(2 * np.pi * np.arange(FRAME) / FRAME)
    return window


def _mel_bands() -> NDArray[np.float32]:
    """Return triangular mel filters, (`FFT` / 2 + 1) x `BANDS` (O'Shaughnessy's mel scale)."""
    bins = np.linspace(0, SAMPLE_RATE / 2, FFT // 2 + 1)
    low, high = (2595 * np.log10(1 + hertz / 700) for hertz in (LOW_HZ, HIGH_HZ))
    edges = 700 * (10 ** (np.linspace(low, high, BANDS + 2) / 2595) - 1)
    rising = (bins[:, None] - edges[:-2]) / (edges[1:-1] - edges[:-2])
    falling = (edges[2:] - bins[:, None]) / (edges[2:] - edges[1:-1])
    return np.clip(np.minimum(rising, falling), 0, None).astype(np.float32)


_WINDOW, _MEL = _window(), _mel_bands()


@dataclass(slots=True)
class _OngoingSound:
    """A sound that was present in the last patch. Positions are in spectra."""

    first: int
    last: int = 0
    score: float = 0.0


class SoundClassifier:
    """The loaded sound model. Several of its classes may share a label in the manifest."""

    def __init__(self, model: Model) -> None:
        """Load the model.

        Raises:
            ModelError: The model has another input.
        """
        manifest = model.manifest
        if manifest.input != _INPUT:
            raise ModelError(
                f"model {manifest.name} is not a sound classifier: "
                f"its input is {manifest.input}, not {_INPUT}"
            )
        self._columns = dict(manifest.classes)
        self._network = OnnxSession(model)

    def classify(self, sound: AudioSegment, until_us: int) -> tuple[DetectedSound, ...]:
        """Return the sounds in a segment before `until_us`, in order of time."""
        upto = (until_us - sound.at_us) * SAMPLE_RATE // 1_000_000
        spectra = log_mel(sound.pcm[: max(0, upto)])
        last = len(spectra) - PATCH_SPECTRA
        # The last patch ends with the audio, because the next segment is classified separately.
        starts = sorted({*range(0, last + 1, PATCH_STEP), last}) if last >= 0 else []
        patches = [(at, self._scores(spectra[at : at + PATCH_SPECTRA])) for at in starts]
        return tuple(sorted(_join_patches(patches, sound.at_us), key=lambda each: each.from_us))

    def _scores(self, patch: Spectra) -> Mapping[str, float]:
        (scores,) = self._network.run(patch.reshape(_INPUT))
        row = scores.reshape(-1)
        best: dict[str, float] = {}
        for column, label in self._columns.items():
            best[label] = max(best.get(label, 0.0), float(row[column]))
        return best


def _join_patches(
    patches: Sequence[tuple[int, Mapping[str, float]]], at_us: int
) -> Iterator[DetectedSound]:
    """Join consecutive patches (first spectrum, scores) with the same label above the threshold."""
    ongoing: dict[str, _OngoingSound] = {}
    for at, scores in patches:
        for label, score in scores.items():
            if score >= THRESHOLD:
                run = ongoing.setdefault(label, _OngoingSound(at))
                run.last, run.score = at, max(run.score, score)
            elif label in ongoing:
                yield _detected_sound(label, ongoing.pop(label), at_us)
    for label, run in ongoing.items():
        yield _detected_sound(label, run, at_us)


def _detected_sound(label: str, run: _OngoingSound, at_us: int) -> DetectedSound:
    from_us = at_us + run.first * STEP * 1_000_000 // SAMPLE_RATE
    to_us = at_us + (run.last * STEP + PATCH_SAMPLES) * 1_000_000 // SAMPLE_RATE
    return DetectedSound(from_us=from_us, to_us=to_us, label=label, score=run.score)
