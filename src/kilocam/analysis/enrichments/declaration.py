"""What an enrichment declares. `docs/design/enrichments.md` has the steps to add one."""

import asyncio
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from kilocam.analysis.enrichments.database_waits import TenantTurns
from kilocam.analysis.enrichments.work_queue import CameraRequest, WorkQueue
from kilocam.analysis.errors import FootageError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.pictures import PieceSource, StoredPieces
from kilocam.analysis.retry import AttemptOutcome, Retry, read_footage
from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core import CameraKey, Clock, Span, Window
from kilocam.core.background import align_pause
from kilocam.core.machine.limits import CoreShares
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import StoredAnalysis

PICTURE_US = 600_000
"""Length of the footage that is read for one picture."""
TIMEOUT_S = 10.0
"""For reading footage, and for a call of the database."""

CameraSwitch = Callable[[CameraKey], Awaitable[bool]]
"""Whether something is switched on for a camera; raises a temporary error if that is not known."""
ErasedTimes = Callable[[CameraKey, int, int], Sequence[Span]]
"""Gives the erased parts of a camera's time."""
Failure = Literal["off", "away", "unreadable", "no_model", "failed", "refused", "unkept"]
"""Why a request has no result: its switch, the database before the run, its footage, the start of
the worker, the run, the database's refusal of the result, or its absence then."""
Feed = Literal["windows", "events", "tracks", "audio", "boxes"]
"""How a service gets stored footage: `on_analysed` for each window, `catch_up` for each whole
event, `add_objects` for the windows of one event, requests for loud audio, or a scan of taught
boxes."""


class _Costly(Protocol):
    @property
    def cost_us(self) -> int: ...


class DatabaseAway(Exception):
    """Ends a request; it is no fault of the enrichment."""

    def __init__(self, failure: Failure) -> None:
        super().__init__("the database does not answer")
        self.failure: Failure = failure


async def always_on(_key: CameraKey) -> bool:
    """The `CameraSwitch` of what runs for all cameras."""
    return True


@dataclass(frozen=True, slots=True, kw_only=True)
class PastWindows:
    """Some minutes of a camera's stored footage, as analysis has seen them."""

    key: CameraKey
    summaries: Sequence[AnalysisSummary]
    """In order of time; at least one."""
    labels: frozenset[str] | None = None
    """The objects to detect; None: all."""
    objects: Sequence[Contribution] = ()
    texts: Sequence[Contribution] = ()
    """Both are those of the time before."""


