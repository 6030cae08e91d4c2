"""The work on which `compiled_modules.py` compares copies of a process.

A *variant* is the name of the one module that a copy lacks, or `ALL_ON`, or `CONTROL`.
"""

import asyncio
import ctypes
import os
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, AsyncExitStack, ExitStack, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import islice, pairwise
from pathlib import Path
from unittest.mock import patch

import numpy as np
import psutil
from testlib.recorder_harness import EVER, camera_id, recorder, simulated_cameras
from testlib.running_kilocam import RunningKilocam

import kilocam
from kilocam.analysis import (
    DETECTOR_MODEL,
    AnalysisPool,
    PoolOptions,
    cache_directory,
    models_directory,
)
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.analysis.picture_reader import usual_key_frame
from kilocam.analysis.workers.ipc import unpack_answer
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.cli.bench.recorder_process import RecorderProcess
from kilocam.core import CameraKey, Window
from kilocam.core.compiled import COMPILED_VARIABLE, load_compiled
from kilocam.core.data_dir import DataDir
from kilocam.events.visual_search.embeddings import coded_vectors
from kilocam.events.visual_search.embeddings.nearest_vectors import PAGE
from kilocam.media.codecs import (
    StillSpec,
    VideoEncoding,
    decode_luma,
    decode_pictures,
    encode_media,
    resized,
    still_media,
)
from kilocam.recording.log import Archive
from kilocam.run.roles.analyst.worker import analysis_worker_command

Rounds = dict[str, list[float]]
"""For each variant, the CPU usage of each round in percent of a core for each camera."""
ALL_ON, CONTROL = "all on", "none (error)"
_BUSY_SHARE = 0.03
_FPS, _FILM_S, _WINDOW_S = 15, 12, 2
_QUIET_WINDOWS = 3
"""A quiet camera is analysed every 6 s, a busy one in every window."""
_ROUND_S = _QUIET_WINDOWS * _WINDOW_S
_WORKER_CAMERAS, _WORKER_WINDOWS, _BATCH = 100, 2 * _QUIET_WINDOWS, 16
_LIVE_READ_US = 600_000
_ANALYST_SETTLING_S = 30
"""All windows of a new camera are analysed, until it has a baseline."""


@dataclass(frozen=True, slots=True)
class CameraSize:
    """A kind of camera."""

    width: int
    height: int
    kbps: int
    count: int
    """Five recorders of so many cameras fit on two cores and one disk."""


SIZES = {"640x360": CameraSize(640, 360, 256, 500), "1920x1080": CameraSize(1920, 1080, 4000, 40)}


def busy_count(cameras: int) -> int:
    """The number of cameras with people; they come first."""
    return max(1, round(cameras * _BUSY_SHARE))


