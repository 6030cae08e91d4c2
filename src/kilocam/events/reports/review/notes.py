"""Finds the times in which Review may lack incidents, from faults, gaps and the daily digests."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, tzinfo

from kilocam.core import Span, group_values, merge_spans, now_us
from kilocam.core.cache import Cache
from kilocam.core.types.api_model import Micro
from kilocam.events.errors import DayNotStored, InvalidEventRequest
from kilocam.events.reports.digest.daily_digest import MIN_MISSED_SHARE, Digest
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.review.types import CameraRange
from kilocam.fleet.access import Caller

_FAULT_MARGIN_US = 60_000_000
"""A fault explains a gap even if it is shorter by this time: the two are not noticed at the same
moment."""
_MIN_COSTLY_EVENTS = 20_000
_COSTLY_CACHE_US = 600_000_000
_MAX_CACHED = 20


@dataclass(frozen=True, slots=True)
class BlindTime:
    """A time range in which a camera was not fully analysed; `share` of it is missing."""

    camera: str
    from_us: Micro
    to_us: Micro
    cause: str
    share: float


class ReviewDigests:
    """Digests for the cameras of a caller. Those of busy days are cached for ten minutes."""

    def __init__(self, digests: DigestCache) -> None:
        self._digests = digests
        self._cache = Cache[tuple[object, ...], Digest](_MAX_CACHED)

    async def load(self, caller: Caller, zone: tzinfo, days: Iterable[date]) -> list[Digest]:
        """Load the digests of these days, except for future days and those no longer stored."""
        found, version = [], await self._digests.version(caller.tenant)
        for day in days:
            key = caller.tenant, zone, day, caller.narrow(())
            with suppress(DayNotStored, InvalidEventRequest):
                if (digest := self._cache.get((key, version))) is None:
                    digest = await self._digests.load(*key)
                    if sum(count for _, count in digest.classes) >= _MIN_COSTLY_EVENTS:
                        self._cache.put((key, version), digest, lifetime_us=_COSTLY_CACHE_US)
                found.append(digest)
        return found


def find_blind_times(
    digests: Sequence[Digest],
    faults: Sequence[tuple[str, CameraRange]],
    short_gaps: Sequence[tuple[CameraRange, float]],
    cameras: frozenset[str],
) -> list[BlindTime]:
    """The times in which cameras were not analysed: faults, and gaps that no fault explains."""
    by_camera = group_values((fault.camera, fault) for _, fault in faults)

    def is_explained(each: BlindTime) -> bool:
        """Whether a single fault of the camera accounts for the missing part of this time."""
        missing_us = (each.to_us - each.from_us) * (1 if each.cause == "skipped" else each.share)
        return any(
            min(fault.to_us, each.to_us) - max(fault.from_us, each.from_us)
            >= max(missing_us - _FAULT_MARGIN_US, missing_us / 2)
            for fault in by_camera.get(each.camera, ())
        )

    others = [*_join_gaps(digests, short_gaps), *_skipped(digests)]
    others = [each for each in others if each.camera in cameras and not is_explained(each)]
    return [BlindTime(*time, cause, 1) for cause, time in faults] + others


def _join_gaps(
    digests: Sequence[Digest], short_gaps: Sequence[tuple[CameraRange, float]]
) -> Iterator[BlindTime]:
    spans = defaultdict[str, list[Span]](list)
    for each in (account for digest in digests for account in digest.accounts):
        spans[each.camera] += each.gaps
    for time, share in short_gaps:
        if share == 1:
            spans[time.camera].append(Span(start_us=time.from_us, end_us=time.to_us))
        elif share >= MIN_MISSED_SHARE:
            yield BlindTime(*time, "few_windows", share)
    for camera, gaps in spans.items():
        for gap in merge_spans(gaps):
            yield BlindTime(camera, gap.start_us, gap.end_us, "no_windows", 1)


def _skipped(digests: Sequence[Digest]) -> Iterator[BlindTime]:
    for digest in digests:
        for each in digest.accounts:
            if (share := each.missed_share) >= MIN_MISSED_SHARE:
                until_us = min(digest.to_us, now_us())
                yield BlindTime(each.camera, digest.from_us, until_us, "skipped", share)
