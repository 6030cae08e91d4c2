"""The queue in which the requests of enrichments wait. Does no I/O; times are monotonic."""

import math
from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from typing import Protocol

from kilocam.core import CameraKey


class CameraRequest(Protocol):
    """One piece of work of an enrichment."""

    @property
    def key(self) -> CameraKey:
        """The camera."""


class WorkQueue[RequestT: CameraRequest]:
    """Requests by camera, in order of arrival. Its owner decides which one comes next.

    Args:
        counts: gets `wished`, `replaced`, `crowded_out`, and the outcomes of `remove`.
        identify: of a camera's requests with the same value, only the newest waits.
        max_size: more requests push out the oldest.
        has_work: false while a request only waits for further pictures.
    """

    def __init__(
        self,
        counts: Counter[str],
        identify: Callable[[RequestT], Hashable] = id,
        *,
        max_size: float = math.inf,
        has_work: Callable[[RequestT], bool] = lambda _: True,
    ) -> None:
        self._counts = counts
        self._identify = identify
        self._max_size = max_size
        self._has_work = has_work
        self._cameras: dict[CameraKey, dict[Hashable, RequestT]] = {}
        self._since_us: dict[tuple[CameraKey, Hashable], int] = {}
        self.is_ready: Callable[[CameraKey], bool] = lambda _: True
        """Whether the requests of a camera may be taken now."""

    def __len__(self) -> int:
        return len(self._since_us)

    def __iter__(self) -> Iterator[RequestT]:
        return (self._cameras[key][id_] for key, id_ in self._since_us)

    def ready(self) -> Iterator[RequestT]:
        """The requests that may be taken now."""
        return (each for each in self if self.is_ready(each.key))

    def cameras(self) -> list[CameraKey]:
        """The cameras with such requests; the one whose turn it is comes first."""
        return list(filter(self.is_ready, self._cameras))

    def end_turn(self, key: CameraKey) -> None:
        """Put a camera behind all others."""
        self._cameras[key] = self._cameras.pop(key)

    def of(self, key: CameraKey) -> list[RequestT]:
        """The requests of a camera."""
        return list(self._cameras.get(key, {}).values())

    def get(self, key: CameraKey, id_: Hashable) -> RequestT | None:
        """The request that `identify` gives this value."""
        return self._cameras.get(key, {}).get(id_)

    def put(self, request: RequestT, since_us: int) -> None:
        """Add a request for a window analysed at `since_us`. A replacement keeps the place."""
        key, id_ = request.key, self._identify(request)
        self._count("wished")
        if (key, id_) in self._since_us:
            self._count("replaced")
        self._cameras.setdefault(key, {})[id_] = request
        self._since_us[key, id_] = since_us
        if len(self) > self._max_size:
            self.remove(next(iter(self)), "crowded_out")

    def remove(self, request: RequestT, outcome: str = "") -> RequestT:
        """Remove a request if it waits, count its outcome, and return it."""
        key, id_ = request.key, self._identify(request)
        if self._since_us.pop((key, id_), None) is not None:
            self._count(outcome)
            del self._cameras[key][id_]
            if not self._cameras[key]:
                del self._cameras[key]
        return request

    def remove_where(self, matches: Callable[[RequestT], bool], outcome: str = "") -> None:
        """Remove all requests that match."""
        for each in [*filter(matches, self)]:
            self.remove(each, outcome)

    def drop(self, partition: int, outcome: str = "") -> None:
        """Remove the requests of a partition's cameras."""
        self.remove_where(lambda each: each.key.is_in(partition), outcome)

    def unfinished(self) -> Iterator[tuple[CameraKey, int]]:
        """The camera and `since_us` of each request that a crash would lose."""
        for (key, id_), since_us in self._since_us.items():
            if self._has_work(self._cameras[key][id_]):
                yield key, since_us

    def _count(self, outcome: str) -> None:
        if outcome:
            self._counts[outcome] += 1
