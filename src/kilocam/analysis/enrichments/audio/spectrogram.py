"""The input of YAMNet, and what spectra tell about a sound and its microphone. Does no I/O."""

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE, Waveform

FRAME, STEP, FFT = 400, 160, 512
"""In samples: frames of 25 ms every 10 ms."""
BANDS, LOW_HZ, HIGH_HZ = 64, 125.0, 7500.0
_OFFSET = 0.001
"""Added before the logarithm as in the training of YAMNet. Otherwise quiet bands stand out."""
_NARROW_HZ = 3700
"""Sound that is sampled at 8 kHz, such as G.711, ends here."""
_MISSING_LEVEL = 0.03
"""No microphone is this much weaker (30 dB) one octave higher, unless a filter cuts it off."""
_OCTAVE_LEVEL = 0.4
_BRIGHT_HZ = 1500
_TONE_BINS = 3
_CALM_SPECTRA, _RISE_SPECTRA = 25, 10
_MIN_RISE, _MIN_FALL = 30.0, 2.0
"""Of the power: 15 dB and 3 dB."""
_MIN_HIGH_SHARE = 0.1
_BEEPS = np.array([0, 0, 1, 0, 1, 0, 1, 0, 0], bool)
"""The evacuation signal of ISO 8201 ("T3") with the pauses around it, in half seconds."""
_BEEP_SPECTRA = 50
_ALARM_TONES_HZ = ((470, 570), (2500, 4000))
"""Of sounders for bedrooms (520 Hz, NFPA 72), and of the usual piezo horns."""
_MIN_BEEP_CONTRAST, _MIN_TONE_CONTRAST = 2.5, 5.0
_MIN_STEADY_SHARE = 0.7
"""For so much of the beeps, the pitch stays within 2 %. A baby may cry in the same rhythm."""
_SWEEP_SPECTRA, _SWEEP_PERIODS = 200, range(12, 61)
"""In spectra: the sirens of car alarms sweep about two to eight times a second."""
_SWEEP_HZ = 600, _NARROW_HZ
_MIN_SWEEP_REPEAT = 0.7
"""Correlation with the period before. The siren of a moving vehicle repeats less exactly."""
_MIN_SWEEP_RANGE = 1.3
_MAX_PITCH_SHARE = 0.3
"""Beeps and two-tone horns stay longer at one pitch."""

Spectra = NDArray[np.float32]
"""One row for each frame."""


def compute_spectra(pcm: Waveform) -> Spectra:
    """Return the magnitudes of all frames of at least `FRAME` samples."""
    frames = np.lib.stride_tricks.sliding_window_view(pcm, FRAME)[::STEP]
    magnitudes: Spectra = np.abs(np.fft.rfft(frames * _HANN, FFT)).astype(np.float32)
    return magnitudes


def log_mel(spectra: Spectra) -> Spectra:
    """Return the logarithms of the `BANDS` mel bands."""
    # Not `@`: it wakes the threads of BLAS, which then spin on all other cores.
    mel: Spectra = np.log(np.einsum("...f,fb->...b", spectra, _MEL) + _OFFSET).astype(np.float32)
    return mel


def is_narrow_band(spectra: Spectra) -> bool:
    """Whether sound above 4 kHz is missing. The codec does not tell: AAC may carry such sound."""
    middle = _median(spectra[:, _bin(2000) : _bin(3400)])
    high = _median(spectra[:, _bin(5000) : _bin(7000)])
    # Each frame has one vote, because those that are clipped have all frequencies.
    return bool(np.sign(high - _MISSING_LEVEL * middle).sum() < 0)


