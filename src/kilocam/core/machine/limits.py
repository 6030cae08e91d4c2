"""Turns cores, memory and settings into the most processes of each kind. Pure.

`kilocam up` and `kilocam plan` use the same function. docs/reference/settings.md has the rules.
"""

import math
from dataclasses import asdict, dataclass

from kilocam.core.settings import AnalysisSettings, Settings
from kilocam.core.types.accelerators import GRAPHICS_ACCELERATORS

_MIB, _GIB = 1 << 20, 1 << 30

WORKERS_PER_ANALYST = 8
CORES_PER_RECORDER = CORES_PER_API_PROCESS = 4
CAMERAS_PER_RECORDER = 250
"""A further recorder starts when each has this number of cameras. One core takes them at 16
Mbit/s."""
MAX_ANALYSTS = MAX_RECORDERS = 64
MAX_API_PROCESSES = 16

WORKER_BYTES = 256 * _MIB
ANALYST_BYTES = 1536 * _MIB
"""With its spare worker and the workers for enrichments."""
RECORDER_BYTES = 256 * _MIB
API_BYTES = 512 * _MIB
_ANALYSIS_MEMORY, _RECORDER_MEMORY, _API_MEMORY = 1 / 2, 1 / 16, 1 / 8
"""Parts of the memory. The database's cache and the copies of embeddings have 3/16."""
_WRITE_BUFFER_MEMORY = 1 / 8
"""Used only while disks pause."""
_MIN_WORKERS = 2
"""With little memory, and with a graphics card: each worker takes gigabytes of its memory."""
SMALL_MEMORY_BYTES = 1536 * _MIB
"""Below this, one worker detects objects, the cache is small, and large workers take turns."""
_SMALL_CACHE_BYTES = 32 * _MIB

CONNECTIONS_PER_PROCESS = 10
"""Of an analyst or an API process: its pool, and connections that hold locks."""
_BASE_CONNECTIONS = 40
"""For control, outputs and the other single processes, and for commands."""
_CORES_PER_PARALLEL_WORKER = 4
_MIN_CACHE_BYTES_PER_CORE, _MAX_CACHE_BYTES_PER_CORE = 256 * _MIB, 2 * _GIB
_CACHE_GROWTH = 4

