"""How many days fit, and when operators are warned."""

from dataclasses import replace

import pytest
from tests.fakes.pieces import GATE, START_US, YARD

from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.core.types.retention_rule import FOR_EVER_US, FootageParts, RetentionRule
from kilocam.events.retention.forecast import forecast_retention
from kilocam.events.retention.report_builder import StorageReporter, ThinningStatus
from kilocam.events.retention.rule_file import load_rules, resolve_rules, rules_file
from kilocam.events.retention.rule_store import RetentionRuleSet
from kilocam.recording.log import StorageUsage
from kilocam.recording.log.maintain.storage_usage import DiskUsage, EarlyDeletions
from kilocam.run.installation.installation import Installation

DAY_S = 86_400
DAY = DAY_S * 1_000_000
GB = 10**9
WEEK = RetentionRule(keep_us=7 * DAY)
USAGE = StorageUsage(
    used_bytes=GB,
    free_bytes=99 * GB,
    bytes_per_s=10 * GB / DAY_S,
    oldest_us=START_US,
    longest_keep_us=7 * DAY,
    early=EarlyDeletions(),
)
"""10 GB a day."""


@pytest.fixture
def report(tmp_path):
    def report(usage=USAGE, rule=WEEK, **storage):
        settings = Settings(storage=storage)
        reporter = StorageReporter(settings.storage, "", "r")
        rules = resolve_rules(settings, RetentionRuleSet(), {GATE: rule.keep_us})
        return reporter.report(usage, rules, {GATE: 1, YARD: 0}, ThinningStatus(), START_US)

    return report


@pytest.mark.parametrize(("capacity", "days"), [(4, 2), (8, 5), (15, 32), (36, 52)])
def test_days_that_fit_follow_the_rules(capacity, days):
    """Each camera makes 1 a day. One keeps 7 days; the other 2, and a fifth of it up to 42."""
    rates = {WEEK: 1 / DAY_S, RetentionRule(keep_us=2 * DAY, key_frames_us=42 * DAY): 1 / DAY_S}
    forecast = forecast_retention(rates, capacity, {FootageParts.KEY_FRAMES: 0.2})
    assert forecast.needed_bytes == 17
    assert forecast.fits_us / DAY == pytest.approx(days, abs=0.6)


def test_warning_comes_before_footage_goes_and_names_the_remedy(report):
    assert not report().warning
    assert "storage.max_size" in report(max_size="50GB").warning
    short = report(replace(USAGE, free_bytes=29 * GB))
    assert "disk space" in short.warning
    assert short.fits_us / DAY == pytest.approx(2.4, abs=0.01)


@pytest.mark.parametrize(("room", "limit"), [(10, 8), (250, 200), (8000, 7950)])
def test_default_limit_follows_the_disk(report, room, limit):
    assert report(replace(USAGE, free_bytes=(room - 1) * GB)).capacity_bytes == limit * GB


def test_disk_that_is_full_first_decides_how_many_days_fit(report):
    half = USAGE.bytes_per_s / 2
    small = DiskUsage(device=1, used_bytes=GB, free_bytes=24 * GB, bytes_per_s=half)
    large = DiskUsage(device=2, used_bytes=0, free_bytes=1000 * GB, bytes_per_s=half)
    found = report(replace(USAGE, free_bytes=1024 * GB, disks=(small, large)))
    assert found.fits_us / DAY == pytest.approx(4, abs=0.01)
    assert found.warning


def test_no_warning_without_a_promise_at_risk(report):
    assert not report(replace(USAGE, used_bytes=1000), max_size="50GB").warning  # too new
    assert not report(rule=RetentionRule(keep_us=FOR_EVER_US)).warning
    assert not report(max_size="50GB", cold="s3://bucket/a").warning


def test_no_deletion_is_reported_in_the_first_hour_of_1970():
    settings = Settings()
    rules = resolve_rules(settings, RetentionRuleSet(), {GATE: WEEK.keep_us})
    reporter = StorageReporter(settings.storage, "", "r")
    assert not reporter.report(USAGE, rules, {GATE: 1}, ThinningStatus(), 60_000_000).warning


def test_early_deletion_warns_for_an_hour(report):
    early = EarlyDeletions(bytes=1, last_us=START_US, age_us=3 * DAY)
    assert "after 3 days" in report(replace(USAGE, early=early)).warning
    assert "without a copy" in report(replace(USAGE, early=early), cold="s3://bucket/a").warning
    assert not report(replace(USAGE, early=replace(early, last_us=START_US - DAY))).warning


def test_settings_file_applies_without_the_database(tmp_path):
    gate = {"id": "gate", "url": "rtsp://a/", "keep": "1d", "keep_key_frames": "0s"}
    settings = Settings(storage={"keep_events": "30d", "keep_key_frames": "9d"}, camera=[gate])
    data = DataDir(tmp_path)
    data.open()
    installation = Installation.from_json(Installation(data, settings).to_json())
    assert load_rules(installation.data, installation.settings) is None
    assert load_rules(installation.data, installation.settings, {YARD: 2 * DAY}).policy.cameras == {
        GATE: RetentionRule(keep_us=DAY, events_us=30 * DAY),
        YARD: RetentionRule(keep_us=2 * DAY, events_us=30 * DAY, key_frames_us=9 * DAY),
    }
    rules_file(installation.data).write_text("{")
    with pytest.raises(ConfigError, match="damaged"):
        load_rules(installation.data, installation.settings, {})
