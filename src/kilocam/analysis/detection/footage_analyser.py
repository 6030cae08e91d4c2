"""Connects the analysis of a window to the decoders for stored footage; only workers import it."""

import time

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, WindowAnalyser
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.open_decoders import OpenDecoders
from kilocam.analysis.picture_reader import PictureReader
from kilocam.core.machine.heap import return_freed_memory

_TRIM_EVERY_S = 10.0
"""Interval at which a worker returns freed memory to the system; in between it reuses the
buffers."""


class FootageAnalyser(WindowAnalyser):
    """A `WindowAnalyser` for stored footage, with the cheapest decoder for each purpose."""

    def __init__(self, detector: Detector) -> None:
        # Without deblocking, the detector misses 1 of 600 objects on key frames of a street.
        self._reader = reader = PictureReader(deblocking=False)
        self._decoders = OpenDecoders(reader)
        self._trimmed_s = time.monotonic()
        super().__init__(
            detector,
            reader,
            followed_pictures=self._decoders,
            residuals=reader.residual,
        )

    def analyse(self, task: AnalysisTask) -> AnalysisOutcome:
        """Free unused decoders and memory, then analyse the task's window."""
        self._reader.use_devices(task.decoder_devices)
        self._decoders.close_unused()
        if time.monotonic() - self._trimmed_s >= _TRIM_EVERY_S:
            self._trimmed_s = time.monotonic()
            return_freed_memory()
        return super().analyse(task)
