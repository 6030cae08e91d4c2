"""Measures the cost of each stage of analysis, with the shipped code and recorded scenes.

There are three scenes, each with its own worker process:

- still: sensor noise on the median picture of a street.
- street: only key frames are analysed, as by an analyst that is behind.
- street_whole: windows with movement are analysed completely.
"""

import asyncio
import time
from collections.abc import Mapping
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import psutil

from kilocam.analysis import DETECTOR_MODEL, AnalysisPool, PoolOptions, load_model
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.analysis.scheduling.activity_threshold import ActivityThreshold
from kilocam.analysis.workers.worker_pool import worker_command
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.cli.bench.cpu_usage import ProcessUsage, UsageMeter, busy_percent
from kilocam.cli.bench.looped_windows import LoopedWindows
from kilocam.cli.bench.quality.labelled_clips import need_video
from kilocam.core.types.accelerators import Accelerator, with_accelerator
from kilocam.events.kinds.analysis_results import StageCount
from kilocam.media.codecs import FileTrack, StillSpec, VideoEncoding, open_media, still_media

_WARM_UP = 10
"""Number of windows before the measurement, in which activity threshold and background adapt."""
_MAX_PAUSE_US = 6_000_000
"""Maximum time between two analyses of a quiet camera (`SchedulerOptions`)."""
_SIGMA = 2.0


@dataclass(frozen=True, slots=True, kw_only=True)
class CostScene:
    """A film to analyse; with `whole`, windows with movement are analysed completely."""

    name: str
    video: FileTrack
    whole: bool = False


@dataclass(frozen=True, slots=True)
class _Counted:
    """The measurement of one scene."""

    windows: int
    analyses: int
    stages: Mapping[str, StageCount]
    usage: ProcessUsage


def scenes(cache: Path, *, width: int, height: int, fps: int, bitrate_kbps: int) -> list[CostScene]:
    """Encode the demo's street and its still scene, or load them from the cache.

    Raises:
        ConfigError: the footage has not been downloaded.
    """
    demo = DemoFootage.find(cache)
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(fps), bitrate_kbps=bitrate_kbps
    )
    still = StillSpec(
        background=demo.outdoor[0],
        sigma=_SIGMA,
        width=width,
        height=height,
        fps=fps,
        bitrate_kbps=bitrate_kbps,
    )
    quiet = need_video(still_media(still, cache=demo.folder).video, demo.outdoor[0])
    street = need_video(
        open_media(demo.outdoor[0], encoding=encoding, cache=demo.folder).video, demo.outdoor[0]
    )
    return [
        CostScene(name="still", video=quiet),
        CostScene(name="street", video=street),
        CostScene(name="street_whole", video=street, whole=True),
    ]


def measure_analyse(
    films: list[CostScene],
    seconds: float,
    models: Path,
    detector: str = DETECTOR_MODEL,
    accelerator: Accelerator = "cpu",
) -> dict[str, float]:
    """Analyse the scenes for `seconds` in total; each figure starts with the name of its scene.

    Costs are CPU time of the worker in milliseconds. Shares refer to all windows. `looked` windows
    passed the activity threshold or were due. `changed` ones also passed background subtraction,
    and in `found` ones the detector found objects. `windows_per_s_of_core` includes the skipped
    windows.

    Raises:
        ModelError: the models have not been downloaded, or the accelerator does not work.
        WorkerError: the worker failed.
    """
    load_model(detector, models)  # fail early if the model is missing
    command = with_accelerator(worker_command(models, "look", detector), accelerator)
    figures: dict[str, float] = {
        "seconds": seconds,
        "machine_busy_percent_before": round(busy_percent(), 1),
    }
    total: dict[str, StageCount] = {}
    counted = {
        scene.name: asyncio.run(_run(scene, seconds / len(films), command)) for scene in films
    }
    for scene in films:
        if not scene.whole:  # there the decoder reads more than key frames
            _add(total, counted[scene.name].stages)
    for stage, name in (
        ("decode", "decode_ms_per_key_frame"),
        ("difference", "difference_ms_per_key_frame"),
        ("detector", "detector_ms_per_picture"),
    ):
        count = total.get(stage, StageCount())
        figures[name] = round(count.cost_us / 1000 / count.seen, 2) if count.seen else 0.0
    for name, each in counted.items():
        figures |= {f"{name}_{figure}": value for figure, value in _figures(each).items()}
    return figures


def _figures(counted: _Counted) -> dict[str, float]:
    passed = {stage: count.passed / counted.windows for stage, count in counted.stages.items()}
    usage = counted.usage
    return {
        "windows": counted.windows,
        "looked_share": round(counted.analyses / counted.windows, 3),
        "changed_share": round(passed.get("difference", 0.0), 3),
        "found_share": round(passed.get("detector", 0.0), 3),
        "look_ms": round(1000 * usage.cpu_s / max(1, counted.analyses), 2),
        "windows_per_s_of_core": round(counted.windows / max(usage.cpu_s, 0.01), 1),
        "cpu_percent_of_core": round(usage.cpu_percent_of_core, 1),
        "rss_mb": round(usage.rss_mb, 1),
    }


async def _run(scene: CostScene, seconds: float, command: tuple[str, ...]) -> _Counted:
    others = {child.pid for child in psutil.Process().children()}
    async with AnalysisPool(command, PoolOptions(workers=1)) as pool:
        ours = [c.pid for c in psutil.Process().children() if c.pid not in others]
        camera = _Camera(scene, pool)
        while camera.windows < _WARM_UP:
            await camera.offer()
        camera.analyses, camera.stages, meter = 0, {}, UsageMeter(ours)
        deadline = time.monotonic() + seconds
        while camera.windows == _WARM_UP or time.monotonic() < deadline:
            await camera.offer()
        usage = await asyncio.to_thread(meter.stop)
    return _Counted(camera.windows - _WARM_UP, camera.analyses, camera.stages, usage)


class _Camera:
    """Offers the windows of one scene in order, and stores the camera's analysis state."""

    def __init__(self, scene: CostScene, pool: AnalysisPool) -> None:
        self.windows = 0
        self.analyses = 0
        self.stages: dict[str, StageCount] = {}
        self._film = LoopedWindows(scene.name.replace("_", "-"), scene.video)
        self._whole = scene.whole
        self._pool = pool
        self._threshold = ActivityThreshold()
        self._state = DetectionState()
        self._changed = False
        self._found_in = -1
        self._analysed_us = 0

    async def offer(self) -> None:
        """Analyse the next window if its activity or the minimum rate requires it."""
        number = self.windows
        self.windows += 1
        window = self._film.window(number)
        busy = self._threshold.observe(self._film.activity_of(number).complexity)
        due = window.start_us - self._analysed_us >= _MAX_PAUSE_US
        if not (busy or due or self._changed):
            return
        before = self._whole and number > 0 and self._found_in == number - 1
        task = AnalysisTask(
            key=self._film.key,
            window=window,
            previous=self._film.window(number - 1) if before else None,
            is_complete=False,
            footage=self._film.footage(number, before=before),
            state=self._state,
        )
        self._threshold.analysis_started()
        outcome = await self._pool.do(task)
        self._state, self._changed = outcome.state, outcome.changed
        self._threshold.analysis_finished(quiet=not (outcome.changed or outcome.has_moving_object))
        self._analysed_us = window.start_us
        if outcome.has_moving_object:
            self._found_in = number
        self.analyses += 1
        _add(self.stages, outcome.stages)


def _add(total: dict[str, StageCount], stages: Mapping[str, StageCount]) -> None:
    for stage, count in stages.items():
        total[stage] = total.get(stage, StageCount()) + count
