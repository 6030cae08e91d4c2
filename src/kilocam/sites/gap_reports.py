"""Tells the central server of footage that arrives in a gap, such as from a camera's SD card.

The ordinary report covers only the newest time. Any machine of the site may fill a gap, so the
reported gaps are looked up in the log again, ever more rarely.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from uuid import UUID, uuid5

from pydantic import TypeAdapter

from kilocam.core import DAY_US, MINUTE_US, CameraKey, now_us
from kilocam.core.files import write_atomic
from kilocam.recording.log import Archive, coverage_records
from kilocam.sites.central_client import CentralClient
from kilocam.sites.uplink import upload_records

_WATCHED_US = 31 * DAY_US
_MAX_GAP_COUNT = 10_000
_CHECKS_AT_ONCE = 200


@dataclass(slots=True)
class _WatchedGap:
    key: CameraKey
    start_us: int
    end_us: int
    due_us: int
    filled_us: int = 0
    """The footage in it of which the central server knows."""


class FilledGapReporter:
    """Keeps the gaps in `file`. One task calls all methods."""

    def __init__(self, archive: Archive, file: Path, machine: UUID) -> None:
        self._archive = archive
        self._file = file
        self._machine = machine
        self._codec = TypeAdapter(list[_WatchedGap])

    def note(self, keys: Iterable[CameraKey], from_us: int, to_us: int) -> None:
        """Watch the gaps of a time; call it before that time is reported. Blocks."""
        found = [(key, gap) for key in keys for gap in self._archive.gaps(key, from_us, to_us)]
        if not found:
            return
        watched = self._load()
        watched += [_WatchedGap(k, e.start_us, e.end_us, e.end_us + MINUTE_US) for k, e in found]
        joined: list[_WatchedGap] = []
        for gap in sorted(watched, key=lambda each: (each.key, each.start_us)):
            if joined and (last := joined[-1]).key == gap.key and gap.start_us <= last.end_us:
                last.end_us, last.due_us = max(last.end_us, gap.end_us), gap.due_us
            else:
                joined.append(gap)
        self._save(joined)

    async def report(self, central: CentralClient, file: Path, first_us: int) -> None:
        """Send the gaps from `first_us` on that have got footage; raises as `FootageUpload`."""
        watched, at_us = await asyncio.to_thread(self._load), now_us()
        due = [each for each in watched if each.due_us <= at_us and each.start_us >= first_us]
        for gap in sorted(due, key=lambda each: each.due_us)[:_CHECKS_AT_ONCE]:
            times = gap.start_us, gap.end_us
            spans = await asyncio.to_thread(self._archive.spans, gap.key, *times)
            if (filled_us := sum(each.end_us - each.start_us for each in spans)) > gap.filled_us:
                records = coverage_records(self._archive, [gap.key], *times)
                name = uuid5(self._machine, f"gap {gap.key}/{times[0]}")
                await upload_records(central, file, name, records)
                gap.filled_us = filled_us
            gap.due_us = at_us + (at_us - gap.end_us) // 4
        if due:
            await asyncio.to_thread(self._save, watched)

    def _load(self) -> list[_WatchedGap]:
        with suppress(OSError, ValueError):
            return self._codec.validate_json(self._file.read_bytes())
        return []

    def _save(self, watched: list[_WatchedGap]) -> None:
        oldest_us = now_us() - _WATCHED_US
        kept = [e for e in watched if e.end_us > oldest_us and e.filled_us < e.end_us - e.start_us]
        kept.sort(key=lambda each: each.end_us)
        write_atomic(self._file, self._codec.dump_json(kept[-_MAX_GAP_COUNT:]))
