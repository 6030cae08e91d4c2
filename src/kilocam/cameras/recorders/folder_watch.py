"""Reports the footage that is missing from the folders of a machine, until the loss is accepted."""

import hashlib
import logging
import math
import time
from collections.abc import Collection
from contextlib import suppress

from kilocam.core import now_us
from kilocam.core.status_file import StatusFile
from kilocam.events.retention.folder_reports import FolderReport, FootageLoss
from kilocam.events.retention.rule_file import MachineRules
from kilocam.recording.log import DiskIdentities, FileName
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.log.missing_footage import InventoryCheck, MissingFootage, recorded_time

_MIN_PAUSE_S = 5.0
_MAX_PAUSE_S = 300.0
"""Below the age at which a report no longer counts."""
_PAUSE_PER_FILE_S = 0.002
"""Some hundred times as long as its check takes, as a log may have a million files."""
_log = logging.getLogger(__name__)


class FolderWatch:
    """The watch of one machine, whose name is empty if there is only one; for one thread."""

    def __init__(self, storage: LocalStorage, machine: str) -> None:
        self._machine = machine
        self._check = InventoryCheck(storage.paths, DiskIdentities(storage.data.storage_marks))
        self._file = StatusFile(FolderReport.file(storage.data.run))
        self._due_s = -math.inf
        self._accepted: Collection[str] = ()
        self._losses: tuple[FootageLoss, ...] = ()

    def is_due(self, rules: MachineRules | None) -> bool:
        """Whether it is time for `run_once`, or a loss was accepted since."""
        has_accepted = rules is not None and rules.accepted_losses != self._accepted
        return has_accepted or time.monotonic() >= self._due_s

    def run_once(self, rules: MachineRules | None) -> None:
        """Check the folders and write the report; blocks, and raises `OSError`."""
        self._accepted = rules.accepted_losses if rules else ()
        found = self._check.run()
        if rules is not None and found:
            for each in found:
                with suppress(OSError):  # the next check tries again
                    self._forget_past(each, rules)
            found = self._check.run()
        pause_s = self._check.listed_count * _PAUSE_PER_FILE_S
        self._due_s = time.monotonic() + min(max(pause_s, _MIN_PAUSE_S), _MAX_PAUSE_S)
        losses = tuple(self._loss(each) for each in found if not each.away)
        for loss in {*losses} - {*self._losses}:
            _log.warning("%s", loss.text)
        self._losses = losses
        away = tuple(each.away for each in found if each.away)
        report = FolderReport(id=self._machine, at_us=now_us(), losses=losses, away=away)
        self._file.write(report.model_dump_json())

    def _loss(self, missing: MissingFootage) -> FootageLoss:
        facts = self._machine, missing.path, missing.vanished_us, *missing.files
        digest = hashlib.sha256("\n".join(map(str, facts)).encode(errors="replace"))
        return FootageLoss(id=digest.hexdigest()[:16], text=missing.describe())

    def _forget_past(self, missing: MissingFootage, rules: MachineRules) -> None:
        """A loss is past when it was accepted, or when the footage would have expired."""
        if missing.away:
            return
        is_accepted = self._loss(missing).id in rules.accepted_losses
        longest_us = max(e.longest_us for e in (rules.default, *rules.policy.cameras.values()))

        def is_past(lost: FileName | int) -> bool:
            if isinstance(lost, int):
                return is_accepted or lost + longest_us < now_us()
            due_us = max(rules.policy.latest_due(lost), recorded_time(lost)[1] + longest_us)
            return is_accepted or due_us < now_us()

        self._check.forget(missing, is_past)