def extend_bandwidth(spectra: Spectra) -> Spectra:
    """Fill the missing octave of narrow-band sound with a weaker copy of the one below it."""
    missing = np.arange(_bin(_NARROW_HZ), spectra.shape[1])
    extended = spectra.copy()
    extended[:, missing] = _OCTAVE_LEVEL * spectra[:, missing // 2]
    return extended


def is_impact(spectra: Spectra) -> bool:
    """Whether a sound rises within 0.1 s above the 0.25 s before it, and fades by the end."""
    power = np.square(spectra[:, _bin(_BRIGHT_HZ) :]).sum(axis=1) + 1e-6
    runs = np.lib.stride_tricks.sliding_window_view(power, _CALM_SPECTRA + _RISE_SPECTRA)
    rise = (runs[:, -1] / runs[:, :_CALM_SPECTRA].max(axis=1)).max()
    smooth = np.convolve(power, np.ones(_RISE_SPECTRA), "valid")
    fall = smooth.max() / smooth[_RISE_SPECTRA - _CALM_SPECTRA :].max()
    return bool(rise >= _MIN_RISE and fall >= _MIN_FALL)


def is_bright(spectra: Spectra) -> bool:
    """Whether high tones have much of the power. The strongest is left out: it may be a beep."""
    power = np.square(spectra).sum(axis=0)
    high = np.sort(power[_bin(_BRIGHT_HZ) :])[:-_TONE_BINS].sum()
    return bool(high > _MIN_HIGH_SHARE * power[_bin(200) :].sum())


def ends_with_three_beeps(spectra: Spectra) -> bool:
    """Whether the last 5 s have the rhythm and the tone of a smoke alarm.

    The model hears one second at a time, and takes a beep with an echo for a bell.
    """
    ends, length = (len(spectra), len(spectra) - _BEEP_SPECTRA // 2), len(_BEEPS) * _BEEP_SPECTRA
    return any(_has_three_beeps(spectra[end - length : end : 5, : _bin(4000)]) for end in ends)


def _has_three_beeps(spectra: Spectra) -> bool:
    halves = spectra.reshape(len(_BEEPS), -1, spectra.shape[1])
    levels = _median(halves)
    beep, pause = levels[_BEEPS].min(axis=0), levels[~_BEEPS].max(axis=0)
    tone = int((beep - pause).argmax())
    if not any(_bin(low) <= tone <= _bin(high) for low, high in _ALARM_TONES_HZ):
        return False
    around = slice(tone - _bin(400), tone + _bin(400))
    pitches = halves[_BEEPS][..., around].argmax(axis=2) + around.start
    return bool(
        beep[tone] > _MIN_BEEP_CONTRAST * pause[tone]
        and beep[tone] > _MIN_TONE_CONTRAST * np.median(beep[around])
        and (np.abs(pitches - tone) <= tone // 50).mean() >= _MIN_STEADY_SHARE
    )


def ends_with_quick_sweeps(spectra: Spectra) -> bool:
    """Whether a tone has risen and fallen quickly and evenly for 2 s, as that of a car alarm."""
    low, high = map(_bin, _SWEEP_HZ)
    band = spectra[-_SWEEP_SPECTRA:, low:high]
    pitches = band.argmax(axis=1) + low
    lowest, highest = np.percentile(pitches, (10, 90))
    stays = np.bincount(pitches).max() > _MAX_PITCH_SHARE * len(pitches)
    if stays or highest < _MIN_SWEEP_RANGE * lowest:
        return False
    shapes = band / (np.linalg.norm(band, axis=1, keepdims=True) + 1e-9)
    shapes -= shapes.mean(axis=0)

    def covariance(lag: int) -> float:
        return float((shapes[lag:] * shapes[: len(shapes) - lag]).mean())

    period = max(_SWEEP_PERIODS, key=covariance)
    # A slow wail also resembles itself a moment later, but does not differ in between.
    differs = any(covariance(lag) < 0 for lag in range(1, period))
    return differs and covariance(period) >= _MIN_SWEEP_REPEAT * covariance(0)


def _median(values: Spectra) -> Spectra:
    """Along the second axis; for short rows, sorting is faster than `np.median`."""
    return np.sort(values, axis=1)[:, values.shape[1] // 2]


def _bin(hertz: int) -> int:
    return hertz * FFT // SAMPLE_RATE


def _mel_filters() -> NDArray[np.float32]:
    """Return triangles on the mel scale, (`FFT` / 2 + 1) x `BANDS`, as in the makers' file."""
    bins = np.log1p(np.linspace(0, SAMPLE_RATE / 2, FFT // 2 + 1) / 700)[:, None]
    edges = np.linspace(np.log1p(LOW_HZ / 700), np.log1p(HIGH_HZ / 700), BANDS + 2)
    heights = np.minimum(bins - edges[:-2], edges[2:] - bins) / (edges[1] - edges[0])
    filters: NDArray[np.float32] = np.clip(heights, 0, None).astype(np.float32)
    return filters


_HANN, _MEL = np.hanning(FRAME + 1)[:FRAME].astype(np.float32), _mel_filters()