@dataclass(eq=False)
class EnrichmentService[RequestT: CameraRequest](ABC):
    """The selection, the run and the result of one enrichment. The runner calls its methods."""

    footage: PieceSource
    clock: Clock
    counts: Counter[str] = field(kw_only=True, default_factory=Counter)
    """Requests by outcome, and `cost_us`, the CPU time."""
    erased: ErasedTimes = field(kw_only=True, default=lambda *_: ())
    queues: Sequence[WorkQueue[Any]] = field(init=False, default=())
    """The runner records how long their requests have waited. `Any`: it does not read them."""
    problem: str = field(init=False, default="")
    """Why it does not work; empty if it does."""
    wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)
    """To be set when there is a new request."""
    turns: TenantTurns | None = field(init=False, default=None)
    """Those of live footage."""
    _retry: Retry = field(init=False, default_factory=lambda: Retry(TIMEOUT_S))

    def is_ready(self, key: CameraKey) -> bool:
        """Whether a request of a camera may be taken: none of its tenant waits for the database."""
        return self.turns is None or key.tenant not in self.turns.busy

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Select from a live window, right after its analysis."""

    def needs_pictures(self, _key: CameraKey, /) -> bool:
        """Whether `looked` needs the grey picture of each analysis, also of a quiet camera."""
        return False

    def disabled_of(self, _key: CameraKey, /) -> frozenset[str]:
        """The labels of events that a camera should get, but cannot now. Answers say so."""
        return frozenset()

    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Select from stored objects, also those of the backlog and of back-fill."""

    def dropped(self, partition: int) -> None:
        """Forget what `on_analysed` has selected of a partition; its new owner catches up."""

    def unfinished(self) -> Iterable[tuple[CameraKey, int]]:
        """As `WorkQueue.unfinished`, for work outside of `queues`."""
        return ()

    def resume(self, partition: int, checkpoint_us: int) -> None:
        """Note the checkpoint of a new partition; `on_analysed` may have had its windows."""

    def catch_up(self, _stored: StoredAnalysis) -> Iterator[None]:
        """Select what an earlier analyst has left undone. Yield after each request."""
        return iter(())

    def replay_windows(
        self, past: PastWindows, _memory: dict[str, Any], /
    ) -> Iterator[AnalysisSummary]:
        """Yield the summaries of stored windows. The memory is JSON, for the next minutes."""
        return iter(past.summaries)

    @property
    def has_lost_database(self) -> bool:
        """Whether any call of the database has failed."""
        return bool(self._retry.retries)

    async def prepare(self) -> None:
        """Called before the first request, until it succeeds. An error counts as a failure."""

    def is_available(self) -> bool:
        """False while an optional model is missing. It runs in a thread."""
        return True

    @abstractmethod
    async def take(self) -> RequestT | None:
        """The request that is due next, of a camera that `is_ready`."""

    def take_urgent(self) -> RequestT | None:
        """A request that comes first, and may use `Enrichment.advance_s`."""
        return None

    @property
    def wait_s(self) -> float:
        """When `take` is tried again without `wake`."""
        return align_pause(1.0)

    @abstractmethod
    async def run(self, request: RequestT) -> None:
        """Compute and store the result. Any error ends only this request."""

    def fail(self, _request: RequestT, failure: Failure, /) -> None:
        """Count a request without a result."""
        self.counts["failed" if failure == "no_model" else failure] += 1

    def is_erased(self, key: CameraKey, pictures_us: Iterable[int]) -> bool:
        """Whether one of some pictures was erased. Ask right before their result is stored."""
        return any(self.erased(key, at_us, at_us + 1) for at_us in pictures_us)

    def check_not_erased(self, key: CameraKey, at_us: int) -> None:
        """End a request whose picture was erased while it ran; raises `FootageError`."""
        if self.is_erased(key, [at_us]):
            raise FootageError(f"camera {key}: the picture was erased")

    async def read_picture(self, key: CameraKey, at_us: int) -> StoredPieces:
        """The footage of the picture at a time."""
        return await read_footage(self.footage, key, at_us, at_us + PICTURE_US, TIMEOUT_S)

    async def compute[T, OutcomeT: _Costly](
        self, workers: TaskWorkers[T, OutcomeT], task: T
    ) -> OutcomeT:
        """Run a task; its CPU time counts against the share."""
        outcome = await workers.do(task)
        self.counts["cost_us"] += outcome.cost_us
        return outcome

    async def load[T](self, operation: str, call: Awaitable[T]) -> T:
        """Ask the database once; raises `DatabaseAway`."""
        if isinstance(result := await self._retry.attempt(operation, call), AttemptOutcome):
            raise DatabaseAway("away")
        return result

    async def store[T](self, operation: str, call: Callable[[], Awaitable[T]]) -> T:
        """Write to the database, with some attempts; raises `DatabaseAway`."""
        result = await self._retry.attempt_repeatedly(operation, call)
        if isinstance(result, AttemptOutcome):
            raise DatabaseAway("unkept")
        return result


@dataclass(frozen=True, slots=True, kw_only=True)
class Enrichment:
    """A model that adds to events, as `EnrichmentRunner` runs it."""

    name: str
    """In metrics and checkpoints, so it stays the same in all releases."""
    title: str
    """In messages, such as "OCR"."""
    service: EnrichmentService[Any]
    """`Any`: the runner only hands its requests back to it."""
    share: Callable[[CoreShares], float]
    """Chooses its share of one core; 0 switches it off."""
    overload_share: float = 1.0
    """The most that it gets while object detection is overloaded."""
    advance_s: float = 0.0
    """Urgent requests may use the share of so much time in advance."""
    switch: CameraSwitch = always_on
    """Asked before each request."""
    models: Callable[[], Sequence[str]] = tuple
    """When one of these is added, changed or removed, `workers` start again."""
    workers: WorkerPool[Any, Any] | None = None
    max_failures: int = 5
    """So many failed requests in a row show in Health."""
    feed: Feed = "events"
    stored_service: EnrichmentService[Any] | None = None
    """Stored footage gets new instances with the arguments of this one, or else of `service`."""
    stored_workers: WorkerPool[Any, Any] | None = None
    """Workers that only stored footage needs."""
