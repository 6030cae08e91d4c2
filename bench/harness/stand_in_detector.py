"""A detector plug-in whose workers wait instead of computing, so that many fit on few cores.

It reports bright areas as people. A worker reads, decodes and compares its tiny picture as always,
and then waits until the time of a large camera has passed. The scheduler is told that time as the
cost. Each worker notes its windows in a file of its own.
"""

import hashlib
import json
import os
import struct
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import numpy as np

from kilocam.analysis.detection.detector import Pixels
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, WindowAnalyser
from kilocam.analysis.models.manifest import Model
from kilocam.core import Detection
from kilocam.core.types.analysis_results import StageCount

NAME = "stand-in"
SETTINGS = f'[analysis]\ndetector = "{NAME}"\nlikeness = ""\n'
"""The start of a settings file; further keys of `analysis` may follow."""
BRIGHT = 215
_NOTE = struct.Struct("<ddd")


class StandInWork(NamedTuple):
    """One window in one worker."""

    worker: int
    begin_s: float
    due_s: float
    """When a worker with a core of its own would have finished."""
    end_s: float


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


def make(model: Model) -> BrightAreas:
    """The entry point. Most windows never reach a detector, so it wraps their whole analysis."""
    options, analyse = json.loads(model.network), WindowAnalyser.analyse
    shortest_s, longest_s = options["wait_s"]
    notes = os.open(Path(options["notes"]) / str(os.getpid()), os.O_WRONLY | os.O_CREAT, 0o600)

    def analyse_and_wait(self: WindowAnalyser, task: AnalysisTask) -> AnalysisOutcome:
        wait_s = shortest_s + (longest_s - shortest_s) * zlib.crc32(str(task.key).encode()) / 2**32
        begin_s = time.time()
        outcome = analyse(self, task)
        time.sleep(max(0.0, begin_s + wait_s - time.time()))
        os.write(notes, _NOTE.pack(begin_s, begin_s + wait_s, time.time()))
        waited = StageCount(seen=1, cost_us=max(0, round(wait_s * 1e6) - outcome.cost_us))
        return replace(outcome, stages={**outcome.stages, "waiting": waited})

    WindowAnalyser.analyse = analyse_and_wait
    return BrightAreas()


@contextmanager
def stand_in_workers(folder: Path, shortest_s: float, longest_s: float) -> Iterator[None]:
    """Install the plug-in for the processes that start in the block; they get no other model."""
    models, package = folder / "cache" / "models", folder / "stand_in-1.dist-info"
    for each in models, package, folder / "notes":
        each.mkdir(parents=True)
    (package / "METADATA").write_text("Metadata-Version: 2.1\nName: stand-in\nVersion: 1\n")
    (package / "entry_points.txt").write_text(f"[kilocam.detectors]\n{NAME} = {__name__}:make\n")
    options = json.dumps({"wait_s": [shortest_s, longest_s], "notes": str(folder / "notes")})
    (models / f"{NAME}.options").write_text(options)
    manifest = {
        "name": NAME, "version": "1", "file": f"{NAME}.options", "runtime": NAME,
        "sha256": hashlib.sha256(options.encode()).hexdigest(), "licence": "Apache-2.0",
        "source": __name__, "input": [1, BrightAreas.height, BrightAreas.width, 3],
        "classes": {"0": "person"},
    }  # fmt: skip
    (models / f"{NAME}.json").write_text(json.dumps(manifest))
    path = os.pathsep.join([str(folder), str(Path(__file__).parents[2])])
    with patch.dict(os.environ, KILOCAM_CACHE=str(folder / "cache"), PYTHONPATH=path):
        yield


def stand_in_work(folder: Path) -> list[StandInWork]:
    """All windows that the workers have analysed so far."""
    return [
        StandInWork(int(file.name), *times)
        for file in (folder / "notes").iterdir()
        for times in _NOTE.iter_unpack(file.read_bytes())
    ]
