"""Finds the sounds in a camera's audio. Runs in a worker process, which no speech delays.

Moments end at each half second of the clock, and only loud ones are classified. The last seconds
of each camera stay in memory. So a sound is not cut where one task ends and the next begins.
"""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace

import numpy as np

from kilocam.analysis.enrichments.audio.audio_reader import AudioReader, AudioSegment
from kilocam.analysis.enrichments.audio.loudness import (
    SAMPLE_RATE,
    Waveform,
    is_loud,
    loud_level_db,
    loudness_db,
)
from kilocam.analysis.enrichments.audio.sound_classifier import (
    CONTEXT_SAMPLES,
    HOP_SAMPLES,
    SoundClassifier,
)
from kilocam.analysis.enrichments.audio.types import (
    LEAD_US,
    STORED_LEAD_US,
    AudioOutcome,
    AudioTask,
    DetectedSound,
)
from kilocam.analysis.models.manifest import Model
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.cache import Cache

HOP_US = HOP_SAMPLES * SECOND_US // SAMPLE_RATE
_MOMENT_SAMPLES = 3 * HOP_SAMPLES
_CHECK_US = 4 * HOP_US
"""Between two looks for a sound that has become the usual noise."""
_SEAM_US = 100_000
"""So much is decoded again, because the times of two tasks differ by a few samples."""
_MAX_AUDIO_DELAY_US = SECOND_US
"""Audio that is further behind its video is not waited for: some cameras send no silence."""
_MAX_CAMERAS = 512
"""Each has 320 kB. Further ones are decoded from `LEAD_US` before their task."""

ReadAudio = Callable[[int, int], Iterable[AudioSegment]]
"""Gives the audio between two times."""


class SoundRecogniser:
    """The loaded sound model, and the last audio of each camera. Not thread-safe."""

    def __init__(self, model: Model) -> None:
        self._classifier = SoundClassifier(model)
        self._readers = Cache[CameraKey, AudioReader](_MAX_CAMERAS)
        self._earlier = Cache[tuple[CameraKey, int], AudioSegment](_MAX_CAMERAS)
        """By its end, as a camera may have live audio and backlog."""

    def process(self, task: AudioTask) -> AudioOutcome:
        """Find the sounds in the footage of a task."""
        reader = (
            AudioReader() if task.is_stored else self._readers.get_or_make(task.key, AudioReader)
        )
        return self.listen(task, lambda from_us, to_us: reader(task.footage, from_us, to_us))

    def listen(self, task: AudioTask, read: ReadAudio) -> AudioOutcome:
        """Find the sounds of the moments that end in the range of a task."""
        begun_ns = time.process_time_ns()
        earlier = self._earlier.get((task.key, task.from_us))
        self._earlier.drop((task.key, task.from_us))
        lead_us = STORED_LEAD_US if task.is_stored else LEAD_US
        parts = list(read(task.from_us - (_SEAM_US if earlier else lead_us), task.to_us))
        until_us = _complete_until(task, parts)
        audio = _assemble([earlier, *parts] if earlier else parts, task.from_us, until_us)
        if not (task.last or task.is_stored):
            rest = audio.pcm[-CONTEXT_SAMPLES:].copy()
            self._earlier.put((task.key, until_us), _ending_at(audio.end_us, rest))
        floor_db = task.floor_db
        if parts:
            _, floor_db = is_loud(np.concatenate([each.pcm for each in parts]), floor_db)
        loud = _loud_moments(audio.pcm, task.floor_db if task.floor_db is None else floor_db)
        times_us = {e: audio.at_us + e * SECOND_US // SAMPLE_RATE for e in _moments(audio.pcm)}
        ends = [
            e for e, at in times_us.items() if e in loud or (task.lasting and not at % _CHECK_US)
        ]
        decoded_ns = time.process_time_ns()
        found = self._classifier.classify(audio.pcm, ends) if ends else ()
        sounds = _join_moments(
            (times_us[end], {k: v for k, v in scores.items() if end in loud or k in task.lasting})
            for end, scores in zip(ends, found, strict=True)
        )
        return AudioOutcome(
            until_us=until_us,
            transcripts=(),
            floor_db=floor_db,
            loud=bool(ends),
            sounds=sounds,
            spent_us={
                "decode": (decoded_ns - begun_ns) // 1000,
                "sounds": (time.process_time_ns() - decoded_ns) // 1000,
            },
            heard_us={"sounds": len(ends) * HOP_US},
        )


def _complete_until(task: AudioTask, parts: Sequence[AudioSegment]) -> int:
    """The end of the last moment whose audio has arrived."""
    if task.last:
        return task.to_us
    arrived_us = max(parts[-1].end_us if parts else 0, task.to_us - _MAX_AUDIO_DELAY_US)
    return max(task.from_us, min(arrived_us, task.to_us) // HOP_US * HOP_US)


def _ending_at(end_us: int, pcm: Waveform) -> AudioSegment:
    return AudioSegment(end_us - len(pcm) * SECOND_US // SAMPLE_RATE, pcm)


def _assemble(parts: Iterable[AudioSegment], from_us: int, until_us: int) -> AudioSegment:
    """The moments of a range with the audio before them; what is missing is silence."""
    length = CONTEXT_SAMPLES + (until_us // HOP_US - from_us // HOP_US) * HOP_SAMPLES
    audio = _ending_at(until_us // HOP_US * HOP_US, np.zeros(length, np.float32))
    for part in parts:
        at = (part.at_us - audio.at_us) * SAMPLE_RATE // SECOND_US
        pcm = part.pcm[max(0, -at) : max(0, length - at)]
        audio.pcm[max(0, at) :][: len(pcm)] = pcm
    return audio


def _moments(pcm: Waveform) -> range:
    """Their last samples."""
    return range(CONTEXT_SAMPLES + HOP_SAMPLES, len(pcm) + 1, HOP_SAMPLES)


def _loud_moments(pcm: Waveform, floor_db: float | None) -> set[int]:
    """One loud block is enough, because a pane breaks within it."""
    return {
        end
        for end in _moments(pcm)
        if loudness_db(pcm[end - _MOMENT_SAMPLES : end]).max() > loud_level_db(floor_db)
    }


def _join_moments(moments: Iterable[tuple[int, Mapping[str, float]]]) -> tuple[DetectedSound, ...]:
    """Make one sound of consecutive moments with the same name; in order of time."""
    sounds: list[DetectedSound] = []
    last: dict[str, int] = {}
    for end_us, found in moments:
        for name, score in found.items():
            if name in last and (before := sounds[last[name]]).to_us == end_us - HOP_US:
                sounds[last[name]] = replace(before, to_us=end_us, score=max(before.score, score))
            else:
                last[name], from_us = len(sounds), end_us - 2 * HOP_US
                sounds.append(DetectedSound(from_us=from_us, to_us=end_us, label=name, score=score))
    return tuple(sounds)
