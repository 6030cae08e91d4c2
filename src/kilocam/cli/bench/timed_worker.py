"""The analysis worker, with stages measured in CPU time, so that other load has no effect."""

import sys
from collections.abc import Callable
from pathlib import Path

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.workers.worker import load_analyser, prepare_process, serve_tasks
from kilocam.core.types.accelerators import split_accelerator


def main() -> None:
    """Entry point of `python -m kilocam.cli.bench.timed_worker MODELS_DIRECTORY DETECTOR`."""
    accelerator, (_, models, reference) = split_accelerator(sys.argv)
    tasks, answers = prepare_process(accelerator=accelerator)

    def prepare() -> Callable[[AnalysisTask], AnalysisOutcome]:
        return load_analyser(Path(models), reference, accelerator=accelerator).analyse

    serve_tasks(prepare, tasks, answers)


if __name__ == "__main__":
    main()
