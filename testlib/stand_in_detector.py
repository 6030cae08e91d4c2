"""A detector plug-in whose workers wait instead of computing, so that many fit on few cores.

A worker reads its footage as always, and waits until the time of a large camera has passed. The
scheduler is told that time as the cost. Only cameras with people are really analysed: bright areas
are people. The others repeat one result. Each worker notes its windows in a file of its own.
"""

import hashlib
import json
import os
import struct
import time
import zlib
from bisect import bisect
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from itertools import pairwise, starmap
from pathlib import Path
from typing import BinaryIO, NamedTuple
from unittest.mock import patch

import numpy as np

from kilocam.analysis.detection.detector import Pixels

# Benchmarks load this in earlier releases, too: these names are at the same place in all of them.
from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    AnalysisTask,
    StageCount,
    WindowAnalyser,
)
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.workers import ipc, worker
from kilocam.core import Detection

NAME = "stand-in"
RELEASE_SETTINGS = f'[analysis]\ndetector = "{NAME}"\nlikeness = ""\n'
"""The start of a settings file; further keys of `analysis` may follow."""
SETTINGS = RELEASE_SETTINGS + 'effort = "low"\n'
"""The stand-in has the cost of a key frame, and knows no follow-ups. 0.3.0 has only that step."""
BRIGHT = 215
_NOTE = struct.Struct("<dd")
_MOTION = 0.2, 0.2, 0.2, 0.5
_ANALYSE = WindowAnalyser.analyse


class StandInWork(NamedTuple):
    """One window in one worker."""

    worker: int
    begin_s: float
    due_s: float
    """When a worker with a core of its own would have finished."""


class BrightAreas:
    """Finds one person around all bright pixels."""

    width, height = 96, 54

    def detect(self, pixels: Pixels, _aspect: float, at_us: int) -> list[Detection]:
        """See `ObjectDetector`."""
        rows, columns = np.nonzero(pixels[:, :, 1] > BRIGHT)
        if not len(rows):
            return []
        x, y = columns.min() / self.width, rows.min() / self.height
        wide, high = (np.ptp(columns) + 1) / self.width, (np.ptp(rows) + 1) / self.height
        box = float(x), float(y), float(wide), float(high)
        return [Detection(label="person", score=0.9, box=box, at_us=at_us)]


class StandIn:
    """Replaces the computing of one worker by waiting."""

    def __init__(self, options: dict) -> None:
        self._shortest_s, self._longest_s = options["wait_s"]
        self._kinds: list[int] = options["kinds"]
        notes = Path(options["notes"]) / str(os.getpid())
        self._notes = os.open(notes, os.O_WRONLY | os.O_CREAT, 0o600)
        self._outcomes: dict[int, AnalysisOutcome] = {}
        self._times_s: list[float] = []
        """When the batch has arrived, and when each of its windows is done."""

    def read_tasks(self, stream: BinaryIO) -> list[object] | None:
        """Begin a batch."""
        tasks = ipc.read_tasks(stream)
        self._times_s = [time.time()]
        return tasks

    def analyse(self, analyser: WindowAnalyser, task: AnalysisTask) -> AnalysisOutcome:
        """The result of a window, with the cost of a large camera."""
        share = zlib.crc32(str(task.key).encode()) / 2**32
        wait_s = self._shortest_s + (self._longest_s - self._shortest_s) * share
        outcome = self._outcome(analyser, task)
        self._times_s.append(self._times_s[-1] + wait_s)
        waited = StageCount(seen=1, cost_us=max(0, round(wait_s * 1e6) - outcome.cost_us))
        return replace(outcome, stages={**outcome.stages, "waiting": waited})

    def encode(self, answer: object) -> bytes:
        """End a batch, when the time of all its windows has passed."""
        encoded = ipc.encode(answer)
        if self._times_s:
            os.write(self._notes, b"".join(starmap(_NOTE.pack, pairwise(self._times_s))))
            time.sleep(max(0.0, self._times_s[-1] - time.time()))
        return encoded

    def _outcome(self, analyser: WindowAnalyser, task: AnalysisTask) -> AnalysisOutcome:
        kind = self._kinds and bisect(self._kinds, int(task.key.camera.removeprefix("cam")))
        if not kind or not task.footage:
            return _ANALYSE(analyser, task)
        if kind not in self._outcomes:
            self._outcomes[kind] = _ANALYSE(analyser, task)
        first, moves = self._outcomes[kind], kind == 1
        findings = replace(first.findings, window=task.window, changed=_MOTION if moves else None)
        state = replace(first.state, last_findings=findings)
        # With a picture that never changes, each camera would have a fault.
        return replace(first, findings=findings, state=state, changed=moves, grey=None)


def make(model: Model) -> BrightAreas:
    """The entry point. Most windows never reach a detector, so it wraps their whole analysis."""
    stand_in = StandIn(json.loads(model.network))
    WindowAnalyser.analyse = lambda analyser, task: stand_in.analyse(analyser, task)  # noqa: PLW0108
    worker.read_tasks, worker.encode = stand_in.read_tasks, stand_in.encode
    return BrightAreas()


@contextmanager
def stand_in_workers(
    folder: Path, shortest_s: float, longest_s: float, kinds: Sequence[int] = ()
) -> Iterator[None]:
    """Install the plug-in for the processes that start in the block; they get no other model.

    `kinds` are the numbers of the first camera with motion alone, and of the first quiet one.
    """
    models, package = folder / "cache" / "models", folder / "stand_in-1.dist-info"
    for each in models, package, folder / "notes":
        each.mkdir(parents=True)
    (package / "METADATA").write_text("Metadata-Version: 2.1\nName: stand-in\nVersion: 1\n")
    (package / "entry_points.txt").write_text(f"[kilocam.detectors]\n{NAME} = {__name__}:make\n")
    options = json.dumps(
        {"wait_s": [shortest_s, longest_s], "kinds": kinds, "notes": str(folder / "notes")}
    )
    (models / f"{NAME}.options").write_text(options)
    manifest = {
        "name": NAME,
        "version": "1",
        "file": f"{NAME}.options",
        "runtime": NAME,
        "sha256": hashlib.sha256(options.encode()).hexdigest(),
        "licence": "Apache-2.0",
        "source": __name__,
        "input": [1, BrightAreas.height, BrightAreas.width, 3],
        "classes": {"0": "person"},
    }
    (models / f"{NAME}.json").write_text(json.dumps(manifest))
    path = os.pathsep.join([str(folder), str(Path(__file__).parents[1])])
    with patch.dict(os.environ, KILOCAM_CACHE=str(folder / "cache"), PYTHONPATH=path):
        yield


def stand_in_work(folder: Path) -> list[StandInWork]:
    """All windows that the workers have analysed so far."""
    return [
        StandInWork(int(file.name), *times)
        for file in (folder / "notes").iterdir()
        for times in _NOTE.iter_unpack(file.read_bytes())
    ]
