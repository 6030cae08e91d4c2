"""Accuracy of speech recognition: wrong words, and invented words where nobody speaks.

The real voice comes from Debian's alsa-utils. `espeak-ng` speaks the sentences, and is harder to
understand than people. Without `espeak-ng` the sentences are skipped, and the table says so.
"""

import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE, Waveform
from kilocam.analysis.enrichments.audio.speech_recognition import find_speech
from kilocam.analysis.enrichments.audio.whisper_model import WhisperRecogniser
from kilocam.analysis.models.manifest import Model
from kilocam.cli.bench.quality.edit_distance import edit_distance, normalise_text
from kilocam.cli.bench.quality.result_table import Measure, MeasureSection
from kilocam.media.codecs import decode_audio_file

REAL = {"front-center.wav": "front center", "front-left.wav": "front left"}
VOICES = ("en-us", "en-gb", "en-us+f3", "en-gb+m7")
SENTENCES = (
    "please call the fire brigade there is smoke in the loading bay",
    "the delivery van is waiting at the north gate",
    "stop or i will call the police",
    "can somebody open the door for me",
    "the red car has been here since yesterday evening",
    "i have lost my key and nobody answers the bell",
    "take the second street on the left after the bridge",
    "the meeting starts at nine in the large room",
    "put the boxes over there and close the window",
    "he went down to the cellar with a ladder",
    "where did you leave the blue bicycle",
    "we need more water for the animals in the barn",
)
_QUIET_S = 1.5
"""Silence before and after each sentence."""
_NO_SPEECH_S = 60.0
"""Duration of each sound without speech."""
_PUBLISHED = "LibriSpeech test-clean, as published (Radford 2022); not comparable: read books"


@dataclass(frozen=True, slots=True)
class SpokenSample:
    """Audio and its spoken words."""

    pcm: Waveform
    words: tuple[str, ...]


def speech_section(
    model: Model, footage: Path, sentences: Sequence[str] = SENTENCES
) -> MeasureSection:
    """Word error rate for each kind of audio, and invented words per minute without speech.

    Raises:
        ConfigError: the footage is unreadable.
    """
    listener = WhisperRecogniser(model)
    real = [
        SpokenSample(decode_audio_file(footage / file), tuple(words.split()))
        for file, words in REAL.items()
        if (footage / file).is_file()
    ]
    spoken = list(_sentences(sentences))
    figures = [_figure("a real voice", listener, real, 0.06, _PUBLISHED)] if real else []
    figures += [
        _figure(f"synthetic voices, {name}", listener, [change(each) for each in spoken])
        for name, change in _CONDITIONS.items()
        if spoken
    ]
    for name, pcm in _NO_SPEECH.items():
        words = len(_transcribe(listener, pcm()))
        figures.append(
            Measure(name=f"no speech, {name}: invented words", value=words, of=int(_NO_SPEECH_S))
        )
    missing = () if spoken else ("espeak-ng is not installed: no sentences were tested",)
    return MeasureSection(
        name="speech recognition",
        model=f"{model.manifest.name} {model.manifest.version}, English, after voice activity",
        figures=tuple(figures),
        notes=missing,
    )


def _figure(
    name: str,
    listener: WhisperRecogniser,
    spoken: Sequence[SpokenSample],
    reference: float | None = None,
    reference_is: str = "",
) -> Measure:
    wrong = sum(edit_distance(each.words, _transcribe(listener, each.pcm)) for each in spoken)
    words = sum(len(each.words) for each in spoken)
    return Measure(
        name=f"{name}: word error",
        value=wrong / words,
        of=words,
        reference=reference,
        reference_is=reference_is,
    )


def _transcribe(listener: WhisperRecogniser, pcm: Waveform) -> list[str]:
    found = [listener.transcribe(part, "en") for part in find_speech(AudioSegment(0, pcm))]
    return [
        word for each in found if each is not None for word in normalise_text(each.text).split()
    ]


def _sentences(sentences: Sequence[str]) -> Iterator[SpokenSample]:
    program = shutil.which("espeak-ng")
    if program is None:
        return
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "speech.wav"
        for number, words in enumerate(sentences):
            voice = VOICES[number % len(VOICES)]
            command = [program, "-v", voice, "-s", "150", "-w", str(file), words]
            subprocess.run(command, check=True, timeout=60)
            quiet = np.zeros(int(_QUIET_S * SAMPLE_RATE), np.float32)
            pcm = np.concatenate([quiet, decode_audio_file(file), quiet])
            yield SpokenSample(pcm, tuple(words.split()))


def _telephone(spoken: SpokenSample) -> SpokenSample:
    """Convert to telephone quality as in G.711: 8 kHz, 8 bits on a logarithmic scale."""
    half = (spoken.pcm[: len(spoken.pcm) // 2 * 2].reshape(-1, 2)).mean(axis=1)
    companded = np.sign(half) * np.log1p(255 * np.abs(half)) / np.log(256)
    coarse = np.round(companded * 127) / 127
    back = np.sign(coarse) * (np.power(256, np.abs(coarse)) - 1) / 255
    return replace(spoken, pcm=np.repeat(back, 2).astype(np.float32))


def add_street_noise(spoken: SpokenSample, level_db: float) -> SpokenSample:
    """Add street-like noise, whose power falls with frequency, `level_db` below the speech."""
    noise = _street(len(spoken.pcm))
    speech = spoken.pcm[np.abs(spoken.pcm) > 0.01]
    gain = np.sqrt(np.mean(speech**2) / np.mean(noise**2)) * 10 ** (-level_db / 20)
    return replace(spoken, pcm=(spoken.pcm + gain * noise).astype(np.float32))


def _street(samples: int) -> Waveform:
    spectrum = np.fft.rfft(np.random.default_rng(7).normal(0, 1, samples))
    spectrum[1:] /= np.sqrt(np.arange(1, len(spectrum)))
    noise = np.fft.irfft(spectrum, samples)
    loud: Waveform = (noise / np.abs(noise).max() * 0.5).astype(np.float32)
    return loud


def _humming() -> Waveform:
    at = np.arange(int(_NO_SPEECH_S * SAMPLE_RATE)) / SAMPLE_RATE
    tones = sum(
        np.sin(2 * np.pi * hertz * at) / n for n, hertz in enumerate((50, 100, 150, 440), 1)
    )
    return (0.2 * tones * (1 + 0.5 * np.sin(2 * np.pi * 0.7 * at))).astype(np.float32)


_CONDITIONS: Mapping[str, Callable[[SpokenSample], SpokenSample]] = {
    "clean": lambda each: each,
    "as G.711": _telephone,
    "20 dB over noise": lambda each: add_street_noise(each, 20),
    "10 dB over noise": lambda each: add_street_noise(each, 10),
    "0 dB over noise": lambda each: add_street_noise(each, 0),
}
_NO_SPEECH: Mapping[str, Callable[[], Waveform]] = {
    "noise": lambda: _street(int(_NO_SPEECH_S * SAMPLE_RATE)),
    "a machine's hum": _humming,
}
