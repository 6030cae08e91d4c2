"""Tells the central server where a site has imported footage, and how much of it is analysed.

The ordinary report covers only the time since the last one, and imported footage is older.
"""

from dataclasses import asdict
from itertools import batched, chain, groupby
from pathlib import Path
from uuid import UUID, uuid5

from kilocam.core import DAY_US, CameraKey
from kilocam.core.database import TenantDatabase
from kilocam.events.imported_ranges import ImportedRange, ImportedRanges
from kilocam.events.store.site_events import imported_window_counts
from kilocam.recording.log import Archive, coverage_records
from kilocam.recording.types.late_footage import IMPORT_EPOCH
from kilocam.sites.central_client import CentralClient
from kilocam.sites.uplink import post_imports, upload_records

_ANALYSED_WITHIN_US = 7 * DAY_US
_RANGES_AT_ONCE = 100


class ImportReporter:
    """Tells where footage is imported and analysed; a camera's day again when it has changed."""

    def __init__(
        self, database: TenantDatabase, archive: Archive, tenant: str, machine: UUID
    ) -> None:
        self._database = database
        self._archive = archive
        self._tenant = tenant
        self._machine = machine
        self._sent: dict[tuple[str, int], int] = {}
        """A hash of the last report, by camera and day."""

    async def report(self, central: CentralClient, file: Path, last_us: int, first_us: int) -> None:
        """Send what may have changed since `last_us`, without footage from before `first_us`."""
        since_us = last_us - _ANALYSED_WITHIN_US
        found = await ImportedRanges(self._database).imported_since(self._tenant, since_us)
        sendable = (each for each in found if each.start_us >= first_us)
        for day, group in groupby(sendable, lambda each: (each.camera, each.start_us // DAY_US)):
            ranges = tuple(group)
            whole = ranges[0]._replace(end_us=ranges[-1].end_us)
            hours = await imported_window_counts(self._database, self._tenant, whole)
            if self._sent.get(day) == (version := hash((ranges, hours))):
                continue
            for some in batched(ranges, _RANGES_AT_ONCE, strict=False):
                await post_imports(central, some, hours=[asdict(each) for each in hours])
            await self._send_coverage(central, file, ranges)
            self._sent[day] = version

    async def _send_coverage(
        self, central: CentralClient, file: Path, ranges: tuple[ImportedRange, ...]
    ) -> None:
        key = CameraKey(self._tenant, ranges[0].camera)
        records = chain.from_iterable(
            coverage_records(self._archive, [key], each.start_us, each.end_us, IMPORT_EPOCH)
            for each in ranges
        )
        await upload_records(
            central, file, uuid5(self._machine, f"{key}/{ranges[0].start_us}"), records
        )
