"""Finds the loud part of stored audio, in a worker. Silence is decoded once, and loads no model."""

import time

import numpy as np

from kilocam.analysis.enrichments.audio.audio_reader import AudioReader
from kilocam.analysis.enrichments.audio.loudness import (
    BLOCK_SAMPLES,
    SAMPLE_RATE,
    is_loud,
    loud_level_db,
    loudness_db,
)
from kilocam.analysis.enrichments.audio.types import LoudnessOutcome, LoudnessTask
from kilocam.core import SECOND_US, Span

_BLOCK_US = BLOCK_SAMPLES * SECOND_US // SAMPLE_RATE
_MARGIN_US = 2 * SECOND_US
"""A sentence may begin softly, and a sound is classified for a moment after its end."""


def find_loud_part(task: LoudnessTask) -> LoudnessOutcome:
    """From the first to the last block that speech or sound recognition could take for loud."""
    begun_ns, floor_db, loud_us = time.process_time_ns(), task.floor_db, list[int]()
    for sound in AudioReader()(task.footage, task.from_us, task.to_us):
        before_db, (_, floor_db) = floor_db, is_loud(sound.pcm, floor_db)
        level_db = min(loud_level_db(before_db), loud_level_db(floor_db))
        blocks = np.flatnonzero(loudness_db(sound.pcm) > level_db)
        loud_us += (sound.at_us + int(each) * _BLOCK_US for each in blocks)
    loud = None
    if loud_us:
        loud = Span(start_us=loud_us[0] - _MARGIN_US, end_us=loud_us[-1] + _MARGIN_US)
    cost_us = (time.process_time_ns() - begun_ns) // 1000
    return LoudnessOutcome(loud=loud, floor_db=floor_db, cost_us=cost_us)
