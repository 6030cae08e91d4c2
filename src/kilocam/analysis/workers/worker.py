"""A worker process: reads tasks from standard input and writes answers to standard output.

Native code decodes the footage here, so the process may crash, hang or use too much memory. Its
parent then kills and replaces it (`worker_pool.py`). When the parent exits, standard input closes
and the worker exits too. Its priority is low, so that recording comes first.
"""

import fcntl
import gc
import os
import resource
import signal
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

from kilocam.analysis.errors import AnalysisError, FootageAwayError, FootageError, format_error
from kilocam.analysis.hardware_decoders import has_video_device
from kilocam.analysis.models.manifest import DETECTOR_MODEL, load_model
from kilocam.analysis.workers.ipc import (
    Answer,
    BatchDone,
    FootageUnreadable,
    TaskDone,
    WorkerFailed,
    WorkerReady,
    encode,
    read_tasks,
)
from kilocam.core.machine.heap import keep_freed_memory
from kilocam.core.types.accelerators import GRAPHICS_ACCELERATORS, Accelerator, split_accelerator

if TYPE_CHECKING:
    from kilocam.analysis.detection.pipeline import WindowAnalyser

NICENESS = 15
"""Added to the niceness of workers for other models, so that live object detection comes first."""
_DETECTION_NICENESS = 5
ADDRESS_SPACE = 6 * 1024**3
"""Limit for a worker's address space in bytes, so that a faulty decoder cannot use up the
memory."""
GRAPHICS_DATA_BYTES = 16 * 1024**3
"""Limit for a worker's writable memory. It replaces `ADDRESS_SPACE` in workers that may use a
graphics driver, because those reserve far more addresses."""
_PIPE_BYTES = 512 * 1024
"""Size of the pipes to and from a worker: a batch of windows fits, and is passed in one write."""
_PAGE = resource.getpagesize()
_STATM = "/proc/self/statm"


def serve_tasks(
    prepare: Callable[[], Callable[[Any], object]],
    tasks: BinaryIO,
    answers: BinaryIO,
    first_step: Callable[[list[Any]], Sequence[object]] = lambda batch: batch,
) -> None:
    """Answer tasks until standard input closes.

    `prepare` loads the models, and returns the function that does one task. `first_step` adds what
    the tasks of a batch lack, such as their footage. It handles all of them before any is done, so
    its code stays in the CPU's caches. Tasks are `Any`, because their type depends on the kind of
    worker.
    """
    # Kept open, because opening the file takes ten times as long as reading it.
    statm = os.open(_STATM, os.O_RDONLY)

    def rss_bytes() -> int:
        return int(os.pread(statm, 80, 0).split()[1]) * _PAGE

    def answer(message: object) -> None:
        try:
            answers.write(encode(message))
            answers.flush()
        except BrokenPipeError:
            os._exit(0)  # the parent has exited; there is nothing to clean up

    try:
        do = prepare()
    except AnalysisError as error:
        answer(WorkerFailed(text=str(error)))
        return
    gc.collect()
    gc.freeze()  # models and libraries stay until the worker exits
    answer(WorkerReady())
    while (batch := read_tasks(tasks)) is not None:
        try:
            done = [_do_task(do, task) for task in first_step(batch)]
            answer(BatchDone(answers=done, rss_bytes=rss_bytes()))
        except Exception as error:
            answer(WorkerFailed(text=format_error(error)))  # else the parent sees only a crash
            raise


def _do_task(do: Callable[[object], object], task: object) -> Answer:
    try:
        return TaskDone(outcome=do(task))
    except FootageError as error:
        return FootageUnreadable(text=str(error), is_away=isinstance(error, FootageAwayError))


def prepare_process(
    kind: str = "look", accelerator: Accelerator = "cpu", niceness: int = NICENESS
) -> tuple[BinaryIO, BinaryIO]:
    """Lower the process's priority and limits; returns its two pipes.

    Standard output is redirected to standard error, so that stray prints cannot damage answers.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent handles Ctrl-C
    os.nice(_DETECTION_NICENESS if kind == "look" else niceness)
    if kind in ("seek", "describe"):  # nobody waits for them, so they use idle time only
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if accelerator in GRAPHICS_ACCELERATORS or (kind == "look" and has_video_device()):
        resource.setrlimit(resource.RLIMIT_DATA, (GRAPHICS_DATA_BYTES, GRAPHICS_DATA_BYTES))
    else:
        resource.setrlimit(resource.RLIMIT_AS, (ADDRESS_SPACE, ADDRESS_SPACE))
    tasks, answers = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    if kind == "look":
        keep_freed_memory()
        with suppress(OSError):  # the system's limit is lower; small pipes are only slower
            for pipe in (tasks, answers):
                fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)
    return tasks, answers


def load_analyser(
    models: Path, detector: str = DETECTOR_MODEL, *, accelerator: Accelerator = "cpu"
) -> WindowAnalyser:
    """Load an analyser for tasks that contain their footage."""
    from kilocam.analysis.detection.footage_analyser import FootageAnalyser
    from kilocam.analysis.detection.plugins import make_detector

    return FootageAnalyser(make_detector(load_model(detector, models), accelerator))


def _load_analyse(
    models: Path, *detector: str, accelerator: Accelerator = "cpu"
) -> Callable[[Any], object]:
    return load_analyser(models, *detector, accelerator=accelerator).analyse


def _load_compare(
    models: Path, *names: str, accelerator: Accelerator = "cpu"
) -> Callable[[Any], object]:
    from kilocam.analysis.canary.comparison import compare_detectors
    from kilocam.analysis.detection.plugins import make_detector
    from kilocam.analysis.picture_reader import PictureReader

    detectors = [make_detector(load_model(n, models), accelerator) for n in names]
    return partial(compare_detectors, detectors[0], detectors[1], PictureReader())


def main() -> None:
    """`python -m kilocam.analysis.workers.worker look|compare MODELS_DIRECTORY [DETECTOR...]`."""
    accelerator, (_, kind, directory, *names) = split_accelerator(sys.argv)
    load = _load_compare if kind == "compare" else _load_analyse
    pipes = prepare_process(kind, accelerator)
    serve_tasks(lambda: load(Path(directory), *names, accelerator=accelerator), *pipes)


if __name__ == "__main__":
    main()