_SHARE_CORES = 4
"""The default shares of the CPU apply to a machine with up to this number of cores."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CoreShares:
    """Cores that the services beside detection may use."""

    ocr: float = 0.25
    plates: float = 0.25
    faces: float = 0.25
    parcels: float = 0.25
    states: float = 0.25
    speech: float = 0.5
    embeddings: float = 0.1
    second_detector: float = 0.25
    backfill: float = 0.5

    @property
    def analysts(self) -> int:
        """The analysts that can use them: each has one worker a service, but OCR reads plates."""
        most: float = max(self.ocr + self.plates, *asdict(self).values())
        return math.ceil(most)

    def divide(self, analysts: int) -> CoreShares:
        """The shares of one analyst among `analysts`; at most one core for each service."""
        return CoreShares(
            **{name: min(1.0, each / analysts) for name, each in asdict(self).items()}
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineLimits:
    """The most that one `kilocam up` starts and uses."""

    cores: float
    memory_bytes: int
    workers: int
    """Workers of all analysts that detect objects at the same time."""
    spare_workers: int
    """Further workers of each analyst, because workers sometimes wait for footage."""
    analysts: int
    recorders: int
    api_processes: int
    shares: CoreShares
    """Of all analysts together."""
    database_connections: int
    database_workers: int
    """Parallel workers of the embedded Postgres."""
    database_cache_bytes: int
    min_database_cache_bytes: int

    def cache_bytes_for(self, database_bytes: int) -> int:
        """The cache of a database with room to grow. Even empty, a cache takes 2 % of its size."""
        wanted = max(self.min_database_cache_bytes, _CACHE_GROWTH * database_bytes)
        return min(self.database_cache_bytes, wanted)

    @property
    def has_small_memory(self) -> bool:
        """See `SMALL_MEMORY_BYTES`."""
        return self.memory_bytes < SMALL_MEMORY_BYTES

    def workers_of(self, analyst: int) -> int:
        """The part of `workers` that the analyst with this number has."""
        each, rest = divmod(self.workers, self.analysts)
        return each + (analyst < rest)

    def write_buffer_bytes(self, disks: int) -> int:
        """The memory that a recorder may use for the write buffer of each of its `disks`."""
        return int(self.memory_bytes * _WRITE_BUFFER_MEMORY / self.recorders / disks)


def machine_limits(cores: float, memory_bytes: int, settings: Settings) -> MachineLimits:
    """The limits of a machine. A setting has priority over what cores and memory suggest."""
    cores = settings.machine.cores or cores
    memory = settings.machine.memory or memory_bytes
    analysis, database = settings.analysis, settings.database
    is_on_card = analysis.accelerator in GRAPHICS_ACCELERATORS
    is_small = memory < SMALL_MEMORY_BYTES
    fitting = 1 if is_small else _workers(cores, 0 if is_on_card else memory * _ANALYSIS_MEMORY)
    workers = max(analysis.workers or fitting, analysis.processes or 1)
    shares = _shares(analysis, max(1.0, min(cores, workers) / _SHARE_CORES))
    needed = max(math.ceil(workers / WORKERS_PER_ANALYST), shares.analysts)
    analysts = analysis.processes or min(needed, workers, MAX_ANALYSTS)
    api_processes = settings.http.processes or _count(
        cores / CORES_PER_API_PROCESS, memory * _API_MEMORY / API_BYTES, MAX_API_PROCESSES
    )
    recorders = settings.machine.recorders or _count(
        cores / CORES_PER_RECORDER, memory * _RECORDER_MEMORY / RECORDER_BYTES, MAX_RECORDERS
    )
    connections = _BASE_CONNECTIONS + CONNECTIONS_PER_PROCESS * (analysts + api_processes)
    parallel = database.parallel_workers
    if parallel is None:
        parallel = max(0, int(cores / _CORES_PER_PARALLEL_WORKER) - 1)
    cache = min(memory // 8, int(max(2, cores) * _MAX_CACHE_BYTES_PER_CORE))
    return MachineLimits(
        cores=cores,
        memory_bytes=memory,
        workers=workers,
        spare_workers=0 if analysis.workers or is_small else 1,
        analysts=analysts,
        recorders=recorders,
        api_processes=api_processes,
        shares=shares,
        database_connections=database.connections or connections,
        database_workers=parallel,
        database_cache_bytes=database.cache or (_SMALL_CACHE_BYTES if is_small else cache),
        min_database_cache_bytes=database.cache or int(max(2, cores) * _MIN_CACHE_BYTES_PER_CORE),
    )


def _count(*limits: float) -> int:
    return max(1, int(min(limits)))


def _workers(cores: float, memory_bytes: float) -> int:
    """One for each core, as far as they fit into the memory with their analysts."""
    group_bytes = ANALYST_BYTES + WORKERS_PER_ANALYST * WORKER_BYTES
    groups, rest = divmod(int(memory_bytes), group_bytes)
    fitting = groups * WORKERS_PER_ANALYST + max(0, rest - ANALYST_BYTES) // WORKER_BYTES
    return min(math.ceil(cores), max(fitting, _MIN_WORKERS))


def _shares(settings: AnalysisSettings, factor: float) -> CoreShares:
    def choose(setting: float | None, default: float) -> float:
        return default * factor if setting is None else setting

    small = CoreShares()
    return CoreShares(
        ocr=choose(settings.ocr_share, small.ocr),
        plates=choose(settings.plate_share, small.plates),
        faces=small.faces * factor,
        states=small.states * factor,
        parcels=small.parcels * factor,
        speech=choose(settings.speech_share, small.speech),
        embeddings=choose(settings.embedding_share, small.embeddings),
        second_detector=choose(settings.strong_share, small.second_detector),
        backfill=choose(settings.backfill_share, small.backfill),
    )
