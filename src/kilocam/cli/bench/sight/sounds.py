"""Scores sound recognition on labelled clips, as a camera's microphone and codec pass them on.

A clip lies between faint noise. It goes through the loudness gate and the model in the turns of
live analysis. Recall is the mean over the set's labels. `false` is the share of the clips with the
label `other` in which any of the wanted sounds is found.
"""

import zlib
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import fmean

import numpy as np

from kilocam.analysis.enrichments.audio.audio_reader import AudioSegment
from kilocam.analysis.enrichments.audio.loudness import SAMPLE_RATE, Waveform
from kilocam.analysis.enrichments.audio.service import SOUND_OPTIONS
from kilocam.analysis.enrichments.audio.sound_recognition import SoundRecogniser
from kilocam.analysis.enrichments.audio.types import AudioOutcome, AudioTask
from kilocam.analysis.models.manifest import SOUND_MODEL, load_model
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet
from kilocam.core import SECOND_US, CameraKey
from kilocam.events.kinds.sounds import expand_sounds
from kilocam.media.codecs import AudioDecoder, PcmFormat, decode_audio_file
from kilocam.media.codecs.speech_encoder import SpeechEncoder

_OTHER = "other"
_SOUND_OF = {
    "glass": "breaking glass", "dog": "barking", "baby": "baby crying", "knock": "knocking",
}  # fmt: skip
"""Further labels are names of sounds."""
_NOISE_LEVEL = 3e-4
_G711_RATE = 8000
_CAMERA = CameraKey("bench", "sounds")


def score_sounds(clips: PictureSet, models: Path) -> Figures:
    """The figures through G.711, and at 16 kHz. `ms` is the CPU time for a second of a clip."""
    recogniser = SoundRecogniser(load_model(SOUND_MODEL, models))
    narrow = _score(clips, recogniser, pass_g711)
    wide = _score(clips, recogniser, lambda pcm: pcm)
    return {
        "clips": len(clips.pictures),
        **{f"{name}_g711": value for name, value in narrow.items() if name != "ms"},
        **{f"{name}_16k": wide[name] for name in ("recall", "glass", "false") if name in wide},
        "ms": narrow["ms"],
    }


def pass_g711(pcm: Waveform) -> Waveform:
    """Encode audio as a camera does, and decode it as analysis does."""
    encoder = SpeechEncoder("pcmu", _G711_RATE, 1)
    frames = encoder.encode((pcm.clip(-1, 1) * 32767).astype("<i2").tobytes()) + encoder.finish()
    decoder = AudioDecoder(PcmFormat(codec="pcmu", sample_rate=_G711_RATE, channels=1), _G711_RATE)
    return np.concatenate([e.pcm for e in decoder.decode(b"".join(frames), 0) + decoder.finish()])


def listen_in_turns(recogniser: SoundRecogniser, pcm: Waveform) -> Iterator[AudioOutcome]:
    """Analyse audio as that of a live camera, from the time 0."""

    def read(from_us: int, to_us: int) -> list[AudioSegment]:
        first, end = (max(0, each) * SAMPLE_RATE // SECOND_US for each in (from_us, to_us))
        return [AudioSegment(max(0, from_us), pcm[first:end])]

    floor_db, from_us, end_us = None, 0, AudioSegment(0, pcm).end_us
    while from_us < end_us:
        to_us = min(from_us + SOUND_OPTIONS.queue.interval_us, end_us)
        task = AudioTask(
            key=_CAMERA,
            from_us=from_us,
            to_us=to_us,
            last=to_us == end_us,
            floor_db=floor_db,
            footage=(),
        )
        yield (outcome := recogniser.listen(task, read))
        floor_db, from_us = outcome.floor_db, outcome.until_us


def _score(
    clips: PictureSet, recogniser: SoundRecogniser, transmit: Callable[[Waveform], Waveform]
) -> dict[str, float]:
    labels = {each.fields["label"] for each in clips.pictures} - {_OTHER}
    wanted = {label: expand_sounds([_SOUND_OF.get(label, label)]) for label in labels}
    wanted[_OTHER] = tuple(name for names in wanted.values() for name in names)
    hits, cost_us, seconds = defaultdict[str, list[bool]](list), 0, 0.0
    for clip in clips.pictures:
        pcm, label = decode_audio_file(clip.path), clip.fields["label"]
        outcomes = list(listen_in_turns(recogniser, transmit(_surround(pcm, clip.path.name))))
        hits[label].append(any(e.label in wanted[label] for each in outcomes for e in each.sounds))
        cost_us += sum(each.cost_us for each in outcomes)
        seconds += len(pcm) / SAMPLE_RATE
    recalls = {label: fmean(hits[label]) for label in sorted(labels)}
    return {
        "recall": fmean(recalls.values()),
        **recalls,
        "false": fmean(hits[_OTHER]),
        "ms": cost_us / 1000 / seconds,
    }


def _surround(pcm: Waveform, name: str) -> Waveform:
    """The clip begins at any time of a turn, but at the same one in each run."""
    random = np.random.default_rng(zlib.crc32(name.encode()))
    padded = np.pad(pcm, (round(random.uniform(1.5, 3) * SAMPLE_RATE), 3 * SAMPLE_RATE // 2))
    return (padded + random.normal(0, _NOISE_LEVEL, len(padded))).astype(np.float32)
