"""The central server learns of footage that arrives in a gap of an earlier hour."""

from uuid import uuid4

import pytest

from kilocam.core import CameraKey, Gap, GapCause, Span, now_us
from kilocam.core.units import HOUR_US
from kilocam.recording.log import Archive, FootageImporter, coverage_records, prepare_paths
from kilocam.recording.log.read.coverage import build_coverage
from kilocam.sites import gap_reports
from kilocam.sites.gap_reports import FilledGapReporter

KEY = CameraKey("default", "gate")


class SiteLog:
    def __init__(self, gap):
        self.gap, self.footage = gap, []

    def coverage(self, _key, from_us, to_us):
        return build_coverage(self.footage, [self.gap], from_us, to_us)

    def spans(self, *wanted):
        return self.coverage(*wanted)[0]

    def gaps(self, *wanted):
        return self.coverage(*wanted)[1]


class Central:
    part = 4096

    def __init__(self, folder):
        self.log, self.upload_count = folder / "log", 0
        prepare_paths([self.log])
        self._importer = FootageImporter(folder / "uploads", self.log, 24 * HOUR_US)

    async def upload_part(self, name, at, part, size):
        self.upload_count += 1
        return self._importer.add(f"north/{name}", at, part, size, lambda key: key)


@pytest.mark.asyncio
async def test_filled_part_of_an_old_gap_is_reported_once(tmp_path, monkeypatch):
    start_us, central, machine = now_us() - 5 * HOUR_US, Central(tmp_path), uuid4()
    at = [start_us + n * HOUR_US for n in range(4)]
    log = SiteLog(Gap(start_us=at[0], end_us=at[3], cause=GapCause.TIMED_OUT))
    for times in ((at[0], at[2]), (at[1], at[3])):
        FilledGapReporter(log, tmp_path / "gaps", machine).note([KEY], *times)
    first = b"".join(coverage_records(log, [KEY], at[0], at[3]))
    await central.upload_part("hour", 0, first, len(first))
    for hours in (6, 10, 20):
        monkeypatch.setattr(gap_reports, "now_us", lambda h=hours: start_us + h * HOUR_US)
        await FilledGapReporter(log, tmp_path / "gaps", machine).report(central, tmp_path / "up", 0)
        log.footage = [Span(start_us=at[1], end_us=at[2])]
    causes = [each.cause for each in Archive([central.log]).gaps(KEY, at[0], at[3])]
    assert causes == [GapCause.TIMED_OUT, GapCause.AT_SITE, GapCause.TIMED_OUT]
    assert central.upload_count == 2
