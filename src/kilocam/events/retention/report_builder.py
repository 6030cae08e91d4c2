"""Makes a recorder's report of its disks: how many days fit, and whether footage goes early."""

from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from pydantic import BaseModel

from kilocam.core import HOUR_US, CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import StorageSettings
from kilocam.events.retention.forecast import describe_age, is_measured
from kilocam.events.retention.rule_file import MachineRules
from kilocam.events.retention.rule_store import CameraRetention, RetentionValues
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.recording.log import StorageUsage
from kilocam.recording.types.sub_streams import camera_of, is_sub_stream

_RELIEF = 1.05
"""A warning ends when this much of the promise fits, so that it does not come and go."""


class ThinningStatus(BaseModel):
    """What the process `retention` tells the recorders."""

    shares: dict[int, float] = {}
    """The size of thinned footage beside complete footage, by its `FootageParts`."""
    waiting_files: int = 0
    problem: str = ""


def thinning_status_file(data: DataDir) -> Path:
    """The file with the `ThinningStatus`."""
    return data.run / "thinning.json"


def read_thinning_status(data: DataDir) -> ThinningStatus:
    """The last status; an empty one if nothing has been thinned."""
    try:
        return ThinningStatus.model_validate_json(thinning_status_file(data).read_bytes())
    except OSError, ValueError:
        return ThinningStatus()


class StorageReporter:
    """Makes the reports of one recorder."""

    def __init__(self, storage: StorageSettings, machine: str, recorder: str) -> None:
        """`machine` is empty if there is only one."""
        self._storage = storage
        self._machine = machine
        self._recorder = recorder
        self._is_short = False

    def report(
        self,
        usage: StorageUsage,
        rules: MachineRules,
        bitrates: Mapping[CameraKey, int],
        thinning: ThinningStatus,
        now_us: int,
    ) -> StorageReport:
        """The report for the rate on the disks, which `bitrates` divide among the rules."""
        rates = Counter[CameraRetention]()
        for key, bitrate in bitrates.items():
            if bitrate and (source := rules.sources.get(camera_of(key))):
                rates[_without_thinning(source) if is_sub_stream(key) else source] += bitrate
        total = rates.total()
        bytes_per_s = usage.bytes_per_s or total / 8
        if now_us - (usage.oldest_us or 0) < HOUR_US:  # cameras are still being added
            bytes_per_s = max(bytes_per_s, total / 8)
        report = StorageReport(
            id=f"{self._machine}/{self._recorder}",
            machine=self._machine,
            at_us=now_us,
            used_bytes=usage.used_bytes,
            capacity_bytes=0,
            bytes_per_s=bytes_per_s,
            has_store=bool(self._storage.cold),
            oldest_us=usage.oldest_us,
            longest_keep_us=usage.longest_keep_us,
            thinning_problem=thinning.problem if rules.policy.thins else "",
            room_bytes=max(1, usage.used_bytes + usage.free_bytes),
            size_in_settings=self._storage.max_size,
            rates=tuple((source, bytes_per_s * rate / total) for source, rate in rates.items()),
            shares=thinning.shares,
            disks=usage.disks,
        ).under(rules.default, rules.max_size)
        return report.replace(warning=self._warning(usage, report, rules.max_size))

    def _warning(self, usage: StorageUsage, forecast: StorageReport, max_size: int | None) -> str:
        early, capacity = usage.early, forecast.capacity_bytes
        is_recent = early.last_us > 0 and abs(forecast.at_us - early.last_us) < HOUR_US
        is_deleting = is_recent and (
            forecast.fits_us is None or early.age_us < forecast.promised_us
        )
        if is_deleting and self._storage.cold:
            return (
                f"the disk is full, so footage was deleted after {describe_age(early.age_us)} "
                "without a copy in the object store; repair the store, or add disk space"
            )
        limit = "storage.max_size" if forecast.size_in_settings else "the size limit"
        remedy = f"raise {limit}" if capacity == max_size else "add disk space"
        remedy += ", or shorten the retention rules"
        if is_deleting:
            return (
                f"footage is deleted for space after {describe_age(early.age_us)}, which is "
                f"earlier than its rule says; {remedy}"
            )
        if forecast.fits_us is None or self._storage.cold:
            return ""
        is_certain = is_measured(usage.used_bytes, capacity, usage.bytes_per_s)
        wanted_us = forecast.promised_us * (_RELIEF if self._is_short else 1)
        self._is_short = is_certain and forecast.fits_us < wanted_us
        if not self._is_short:
            return ""
        return (
            f"there is room for about {describe_age(forecast.fits_us)} of footage, and the rules "
            f"keep it for up to {describe_age(forecast.promised_us)}, which needs "
            f"{forecast.needed_bytes / 1e9:,.1f} GB; {remedy}"
        )


def _without_thinning(source: CameraRetention) -> CameraRetention:
    own = RetentionValues(keep_us=source.own.keep_us, events_us=0, key_frames_us=0)
    return CameraRetention(own=own, groups=source.groups)
