"""Names the sounds of one moment, such as a siren, breaking glass or a dog. Does no I/O.

YAMNet (AudioSet; Gemmeke et al. 2017) scores a patch of 0.96 s. A moment has the mean of two
patches that are half a second apart. Even a short sound lies in both, but a mistake seldom does.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import cache

from kilocam.analysis.enrichments.audio import spectrogram
from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE, Waveform
from kilocam.analysis.enrichments.audio.sound_rules import (
    BANG,
    CAR_ALARM,
    GENERAL_SOUNDS,
    GLASS,
    GLASS_RIVALS,
    SMOKE_ALARM,
    SOUND_RULES,
    SUDDEN_GLASS,
    SWEEPING_ALARM,
    ClassScores,
)
from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.events.kinds.sounds import INCLUDED_SOUNDS

HOP_SAMPLES = SAMPLE_RATE // 2
CONTEXT_SAMPLES = 5 * SAMPLE_RATE
"""So much audio is needed before the end of a moment."""
_PATCH, _HOP = 96, HOP_SAMPLES // spectrogram.STEP
"""In spectra."""
_INPUT = (1, 1, _PATCH, spectrogram.BANDS)
_RHYTHM_SCORE = 0.9


class SoundClassifier:
    """The loaded sound model."""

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
        self._network = OnnxSession(model)

    def classify(self, pcm: Waveform, ends: Sequence[int]) -> Iterator[dict[str, float]]:
        """Yield the sounds, with their scores, of the moments that end at these samples."""
        spectra = spectrogram.compute_spectra(pcm)

        @cache
        def score_patch(end: int, is_extended: bool) -> ClassScores:
            patch = spectra[end - _PATCH : end]
            mel = spectrogram.log_mel(spectrogram.extend_bandwidth(patch) if is_extended else patch)
            return self._network.run(mel.reshape(_INPUT))[0].reshape(-1)

        for end in ends:
            count = (end - spectrogram.FRAME) // spectrogram.STEP + 1
            yield _name_sounds(spectra[:count], score_patch)


def _name_sounds(
    spectra: spectrogram.Spectra, score_patch: Callable[[int, bool], ClassScores]
) -> dict[str, float]:
    """The sounds at the end of `spectra`."""

    def mean_scores(*, is_extended: bool) -> ClassScores:
        end = len(spectra)
        return (score_patch(end - _HOP, is_extended) + score_patch(end, is_extended)) / 2

    recent = spectra[-_PATCH - 2 * _HOP :]
    is_narrow = spectrogram.is_narrow_band(recent)
    scores = mean_scores(is_extended=False)
    found = {name: rule.score(scores, is_narrow=is_narrow) for name, rule in SOUND_RULES.items()}
    if not spectrogram.is_impact(recent):
        found[BANG] = 0.0
    elif spectrogram.is_bright(recent) and not GLASS_RIVALS.score(scores, is_narrow=is_narrow):
        if is_narrow:  # the model knows glass by tones that such a microphone lacks
            scores = (scores + mean_scores(is_extended=True)) / 2
        found[GLASS] = SUDDEN_GLASS.score(scores, is_narrow=is_narrow)
    alarm_score = SWEEPING_ALARM.score(scores, is_narrow=is_narrow)
    if alarm_score > found[CAR_ALARM] and spectrogram.ends_with_quick_sweeps(spectra):
        found[CAR_ALARM] = alarm_score
    if spectrogram.ends_with_three_beeps(spectra):
        found[SMOKE_ALARM] = _RHYTHM_SCORE
    for name in GENERAL_SOUNDS:
        if any(found[each] for each in INCLUDED_SOUNDS[name]):
            found[name] = 0.0
    return {name: score for name, score in found.items() if score}
