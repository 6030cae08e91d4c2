"""Thins the files of some storage paths when their rules say so (P11).

It runs outside of the recorders, which only delete. A pass costs as much as there are due files.
"""

import logging
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.core.types.retention_rule import FootageParts
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import LogError
from kilocam.recording.log.file_names import FileName, parse_name
from kilocam.recording.log.maintain.camera_thinning import FrameCutter
from kilocam.recording.log.maintain.expiry_queue import ExpiryQueue
from kilocam.recording.log.maintain.retention_policy import (
    EventTimeSource,
    FileContents,
    RetentionPolicy,
    RewritePlan,
    plan_rewrite,
    retry_at,
)
from kilocam.recording.log.maintain.rewrite import read_bytes_by_camera, read_contents, rewrite_file

_log = logging.getLogger(__name__)


@dataclass(slots=True)
class ThinningCounts:
    """What a thinner has done."""

    rewritten: int = 0
    bytes_before: Counter[FootageParts] = field(default_factory=Counter)
    """Complete footage that was thinned, by the parts that stayed."""
    bytes_after: Counter[FootageParts] = field(default_factory=Counter)


class Thinner:
    """Rewrites due files; for one thread, and one thinner for each path."""

    def __init__(
        self,
        paths: Sequence[Path],
        cutter: FrameCutter,
        events: EventTimeSource,
        *,
        cipher: RecordCipher = NO_KEYS,
        disk: Disk | None = None,
    ) -> None:
        self.counts = ThinningCounts()
        self.problem = ""
        """Why the last file could not be thinned; empty after a success."""
        self._queues = {path: ExpiryQueue(path) for path in paths}
        self._cutter, self._events, self._cipher = cutter, events, cipher
        self._disk = disk or Disk()
        self._waiting: set[Path] = set()

    @property
    def waiting_files(self) -> int:
        """Due files with cameras whose events are not known."""
        return len(self._waiting)

    def close(self) -> None:
        """Stop watching the paths."""
        for queue in self._queues.values():
            queue.close()

    def run_once(self, policy: RetentionPolicy, now_us: int) -> list[Path]:
        """Thin all due files; returns the new ones. `now_us` is the time of the retention clock."""
        made: list[Path] = []
        while (step := self.step(policy, now_us)) is not None:
            made += step
        return made

    def step(self, policy: RetentionPolicy, now_us: int) -> list[Path] | None:
        """Handle one due file of each path; returns the new files, or None if none was due."""
        made: list[Path] | None = None
        for path, queue in self._queues.items():
            try:
                queue.refresh()
            except OSError:
                continue  # the recorder reports disks that fail
            if queue.set_policy(policy):
                self._waiting = {file for file in self._waiting if file.parent != path}
            if (name := queue.next_due(now_us)) is not None:
                new = self._handle(path / str(name), name, policy, now_us)
                made = [*(made or ()), *([new] if new else ())]
        return made

    def forget_deleted(self) -> None:
        """Stop counting waiting files that were deleted."""
        self._waiting = {file for file in self._waiting if file.exists()}

    def _handle(
        self, file: Path, name: FileName, policy: RetentionPolicy, now_us: int
    ) -> Path | None:
        queue = self._queues[file.parent]
        # Stays so unless a better time is found below.
        queue.plan(name, retry_at(policy.earliest_due(name), now_us))
        self._waiting.discard(file)
        try:
            contents = queue.contents(name, read_contents)
            plan = plan_rewrite(name, contents, policy, now_us, self._events)
            # The recorders delete files, and remove cameras of which nothing stays.
            thins = any(change.parts for change in plan.changes.values())
            new = self._rewrite(file, plan, contents) if thins else file
        except FileNotFoundError:
            return None
        except (OSError, LogError) as error:
            self._report(file, error)
            return None
        if plan.waiting:
            self._waiting.add(new)
        if not thins and not plan.deletes:
            queue.plan(name, max(plan.due_us, now_us))
        elif new != file and plan.waiting and (new_name := parse_name(new.name)):
            queue.refresh()
            queue.plan(new_name, plan.due_us)
        return None if new == file else new

    def _rewrite(self, file: Path, plan: RewritePlan, contents: FileContents) -> Path:
        before = read_bytes_by_camera(file)
        new = rewrite_file(
            file,
            plan,
            self._cutter,
            cipher=self._cipher,
            disk=self._disk,
            is_taken=self._queues[file.parent].is_taken,
        )
        if new == file:
            return file
        self.counts.rewritten += 1
        self.problem = ""
        after = read_bytes_by_camera(new)
        for key, change in plan.changes.items():
            if change.parts and contents[key] == FootageParts.ALL:
                self.counts.bytes_before[change.parts] += before[key]
                self.counts.bytes_after[change.parts] += after[key]
        return new

    def _report(self, file: Path, error: Exception) -> None:
        if isinstance(error, OSError):
            problem = (
                f"storage path {file.parent}: old footage cannot be thinned: {error.strerror}; "
                "it stays complete, check the disk and its free space"
            )
        else:
            problem = f"{error}; its footage is not thinned, `kilocam verify` reports details"
        if problem != self.problem:
            _log.warning("%s", problem)
        self.problem = problem
