"""The analysis worker, with stages measured in CPU time, so that other load has no effect."""

import sys
import time
from collections.abc import Callable
from pathlib import Path

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.workers.worker import prepare_process, serve_tasks
from kilocam.core.accelerators import split_accelerator


def main() -> None:
    """Entry point of `python -m kilocam.bench.timed_worker MODELS_DIRECTORY DETECTOR`."""
    accelerator, (_, models, reference) = split_accelerator(sys.argv)
    tasks, answers = prepare_process(accelerator=accelerator)

    def prepare() -> Callable[[AnalysisTask], AnalysisOutcome]:
        from kilocam.analysis.detection.pipeline import WindowAnalyser
        from kilocam.analysis.detection.plugins import make_detector
        from kilocam.analysis.models.manifest import load_model
        from kilocam.analysis.picture_reader import PictureReader

        detector = make_detector(load_model(reference, Path(models)), accelerator)
        return WindowAnalyser(detector, PictureReader(), time.process_time_ns).analyse

    serve_tasks(prepare, tasks, answers)


if __name__ == "__main__":
    main()
