"""A worker that fails as the camera's name requests; started by the tests of the pool."""

import os
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowFindings,
)
from kilocam.analysis.errors import FootageError, ModelError
from kilocam.analysis.workers.worker import prepare_process, serve_tasks

ONCE = Path(sys.argv[1])


def look(task: AnalysisTask) -> AnalysisOutcome:
    print("a library that prints must not harm the pipe", flush=True)
    match task.key.camera:
        case "crash":
            os.kill(os.getpid(), signal.SIGSEGV)
        case "crash-once" if not ONCE.exists():
            ONCE.touch()
            os._exit(3)
        case "freeze":
            os.kill(os.getpid(), signal.SIGSTOP)
        case "slow":
            time.sleep(0.05)
        case "hang":
            time.sleep(600)
        case "raise":
            raise IndexError("column 99999\nis not there")
        case "unreadable":
            raise FootageError("no picture")
    findings = WindowFindings(window=task.window, objects=(), changed=None, stages={})
    # Who looked, where a test can see it.
    memory = DetectionState(detected_us=os.getpid())
    return AnalysisOutcome(
        previous_findings=None,
        findings=findings,
        state=memory,
        stages={},
        changed=False,
        has_moving_object=False,
    )


def prepare() -> Callable[[AnalysisTask], AnalysisOutcome]:
    if ONCE.name == "no-model":
        raise ModelError("model eye: it is not there; run kilocam setup to fetch it")
    return look


if __name__ == "__main__":
    serve_tasks(prepare, *prepare_process())