def camera_groups(size: CameraSize, cameras: int) -> list[CameraGroup]:
    """The cameras for the simulator."""
    demo, busy = DemoFootage.find(cache_directory()), busy_count(cameras)
    streets, stills = [], []
    for is_strict in (False, True):
        form = {"width": size.width, "height": size.height, "bitrate_kbps": size.kbps}
        encoding = VideoEncoding(fps=Fraction(_FPS), strict_cbr=is_strict, **form)
        pictures = islice(decode_pictures(demo.outdoor[0]), _FILM_S * _FPS)
        street = encode_media(
            "street",
            (resized(each, size.width, size.height) for each in pictures),
            cache=demo.folder,
            encoding=encoding,
            cache_key=f"street {_FILM_S} {demo.outdoor[0].name}",
        )
        still = StillSpec(background=demo.outdoor[0], strict_cbr=is_strict, seconds=_FILM_S, **form)
        streets.append(((busy + (not is_strict)) // 2, street))
        stills.append(((cameras - busy + is_strict) // 2, still_media(still, cache=demo.folder)))
    return [CameraGroup(count=count, source=film) for count, film in streets + stills if count]


# -- modules and processes ---------------------------------------------------------------------


def unusable_modules() -> dict[str, str]:
    """The modules that do not run on this machine, each with the reason."""
    package, loaded = Path(kilocam.__file__).parent, {}
    for source in package.rglob("_*.c"):
        parts = source.relative_to(package.parent).with_suffix("").parts
        if "node_modules" not in parts:
            loaded[source.stem[1:]] = load_compiled(".".join(parts))
    return {name: reason for name, (module, reason) in loaded.items() if module is None}


def _environment(variant: str) -> AbstractContextManager[object]:
    """Processes that start in this block are of this variant."""
    choice = "" if variant in (ALL_ON, CONTROL) else f"off:{variant}"
    # The idle threads of numpy's matrix product spin, which would count as a gain of `grey`.
    return patch.dict(os.environ, {COMPILED_VARIABLE: choice, "OPENBLAS_NUM_THREADS": "1"})


def _check_modules(pids: Mapping[str, int]) -> None:
    """Prove that each process has loaded all measured modules except that of its variant."""
    modules = pids.keys() - {ALL_ON, CONTROL}
    for variant, pid in pids.items():
        mapped = Path(f"/proc/{pid}/maps").read_text()
        loaded = {module for module in modules if f"/_{module}.abi3.so" in mapped}
        if loaded != modules - {variant}:
            raise RuntimeError(f"the process for {variant!r} has loaded {sorted(loaded)}")


def _cpu_s(pid: int) -> float:
    """CPU time of a process with all its threads; /proc has only hundredths of a second."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise ProcessLookupError(f"process {pid} has ended")
    return time.clock_gettime(clock.value)


def _measure_live(pids: Mapping[str, int], rounds: int, cameras: int) -> Rounds:
    """Measure processes that work in real time, all in the same seconds."""
    samples = [{variant: _cpu_s(pid) for variant, pid in pids.items()}]
    for _ in range(rounds):
        time.sleep(_ROUND_S)
        samples.append({variant: _cpu_s(pid) for variant, pid in pids.items()})
    _check_modules(pids)
    scale = 100 / _ROUND_S / cameras
    return {each: [(b[each] - a[each]) * scale for a, b in pairwise(samples)] for each in pids}


@contextmanager
def _folder() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as name:
        Path(name).chmod(0o755)  # Postgres may run as another user
        yield Path(name)


def _start_recorder(stack: ExitStack, url: Callable[[int], str], cameras: int) -> RecorderProcess:
    folder = stack.enter_context(_folder())
    return stack.enter_context(recorder(folder, [url(n) for n in range(cameras)]))


def _wait_recording(recorders: Sequence[RecorderProcess], cameras: int) -> None:
    for each in recorders:
        each.wait_recording(cameras, 180)
    time.sleep(2 * _WINDOW_S)


# -- recorder, simulator, analyst --------------------------------------------------------------


def measure_recorders(
    size: CameraSize, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    """All recorders record the same cameras."""
    cameras = cameras or size.count
    with _folder() as folder, ExitStack() as stack:
        played = stack.enter_context(simulated_cameras(camera_groups(size, cameras), folder))
        recorders = {}
        for variant in variants:
            with _environment(variant):
                recorders[variant] = _start_recorder(stack, played.url, cameras)
        _wait_recording([*recorders.values()], cameras)
        pids = {variant: each.pid for variant, each in recorders.items()}
        return {"recorder": _measure_live(pids, rounds, cameras)}


def measure_simulators(
    size: CameraSize, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    """Each simulator plays the same cameras to a recorder of its own."""
    cameras = cameras or size.count
    groups, pids, recorders = camera_groups(size, cameras), {}, []
    with ExitStack() as stack:
        for variant in variants:
            folder = stack.enter_context(_folder())
            with _environment(variant):
                played = stack.enter_context(simulated_cameras(groups, folder))
            pids[variant] = played.pid
            recorders.append(_start_recorder(stack, played.url, cameras))
        _wait_recording(recorders, cameras)
        return {"simulator": _measure_live(pids, rounds, cameras)}


def measure_analysts(
    size: CameraSize, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    """A whole Kilocam for each variant, all on the same cameras; workers are not counted.

    Each analyst decides what it analyses, so the numbers of analyses are printed for comparison.
    """
    cameras = cameras or size.count
    with _folder() as folder, ExitStack() as stack:
        played = stack.enter_context(simulated_cameras(camera_groups(size, cameras), folder))
        systems = {}
        for variant in variants:
            it = systems[variant] = RunningKilocam(stack.enter_context(_folder()), played)
            with _environment(variant):
                it.start()
            stack.callback(it.stop)
        for it in systems.values():
            it.wait_ready(seconds=300)
            it.wait_recording(180)
        time.sleep(_ANALYST_SETTLING_S)
        before = {variant: it.figure("analyst-0", "looked") for variant, it in systems.items()}
        pids = {variant: it.pid("analyst-0") for variant, it in systems.items()}
        measured = _measure_live(pids, rounds, cameras)
        for variant, it in systems.items():
            print(f"{variant}: {it.figure('analyst-0', 'looked') - before[variant]:.0f} analyses")
        return {"analyst": measured}


# -- analysis worker ---------------------------------------------------------------------------


def measure_workers(
    size: CameraSize, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    """The workers take turns at the same batches of tasks, which they read from a recorder's log.

    The tasks are those of a full machine: only key frames, no tiles, and no detection in unchanged
    pictures. The tasks of the busy cameras are also measured alone.
    """
    cameras = cameras or _WORKER_CAMERAS
    with _folder() as folder, ExitStack() as stack:
        with simulated_cameras(camera_groups(size, cameras), folder) as played:
            recording = _start_recorder(stack, played.url, cameras)
            _wait_recording([recording], cameras)
            time.sleep((_QUIET_WINDOWS + _WORKER_WINDOWS + 1) * _WINDOW_S)
        recording.wait_quiet()
        return asyncio.run(_compare_workers(recording, variants, rounds, cameras))


async def _compare_workers(
    recording: RecorderProcess, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    socket = DataDir(recording.data).recorder_socket("recorder-0")
    command = analysis_worker_command(
        models_directory(), [recording.footage], [socket], DETECTOR_MODEL
    )
    async with AsyncExitStack() as stack:
        pools, pids = {}, {}
        for variant in variants:
            others, pool = (
                psutil.Process().children(),
                AnalysisPool(command, PoolOptions(workers=1)),
            )
            with _environment(variant):
                pools[variant] = await stack.enter_async_context(pool)
            (pids[variant],) = (c.pid for c in psutil.Process().children() if c not in others)
        tasks = await _plan_tasks(recording.archive(), pools[ALL_ON], cameras)
        busy_ids = {camera_id(n) for n in range(busy_count(cameras))}
        busy = [task for task in tasks if task.key.camera in busy_ids]
        await _take_turns(pools, pids, [*busy, *tasks[: 2 * _BATCH]])  # loads the modules
        _check_modules(pids)
        results: dict[str, Rounds] = {}
        for work, some, count in (("worker", tasks, cameras), ("busy worker", busy, len(busy_ids))):
            spent = [await _take_turns(pools, pids, some) for _ in range(rounds)]
            scale = 100 / (_WORKER_WINDOWS * _WINDOW_S) / count
            results[work] = {each: [cpu_s[each] * scale for cpu_s in spent] for each in variants}
        return results


async def _take_turns(
    pools: Mapping[str, AnalysisPool], pids: Mapping[str, int], tasks: Sequence[AnalysisTask]
) -> dict[str, float]:
    """Give each batch to all workers, in changing order; returns their CPU times."""
    before, order = {variant: _cpu_s(pid) for variant, pid in pids.items()}, list(pools)
    for first in range(0, len(tasks), _BATCH):
        order.append(order.pop(0))
        for variant in order:
            for answer in await pools[variant].attempt(tasks[first : first + _BATCH]):
                unpack_answer(answer)  # raises if the task failed
    return {variant: _cpu_s(pid) - before[variant] for variant, pid in pids.items()}


async def _plan_tasks(archive: Archive, pool: AnalysisPool, cameras: int) -> list[AnalysisTask]:
    """Analyse all cameras once, so that each task has the state that its predecessor left."""
    tasks, detected = [], 0
    for number in range(cameras):
        key, state = CameraKey("default", camera_id(number)), DetectionState()
        starts = [mark.entry.key_us for mark in archive.marks(key, *EVER) if mark.entry.key_us]
        windows = list(pairwise(starts))[: _QUIET_WINDOWS + _WORKER_WINDOWS]
        step = 1 if number < busy_count(cameras) else _QUIET_WINDOWS
        for index in range(number % step, _QUIET_WINDOWS + _WORKER_WINDOWS, step):
            task = replace(_key_frame_task(key, *windows[index]), state=state)
            outcome = await pool.do(task)
            state = outcome.state
            if index >= _QUIET_WINDOWS:  # earlier ones only teach the background
                tasks.append(task)
                detected += "detector" in outcome.stages
    print(f"{len(tasks)} tasks, {detected} with object detection; {_accepted(archive, tasks)}")
    return sorted(tasks, key=lambda task: task.window.start_us)


def _key_frame_task(key: CameraKey, start_us: int, end_us: int) -> AnalysisTask:
    return AnalysisTask(
        key=key,
        window=Window(tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=end_us),
        previous=None,
        is_complete=False,
        detect_unchanged=False,
        use_tiles=False,
        footage_range=(start_us, start_us + _LIVE_READ_US),
        state=DetectionState(),
    )


def _accepted(archive: Archive, tasks: Sequence[AnalysisTask]) -> str:
    """Two modules leave unusual pictures to other code; says how many they take."""
    read = decoded = 0
    for task in tasks:
        assert task.footage_range is not None
        footage = tuple(archive.pieces(task.key, *task.footage_range))
        if (picture := usual_key_frame(footage)) is not None:
            read += 1
            decoded += decode_luma(*picture) is not None
    return f"key_frame takes {read}, and luma {decoded} of these"


def measure_searches(
    _size: CameraSize, variants: Sequence[str], rounds: int, cameras: int
) -> dict[str, Rounds]:
    """One search by description a second compares a page of embeddings of each camera."""
    random, cameras = np.random.default_rng(1), cameras or 250
    vectors = random.normal(size=(PAGE, 768)).astype(np.float32)
    coded, rows = coded_vectors.CodedVectors(vectors), np.arange(PAGE)
    spent: Rounds = {variant: [] for variant in variants}
    for variant in rounds * list(variants):
        module = None if variant == "code_products" else coded_vectors.COMPILED
        with patch.object(coded_vectors, "COMPILED", module):
            before = time.process_time()
            for _ in range(cameras):
                coded.products(vectors[0], rows)
            spent[variant].append(100 * (time.process_time() - before) / cameras)
    return {"search": spent}


WORKLOADS = {
    "search": measure_searches,
    "recorder": measure_recorders,
    "worker": measure_workers,
    "analyst": measure_analysts,
    "simulator": measure_simulators,
}
